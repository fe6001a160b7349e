// A member of a share group (KIP-932): it acquires records from the leaders of its partitions, and accepts, releases or
// rejects each one. Nothing is acknowledged implicitly. A record that is not acknowledged is delivered again once its
// lock expires.

import { Condition } from '#foundation/env/condition.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { ClientError, isRequestFailure, isTransient, KafkaError } from '../client-error.ts'
import type { Cluster, NodeInfo } from '../cluster.ts'
import { ServerAssignedMember, type OwnedPartition } from '../consumer/server-assigned-member.ts'
import { Deadline, raceTimeout } from '#foundation/env/retry.ts'
import type { AcknowledgementDetail, AcknowledgeOutcome } from './acknowledgements.ts'
import { extractAcquiredRecords } from './acquired-records.ts'
import {
  HeldRecords,
  type HeldRecordsOptions,
  type ShareAcknowledgeAction,
  type ShareConsumerRecord,
} from './held-records.ts'
import { ClientShareSession, type ShareSessionFetchResult, type ShareWorkerTerms } from './share-session.ts'
import { StartOffsets } from './start-offsets.ts'

export type { ShareAcknowledgeAction, ShareConsumerRecord }

export interface ShareConsumerOptions extends HeldRecordsOptions {
  readonly groupId: string
  readonly topics: readonly string[]
  /** max.poll.records, for each node. */
  readonly recordsMax: number
  /**
   * If true, the consumer fetches from one node at a time, only during `poll`, and acquires at most `recordsMax`
   * records in total. This keeps a slow worker from holding records that others could process.
   */
  readonly exact: boolean
  readonly fetchWaitMs: number
  readonly fetchBytesMax: number
  /** Chronik's additions to each fetch: retry options, a rate limit, and whether locks outlast a leader change. */
  readonly terms?: ShareWorkerTerms
  /**
   * Lets Chronik respond to a fetch before the acknowledgements in it are durable. Their outcomes then take a little
   * longer, but no fetch waits for an fsync.
   */
  readonly mayDefer?: boolean
  /** Called with each failure that the consumer retries. */
  readonly onRetry?: (error: unknown) => void
}

const DEFAULTS = { recordsMax: 500, exact: false, fetchWaitMs: 500, fetchBytesMax: 16 * 1024 * 1024, renewLocks: false }
const BACKOFF_MS = 100
/**
 * With `exact`, the long-poll time per node when there are several. It is short because the other nodes are not polled
 * meanwhile.
 */
const TURN_MS = 100
/** How much longer than a long poll `handBack` waits for its response. */
const LAST_FETCH_GRACE_MS = 1000

export class ShareConsumer {
  readonly #cluster: Cluster
  readonly #options: ShareConsumerOptions
  readonly #member: ServerAssignedMember
  #assignment: readonly OwnedPartition[] = []
  /** `#sessions`, `#fetching` and `#notBeforeMs` are keyed by node id. */
  readonly #sessions = new Map<number, ClientShareSession>()
  readonly #fetching = new Set<number>()
  readonly #notBeforeMs = new Map<number, number>()
  readonly #fetched = new Condition()
  readonly #held: HeldRecords
  #arrived: ShareConsumerRecord[] = []
  #failure: unknown
  #changed = Promise.withResolvers<void>()
  #refreshNotBeforeMs = 0
  /** With `exact`: the total number of fetches, and the number of consecutive empty ones. */
  #turn = 0
  #emptyTurns = 0
  #isWoken = false
  #isAcquiring = true
  #isClosed = false

