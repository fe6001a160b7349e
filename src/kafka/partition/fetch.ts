// Reads a partition for a consumer: complete batches, and only below the high watermark (law R9 in docs/laws.md). A
// `read_committed` consumer reads below the last stable offset, and also gets the list of aborted transactions.

import type { LeaderEpoch, NodeId, Offset } from '#foundation/base/brand.ts'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { AbortedRange, RemoteLog } from '#log/replicated-log/remote-log.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { ReadRequest, LogReadResult } from '#log/storage/store.ts'
import { readBarrierErrorCode, storeErrorCode } from './errors.ts'
import { checkLeader } from './leader-check.ts'
import { findNextNonEmptyBatch, trimToFirstRecord } from './records-ahead.ts'
import type { ReadCommittedView } from './transactions/read-committed-view.ts'
import { isNotLocalError, readFromRemoteLog, readLocalOrRemote } from './whole-log.ts'

export interface FetchBounds {
  readonly maxBytes: number
  /** Whether to return the first batch even if it exceeds `maxBytes` (KIP-74). */
  readonly minOneBatch: boolean
}

export interface FetchRequest extends FetchBounds {
  readonly fetchOffset: Offset
  /** -1 if the client sent none. */
  readonly currentLeaderEpoch: number
  /** -1 if the client sent none (before v12). */
  readonly lastFetchedEpoch: number
  /** Default: `read_uncommitted`. */
  readonly readCommitted?: boolean
  /** Whether a follower may serve this fetch (KIP-392). */
  readonly allowsFollower?: boolean
}

interface BoundedRequest extends FetchRequest {
  /** For a `read_committed` fetch, the last stable offset as captured before the read. */
  readonly stableEnd?: Offset
}

export interface PartitionFetchResult {
  readonly error: ErrorCode
  /** -1 with an error. */
  readonly highWatermark: Offset
  /** -1 with an error, and while the partition loads its transactions. */
  readonly lastStableOffset: Offset
  readonly logStart: Offset
  /** Undefined or empty if there is nothing to read. */
  readonly records: LogReadResult | undefined
  /** For `read_committed`: the aborted transactions that have a batch among the records, by first offset. */
  readonly aborted?: readonly AbortedRange[] | undefined
  /**
   * Set instead of `records` if the data is only in tiered storage. The read may be slow, and never rejects. A client
   * that gets the result without records fetches the same offset again.
   */
  readonly readRemote?: (bounds: FetchBounds) => Promise<PartitionFetchResult>
  /**
   * Set if the client's log has diverged: the last epoch that both may share, and its end offset here (KIP-595, Fetch
   * v12).
   */
  readonly diverging: { readonly epoch: LeaderEpoch; readonly endOffset: Offset } | undefined
  /** The follower that the client should fetch from instead (KIP-392). The result then has no records. */
  readonly preferredReplica?: NodeId
}

/** The parts of a log that a fetch uses. */
export type ReadableLog = Pick<
  ReplicatedLog,
  'role' | 'logStart' | 'localStart' | 'logEnd' | 'highWatermark' | 'epochs' | 'read' | 'readBarrier'
>

const NONE_OFFSET = asOffset(-1)

export interface PartitionFetchSources {
  readonly log: ReadableLog
  /** The part of the log that is in tiered storage. */
  readonly older: RemoteLog | undefined
  /**
   * The transaction state. Its `readableEnd` is where `read_committed` consumers stop, and is undefined while it loads.
   */
  readonly stable: Pick<ReadCommittedView, 'readableEnd' | 'hasFailed' | 'load' | 'abortedOf'>
}

/** Returns synchronously if the bytes are in memory, if there are none, and for most errors. */
export function readForFetch(
  records: PartitionFetchSources,
  request: FetchRequest,
): PartitionFetchResult | Promise<PartitionFetchResult> {
  const { log } = records
  const refused = checkLeader(log.role, request.currentLeaderEpoch)
  if (refused !== ErrorCode.NONE) {
    const mayServe = refused === ErrorCode.NOT_LEADER_OR_FOLLOWER && followerServes(log, request)
    return mayServe ? readAsFollower(records, request) : failedFetch(refused)
  }
  if (request.fetchOffset < log.logStart) return failedFetch(outOfRange(log))
  return isBeyond(log, request) ? fetchBeyondLogEnd(records, request) : readWithin(records, request)
}

/**
 * Whether this follower may serve the fetch. It must know a leader, or it would get no new records, and the offset must
 * be in its log, because only a leader may report an offset as out of range (law R9).
 */
function followerServes(log: ReadableLog, request: FetchRequest): boolean {
  if (request.allowsFollower !== true) return false
  if (log.role.kind !== 'follower' || log.role.leader === undefined) return false
  return request.fetchOffset >= log.logStart && !isBeyond(log, request)
}

/**
 * Serves a fetch on a follower. A diverging client is sent to the leader, because a follower's uncommitted records may
 * be the wrong ones.
 */
