// The append path of a client's batch: checks leadership, min.insync.replicas, validity, transaction and sequence, then
// appends. All of it is synchronous, so that pipelined requests keep their order. Only the commit is asynchronous.

import { isRestoring, effectiveMinIsr, type TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import type { Offset } from '#foundation/base/brand.ts'
import { copyOf } from '#foundation/base/copy-bytes.ts'
import type { CheckedIds, QueueIdVerdicts } from '#foundation/base/features/unique-job-terms.ts'
import type { Position } from '#foundation/base/position.ts'
import { majorityOf } from '#foundation/base/voter-set.ts'
import type { Logger } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import {
  BATCH_BYTES_MAX,
  BATCH_HEADER_BYTES,
  crcAt,
  isTransactionalAt,
  lastOffsetDeltaAt,
  producerIdAt,
} from '#foundation/records/batch-header.ts'
import { retryHeaderErrors } from '#foundation/records/retry-headers.ts'
import { setTimestamps } from '#foundation/records/rewrite.ts'
import type { BatchSummaries, RecordError, ValidBatch } from '#foundation/records/validate.ts'
import { unreachable } from '#foundation/base/assert.ts'
import { priorityProblem } from '#foundation/base/features/queue-terms.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import type { CommitOutcome, ReplicatedLog, ReplicatedLogHost } from '#log/replicated-log/replicated-log.ts'
import type { TxnVerification } from '#log/replicated-log/transactional-appends.ts'
import { rejectionErrorCode } from './errors.ts'
import { checkMisplacedSchedules } from './misplaced-schedules.ts'
import type { TopicTraffic } from './partition.ts'
import { prepareBatch, sizeProblem } from './prepare-batch.ts'
import type { BatchRewriter, PresumedDuplicate } from './producers/duplicate-evidence.ts'
import type { ProducedBatch } from './producers/producer-entry.ts'
import { endOfBatch } from './producers/producer-state.ts'
import type { ProducerTracker } from './producers/producer-tracker.ts'
import type { PartitionTransactions } from './transactions/participant.ts'

/** The transaction coordinator's response for a batch that begins a transaction in this partition. */
export type TransactionVerificationResult =
  | ({ readonly kind: 'joined' } & TxnVerification)
  | { readonly kind: 'refused'; readonly error: ErrorCode; readonly message: string | null }

export interface ProduceRequest {
  /** Modified in place: base offset and leader epoch are written into it. Null or empty is rejected. */
  readonly records: Uint8Array | null
  /** `records` is then neither modified nor kept: a valid batch is copied. */
  readonly isBorrowed?: boolean | undefined
  /** -1, 0 or 1. */
  readonly acks: number
  /** How many replicas are in sync now, for min.insync.replicas. */
  readonly inSyncReplicas: number
  /** zstd needs Produce v7 (KIP-110). */
  readonly zstdAllowed: boolean
  readonly summaries?: BatchSummaries | undefined
  /** Stands in for `prepareBatch`, so that the broker can keep large batches off the event loop. */
  readonly prepare?: typeof prepareBatch | undefined
  /** Undefined if the coordinator was not called. */
  readonly join?: TransactionVerificationResult | undefined
  /** A transactional producer raises its epoch with every transaction (transaction version 2). */
  readonly hasEpochPerTransaction?: boolean
  /**
   * Decides whether a producer that is new to the partition may write, while the memory for producer state is nearly
   * full. If absent, it may.
   */
  readonly throttle?: { admitsProducer(producerId: number): boolean }
  /**
   * Reports the health of the other nodes, which decides how long a batch after a sequence gap waits for the missing
   * one. If absent, the worst is assumed: that an unresponsive node still has the missing batch.
   */
  readonly host?: Pick<ReplicatedLogHost, 'peerCondition'>
  /** The active feature level. Absent if the broker copies a record that was accepted before, whose priority stays. */
  readonly level?: number
  /** For a schedule topic: which of the batch's deduplication ids are already in use. */
  readonly ids?: CheckedIds | undefined
  /** For a schedule topic: which of them a job in its target holds. */
  readonly queueIds?: QueueIdVerdicts | undefined
  /** For a topic that checks ids, if the batch may have some. */
  readonly admitIds?: IdAdmission | undefined
  /** The result if the batch passes the checks of its format and sequence. So the retry of a stored batch still succeeds. */
  readonly refusal?: ProduceRefused | undefined
}

/**
 * Decides on the ids of a valid batch that is no retry, in the step that appends it. With `needsAppendTime`, the batch gets
 * the leader's timestamp, from which a TTL counts.
 */
export type IdAdmission = (
  batch: Uint8Array,
) => ProduceRefused | { readonly kind: 'admitted'; readonly needsAppendTime: boolean }

export interface RefusedRecord extends RecordError {
  /** Set for a duplicate: the position of its original in the batch, or `DUPLICATE_OF_STORED`. */
  readonly duplicateOf?: number
}

/** The hooks of a schedule topic, whose records the leader delivers to another topic when they are due. */
export interface PartitionSchedules extends BatchRewriter {
  /** The index of schedules has applied the records below this offset. Compaction must not pass it. */
  readonly appliedTo: Offset
  /**
   * For a valid batch that is not a duplicate. Returns the batch to append, which may be a new one with the same
   * sequences.
   */
  admit(batch: Uint8Array, ids?: CheckedIds, queueIds?: QueueIdVerdicts): Uint8Array | Omit<ProduceRefused, 'kind'>
  close(): void
}

export interface ProduceTarget {
  readonly topic?: string
  readonly logger?: Logger
  readonly schedules?: PartitionSchedules | undefined
  readonly log: ReplicatedLog
  readonly config: TopicConfigs
  readonly producers: ProducerTracker
  readonly transactions: PartitionTransactions
  readonly traffic: Pick<TopicTraffic, 'producedBytes' | 'producedRecords'>
}

/** The batch was rejected, and nothing was written. */
export interface ProduceRefused {
  readonly kind: 'refused'
  readonly error: ErrorCode
  readonly message: string | null
  readonly recordErrors: readonly RefusedRecord[]
}

/** The batch was appended, or is a duplicate of one in the log. `onProduceCommitOutcome` reports the commit outcome. */
export interface ProduceAccepted {
  readonly kind: 'accepted'
  readonly isDuplicate?: true
  /** Undefined for a duplicate whose original offset is no longer known. */
  readonly baseOffset: Offset | undefined
  /** -1 unless the topic uses LogAppendTime. */
  readonly logAppendTimeMs: number
  /** The log position that must be committed. */
  readonly end: Position
  /** How many voters must have the batch before it is acknowledged. Undefined means a majority, as for every commit. */
  readonly voters: number | undefined
  /**
   * Set if the batch repeats stored sequences, but is not yet proven to have the same records. It may be acknowledged
   * only once `compareWithLog` has confirmed that. It refers to the request's bytes.
   */
  readonly unproven?: PresumedDuplicate
}

export type ProduceResult = ProduceRefused | ProduceAccepted

/**
 * Reports the outcome once an accepted batch is committed on enough replicas, or has failed. As with `onceCommitted`,
 * `settle` may be called synchronously, and must neither throw nor touch a log.
 */
export function onProduceCommitOutcome(
  log: ReplicatedLog,
  { end, voters }: ProduceAccepted,
  settle: (outcome: CommitOutcome, token: number) => void,
  token = 0,
): void {
  if (voters === undefined) log.onceCommitted(end, settle, token)
  else void log.whenHeld(end, voters).then((outcome) => settle(outcome, token))
}

/** Producers retry after these errors, in the original order. */
const RETRIABLE: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.REQUEST_TIMED_OUT,
])

