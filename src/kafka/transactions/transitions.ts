// The transaction state machine (KIP-98, KIP-360, KIP-890), as pure functions from an id's metadata and a request to
// the next step.

import { assert } from '#foundation/base/assert.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import {
  countPartitions,
  EMPTY_PARTITION_SET,
  hasPartition,
  packPartitions,
  type PartitionSet,
  unpackPartitions,
} from './partition-set.ts'
import { isPrepared, NO_TOPIC_IDS, type ProducerIdAndEpoch, type TransactionMetadata } from './transaction-metadata.ts'

/**
 * The highest epoch that a producer gets. The next one, the largest int16, is reserved for the markers that fence it.
 */
export const PRODUCER_EPOCH_MAX = 32_766

export interface TransitionContext {
  readonly nowMs: number
  /** An unused producer id, present once a transition has asked for one. */
  readonly freshProducerId: number | undefined
}

/** The outcome of a decision. `next`, if present, is written first; null writes a tombstone. */
export type TransactionTransition =
  | {
      readonly kind: 'respond'
      readonly errorCode: ErrorCode
      /** The producer id and epoch that the client continues with. */
      readonly producer?: ProducerIdAndEpoch
      readonly next?: TransactionMetadata | null
    }
  /** Decide again when the transaction that is ending is complete. */
  | { readonly kind: 'wait'; readonly next?: TransactionMetadata }
  /** Decide again with a fresh producer id. */
  | { readonly kind: 'needs-producer-id' }

type Current = TransactionMetadata | undefined

const WAIT: TransactionTransition = { kind: 'wait' }
const NEEDS_PRODUCER_ID: TransactionTransition = { kind: 'needs-producer-id' }

export const responseOnlyTransition = (errorCode: ErrorCode): TransactionTransition => ({ kind: 'respond', errorCode })

const write = (next: TransactionMetadata): TransactionTransition => ({
  kind: 'respond',
  errorCode: ErrorCode.NONE,
  producer: continuingProducer(next),
  next,
})

export interface InitProducerIdCommand {
  readonly timeoutMs: number
  /**
   * The id and epoch of a running producer that asks for an epoch bump (KIP-360). Undefined for a new producer, which
   * fences all others.
   */
  readonly expected: ProducerIdAndEpoch | undefined
}

export function decideInitProducerId(
  current: Current,
  { timeoutMs, expected }: InitProducerIdCommand,
  context: TransitionContext,
): TransactionTransition {
  const { nowMs, freshProducerId } = context
  const empty = (producer: ProducerIdAndEpoch, previousProducerId: number): TransactionTransition =>
    write({
      state: 'Empty',
      producerId: producer.producerId,
      producerEpoch: producer.producerEpoch,
      previousProducerId,
      nextProducerId: -1,
      lastProducerEpoch: current === undefined ? -1 : (expected?.producerEpoch ?? -1),
      timeoutMs,
      partitions: EMPTY_PARTITION_SET,
      topicIds: NO_TOPIC_IDS,
      startMs: -1,
      updatedMs: nowMs,
      clientVersion: current?.clientVersion ?? 0,
    })
  const withFreshId = (): TransactionTransition =>
    freshProducerId === undefined
      ? NEEDS_PRODUCER_ID
      : empty({ producerId: freshProducerId, producerEpoch: 0 }, current?.producerId ?? -1)

  if (current === undefined) return withFreshId()
  if (isPrepared(current)) return WAIT
  if (expected !== undefined && !isCurrent(current, expected)) {
    // Accept the previous epoch if the request is a retry or the producer's transaction timed out, and return the
    // already bumped epoch. Fence any other producer.
    return isPredecessor(current, expected)
      ? empty(current, current.previousProducerId)
      : responseOnlyTransition(ErrorCode.PRODUCER_FENCED)
  }
  if (current.state === 'Ongoing') {
    const next = prepareWithBump(current, 'PrepareAbort', expected === undefined, context)
    return next === undefined ? NEEDS_PRODUCER_ID : { kind: 'wait', next }
  }
  if (current.producerEpoch >= PRODUCER_EPOCH_MAX) return withFreshId()
  const { producerId, producerEpoch, previousProducerId } = current
  return empty({ producerId, producerEpoch: producerEpoch + 1 }, previousProducerId)
}

export interface AddPartitionsCommand extends ProducerIdAndEpoch {
  readonly partitions: PartitionSet
  readonly topicIds: readonly string[]
  readonly clientVersion: 0 | 2
}