function readAsFollower(
  records: PartitionFetchSources,
  request: FetchRequest,
): PartitionFetchResult | Promise<PartitionFetchResult> {
  const { fetchOffset, lastFetchedEpoch } = request
  const isDiverging =
    lastFetchedEpoch >= 0 && divergence(records, asLeaderEpoch(lastFetchedEpoch), fetchOffset) !== undefined
  return isDiverging ? failedFetch(ErrorCode.NOT_LEADER_OR_FOLLOWER) : readWithin(records, request)
}

function readWithin(
  records: PartitionFetchSources,
  request: FetchRequest,
): PartitionFetchResult | Promise<PartitionFetchResult> {
  const { log } = records
  const { fetchOffset, lastFetchedEpoch } = request
  if (lastFetchedEpoch >= 0) {
    const split = divergence(records, asLeaderEpoch(lastFetchedEpoch), fetchOffset)
    if (split !== undefined) return split
  }
  // An offset between the high watermark and the log end has no data yet, so the client waits.
  if (fetchOffset >= log.highWatermark) {
    // Return an empty result, not an error: a new leader's high watermark may briefly be below offsets that clients
    // have already read.
    return answer(records, undefined)
  }
  if (request.maxBytes <= 0 && !request.minOneBatch) return answer(records, undefined)
  if (request.readCommitted !== true) return readBatches(records, request)
  const stableEnd = records.stable.readableEnd
  if (stableEnd === undefined) return whileLoading(records)
  if (fetchOffset >= stableEnd) return answer(records, undefined)
  const { currentLeaderEpoch, maxBytes, minOneBatch } = request
  // Avoid an object spread, which would take as long as the rest of a fetch from memory.
  return readBatches(records, { fetchOffset, currentLeaderEpoch, lastFetchedEpoch, maxBytes, minOneBatch, stableEnd })
}

/**
 * While transaction state loads, the client waits as if at the log end. The partition's listeners are woken once it has
 * loaded.
 */
function whileLoading(records: PartitionFetchSources): PartitionFetchResult {
  const { hasFailed } = records.stable
  void records.stable.load()
  return hasFailed ? failedFetch(ErrorCode.KAFKA_STORAGE_ERROR) : answer(records, undefined)
}

/** True if the client is ahead of this log, by offset or by epoch. */
function isBeyond(log: ReadableLog, { fetchOffset, lastFetchedEpoch }: FetchRequest): boolean {
  return fetchOffset > log.logEnd.offset || lastFetchedEpoch > log.epochs.last
}

/**
 * Handles a client that is ahead of this log, perhaps because a newer leader exists that this node has not heard of.
 * Leadership is confirmed before returning OFFSET_OUT_OF_RANGE, on which clients reset their position and could skip
 * records (law R9).
 */
async function fetchBeyondLogEnd(records: PartitionFetchSources, request: FetchRequest): Promise<PartitionFetchResult> {
  const { log } = records
  const unavailable = outOfRange(log)
  if (unavailable !== ErrorCode.OFFSET_OUT_OF_RANGE) return failedFetch(unavailable)
  const error = readBarrierErrorCode(await log.readBarrier())
  if (error !== ErrorCode.NONE) return failedFetch(error)
  return isBeyond(log, request) ? failedFetch(outOfRange(log)) : readForFetch(records, request)
}

function readBatches(
  records: PartitionFetchSources,
  request: BoundedRequest,
): PartitionFetchResult | Promise<PartitionFetchResult> {
  const { log } = records
  try {
    const stored = log.read(readOf(log, request))
    if (!(stored instanceof Promise)) return answerWith(records, request, stored)
    return answerAfter(records, request, stored)
  } catch (error) {
    return onLocalReadFailed(records, request, error)
  }
}

function answerAfter(
  records: PartitionFetchSources,
  request: BoundedRequest,
  reading: Promise<LogReadResult>,
): Promise<PartitionFetchResult> {
  return reading
    .then((stored) => answerWith(records, request, stored))
    .catch((error: unknown) => onLocalReadFailed(records, request, error))
}

const endOf = ({ highWatermark }: ReadableLog, { stableEnd }: BoundedRequest): Offset =>
  stableEnd !== undefined && stableEnd < highWatermark ? stableEnd : highWatermark

const readOf = (log: ReadableLog, request: BoundedRequest): ReadRequest => ({
  from: request.fetchOffset,
  below: endOf(log, request),
  maxBytes: request.maxBytes,
})

/** Handles a failed local read. Falls back to tiered storage if the data is there, otherwise returns the error. */
function onLocalReadFailed(
  records: PartitionFetchSources,
  asked: BoundedRequest,
  error: unknown,
): PartitionFetchResult {
  const { log, older } = records
  if (!isNotLocalError(error) || older === undefined) return failedFetch(readError(log, asked, error))
  const readRemote = async (bounds: FetchBounds): Promise<PartitionFetchResult> => {
    const request = { ...asked, ...bounds }
    try {
      const stored = await readFromRemoteLog({ log, older }, readOf(log, request))
      return await answerWith(records, request, stored)
    } catch (failure) {
      return failedFetch(readError(log, request, failure))
    }
  }
  return { ...answer(records, undefined), readRemote }
}

