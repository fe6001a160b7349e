// The Raft core's view of the log: its epochs, start and end, but no records. Every change also queues the matching
// operation for the driver, so the log and this view never diverge. Records that were deleted locally but are above the
// log start offset still count as part of the log.

import { assert } from '#foundation/base/assert.ts'
import { asOffset, type LeaderEpoch, type LocalLogStartOffset, type Offset } from '#foundation/base/brand.ts'
import { EpochTable, NO_EPOCH, type EpochStart } from '#foundation/base/epoch-table.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { LogResetPoint, LogOp } from './events.ts'
import type { BatchOffsetRange } from './messages.ts'

export interface LogBoundsAndEpochs {
  readonly logStart: Offset
  /** The first offset on local disk. Records between `logStart` and it are only in tiered storage. */
  readonly localStart: LocalLogStartOffset
  readonly end: Position
  readonly epochs: EpochTable
}

export class LogView<B extends BatchOffsetRange> {
  readonly #initialVoters: VoterSet
  #epochs: EpochTable
  #end: Position
  #logStart: Offset
  #ops: LogOp<B>[] | undefined

  constructor({ logStart, end, epochs }: Omit<LogBoundsAndEpochs, 'localStart'>, initialVoters: VoterSet) {
    this.#initialVoters = initialVoters
    this.#epochs = new EpochTable(epochs.entries)
    this.#end = end
    this.#logStart = logStart
    assert(end.epoch === this.#epochs.last, () => `the log ends in ${end.epoch}, its epochs do not`)
  }

  get end(): Position {
    return this.#end
  }

  get logStart(): Offset {
    return this.#logStart
  }

  get epochs(): EpochTable {
    return this.#epochs
  }

  /**
   * The current voter configuration. As in Raft, this is the latest one in the log, whether or not it is committed (law
   * R7 in docs/laws.md).
   */
  get voters(): VoterSet {
    const { entries } = this.#epochs
    return entries[entries.length - 1]?.voters ?? this.#initialVoters
  }

  /** The configuration of one of this log's epochs. */
  votersIn(epoch: LeaderEpoch): VoterSet {
    const start = this.#epochs.entries.findLast((entry) => entry.epoch <= epoch)
    return start?.voters ?? this.#initialVoters
  }

  /** Returns the lowest position at `offset`, which precedes every epoch start at that offset. */
  before(offset: Offset): Position {
    const epoch = this.#epochs.entries.findLast(({ start }) => start < offset)?.epoch ?? NO_EPOCH
    return { epoch, offset }
  }

  /**
   * Whether the log contains the position (law R1). Every log that still starts at 0 contains the position before all
   * entries.
   */
  holds(position: Position): boolean {
    if (position.epoch === this.#end.epoch) {
      if (position.offset >= this.#end.offset) return position.offset === this.#end.offset
      return position.offset >= (this.#epochs.entries.at(-1)?.start ?? 0)
    }
    if (position.epoch === NO_EPOCH) return position.offset === 0 && this.#logStart === 0
    return this.#epochs.holds(position, this.#end.offset)
  }

  hasEpoch(epoch: LeaderEpoch): boolean {
    if (epoch === this.#end.epoch) return true
    return this.#epochs.entries.findLast((entry) => entry.epoch <= epoch)?.epoch === epoch
  }

  /**
   * Returns the end offset of an epoch: the next epoch's start, or the log end. For NO_EPOCH, that is the start of the
   * first epoch.
   */
  endOf(epoch: LeaderEpoch): Offset {
    if (epoch === this.#end.epoch) return this.#end.offset
    return this.#epochs.entries.find((entry) => entry.epoch > epoch)?.start ?? this.#end.offset
  }

  /** Returns the epoch starts that directly follow the position at the same offset, up to epoch `epochMax`. */
  startsAfter({ epoch, offset }: Position, epochMax = this.#end.epoch): readonly EpochStart[] {
    if (epoch === this.#end.epoch) return NO_EPOCH_STARTS
    return this.#epochs.entries.filter(
      (entry) => entry.epoch > epoch && entry.epoch <= epochMax && entry.start === offset,
    )
  }

  /**
   * Returns the last position that this log and `other` share, or undefined if there is none. By the log matching
   * property, an epoch that is in both logs starts at the same offset in both.
   */
  commonWith(other: {
    readonly end: Position
    readonly epochs: readonly EpochStart[]
    readonly logStart: Offset
  }): Position | undefined {
    const theirs = other.epochs
    for (let i = theirs.length - 1; i >= 0; i--) {
      const { epoch } = theirs[i]!
      if (!this.hasEpoch(epoch)) continue
      const theirEnd = theirs[i + 1]?.start ?? other.end.offset
      return { epoch, offset: asOffset(Math.min(theirEnd, this.endOf(epoch))) }
    }
    if (this.#logStart > 0 || other.logStart > 0) return undefined
    return { epoch: NO_EPOCH, offset: asOffset(0) }
  }

  /** Starts a new epoch at the log end. If `voters` is omitted, the epoch keeps the previous voter configuration. */
  startEpoch(epoch: LeaderEpoch, voters?: VoterSet): void {
    const configured = voters === undefined ? {} : { voters }
    this.#epochs.add({ epoch, start: this.#end.offset, ...configured })
    this.#end = { epoch, offset: this.#end.offset }
    this.#addOp({ kind: 'start-epoch', epoch, ...configured })
  }

  /** Appends batches of the log's last epoch, received from the leader. */
  append(batches: readonly B[]): void {
    const first = batches[0]
    const last = batches.at(-1)
    assert(first !== undefined && last !== undefined, 'an append without a batch')
    // The first batch after an install may straddle the log start offset.
    assert(
      first.baseOffset >= this.#end.offset ||
        (this.#end.offset === this.#logStart && first.nextOffset > this.#logStart),
      () => `append ${first.baseOffset} below the end`,
    )
    this.#end = { epoch: this.#end.epoch, offset: last.nextOffset }
    this.#addOp({ kind: 'append', batches })
  }

  /** Records an append that the driver has already made to the leader's log. */
  appended(end: Position): void {
    assert(end.epoch === this.#end.epoch, () => `an append of ${end.epoch} in ${this.#end.epoch}`)
    assert(end.offset > this.#end.offset, () => `an append that ends at ${end.offset}`)
    this.#end = end
  }

  truncate(to: Position): void {
    assert(this.holds(to), () => `truncation to (${to.epoch}, ${to.offset}), which the log does not hold`)
    assert(comparePositions(to, this.#end) < 0, 'a truncation that removes nothing')
    this.#epochs.truncate(to)
    this.#end = { epoch: this.#epochs.last, offset: to.offset }
    this.#addOp({ kind: 'truncate', to })
  }

  /**
   * Empties the log, like Raft's InstallSnapshot, when the leader can't catch this replica up by appending. The log
   * continues at `begin`. That is above `logStart` if the replica skips the records that are in tiered storage.
   */
  install(point: LogResetPoint): void {
    const { logStart, begin, epochs } = point
    assert(begin >= logStart, () => `a log from ${logStart} that begins at ${begin}`)
    this.#epochs = new EpochTable(epochs)
    this.#logStart = logStart
    this.#end = { epoch: this.#epochs.last, offset: begin }
    this.#addOp({ kind: 'install', ...point })
  }

  advanceLogStart(offset: Offset): void {
    assert(offset > this.#logStart && offset <= this.#end.offset, () => `log start to ${offset}`)
    this.#logStart = offset
    this.#epochs.advanceLogStart(offset)
    this.#addOp({ kind: 'advance-log-start', offset })
  }

  takeOps(): readonly LogOp<B>[] {
    const ops = this.#ops ?? NO_OPS
    this.#ops = undefined
    return ops
  }

  #addOp(op: LogOp<B>): void {
    if (this.#ops === undefined) this.#ops = [op]
    else this.#ops.push(op)
  }
}

const NO_OPS: readonly never[] = []
export const NO_EPOCH_STARTS: readonly EpochStart[] = []
