// A share consumer's share session with one node (KIP-932). Its requests are pipelined on one connection, each with the
// next epoch. Chronik ends a long poll when the session's next request arrives, so an acknowledgement does not wait for
// it. After any failure of a whole request the epoch is uncertain, so the session ends and closes its connection; the
// node then releases its records.

import { messageOfError } from '#foundation/base/error-text.ts'
import type { Timer } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ResponseOf } from '#foundation/protocol/message.ts'
import {
  type AcknowledgeType,
  shareAcknowledge,
  ShareSessionEpoch,
} from '#foundation/protocol/messages/share-acknowledge.ts'
import { ShareAcquireMode, shareFetch } from '#foundation/protocol/messages/share-fetch.ts'
import { ClientError, isRequestFailure, KafkaError, RequestError, throwIfError } from '../client-error.ts'
import type { Cluster, NodeInfo, ConnectionPoolKey } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { byTopicId, type OwnedPartition } from '../consumer/server-assigned-member.ts'
import {
  type AcknowledgedRange,
  type AcknowledgementDetail,
  type AcknowledgeOutcome,
  acknowledgeOutcomeOf,
  PendingAcknowledgements,
} from './acknowledgements.ts'
import { IdleDeferral } from './idle-deferral.ts'

export interface ShareFetchLimits {
  readonly waitMs: number
  readonly bytesMax: number
  readonly recordsMax: number
  /** Never exceed `recordsMax`, even if a batch has to be divided between consumers (KIP-1206). */
  readonly exact: boolean
  /**
   * Lets Chronik respond before the acknowledgements that the fetch carries are durable. Their outcome then comes with
   * a later request, so that consecutive fetches share one fsync.
   */
  readonly mayDefer?: boolean | undefined
  /** True if the consumer has no unacknowledged record, so that no acknowledgement can come up during the fetch. */
  readonly isIdle?: boolean
}

type PartitionResponse = ResponseOf<typeof shareFetch>['responses'][number]['partitions'][number]

export interface ShareSessionFetchResult {
  readonly partition: OwnedPartition
  readonly response: PartitionResponse
}

type Pending = ReadonlyMap<string, PendingAcknowledgements>

/**
 * The fields that Chronik adds to every ShareFetch. `keepsLocks` asks that locks outlast a leader change. `attempts`
 * and `backoff` are the retry options of records that have none in their headers. The `limiter` fields are a rate
 * limit, which the worker shares with the other workers that have one.
 */
export interface ShareWorkerTerms {
  readonly keepsLocks?: boolean
  readonly attempts?: number
  readonly backoff?: string
  readonly limiterMax?: number
  readonly limiterDurationMs?: number
}

interface Member extends ShareWorkerTerms {
  readonly groupId: string
  readonly memberId: string
}

/** Sends one request of the session, synchronously, so that requests leave in the order of their epochs. */
type SessionRequest<T> = (connection: BrokerConnection, epoch: number) => Promise<T>

const RESPONSE_GRACE_MS = 10_000
const EPOCH_MAX = 0x7fff_ffff
const RENEW_SINCE = 2
/**
 * How long deferred acknowledgements collect, and how long a fetch that carries some waits for records. Both bound the
 * finished work that is repeated if the leader fails.
 */
const DEFERRAL_MS = 20
const ENDED = { kind: 'refused', message: 'the share session has ended' } as const

const idOf = (topicId: string, partition: number): string => `${topicId} ${partition}`

export class ClientShareSession {
  readonly #cluster: Cluster
  readonly #node: NodeInfo
  readonly #member: Member
  readonly #onEnded: () => void
  /** Gives the session a connection of its own. */
  readonly #lane: ConnectionPoolKey
  #connection: Promise<BrokerConnection> | undefined
  /** Once it is set, a request is written synchronously. */
  #connected: BrokerConnection | undefined
  #epoch: number = ShareSessionEpoch.OPEN
  /** The partitions in the node's side of the session, keyed by `idOf`. */
  #partitions: ReadonlyMap<string, OwnedPartition> = new Map()
  #pending = new Map<string, PendingAcknowledgements>()
  /** The partition of the latest acknowledgement, so that its key is not built and hashed for each record. */
  #latest: { readonly partition: OwnedPartition; readonly id: string } | undefined
  /** The requests in flight that are not long polls. Acknowledgements collect meanwhile, for the next request. */
  #shortRequests = 0
  /** For each partition with deferred acknowledgements, an empty set whose outcome is theirs. */
  #deferred = new Map<string, PendingAcknowledgements>()
  #deferralTimer: Timer | undefined
  #isConfirmationDue = false
  readonly #idleDeferral = new IdleDeferral()
  /**
   * While a fetch may defer acknowledgements, a confirmation would cover some that this side does not know as deferred
   * yet.
   */
  #isDeferring = false
  #isFlushScheduled = false
  #isClosing = false
  #hasEnded = false
  /** The acquisition lock timeout, as of the last response. */
  lockTimeoutMs: number | undefined
  /** Whether the node hands this session's locks to a partition's next leader. */
  keepsLocks = false

