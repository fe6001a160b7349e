// Handles ShareFetch and ShareAcknowledge on the partition leader: first the session, then the acknowledgements, then
// the fetch.
//
// Chronik's own consumers can add retry options and a limiter to a fetch. They can also *defer* acknowledgements: the
// leader applies them, but responds before they are durable, and a later request confirms them.

import { isValidRateLimit, type RateLimit } from '#foundation/base/features/queue-limits.ts'
import { ATTEMPTS_HEADER, BACKOFF_HEADER, retryHeaderProblem } from '#foundation/base/features/queue-terms.ts'
import type { BoundLog } from '#foundation/env/bound-log.ts'
import type { Env } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf } from '#foundation/protocol/message.ts'
import { type shareAcknowledge, ShareSessionEpoch } from '#foundation/protocol/messages/share-acknowledge.ts'
import { ShareAcquireMode, type shareFetch } from '#foundation/protocol/messages/share-fetch.ts'
import type { ShareTopicPartition } from '#foundation/protocol/share-state-port.ts'
import { type Acknowledgement, type AcknowledgementBatch, parseAcknowledgements } from '../delivery/acknowledgements.ts'
import { parseOwnBackoff, retryOptionsOf } from '../delivery/delivery-rules.ts'
import type { SharePartitions } from '../delivery/share-partitions.ts'
import {
  SHARE_NOT_LEADER,
  SHARE_SUCCESS,
  type ShareCluster,
  type ShareErrorStatus,
  topicPartitionKey,
} from '../ports.ts'
import type { QueueRpc } from '../queue-rpc.ts'
import { LastAttemptIsolation } from './last-attempts.ts'
import {
  type ShareFetchPartitionResult,
  type LongPollTimer,
  type ShareClientConnection,
  ShareFetchOperation,
} from './share-fetch-operation.ts'
import { ShareSession, ShareSessions } from './share-sessions.ts'

type Identified<Request> = Request & { readonly groupId: string; readonly memberId: string }
type FetchRequest = Identified<RequestOf<typeof shareFetch>>
type AcknowledgeRequest = Identified<RequestOf<typeof shareAcknowledge>>
type SessionRequest = Omit<AcknowledgeRequest, 'confirmsDeferred'>

/**
 * The status of a deferred acknowledgement. It is not durable yet, so it is reported as a timeout and never as a
 * success (law R9 in docs/laws.md). The consumer asks for the outcome later.
 */
export const ACKNOWLEDGEMENT_DEFERRED: ShareErrorStatus = { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage: null }

const NOTHING_DEFERRED: ShareErrorStatus = {
  errorCode: ErrorCode.INVALID_REQUEST,
  errorMessage: 'The share session has no deferred acknowledgements in this partition.',
}

export interface SharePartitionResult extends ShareTopicPartition {
  readonly acknowledged: ShareErrorStatus
  readonly fetched: ShareFetchPartitionResult | undefined
}

export interface ShareRequestResult extends ShareErrorStatus {
  /** The partitions named in the request, plus the session's partitions that have records or an error. */
  readonly partitions: readonly SharePartitionResult[]
}

export interface ShareRequestHandlerOptions {
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly cluster: ShareCluster
  readonly partitions: SharePartitions
  readonly leaders: Pick<QueueRpc, 'forward'>
  /** Logs a warning when a configured limit rejects a request. */
  readonly bounds: BoundLog
  readonly longPoll: LongPollTimer
  /** Called with acknowledgements once they are durable or deferred. */
  readonly onAcknowledged: (acknowledgements: readonly Acknowledgement[]) => void
}

interface RequestedPartition {
  readonly of: ShareTopicPartition
  readonly batches: AcknowledgementBatch[]
}

export class ShareRequestHandler {
  readonly sessions: ShareSessions
  readonly #options: ShareRequestHandlerOptions
  /** Ensures that a record on its last delivery attempt is the only record that its member holds. */
  readonly #lastAttempts: LastAttemptIsolation

  constructor(options: ShareRequestHandlerOptions) {
    this.#options = options
    this.sessions = new ShareSessions(options.cluster, options.bounds)
    this.#lastAttempts = new LastAttemptIsolation({ ...options, sessions: this.sessions })
  }

  close(): void {
    this.#lastAttempts.close()
  }

