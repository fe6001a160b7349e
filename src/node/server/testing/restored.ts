// Test support: restores a backup into a simulated cluster, and reads logs back for comparison.

import { crc32c } from '#foundation/base/crc32c.ts'
import { listAllObjects } from '#side-processes/backup/lists.ts'
import { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { MemoryStore } from '#side-processes/backup/testing/memory-store.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { FetchSession, type SessionFetchPosition, fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import type { Env } from '#foundation/env/env.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import {
  ATTRIBUTES_FIELD_POS,
  baseOffsetAt,
  batchBytesAt,
  batchPositionsIn,
  nextOffsetAt,
} from '#foundation/records/batch-header.ts'
import { isFillerAt } from '#foundation/records/filler.ts'
import { remapRestoredProducerIds } from '#foundation/records/restored-producer-ids.ts'
import type { RestoreOptions } from '#side-processes/restore/restore-run.ts'
import { RestoreRun, TRIAL_CHOICES } from '#side-processes/restore/restore-run.ts'
import type { BackedUpCluster } from './backed-up.ts'
import { rewriteResponses } from './linked.ts'
import type { SimCluster } from './sim-cluster.ts'

/** Copies the backup into memory, so that it can be used outside its simulation. */
export async function copyBackupStore({ cluster, store }: BackedUpCluster): Promise<MemoryStore> {
  return cluster.settle(copied(store))
}

async function copied(store: Pick<ObjectStore, 'get' | 'list'>): Promise<MemoryStore> {
  const copy = new MemoryStore()
  for await (const { name } of listAllObjects(store, 'backups/')) {
    copy.objects.set(name, new Uint8Array(await store.get(name)))
  }
  return copy
}

class SlowStore extends MemoryStore {
  override readonly objects: MemoryStore['objects']
  readonly #env: Pick<Env, 'timers'>
  readonly #getMs: number

  constructor({ objects }: MemoryStore, env: Pick<Env, 'timers'>, getMs: number) {
    super()
    this.objects = objects
    this.#env = env
    this.#getMs = getMs
  }

  override async get(...args: Parameters<MemoryStore['get']>): Promise<Uint8Array> {
    await sleepFor(this.#env.timers, this.#getMs)
    return super.get(...args)
  }
}

/** Starts a new restore process, killing the previous one. It makes the `TRIAL_CHOICES` that `options` does not undo. */
export async function newRestoreRun(
  cluster: SimCluster,
  copy: MemoryStore,
  options: Partial<RestoreOptions> & { readonly atMs?: number; readonly getMs?: number } = {},
): Promise<RestoreRun> {
  const host = cluster.simulation.host('restore')
  host.kill()
  const env = host.boot()
  const { getMs = 0 } = options
  const store = getMs === 0 ? copy : new SlowStore(copy, env, getMs)
  const backup = await PointInTimeBackupView.open(copy, { backup: 'test', atMs: options.atMs })
  if (backup === undefined) throw new Error('there is no backup')
  const client = cluster.client(env)
  const defaults = { ...TRIAL_CHOICES, sealer: undefined, topics: undefined }
  return new RestoreRun({ env, cluster: client, store, backup, ...defaults, ...options })
}

/** A client on a host of its own, so that a test can have several. */
export function newClient(cluster: SimCluster): Cluster {
  const { simulation } = cluster
  return cluster.client(simulation.host(`client-${simulation.chance.below(2 ** 30)}`).boot())
}

/**
 * A client whose `nth` Produce request takes effect, but appears to fail for good. That leaves a restore's topic
 * incomplete.
 */
export function clientFailingWrite(cluster: SimCluster, nth: number): Cluster {
  const client = newClient(cluster)
  let writes = 0
  rewriteResponses(client, produce, (response) => {
    if (++writes === nth)
      Object.assign(response.responses[0]!.partitionResponses[0]!, { errorCode: ErrorCode.INVALID_REQUEST })
    return response
  })
  return client
}

export interface PartitionLogSummary {
  readonly logStart: number
  readonly end: number
  /**
   * One string per batch, excluding filler batches: its offset range, length and checksum, ignoring the producer id.
   */
  readonly batches: readonly string[]
}

/** Reads the log as a consumer would. */
export async function readLog(client: Cluster, topic: string, partition = 0): Promise<PartitionLogSummary> {
  const places = (['beginning', 'end'] as const).map((at) => ({ topic, partition, at }))
  const [first, last] = [await findOffsets(client, places.slice(0, 1)), await findOffsets(client, places.slice(1))]
  const [logStart, end] = [first[0]!.offset, last[0]!.offset]
  const { topicId } = client.topic(topic)!
  const { node } = client.leaderOf(topic, partition)!
  const batches: string[] = []
  for (let offset = logStart; offset < end;) {
    const session = new FetchSession(client, { node, lane: 'main' })
    const place: SessionFetchPosition = { topicId, partition, offset, lastEpoch: -1, leaderEpoch: -1 }
    const limits = { fetchWaitMs: 100, fetchBytesMin: 1, fetchBytesMax: 1e6, partitionBytesMax: 1e6 }
    const answer = await session.fetch(new Map([[fetchPositionKey(place), place]]), limits)
    const { bytes = new Uint8Array(0), errorCode = 0 } = answer.partitions[0] ?? {}
    if (errorCode !== 0) throw new Error(`${topic}-${partition} at ${offset}: ${errorCode}`)
    remapRestoredProducerIds(bytes)
    for (const at of batchPositionsIn(bytes)) {
      const [first, next] = [baseOffsetAt(bytes, at), nextOffsetAt(bytes, at)]
      const content = bytes.subarray(at + ATTRIBUTES_FIELD_POS, at + batchBytesAt(bytes, at))
      const text = `${first}-${next - 1} ${content.length} ${crc32c(content)}`
      if (!isFillerAt(bytes, at)) batches.push(text)
      offset = next
    }
  }
  return { logStart, end, batches }
}
