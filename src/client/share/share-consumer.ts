// A member of a share group (KIP-932): it acquires records from the leaders of its partitions, and accepts, releases or rejects each
// one. Nothing is acknowledged implicitly. A record that is not acknowledged is delivered again once its lock expires.

import type { Timer } from '../../env/env.ts'
import { ErrorCode, isRetriable } from '../../protocol/error-codes.ts'
import { AcknowledgeType } from '../../protocol/messages/share-acknowledge.ts'
import { ClientError, isTransient, KafkaError } from '../client-error.ts'
import type { Cluster, NodeInfo } from '../cluster.ts'
import type { ConsumedRecord } from '../consumer/consumer.ts'
import { ServerAssignedMember, type OwnedPartition } from '../consumer/server-assigned-member.ts'
import { Deadline, raceTimeout } from '../../env/retry.ts'
import type { AcknowledgeOutcome } from './acknowledgements.ts'
import { extractAcquiredRecords } from './acquired-records.ts'
import { isRequestFailure, ClientShareSession, type ShareSessionFetchResult } from './share-session.ts'

export interface ShareConsumerOptions {
  readonly groupId: string
  readonly topics: readonly string[]
  /** max.poll.records, for each node. */
  readonly recordsMax: number
  /**
   * If true, the consumer fetches from one node at a time, only during `poll`, and acquires at most `recordsMax` records in total.
   * This keeps a slow worker from holding records that others could process.
   */
  readonly exact: boolean
  readonly fetchWaitMs: number
  readonly fetchBytesMax: number
  /** Renews the locks of unacknowledged records in the background (KIP-1222). */
  readonly renewLocks: boolean
}

export interface ShareConsumerRecord extends ConsumedRecord {
  /** 1 for the first delivery. */
  readonly deliveryCount: number
}

export type ShareAcknowledgeAction = 'accept' | 'release' | 'reject' | 'renew'

const DEFAULTS = { recordsMax: 500, exact: false, fetchWaitMs: 500, fetchBytesMax: 16 * 1024 * 1024, renewLocks: false }
const TYPES = {
  accept: AcknowledgeType.ACCEPT,
  release: AcknowledgeType.RELEASE,
  reject: AcknowledgeType.REJECT,
  renew: AcknowledgeType.RENEW,
} as const
const BACKOFF_MS = 100
/** With `exact`, the long-poll time per node when there are several. It is short because the other nodes are not polled meanwhile. */
const TURN_MS = 100
const RENEWALS_PER_LOCK = 3

export class ShareConsumer {
  readonly #cluster: Cluster
  readonly #options: ShareConsumerOptions
  readonly #member: ServerAssignedMember
  #assignment: readonly OwnedPartition[] = []
  /** `#sessions`, `#fetching` and `#notBeforeMs` are keyed by node id. */
  readonly #sessions = new Map<number, ClientShareSession>()
  readonly #fetching = new Set<number>()
  readonly #notBeforeMs = new Map<number, number>()
  /** Every record that is acquired and not yet acknowledged. */
  readonly #held = new Map<ShareConsumerRecord, { session: ClientShareSession; partition: OwnedPartition }>()
  #arrived: ShareConsumerRecord[] = []
  #failure: unknown
  #changed = Promise.withResolvers<void>()
  #renewal: Timer | undefined
  #refreshNotBeforeMs = 0
  /** With `exact`: the total number of fetches, and the number of consecutive empty ones. */
  #turn = 0
  #emptyTurns = 0
  #isWoken = false
  #isClosed = false

