// One share partition on the leader of its partition, for one leader epoch. It connects the state machine
// (`delivery-window.ts`) with the log, the share coordinator, the companion topics and time, and wakes waiting fetches
// in the order of their arrival.
//
// Unlike in Kafka, locks survive an orderly leader change: `close` stores them, and the next leader inherits them.

import { assert } from '#foundation/base/assert.ts'
import type { TopicLimits } from '#foundation/base/config/topic/limit-configs.ts'
import type { ShareConfigs } from '#foundation/base/config/topic/queue-configs.ts'
import type { RateLimit } from '#foundation/base/features/queue-limits.ts'
import type { JobProgress } from '#foundation/base/features/unique-job-terms.ts'
import { type Timer, TIMER_MS_MAX } from '#foundation/env/env.ts'
import { backoffMs } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { LimitGate } from '../limits/limit-gate.ts'
import {
  SHARE_NOT_LEADER,
  SHARE_SUCCESS,
  type ShareErrorStatus,
  type SharePartitionId,
  type ShareSourceReplica,
} from '../ports.ts'
import { DeliveryState, type HandedOverLock } from '../state/share-state.ts'
import { newStateCommand, StateCommandKind } from '../state/state-commands.ts'
import { type Acknowledgement, acknowledgementOutcome, NO_LOCKS_HELD } from './acknowledgements.ts'
import { DeliverableRecords } from './deliverable-records.ts'
import { deliveryRulesOf, isReadCommittedGroup, type ShareDeliveryConfig } from './delivery-rules.ts'
import { DeliveryWindow } from './delivery-window.ts'
import { EndingWriters } from './ending-writers.ts'
import type { KeyOrder } from './key-order.ts'
import { firstStartedJobs, hasDelivered, progressAt } from './listed-jobs.ts'
import { LOAD_BACKOFF, type LoadedShareState, loadShareState, MISSING_SHARE_STATE_ERROR } from './load-state.ts'
import { locksToHandOver, type MonotonicAndWallTime } from './restore-delivery-window.ts'
import { ShareStateWriter, VERIFY_INTERVAL_MS } from './state-writer.ts'
import type { SharePartitionContext, WaitingShareFetch, Loaded } from './share-partition-types.ts'