/** Responds with POLICY_VIOLATION if the transaction would have more than `partitionsMax` partitions. */
export function decideAddPartitions(
  current: Current,
  request: AddPartitionsCommand,
  { nowMs, partitionsMax }: { readonly nowMs: number; readonly partitionsMax: number },
): TransactionTransition {
  if (current !== undefined && isPrepared(current)) return WAIT
  if (current === undefined || !isCurrent(current, request)) return notCurrent(current, request)
  const isOngoing = current.state === 'Ongoing'
  const partitions = packPartitions([current.partitions, request.partitions].flatMap(unpackPartitions))
  const topicIds = withTopicIds(current, request.topicIds)
  const isSame = partitions === current.partitions && topicIds === current.topicIds
  if (isOngoing && isSame) return responseOnlyTransition(ErrorCode.NONE)
  if (Math.max(countPartitions(partitions), topicIds.length) > partitionsMax) {
    return responseOnlyTransition(ErrorCode.POLICY_VIOLATION)
  }
  return write({
    ...current,
    state: 'Ongoing',
    // The producer has now used the current epoch, so stop accepting the previous one, which only a zombie would send.
    lastProducerEpoch: -1,
    partitions,
    topicIds,
    startMs: isOngoing ? current.startMs : nowMs,
    updatedMs: nowMs,
    clientVersion: request.clientVersion,
  })
}

export interface ProducerInPartition extends ProducerIdAndEpoch {
  readonly topic: string
  readonly partition: number
}

export interface VerifyPartitionCommand extends ProducerInPartition {
  /** The topic id according to the partition's leader. Absent if no batch depends on the result. */
  readonly topicId?: string
}

/**
 * Verifies that the partition is in the transaction. Never waits, because a batch that arrives while its transaction
 * ends must not slip into the next one. Writes only if the topic was recreated after the partition was added, to record
 * the new topic id.
 */
export function decideVerifyPartition(
  current: Current,
  request: VerifyPartitionCommand,
  partitionsMax: number,
): TransactionTransition {
  if (current === undefined || !isCurrent(current, request)) return notCurrent(current, request)
  const isPart = current.state === 'Ongoing' && hasPartition(current.partitions, request.topic, request.partition)
  const topicIds = withTopicIds(current, [request.topicId ?? ZERO_UUID])
  if (isPart && topicIds === current.topicIds) return responseOnlyTransition(ErrorCode.NONE)
  return isPart && topicIds.length <= partitionsMax
    ? write({ ...current, topicIds })
    : responseOnlyTransition(ErrorCode.TRANSACTION_ABORTABLE)
}

export interface EndTxnCommand extends ProducerIdAndEpoch {
  readonly committed: boolean
  readonly clientVersion: 0 | 2
}

export function decideEndTxn(
  current: Current,
  request: EndTxnCommand,
  context: TransitionContext,
): TransactionTransition {
  if (current === undefined) return notCurrent(current, request)
  const { committed, clientVersion } = request
  const state = committed ? 'PrepareCommit' : 'PrepareAbort'
  if (isRepeatedEnd(current, request)) {
    // The decision is durable, so the response need not wait for the markers.
    if (isCommitted(current) === committed) {
      return { kind: 'respond', errorCode: ErrorCode.NONE, producer: continuingProducer(current) }
    }
    // A commit that arrives after the coordinator's abort gets PRODUCER_FENCED, because clients can recover from that
    // but not from INVALID_TXN_STATE (KAFKA-20785).
    const isOvertaken = committed && clientVersion === 2
    return responseOnlyTransition(isOvertaken ? ErrorCode.PRODUCER_FENCED : ErrorCode.INVALID_TXN_STATE)
  }
  // The previous transaction is still completing. Make its producer wait, but reject any other at once, because an
  // offline partition can delay the markers for a long time.
  if (isPrepared(current)) {
    return isCurrent(continuingProducer(current), request) ? WAIT : notCurrent(current, request)
  }
  if (!isCurrent(current, request)) return notCurrent(current, request)
  // Ending a transaction that never began is an error, except for an abort in transaction version 2, where the producer
  // can't know whether any partition was added.
  if (current.state !== 'Ongoing' && (committed || clientVersion !== 2)) {
    return responseOnlyTransition(ErrorCode.INVALID_TXN_STATE)
  }
  if (clientVersion !== 2) {
    return write({ ...current, state, updatedMs: context.nowMs, clientVersion })
  }
  const next = prepareWithBump(current, state, false, context)
  return next === undefined ? NEEDS_PRODUCER_ID : write(next)
}

/**
 * Aborts an Ongoing transaction without a request from its producer. After a timeout (`fences` false) the producer may
 * continue with the bumped epoch. After an operator's abort it may not.
 */
export function decideForcedAbort(
  current: TransactionMetadata,
  fences: boolean,
  context: TransitionContext,
): TransactionTransition {
  assert(current.state === 'Ongoing', 'only an undecided transaction can be aborted')
  const next = prepareWithBump(current, 'PrepareAbort', fences, context)
  return next === undefined ? NEEDS_PRODUCER_ID : write(next)
}

/** Completes a prepared transaction, once all of its markers are committed. */
export function decideCompleteTransaction(current: TransactionMetadata, nowMs: number): TransactionTransition {
  assert(isPrepared(current), 'only a decided transaction can be completed')
  const rotates = current.nextProducerId !== -1
  return write({
    ...current,
    ...continuingProducer(current),
    state: isCommitted(current) ? 'CompleteCommit' : 'CompleteAbort',
    previousProducerId: rotates ? current.producerId : current.previousProducerId,
    nextProducerId: -1,
    partitions: EMPTY_PARTITION_SET,
    topicIds: NO_TOPIC_IDS,
    updatedMs: nowMs,
  })
}

