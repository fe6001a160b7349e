// Deletes the objects of deleted topics from the bucket. Their tier states stay in the metadata until the last object
// is gone, so the cleanup survives controller changes and is safe if two nodes run it at once.

import { assert } from '#foundation/base/assert.ts'
import type { LogId } from '#foundation/base/brand.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import type { Turns } from '#foundation/env/turns.ts'
import {
  type ListedObject,
  LIST_PAGE_OBJECTS_MAX,
  type ObjectStore,
  ObjectStoreError,
} from '#foundation/objects/object-store.ts'
import type { TierMetadata } from './clean-metadata.ts'
import { tieredPartitionOf } from '../object-names.ts'
import { findObjectProblem } from '../verify-object.ts'
import { type Bucket, objectsOfTopic } from './orphans.ts'

export type DeletedTopicTierStates = readonly (readonly [LogId, TierState])[]

/**
 * Returns the tier states of topics that no longer exist, by topic id. `turns` spreads the scan over several event loop
 * turns.
 */
export async function findDeletedTieredTopics(
  metadata: TierMetadata,
  turns: Turns,
): Promise<ReadonlyMap<string, DeletedTopicTierStates>> {
  const deleted = new Map<string, [LogId, TierState][]>()
  for await (const [log, state] of turns.each(metadata.tiers)) {
    const { topicId } = tieredPartitionOf(log)
    if (metadata.hasTopic(topicId)) continue
    const known = deleted.get(topicId)
    if (known === undefined) deleted.set(topicId, [[log, state]])
    else known.push([log, state])
  }
  return deleted
}

/**
 * Deletes all objects of a deleted topic, then its tier states. Throws ObjectStoreError, in which case the tier states
 * stay and the cleanup is retried. A leader that has not seen the deletion may still upload objects, which become
 * orphans.
 */
export async function cleanDeletedTopic(
  store: Pick<ObjectStore, 'delete' | 'get' | 'list'>,
  metadata: TierMetadata,
  topicId: string,
  tiers: DeletedTopicTierStates,
): Promise<void> {
  assert(!metadata.hasTopic(topicId), () => `the objects of topic ${topicId} go while it exists`)
  // Delete the committed manifests last, because `DeletionGuard` needs them as proof that no clone of the cluster has
  // taken over the topic's objects.
  const committed = new Set(tiers.map(([, { manifest }]) => manifest))
  const last: ListedObject[] = []
  for await (const objects of objectsOfTopic(store, topicId)) {
    last.push(...objects.filter(({ name }) => committed.has(name)))
    await deleteObjects(
      store,
      objects.filter(({ name }) => !committed.has(name)),
    )
  }
  // Some stores list new objects late. The orphan check would keep those for ever, because it spares a folder with a
  // manifest.
  const listed = new Set(last.map(({ name }) => name))
  for (const name of committed) {
    if (listed.has(name) || (await findObjectProblem(store, { name })) !== undefined) continue
    throw new ObjectStoreError('unavailable', `${name} exists, but the store does not list it yet`)
  }
  await deleteObjects(store, last)
  await Promise.all(
    tiers.map(([log, { epoch, manifest }]) => metadata.change({ log, epoch, before: manifest, to: null })),
  )
}

export async function deleteObjects(store: Bucket['store'], objects: readonly ListedObject[]): Promise<void> {
  for (let from = 0; from < objects.length; from += LIST_PAGE_OBJECTS_MAX) {
    await store.delete(objects.slice(from, from + LIST_PAGE_OBJECTS_MAX).map(({ name }) => name))
  }
}
