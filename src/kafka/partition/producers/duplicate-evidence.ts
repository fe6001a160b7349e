// Decides whether a batch with used sequences is a retry of the stored one (law R12.10 in docs/laws.md). Equal
// sequences do not prove that: after data directories were restored from older copies, two producers may share an id
// and an epoch, and kafkajs reuses sequences after a failed send. An equal CRC settles it at once. Otherwise the
// records are compared with the log, without their timestamps, which kafkajs sets again at each attempt.

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import * as header from '#foundation/records/batch-header.ts'
import { STORED_UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { BadBatchError, type LogRecord, openRecordCursor, partAt } from '#foundation/records/read.ts'
import { recordTimestamp } from '#foundation/records/timestamps.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { StoreError } from '#log/storage/store.ts'
import { isReadFailure } from '../errors.ts'
import { type ProducedBatch, sequenceDistance } from './producer-entry.ts'

const READ_BYTES = 64 * 1024
/** The search for a batch that the producer state no longer lists ends after this many bytes. */
const SEARCH_BYTES_MAX = 16 * 1024 * 1024

type Log = Pick<ReplicatedLog, 'localStart' | 'logStart' | 'read'>
type Cursor = ReturnType<typeof openRecordCursor>

export type DuplicateVerdict = 'same' | 'different' | 'unknown'

export interface PresumedDuplicate {
  readonly batch: Uint8Array
  /** The stored batch with the same sequences, or else a later one of that producer. */
  readonly listed: ProducedBatch
  /** Set for a schedule topic. */
  readonly rewriter?: BatchRewriter | undefined
}

/**
 * Lets the comparison recognize a batch that the leader changed before storing it. That happens in a schedule topic,
 * whose leader changes the headers of some records, and replaces others with tombstones.
 */
export interface BatchRewriter {
  /** Undefined if a leader stores this batch as it was sent. Throws BadBatchError. */
  rewritesOf(batch: Uint8Array): RewriteMatcher | undefined
}

export interface RewriteMatcher {
  /** Whether `stored` is what a leader made of the batch's record at `index`. `storedMs` is its timestamp. */
  isStoredAs(index: number, stored: Pick<LogRecord, 'key' | 'value' | 'headers'>, storedMs: number): boolean
}

export async function compareWithLog(log: Log, duplicate: PresumedDuplicate): Promise<DuplicateVerdict> {
  const { batch, listed, rewriter } = duplicate
  try {
    const stored = await findOriginal(log, duplicate)
    const rewrites = rewriter?.rewritesOf(batch)
    const verdict = stored === undefined ? 'unknown' : compareRecords(batch, stored, rewrites)
    if (verdict !== 'unknown' || recordsBack(batch, 0, listed) > 0) return verdict
    // The records have been deleted, so the producer state is the only evidence. Accept the batch unless the state has
    // a CRC, which must then differ. The CRC of a rewritten batch always differs, so it proves nothing.
    return listed.crc === undefined || rewrites !== undefined ? 'same' : 'unknown'
  } catch (error) {
    if (isReadFailure(error) || error instanceof BadBatchError) return 'unknown'
    throw error
  }
}

const recordsBack = (bytes: Uint8Array, at: number, listed: ProducedBatch): number =>
  sequenceDistance(header.baseSequenceAt(bytes, at), listed.firstSequence)

/**
 * Searches backwards in growing steps, and then by bisection. Returns the batch that begins with the duplicate's
 * sequence.
 */
async function findOriginal(log: Log, duplicate: PresumedDuplicate): Promise<Uint8Array | undefined> {
  const { batch, listed } = duplicate
  const back = recordsBack(batch, 0, listed)
  const below = asOffset(listed.lastOffset + 1)
  let low = Math.max(log.localStart, log.logStart, back === 0 ? listed.baseOffset : 0)
  let high: number = below
  let bytesLeft = SEARCH_BYTES_MAX
  for (let step = below - listed.baseOffset + back; low < high; step *= 2) {
    const probe = asOffset(Math.max(high - step, low + Math.floor((high - low) / 2)))
    for (let from: Offset = probe; from < high && low <= probe;) {
      if (bytesLeft <= 0) return undefined
      const read = await log.read({ from, below, maxBytes: READ_BYTES })
      if (read.bytes === 0) throw new StoreError('offset-out-of-range', `nothing at offset ${from}`)
      for (const chunk of read.chunks) {
        for (const at of header.batchPositionsIn(chunk)) {
          const order = orderOf(chunk, at, duplicate)
          if (order === 'original') return chunk.subarray(at, at + header.batchBytesAt(chunk, at))
          if (order === 'earlier') low = header.nextOffsetAt(chunk, at)
          if (order === 'later') high = Math.min(high, header.baseOffsetAt(chunk, at))
        }
      }
      bytesLeft -= read.bytes
      from = read.next
      read.release?.()
    }
    if (low <= probe) high = Math.min(high, probe)
  }
  return undefined
}

function orderOf(bytes: Uint8Array, at: number, { batch, listed }: PresumedDuplicate) {
  if (header.producerIdAt(bytes, at) !== header.producerIdAt(batch, 0)) return 'unrelated'
  // No batch from before a marker counts as an original.
  if (header.isControlAt(bytes, at) || header.producerEpochAt(bytes, at) !== header.producerEpochAt(batch, 0)) {
    return 'earlier'
  }
  const further = recordsBack(bytes, at, listed) - recordsBack(batch, 0, listed)
  if (further === 0) return 'original'
  return further > 0 ? 'earlier' : 'later'
}

/** Compares the records that compaction has left. */
function compareRecords(
  batch: Uint8Array,
  original: Uint8Array,
  rewrites: RewriteMatcher | undefined,
): DuplicateVerdict {
  const sent = openRecordCursor(batch, 0, STORED_UNCOMPRESSED_BYTES_MAX)
  const stored = openRecordCursor(original, 0, STORED_UNCOMPRESSED_BYTES_MAX)
  // Compaction may have replaced this with a delete horizon, so only a record's own timestamp shows when it was stored.
  const baseMs = header.baseTimestampAt(original, 0)
  let hasMatch = false
  for (let hasStored = stored.next(); hasStored && sent.next();) {
    if (sent.offsetDelta < stored.offsetDelta) continue
    const isSame =
      rewrites?.isStoredAs(sent.offsetDelta, recordAt(stored), recordTimestamp(stored, baseMs, original, 0)) ??
      isSameRecord(sent, stored)
    if (!isSame) return 'different'
    hasMatch = true
    hasStored = stored.next()
  }
  return hasMatch && header.lastOffsetDeltaAt(batch, 0) <= header.lastOffsetDeltaAt(original, 0) ? 'same' : 'unknown'
}

function isSameRecord(a: Cursor, b: Cursor): boolean {
  const contentOf = ({ bytes, keyAt, at }: Cursor): Uint8Array => bytes.subarray(keyAt, at)
  return a.keyBytes === b.keyBytes && Buffer.compare(contentOf(a), contentOf(b)) === 0
}

function recordAt(cursor: Cursor): Pick<LogRecord, 'key' | 'value' | 'headers'> {
  const { bytes, keyAt, keyBytes, valueAt, valueBytes } = cursor
  return { key: partAt(bytes, keyAt, keyBytes), value: partAt(bytes, valueAt, valueBytes), headers: cursor.headers() }
}
