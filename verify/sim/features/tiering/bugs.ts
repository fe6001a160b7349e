// Planted bugs in tiered storage. Each causes a mismatch between the metadata, the bucket and the local disks.

import { asOffset } from '#foundation/base/brand.ts'
import type { ConditionalTierChange } from '#kafka/controller/change-tiers.ts'
import { COMMANDS } from '#kafka/controller/command-table.ts'
import { type ObjectBody, ObjectStoreError } from '#foundation/objects/object-store.ts'
import { StoreClient } from '#foundation/objects/store-client.ts'
import { S3Store } from '#foundation/objects/s3-store.ts'
import { Partition } from '#kafka/partition/partition.ts'
import { BucketMonitor } from '#kafka/tiering/bucket-monitor.ts'
import { FencedObjectStore } from '#kafka/tiering/fenced-object-store.ts'
import { decodeManifest } from '#kafka/tiering/manifest-codec.ts'
import { TOPICS_FOLDER } from '#kafka/tiering/object-names.ts'
import { SegmentUpload } from '#kafka/tiering/copy/segment-upload.ts'
import { TierReader } from '#kafka/tiering/read/tier-reader.ts'
import { injectStoreFaults } from '../../faults/store-faults.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceMethod } from '../../world/replace.ts'
import { ManifestWriter } from '#kafka/tiering/manifest-writer.ts'

const HOUR_MS = 3_600_000
/** Longer than the interval of the check for lost objects. */
const OUTAGE_MS = 5_000

export const TIER_BUGS: readonly Bug[] = [
  {
    name: 'released-before-copied',
    what: 'a replica lets go of all that is closed and committed, whatever the bucket has of it',
    nodes: 3,
    needs: { tiers: true },
    plant: () =>
      replaceMethod(Partition.prototype, 'applyRetention', async (self, original) => {
        const { log, isTiered } = self
        const closed = log.segments().slice(0, -1)
        const last = closed.findLast(({ endOffset }) => endOffset <= log.highWatermark)
        if (isTiered && last !== undefined) await log.release(last.endOffset)
        return original()
      }),
  },
  {
    name: 'listed-before-uploaded',
    what: 'a manifest comes into force while what it lists is still on its way into the bucket',
    nodes: 3,
    needs: { tiers: true },
    plant: () =>
      replaceMethod(FencedObjectStore.prototype, 'put', (_self, original, [name, body]) => {
        const written = original(name, body)
        if (!name.endsWith('.extras')) return written
        written.catch(() => {})
        return Promise.resolve()
      }),
  },
  {
    name: 'stale-manifest-taken',
    what: 'the metadata takes what an earlier leader asked for, after a later one has changed it',
    nodes: 3,
    needs: { tiers: true, faults: ['depose-leader', 'kill-leader'] },
    plant: () => {
      const asked = new Map<string, ConditionalTierChange>()
      return replaceMethod(COMMANDS.changeTiers, 'run', async (_, original, [host, [changes]]) => {
        const results = await original(host, [changes])
        for (const change of changes) {
          const late = asked.get(change.log)
          asked.set(change.log, change)
          const inForce = host.machine.state.tiers.get(change.log)
          if (late === undefined || late.epoch === change.epoch || inForce === undefined) continue
          await original(host, [[{ ...late, epoch: inForce.epoch, before: inForce.manifest }]])
        }
        return results
      })
    },
  },
  {
    name: 'deleted-before-committed',
    what: 'objects go as soon as a manifest is written that leaves them out, before it is in force',
    nodes: 3,
    needs: { tiers: true },
    plant: () =>
      replaceMethod(S3Store.prototype, 'put', async (self, original, [name, body]) => {
        await original(name, body)
        if (name.includes('/manifest-')) await self.delete(await garbageOf(name, body))
      }),
  },
  {
    name: 'unreadable-passed-over',
    what: 'a reader goes on with later records where one read in 10 from the bucket fails',
    nodes: 3,
    needs: { tiers: true },
    plant: (chance) =>
      replaceMethod(TierReader.prototype, 'read', (self, original, [request]) => {
        const next = asOffset(request.from + 5)
        const isLast = next >= (self.state?.end.offset ?? 0)
        return original(isLast || chance.below(10) > 0 ? request : { ...request, from: next })
      }),
  },
  {
    name: 'copied-from-another-begin',
    what: 'a new leader, whose segments begin elsewhere, copies one whole although the bucket has its first records',
    nodes: 3,
    needs: { tiers: true, faults: ['kill-leader', 'depose-leader', 'rolling-restart'] },
    plant: () =>
      replaceMethod(SegmentUpload.prototype, 'run', async (_self, original, [part]) => {
        const from = asOffset(part.of.baseOffset)
        return { ...(await original({ ...part, from })), from: part.from }
      }),
  },
  {
    name: 'orphan-aged-by-two-clocks',
    what: "an orphan's age is the node's time minus the store's timestamp, so a node whose clock is behind keeps it",
    nodes: 3,
    needs: { tiers: true, faults: ['kill-leader'], storeFaults: ['store-slow'] },
    provoke: ({ cluster }) => {
      for (const { host } of cluster.nodes) host.skewMs = -HOUR_MS
    },
    plant: () => replaceMethod(StoreClient.prototype, 'clockSkewMsOf', () => 0),
  },
  {
    name: 'bucket-never-checked',
    what: 'no node looks for objects that the bucket has lost',
    nodes: 3,
    needs: { tiers: true },
    plant: () => replaceMethod(BucketMonitor.prototype, 'start', () => {}),
  },
  {
    name: 'lost-manifest-hides-segments',
    what: 'a manifest that has vanished without a successor is never replaced, although its segments are intact',
    nodes: 3,
    needs: { tiers: true },
    plant: () => replaceMethod(ManifestWriter.prototype, 'replaceMissing', () => Promise.resolve(undefined)),
  },
  {
    name: 'outage-taken-for-loss',
    what: 'an object that the store fails to return counts as missing',
    nodes: 3,
    needs: { tiers: true },
    provoke: async (world) => {
      const untilMs = world.nowMs + OUTAGE_MS
      await world.until(() => world.cluster.tiers!.segments > 0 || world.nowMs > untilMs)
      injectStoreFaults(world.simulation, world.store, { isForbidden: true }, OUTAGE_MS)
      await world.sleep(OUTAGE_MS)
    },
    plant: () =>
      replaceMethod(FencedObjectStore.prototype, 'get', (_self, original, [name, range]) =>
        original(name, range).catch(() => Promise.reject(new ObjectStoreError('not-found', name))),
      ),
  },
]

/** Returns the bucket keys of the objects that a manifest lists as garbage. */
async function garbageOf(name: string, body: ObjectBody): Promise<string[]> {
  const bytes = Buffer.concat(await body.read({ from: 0, to: body.bytes }))
  const folder = name.slice(0, name.indexOf(TOPICS_FOLDER))
  // Pass the name relative to the cluster's folder, because `decodeManifest` verifies it against the name stored in the manifest.
  return decodeManifest(bytes, name.slice(folder.length)).garbage.map((one) => folder + one)
}
