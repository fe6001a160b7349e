// Finds a replacement for a missing manifest. After a rollback or an accepted loss, the metadata may name a manifest that
// was already replaced and deleted. A newer one in the bucket still lists the segments. If there is none, they are listed
// again from their objects. One missing object must not hide the others, so the replacement may list damaged segments,
// which the checks then report one by one.

import { asOffset, type LogId, type Offset } from '#foundation/base/brand.ts'
import { EpochTable } from '#foundation/base/epoch-table.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { Manifest, TieredSegment } from './manifest.ts'
import { isManifest } from './object-names.ts'
import { parseTierObjectName } from './clean/orphan-names.ts'
import { objectsOfPartition } from './clean/orphans.ts'
import { relistSegments, restorePage } from './relist-segments.ts'
import {
  emptyManifest,
  logPositionBeforeOffset,
  objectsOfSegment,
  type TieredLogView,
  withSegments,
} from './tier-drafts.ts'
import type { ManifestCache, TieredSegmentList } from './tiered-segment-list.ts'

export interface LostManifestSearch {
  readonly store: Pick<ObjectStore, 'get' | 'list' | 'put'>
  readonly lists: Pick<ManifestCache, 'open' | 'of'>
  readonly log: LogId
  readonly state: TierState
  readonly view: TieredLogView
  readonly names: Parameters<typeof emptyManifest>[0]
}

interface Candidate {
  readonly name: string
  readonly epoch: number
  readonly list: TieredSegmentList
}

/** Returns a draft that agrees with the tier state, if the bucket allows one. Throws ObjectStoreError. */
export async function findReplacementManifest(search: LostManifestSearch): Promise<Manifest | undefined> {
  const { store, log, state, view } = search
  const there = new Set<string>()
  for await (const objects of objectsOfPartition(store, log)) {
    for (const { name } of objects) there.add(name)
  }
  const candidates = await newestFirst(search.lists, there)
  // The leader's disk lacks the records below this offset, or the tier state promises them.
  const neededEnd = asOffset(Math.max(state.end.offset, view.localStart))
  const abandoned = new Set<string>()
  for (const candidate of candidates) {
    const { name, list } = candidate
    if (abandoned.has(name)) continue
    for (const page of list.manifest.pages) {
      if (!there.has(page.name) && (await restorePage(store, log, list.manifest, page))) there.add(page.name)
    }
    const manifest = await usablePartOf(search, candidate, { there, neededEnd })
    // What an unusable manifest has set aside is of an abandoned history, and must not take its place.
    if (manifest === undefined) for (const older of list.manifest.setAside) abandoned.add(older)
    else if (!(await contradicts(search.lists.of(manifest), state))) return manifest
  }
  const readable = candidates.filter(({ list }) => list.manifest.pages.every(({ name }) => there.has(name)))
  return relisted(
    search,
    readable.map(({ name }) => name),
  )
}

async function newestFirst(lists: LostManifestSearch['lists'], there: ReadonlySet<string>): Promise<Candidate[]> {
  const found: Candidate[] = []
  for (const name of there) {
    if (!isManifest(name)) continue
    try {
      found.push({ name, epoch: parseTierObjectName(name)?.epoch ?? -1, list: await lists.open(name) })
    } catch (error) {
      // Skip a manifest that is damaged or was deleted since the listing.
      const code = error instanceof ObjectStoreError ? error.code : undefined
      if (code !== 'corrupt' && code !== 'not-found') throw error
    }
  }
  // Sort by `setAside` first. It gains an entry each time that the log loses uploaded records, as after a restore from
  // a disk snapshot. So the latest manifest has the most entries, even if its epoch is lower.
  return found.toSorted(
    (first, other) =>
      other.list.manifest.setAside.length - first.list.manifest.setAside.length ||
      other.epoch - first.epoch ||
      other.list.manifest.end.offset - first.list.manifest.end.offset ||
      other.list.manifest.start - first.list.manifest.start,
  )
}

/**
 * Returns the whole manifest if it has all its objects. An incomplete one must list every needed record, and is
 * truncated at its first damage beyond those, because a missing segment can't be compared with the log.
 */
async function usablePartOf(
  { lists }: LostManifestSearch,
  { name, list: { manifest } }: Candidate,
  { there, neededEnd }: { readonly there: ReadonlySet<string>; readonly neededEnd: Offset },
): Promise<Manifest | undefined> {
  const missingPage = manifest.pages.findIndex((page) => !there.has(page.name))
  const readable =
    missingPage < 0 ? manifest : { ...manifest, pages: manifest.pages.slice(0, missingPage), segments: [] }
  const segments: TieredSegment[] = []
  let isComplete = missingPage < 0
  for await (const segment of lists.of(readable).from(asOffset(0))) {
    const isDamaged = !objectsOfSegment(segment).every((object) => there.has(object))
    isComplete &&= !isDamaged
    if (isDamaged && segment.from >= neededEnd) break
    segments.push(segment)
  }
  if (isComplete) return manifest
  const end = segments.at(-1)?.to ?? manifest.start
  if (end < neededEnd) return undefined
  if (end === manifest.end.offset) return manifest
  const own = { epochs: new EpochTable(manifest.epochs) }
  // The search for orphans must be able to read a manifest that is set aside.
  const setAside = missingPage < 0 ? [...manifest.setAside, name] : manifest.setAside
  return { ...withSegments(emptyManifest(manifest, own, manifest.start), segments, own), setAside }
}

/** The bucket's other manifests are set aside, because the missing one may have done so. */
async function relisted(
  { store, log, state, view, names }: LostManifestSearch,
  setAside: readonly string[],
): Promise<Manifest | undefined> {
  // With records beyond the tier state that only the bucket has, the result would turn their objects into orphans.
  if (view.localStart > state.end.offset || !view.epochs.holds(state.end, view.end)) return undefined
  const summary = { ...state, from: state.start, to: state.end.offset, epochs: view.epochs.entries }
  const all = await relistSegments(store, log, summary)
  const start = asOffset(Math.max(state.start, view.start))
  const segments = all?.filter(({ to }) => to > start) ?? []
  if (segments.length === 0) return undefined
  return { ...withSegments(emptyManifest(names, view, start), segments, view), setAside }
}

/**
 * Whether the manifest has other segments than those that the tier state sums up, and so belongs to another history of
 * the log.
 */
async function contradicts(list: TieredSegmentList, { start, end, bytes }: TierState): Promise<boolean> {
  const { manifest } = list
  if (start === end.offset || end.offset <= manifest.start || end.offset > manifest.end.offset) return false
  if (logPositionBeforeOffset(new EpochTable(manifest.epochs), end.offset).epoch !== end.epoch) return true
  let listedBytes = 0
  for await (const segment of list.from(start)) {
    listedBytes += segment.bytes
    if (segment.to > end.offset) return true
    if (segment.to === end.offset) break
  }
  return manifest.start <= start && listedBytes !== bytes
}
