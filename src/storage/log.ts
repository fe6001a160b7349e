// One log as its users see it: the accepted state, which moves at once, and the queue of changes that the committer takes
// into the journal. The journaled state is beside it (`state`, see log-state.ts) and lags behind.
//
// Invariants:
// - accepted state = journaled state + `extents` in flight + `queue`, applied in order;
// - while `filesBusy`, a task owns the log's files, and no truncation, log start, release or drop is journaled;
// - while `direct`, the appends of the queue's front are being written to a segment, and nothing later is journaled.

import { assert } from '../base/assert.ts'
import {
  asOffset,
  type LeaderEpoch,
  type LocalStart,
  type LogId,
  type Offset,
} from '../base/brand.ts'
import { epochStartOf, NO_EPOCH, type EpochTable } from '../base/epoch-table.ts'
import { Level } from '../base/format-level.ts'
import { type Position } from '../base/position.ts'
import type { VoterSet } from '../base/voter-set.ts'
import { type BatchSummary } from '../records/batch-header.ts'
import { AcceptedStarts } from './accepted-starts.ts'
import { splitBatches } from './append-parts.ts'
import { copyEpochs, type LogState, type SegmentState } from './log-state.ts'
import type { Cleanup, QueuedOp, Mark, Replacement } from './log-op.ts'
import type { SegmentDamage } from './find-damage.ts'
import { checkContiguous, checkCut, checkInstall } from './log-checks.ts'
import { DurableEnd } from './durable-end.ts'
import { LogDamage } from './log-damage.ts'
import { positionBelow } from './position-below.ts'
import { hasVoters } from './raft-fields.ts'
import type { LogOwner } from './log-owner.ts'
import type { LogReads } from './log-reads.ts'
import { crcOfBatches, type Extent, type WritablePiece } from './segment-writer.ts'
import { priorityOfAppend } from './space.ts'
import type { LogTail } from './log-tail.ts'
import {
  StoreError,
  type AppendOptions,
  type Damage,
  type LogPriority,
  type StoredHardState,
  type StoredInstall,
  type LogConfig,
  type ReadRequest,
  type SegmentInfo,
  type SegmentRange,
  type SegmentRewriter,
  type Snapshots,
  type StoredBytes,
  type StoredLog,
} from './store.ts'
import type { TxnIndexFiles } from './txnindex-files.ts'

export class Log implements StoredLog {
  readonly state: LogState
  /** Absolute path of the log's folder. */
  readonly path: string
  readonly priority: LogPriority
  readonly tail: LogTail
  readonly snapshots: Snapshots
  readonly txnIndex: TxnIndexFiles
  readonly #host: LogOwner
  readonly #reads: LogReads
  #config: LogConfig
  #end: Position
  #epochs: EpochTable
  readonly #starts: AcceptedStarts
  #hardState: StoredHardState
  #durableHardState: StoredHardState
  #closed: string | undefined
  #revision = 0
  readonly durableEnd: DurableEnd

  /** Accepted, not journaled. */
  readonly queue: QueuedOp[] = []
  pendingHardState: StoredHardState | undefined
  /** Segment writes that are done and synced, to be journaled next, and the marks of the appends among them. */
  extents: Extent[] = []
  extentMarks: Mark[] = []
  direct = false
  filesBusy = false
  /** The file position of the truncation at the queue's front is being looked up. */
  resolving = false
  /** Files may be written once the journal is durable up to here: a truncation or log start before it must hold. */
  filesBarrierLsn = 0
  /** Files to remove or cut, once `filesBarrierLsn` is durable. */
  cleanup: Cleanup = { remove: new Set(), cut: undefined, swap: undefined }
  /** A replacement that is journaled: its file is not in its place yet. */
  swapping:
    | { readonly base: Offset; readonly done: Promise<void>; readonly end: () => void }
    | undefined
  /** Appends go to the journal whatever their size: the file system refused a segment write. */
  inlineOnly = false
  /** Pieces in journal files up to this sequence are to be copied forward. */
  copyUpTo = 0
  /** Told once the copies asked for, and the extents waiting, are durable, whatever the queue waits for. */
  moved: (() => void)[] = []
  /** Records of this log are in the group that is being written. */
  committing = false
  created: boolean
  dropped = false
  /** The drop has its place in the journal. */
  dropJournaled = false
  /** The next incarnation of the id, if it is already there. */
  successor: Log | undefined
  lastAppendMs = 0
  /** The active segment is to be closed as soon as the next write to it is journaled. */
  rollWanted = false
  /** Grows with every truncation and install: a read that overlapped one starts over. */
  truncations = 0
  readonly damages: LogDamage

