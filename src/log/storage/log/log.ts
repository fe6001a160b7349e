// One log as its users see it: the accepted state, which changes immediately, and the queue of changes that the
// committer writes to the journal. The journaled state (`state`, see log-state.ts) lags behind it, and `durableState`
// lags further.
//
// Invariant: accepted state = journaled state + direct writes (`files`) + `queue`, applied in order.
//
// `StoredLog` in `store.ts` documents the public methods.

import { assert } from '#foundation/base/assert.ts'
import {
  asOffset,
  type LeaderEpoch,
  type LocalLogStartOffset,
  type LogId,
  type Offset,
} from '#foundation/base/brand.ts'
import { epochStartOf, NO_EPOCH, type EpochTable } from '#foundation/base/epoch-table.ts'
import { type Position } from '#foundation/base/position.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import { type BatchSummary } from '#foundation/records/batch-header.ts'
import { LogStartOffsets } from './start-offsets.ts'
import { sharesSegment, splitBatches } from './append-parts.ts'
import { copyEpochs, type JournaledLogState } from '../journal/log-state.ts'
import { JournalOrderChecker } from '../journal/journal-order.ts'
import { SegmentFileWorkState } from '../segments/file-work.ts'
import type { QueuedOp, SegmentReplacement } from './log-op.ts'
import { LogQueue } from './log-queue.ts'
import { checkContiguous, checkTruncation, checkSnapshotInstall } from './log-checks.ts'
import { DurableState } from './durable-state.ts'
import { LogLifecycle } from './log-lifecycle.ts'
import { LogDamage } from '../recovery/log-damage.ts'
import { previousLogPosition } from './previous-position.ts'
import type { LogStoreCallbacks } from './log-store-callbacks.ts'
import type { LogReadPath } from './log-reads.ts'
import { priorityOfAppend } from '../directory/space.ts'
import type { LogTail } from '../cache/log-tail.ts'
import type {
  AppendOptions,
  DamagedRange,
  LogPriority,
  StoredHardState,
  LogInstallState,
  LogConfig,
  ReadRequest,
  SegmentInfo,
  SegmentRange,
  SegmentRewriter,
  LogReadResult,
  StoredLog,
} from '../store.ts'
import { UnreadableError } from '../store.ts'
import type { TxnIndexFiles } from '../indexes/txnindex-files.ts'
import type { CleanerFiles, LogSnapshotStore } from '../derived-state.ts'

export class Log implements StoredLog {
  readonly state: JournaledLogState
  /** Absolute path of the log's folder. */
  readonly path: string
  readonly priority: LogPriority
  readonly tail: LogTail
  readonly queue = new LogQueue()
  readonly order: JournalOrderChecker = new JournalOrderChecker(this)
  readonly files = new SegmentFileWorkState()
  readonly lifecycle: LogLifecycle
  readonly durableState: DurableState
  readonly damages: LogDamage
  readonly snapshots: LogSnapshotStore
  readonly txnIndex: TxnIndexFiles
  readonly #host: LogStoreCallbacks
  readonly #reads: LogReadPath
  #config: LogConfig
  #end: Position
  #epochs: EpochTable
  readonly #starts: LogStartOffsets
  #hardState: StoredHardState
  #truncations = 0