/**
 * Gives a transactional id a new producer id, because the log has lost records since the id's last one (law R9.20 in
 * docs/laws.md). They may have granted any epoch and begun any transaction, so every running producer is fenced. A
 * prepared transaction must have all of its markers.
 */
export function decideFenceAfterLoss(current: TransactionMetadata, context: TransitionContext): TransactionTransition {
  const { nowMs, freshProducerId } = context
  if (freshProducerId === undefined) return NEEDS_PRODUCER_ID
  if (current.state === 'Ongoing') {
    const aborting = prepareWithBump(current, 'PrepareAbort', true, context)!
    return { kind: 'wait', next: { ...aborting, nextProducerId: freshProducerId } }
  }
  const next: TransactionMetadata = {
    ...current,
    state: 'Empty',
    producerId: freshProducerId,
    producerEpoch: 0,
    previousProducerId: current.producerId,
    nextProducerId: -1,
    lastProducerEpoch: -1,
    partitions: EMPTY_PARTITION_SET,
    topicIds: NO_TOPIC_IDS,
    startMs: -1,
    updatedMs: nowMs,
  }
  return { kind: 'wait', next }
}

/** Whether the coordinator will write a marker for the producer's open transaction in this partition. */
export function willWriteMarkerFor(current: TransactionMetadata, open: ProducerInPartition): boolean {
  if (current.producerId !== open.producerId) return false
  if (!hasPartition(current.partitions, open.topic, open.partition)) return false
  // Batches of an earlier producer epoch are orphans, not part of the Ongoing transaction, although its commit marker
  // would commit them too.
  return isPrepared(current) || open.producerEpoch >= current.producerEpoch
}

/** Adds topic ids to the transaction's. Returns the same array if none is new. */
function withTopicIds({ topicIds }: TransactionMetadata, more: readonly string[]): readonly string[] {
  const all = new Set([...topicIds, ...more])
  all.delete(ZERO_UUID)
  return all.size === topicIds.length ? topicIds : [...all]
}

/**
 * Moves to a Prepare state with a bumped epoch. Returns undefined if the epochs are exhausted and there is no fresh
 * producer id.
 */
function prepareWithBump(
  current: TransactionMetadata,
  state: 'PrepareCommit' | 'PrepareAbort',
  fences: boolean,
  { nowMs, freshProducerId }: TransitionContext,
): TransactionMetadata | undefined {
  const nextProducerId = current.producerEpoch >= PRODUCER_EPOCH_MAX ? freshProducerId : -1
  if (nextProducerId === undefined) return undefined
  return {
    ...current,
    state,
    producerEpoch: Math.min(current.producerEpoch, PRODUCER_EPOCH_MAX) + 1,
    nextProducerId,
    lastProducerEpoch: fences ? -1 : current.producerEpoch,
    startMs: current.state === 'Ongoing' ? current.startMs : nowMs,
    updatedMs: nowMs,
    clientVersion: 2,
  }
}

/** Whether the request is a retry for the most recently decided transaction. */
function isRepeatedEnd(current: TransactionMetadata, request: EndTxnCommand): boolean {
  if (current.state === 'Empty' || current.state === 'Ongoing') return false
  if (request.clientVersion === 2) return isPredecessor(current, request)
  if (current.clientVersion !== 2) return isCurrent(current, request)
  // A version 1 request can repeat a version 2 commit, as Flink does after a restart. This is not accepted after an
  // abort, because a version 1 producer can't learn its new epoch.
  return isCommitted(current) && isPredecessor(current, request)
}

function isCommitted({ state }: TransactionMetadata): boolean {
  return state === 'PrepareCommit' || state === 'CompleteCommit'
}

function isCurrent(current: ProducerIdAndEpoch, producer: ProducerIdAndEpoch): boolean {
  const { producerId, producerEpoch } = producer
  return current.producerId === producerId && current.producerEpoch === producerEpoch
}

/** Whether this is the producer id and epoch from just before the last epoch bump, and that producer was not fenced. */
function isPredecessor(current: TransactionMetadata, producer: ProducerIdAndEpoch): boolean {
  const { lastProducerEpoch, producerEpoch, previousProducerId, producerId } = current
  if (lastProducerEpoch === -1 || lastProducerEpoch !== producer.producerEpoch) return false
  return producer.producerId === (producerEpoch === 0 ? previousProducerId : producerId)
}

function continuingProducer(metadata: TransactionMetadata): ProducerIdAndEpoch {
  const { nextProducerId, producerId, producerEpoch } = metadata
  return nextProducerId === -1 ? { producerId, producerEpoch } : { producerId: nextProducerId, producerEpoch: 0 }
}

function notCurrent(current: Current, { producerId }: ProducerIdAndEpoch): TransactionTransition {
  const isKnown = producerId >= 0 && (producerId === current?.producerId || producerId === current?.previousProducerId)
  return responseOnlyTransition(isKnown ? ErrorCode.PRODUCER_FENCED : ErrorCode.INVALID_PRODUCER_ID_MAPPING)
}
