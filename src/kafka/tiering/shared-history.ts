// Tells whether tiered segments hold this log's records. An equal epoch and offset normally prove that (law R1 in
// docs/laws.md). But a log that was reverted to a disk snapshot reuses epochs and offsets for new records, so its
// manifest may describe records that it has lost.
//
// The old and the new log differ everywhere after the snapshot, so it is enough to compare a segment's last batch. Only
// the batch header is compared, which has the CRC, the timestamps and the producer.

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { EpochTable } from '#foundation/base/epoch-table.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import {
  attributesAt,
  BATCH_HEADER_BYTES,
  batchBytesAt,
  DELETE_HORIZON_BIT,
  lastOffsetDeltaAt,
  recordCountAt,
} from '#foundation/records/batch-header.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { scanBatches } from '#log/storage/segments/batch-scan.ts'
import { StoreError } from '#log/storage/store.ts'
import type { TieredSegment } from './manifest.ts'
import { TieredIndex } from './read/read-indexes.ts'
import { decodeAndCheckSegmentExtras } from './segment-extras.ts'
import { logPositionBeforeOffset } from './tier-drafts.ts'
import type { TieredSegmentList } from './tiered-segment-list.ts'

export type LocalRecords = Pick<ReplicatedLog, 'localStart' | 'logEnd' | 'logStart' | 'read'>
type Store = Pick<ObjectStore, 'get'>

export const firstOnDisk = ({ localStart, logStart }: LocalRecords): Offset => asOffset(Math.max(localStart, logStart))

/**
 * Whether the disk has another batch at the segment's last offset. Usually costs one small request. Throws
 * ObjectStoreError.
 */
export async function differsFromLog(store: Store, log: LocalRecords, segment: TieredSegment): Promise<boolean> {
  const local = await lastLocalHeader(log, segment)
  if (local === undefined || isCompacted(local)) return false
  const headerAt = (from: number): Promise<Uint8Array> =>
    store.get(segment.records, { from, to: from + BATCH_HEADER_BYTES })
  const expectedAt = segment.bytes - batchBytesAt(local, 0)
  if (expectedAt >= 0 && local.equals(await headerAt(expectedAt))) return false
  // The object may continue beyond the segment's last offset.
  const remote = await headerAt(await lastBatchPosition(store, segment))
  return !local.equals(remote) && !isCompacted(remote)
}

/** Like `differsFromLog`, but returns undefined if one of the segment's objects is missing or corrupt. */
export async function differsUnlessDamaged(
  store: Store,
  log: LocalRecords,
  segment: TieredSegment,
): Promise<boolean | undefined> {
  try {
    return await differsFromLog(store, log, segment)
  } catch (error) {
    if (error instanceof ObjectStoreError && (error.code === 'not-found' || error.code === 'corrupt')) return undefined
    throw error
  }
}

/**
 * Whether the last segment that is neither missing nor corrupt differs from the records on disk. Throws
 * ObjectStoreError.
 */
export async function endsWithOtherRecords(store: Store, log: LocalRecords, list: TieredSegmentList): Promise<boolean> {
  for await (const segment of list.newestFirst(firstOnDisk(log))) {
    const differs = await differsUnlessDamaged(store, log, segment)
    if (differs !== undefined) return differs
  }
  return false
}

/**
 * Returns the offset up to which the manifest has this log's history. That is at least the first offset on disk,
 * because the records below were compared before they left it. Throws ObjectStoreError.
 */
export async function findSharedEnd(
  store: Store,
  log: LocalRecords & Pick<ReplicatedLog, 'epochs'>,
  list: TieredSegmentList,
): Promise<Offset> {
  const uploaded = new EpochTable(list.manifest.epochs)
  let end = firstOnDisk(log)
  for await (const segment of list.from(end)) {
    if (!log.epochs.holds(logPositionBeforeOffset(uploaded, segment.to), log.logEnd.offset)) break
    if ((await differsUnlessDamaged(store, log, segment)) !== false) break
    end = segment.to
  }
  return end
}

async function lastLocalHeader(log: LocalRecords, { to }: TieredSegment): Promise<Buffer | undefined> {
  if (to <= firstOnDisk(log) || to > log.logEnd.offset) return undefined
  try {
    const read = await log.read({ from: asOffset(to - 1), below: to, maxBytes: 1 })
    const header = read.bytes === 0 ? undefined : Buffer.concat(read.chunks, BATCH_HEADER_BYTES)
    read.release?.()
    return header
  } catch (error) {
    // The batch has just left the disk, or is damaged there, in which case the bucket has the better copy.
    if (error instanceof StoreError) return undefined
    throw error
  }
}

/** Replicas of a topic that was once compacted may have different remains of the same batch. */
const isCompacted = (header: Uint8Array): boolean =>
  recordCountAt(header, 0) <= lastOffsetDeltaAt(header, 0) || (attributesAt(header, 0) & DELETE_HORIZON_BIT) !== 0

/** Finds the batch with the segment's last offset, by the offset index in the segment's `extras` object. */
export async function lastBatchPosition(store: Store, segment: TieredSegment): Promise<number> {
  const index = new TieredIndex(segment.from, decodeAndCheckSegmentExtras(segment, await store.get(segment.extras)))
  const last = asOffset(segment.to - 1)
  const read = async (target: Uint8Array, from: number): Promise<number> => {
    const bytes = await store.get(segment.records, { from, to: from + target.length })
    target.set(bytes)
    return bytes.length
  }
  let found = 0
  try {
    await scanBatches(
      { read },
      { from: index.lookup(last), end: segment.bytes, base: segment.from },
      (batch, position) => {
        found = position
        return batch.lastOffset < last
      },
    )
  } catch (error) {
    throw error instanceof StoreError ? new ObjectStoreError('corrupt', `${segment.records}: ${error.message}`) : error
  }
  return found
}
