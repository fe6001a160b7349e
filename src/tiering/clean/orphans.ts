// Objects that nothing leads to: a leader uploaded them and was gone before the metadata heard of them, or their topic was deleted
// meanwhile. What a bucket lists proves nothing by itself. An object of a partition is an orphan when it was made in an older epoch than
// the one in force, and the manifest in force does not lead to it: leaders of older epochs are refused from then on, and later manifests
// lead to nothing older that this one does not lead to. So this holds for every state that was ever committed, also where this node has
// not heard of the last one.

import { asOffset, type LogId } from '../../base/brand.ts'
import type { TierState } from '../../base/tier-state.ts'
import type { ListedObject, ObjectStore } from '../../objects/object-store.ts'
import { partitionFolder, tieredPartitionOf, TOPICS_FOLDER, topicFolder } from '../object-names.ts'
import { afterTopic, folderTopic, madeObject } from './orphan-names.ts'
import type { TierLists } from '../tier-list.ts'

/** Names in memory at once, each some hundred bytes. For each time so many, the lists of the partition are read once. */
const NAMES_MAX = 50_000

export interface Bucket {
  readonly store: Pick<ObjectStore, 'list' | 'delete'>
  readonly lists: Pick<TierLists, 'open'>
}

/**
 * Those of one partition, some at a time. Fails with ObjectStoreError: `not-found` where another manifest than the one of `state` has been
 * in force for some time.
 */
export async function* orphansOf(
  { store, lists }: Bucket,
  log: LogId,
  state: TierState,
): AsyncGenerator<readonly ListedObject[], void, undefined> {
  let older = new Map<string, ListedObject>()
  for await (const objects of objectsOfPartition(store, log)) {
    for (const object of objects) {
      const made = madeObject(object.name)
      if (made !== undefined && made.epoch < state.epoch) older.set(object.name, object)
    }
    if (older.size < NAMES_MAX) continue
    yield await withoutThose(older, lists, state.manifest)
    older = new Map()
  }
  if (older.size > 0) yield await withoutThose(older, lists, state.manifest)
}

/** Without those that the manifest leads to. */
async function withoutThose(
  objects: Map<string, ListedObject>,
  lists: Bucket['lists'],
  manifest: string,
): Promise<readonly ListedObject[]> {
  for await (const name of ledTo(lists, manifest, new Set())) objects.delete(name)
  return [...objects.values()]
}

/** What was set aside after a loss leads on: people may want it back. */
async function* ledTo(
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
  yield* garbage
  for await (const { records, extras } of list.from(asOffset(0))) {
    yield records
    yield extras
  }
  for (const manifest of setAside) yield* ledTo(lists, manifest, seen)
}

/** What the metadata knows of topics, as of some time. */
export interface KnownTopics {
  hasTopic(topicId: string): boolean
  /** True once this node knows everything that was committed before the call. */
  catchUp(): Promise<boolean>
}

/** Lists that are asked for before the topics found are told: each may take a while. */
const LISTS_MAX = 20

export interface GoneTopics {
  readonly topicIds: readonly string[]
  /** Where to go on; undefined: these were all. */
  readonly next: string | undefined
}

/**
 * Topics that have a folder in the bucket, after `after`, and don't exist. A topic is created before anything of it is in the bucket, so
 * one that this node does not know after it has caught up was deleted.
 */
export async function goneTopics(store: Bucket['store'], known: KnownTopics, after?: string): Promise<GoneTopics> {
  const unknown = new Set<string>()
  let next = after
  for (let lists = 0; lists < LISTS_MAX; lists++) {
    const { objects, more } = await store.list(TOPICS_FOLDER, next)
    for (const { name } of objects) {
      const topicId = folderTopic(name)
      if (topicId !== undefined && !known.hasTopic(topicId)) unknown.add(topicId)
    }
    const last = more ? objects.at(-1)?.name : undefined
    // One object of a folder is enough.
    const topicId = last === undefined ? undefined : folderTopic(last)
    next = topicId === undefined ? last : afterTopic(topicId)
    if (next === undefined) break
  }
  const isKnown = unknown.size === 0 || (await known.catchUp())
  const topicIds = isKnown ? [...unknown].filter((topicId) => !known.hasTopic(topicId)) : []
  return { topicIds, next }
}

/** Everything of ours in the topic's folder, some at a time. */
export async function* objectsOfTopic(
  store: Bucket['store'],
  topicId: string,
): AsyncGenerator<readonly ListedObject[], void, undefined> {
  for await (const objects of listed(store, topicFolder(topicId))) {
    yield objects.filter(({ name }) => madeObject(name)?.topicId === topicId)
  }
}

/** Everything in the partition's folder, some at a time. */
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
