// One share partition on the leader of its partition, for one leader epoch. It connects the state machine (`delivery-window.ts`) with
// the log, the share coordinator, the dead-letter topic and time, and wakes waiting fetches in the order of their arrival.

import { assert } from '../../base/assert.ts'
import type { GroupConfigs } from '../../base/config/group-configs.ts'
import type { Env, Timer } from '../../env/env.ts'
import type { QuietLog } from '../../env/quiet-log.ts'
import { backoffMs } from '../../env/retry.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import type { DeadLetterTopics } from '../dead-letters/dead-letter-topics.ts'
import { DeadLetterWriter } from '../dead-letters/dead-letter-writer.ts'
import {
  SHARE_SUCCESS,
  type ShareCluster,
  type ShareErrorStatus,
  type SharePartitionId,
  type ShareSourceReplica,
} from '../ports.ts'
import { DeliveryState } from '../state/share-state.ts'
import type { ShareStateClient } from '../state/state-client.ts'
import { newStateCommand, type ShareStateReport, StateCommandKind } from '../state/state-commands.ts'
import type { Acknowledgement } from './acknowledgements.ts'
import type { Acquisition } from './acquisition.ts'
import type { DeliveredBatches, CachedBatch } from './cached-read.ts'
import { type ShareDeliveryConfig, type MonotonicAndWallTime, DeliveryWindow } from './delivery-window.ts'
import { loadShareState, MISSING_SHARE_STATE_ERROR } from './load-state.ts'
import type { ShareReadCache } from './read-cache.ts'
import { ShareReader } from './share-reader.ts'
import { ShareStateWriter } from './state-writer.ts'

/** The dependencies shared by all share partitions of a node. */
export interface SharePartitionContext {
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly cluster: Pick<ShareCluster, 'groupConfigs'>
  readonly client: Pick<ShareStateClient, 'send'>
  readonly cache: ShareReadCache
  readonly deadLetters: DeadLetterTopics
  readonly warnings: Pick<QuietLog, 'warn'>
  readonly onClosed: (partition: SharePartition) => void
}

export interface WaitingShareFetch {
  /** Called when there are records to acquire, or when the share partition has closed. */
  wake(): void
}

interface Loaded {
  readonly window: DeliveryWindow
  readonly writer: ShareStateWriter
  readonly deadLetters: DeadLetterWriter
  reader: ShareReader
}

/**
 * The back-off between load attempts. It grows only while the group has no state for the partition, which can't happen for an
 * assigned partition.
 */
const LOAD_BACKOFF = { firstMs: 200, maxMs: 5000 }
/** How often an idle share partition checks with the coordinator whether its state was reset or deleted. */
const VERIFY_INTERVAL_MS = 10_000
/** How many batches without deliverable records one fetch skips before it yields to the event loop. */
const SKIPS_PER_TURN = 5000
const DELETED_WARNING =
  'a share group skips offsets that were deleted before it finished them; check the retention of the topic'

export const NO_LOCKS_HELD: ShareErrorStatus = {
  errorCode: ErrorCode.INVALID_RECORD_STATE,
  errorMessage: "The member holds no locks in this partition. The partition's leader may have changed.",
}

export class SharePartition {
  readonly id: SharePartitionId
  readonly source: ShareSourceReplica
  readonly leaderEpoch: number
  readonly #context: SharePartitionContext
  readonly #stopWatching: () => void
  /** Waiting fetches, in arrival order. */
  readonly #waiters = new Set<WaitingShareFetch>()
  #loaded: Loaded | undefined
  #isLoading = false
  #loadProblem = SHARE_SUCCESS
  #loadFailures = 0
  #hasAttachedSinceLoadBegan = false
  #startsAtEarliest = false
  #sessions = 0
  #verifiedMs = 0
  #wakeTimer: Timer | undefined
  /** Fires when the next lock or back-off expires, or when loading is to be retried. */
  #timer: Timer | undefined
  #timerDueMs = Infinity
  #closed = false

