// Finds objects that a partition's manifest lists but that are missing from the store or have the wrong size. A bucket
// listing finds candidates cheaply, a thousand objects per request, and each candidate is then confirmed by a read.
//
// A `Suspect` is a candidate that is not confirmed yet.

import type { LogId } from '#foundation/base/brand.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { TierMetadata } from './clean/clean-metadata.ts'
import { objectsOfPartition } from './clean/orphans.ts'
import { ManifestCache } from './tiered-segment-list.ts'
import { type ExpectedObject, expectedObjects, findObjectProblem } from './verify-object.ts'

/** The most damaged objects reported for one partition, since confirming each costs a request. */
const DAMAGED_MAX = 100
const READS_AT_ONCE = 10

export interface DamagedObject {
  /** The object name, relative to the cluster's folder. */
  readonly name: string
  /** Completes the sentence "the object …", for example with "is missing". */
  readonly problem: string
  /** The offsets that depend on the object. `to` is exclusive. */
  readonly from: number
  readonly to: number
}

interface Damage {
  readonly objects: readonly DamagedObject[]
  /** False if the manifest or one of its pages is damaged, so the segments are unknown. */
  readonly isListed: boolean
}

type Store = Pick<ObjectStore, 'get' | 'list'>
type Suspect = ExpectedObject & Pick<DamagedObject, 'from' | 'to'>

const NO_DAMAGE: Damage = { objects: [], isListed: true }

/** Returns the partition's damaged objects. Throws ObjectStoreError if the store or the metadata is unavailable. */
export async function findDamagedObjects(
  store: Store,
  metadata: Pick<TierMetadata, 'catchUp' | 'tiers'>,
  log: LogId,
): Promise<Damage> {
  const state = metadata.tiers.get(log)
  if (state === undefined) return NO_DAMAGE
  const damage = await damageUnder(store, log, state)
  if (damage.objects.length === 0) return damage
  // Check the findings against up-to-date metadata, because the leader may have replaced the manifest and deleted
  // expired objects meanwhile.
  await catchUp(metadata)
  const now = metadata.tiers.get(log)
  if (now === undefined) return NO_DAMAGE
  if (now.manifest === state.manifest) return damage
  const objects = damage.objects.filter(({ name, to }) => name !== state.manifest && to > now.start)
  // Do not start again for a page that is still needed, because a busy partition has a new manifest after every
  // attempt.
  if (!damage.isListed && objects.length === 0) return findDamagedObjects(store, metadata, log)
  return { ...damage, objects }
}

/**
 * Returns the offsets that a leader expects in the committed manifest but does not find there, as after a restore from
 * a disk snapshot or a loss of metadata. Throws ObjectStoreError if the metadata is unavailable.
 */
export async function findUnlistedRecords(
  metadata: Pick<TierMetadata, 'catchUp' | 'tiers'>,
  log: Pick<ReplicatedLog, 'id' | 'localStart' | 'logStart' | 'readBarrier' | 'role'>,
): Promise<readonly DamagedObject[]> {
  const { localStart } = log
  const gaps = (): DamagedObject[] => {
    const state = metadata.tiers.get(log.id)
    if (state === undefined || log.role.kind !== 'leader') return []
    const object = { name: state.manifest, problem: 'does not list these records' }
    return [
      { ...object, from: log.logStart, to: state.start },
      { ...object, from: Math.max(log.logStart, state.end.offset), to: localStart },
    ].filter(({ from, to }) => from < to)
  }
  if (gaps().length === 0) return []
  await catchUp(metadata)
  const found = gaps()
  // A deposed leader's log start offset may be stale.
  return (await log.readBarrier()).kind === 'committed' ? found : []
}

async function catchUp(metadata: Pick<TierMetadata, 'catchUp'>): Promise<void> {
  if (await metadata.catchUp()) return
  throw new ObjectStoreError('unavailable', 'objects in tiered storage cannot be checked without a controller')
}

async function damageUnder(store: Store, log: LogId, state: TierState): Promise<Damage> {
  let reading = { name: state.manifest, from: state.start, to: state.end.offset }
  const suspects: Suspect[] = []
  const listing = new SortedListing(store, log)
  try {
    // Bypass the node's cache, which would hide a missing manifest.
    const lists = new ManifestCache(store)
    const { manifest } = await lists.open(state.manifest)
    const parts = [...manifest.pages.map((page) => ({ page })), { page: undefined }]
    for (const { page } of parts) {
      if (page !== undefined) reading = { name: page.name, from: page.from, to: page.to }
      const part = page === undefined ? { pages: [] } : { pages: [page], segments: [] }
      for await (const segment of lists.of({ ...manifest, ...part }).from(manifest.start)) {
        // Reverse the order (`.extras` before `.log`), because `listing` must be queried in ascending name order.
        for (const object of expectedObjects(segment).toReversed()) {
          const bytes = await listing.bytesOf(object.name)
          const isRight = object.bytes === undefined ? (bytes ?? 0) > 0 : bytes === object.bytes
          if (!isRight) suspects.push({ ...object, from: segment.from, to: segment.to })
        }
      }
    }
  } catch (error) {
    const code = error instanceof ObjectStoreError ? error.code : undefined
    if (code !== 'not-found' && code !== 'corrupt') throw error
    const problem = code === 'corrupt' ? 'is corrupt' : 'is missing'
    return { objects: [{ ...reading, problem }], isListed: false }
  }
  return { objects: await confirmed(store, suspects), isListed: true }
}

async function confirmed(store: Store, suspects: readonly Suspect[]): Promise<DamagedObject[]> {
  const damaged: DamagedObject[] = []
  for (let at = 0; at < suspects.length && damaged.length < DAMAGED_MAX; at += READS_AT_ONCE) {
    const some = suspects.slice(at, at + READS_AT_ONCE)
    const problems = await Promise.all(some.map((object) => findObjectProblem(store, object)))
    for (const [i, { name, from, to }] of some.entries()) {
      const problem = problems[i]
      if (problem !== undefined) damaged.push({ name, problem, from, to })
    }
  }
  return damaged.slice(0, DAMAGED_MAX)
}

/** A listing of the partition's folder, with one page in memory at a time. Names must be queried in ascending order. */
class SortedListing {
  readonly #pages
  #sizes = new Map<string, number>()
  #last = ''
  #isDone = false

  constructor(store: Store, log: LogId) {
    this.#pages = objectsOfPartition(store, log)[Symbol.asyncIterator]()
  }

  async bytesOf(name: string): Promise<number | undefined> {
    while (!this.#isDone && this.#last < name) {
      const page = await this.#pages.next()
      this.#isDone = page.done === true
      if (page.done === true) break
      this.#sizes = new Map(page.value.map((object) => [object.name, object.bytes]))
      this.#last = page.value.at(-1)?.name ?? this.#last
    }
    return this.#sizes.get(name)
  }
}
