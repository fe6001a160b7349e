// ListOffsets for one partition: the special timestamps, and lookup by timestamp. It never returns an offset above the
// high watermark (for `read_committed`, the last stable offset). Before reporting that no later record exists, the
// leader confirms its leadership with a majority (law R9 in docs/laws.md).

import { asOffset, type LeaderEpoch, type Offset } from '#foundation/base/brand.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import * as header from '#foundation/records/batch-header.ts'
import { recordsWithoutHeaders } from '#foundation/records/read.ts'
import type { RemoteLog } from '#log/replicated-log/remote-log.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { readBarrierErrorCode, storeErrorCode } from './errors.ts'
import { checkLeader } from './leader-check.ts'
import type { ReadCommittedView } from './transactions/read-committed-view.ts'
import { readLocalOrRemote, seekTimestampLocalOrRemote } from './whole-log.ts'

export const LATEST_TIMESTAMP = -1
const EARLIEST_TIMESTAMP = -2
/** KIP-734 */
export const MAX_TIMESTAMP = -3
/** KIP-405: the first offset on this node's own disk. */
const EARLIEST_LOCAL_TIMESTAMP = -4
/** KIP-1005: the last offset in tiered storage. */
const LATEST_TIERED_TIMESTAMP = -5
/** KIP-1023: the first offset that is not in tiered storage yet. */
const EARLIEST_PENDING_UPLOAD_TIMESTAMP = -6

export interface ListOffsetRequest {
  /** Milliseconds, or one of the constants above. */
  readonly timestampMs: number
  /** -1 if the client sent none. */
  readonly currentLeaderEpoch: number
  /** Default: `read_uncommitted`. */
  readonly readCommitted?: boolean
}

export interface ListOffsetResult {
  readonly error: ErrorCode
  /** -1 if no offset matches. */
  readonly offset: Offset
  /** -1 except for a lookup by timestamp or `MAX_TIMESTAMP`. */
  readonly timestampMs: number
  readonly leaderEpoch: LeaderEpoch | -1
}

/** Enough for a batch of the default size. A larger batch is still returned complete. */
const SCAN_BYTES = 1024 * 1024
const NO_OFFSET = asOffset(-1)

export interface OffsetLookupSources {
  readonly log: ReplicatedLog
  /** The part of the log that is in tiered storage. */
  readonly older: RemoteLog | undefined
  /** `remote.storage.enable` */
  readonly isTiered: boolean
  /**
   * The transaction state. Its `readableEnd` is where `read_committed` consumers stop, and is undefined while it loads.
   */
  readonly stable: Pick<ReadCommittedView, 'readableEnd' | 'hasFailed' | 'load'>
}

export async function listOffset(records: OffsetLookupSources, request: ListOffsetRequest): Promise<ListOffsetResult> {
  const { log } = records
  const refused = checkLeader(log.role, request.currentLeaderEpoch)
  if (refused !== ErrorCode.NONE) return failed(refused)
  const { timestampMs } = request
  switch (timestampMs) {
    case LATEST_TIMESTAMP:
      return latest(records, request)
    case EARLIEST_TIMESTAMP:
      return found(log, log.logStart, -1)
    case EARLIEST_LOCAL_TIMESTAMP:
      return found(log, asOffset(log.localStart), -1)
    case LATEST_TIERED_TIMESTAMP:
      return latestTiered(records)
    case EARLIEST_PENDING_UPLOAD_TIMESTAMP:
      return earliestPending(records)
    case MAX_TIMESTAMP:
      return largest(records, request)
    default:
      return timestampMs < 0 ? failed(ErrorCode.UNSUPPORTED_VERSION) : byTimestamp(records, request)
  }
}

function latestTiered({ log, older, isTiered }: OffsetLookupSources): ListOffsetResult {
  const end = isTiered ? older?.state?.end.offset : undefined
  return end === undefined ? NO_SUCH_OFFSET : found(log, asOffset(end - 1), -1)
}

function earliestPending({ log, older, isTiered }: OffsetLookupSources): ListOffsetResult {
  if (!isTiered || older === undefined) return NO_SUCH_OFFSET
  const end = older.state?.end.offset
  // This node does not know yet what tiered storage holds.
  if (end === undefined && log.localStart > log.logStart) return NO_SUCH_OFFSET
  return found(log, asOffset(Math.max(end ?? 0, log.logStart)), -1)
}

/** Confirms leadership. On success, everything acknowledged before the request lies below the high watermark. */
async function confirm(log: ReplicatedLog, request: ListOffsetRequest): Promise<ErrorCode> {
  const error = readBarrierErrorCode(await log.readBarrier())
  if (error !== ErrorCode.NONE) return error
  const { role } = log
  const refused = checkLeader(role, request.currentLeaderEpoch)
  if (refused !== ErrorCode.NONE) return refused
  // Until the leader has committed its epoch, the high watermark may lie below earlier acknowledged records (KIP-207).
  const established = role.kind === 'leader' && role.established
  return established ? ErrorCode.NONE : ErrorCode.OFFSET_NOT_AVAILABLE
}

/**
 * Calls `answer` with the end of what the client may read. For `read_committed`, first waits for the transaction state
 * to load.
 */
async function belowEnd(
  { log, stable }: OffsetLookupSources,
  request: ListOffsetRequest,
  answer: (end: Offset) => ListOffsetResult | Promise<ListOffsetResult>,
): Promise<ListOffsetResult> {
  if (request.readCommitted !== true) return answer(log.highWatermark)
  if (stable.readableEnd === undefined) await stable.load()
  const refused = checkLeader(log.role, request.currentLeaderEpoch)
  if (refused !== ErrorCode.NONE) return failed(refused)
  const end = stable.readableEnd
  if (end !== undefined) return answer(end)
  return failed(stable.hasFailed ? ErrorCode.KAFKA_STORAGE_ERROR : ErrorCode.OFFSET_NOT_AVAILABLE)
}