  /** `onEnded` is called once, when the session ends for any reason. */
  constructor(cluster: Cluster, node: NodeInfo, member: Member, onEnded: () => void) {
    this.#cluster = cluster
    this.#node = node
    this.#member = member
    this.#onEnded = onEnded
    this.#lane = cluster.openLane()
  }

  get hasEnded(): boolean {
    return this.#hasEnded
  }

  /**
   * Whether the node is known to refuse every acknowledgement without a lock. Chronik does so.
   * Other brokers ignore those below the start offset.
   */
  get checksLocks(): boolean {
    return this.#member.keepsLocks === true && this.#connected?.isChronik === true
  }

  /**
   * Queues an acknowledgement. It goes with a fetch that starts in this event loop turn or the next, or else in its own
   * request. Never rejects.
   */
  acknowledge(
    partition: OwnedPartition,
    range: AcknowledgedRange,
    type: AcknowledgeType,
    detail?: AcknowledgementDetail,
  ): Promise<AcknowledgeOutcome> {
    if (this.#hasEnded || this.#isClosing) return Promise.resolve(ENDED)
    if (this.#connection === undefined)
      this.#send(new Map(), (to, epoch) => this.#open(to, epoch)).catch(ignoreRequestFailure)
    if (this.#latest?.partition !== partition)
      this.#latest = { partition, id: idOf(partition.topicId, partition.partition) }
    const { id } = this.#latest
    const pending = this.#pending.getOrInsertComputed(id, () => new PendingAcknowledgements(partition))
    this.#scheduleFlush()
    const message = 'another delivery of the record is being acknowledged'
    const added = pending.add(range, type, detail) ?? Promise.resolve<AcknowledgeOutcome>({ kind: 'refused', message })
    return added.then((outcome) => {
      // One lost lock makes the broker refuse all acknowledgements of its partition, so repeat each of them alone.
      if (outcome.kind !== 'refused' || outcome.error !== 'INVALID_RECORD_STATE' || pending.size === 1) return outcome
      const alone = new PendingAcknowledgements(partition)
      const repeated = alone.add(range, type, detail)!
      this.#sendInBackground(new Map([[id, alone]]))
      return repeated
    })
  }

  /**
   * `partitions` is the full set to fetch from this node from now on. Only one fetch may be in progress. Throws
   * KafkaError, RequestError, ClientError.
   */
  fetch(partitions: readonly OwnedPartition[], limits: ShareFetchLimits): Promise<ShareSessionFetchResult[]> {
    const wanted = new Map(partitions.map((partition) => [idOf(partition.topicId, partition.partition), partition]))
    // Send pending acknowledgements separately if the ShareFetch cannot carry them. Naming an unwanted partition would
    // add it to the session, and a ShareFetch with a lock renewal returns no records.
    const canCarry = [...this.#pending].every(
      ([id, acknowledgements]) => wanted.has(id) && !acknowledgements.hasRenewal,
    )
    if (!canCarry) this.#sendInBackground(this.#takePending())
    if ([...this.#deferred.keys()].some((id) => !wanted.has(id))) this.#confirmDeferred()
    const carried = this.#takePending()
    this.#isDeferring = limits.mayDefer === true && carried.size > 0
    // A long poll delays the outcome of the acknowledgements that it carries.
    const mayWait = this.#isDeferring && limits.isIdle === true && limits.waitMs > 0 && this.#connected?.isChronik
    const deferralMs = mayWait === true && this.#idleDeferral.shouldWait() ? DEFERRAL_MS : 0
    const waitMs = carried.size > 0 ? Math.min(deferralMs, limits.waitMs) : limits.waitMs
    const request: SessionRequest<ShareSessionFetchResult[]> = (connection, epoch) =>
      this.#fetch(connection, epoch, wanted, carried, { ...limits, waitMs })
    return this.#send(carried, request, waitMs > 0 && carried.size === 0)
  }

  /** Sends the queued acknowledgements without waiting for the event loop. */
  flush(): void {
    this.#sendInBackground(this.#takePending())
  }

  /** Makes Chronik respond to a long poll now. */
  interrupt(): void {
    if (this.#connected?.isChronik !== true) return
    const none: Pending = new Map()
    this.#send(none, (to, epoch) => this.#acknowledge(to, epoch, none)).catch(ignoreRequestFailure)
  }

  /**
   * Sends the remaining acknowledgements and closes the session, so that the node releases all other records. Throws
   * like `fetch`.
   */
  async close(): Promise<void> {
    try {
      if (this.#hasEnded || this.#epoch === ShareSessionEpoch.OPEN) return
      this.#isClosing = true
      this.#confirmDeferred()
      this.#sendInBackground(this.#takePending())
      const none: Pending = new Map()
      await this.#send(none, (to) => this.#acknowledge(to, ShareSessionEpoch.CLOSE, none))
    } finally {
      this.end()
    }
  }

  end(): void {
    if (this.#hasEnded) return
    this.#hasEnded = true
    for (const pending of this.#takePending().values()) pending.settle(ENDED)
    for (const deferred of this.#takeDeferred().values()) deferred.settle(ENDED)
    this.#cluster.closeLane(this.#lane)
    this.#onEnded()
  }

  #takePending(): Pending {
    const pending = this.#pending
    this.#pending = new Map()
    return pending
  }

  #takeDeferred(): Pending {
    const deferred = this.#deferred
    this.#deferred = new Map()
    this.#deferralTimer?.cancel()
    this.#deferralTimer = undefined
    this.#isConfirmationDue = false
    return deferred
  }

  /** The node has applied these acknowledgements, so no failure means that they had no effect. */
  async #outcomeOfDeferred(id: string, partition: OwnedPartition): Promise<AcknowledgeOutcome> {
    if (this.#hasEnded) return { ...ENDED, kind: 'unknown' }
    this.#deferralTimer ??= this.#cluster.env.timers.after(DEFERRAL_MS, () => this.#confirmDeferred())
    const outcome = await this.#deferred.getOrInsertComputed(id, () => new PendingAcknowledgements(partition)).outcome
    return outcome.kind === 'refused' ? { ...outcome, kind: 'unknown' } : outcome
  }

  #confirmDeferred(): void {
    if (this.#isDeferring) this.#isConfirmationDue = true
    else this.#sendInBackground(this.#takeDeferred(), { confirmsDeferred: true })
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled || this.#shortRequests > 0) return
    this.#isFlushScheduled = true
    const { timers } = this.#cluster.env
    const flush = (): void => {
      this.#isFlushScheduled = false
      if (this.#shortRequests > 0 || this.#pending.size === 0) return
      // The earlier acknowledgements share the write of these, and get their outcome first.
      this.#confirmDeferred()
      this.flush()
    }
    // Two turns, because a worker waits one turn for more handlers to finish before it fetches.
    timers.soon(() => timers.soon(flush))
  }

  #sendInBackground(pending: Pending, { confirmsDeferred = false } = {}): void {
    if (pending.size === 0) return
    this.#send(pending, (connection, epoch) => this.#acknowledge(connection, epoch, pending, confirmsDeferred)).catch(
      ignoreRequestFailure,
    )
  }

  /**
   * Runs `request`. Any acknowledgement in `pending` that gets no result from the response is then completed as refused
   * or unknown.
   */
  async #send<T>(pending: Pending, request: SessionRequest<T>, isLongPoll = false): Promise<T> {
    let outcome: AcknowledgeOutcome = { kind: 'unknown', message: 'missing from the response' }
    if (!isLongPoll) this.#shortRequests++
    try {
      const connection = this.#hasEnded ? undefined : (this.#connected ??= await (this.#connection ??= this.#connect()))
      if (connection === undefined || this.#hasEnded) throw new RequestError('not-sent', 'the share session has ended')
      const epoch = this.#epoch
      this.#epoch = epoch === EPOCH_MAX ? 1 : epoch + 1
      return await request(connection, epoch)
    } catch (error) {
      outcome = outcomeOfFailure(error)
      this.end()
      throw error
    } finally {
      for (const acknowledgements of pending.values()) acknowledgements.settle(outcome)
      if (!isLongPoll) this.#shortRequests--
      if (this.#pending.size > 0) this.#scheduleFlush()
    }
  }

  async #connect(): Promise<BrokerConnection> {
    const connection = await this.#cluster.connectionTo(this.#node, this.#lane)
    connection.onClosed(() => this.end())
    return connection
  }

  /**
   * Opens the session without acquiring anything, for locks that this node has inherited from the partition's previous
   * leader.
   */
  async #open(connection: BrokerConnection, shareSessionEpoch: number): Promise<void> {
    const nothing = {
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: 0,
      maxRecords: 0,
      batchSize: 0,
      topics: [],
      forgottenTopicsData: [],
    }
    const body = () => ({ ...this.#member, shareSessionEpoch, ...nothing })
    const response = await connection.request(shareFetch, body, { timeoutMs: RESPONSE_GRACE_MS })
    throwIfError(response.errorCode, `share group ${this.#member.groupId}`, response.errorMessage)
  }

  async #fetch(
    connection: BrokerConnection,
    epoch: number,
    wanted: ReadonlyMap<string, OwnedPartition>,
    pending: Pending,
    limits: ShareFetchLimits,
  ): Promise<ShareSessionFetchResult[]> {
    const named = [...wanted].filter(([id]) => !this.#partitions.has(id) || pending.has(id))
    const forgotten = [...this.#partitions].filter(([id]) => !wanted.has(id))
    const { RECORD_LIMIT, BATCH_OPTIMIZED } = ShareAcquireMode
    const response = await connection.request(
      shareFetch,
      () => ({
        ...this.#member,
        shareSessionEpoch: epoch,
        maxWaitMs: limits.waitMs,
        minBytes: 1,
        maxBytes: limits.bytesMax,
        maxRecords: limits.recordsMax,
        batchSize: limits.recordsMax,
        shareAcquireMode: limits.exact ? RECORD_LIMIT : BATCH_OPTIMIZED,
        topics: topicsOf(
          named.map(([, partition]) => partition),
          pending,
        ),
        mayDeferAcknowledgements: this.#isDeferring && connection.isChronik,
        forgottenTopicsData: byTopicId(forgotten.map(([, partition]) => partition)),
      }),
      { timeoutMs: limits.waitMs + RESPONSE_GRACE_MS },
    )
    throwIfError(response.errorCode, `share group ${this.#member.groupId}`, response.errorMessage)
    this.#partitions = wanted
    this.keepsLocks = response.keepsLocks
    if (response.acquisitionLockTimeoutMs > 0) this.lockTimeoutMs = response.acquisitionLockTimeoutMs
    const results: ShareSessionFetchResult[] = []
    for (const { topicId, partitions } of response.responses) {
      for (const result of partitions) {
        const id = idOf(topicId, result.partitionIndex)
        const partition = wanted.get(id)
        if (partition === undefined) continue
        const { acknowledgeErrorCode: code, acknowledgeErrorMessage: message, isAcknowledgementDeferred } = result
        pending
          .get(id)
          ?.settle(
            isAcknowledgementDeferred ? this.#outcomeOfDeferred(id, partition) : acknowledgeOutcomeOf(code, message),
          )
        results.push({ partition, response: result })
      }
    }
    this.#isDeferring = false
    // Without new records, no further acknowledgement will join the deferred ones soon.
    const hasRecords = results.some((result) => result.response.acquiredRecords.length > 0)
    if (pending.size > 0 && limits.waitMs > 0) this.#idleDeferral.onWaited(hasRecords)
    if (this.#isConfirmationDue || !hasRecords) this.#confirmDeferred()
    return results
  }

  async #acknowledge(
    connection: BrokerConnection,
    epoch: number,
    pending: Pending,
    confirmsDeferred = false,
  ): Promise<void> {
    const all = [...pending.values()]
    const isRenewAck = all.some(({ hasRenewal }) => hasRenewal)
    if (isRenewAck && (connection.versionOf(shareAcknowledge) ?? 0) < RENEW_SINCE) {
      throw new RequestError('unsupported', 'the broker does not support the renewal of locks')
    }
    const response = await connection.request(
      shareAcknowledge,
      () => ({
        ...this.#member,
        shareSessionEpoch: epoch,
        isRenewAck,
        confirmsDeferred,
        topics: topicsOf(
          all.map(({ partition }) => partition),
          pending,
        ),
      }),
      { timeoutMs: RESPONSE_GRACE_MS },
    )
    throwIfError(response.errorCode, `share group ${this.#member.groupId}`, response.errorMessage)
    for (const { topicId, partitions } of response.responses) {
      for (const { partitionIndex, errorCode, errorMessage } of partitions) {
        const outcome = acknowledgeOutcomeOf(errorCode, errorMessage)
        pending.get(idOf(topicId, partitionIndex))?.settle(outcome)
      }
    }
  }
}

function topicsOf(partitions: readonly OwnedPartition[], pending: Pending) {
  return byTopicId(partitions).map(({ topicId, partitions: indexes }) => ({
    topicId,
    partitions: indexes.map((partitionIndex) => ({
      partitionIndex,
      acknowledgementBatches: pending.get(idOf(topicId, partitionIndex))?.batches() ?? [],
    })),
  }))
}

/** `#send` has ended the session, and reported the failure in the outcome of each acknowledgement. */
function ignoreRequestFailure(error: unknown): void {
  if (!isRequestFailure(error)) throw error
}

function outcomeOfFailure(error: unknown): AcknowledgeOutcome {
  if (error instanceof KafkaError && error.code !== ErrorCode.NONE) {
    return acknowledgeOutcomeOf(error.code, error.explanation)
  }
  const isUnsent = error instanceof ClientError || (error instanceof RequestError && !error.mayBeDone)
  const message = messageOfError(error)
  return { kind: isUnsent ? 'refused' : 'unknown', message }
}
