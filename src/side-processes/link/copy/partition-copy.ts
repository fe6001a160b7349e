// A cluster link's state for one partition. Batches flow from `cursor`, the read position in the source, through
// `queue` to the destination. The state is rebuilt each time this process claims the topic.
//
// While `gate` is closed, it holds commit markers back until a cut includes them.

import type { FetchablePartition } from '#side-processes/cluster-reader/broker-partition-fetcher.ts'
import { assert } from '#foundation/base/assert.ts'
import { truncateWithEllipsis } from '#foundation/base/features/link-report.ts'
import {
  isLinkStoppedPermanently,
  type LinkBatchFingerprint,
  type PartitionLink,
  STOP_REASON_LENGTH_MAX,
  TRANSIENT_STOP_REASON_PREFIX,
} from '#foundation/base/features/topic-link.ts'
import type { SessionFetchResult, SessionFetchPosition } from '#clients/client/consumer/fetch-session.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { BatchesToWrite } from '#side-processes/restore/batch-write-builder.ts'
import type { SendablePartition } from '#side-processes/restore/record-sender.ts'
import { CommitGate } from '../cut/commit-gate.ts'
import { SourceCursor } from './source-cursor.ts'
import type { TopicCopyState } from './topic-copy.ts'
import { WriteQueue } from './write-queue.ts'

export const STOPPED_PARTITION_ADVICE =
  'Nothing was deleted here, and this may be the only copy of some records. Keep it with "chronik link failover --topic". ' +
  'To copy the topic again, first save what "chronik link verify" finds only here, then delete it here'
const GOALS_MAX = 16

/** Times are on the monotonic clock. */
export class PartitionCopyState implements FetchablePartition, SendablePartition {
  readonly owner: TopicCopyState
  readonly topic: string
  /** The topic's id in the source. */
  readonly topicId: string
  readonly partition: number
  readonly name: string
  queue: WriteQueue
  cursor: SourceCursor
  gate: CommitGate
  /** True once the destination's leader has fenced earlier link processes and reported its log end offset. */
  isOpen = false
  /** Why the source can't be read at the moment. */
  waitingFor: string | undefined
  /**
   * Why the destination keeps rejecting this partition's writes. Undefined unless they have been failing for a while.
   */
  unwritable: string | undefined
  /** A refused write is not repeated before this time. */
  retryAtMs = -Infinity
  /** When a fetch last confirmed that the source's log has not diverged from the copied records. */
  confirmedMs = -Infinity
  /** Everything that the source acknowledged before this time is committed in the destination. */
  copiedUpToMs = -Infinity
  /** The source's log start offset, as last confirmed. */
  sourceLogStart = 0
  readonly #before: PartitionLink
  #stopped: string | null
  /**
   * Source high watermarks that copying has not reached yet, each with the time it was fetched. Reaching one advances
   * `copiedUpToMs`.
   */
  #goals: { readonly offset: number; readonly atMs: number }[] = []
  #failingSinceMs: number | undefined

  constructor(owner: TopicCopyState, before: PartitionLink) {
    this.owner = owner
    this.topic = owner.link.name
    this.topicId = owner.sourceTopicId
    this.partition = before.index
    this.name = `${this.topic}-${this.partition}`
    this.#before = before
    this.#stopped = isLinkStoppedPermanently(before) ? before.stopped : null
    this.queue = new WriteQueue(before.end, before)
    this.cursor = new SourceCursor(this.queue, this.topicId)
    this.gate = new CommitGate(this.queue)
  }

  get isStopped(): boolean {
    return this.#stopped !== null
  }

  /** Whether there is something to send to the destination. A stopped partition still writes what it has fetched. */
  get isReady(): boolean {
    if (this.owner.isDropped || this.owner.clock.monotonicMs() < this.retryAtMs) return false
    return (
      !this.isOpen ||
      this.queue.isReady ||
      this.cursor.destinationLogStart < Math.min(this.logStartToCopy, this.queue.end)
    )
  }

  /**
   * The log start offset to set in the destination. While the gate is closed, it advances only with each cut. An
   * application may delete its input after a commit, and needs that input again if a failover aborts the transaction.
   */
  get logStartToCopy(): number {
    return this.gate.isOpen ? this.sourceLogStart : this.gate.logStart
  }

  /** Why the partition is temporarily not being copied, or undefined. */
  get delay(): string | undefined {
    return this.unwritable ?? this.waitingFor
  }

  /** The anchor that the source no longer has. Set only for a topic without an id, which nothing else identifies. */
  get lostAnchor(): LinkBatchFingerprint | null {
    return this.owner.link.sourceTopicId === ZERO_UUID ? this.cursor.lostAnchor : null
  }