async function latest(records: OffsetLookupSources, request: ListOffsetRequest): Promise<ListOffsetResult> {
  const { log } = records
  const error = await confirm(log, request)
  if (error !== ErrorCode.NONE) return failed(error)
  const leaderEpoch = log.role.epoch
  return belowEnd(records, request, (offset) => ({ error, offset, timestampMs: -1, leaderEpoch }))
}

async function largest(records: OffsetLookupSources, request: ListOffsetRequest): Promise<ListOffsetResult> {
  const { log } = records
  const error = await confirm(log, request)
  if (error !== ErrorCode.NONE) return failed(error)
  return orStoreError(() =>
    belowEnd(records, request, async (end) => answerOf(log, await findMaxTimestamp(records, end))),
  )
}

/**
 * Looks up an offset by timestamp. A miss is reported only after confirming leadership, because a newer leader may have
 * a match.
 */
async function byTimestamp(records: OffsetLookupSources, request: ListOffsetRequest): Promise<ListOffsetResult> {
  const { log } = records
  const search = async (end: Offset): Promise<ListOffsetResult> =>
    answerOf(log, await firstAtOrAfter(records, request.timestampMs, end))
  return orStoreError(async () => {
    const known = await belowEnd(records, request, search)
    if (known !== NO_SUCH_OFFSET) return known
    const error = await confirm(log, request)
    return error === ErrorCode.NONE ? belowEnd(records, request, search) : failed(error)
  })
}

function answerOf(log: ReplicatedLog, hit: Hit | undefined): ListOffsetResult {
  return hit === undefined ? NO_SUCH_OFFSET : found(log, hit.offset, hit.timestampMs)
}

async function orStoreError(answer: () => Promise<ListOffsetResult>): Promise<ListOffsetResult> {
  try {
    return await answer()
  } catch (error) {
    return failed(storeErrorCode(error))
  }
}

interface Hit {
  readonly offset: Offset
  readonly timestampMs: number
}

/** The first record at or after `timestampMs`, by the records' own timestamps. */
async function firstAtOrAfter(
  records: OffsetLookupSources,
  timestampMs: number,
  end: Offset,
): Promise<Hit | undefined> {
  const { log } = records
  // Cap the range at the current high watermark, because a snapshot install may have reset the log since `end` was
  // determined.
  const below = asOffset(Math.min(end, log.highWatermark))
  if (below <= log.logStart) return undefined
  let from = await seekTimestampLocalOrRemote(records, timestampMs, below)
  // Usually the first batch has the match, unless the log start lies inside that batch, after the matching record.
  while (from !== undefined && from < below) {
    const { chunks, next } = await readLocalOrRemote(records, {
      from: asOffset(Math.max(from, log.logStart)),
      below,
      maxBytes: SCAN_BYTES,
    })
    for (const bytes of chunks) {
      const hit = firstIn(bytes, timestampMs, log.logStart)
      if (hit !== undefined) return hit
    }
    from = next > from ? next : undefined
  }
  return undefined
}

/**
 * Finds the first record at or after `timestampMs`. Transaction markers match too, as in Kafka; skipping them could
 * mean a full log scan.
 */
function firstIn(bytes: Uint8Array, timestampMs: number, logStart: Offset): Hit | undefined {
  for (const at of header.batchPositionsIn(bytes)) {
    if (header.maxTimestampAt(bytes, at) < timestampMs) continue
    for (const record of recordsWithoutHeaders(bytes, at)) {
      if (record.timestampMs >= timestampMs && record.offset >= logStart) return record
    }
  }
  return undefined
}

/**
 * Finds the first record with the largest timestamp. A segment's maximum is only an upper bound: its record may be
 * above the high watermark, truncated, or below the log start (Kafka would return that unreadable record). So this
 * searches down from the bound in doubling steps and then bisects, which takes a few lookups however large the log is.
 */
async function findMaxTimestamp(records: OffsetLookupSources, end: Offset): Promise<Hit | undefined> {
  const { log, older } = records
  const olderMs = log.localStart > log.logStart ? ((await older?.maxTimestampMs()) ?? -1) : -1
  // `none` is the search's exclusive upper bound: no record has this timestamp or a later one.
  let none = log.segments().reduce((most, { maxTimestampMs }) => Math.max(most, maxTimestampMs), olderMs) + 1
  let best: Hit | undefined
  for (let step = 1; best === undefined; step *= 2) {
    if (none <= 0) return undefined
    const timestampMs = Math.max(0, none - step)
    best = await firstAtOrAfter(records, timestampMs, end)
    if (best === undefined) none = timestampMs
  }
  while (best.timestampMs + 1 < none) {
    // Compute the midpoint from the difference, because the sum of two timestamps may not be a safe integer.
    const timestampMs = best.timestampMs + Math.ceil((none - best.timestampMs - 1) / 2)
    const hit = await firstAtOrAfter(records, timestampMs, end)
    if (hit === undefined) none = timestampMs
    else best = hit
  }
  return best
}

function found(log: ReplicatedLog, offset: Offset, timestampMs: number): ListOffsetResult {
  const leaderEpoch = log.epochs.epochAt(offset)
  return { error: ErrorCode.NONE, offset, timestampMs, leaderEpoch }
}

const NO_SUCH_OFFSET: ListOffsetResult = { error: ErrorCode.NONE, offset: NO_OFFSET, timestampMs: -1, leaderEpoch: -1 }

function failed(error: ErrorCode): ListOffsetResult {
  return { error, offset: NO_OFFSET, timestampMs: -1, leaderEpoch: -1 }
}