const EVICTED_MESSAGE =
  "this producer's state was evicted (chronik.producer.state.bytes), so the batch can't be checked for duplicates"
const NO_MEMORY_MESSAGE =
  'the memory for producer state is full (chronik.producer.state.bytes), so new producers must wait'

export function appendProducedBatch(target: ProduceTarget, request: ProduceRequest, nowMs: number): ProduceResult {
  const result = validateAndAppend(target, request, nowMs)
  const { records } = request
  // The batch may not have been validated yet, so check its length.
  if (result.kind === 'refused' && records !== null && records.length >= BATCH_HEADER_BYTES) {
    const { error } = result
    if (RETRIABLE.has(error)) target.producers.sequences.onRejected(records, error)
    // The producer sends the records that are no duplicates again, and its later batches must not overtake them.
    else if (willBeSplit(error, records) || result.recordErrors.some(isDuplicate))
      target.producers.sequences.onRejected(records, undefined)
    else if (error === ErrorCode.INVALID_RECORD) target.producers.sequences.onInvalid(records)
  }
  return result
}

const isDuplicate = ({ duplicateOf }: RefusedRecord): boolean => duplicateOf !== undefined

/**
 * Whether the producer will retry this rejected batch as smaller ones. The Java producer does so, keeping the original
 * sequences.
 */