  get state(): PartitionLink {
    const { delay } = this
    const stopped =
      this.#stopped ??
      (delay === undefined ? null : truncateWithEllipsis(TRANSIENT_STOP_REASON_PREFIX + delay, STOP_REASON_LENGTH_MAX))
    if (!this.isOpen) return { ...this.#before, stopped }
    const { end, epochsToStore: epochs, anchor } = this.queue
    const isKnown = this.confirmedMs > -Infinity
    return {
      index: this.partition,
      end,
      stopped,
      epochs,
      // Keep the lost anchor until the topic is stored as possibly re-created, so that a restarted link detects the
      // loss again.
      anchor: this.owner.isStoredAsUnconfirmed ? anchor : (this.lostAnchor ?? anchor),
      sourceEnd: isKnown ? Math.max(end, this.cursor.highWatermark) : this.#before.sourceEnd,
      // The number of offsets that the source deleted before they were copied.
      missed: Math.min(this.#before.missed + this.cursor.missed, Number.MAX_SAFE_INTEGER),
      // The first offset that was not copied. It is set only when the topic becomes writable.
      copiedEnd: -1,
      mayLackTombstones: this.cursor.mayLackTombstones,
    }
  }

  open(end: number, isGated: boolean): void {
    assert(!this.isOpen, 'a linked partition is opened twice in one generation')
    this.queue = new WriteQueue(end, this.#before)
    this.cursor = new SourceCursor(this.queue, this.topicId)
    this.cursor.mayLackTombstones = this.#before.mayLackTombstones
    this.gate = new CommitGate(this.queue)
    if (isGated) this.gate.close(this.owner.clock.monotonicMs())
    this.isOpen = true
  }

  stop(reason: string): void {
    this.#stopped ??= `${reason}. ${STOPPED_PARTITION_ADVICE}`
  }

  place(leaderEpoch: number): SessionFetchPosition {
    const { topic, topicId, partition } = this
    const { offset, lastEpoch } = this.cursor.position
    return { topic, topicId, partition, offset, lastEpoch, leaderEpoch }
  }

  get behindMs(): number {
    return this.owner.clock.monotonicMs() - Math.max(this.copiedUpToMs, this.owner.behindSinceMs)
  }

  /** Handles the response to a fetch that was sent at `askedMs`. Throws BadBatchError. */
  take(fetched: SessionFetchResult, askedMs: number): void {
    const { cursor, owner, queue } = this
    const nowMs = owner.clock.monotonicMs()
    assert(this.isOpen && !this.isStopped, 'a link reads a partition that it must not copy')
    cursor.isOverdue = this.behindMs > owner.deleteRetentionMs
    cursor.expectsEveryRecord = owner.hasCaughtUp
    const { next, bytes } = queue
    const { isVerifying } = cursor
    const isConfirmed = cursor.take(fetched, nowMs)
    this.gate.fetched(next, queue.bytes - bytes, nowMs)
    // The anchor may be readable although the next batch is not.
    if (!isVerifying || next >= cursor.highWatermark) this.#failingSinceMs = undefined
    if (isConfirmed && cursor.problem === undefined) this.#confirm(askedMs)
  }

  /** Handles a fetch that returned nothing new. */
  caughtUp(askedMs: number): void {
    if (this.cursor.idle(this.owner.clock.monotonicMs())) this.#confirm(askedMs)
  }

  /** Records a failed fetch, and returns for how long fetches have been failing. */
  failed(nowMs: number): number {
    this.cursor.interrupt()
    return nowMs - (this.#failingSinceMs ??= nowMs)
  }

  /** Since when every fetch has been rejected or has returned a corrupt batch. */
  get failingSinceMs(): number | undefined {
    return this.#failingSinceMs
  }

  nextWrite(bytesMax: number): BatchesToWrite {
    if (!this.isOpen) return { from: 0, to: 0, parts: [] }
    return this.queue.nextWrite(bytesMax)
  }

  /** Records the destination's log bounds after a write. Returns the bytes and records removed from the queue. */
  commit(log: { readonly logStart: number; readonly end: number }): { bytes: number; records: number } {
    const done = this.queue.commit(log.end)
    this.cursor.destinationLogStart = log.logStart
    this.#passGoals()
    return done
  }

  #confirm(askedMs: number): void {
    this.waitingFor = undefined
    this.#failingSinceMs = undefined
    this.sourceLogStart = this.cursor.logStart
    this.confirmedMs = Math.max(this.confirmedMs, askedMs)
    if (this.#goals.length === GOALS_MAX) this.#goals.pop()
    this.#goals.push({ offset: this.cursor.highWatermark, atMs: askedMs })
    this.#passGoals()
  }

  #passGoals(): void {
    while ((this.#goals[0]?.offset ?? Infinity) <= this.queue.end) {
      this.copiedUpToMs = Math.max(this.copiedUpToMs, this.#goals.shift()!.atMs)
    }
  }
}