  constructor(id: SharePartitionId, source: ShareSourceReplica, leaderEpoch: number, context: SharePartitionContext) {
    this.id = id
    this.source = source
    this.leaderEpoch = leaderEpoch
    this.#context = context
    this.#stopWatching = source.watch(() => {
      if (this.#waiters.size > 0 || source.leaderEpoch !== leaderEpoch) this.wakeSoon()
    })
  }

  /** False if the share partition is closed, or if this node is no longer the leader in its epoch. */
  get isOpen(): boolean {
    return !this.#closed && this.source.leaderEpoch === this.leaderEpoch
  }

  get isLoaded(): boolean {
    return this.#loaded !== undefined
  }

  /** The load or read error that keeps this partition from delivering records; a success if there is none. */
  get problem(): ShareErrorStatus {
    const errorCode = this.#loaded?.reader.errorCode
    return errorCode === undefined ? this.#loadProblem : { errorCode, errorMessage: null }
  }

  get acquiredCount(): number {
    return this.#loaded?.window.countIn(DeliveryState.ACQUIRED) ?? 0
  }

  get deadLetterError(): string | null {
    return this.#loaded?.deadLetters.error ?? null
  }

  hasLocksOf(memberId: string): boolean {
    return this.isOpen && this.#loaded?.window.hasLocksOf(memberId) === true
  }

  isHeldBy(memberId: string, offset: number): boolean {
    return this.#loaded?.window.isHeldBy(memberId, offset) === true
  }

  /** If the group has no start offset here yet, it will be the log start offset, whatever `share.auto.offset.reset` says. */
  startAtEarliestIfNew(): void {
    this.#startsAtEarliest = true
  }

  /** Registers a session. The share partition stays in memory until every session has called `detach`. */
  attach(): void {
    assert(!this.#closed, 'a session attaches to a closed share partition')
    this.#sessions++
    // The state may have been initialized since it was found missing: an HTTP receiver asks for a new partition before it is assigned.
    this.#hasAttachedSinceLoadBegan = true
    if (this.#loadProblem === MISSING_SHARE_STATE_ERROR) this.#loadProblem = SHARE_SUCCESS
  }

  /** Releases the member's records. Resolves when that is durable, or has failed. */
  async detach(memberId: string): Promise<void> {
    assert(this.#sessions > 0, 'more sessions leave a share partition than have attached')
    this.#sessions--
    const loaded = this.isOpen ? this.#loaded : undefined
    loaded?.window.release(memberId, this.#now())
    const flushed = loaded?.window.isChanged === true ? loaded.writer.flush() : undefined
    this.#afterChange()
    await flushed
  }

  addWaiter(waiter: WaitingShareFetch): void {
    this.#waiters.add(waiter)
    const loaded = this.#loaded
    if (loaded === undefined) return this.load()
    const nowMs = this.#context.env.clock.monotonicMs()
    if (nowMs - this.#verifiedMs < VERIFY_INTERVAL_MS) return
    this.#verifiedMs = nowMs
    void loaded.writer.flush()
  }

  removeWaiter(waiter: WaitingShareFetch): void {
    this.#waiters.delete(waiter)
  }

  /** Offers the available records to the waiters. */
  wakeSoon(): void {
    if (this.#closed) return
    this.#wakeTimer ??= this.#context.env.timers.soon(() => {
      this.#wakeTimer = undefined
      this.#wake()
    })
  }

  /** Resolves with true once the coordinator has confirmed that the state in memory is current. */
  async verify(): Promise<boolean> {
    return (await this.#loaded?.writer.flush()) === ErrorCode.NONE
  }

  /** Whether the log has offsets that may be acquired. */
  hasAvailable(): boolean {
    return this.#firstAvailable() !== undefined
  }

  /**
   * Whether the next record to acquire is on its last delivery attempt. Returns false until the record's batch is in memory, so that
   * a failing read never pauses a member.
   */
  isLastAttemptNext(): boolean {
    const offset = this.#firstAvailable()
    if (offset === undefined) return false
    const { window, reader } = this.#loaded!
    return window.isLastAttemptAt(offset) && reader.batchAt(offset) !== undefined
  }

  availableBytes(): number {
    const offset = this.#firstAvailable()
    return offset === undefined ? 0 : this.#loaded!.reader.bytesFrom(offset)
  }

  /** Acquires records from the batches in memory, and adds those batches to `delivered`. Stops at the first batch that `admit` rejects. */
  acquire(acquisition: Acquisition, delivered: DeliveredBatches, admit: (bytes: number) => boolean): void {
    let offset = this.#firstAvailable()
    if (offset === undefined) return
    const { window, reader } = this.#loaded!
    const endOffset = this.source.endOffset(reader.readCommitted)
    const nowMs = this.#context.env.clock.monotonicMs()
    for (let skips = 0; offset < endOffset && !acquisition.isFull;) {
      const batch = reader.batchAt(offset)
      if (batch === undefined) break
      skipOffsetsWithoutRecords(window, batch)
      let isRefused = false
      const isTaken = window.acquire(acquisition, batch.spans, nowMs, () => !(isRefused = !admit(batch.bytes)))
      if (isTaken) delivered.add(batch, acquisition.spans)
      else if (isRefused) break
      else if (++skips === SKIPS_PER_TURN) {
        this.wakeSoon()
        break
      }
      offset = window.nextAvailable(batch.lastOffset + 1)
    }
    const next = window.nextAvailable()
    if (next < Infinity) reader.discardBelow(next)
    // Read ahead for the next consumer.
    if (next < endOffset) reader.batchAt(next)
    this.#scheduleFlushAndTimer()
  }

  /** See `DeliveryWindow.undoAcquire`. */
  undoAcquire(memberId: string, fromOffset: number): void {
    this.#loaded?.window.undoAcquire(memberId, fromOffset)
    this.#afterChange()
  }

  /** Applies the acknowledgements immediately, so that other consumers can proceed. Resolves once they are durable. */
  async acknowledge(memberId: string, acknowledgements: readonly Acknowledgement[]): Promise<ShareErrorStatus> {
    const refusal = this.#apply(memberId, acknowledgements)
    if (refusal !== undefined) return refusal
    const flushed = this.#loaded!.writer.flush()
    this.#afterChange()
    return acknowledgementOutcome(await flushed)
  }

  /** Returns an error if the acknowledgements are refused. Otherwise they are applied and written soon, but have not succeeded yet. */
  deferAcknowledgements(memberId: string, acknowledgements: readonly Acknowledgement[]): ShareErrorStatus | undefined {
    const refusal = this.#apply(memberId, acknowledgements)
    if (refusal === undefined) this.#afterChange()
    return refusal
  }

  /** Succeeds once all acknowledgements that this object has applied are durable. */
  async commitAcknowledgements(): Promise<ShareErrorStatus> {
    const flushed = this.isOpen ? await this.#loaded?.writer.flush() : undefined
    return acknowledgementOutcome(flushed ?? ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  onConfigsChanged(): void {
    const loaded = this.#loaded
    if (loaded === undefined || this.#closed) return
    const configs = this.#configs
    loaded.window.rules = rulesOf(configs)
    if (loaded.reader.readCommitted !== isReadCommitted(configs)) {
      loaded.reader.close()
      loaded.reader = this.#newReader()
    }
    loaded.window.tick(this.#now())
    this.#afterChange()
  }

  /** Closes the share partition and drops its locks. The next leader redelivers those records. */
  close(): void {
    if (this.#closed) return
    this.#closed = true
    this.#stopWatching()
    this.#wakeTimer?.cancel()
    this.#timer?.cancel()
    this.#loaded?.reader.close()
    this.#loaded?.deadLetters.close()
    this.#loaded?.writer.stop()
    this.#context.onClosed(this)
    for (const waiter of [...this.#waiters]) waiter.wake()
  }

  get #configs(): GroupConfigs {
    return this.#context.cluster.groupConfigs(this.id.groupId)
  }

  #now(): MonotonicAndWallTime {
    const { clock } = this.#context.env
    return { monotonicMs: clock.monotonicMs(), wallMs: clock.nowMs() }
  }

  #apply(memberId: string, acknowledgements: readonly Acknowledgement[]): ShareErrorStatus | undefined {
    assert(this.isOpen, 'a closed or deposed share partition takes an acknowledgement')
    if (this.#loaded === undefined) return NO_LOCKS_HELD
    const errorMessage = this.#loaded.window.acknowledge(memberId, acknowledgements, this.#now())
    return errorMessage === undefined ? undefined : { errorCode: ErrorCode.INVALID_RECORD_STATE, errorMessage }
  }

  #firstAvailable(): number | undefined {
    if (this.#loaded === undefined || !this.isOpen) return undefined
    const { window, reader } = this.#loaded
    if (this.source.logStartOffset > window.startOffset) {
      const offsets = window.skip({ firstOffset: 0, lastOffset: this.source.logStartOffset - 1 })
      if (offsets > 0) {
        const { topic, logStartOffset } = this.source
        const fields = { group: this.id.groupId, topic, partition: this.id.partition, offsets, logStartOffset }
        this.#context.warnings.warn(DELETED_WARNING, fields)
      }
      if (window.isChanged) this.#loaded.writer.flushLater()
    }
    const offset = window.nextAvailable()
    return offset < this.source.endOffset(reader.readCommitted) ? offset : undefined
  }

  /** Loads the state, unless it is already loaded or loading, and then writes any pending dead letters. */
  load(): void {
    if (this.#isLoading || this.#closed) return
    this.#isLoading = true
    this.#hasAttachedSinceLoadBegan = false
    const { env, client } = this.#context
    const { id, leaderEpoch, source } = this
    const configs = { ...this.#configs, ...(this.#startsAtEarliest && { 'share.auto.offset.reset': 'earliest' }) }
    const load = { id, leaderEpoch, source, client, configs, nowMs: env.clock.nowMs() }
    void loadShareState(load).then((result) => {
      if (this.#closed) return
      if ('stateEpoch' in result) return this.#activate(result)
      const isStillMissing = result === MISSING_SHARE_STATE_ERROR && this.#loadProblem === MISSING_SHARE_STATE_ERROR
      this.#loadFailures = isStillMissing ? this.#loadFailures + 1 : 1
      const isStale = result === MISSING_SHARE_STATE_ERROR && this.#hasAttachedSinceLoadBegan
      this.#loadProblem = isStale ? SHARE_SUCCESS : result
      this.#timer = env.timers.after(backoffMs(LOAD_BACKOFF, this.#loadFailures), () => {
        this.#isLoading = false
        if (this.#waiters.size > 0) this.load()
        else this.#closeIfUnused()
      })
    })
  }

  #activate(state: ShareStateReport): void {
    assert(this.#loaded === undefined, 'a share partition is loaded twice')
    const { env, client, deadLetters: topics } = this.#context
    const { id, leaderEpoch, source } = this
    const epochs = { leaderEpoch, stateEpoch: state.stateEpoch }
    const window = new DeliveryWindow(state, rulesOf(this.#configs), this.#now())
    const writer = new ShareStateWriter({
      timers: env.timers,
      takeUpdate: () => window.takeUpdate(),
      write: async (update) =>
        (await client.send(newStateCommand(StateCommandKind.WRITE, id, { ...epochs, ...update }))).errorCode,
      onWritten: (errorCode) => this.#onWritten(errorCode),
    })
    const deadLetters = new DeadLetterWriter({
      env,
      id,
      source,
      window,
      topics,
      configs: () => this.#configs,
      flush: () => writer.flush(),
      onArchived: () => this.#afterChange(),
    })
    this.#loaded = { window, writer, deadLetters, reader: this.#newReader() }
    this.#verifiedMs = env.clock.monotonicMs()
    this.#afterChange()
  }

  #newReader(): ShareReader {
    const { env, cache } = this.#context
    const readCommitted = isReadCommitted(this.#configs)
    return new ShareReader({
      timers: env.timers,
      source: this.source,
      cache,
      readCommitted,
      onReady: () => this.#wake(),
    })
  }

  #onWritten(errorCode: ErrorCode): void {
    if (errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE) return
    if (errorCode !== ErrorCode.NONE) return this.close()
    this.#verifiedMs = this.#context.env.clock.monotonicMs()
    this.#closeIfUnused()
  }

  /** Runs after any change that may have made records available for delivery or moved them to ARCHIVING. */
  #afterChange(): void {
    if (this.#closed) return
    this.#scheduleFlushAndTimer()
    this.#loaded?.deadLetters.start()
    if (this.#waiters.size > 0) this.wakeSoon()
    this.#closeIfUnused()
  }

  /** Schedules the write of pending changes, and arms the timer for the next deadline. */
  #scheduleFlushAndTimer(): void {
    if (this.#loaded === undefined) return
    const { window, writer } = this.#loaded
    if (window.isChanged) writer.flushLater()
    if (window.nextDueMs >= this.#timerDueMs) return
    const { clock, timers } = this.#context.env
    this.#timer?.cancel()
    this.#timerDueMs = window.nextDueMs
    this.#timer = timers.after(Math.max(1, Math.ceil(window.nextDueMs - clock.monotonicMs())), () => {
      this.#timerDueMs = Infinity
      window.tick(this.#now())
      this.#afterChange()
    })
  }

  #closeIfUnused(): void {
    if (this.#sessions > 0) return
    const loaded = this.#loaded
    if (loaded === undefined || (loaded.writer.isIdle && loaded.deadLetters.isIdle)) this.close()
  }

  #wake(): void {
    if (!this.isOpen) return this.close()
    for (const waiter of [...this.#waiters]) {
      if (!this.hasAvailable()) return
      waiter.wake()
    }
  }
}

function skipOffsetsWithoutRecords(window: DeliveryWindow, batch: CachedBatch): void {
  let next = batch.firstOffset
  for (const { firstOffset, lastOffset } of batch.spans) {
    if (firstOffset > next) window.skip({ firstOffset: next, lastOffset: firstOffset - 1 })
    next = lastOffset + 1
  }
  if (next <= batch.lastOffset) window.skip({ firstOffset: next, lastOffset: batch.lastOffset })
}

function acknowledgementOutcome(errorCode: ErrorCode): ShareErrorStatus {
  if (errorCode === ErrorCode.NONE) return SHARE_SUCCESS
  if (errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE) {
    const errorMessage = 'The share coordinator did not confirm the acknowledgement in time. It may still take effect.'
    return { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage }
  }
  const errorMessage = "The partition has a new leader, or the group's offsets were reset or deleted."
  return { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, errorMessage }
}

function isReadCommitted(configs: GroupConfigs): boolean {
  return configs['share.isolation.level'] === 'read_committed'
}

function rulesOf(configs: GroupConfigs): ShareDeliveryConfig {
  return {
    lockMs: configs['share.record.lock.duration.ms'],
    deliveryLimit: configs['share.delivery.count.limit'],
    locksMax: configs['share.partition.max.record.locks'],
    mayRenew: configs['share.renew.acknowledge.enable'],
    hasDeadLetterTopic: configs['errors.deadletterqueue.topic.name'] !== '',
    backoffMs: configs['chronik.share.retry.backoff.ms'],
    backoffMaxMs: configs['chronik.share.retry.backoff.max.ms'],
  }
}