  constructor(
    state: JournaledLogState,
    deps: {
      readonly host: LogStoreCallbacks
      readonly path: string
      readonly priority: LogPriority
      readonly tail: LogTail
      readonly reads: LogReadPath
      readonly snapshots: (log: StoredLog, path: string) => LogSnapshotStore
      readonly txnIndex: TxnIndexFiles
      readonly created: boolean
    },
  ) {
    this.state = state
    this.path = deps.path
    this.priority = deps.priority
    this.tail = deps.tail
    this.#host = deps.host
    this.#reads = deps.reads
    this.#config = state.config
    this.#end = state.end
    this.durableState = new DurableState(state.end, state.hardState)
    this.#epochs = copyEpochs(state.epochs)
    this.#starts = new LogStartOffsets(state)
    this.#hardState = state.hardState
    this.lifecycle = new LogLifecycle(state.id, deps.created)
    this.damages = new LogDamage(this.#starts)
    this.snapshots = deps.snapshots(this, deps.path)
    this.txnIndex = deps.txnIndex
  }

  get id(): LogId {
    return this.state.id
  }

  get incarnation(): number {
    return this.state.incarnation
  }

  get descriptor(): Uint8Array {
    return this.state.descriptor
  }

  get logStart(): Offset {
    return this.#starts.logStart
  }

  get localStart(): LocalLogStartOffset {
    return this.#starts.localStart
  }

  get end(): Position {
    return this.#end
  }

  get durable(): Position {
    return this.durableState.position
  }

  get epochs(): EpochTable {
    return this.#epochs
  }

  get memoryStart(): Offset {
    return this.tail.start ?? this.#end.offset
  }

  get hardState(): StoredHardState {
    return this.#hardState
  }

  get durableHardState(): StoredHardState {
    return this.durableState.hardState
  }

  get config(): LogConfig {
    return this.#config
  }

  get bytes(): number {
    return this.#reads.bytes(this)
  }

  configure(config: LogConfig): void {
    const { segmentMs } = this.#config
    this.#config = config
    this.state.config = config
    if (config.segmentMs !== segmentMs) this.#host.segmentMsChanged(this)
  }

  saveHardState(state: StoredHardState): void {
    this.lifecycle.checkOpen()
    this.#hardState = state
    this.queue.putHardState(this.#hardState)
    this.#host.wake(this)
  }

  startEpoch(epoch: LeaderEpoch, voters?: VoterSet): void {
    this.lifecycle.checkOpen()
    assert(epoch > this.#epochs.last, () => `epoch ${epoch} after ${this.#epochs.last}`)
    const entry = epochStartOf({ epoch, start: this.#end.offset, voters })
    this.#epochs.add(entry)
    this.#end = { epoch, offset: entry.start }
    this.#push({ kind: 'epoch-start', ordinal: this.order.accept(), entry, after: this.#end, isTruncation: false })
  }

  append(
    batches: Uint8Array,
    summary: readonly BatchSummary[],
    { checked = false, replicated = false }: AppendOptions = {},
  ): void {
    this.lifecycle.checkOpen()
    checkContiguous(this, batches, summary)
    const priority = priorityOfAppend(this.priority, batches)
    this.#host.admit(batches.length, priority, replicated ? 'replicated' : 'new')
    const { segmentBytes } = this.#config
    if (summary.length === 1 || batches.length <= segmentBytes) return this.#appendPiece(batches, summary, checked)
    for (const part of splitBatches(batches, summary, segmentBytes)) {
      this.#appendPiece(part.bytes, part.batches, checked)
    }
  }

  #appendPiece(batches: Uint8Array, summary: readonly BatchSummary[], checked: boolean): void {
    const { last } = this.queue
    const mayMerge = summary.length === 1 && last?.kind === 'append' && last.checked === checked
    if (
      mayMerge &&
      sharesSegment(last.piece, summary[0]!, this.#config) &&
      this.tail.merge(last.piece, batches, summary[0]!)
    ) {
      this.#end = last.after = { epoch: this.#end.epoch, offset: last.piece.end }
      this.#host.queued(batches.length)
      return this.#host.wake(this)
    }
    const piece = this.tail.append(batches, summary)
    this.#end = { epoch: this.#end.epoch, offset: piece.end }
    this.#host.queued(piece.bytes)
    this.#push({ kind: 'append', ordinal: this.order.accept(), piece, checked, after: this.#end, isTruncation: false })
  }

  truncate(to: Position): void {
    this.lifecycle.checkOpen()
    checkTruncation(this, to)
    this.#epochs.truncate(to)
    const after = { epoch: this.#epochs.last, offset: to.offset }
    this.#end = after
    this.#truncations++
    this.tail.truncate(to.offset)
    this.damages.truncate(to.offset)
    this.durableState.truncate(previousLogPosition(this.#epochs, after))
    this.#push({ kind: 'truncate', ordinal: this.order.accept(), to, keptBytes: undefined, after, isTruncation: true })
  }

  install(to: LogInstallState): void {
    this.lifecycle.checkOpen()
    checkSnapshotInstall(to)
    this.damages.clear()
    const { logStart, begin = logStart, epochs } = to
    this.#epochs.truncate({ epoch: NO_EPOCH, offset: logStart })
    for (const entry of epochs) this.#epochs.add(entry)
    this.#starts.reset(logStart, begin)
    this.#end = { epoch: this.#epochs.last, offset: begin }
    this.#truncations++
    this.tail.clear()
    this.durableState.truncate({ epoch: NO_EPOCH, offset: asOffset(0) })
    const discarded = this.txnIndex.discard()
    if (this.txnIndex.isDiscarding) void discarded.then(() => this.#host.wake(this))
    this.#push({ kind: 'install', ordinal: this.order.accept(), to, after: this.#end, isTruncation: true })
  }

  advanceLogStart(offset: Offset): void {
    this.lifecycle.checkOpen()
    assert(offset <= this.#end.offset, () => `log start ${offset} above the end ${this.#end.offset}`)
    if (offset <= this.logStart) return
    this.#starts.advance(offset)
    this.#epochs.advanceLogStart(offset)
    this.#push({ kind: 'log-start', ordinal: this.order.accept(), offset, after: this.#end, isTruncation: false })
  }

  release(to: Offset): void {
    this.lifecycle.checkOpen()
    assert(to <= this.#end.offset, () => `release up to ${to}, above the end ${this.#end.offset}`)
    if (to <= this.localStart) return
    this.#starts.release(to)
    this.#push({ kind: 'release', ordinal: this.order.accept(), offset: to, after: this.#end, isTruncation: false })
  }

  get damage(): DamagedRange | undefined {
    const first = this.damages.first
    return first === undefined ? undefined : { from: first.from, to: first.to }
  }

  get damagedRanges(): readonly DamagedRange[] {
    return this.damages.live.map(({ from, to }) => ({ from, to })).sort((a, b) => a.from - b.from)
  }

  get damagedTo(): Offset {
    return asOffset(this.damages.live.reduce((highest, { to }) => Math.max(highest, to), 0))
  }

  get isUnreadable(): boolean {
    return this.damages.unreadable.length > 0
  }

  async reread(): Promise<void> {
    await this.#reads.reread(this)
    this.#host.damageChanged(this)
  }

  verify(): Promise<boolean> {
    return this.#reads.verify(this)
  }

  onDamage(listener: (damage: DamagedRange) => void): void {
    this.damages.onDamage(listener)
  }

  async repair(batches: Uint8Array, summary: readonly BatchSummary[]): Promise<Offset> {
    this.lifecycle.checkOpen()
    try {
      return await this.#host.repair(this, batches, summary)
    } catch (error) {
      // The repair copies the rest of the segment, which may have failed since the damage was found.
      const damage = error instanceof UnreadableError ? this.damages.at(summary[0]!.baseOffset) : undefined
      if (damage !== undefined) await this.#reads.rescan(this, damage)
      throw error
    }
  }

  get tombstonesRemovedBelow(): Offset {
    return this.state.tombstonesRemovedBelow
  }

  get cleanerFiles(): CleanerFiles {
    return this.#host.cleanerFiles(this)
  }

  async rewriteSegments(range: SegmentRange): Promise<SegmentRewriter | undefined> {
    this.lifecycle.checkOpen()
    return this.#host.rewrite(this, range)
  }

  /** Resolves to true once the new file is in place, or to false if the replacement was rejected. */
  replaceSegments(replacement: SegmentReplacement): Promise<boolean> {
    if (this.lifecycle.isClosed) return Promise.resolve(false)
    return new Promise((done) => this.#push({ kind: 'replace', ordinal: this.order.accept(), ...replacement, done }))
  }

  onDurable(listener: (durable: Position) => void): void {
    this.durableState.listen(listener)
  }

  read(request: ReadRequest): LogReadResult | Promise<LogReadResult> {
    this.lifecycle.checkOpen()
    return this.#reads.read(this, request)
  }

  async seekTimestamp(timestampMs: number, below: Offset): Promise<Offset | undefined> {
    this.lifecycle.checkOpen()
    return this.#reads.seekTimestamp(this, timestampMs, below)
  }

  segments(): readonly SegmentInfo[] {
    return this.#reads.segments(this)
  }

  roll(): void {
    this.#host.roll(this)
  }

  /**
   * A counter that increases with every truncation, snapshot install and segment replacement. A read restarts if the
   * counter changes while it runs.
   */
  get truncations(): number {
    return this.#truncations
  }

  restartReads(): void {
    this.#truncations++
  }

  /** `predecessor` is the previous incarnation of this id, if its drop is not durable yet. */
  enqueueCreate(predecessor: Log | undefined, tombstone: StoredHardState | undefined): void {
    predecessor?.lifecycle.onDropJournaled(() => this.#host.wake(this))
    const isFree = (): boolean => predecessor === undefined || predecessor.lifecycle.isDropJournaled
    this.#push({ kind: 'create', ordinal: this.order.accept(), isFree, hasTombstone: tombstone !== undefined })
    if (tombstone !== undefined) this.saveHardState(tombstone)
  }

  /**
   * Queues the log's drop. Other queued changes, except the creation, are discarded, because on a full disk they could
   * block the drop forever. Pending `settled` calls resolve after the drop.
   */
  enqueueDrop(tombstone: StoredHardState | undefined): void {
    this.lifecycle.dropAccepted()
    this.tail.clear()
    const waiting = this.queue.takeAll()
    for (const op of waiting) {
      if (op.kind === 'append') this.#host.queued(-op.piece.bytes)
      if (op.kind === 'replace') op.done(false)
      if (op.kind === 'create') this.queue.push(op)
    }
    this.#push({ kind: 'drop', ordinal: this.order.accept(), tombstone })
    for (const op of waiting) if (op.kind === 'marker') this.queue.push({ ...op, ordinal: this.order.accept() })
  }

  settled(): Promise<void> {
    if (!this.unsettled) return Promise.resolve()
    return new Promise((reached) => this.#push({ kind: 'marker', ordinal: this.order.accept(), reached }))
  }

  /** Whether anything accepted is not durable yet. */
  get unsettled(): boolean {
    const { queue, files } = this
    const isQueued = queue.first !== undefined || queue.hardState !== undefined
    return isQueued || this.durableState.isCommitting || files.isDirect || files.written !== undefined
  }

  /**
   * The offset below which the segment files match the log's current contents. Queued truncations and installs lower
   * it.
   */
  get cleanBelow(): Offset {
    let below = this.state.fileEnd
    for (const op of this.queue) {
      if (op.kind === 'install') return asOffset(0)
      if (op.kind === 'truncate' && op.to.offset < below) below = op.to.offset
    }
    return below
  }

  #push(op: QueuedOp): void {
    this.queue.push(op)
    this.#host.wake(this)
  }
}