  constructor(
    cluster: Cluster,
    options: Partial<ShareConsumerOptions> & Pick<ShareConsumerOptions, 'groupId' | 'topics'>,
  ) {
    this.#cluster = cluster
    this.#options = { ...DEFAULTS, ...options }
    const { groupId, topics } = options
    const startOffsets = new StartOffsets(cluster, groupId)
    this.#held = new HeldRecords(cluster.env, this.#options, {
      refresh: () => this.#refresh(),
      sessionOf: ({ topic, partition }) => {
        const node = cluster.leaderOf(topic, partition)?.node
        return node && this.#sessionWith(node)
      },
      startOffsetOf: (partition, timeoutMs) => startOffsets.find(partition, timeoutMs),
    })
    this.#member = new ServerAssignedMember(
      cluster,
      { kind: 'share', groupId, topics, rebalanceTimeoutMs: cluster.requestTimeoutMs },
      () => this.#changed.resolve(),
    )
  }

  get memberId(): string {
    return this.#member.memberId
  }

  get assignment(): readonly OwnedPartition[] {
    return this.#assignment
  }

  /** Takes up the current assignment, as `poll` does. */
  async join(): Promise<void> {
    if (!this.#member.isStable) this.#assignment = await this.#member.join()
  }

  /**
   * Returns the next records, or none if nothing arrives within `waitMs`. Joins the group first if necessary, and
   * retries transient fetch failures. Throws KafkaError, RequestError, or ClientError `closed`.
   */
  async poll(
    waitMs: number,
    recordsMax = this.#options.recordsMax,
    fetchWaitMs = this.#options.fetchWaitMs,
  ): Promise<ShareConsumerRecord[]> {
    if (this.#isClosed) throw new ClientError('closed', 'the consumer is closed')
    const { clock, timers } = this.#cluster.env
    const deadline = new Deadline(clock, waitMs)
    this.#isWoken = false
    do {
      this.#changed = Promise.withResolvers()
      if (!this.#member.isStable) await this.join()
      if (this.#arrived.length > 0 || this.#failure !== undefined) break
      const nodes = this.#idleNodes()
      if (this.#options.exact && nodes.length > 0) {
        await this.#fetchInTurn(nodes, recordsMax, fetchWaitMs)
        continue
      }
      for (const node of nodes) void this.#fetch(node, fetchWaitMs, recordsMax)
      await raceTimeout(timers, this.#changed.promise, Math.min(deadline.leftMs, BACKOFF_MS))
    } while (!this.#isWoken && !this.#isClosed && !deadline.isExpired)
    const failure = this.#failure
    this.#failure = undefined
    if (failure !== undefined) throw failure
    const arrived = this.#arrived
    this.#arrived = []
    return arrived
  }

  /** `record` must be an object that `poll` returned. Calls in one event loop turn share a request. Never rejects. */
  acknowledge(
    record: ShareConsumerRecord,
    verdict: ShareAcknowledgeAction,
    text?: string | AcknowledgementDetail,
  ): Promise<AcknowledgeOutcome> {
    return this.#held.acknowledge(record, verdict, text)
  }

  /** See `HeldRecords.renewIfDue`. */
  renewIfDue(): void {
    this.#held.renewIfDue()
  }

  /** Starts no further fetch, and ends the long polls. */
  stopAcquiring(): void {
    if (!this.#isAcquiring) return
    this.#isAcquiring = false
    for (const node of this.#fetching) this.#sessions.get(node)?.interrupt()
    this.wakeUp()
  }

  /**
   * Call it before `close`, so that the unacknowledged records lose no attempt. That includes those of a fetch in
   * progress.
   */
  async handBack(): Promise<void> {
    this.stopAcquiring()
    const waitMs = this.#options.fetchWaitMs + LAST_FETCH_GRACE_MS
    await this.#fetched.until(() => this.#fetching.size === 0, waitMs, this.#cluster.env)
    this.#held.handBackAll()
  }

  /** Makes a waiting `poll` return. */
  wakeUp(): void {
    this.#isWoken = true
    this.#changed.resolve()
  }

  /** Sends the remaining acknowledgements, releases all other records, and leaves the group. */
  async close(): Promise<void> {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#held.clear()
    const results = await Promise.allSettled([...this.#sessions.values()].map((session) => session.close()))
    results.push(...(await Promise.allSettled([this.#member.leave()])))
    this.abort()
    // Ignore transient failures, because brokers also release the records on disconnect and remove the member at its
    // session timeout.
    for (const result of results) {
      if (result.status === 'rejected' && !isTransient(result.reason)) throw result.reason
    }
  }

  /** Stops without notifying the brokers. */
  abort(): void {
    this.#isClosed = true
    this.#held.clear()
    this.#member.stop()
    for (const session of this.#sessions.values()) session.end()
    this.wakeUp()
  }

  /** The leaders that can be sent a fetch now, with their partitions. */
  #idleNodes(): [NodeInfo, OwnedPartition[]][] {
    const nowMs = this.#cluster.env.clock.monotonicMs()
    const nodes = new Map<number, [NodeInfo, OwnedPartition[]]>()
    for (const partition of this.#assignment) {
      const node = this.#cluster.leaderOf(partition.topic, partition.partition)?.node
      if (node === undefined) {
        const { refreshFailure } = this.#cluster
        this.#options.onRetry?.(
          refreshFailure ?? new KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, fetchContextOf(partition)),
        )
        this.#refresh()
      } else if (!this.#fetching.has(node.id) && (this.#notBeforeMs.get(node.id) ?? 0) <= nowMs) {
        nodes.getOrInsertComputed(node.id, (): [NodeInfo, OwnedPartition[]] => [node, []])[1].push(partition)
      }
    }
    return this.#isClosed || !this.#isAcquiring ? [] : [...nodes.values()]
  }

  /**
   * Fetches from the next node in round-robin order. It long-polls only after all other nodes have returned nothing.
   */
  async #fetchInTurn(nodes: [NodeInfo, OwnedPartition[]][], recordsMax: number, fetchWaitMs: number): Promise<void> {
    const idleWaitMs = nodes.length === 1 ? fetchWaitMs : Math.min(fetchWaitMs, TURN_MS)
    const waitMs = this.#emptyTurns >= nodes.length - 1 ? idleWaitMs : 0
    await this.#fetch(nodes[this.#turn++ % nodes.length]!, waitMs, recordsMax)
    this.#emptyTurns = this.#arrived.length > 0 ? 0 : this.#emptyTurns + 1
  }

  async #fetch([node, partitions]: [NodeInfo, OwnedPartition[]], waitMs: number, recordsMax: number): Promise<void> {
    const { exact, mayDefer, fetchBytesMax: bytesMax } = this.#options
    const session = this.#sessionWith(node)
    const sentMs = this.#cluster.env.clock.monotonicMs()
    this.#fetching.add(node.id)
    try {
      const isIdle = mayDefer === true && this.#held.areAllAcknowledged
      const fetched = await session.fetch(partitions, { waitMs, bytesMax, recordsMax, exact, mayDefer, isIdle })
      for (const partition of fetched) this.#take(node, session, partition, sentMs)
    } catch (error) {
      this.#backOff(node)
      this.#onError(error)
    } finally {
      this.#fetching.delete(node.id)
      this.#fetched.wake()
      this.#changed.resolve()
    }
  }

  #sessionWith(node: NodeInfo): ClientShareSession {
    const known = this.#sessions.get(node.id)
    if (known?.hasEnded === false) return known
    const member = { groupId: this.#options.groupId, memberId: this.memberId, ...this.#options.terms }
    const session = new ClientShareSession(this.#cluster, node, member, () => {
      this.#held.onSessionEnded(session, `the share session with node ${node.id} has ended`)
    })
    this.#sessions.set(node.id, session)
    return session
  }

  #take(
    node: NodeInfo,
    session: ClientShareSession,
    { partition, response }: ShareSessionFetchResult,
    sentMs: number,
  ): void {
    const { errorCode, errorMessage } = response
    if (errorCode !== ErrorCode.NONE) {
      this.#backOff(node)
      const error = new KafkaError(errorCode, fetchContextOf(partition), errorMessage)
      // The group has no state there. If a rollback has removed the group, the member joins again, which creates it.
      const awaitsState = errorCode === ErrorCode.UNKNOWN_SERVER_ERROR && !this.#member.confirmsMembership()
      if (error.retriable || errorCode === ErrorCode.FENCED_STATE_EPOCH || awaitsState) this.#options.onRetry?.(error)
      else this.#failure ??= error
      return
    }
    if (this.#isClosed || (session.hasEnded && !session.keepsLocks)) return
    const bytes = response.records ?? new Uint8Array(0)
    const { records, gaps } = extractAcquiredRecords(bytes, response.acquiredRecords)
    for (const gap of gaps) void session.acknowledge(partition, gap, AcknowledgeType.GAP)
    for (const acquired of records) {
      const record = Object.assign(acquired, {
        topic: partition.topic,
        partition: partition.partition,
        storesResult: response.storesResults,
      })
      if (this.#held.add(record, partition, session, sentMs)) this.#arrived.push(record)
    }
  }

  #backOff(node: NodeInfo): void {
    this.#notBeforeMs.set(node.id, this.#cluster.env.clock.monotonicMs() + BACKOFF_MS)
    this.#refresh()
  }

  #refresh(): void {
    const nowMs = this.#cluster.env.clock.monotonicMs()
    if (nowMs < this.#refreshNotBeforeMs || this.#isClosed) return
    this.#refreshNotBeforeMs = nowMs + BACKOFF_MS
    this.#cluster.refresh(this.#options.topics).catch((error: unknown) => this.#onError(error))
  }

  /**
   * Stores a non-transient error for the next `poll` to throw. After close, request failures are dropped and other
   * errors are rethrown.
   */
  #onError(error: unknown): void {
    if (this.#isClosed && !isRequestFailure(error)) throw error
    if (this.#isClosed) return
    if (isTransient(error)) this.#options.onRetry?.(error)
    else this.#failure ??= error
  }
}

function fetchContextOf({ topic, partition }: OwnedPartition): string {
  return `share fetch of ${topic}-${partition}`
}