  /**
   * Updates the session and applies acknowledgements synchronously, so that requests on one connection take effect in
   * order.
   */
  async fetch(request: FetchRequest, caller: ShareClientConnection): Promise<ShareRequestResult> {
    const { cluster, partitions, longPoll } = this.#options
    const named = requestedPartitions(request)
    const limiter = limiterOf(request)
    const problem = fetchProblem(request, named) ?? (limiter && limiterProblem(limiter))
    if (problem !== undefined) return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: problem, partitions: [] }
    const session = this.#begin(request, caller, {
      added: Array.from(named.values(), ({ of }) => of),
      forgotten: request.forgottenTopicsData.flatMap(({ topicId, partitions: indexes }) =>
        indexes.map((partition) => ({ topicId, partition })),
      ),
    })
    if (!(session instanceof ShareSession)) return this.#refuse(session, request, caller)
    // Such a consumer keeps its locks across a leader change, and acknowledges at the new leader itself.
    session.keepsLocks = request.keepsLocks
    session.limiter = limiter
    session.retry = retryOptionsOf(request.attempts, request.backoff)
    const acknowledged = this.#acknowledgeAll(session, named, request, caller)
    if (request.shareSessionEpoch === ShareSessionEpoch.CLOSE) await this.sessions.close(session)
    else if (request.maxRecords > 0) {
      const limits = {
        maxWaitMs: request.maxWaitMs,
        minBytes: request.minBytes,
        maxRecords: request.maxRecords,
        batchSize: request.batchSize,
        maxBytes: Math.min(request.maxBytes, cluster.brokerConfigs()['fetch.max.bytes']),
        isRecordLimit: request.shareAcquireMode === ShareAcquireMode.RECORD_LIMIT,
      }
      const operation = new ShareFetchOperation({
        longPoll,
        partitions,
        lastAttempts: this.#lastAttempts,
        session,
        caller,
        limits,
        acknowledged,
      })
      return resultOf(named, acknowledged, await operation.run())
    }
    return resultOf(named, acknowledged, [])
  }

  async acknowledge(request: AcknowledgeRequest, caller: ShareClientConnection): Promise<ShareRequestResult> {
    if (request.shareSessionEpoch === ShareSessionEpoch.OPEN) {
      const errorMessage = 'Only ShareFetch can open a share session.'
      return { errorCode: ErrorCode.INVALID_SHARE_SESSION_EPOCH, errorMessage, partitions: [] }
    }
    const session = this.#begin(request, caller, { added: [], forgotten: [] })
    if (!(session instanceof ShareSession)) return { ...session, partitions: [] }
    const named = requestedPartitions(request)
    const acknowledged = this.#acknowledgeAll(session, named, request, caller)
    for (const key of request.confirmsDeferred ? named.keys() : []) {
      if (acknowledged.has(key)) continue
      acknowledged.set(key, session.deferredIn.get(key)?.commitAcknowledgements() ?? Promise.resolve(NOTHING_DEFERRED))
      session.deferredIn.delete(key)
    }
    if (request.shareSessionEpoch === ShareSessionEpoch.CLOSE) await this.sessions.close(session)
    return resultOf(named, acknowledged, [])
  }

  #begin(
    { groupId, memberId, shareSessionEpoch: epoch }: SessionRequest,
    { principal, onConnectionClosed }: ShareClientConnection,
    changes: Record<'added' | 'forgotten', readonly ShareTopicPartition[]>,
  ): ShareSession | ShareErrorStatus {
    return this.sessions.begin({ groupId, memberId, epoch, principal, onConnectionClosed, ...changes })
  }

  /** As in Kafka, a session limit error is delayed by `maxWaitMs`, because clients retry immediately. */
  async #refuse(
    refusal: ShareErrorStatus,
    { maxWaitMs }: FetchRequest,
    caller: ShareClientConnection,
  ): Promise<ShareRequestResult> {
    if (refusal.errorCode === ErrorCode.SHARE_SESSION_LIMIT_REACHED && maxWaitMs > 0) {
      const { promise, resolve } = Promise.withResolvers<void>()
      const cancel = this.#options.longPoll(maxWaitMs, resolve)
      const forget = caller.onConnectionClosed(resolve)
      await promise
      cancel()
      forget()
    }
    return { ...refusal, partitions: [] }
  }

  #acknowledgeAll(
    session: ShareSession,
    named: ReadonlyMap<string, RequestedPartition>,
    { isRenewAck, mayDeferAcknowledgements = false }: SessionRequest & Partial<FetchRequest>,
    caller: ShareClientConnection,
  ): Map<string, Promise<ShareErrorStatus>> {
    const outcomes = new Map<string, Promise<ShareErrorStatus>>()
    for (const [key, { of, batches }] of named) {
      if (batches.length === 0) continue
      const parsed = parseAcknowledgements(batches, { mayRenew: isRenewAck, needsLock: session.keepsLocks })
      outcomes.set(key, this.#acknowledgeOne(session, of, caller.access(of), parsed, mayDeferAcknowledgements))
    }
    this.#lastAttempts.endReservationIfObsolete(session)
    return outcomes
  }

  async #acknowledgeOne(
    session: ShareSession,
    of: ShareTopicPartition,
    source: ReturnType<ShareClientConnection['access']>,
    acknowledgements: readonly Acknowledgement[] | string,
    mayDefer: boolean,
  ): Promise<ShareErrorStatus> {
    // A node that no longer has the replica goes on, and forwards the acknowledgements to the leader.
    if (typeof source === 'number' && source !== ErrorCode.NOT_LEADER_OR_FOLLOWER)
      return { errorCode: source, errorMessage: null }
    if (typeof acknowledgements === 'string')
      return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: acknowledgements }
    const { partitions, leaders, onAcknowledged } = this.#options
    const { groupId, memberId } = session
    const key = topicPartitionKey(of)
    const attached = session.attachment(key)?.partition
    const partition = typeof source === 'number' ? undefined : (attached ?? partitions.open({ ...of, groupId }, source))
    if (partition === undefined) {
      if (session.keepsLocks) return SHARE_NOT_LEADER
      const forwarded = await leaders.forward({ ...of, groupId }, memberId, acknowledgements)
      if (forwarded.errorCode === ErrorCode.NONE) onAcknowledged(acknowledgements)
      return forwarded
    }
    // The member may hold locks that an earlier leader has handed over.
    if (attached === undefined) session.attach(key, partition)
    const { deferredIn } = session
    // The session's limit of partitions also bounds those with deferred acknowledgements.
    if (mayDefer && partition.isLoaded && (deferredIn.has(key) || deferredIn.size < session.partitions.size)) {
      const refusal = partition.deferAcknowledgements(session.memberId, acknowledgements)
      if (refusal !== undefined) return refusal
      if (!deferredIn.has(key)) deferredIn.set(key, partition)
      onAcknowledged(acknowledgements)
      return ACKNOWLEDGEMENT_DEFERRED
    }
    const outcome = await partition.withState(() => partition.acknowledge(memberId, acknowledgements))
    if (outcome.errorCode === ErrorCode.NONE) onAcknowledged(acknowledgements)
    return outcome
  }
}