export function willBeSplit(error: ErrorCode, records: Uint8Array): boolean {
  return error === ErrorCode.MESSAGE_TOO_LARGE && lastOffsetDeltaAt(records, 0) > 0
}

function validateAndAppend(target: ProduceTarget, request: ProduceRequest, nowMs: number): ProduceResult {
  const { log, config } = target
  // A leader that is handing over its leadership accepts no appends.
  if (log.role.kind !== 'leader' || log.handsOver) return refused(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  // A restore from a backup blocks all other writers of the topic.
  if (isRestoring(config)) {
    return refused(ErrorCode.NOT_ENOUGH_REPLICAS, 'the topic is being restored (chronik.restoring)')
  }
  const minInSync = effectiveMinIsr(config, log.voters.length)
  if (request.acks === -1 && request.inSyncReplicas < minInSync) {
    return refused(
      ErrorCode.NOT_ENOUGH_REPLICAS,
      `${request.inSyncReplicas} of ${log.voters.length} replicas are in sync, min.insync.replicas requires ${minInSync}`,
    )
  }
  if (request.records === null) return refused(ErrorCode.INVALID_RECORD, 'there is no record batch')
  const prepared = (request.prepare ?? prepareBatch)(request.records, config, request, nowMs)
  if (prepared.kind === 'refused') return prepared
  const { records, stored, valid } = prepared
  const voters = request.acks === -1 ? votersBeyondMajority(target) : undefined
  const batch = { records: request.isBorrowed && stored === request.records ? copyOf(stored) : stored, valid, voters }
  return (
    checkProducer(target, batch, request) ??
    request.refusal ??
    checkJobs(target, records, request) ??
    admitAndAppend(target, batch, request, nowMs)
  )
}

/** A queue refuses records whose retry headers are malformed, and priorities that its leaders would ignore. */
function checkJobs(target: ProduceTarget, records: Uint8Array, { level }: ProduceRequest): ProduceRefused | undefined {
  const { config, schedules } = target
  const isEarlySchedule = schedules !== undefined && (level ?? Infinity) < FeatureLevel.KEYS_AND_JOBS
  if (!config['chronik.queue.enable'] && !isEarlySchedule) return undefined
  const isOrdered = config['chronik.share.ordering'] === 'key'
  const recordErrors = retryHeaderErrors(
    records,
    level === undefined ? undefined : priorityProblem(true, isOrdered, level),
  )
  return recordErrors[0] && { ...refused(ErrorCode.INVALID_RECORD, recordErrors[0].message), recordErrors }
}

function admitAndAppend(target: ProduceTarget, batch: NewBatch, request: ProduceRequest, nowMs: number): ProduceResult {
  if (target.schedules === undefined) {
    const problem = checkMisplacedSchedules(target, batch.records, request.admitIds !== undefined)
    if (problem !== undefined) return refused(ErrorCode.INVALID_RECORD, problem)
    const admission = request.admitIds?.(batch.records)
    return admission?.kind === 'refused' ? admission : append(target, batch, nowMs, admission?.needsAppendTime)
  }
  const records = target.schedules.admit(batch.records, request.ids, request.queueIds)
  if ('error' in records) return { kind: 'refused', ...records }
  if (records === batch.records) return append(target, batch, nowMs)
  const valid = { ...batch.valid, maxTimestampRight: true }
  // The producer can't know what the leader adds, so that does not count towards max.message.bytes.
  const tooLarge = sizeProblem(records, target.config, BATCH_BYTES_MAX)
  return tooLarge ?? append(target, { ...batch, records, valid }, nowMs)
}

interface NewBatch {
  readonly records: Uint8Array
  readonly valid: ValidBatch
  readonly voters: ProduceAccepted['voters']
}

/** The number of voters that min.insync.replicas requires, if that exceeds a majority of either voter set. */
function votersBeyondMajority({ log, config }: ProduceTarget): number | undefined {
  if (config['min.insync.replicas'] === 1) return undefined
  const { nodes, sets } = log.voterSet
  for (const { length } of sets) {
    if (effectiveMinIsr(config, length) > majorityOf(length)) return effectiveMinIsr(config, nodes.length)
  }
  return undefined
}

/** Undefined when the batch may be appended. */
function checkProducer(
  target: ProduceTarget,
  batch: NewBatch,
  { join, hasEpochPerTransaction = false, throttle, host }: ProduceRequest,
): ProduceResult | undefined {
  const { producers } = target
  const { records } = batch
  const producerId = producerIdAt(records, 0)
  if (producerId < 0) return undefined
  // NOT_LEADER_OR_FOLLOWER makes the client refresh its metadata and retry, which gives the producer state time to
  // load.
  if (!producers.isLoaded) {
    return refused(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'producer state is still being loaded')
  }
  const outside = checkTransaction(target, records, join)
  if (outside !== undefined) return outside
  const startsAtZero = hasEpochPerTransaction && isTransactionalAt(records, 0)
  const admission = producers.admission(producerId)
  const check = producers.sequences.check(records, startsAtZero, host)
  switch (check.kind) {
    case 'next':
      if (admission === 'admitted') return undefined
      if (admission === 'throttled' && throttle?.admitsProducer(producerId) !== false) return undefined
      return refused(ErrorCode.REQUEST_TIMED_OUT, NO_MEMORY_MESSAGE)
    case 'stale-epoch':
      return refused(ErrorCode.INVALID_PRODUCER_EPOCH, check.detail)
    // The batch has overtaken one that was rejected and will be retried.
    case 'early':
      return refused(check.error, check.detail)
    // The producer's state may have been dropped for lack of memory, so the batch may be a duplicate. Clients retry
    // this error in the same epoch, and never conclude from it that the batch is not in the log.
    case 'unprovable':
      return refused(ErrorCode.REQUEST_TIMED_OUT, EVICTED_MESSAGE)
    case 'out-of-order':
      return refused(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, check.detail)
    case 'duplicate':
      return acceptDuplicate(target, batch, check.original)
    // The original's offset is no longer cached, so wait for the commit of the oldest cached batch, which comes after
    // it.
    case 'old-duplicate':
      return { ...acceptDuplicate(target, batch, check.oldest), baseOffset: undefined, logAppendTimeMs: -1 }
    default:
      return unreachable(check)
  }
}

function acceptDuplicate(target: ProduceTarget, batch: NewBatch, listed: ProducedBatch): ProduceAccepted {
  const { records, voters } = batch
  const { baseOffset, logAppendTimeMs = -1 } = listed
  const accepted = {
    kind: 'accepted',
    isDuplicate: true,
    baseOffset,
    logAppendTimeMs,
    end: endOfBatch(listed),
    voters,
  } as const
  stamp(batch, listed.logAppendTimeMs)
  if ((crcAt(records, 0) | 0) === listed.crc) return accepted
  return { ...accepted, unproven: { batch: records, listed, rewriter: target.schedules } }
}

function stamp({ records, valid }: NewBatch, logAppendTimeMs: number | undefined): void {
  if (logAppendTimeMs !== undefined) {
    setTimestamps(records, 0, { type: 'LogAppendTime', maxTimestampMs: logAppendTimeMs })
  } else if (!valid.maxTimestampRight) {
    setTimestamps(records, 0, { type: 'CreateTime', maxTimestampMs: valid.maxTimestampMs })
  }
}

/**
 * Rejects a transactional batch that may not enter its transaction, and a non-transactional batch whose producer has
 * one open.
 */
function checkTransaction(
  target: ProduceTarget,
  records: Uint8Array,
  join: TransactionVerificationResult | undefined,
): ProduceRefused | undefined {
  if (isTransactionalAt(records, 0)) {
    const refusal = join?.kind === 'refused' ? join : target.transactions.admit(records, join)
    return refusal === undefined ? undefined : refused(refusal.error, refusal.message)
  }
  const producerId = producerIdAt(records, 0)
  if (target.producers.state.transactionIndex.openOf(producerId) === undefined) return undefined
  const message = `producer ${producerId} has an open transaction, so its batches must be transactional`
  return refused(ErrorCode.INVALID_TXN_STATE, message)
}

function append(target: ProduceTarget, batch: NewBatch, nowMs: number, needsAppendTime = false): ProduceResult {
  const { records, valid, voters } = batch
  const appendTime = needsAppendTime || target.config['message.timestamp.type'] === 'LogAppendTime'
  stamp(batch, appendTime ? nowMs : undefined)
  const result = target.log.append(records)
  if (result.kind === 'rejected') return refused(rejectionErrorCode(result.reason))
  target.traffic.producedBytes += records.length
  target.traffic.producedRecords += valid.recordCount
  return {
    kind: 'accepted',
    baseOffset: result.baseOffset,
    logAppendTimeMs: appendTime ? nowMs : -1,
    end: result.end,
    voters,
  }
}

function refused(error: ErrorCode, message: string | null = null): ProduceRefused {
  return { kind: 'refused', error, message, recordErrors: [] }
}
