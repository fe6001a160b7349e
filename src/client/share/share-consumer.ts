// A member of a share group (KIP-932): it acquires records from the leaders of its partitions, and accepts, releases or rejects each
// one. Nothing is acknowledged implicitly. A record that is not acknowledged is delivered again once its lock expires.

import { getOrInsert } from '../../base/get-or-insert.ts'
import type { Timer } from '../../env/env.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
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
  /** See `ShareFetchLimits.mayDefer`. Each outcome then takes a little longer, but no fetch waits for an fsync. */
  readonly mayDefer?: boolean
  /** Called once if the lock of an unacknowledged record is lost, so that another consumer may receive the record. */
  readonly onLockLost?: (record: ShareConsumerRecord, reason: string) => void
  /** Called with each failure that the consumer retries. */
  readonly onRetry?: (error: unknown) => void
}

export interface ShareConsumerRecord extends ConsumedRecord {
  /** 1 for the first delivery. */
  readonly deliveryCount: number
}

export type ShareAcknowledgeAction = 'accept' | 'release' | 'reject' | 'renew'

interface HeldRecord {
  readonly record: ShareConsumerRecord
  readonly session: ClientShareSession
  readonly partition: OwnedPartition
  /** When the lock was acquired or last renewed, on the monotonic clock. */
  lockedMs: number
  isLost: boolean
}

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
/** Renewals also detect a change of leader, which loses the locks long before they would expire. */
const RENEWAL_INTERVAL_MS_MAX = 3000

const placeOf = ({ topic, partition, offset }: ShareConsumerRecord): string => `${topic} ${partition} ${offset}`

export class ShareConsumer {
  readonly #cluster: Cluster
  readonly #options: ShareConsumerOptions
  readonly #member: ServerAssignedMember
  #assignment: readonly OwnedPartition[] = []
  /** `#sessions`, `#fetching` and `#notBeforeMs` are keyed by node id. */
  readonly #sessions = new Map<number, ClientShareSession>()
  readonly #fetching = new Set<number>()
  readonly #notBeforeMs = new Map<number, number>()
  /** Every record that is acquired and not yet acknowledged, keyed by `placeOf`. */
  readonly #held = new Map<string, HeldRecord>()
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
    const place = placeOf(record)
    const held = this.#held.get(place)
    if (held?.record !== record) {
      return Promise.resolve({ kind: 'refused', message: 'this consumer does not hold the record' })
    }
    if (verdict !== 'renew') this.#held.delete(place)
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
      if (node === undefined) {
        this.#options.onRetry?.(new KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, fetchContextOf(partition)))
        this.#refresh()
      } else if (!this.#fetching.has(node.id) && (this.#notBeforeMs.get(node.id) ?? 0) <= nowMs) {
        getOrInsert(nodes, node.id, (): [NodeInfo, OwnedPartition[]] => [node, []])[1].push(partition)
      }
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
    const { exact, mayDefer, fetchBytesMax: bytesMax } = this.#options
    const session = this.#sessionWith(node)
    this.#fetching.add(node.id)
    try {
      const fetched = await session.fetch(partitions, { waitMs, bytesMax, recordsMax, exact, mayDefer })
      for (const one of fetched) this.#take(node, session, one)
    } catch (error) {
      this.#backOff(node)
      this.#onError(error)
    } finally {
      this.#fetching.delete(node.id)
      this.#changed.resolve()
    }
  }

  #sessionWith(node: NodeInfo): ClientShareSession {
    const known = this.#sessions.get(node.id)
    if (known?.hasEnded === false) return known
    const member = { groupId: this.#options.groupId, memberId: this.memberId }
    const session = new ClientShareSession(this.#cluster, node, member, () => {
      for (const held of this.#held.values()) {
        if (held.session === session) this.#lose(held, `the share session with node ${node.id} has ended`)
      }
    })
    this.#sessions.set(node.id, session)
    return session
  }

  #take(node: NodeInfo, session: ClientShareSession, { partition, response }: ShareSessionFetchResult): void {
    const { errorCode, errorMessage } = response
    if (errorCode !== ErrorCode.NONE) {
      this.#backOff(node)
      const error = new KafkaError(errorCode, fetchContextOf(partition), errorMessage)
      if (error.retriable || errorCode === ErrorCode.FENCED_STATE_EPOCH) this.#options.onRetry?.(error)
      else this.#failure ??= error
      return
    }
    if (this.#isClosed || session.hasEnded) return
    const bytes = response.records ?? new Uint8Array(0)
    const { records, gaps } = extractAcquiredRecords(bytes, response.acquiredRecords)
    for (const gap of gaps) void session.acknowledge(partition, gap, AcknowledgeType.GAP)
    const lockedMs = this.#cluster.env.clock.monotonicMs()
    for (const one of records) {
      const record = { topic: partition.topic, partition: partition.partition, ...one }
      const place = placeOf(record)
      const earlier = this.#held.get(place)
      if (earlier !== undefined) this.#lose(earlier, 'the record was delivered again')
      this.#held.set(place, { record, session, partition, lockedMs, isLost: false })
      this.#arrived.push(record)
    }
    if (records.length > 0) this.#watchLocks(session)
  }

  /** Checks and renews the locks periodically, while any are held. */
  #watchLocks({ lockTimeoutMs }: ClientShareSession): void {
    const { renewLocks, onLockLost } = this.#options
    if (lockTimeoutMs === undefined || this.#isClosed || (!renewLocks && onLockLost === undefined)) return
    const { clock, timers } = this.#cluster.env
    this.#renewal ??= timers.after(Math.min(lockTimeoutMs / RENEWALS_PER_LOCK, RENEWAL_INTERVAL_MS_MAX), () => {
      this.#renewal = undefined
      const nowMs = clock.monotonicMs()
      for (const held of this.#held.values()) {
        if (nowMs - held.lockedMs >= held.session.lockTimeoutMs!) this.#lose(held, 'its lock has expired')
        if (held.isLost) continue
        if (renewLocks) void this.#renew(held, nowMs)
        this.#watchLocks(held.session)
      }
    })
  }

  async #renew(held: HeldRecord, nowMs: number): Promise<void> {
    const outcome = await this.acknowledge(held.record, 'renew')
    if (outcome.kind === 'confirmed') held.lockedMs = Math.max(held.lockedMs, nowMs)
    // After a timeout the lock may still be held. If no later renewal is confirmed, it expires.
    else if (outcome.error !== 'REQUEST_TIMED_OUT') this.#lose(held, outcome.message)
  }

  /** The record stays in `#held`, so that the broker decides the outcome of its acknowledgement. */
  #lose(held: HeldRecord, reason: string): void {
    if (held.isLost || this.#held.get(placeOf(held.record)) !== held) return
    held.isLost = true
    this.#options.onLockLost?.(held.record, reason)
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
    if (this.#isClosed) return
    if (isTransient(error)) this.#options.onRetry?.(error)
    else this.#failure ??= error
  }
}

function fetchContextOf({ topic, partition }: OwnedPartition): string {
  return `share fetch of ${topic}-${partition}`
}