/** Returns the request's partitions and their acknowledgements, by `topicPartitionKey`. */
function requestedPartitions({ topics }: SessionRequest): Map<string, RequestedPartition> {
  const named = new Map<string, RequestedPartition>()
  for (const { topicId, partitions } of topics) {
    for (const { partitionIndex, acknowledgementBatches } of partitions) {
      const of = { topicId, partition: partitionIndex }
      const key = topicPartitionKey(of)
      const entry: RequestedPartition = named.get(key) ?? { of, batches: [] }
      for (const batch of acknowledgementBatches) entry.batches.push(batch)
      named.set(key, entry)
    }
  }
  return named
}

function fetchProblem(request: FetchRequest, named: ReadonlyMap<string, RequestedPartition>): string | undefined {
  const { maxBytes, minBytes, maxRecords, maxWaitMs, shareAcquireMode: mode } = request
  if (request.isRenewAck && [maxBytes, minBytes, maxRecords, maxWaitMs].some((limit) => limit !== 0)) {
    return 'A request that renews locks must set MaxBytes, MinBytes, MaxRecords and MaxWaitMs to 0.'
  }
  if (mode !== ShareAcquireMode.BATCH_OPTIMIZED && mode !== ShareAcquireMode.RECORD_LIMIT) {
    return `The acquire mode ${mode} is unknown.`
  }
  const isOpening = request.shareSessionEpoch === ShareSessionEpoch.OPEN
  if (isOpening && [...named.values()].some(({ batches }) => batches.length > 0)) {
    return 'A request that opens a share session must not carry acknowledgements.'
  }
  const { attempts, backoff } = request
  const attemptsProblem = attempts === 0 ? undefined : retryHeaderProblem(ATTEMPTS_HEADER, String(attempts))
  return (
    attemptsProblem ??
    (backoff === '' || parseOwnBackoff(backoff) ? undefined : retryHeaderProblem(BACKOFF_HEADER, backoff))
  )
}

function limiterOf({ limiterMax: max, limiterDurationMs: durationMs }: FetchRequest): RateLimit | undefined {
  return max === 0 && durationMs === 0 ? undefined : { max, durationMs }
}

function limiterProblem(limiter: RateLimit): string | undefined {
  return isValidRateLimit(limiter)
    ? undefined
    : 'A limiter needs at least 1 record, and a duration from 1 ms to 30 days.'
}

async function resultOf(
  named: ReadonlyMap<string, RequestedPartition>,
  acknowledged: ReadonlyMap<string, Promise<ShareErrorStatus>>,
  fetched: readonly ShareFetchPartitionResult[],
): Promise<ShareRequestResult> {
  const results = new Map<string, SharePartitionResult>()
  for (const [key, { of }] of named) {
    results.set(key, { ...of, acknowledged: (await acknowledged.get(key)) ?? SHARE_SUCCESS, fetched: undefined })
  }
  for (const partition of fetched) {
    const key = topicPartitionKey(partition)
    const outcome = results.get(key)?.acknowledged ?? SHARE_SUCCESS
    results.set(key, {
      topicId: partition.topicId,
      partition: partition.partition,
      acknowledged: outcome,
      fetched: partition,
    })
  }
  return { ...SHARE_SUCCESS, partitions: [...results.values()] }
}
