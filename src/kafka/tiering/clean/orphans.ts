// Finds the orphans that arise when a leader fails before committing its objects, or their topic is deleted meanwhile.
// A partition's object is an orphan if it was written in an epoch older than the committed manifest's, and that
// manifest does not reference it. Such an object can never be referenced again, because older epochs are fenced and
// later manifests derive from the committed one. So the rule is safe even if this node's metadata is stale.

import { asOffset, type LogId } from '#foundation/base/brand.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import type { ListedObject, ObjectStore } from '#foundation/objects/object-store.ts'
import { partitionFolder, tieredPartitionOf, TOPICS_FOLDER, topicFolder } from '../object-names.ts'
import { listKeyAfterTopic, topicIdOfObject, parseTierObjectName } from './orphan-names.ts'
import { ManifestCache } from '../tiered-segment-list.ts'

/**
 * The most candidate names held in memory, at a few hundred bytes each. The partition's manifest is read once per such
 * batch.
 */
const NAMES_MAX = 50_000

export interface Bucket {
  readonly store: Pick<ObjectStore, 'get' | 'list' | 'delete'>
  readonly lists: Pick<ManifestCache, 'open'>
}

/**
 * Yields one partition's orphans in batches. Throws ObjectStoreError, with code `not-found` if the manifest of `state`
 * was replaced some time ago.
 */
export async function* findOrphanedObjects(
  bucket: Bucket,
  log: LogId,
  state: TierState,
): AsyncGenerator<readonly ListedObject[], void, undefined> {
  let older = new Map<string, ListedObject>()
  for await (const objects of objectsOfPartition(bucket.store, log)) {
    for (const object of objects) {
      const made = parseTierObjectName(object.name)
      if (made !== undefined && made.epoch < state.epoch) older.set(object.name, object)
    }
    if (older.size < NAMES_MAX) continue
    yield await unreferenced(older, bucket, state.manifest)
    older = new Map()
  }
  if (older.size > 0) yield await unreferenced(older, bucket, state.manifest)
}

/** Returns the objects that the manifest does not reference. */
async function unreferenced(
  objects: Map<string, ListedObject>,
  { store, lists }: Bucket,
  manifest: string,
): Promise<readonly ListedObject[]> {
  for await (const name of referencedNames(lists, manifest, new Set())) objects.delete(name)
  if (objects.size === 0) return []
  // A page that was written again may list another upload of a segment than this node's cached copy does.
  for await (const name of referencedNames(new ManifestCache(store), manifest, new Set())) objects.delete(name)
  return [...objects.values()]
}

/**
 * Yields every object name that a manifest references. Follows manifests that were set aside after data loss too,
 * because an operator may want their records back.
 */
async function* referencedNames(
  lists: Bucket['lists'],
  name: string,
  seen: Set<string>,
): AsyncGenerator<string, void, undefined> {
  if (seen.has(name)) return
  seen.add(name)
  yield name
  const list = await lists.open(name)
  const { pages, garbage, setAside } = list.manifest
  for (const page of pages) yield page.name
  // A manifest's `garbage` already awaits deletion by the leader, after a delay that protects readers.
  yield* garbage
  for await (const { records, extras } of list.from(asOffset(0))) {
    yield records
    yield extras
  }
  for (const manifest of setAside) yield* referencedNames(lists, manifest, seen)
}

/** The topics that this node's possibly stale metadata knows. */
export interface KnownTopics {
  hasTopic(topicId: string): boolean
  /** Resolves to true once this node has applied all metadata that was committed before the call. */
  catchUp(): Promise<boolean>
}

/** The most list requests per page of results, since each may be slow. */
const LISTS_MAX = 20

export interface DeletedTopicFolders {
  readonly topicIds: readonly string[]
  /** The cursor of the next page, or undefined on the last page. */
  readonly next: string | undefined
}

/**
 * Returns the ids of deleted topics that still have a folder in the bucket, starting after `after`. A topic is created
 * before any of its objects, so a topic that up-to-date metadata does not know must have been deleted.
 */
export async function findDeletedTopicFolders(
  store: Bucket['store'],
  known: KnownTopics,
  after?: string,
): Promise<DeletedTopicFolders> {
  const unknown = new Set<string>()
  let next = after
  for (let lists = 0; lists < LISTS_MAX; lists++) {
    const { objects, more } = await store.list(TOPICS_FOLDER, next)
    for (const { name } of objects) {
      const topicId = topicIdOfObject(name)
      if (topicId !== undefined && !known.hasTopic(topicId)) unknown.add(topicId)
    }
    const last = more ? objects.at(-1)?.name : undefined
    // One object identifies a topic, so skip the rest of its folder.
    const topicId = last === undefined ? undefined : topicIdOfObject(last)
    next = topicId === undefined ? last : listKeyAfterTopic(topicId)
    if (next === undefined) break
  }
  const isKnown = unknown.size === 0 || (await known.catchUp())
  const topicIds = isKnown ? [...unknown].filter((topicId) => !known.hasTopic(topicId)) : []
  return { topicIds, next }
}

/** Yields, in batches, all objects in the topic's folder that Chronik wrote. */
export async function* objectsOfTopic(
  store: Bucket['store'],
  topicId: string,
): AsyncGenerator<readonly ListedObject[], void, undefined> {
  for await (const objects of listed(store, topicFolder(topicId))) {
    yield objects.filter(({ name }) => parseTierObjectName(name)?.topicId === topicId)
  }
}

/** Yields, in batches, all objects in the partition's folder. */
export const objectsOfPartition = (
  store: Pick<Bucket['store'], 'list'>,
  log: LogId,
): AsyncIterable<readonly ListedObject[]> => listed(store, partitionFolder(tieredPartitionOf(log)))

async function* listed(
  store: Pick<Bucket['store'], 'list'>,
  prefix: string,
): AsyncGenerator<readonly ListedObject[], void, undefined> {
  let after: string | undefined
  for (;;) {
    const { objects, more } = await store.list(prefix, after)
    yield objects
    after = objects.at(-1)?.name
    if (!more || after === undefined) return
  }
}
