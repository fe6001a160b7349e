// Fences earlier leaders of a tiered partition. Until a new leader commits a manifest, the previous leader can still
// commit its uploads, so they cannot be deleted as orphans. The new leader therefore commits the same manifest under
// its own epoch, after which the metadata rejects changes from earlier epochs.

import type { LeaderEpoch, LogId } from '#foundation/base/brand.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import type { Random } from '#foundation/env/env.ts'
import { objectBody } from '#foundation/objects/object-body.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import type { TierMetadata } from './clean-metadata.ts'
import type { DelayedObjectDeleter } from './delayed-deleter.ts'
import { encodeManifest } from '../manifest-codec.ts'
import { TierObjectNamer, tieredPartitionOf } from '../object-names.ts'
import type { ManifestCache } from '../tiered-segment-list.ts'

export interface TierFencingDeps {
  readonly store: Pick<ObjectStore, 'delete' | 'put'>
  /** Reads manifests through the node's cache. */
  readonly lists: Pick<ManifestCache, 'open'>
  readonly metadata: Pick<TierMetadata, 'change'>
  readonly deleter: Pick<DelayedObjectDeleter, 'deleteUnlessCommitted'>
  readonly random: Pick<Random, 'bytes'>
}

/**
 * Commits the manifest under `epoch`, in which this node leads the partition. Returns true on success. Throws
 * ObjectStoreError.
 */
export async function fenceEarlierTierEpochs(
  { store, lists, metadata, deleter, random }: TierFencingDeps,
  log: LogId,
  state: TierState,
  epoch: LeaderEpoch,
): Promise<boolean> {
  const { manifest } = await lists.open(state.manifest)
  const name = new TierObjectNamer(tieredPartitionOf(log), epoch, random).manifest()
  const bytes = encodeManifest({ ...manifest, garbage: [...manifest.garbage, state.manifest] })
  await store.put(name, objectBody(bytes))
  const { start, end, segments, bytes: tierBytes } = state
  const to = { manifest: name, start, end, segments, bytes: tierBytes }
  const outcome = await metadata.change({ log, epoch, before: state.manifest, to })
  if (outcome === 'refused') await store.delete([name])
  // The change may still be committed. If it is not, no orphan check would delete the manifest, because it is from the
  // current epoch.
  if (outcome === 'unknown') deleter.deleteUnlessCommitted({ log, before: state.manifest, lists: [name], segments: [] })
  return outcome === 'done'
}
