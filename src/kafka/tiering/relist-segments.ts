// Lists segments again from their objects, after the manifest or page that listed them has vanished from the bucket.
//
// The folder may also hold duplicate uploads, and segments of a history that a rollback abandoned. What refers to the
// lost list sums it up, so a result counts only if it is the one run of segments with that range, count and size. Two
// histories can agree in all three, so the leader epochs and a page's highest timestamp must agree too.

import { asOffset, type LogId, type Offset } from '#foundation/base/brand.ts'
import type { EpochStart } from '#foundation/base/epoch-table.ts'
import { type ListedObject, type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import { BATCH_HEADER_BYTES, lastOffsetAt, leaderEpochAt, maxTimestampAt } from '#foundation/records/batch-header.ts'
import { TIME_ENTRY_BYTES } from '#log/storage/indexes/segment-index.ts'
import { TXNINDEX_ENTRY_BYTES } from '#log/storage/indexes/txnindex-format.ts'
import { objectsOfPartition } from './clean/orphans.ts'
import { inMemoryBody } from './copy/segment-upload.ts'
import { encodeManifestPage } from './manifest-codec.ts'
import type { Manifest, ManifestPage, TieredSegment } from './manifest.ts'
import { firstOffsetOfRecordsObject, partitionFolder, tieredPartitionOf } from './object-names.ts'
import { decodeSegmentExtras } from './segment-extras.ts'
import { lastBatchPosition } from './shared-history.ts'

type Store = Pick<ObjectStore, 'get' | 'list'>

/** The summary of a list. Its first segment may begin below `from`. */
export type ListSummary = Pick<ManifestPage, 'from' | 'to' | 'segments' | 'bytes'> & {
  readonly epochs: readonly EpochStart[]
  /** Absent unless it is known exactly. */
  readonly maxTimestampMs?: number | undefined
}

/** Segments up to the end of the summary, as a linked list, so that runs can share their tails. */
interface Run {
  readonly first: TieredSegment
  readonly rest: Run | undefined
  readonly segments: number
  readonly bytes: number
  readonly maxTimestampMs: number
}

/** With more ways to continue from one offset, the folder is too ambiguous to search. */
const RUNS_MAX = 64
const READS_AT_ONCE = 10

/** Returns undefined unless the objects match the summary in exactly one way. Throws ObjectStoreError. */
export async function relistSegments(
  store: Store,
  log: LogId,
  summary: ListSummary,
): Promise<TieredSegment[] | undefined> {
  const objects = await candidatesOf(store, log, summary)
  // This spares the reads in the usual hopeless case, in which a segment is missing too.
  if (objects.reduce((sum, { bytes }) => sum + bytes, 0) < summary.bytes) return undefined
  const distinct = new Map<string, TieredSegment>()
  for (let at = 0; at < objects.length; at += READS_AT_ONCE) {
    const some = objects.slice(at, at + READS_AT_ONCE).map((object) => describeUnlessDamaged(store, object))
    for (const found of await Promise.all(some)) {
      if (found !== undefined && isOfHistory(found, summary.epochs)) distinct.set(found.identity, found.segment)
    }
  }
  const runsFrom = new Map<number, (Run | undefined)[]>([[summary.to, [undefined]]])
  const matches: Run[] = []
  for (const first of [...distinct.values()].toSorted((a, b) => b.from - a.from)) {
    const runs = (runsFrom.get(first.to) ?? []).map((rest): Run => {
      const maxTimestampMs = Math.max(first.maxTimestampMs, rest?.maxTimestampMs ?? -1)
      return {
        first,
        rest,
        segments: 1 + (rest?.segments ?? 0),
        bytes: first.bytes + (rest?.bytes ?? 0),
        maxTimestampMs,
      }
    })
    if (first.from <= summary.from) {
      matches.push(...runs.filter((run) => hasTotalsOf(summary, run)))
    } else if (
      runsFrom.set(first.from, [...(runsFrom.get(first.from) ?? []), ...runs]).get(first.from)!.length > RUNS_MAX
    ) {
      return undefined
    }
  }
  if (matches.length !== 1) return undefined
  const segments: TieredSegment[] = []
  for (let run = matches[0]; run !== undefined; run = run.rest) segments.push(run.first)
  return segments
}

const hasTotalsOf = (summary: ListSummary, { segments, bytes, maxTimestampMs }: Run): boolean =>
  segments === summary.segments &&
  bytes === summary.bytes &&
  maxTimestampMs === (summary.maxTimestampMs ?? maxTimestampMs)

/** Writes a missing page again under its name. Returns false if its segments can't be told. Throws ObjectStoreError. */
export async function restorePage(
  store: Store & Pick<ObjectStore, 'put'>,
  log: LogId,
  { epochs, start }: Pick<Manifest, 'epochs' | 'start'>,
  page: ManifestPage,
): Promise<boolean> {
  // The first page's highest timestamp may be that of an expired segment.
  const maxTimestampMs = page.from > start ? page.maxTimestampMs : undefined
  const segments = await relistSegments(store, log, { ...page, epochs, maxTimestampMs })
  if (segments === undefined) return false
  await store.put(page.name, inMemoryBody(encodeManifestPage(partitionFolder(tieredPartitionOf(log)), segments)))
  return true
}

interface RecordsObject extends ListedObject {
  readonly from: Offset
}

/** The records objects that begin in the range, or last before it. */
async function candidatesOf(store: Store, log: LogId, { from, to }: ListSummary): Promise<RecordsObject[]> {
  let found: RecordsObject[] = []
  for await (const objects of objectsOfPartition(store, log)) {
    for (const object of objects) {
      const first = firstOffsetOfRecordsObject(object.name)
      if (first === undefined || first >= to) continue
      // The listing is in offset order.
      if (first <= from && first !== found[0]?.from) found = []
      found.push({ ...object, from: first })
    }
  }
  return found
}

interface DescribedSegment {
  readonly segment: TieredSegment
  /** The same for two uploads of the same records. */
  readonly identity: string
  readonly lastEpoch: number
}

/** A segment below all known epochs is below the log start offset, and is never served. */
function isOfHistory({ segment, lastEpoch }: DescribedSegment, epochs: readonly EpochStart[]): boolean {
  return (epochs.findLast(({ start }) => start < segment.to)?.epoch ?? lastEpoch) === lastEpoch
}

async function describeUnlessDamaged(
  store: Store,
  { name: records, from, bytes }: RecordsObject,
): Promise<DescribedSegment | undefined> {
  const extras = records.replace(/\.log$/, '.extras')
  const headerAt = (position: number) => store.get(records, { from: position, to: position + BATCH_HEADER_BYTES })
  try {
    const content = await store.get(extras)
    const { timeIndex, abortedIndex } = decodeSegmentExtras(content, extras)
    const transactions = abortedIndex.length / TXNINDEX_ENTRY_BYTES
    const aborted = transactions === 0 ? {} : { aborted: { transactions, extrasBytes: content.length } }
    const known = { from, bytes, records, extras, ...aborted, maxTimestampMs: -1, firstTimestampMs: -1 }
    const last = await headerAt(await lastBatchPosition(store, { ...known, to: asOffset(Number.MAX_SAFE_INTEGER) }))
    const first = await headerAt(0)
    if (first.length < BATCH_HEADER_BYTES) return undefined
    // A sealed time index ends with the segment's highest timestamp.
    const indexedMs =
      timeIndex.length === 0 ? -1 : Number(Buffer.from(timeIndex.subarray(-TIME_ENTRY_BYTES)).readBigInt64BE())
    const segment = {
      ...known,
      to: asOffset(lastOffsetAt(last, 0) + 1),
      firstTimestampMs: Math.max(-1, maxTimestampAt(first, 0)),
      maxTimestampMs: Math.max(indexedMs, maxTimestampAt(last, 0)),
    }
    return {
      segment,
      identity: `${from} ${bytes} ${Buffer.from(last).toString('hex')}`,
      lastEpoch: leaderEpochAt(last, 0),
    }
  } catch (error) {
    if (error instanceof ObjectStoreError && (error.code === 'not-found' || error.code === 'corrupt')) return undefined
    throw error
  }
}