function answerWith(
  records: PartitionFetchSources,
  request: BoundedRequest,
  stored: LogReadResult,
): PartitionFetchResult | Promise<PartitionFetchResult> {
  const wanted = trimToFirstRecord(stored, request.fetchOffset)
  if (wanted !== undefined) return deliver(records, request, wanted)
  const { next } = stored
  stored.release?.()
  return readAhead(records, request, next)
}

/** Skips ahead to the next existing records, for a read that found none at the requested offset. */
async function readAhead(
  records: PartitionFetchSources,
  request: BoundedRequest,
  from: Offset,
): Promise<PartitionFetchResult> {
  const { log } = records
  try {
    const next = await findNextNonEmptyBatch(records, from, () => endOf(log, request))
    // No records up to the readable end, so the client waits as if at the log end.
    if (next >= endOf(log, request)) {
      return answer(records, { chunks: [], bytes: 0, next }, request.stableEnd)
    }
    const ahead = { ...request, fetchOffset: next }
    return await deliver(records, ahead, await readLocalOrRemote(records, readOf(log, ahead)))
  } catch (error) {
    return failedFetch(readError(log, request, error))
  }
}

/** Records go to a `read_committed` consumer only together with their aborted transactions. */
function deliver(
  records: PartitionFetchSources,
  request: BoundedRequest,
  read: LogReadResult,
): PartitionFetchResult | Promise<PartitionFetchResult> {
  const { stableEnd } = request
  const stored = withinBounds(read, request)
  if (stored === undefined || stableEnd === undefined) return answer(records, stored, stableEnd)
  try {
    const aborted = records.stable.abortedOf(request.fetchOffset, stored)
    if (!(aborted instanceof Promise)) return answer(records, stored, stableEnd, aborted)
    return aborted.then(
      (list) => answer(records, stored, stableEnd, list),
      (error: unknown) => undeliverable(records, request, stored, error),
    )
  } catch (error) {
    return undeliverable(records, request, stored, error)
  }
}

function undeliverable(
  { log }: PartitionFetchSources,
  request: FetchRequest,
  stored: LogReadResult,
  error: unknown,
): PartitionFetchResult {
  stored.release?.()
  return failedFetch(readError(log, request, error))
}

/**
 * Maps a read error to its code. Out-of-range needs a new leadership check, because during a disk read another node may
 * have become leader and this log may have been reset (law R10).
 */
function readError(log: ReadableLog, request: FetchRequest, error: unknown): ErrorCode {
  const code = storeErrorCode(error)
  if (code !== ErrorCode.OFFSET_OUT_OF_RANGE) return code
  const refused = checkLeader(log.role, request.currentLeaderEpoch)
  return refused === ErrorCode.NONE ? outOfRange(log) : refused
}

function withinBounds(stored: LogReadResult, request: FetchRequest): LogReadResult | undefined {
  if (stored.bytes <= request.maxBytes || request.minOneBatch) return stored
  stored.release?.()
  return undefined
}

/**
 * Returns OFFSET_OUT_OF_RANGE only on a leader that has committed its epoch, because that error makes clients reset
 * their offset (law R9).
 */
function outOfRange(log: ReadableLog): ErrorCode {
  return log.role.kind === 'leader' && log.role.established
    ? ErrorCode.OFFSET_OUT_OF_RANGE
    : ErrorCode.OFFSET_NOT_AVAILABLE
}

function divergence(
  records: PartitionFetchSources,
  lastFetchedEpoch: LeaderEpoch,
  fetchOffset: Offset,
): PartitionFetchResult | undefined {
  const { log } = records
  const end = log.epochs.endOf(lastFetchedEpoch, log.logEnd.offset)
  if (end === undefined) return failedFetch(outOfRange(log))
  if (end.epoch === lastFetchedEpoch && end.end >= fetchOffset) return undefined
  return { ...answer(records, undefined), diverging: { epoch: end.epoch, endOffset: end.end } }
}

function answer(
  { log, stable }: PartitionFetchSources,
  records: LogReadResult | undefined,
  stableEnd = stable.readableEnd,
  aborted?: readonly AbortedRange[],
): PartitionFetchResult {
  return {
    error: ErrorCode.NONE,
    highWatermark: log.highWatermark,
    lastStableOffset: stableEnd ?? NONE_OFFSET,
    logStart: log.logStart,
    records,
    aborted,
    diverging: undefined,
  }
}

export function failedFetch(error: ErrorCode): PartitionFetchResult {
  return {
    error,
    highWatermark: NONE_OFFSET,
    lastStableOffset: NONE_OFFSET,
    logStart: NONE_OFFSET,
    records: undefined,
    diverging: undefined,
  }
}