  constructor(
    state: LogState,
    deps: {
      readonly host: LogOwner
      readonly path: string
      readonly priority: LogPriority
      readonly tail: LogTail
      readonly reads: LogReads
      readonly snapshots: (log: StoredLog, path: string) => Snapshots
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
    this.durableEnd = new DurableEnd(state.end)
    this.#epochs = copyEpochs(state.epochs)
    this.#starts = new AcceptedStarts(state)
    this.#hardState = state.hardState
    this.#durableHardState = state.hardState
    this.created = deps.created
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

  get localStart(): LocalStart {
    return this.#starts.localStart
  }

  get end(): Position {
    return this.#end
  }

  get durable(): Position {
    return this.durableEnd.position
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
    return this.#durableHardState
  }

  get config(): LogConfig {
    return this.#config
  }

  get bytes(): number {
    return this.segments().reduce((sum, segment) => sum + segment.bytes, 0)
  }

  configure(config: LogConfig): void {
    const { segmentMs } = this.#config
    this.#config = config
    this.state.config = config
    if (config.segmentMs !== segmentMs) this.#host.segmentMsChanged(this)
  }

  saveHardState(state: StoredHardState): void {
    this.#checkUsable()
    const { term, votedFor, suspect } = state
    // Voters cannot change below that level, so the floor protects nothing there.
    this.#hardState = this.#host.level() >= Level.MEMBERSHIP ? state : { term, votedFor, suspect }
    this.pendingHardState = this.#hardState
    this.#host.wake(this)
  }

  startEpoch(epoch: LeaderEpoch, voters?: VoterSet): void {
    this.#checkUsable()
    assert(epoch > this.#epochs.last, () => `epoch ${epoch} after ${this.#epochs.last}`)
    if (voters !== undefined) this.#checkVoters()
    const entry = epochStartOf({ epoch, start: this.#end.offset, voters })
    this.#epochs.add(entry)
    this.#end = { epoch, offset: entry.start }
    this.#push({ kind: 'epoch-start', entry, after: this.#end, cut: false })
  }

  append(
    batches: Uint8Array,
    summary: readonly BatchSummary[],
    { checked = false, replicated = false }: AppendOptions = {},
  ): void {
    this.#checkUsable()
    checkContiguous(this, batches, summary)
    const priority = priorityOfAppend(this.priority, batches)
    this.#host.admit(batches.length, priority, replicated ? 'replicated' : 'new')
    for (const part of splitBatches(batches, summary, this.#config.segmentBytes)) {
      const bytes = this.tail.append(part.bytes, part.batches)
      const end = asOffset(part.batches.at(-1)!.lastOffset + 1)
      let maxTimestampMs = -1
      for (const batch of part.batches)
        maxTimestampMs = Math.max(maxTimestampMs, batch.maxTimestampMs)
      const piece: WritablePiece = {
        base: part.batches[0]!.baseOffset,
        end,
        bytes: bytes.length,
        maxTimestampMs,
        blob: { place: undefined },
        data: bytes,
        batches: part.batches,
      }
      this.#end = { epoch: this.#end.epoch, offset: end }
      this.#host.queued(bytes.length)
      const crc = checked ? crcOfBatches(piece) : undefined
      this.#push({ kind: 'append', piece, crc, after: this.#end, cut: false })
    }
  }

  truncate(to: Position): void {
    this.#checkUsable()
    checkCut(this, to)
    this.#epochs.truncate(to)
    const after = { epoch: this.#epochs.last, offset: to.offset }
    this.#end = after
    this.truncations++
    this.tail.truncate(to.offset)
    this.damages.truncate(to.offset)
    this.durableEnd.cut(positionBelow(this.#epochs, after))
    this.#push({ kind: 'truncate', to, keptBytes: undefined, after, cut: true })
  }

  install(to: StoredInstall): void {
    this.#checkUsable()
    checkInstall(to)
    if (hasVoters(to.epochs)) this.#checkVoters()
    this.damages.clear()
    const { logStart, begin = logStart, epochs } = to
    if (begin > logStart) this.#checkReleases()
    this.#epochs.truncate({ epoch: NO_EPOCH, offset: logStart })
    for (const entry of epochs) this.#epochs.add(entry)
    this.#starts.beginAnew(logStart, begin)
    this.#end = { epoch: this.#epochs.last, offset: begin }
    this.truncations++
    this.tail.clear()
    this.durableEnd.cut({ epoch: NO_EPOCH, offset: asOffset(0) })
    const discarded = this.txnIndex.discard()
    if (this.txnIndex.isDiscarding) void discarded.then(() => this.#host.wake(this))
    this.#push({ kind: 'install', to, after: this.#end, cut: true })
  }

  advanceLogStart(offset: Offset): void {
    this.#checkUsable()
    assert(
      offset <= this.#end.offset,
      () => `log start ${offset} above the end ${this.#end.offset}`,
    )
    if (offset <= this.logStart) return
    this.#starts.advance(offset)
    this.#epochs.advanceLogStart(offset)
    this.#push({ kind: 'log-start', offset, after: this.#end, cut: false })
  }

  release(to: Offset): void {
    this.#checkUsable()
    assert(to <= this.#end.offset, () => `release up to ${to}, above the end ${this.#end.offset}`)
    if (to <= this.localStart) return
    this.#checkReleases()
    this.#starts.release(to)
    this.#push({ kind: 'release', offset: to, after: this.#end, cut: false })
  }

  get damage(): Damage | undefined {
    const first = this.damages.first
    return first === undefined ? undefined : { from: first.from, to: first.to }
  }

  onDamage(listener: (damage: Damage) => void): void {
    this.damages.onDamage(listener)
  }

  async repair(batches: Uint8Array, summary: readonly BatchSummary[]): Promise<Offset> {
    this.#checkUsable()
    return this.#host.repair(this, batches, summary)
  }

  get tombstonesRemovedBelow(): Offset {
    return this.state.tombstonesRemovedBelow
  }

  async rewriteSegments(range: SegmentRange): Promise<SegmentRewriter | undefined> {
    this.#checkUsable()
    return this.#host.rewrite(this, range)
  }

  /** Of a file that takes the place of this segment: no other attempt has it. */
  nextRevision(first: SegmentState): number {
    this.#revision = Math.max(this.#revision, first.revision) + 1
    return this.#revision
  }

  /** Resolves to whether it came to count, once its file is in its place. */
  replaceSegments(replacement: Replacement): Promise<boolean> {
    if (this.#closed !== undefined) return Promise.resolve(false)
    return new Promise((done) => this.#push({ kind: 'replace', ...replacement, done }))
  }

  onDurable(listener: (durable: Position) => void): void {
    this.durableEnd.listen(listener)
  }

  read(request: ReadRequest): StoredBytes | Promise<StoredBytes> {
    this.#checkUsable()
    return this.#reads.read(this, request)
  }

  async seekTimestamp(timestampMs: number, below: Offset): Promise<Offset | undefined> {
    this.#checkUsable()
    return this.#reads.seekTimestamp(this, timestampMs, below)
  }

  segments(): readonly SegmentInfo[] {
    return this.#reads.segments(this)
  }

  roll(): void {
    this.#host.roll(this)
  }

  /** Called by the committer once the oldest `count` marks in flight are durable, and the hard state if it was among them. */
  reachedDurable(count: number, hardState: StoredHardState | undefined): void {
    if (hardState !== undefined) this.#durableHardState = hardState
    if (count === 0 && hardState !== undefined) this.durableEnd.notify()
    this.durableEnd.reached(count)
  }

  /** No further call is served. */
  shut(why: string): void {
    this.#closed = why
  }

  /**
   * What waits for a place in the journal needs none any more, but for the creation: on a full disk there may never be
   * one. Who waits for it waits for the drop.
   */
  enqueueDrop(tombstone: StoredHardState | undefined): void {
    this.dropped = true
    const waiting = this.queue.splice(0)
    for (const op of waiting) {
      if (op.kind === 'append') this.#host.queued(-op.piece.bytes)
      if (op.kind === 'replace') op.done(false)
    }
    this.queue.push(...waiting.filter((op) => op.kind === 'create'))
    this.#push({ kind: 'drop', tombstone })
    this.queue.push(...waiting.filter((op) => op.kind === 'marker'))
    this.shut(`log ${this.id} was dropped`)
  }

  /** Its drop, if that is still queued, leaves no tombstone. */
  cancelTombstone(): void {
    for (const op of this.queue) if (op.kind === 'drop') op.tombstone = undefined
  }

  settled(): Promise<void> {
    return this.unsettled ? new Promise((resolve) => this.mark(resolve)) : Promise.resolve()
  }

  /** Calls back when everything accepted before is durable. */
  mark(reached: () => void): void {
    this.#push({ kind: 'marker', reached })
  }

  /** Whether anything accepted is not durable yet. */
  get unsettled(): boolean {
    const waiting = this.queue.length + this.durableEnd.inFlight.length + this.extents.length
    return waiting > 0 || this.direct || this.committing || this.pendingHardState !== undefined
  }

  /** What is bad of a segment's file; but what a truncation is about to cut is no damage of what came in its place. */
  noteDamage(found: SegmentDamage): void {
    const below = this.cleanBelow
    if (found.from >= below) return
    const damage = found.to > below ? { ...found, to: below } : found
    const known = this.damages.ofSegment(damage.segment)
    if (known?.from !== damage.from || known.to !== damage.to) this.damages.note(damage)
  }

  /** Below this offset, what the files hold is also in the accepted log. */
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

  /** A build that does not know that a log may begin above its log start must not meet one. */
  #checkReleases(): void {
    assert(this.#host.level() >= Level.TIERS, () => `${this.id} begins above its log start`)
  }

  #checkVoters(): void {
    assert(
      this.#host.level() >= Level.MEMBERSHIP,
      () => `${this.id} changes voters below the feature level`,
    )
  }

  #checkUsable(): void {
    if (this.#closed !== undefined) throw new StoreError('closed', this.#closed)
  }
}
