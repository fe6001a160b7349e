// What deleted topics leave in the bucket. Their tier states stay in the metadata until the last object is gone, so that it makes no
// difference how often the node that deletes them is another one, or that there are two.

import { assert } from '../../base/assert.ts'
import type { LogId } from '../../base/brand.ts'
import type { TierState } from '../../base/tier-state.ts'
import type { Turns } from '../../env/turns.ts'
import { type ListedObject, PAGE_OBJECTS } from '../../objects/object-store.ts'
import type { TierMetadata } from './clean-metadata.ts'
import { tieredPartitionOf } from '../object-names.ts'
import { type Bucket, objectsOfTopic } from './orphans.ts'

export type DeletedTiers = readonly (readonly [LogId, TierState])[]

/** By topic id, of topics that don't exist any more. */
export async function deletedTopics(metadata: TierMetadata, turns: Turns): Promise<ReadonlyMap<string, DeletedTiers>> {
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
 * Fails with ObjectStoreError: then the states stay, and it is done again. What a leader that has not heard of the deletion uploads later
 * is an orphan.
 */
export async function cleanDeletedTopic(
  store: Bucket['store'],
  metadata: TierMetadata,
  topicId: string,
  tiers: DeletedTiers,
): Promise<void> {
  assert(!metadata.hasTopic(topicId), () => `the objects of topic ${topicId} go while it exists`)
  // The committed manifests go last: they are the deletion guard's proof that no other copy of the cluster went on with the topic.
  const committed = new Set(tiers.map(([, { manifest }]) => manifest))
  const last: ListedObject[] = []
  for await (const objects of objectsOfTopic(store, topicId)) {
    last.push(...objects.filter(({ name }) => committed.has(name)))
    await deleteObjects(
      store,
      objects.filter(({ name }) => !committed.has(name)),
    )
  }
  await deleteObjects(store, last)
  await Promise.all(
    tiers.map(([log, { epoch, manifest }]) => metadata.change({ log, epoch, before: manifest, to: null })),
  )
}

export async function deleteObjects(store: Bucket['store'], objects: readonly ListedObject[]): Promise<void> {
  for (let from = 0; from < objects.length; from += PAGE_OBJECTS) {
    await store.delete(objects.slice(from, from + PAGE_OBJECTS).map(({ name }) => name))
  }
}
