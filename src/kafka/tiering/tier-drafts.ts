// Derives the next manifest from the current one: adding segments, dropping expired ones, or dropping those that the
// log has lost.
//
// The results are drafts, which the caller still has to write and commit. `setAside` names earlier manifests that list
// records which the log has lost.

import { assert } from '#foundation/base/assert.ts'
import type { Offset } from '#foundation/base/brand.ts'
import { type EpochStart, EpochTable, NO_EPOCH } from '#foundation/base/epoch-table.ts'
import type { Position } from '#foundation/base/position.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import type { Manifest, ManifestPage, TieredSegment } from './manifest.ts'
import type { TieredSegmentList } from './tiered-segment-list.ts'

/** A consistent snapshot of a log's offsets and epochs. The live log may change across an await. */
export interface TieredLogView {
  readonly start: Offset
  /** The local log start offset of this replica. */
  readonly localStart: Offset
  readonly end: Offset
  readonly epochs: EpochTable
}

/**
 * Returns the position just after the records below `offset`. An epoch that starts exactly at `offset` is ignored,
 * because it may not be committed.
 */
export function logPositionBeforeOffset(epochs: EpochTable, offset: Offset): Position {
  const { entries } = epochs
  const before = entries.findLast(({ start }) => start < offset)
  return { epoch: (before ?? entries[0])?.epoch ?? NO_EPOCH, offset }
}

/** Returns a manifest without segments that starts and ends at `start`. */
export function emptyManifest(
  of: Pick<Manifest, 'clusterId' | 'topic' | 'topicId' | 'partition'>,
  { epochs }: Pick<TieredLogView, 'epochs'>,
  start: Offset,
): Manifest {
  const { clusterId, topic, topicId, partition } = of
  const end = logPositionBeforeOffset(epochs, start)
  const known = epochs.entries.filter(({ epoch }) => epoch <= end.epoch)
  return {
    clusterId,
    topic,
    topicId,
    partition,
    start,
    end,
    epochs: epochsFrom(start, known),
    pages: [],
    segments: [],
    garbage: [],
    setAside: [],
  }
}

/** Appends segments. `added` must start where the manifest ends, and the log must contain that position. */
export function withSegments(
  manifest: Manifest,
  added: readonly TieredSegment[],
  { epochs }: Pick<TieredLogView, 'epochs'>,
): Manifest {
  const last = added.at(-1)
  if (last === undefined) return manifest
  const end = logPositionBeforeOffset(epochs, last.to)
  const later = epochs.entries.filter(({ epoch }) => epoch > manifest.end.epoch && epoch <= end.epoch)
  return { ...manifest, end, epochs: [...manifest.epochs, ...later], segments: [...manifest.segments, ...added] }
}

/** Drops up to `max` of the oldest segments below the log start offset. Their objects become garbage. */
export async function withoutExpiredSegments(
  list: TieredSegmentList,
  log: TieredLogView,
  max: number,
): Promise<Manifest> {
  const { manifest } = list
  if (log.start <= manifest.start) return manifest
  const gone: TieredSegment[] = []
  let { start } = log
  for await (const segment of list.from(manifest.start)) {
    if (segment.to > log.start) break
    if (gone.length >= max) {
      start = gone.at(-1)?.to ?? manifest.start
      break
    }
    gone.push(segment)
  }
  assert(start <= log.start && gone.every(({ to }) => to <= start), 'an unexpired segment is dropped')
  const garbage = [...manifest.garbage, ...gone.flatMap(objectsOfSegment)]
  // Keep the pages if any manifest was set aside, because it may share them and must stay readable.
  const isShared = manifest.setAside.length > 0
  for (const { name, to } of manifest.pages) if (to <= start && !isShared) garbage.push(name)
  if (start > manifest.end.offset) {
    return { ...emptyManifest(manifest, log, start), garbage, setAside: manifest.setAside }
  }
  return {
    ...manifest,
    start,
    epochs: epochsFrom(start, manifest.epochs),
    pages: manifest.pages.filter(({ to }) => to > start).map((page) => shortened(page, gone)),
    segments: manifest.segments.filter(({ to }) => to > start),
    garbage,
  }
}

/**
 * Truncates a manifest after data loss, to the last segment that the log still contains. Expired segments must already
 * have been dropped. `name` is the old manifest, which is kept in `setAside` so that an operator can recover the lost
 * records. Nothing above `sharedEnd` is kept. That is the offset up to which the tiered records are known to equal the
 * log's.
 */
export async function withoutLostSegments(
  list: TieredSegmentList,
  name: string,
  log: TieredLogView,
  sharedEnd: Offset,
): Promise<Manifest> {
  const { manifest } = list
  const setAside = [...manifest.setAside, name]
  const known = new EpochTable(manifest.epochs)
  const isHeld = (to: Offset): boolean =>
    to <= sharedEnd && log.epochs.holds(logPositionBeforeOffset(known, to), log.end)
  const pages = manifest.pages.slice(0, manifest.pages.findLastIndex(({ to }) => isHeld(to)) + 1)
  const segments: TieredSegment[] = []
  for await (const segment of list.from(pages.at(-1)?.to ?? manifest.start)) {
    // Of a partly lost segment, keep the records below the local start, because the bucket has their only copy.
    const to = isHeld(segment.to) ? segment.to : log.localStart
    if (to <= segment.from || to <= Math.max(log.start, manifest.start)) break
    segments.push(to === segment.to ? segment : { ...segment, to })
    if (to !== segment.to) break
  }
  const last = segments.at(-1) ?? pages.at(-1)
  if (last === undefined) {
    return { ...emptyManifest(manifest, log, log.start), garbage: manifest.garbage, setAside }
  }
  const end = logPositionBeforeOffset(known, last.to)
  const epochs = manifest.epochs.filter(({ epoch }) => epoch <= end.epoch)
  return { ...manifest, end, epochs, pages, segments, setAside }
}

export function withSegmentsMovedToPage(manifest: Manifest, name: string, count: number): Manifest {
  const paged = manifest.segments.slice(0, count)
  const page: ManifestPage = {
    name,
    from: paged[0]!.from,
    to: paged.at(-1)!.to,
    segments: paged.length,
    bytes: sum(paged),
    maxTimestampMs: paged.reduce((max, page) => Math.max(max, page.maxTimestampMs), -1),
  }
  return { ...manifest, pages: [...manifest.pages, page], segments: manifest.segments.slice(count) }
}

/** Returns the tier state that the cluster metadata stores when this manifest is committed. */
export function tierStateOf(manifest: Manifest, name: string): Omit<TierState, 'epoch'> {
  const { start, end, pages, segments } = manifest
  return {
    manifest: name,
    start,
    end,
    segments: segments.length + pages.reduce((count, page) => count + page.segments, 0),
    bytes: sum(segments) + sum(pages),
  }
}

export const objectsOfSegment = ({ records, extras }: TieredSegment): readonly string[] => [records, extras]

const sum = (all: readonly { readonly bytes: number }[]): number =>
  all.reduce((bytes, segment) => bytes + segment.bytes, 0)

function shortened(page: ManifestPage, gone: readonly TieredSegment[]): ManifestPage {
  const of = gone.filter(({ from }) => from >= page.from && from < page.to)
  if (of.length === 0) return page
  return { ...page, from: of.at(-1)!.to, segments: page.segments - of.length, bytes: page.bytes - sum(of) }
}

function epochsFrom(start: Offset, entries: readonly EpochStart[]): readonly EpochStart[] {
  const table = new EpochTable(entries)
  table.advanceLogStart(start)
  return table.entries
}