export class SharePartition {
  readonly id: SharePartitionId
  readonly source: ShareSourceReplica
  readonly leaderEpoch: number
  readonly #context: SharePartitionContext
  readonly #stopWatching: () => void
  /** Waiting fetches, in arrival order. */
  readonly #waiters = new Set<WaitingShareFetch>()
  #loaded: Loaded | undefined
  #limits: TopicLimits | undefined
  /** Undefined until a limit applies. */
  #gate: LimitGate | undefined
  /** The latest load attempt. It is cleared when the back-off after a failure has ended. */
  #loading: Promise<void> | undefined
  #mayChooseStartOffset = false
  /** What `close` stores for the next leader, and the outcome of that write. */
  #lastLocks: readonly HandedOverLock[] = []
  #lastWrite: Promise<ErrorCode> | undefined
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
    const errorCode = this.#loaded?.records.errorCode
    return errorCode === undefined ? this.#loadProblem : { errorCode, errorMessage: null }
  }

  get acquiredCount(): number {
    return this.#loaded?.window.countIn(DeliveryState.ACQUIRED) ?? 0
  }

  /** -1 until the state is loaded. */
  get retryingCount(): number {
    return this.#loaded?.window.retryingCount ?? -1
  }

  get hasDueRetries(): boolean {
    return this.#loaded?.window.hasDueRetries(this.#context.env.clock.monotonicMs()) === true
  }

  get isFullOfRetries(): boolean {
    return this.#loaded?.window.isFullOfRetries === true
  }

  /** The memory of the records that wait for a retry, an earlier record with their key, or a better priority. */
  get waitingBytes(): number {
    const window = this.#loaded?.window
    return window === undefined ? 0 : window.waiting.bytes + (window.order ?? window.priorities).bytes
  }

  /** Undefined unless the share partition is loaded and open. */
  get records(): DeliverableRecords | undefined {
    return this.isOpen ? this.#loaded?.records : undefined
  }

  get limits(): TopicLimits | undefined {
    return this.#limits
  }

  get lockMs(): number {
    return this.#configs['share.record.lock.duration.ms']
  }

  get gate(): LimitGate | undefined {
    return this.#gate
  }

  /** The gate whose permits a consumer with this limiter needs, if a limit applies. The state must be loaded. */
  gateFor(limiter?: RateLimit): LimitGate | undefined {
    return limiter === undefined && this.#limits === undefined ? undefined : this.openGate()
  }

  openGate(): LimitGate {
    assert(this.isLoaded && !this.#closed, 'a gate opens without knowing the locks')
    return (this.#gate ??= this.#context.gates.open(this.id, this.leaderEpoch, this))
  }

  jobs(isActive: boolean, limit: number) {
    const state = isActive ? 'active' : 'retrying'
    return this.#loaded ? firstStartedJobs(this.#loaded.window, state, limit, this.#now()) : []
  }

  /** The state must be loaded. */
  inspect<T>(read: (window: DeliveryWindow, now: MonotonicAndWallTime) => T): T {
    return read(this.#loaded!.window, this.#now())
  }

  /** The state must be loaded. */
  progressAt(offset: number): JobProgress {
    return progressAt(this.#loaded!.window, offset)
  }

  /** False also while the state is not loaded. */
  hasDelivered(offset: number): boolean {
    return this.#loaded !== undefined && hasDelivered(this.#loaded.window, offset)
  }

  get deadLetterError(): string | null {
    return this.#loaded?.endings.error ?? null
  }

  hasLocksOf(memberId: string): boolean {
    return this.isOpen && this.#loaded?.window.hasLocksOf(memberId) === true
  }

  isHeldBy(memberId: string, offset: number): boolean {
    return this.#loaded?.window.isHeldBy(memberId, offset) === true
  }

  /**
   * If the group has no start offset here yet, it will be the log start offset, whatever `share.auto.offset.reset`
   * says.
   */
  startAtEarliestIfNew(): void {
    this.#startsAtEarliest = true
  }

  /** Lets the next load choose the group's start offset, if it has none here yet. */
  allowStartOffset(): void {
    this.#mayChooseStartOffset = true
  }

  /**
   * Registers a session. The share partition stays in memory until every session has called `detach`, and no lock is
   * left.
   */
  attach(): void {
    assert(!this.#closed, 'a session attaches to a closed share partition')
    this.#sessions++
    // The state may have been initialized since it was found missing: a consumer that uses HTTP asks for a new
    // partition before it is assigned.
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
    this.allowStartOffset()
    const loaded = this.#loaded
    if (loaded === undefined) return this.load()
    const nowMs = this.#context.env.clock.monotonicMs()
    if (nowMs - this.#verifiedMs < VERIFY_INTERVAL_MS) return
    this.#verifiedMs = nowMs
    void loaded.writer.flush()
  }

  removeWaiter(waiter: WaitingShareFetch): void {
    this.#waiters.delete(waiter)
    this.#gate?.withdraw(waiter)
  }

  /** Offers the available records to the waiters. */
  wakeSoon(): void {
    if (this.#closed) return
    this.#wakeTimer ??= this.#context.env.timers.soon(() => {
      this.#wakeTimer = undefined
      this.#loaded?.records.beginTurn()
      this.#wake()
    })
  }

  /** Resolves with true once the coordinator has confirmed that the state in memory is current. */
  async verify(): Promise<boolean> {
    return (await this.#loaded?.writer.flush()) === ErrorCode.NONE
  }

  /** Whether the log has offsets that may be acquired. */
  hasAvailable(): boolean {
    return this.records?.first() !== undefined
  }

  /** Frees a member's inherited locks. A job queue keeps them, because Java's consumer fetches while jobs run. */
  dropInherited(memberId: string): void {
    if (!this.isOpen || this.#loaded?.inheritors.delete(memberId) !== true || this.#loaded.window.rules.isQueue) return
    this.#loaded.window.dropInherited(memberId)
    this.#afterChange()
  }

  /**
   * Calls `use` once the state is loaded, and synchronously if it already is. Returns an error instead if one attempt
   * does not load it.
   */
  async withState(use: () => ShareErrorStatus | Promise<ShareErrorStatus>): Promise<ShareErrorStatus> {
    if (this.isLoaded) return use()
    this.#sessions++
    this.load()
    await this.#loading
    const refusal = this.#loadProblem === MISSING_SHARE_STATE_ERROR ? NO_LOCKS_HELD : SHARE_NOT_LEADER
    const outcome = this.isLoaded && this.isOpen ? use() : refusal
    this.#sessions--
    this.#closeIfUnused()
    return outcome
  }

  /** Keeps the share partition in memory until `work` has ended. */
  hold<T>(work: Promise<T>): Promise<T> {
    this.#sessions++
    return work.finally(() => --this.#sessions === 0 && this.#closeIfUnused())
  }

  /** See `DeliveryWindow.undoAcquire`. */
  undoAcquire(memberId: string, fromOffset: number): void {
    this.#loaded?.window.undoAcquire(memberId, fromOffset)
    this.#afterChange()
  }

  /** Applies the acknowledgements immediately, so that other consumers can proceed. Resolves once they are durable. */
  async acknowledge(memberId: string, acknowledgements: readonly Acknowledgement[]): Promise<ShareErrorStatus> {
    return this.#apply(memberId, acknowledgements) ?? this.change(() => undefined)
  }

  /** Resolves once the change and all earlier ones are durable. The state must be loaded. */
  async change(apply: (window: DeliveryWindow) => void): Promise<ShareErrorStatus> {
    apply(this.#loaded!.window)
    const flushed = this.#loaded!.writer.flush()
    this.#afterChange()
    return acknowledgementOutcome(await flushed)
  }

  /**
   * Returns an error if the acknowledgements are refused. Otherwise they are applied and written soon, but have not
   * succeeded yet.
   */
  deferAcknowledgements(memberId: string, acknowledgements: readonly Acknowledgement[]): ShareErrorStatus | undefined {
    const refusal = this.#apply(memberId, acknowledgements)
    if (refusal === undefined) this.#afterChange()
    return refusal
  }

  /** Succeeds once all acknowledgements that this object has applied are durable. */
  async commitAcknowledgements(): Promise<ShareErrorStatus> {
    const flushed = await (this.#closed ? this.#lastWrite : this.#loaded?.writer.flush())
    return acknowledgementOutcome(flushed ?? ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  onConfigsChanged(): void {
    const loaded = this.#loaded
    if (loaded === undefined || this.#closed) return
    const { order } = loaded.window
    loaded.window.changeRules(this.#rules, this.#now())
    this.#limits = this.#configs.limits
    ;(this.#gate ?? this.gateFor())?.reportSoon()
    const isIsolationChanged = loaded.records.readCommitted !== isReadCommittedGroup(this.#configs)
    if (isIsolationChanged) loaded.window.restartOrder()
    if (isIsolationChanged || loaded.window.order !== order) {
      loaded.records.close()
      loaded.records = this.#newRecords(loaded.window)
    }
    this.#afterChange()
  }

  /** Closes the share partition, and stores its locks for the next leader (decision 0134). */
  close(): void {
    if (this.#closed) return
    this.#closed = true
    this.#stopWatching()
    this.#wakeTimer?.cancel()
    this.#timer?.cancel()
    if (this.#loaded !== undefined) {
      const { window, records, endings, writer } = this.#loaded
      records.close()
      endings.close()
      this.#lastLocks = locksToHandOver(window.ranges, this.leaderEpoch)
      if (this.#lastLocks.length > 0 || window.isChanged) writer.flushLater()
      this.#lastWrite = writer.stop()
    }
    const lastReport = this.#gate?.close()
    this.#context.onClosed(this, lastReport ? Promise.all([this.#lastWrite, lastReport]) : this.#lastWrite)
    for (const waiter of [...this.#waiters]) waiter.wake()
  }

  get #configs(): ShareConfigs {
    return this.#context.cluster.shareConfigs(this.id)
  }

  get #rules(): ShareDeliveryConfig {
    return deliveryRulesOf(this.#configs)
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

  /** Loads the state, unless it is already loaded or loading, and then writes any pending dead letters. */
  load(): void {
    if (this.#loading !== undefined || this.#closed) return
    this.#hasAttachedSinceLoadBegan = false
    const { env, client, awaitHandOver } = this.#context
    const { id, leaderEpoch, source } = this
    const startConfigs = (): ShareConfigs | undefined =>
      this.#mayChooseStartOffset
        ? { ...this.#configs, ...(this.#startsAtEarliest && { 'share.auto.offset.reset': 'earliest' }) }
        : undefined
    const load = { id, leaderEpoch, source, client, startConfigs, awaitHandOver, nowMs: env.clock.nowMs() }
    this.#loading = loadShareState(load).then((result) => {
      if (this.#closed) return
      if ('stateEpoch' in result) return this.#activate(result)
      const isStillMissing = result === MISSING_SHARE_STATE_ERROR && this.#loadProblem === MISSING_SHARE_STATE_ERROR
      this.#loadFailures = isStillMissing ? this.#loadFailures + 1 : 1
      const isStale = result === MISSING_SHARE_STATE_ERROR && this.#hasAttachedSinceLoadBegan
      this.#loadProblem = isStale ? SHARE_SUCCESS : result
      this.#timer = env.timers.after(backoffMs(LOAD_BACKOFF, this.#loadFailures), () => {
        this.#loading = undefined
        if (this.#waiters.size > 0) this.load()
        else this.#closeIfUnused()
      })
    })
  }

  #activate(state: LoadedShareState): void {
    assert(this.#loaded === undefined, 'a share partition is loaded twice')
    const { env, client } = this.#context
    const { id, leaderEpoch, source } = this
    const epochs = { leaderEpoch, stateEpoch: state.stateEpoch }
    const window = new DeliveryWindow(state, this.#rules, this.#now())
    const writer = new ShareStateWriter({
      timers: env.timers,
      takeUpdate: () => window.takeUpdate(),
      write: async (update) => {
        const fields = { ...epochs, ...update, cancelled: update.cancelled ?? null, locks: this.#lastLocks }
        return (await client.send(newStateCommand(StateCommandKind.WRITE, id, fields))).errorCode
      },
      onWriteBegun: () => window.order && this.#freeKeysLater(window.order),
      onWritten: (errorCode) => this.#onWritten(errorCode),
    })
    const endings = new EndingWriters(this.#context, {
      id,
      source,
      window,
      configs: () => this.#configs,
      flush: () => writer.flush(),
      onWritten: () => this.#afterChange(),
    })
    const inheritors = new Set(state.locks.map(({ memberId }) => memberId))
    this.#loaded = { window, writer, endings, inheritors, records: this.#newRecords(window) }
    this.#verifiedMs = env.clock.monotonicMs()
    this.#limits = this.#configs.limits
    this.gateFor()
    // Any write removes the stored locks. Otherwise every later load would inherit them again.
    if (inheritors.size > 0) writer.flushLater()
    this.#afterChange()
    // Wake all fetches, because one may belong to a member that has to drop its inherited locks.
    if (inheritors.size > 0) for (const waiter of [...this.#waiters]) waiter.wake()
  }

  #newRecords(window: DeliveryWindow): DeliverableRecords {
    return new DeliverableRecords({
      ...this.#context,
      id: this.id,
      source: this.source,
      window,
      readCommitted: isReadCommittedGroup(this.#configs),
      onReady: () => this.#wake(),
      onYielded: () => this.wakeSoon(),
      onChanged: () => this.#scheduleFlushAndTimer(),
    })
  }

  #freeKeysLater(order: KeyOrder): () => void {
    const write = order.onWriteBegun()
    return () => {
      order.onDurable(write)
      this.#afterChange()
    }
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
    this.#loaded?.endings.start()
    this.#gate?.onLocksChanged()
    if (this.#waiters.size > 0) this.wakeSoon()
    this.#closeIfUnused()
  }

  /** Schedules the write of pending changes, and arms the timer for the next deadline. */
  #scheduleFlushAndTimer(): void {
    if (this.#loaded === undefined) return
    const { window, writer } = this.#loaded
    if (window.order?.needsWrite === true) void writer.flush()
    else if (window.isChanged) writer.flushLater()
    if (window.nextDueMs >= this.#timerDueMs) return
    const { clock, timers } = this.#context.env
    this.#timer?.cancel()
    this.#timerDueMs = window.nextDueMs
    const delayMs = Math.max(1, Math.ceil(window.nextDueMs - clock.monotonicMs()))
    this.#timer = timers.after(Math.min(delayMs, TIMER_MS_MAX), () => {
      this.#timerDueMs = Infinity
      window.tick(this.#now())
      this.#afterChange()
    })
  }

  #closeIfUnused(): void {
    if (this.#sessions > 0 || this.acquiredCount > 0) return
    const loaded = this.#loaded
    if (loaded === undefined || (loaded.writer.isIdle && loaded.endings.isIdle)) this.close()
  }

  #wake(): void {
    if (!this.isOpen) return this.close()
    for (const waiter of [...this.#waiters]) {
      if (!this.hasAvailable()) return
      waiter.wake()
    }
  }
}