  constructor(
    cluster: Cluster,
    options: Partial<ShareConsumerOptions> & Pick<ShareConsumerOptions, 'groupId' | 'topics'>,
  ) {
    this.#cluster = cluster
    this.#options = { ...DEFAULTS, ...options }
    const { groupId, topics } = options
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

  /**
   * Returns the next records, or none if nothing arrives within `waitMs`. Joins the group first if necessary, and retries transient
   * fetch failures. Throws KafkaError, RequestError, or ClientError `closed`.
   */
  async poll(waitMs: number, recordsMax = this.#options.recordsMax): Promise<ShareConsumerRecord[]> {
    if (this.#isClosed) throw new ClientError('closed', 'the consumer is closed')
    const { clock, timers } = this.#cluster.env
    const deadline = new Deadline(clock, waitMs)
    this.#isWoken = false
    do {
      this.#changed = Promise.withResolvers()
      if (!this.#member.isStable) this.#assignment = await this.#member.join()
      if (this.#arrived.length > 0 || this.#failure !== undefined) break
      const nodes = this.#idleNodes()
      if (this.#options.exact && nodes.length > 0) {
        await this.#fetchInTurn(nodes, recordsMax)
        continue
      }
      for (const one of nodes) void this.#fetch(one, this.#options.fetchWaitMs, recordsMax)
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
  acknowledge(record: ShareConsumerRecord, verdict: ShareAcknowledgeAction): Promise<AcknowledgeOutcome> {
    const held = this.#held.get(record)
    if (held === undefined) {
      return Promise.resolve({ kind: 'refused', message: 'this consumer does not hold the record' })
    }
    if (verdict !== 'renew') this.#held.delete(record)
    const range = { firstOffset: record.offset, lastOffset: record.offset }
    return held.session.acknowledge(held.partition, range, TYPES[verdict])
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
    this.#renewal?.cancel()
    const results = await Promise.allSettled([...this.#sessions.values()].map((one) => one.close()))
    results.push(...(await Promise.allSettled([this.#member.leave()])))
    this.abort()
    // Ignore transient failures, because brokers also release the records on disconnect and remove the member at its session timeout.
    for (const result of results) {
      if (result.status === 'rejected' && !isTransient(result.reason)) throw result.reason
    }
  }

  /** Stops without notifying the brokers. */
  abort(): void {
    this.#isClosed = true
    this.#renewal?.cancel()
    this.#member.stop()
    for (const session of this.#sessions.values()) session.end()
    this.#held.clear()
    this.wakeUp()
  }

  /** The leaders that can be sent a fetch now, with their partitions. */
  #idleNodes(): [NodeInfo, OwnedPartition[]][] {
    const nowMs = this.#cluster.env.clock.monotonicMs()
    const nodes = new Map<number, [NodeInfo, OwnedPartition[]]>()
    for (const partition of this.#assignment) {
      const node = this.#cluster.leaderOf(partition.topic, partition.partition)?.node
      if (node === undefined) this.#refresh()
      else if (this.#fetching.has(node.id) || (this.#notBeforeMs.get(node.id) ?? 0) > nowMs) continue
      else if (nodes.has(node.id)) nodes.get(node.id)?.[1].push(partition)
      else nodes.set(node.id, [node, [partition]])
    }
    return this.#isClosed ? [] : [...nodes.values()]
  }

  /** Fetches from the next node in round-robin order. It long-polls only after all other nodes have returned nothing. */
  async #fetchInTurn(nodes: [NodeInfo, OwnedPartition[]][], recordsMax: number): Promise<void> {
    const idleWaitMs = nodes.length === 1 ? this.#options.fetchWaitMs : TURN_MS
    const waitMs = this.#emptyTurns >= nodes.length - 1 ? idleWaitMs : 0
    await this.#fetch(nodes[this.#turn++ % nodes.length]!, waitMs, recordsMax)
    this.#emptyTurns = this.#arrived.length > 0 ? 0 : this.#emptyTurns + 1
  }

  async #fetch([node, partitions]: [NodeInfo, OwnedPartition[]], waitMs: number, recordsMax: number): Promise<void> {
    const { groupId, exact, fetchBytesMax: bytesMax } = this.#options
    let session = this.#sessions.get(node.id)
    if (session === undefined || session.hasEnded) {
      session = new ClientShareSession(this.#cluster, node, { groupId, memberId: this.memberId })
      this.#sessions.set(node.id, session)
    }
    this.#fetching.add(node.id)
    try {
      const fetched = await session.fetch(partitions, { waitMs, bytesMax, recordsMax, exact })
      for (const one of fetched) this.#take(node, session, one)
    } catch (error) {
      this.#backOff(node)
      this.#onError(error)
    } finally {
      this.#fetching.delete(node.id)
      this.#changed.resolve()
    }
  }

  #take(node: NodeInfo, session: ClientShareSession, { partition, response }: ShareSessionFetchResult): void {
    const { errorCode, errorMessage } = response
    if (errorCode !== ErrorCode.NONE) {
      this.#backOff(node)
      if (isRetriable(errorCode) || errorCode === ErrorCode.FENCED_STATE_EPOCH) return
      const context = `share fetch of ${partition.topic}-${partition.partition}`
      this.#failure ??= new KafkaError(errorCode, context, errorMessage)
      return
    }
    if (this.#isClosed) return
    const bytes = response.records ?? new Uint8Array(0)
    const { records, gaps } = extractAcquiredRecords(bytes, response.acquiredRecords)
    for (const gap of gaps) void session.acknowledge(partition, gap, AcknowledgeType.GAP)
    for (const one of records) {
      const record = { topic: partition.topic, partition: partition.partition, ...one }
      this.#held.set(record, { session, partition })
      this.#arrived.push(record)
    }
    if (records.length > 0) this.#scheduleRenewal(session.lockTimeoutMs)
  }

  #scheduleRenewal(lockTimeoutMs: number | undefined): void {
    if (!this.#options.renewLocks || lockTimeoutMs === undefined) return
    this.#renewal ??= this.#cluster.env.timers.after(lockTimeoutMs / RENEWALS_PER_LOCK, () => {
      this.#renewal = undefined
      // A failed renewal is ignored here, because a lost lock shows in the outcome of the record's final acknowledgement.
      for (const [record, { session }] of this.#held) {
        if (session.hasEnded) continue
        void this.acknowledge(record, 'renew')
        this.#scheduleRenewal(session.lockTimeoutMs)
      }
    })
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

  /** Stores a non-transient error for the next `poll` to throw. After close, request failures are dropped and other errors are rethrown. */
  #onError(error: unknown): void {
    if (this.#isClosed && !isRequestFailure(error)) throw error
    if (!this.#isClosed && !isTransient(error)) this.#failure ??= error
  }
}
