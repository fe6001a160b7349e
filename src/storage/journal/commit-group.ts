// One group commit: its journal frame, and what each log is told once the frame is durable.

import type { JournalRecord } from './journal-record.ts'
import type { Frame } from './journal-writer.ts'
import type { Log } from '../log/log.ts'
import type { Mark } from '../log/log-op.ts'
import type { NodeState } from './node-state.ts'
import type { Piece } from '../cache/piece.ts'
import type { StoredHardState } from '../store.ts'

/** One log's share of a group commit. */
export interface LogCommit {
  readonly log: Log
  /** The truncations and installs, in order. */
  cuts: Mark[] | undefined
  /** The last change, if it follows all of `cuts`. */
  last: Mark | undefined
  hardState: StoredHardState | undefined
  /** Segment files are to be deleted, truncated or replaced afterwards. */
  changesFiles: boolean
  /** It only lengthened an existing tail, so the active segment is the same as before. */
  onlyExtendsTail: boolean
}

export class CommitGroup {
  readonly frame: Frame
  /** A log's records are added in one go, so each log is here once. */
  readonly commits: LogCommit[] = []
  readonly markers: (() => void)[] = []
  readonly #state: NodeState
  #current: LogCommit | undefined

  constructor(frame: Frame, state: NodeState) {
    this.frame = frame
    this.#state = state
  }

  /** State is applied as the record is put into the frame. */
  add(log: Log, record: JournalRecord): void {
    this.frame.add(record)
    if (record.type === 'create') this.#state.add(log.state)
    else this.#state.apply(record)
    this.touch(log).onlyExtendsTail = false
  }

  addAppend(log: Log, piece: Piece, data: Uint8Array, crc: number): void {
    const { state } = log
    const commit = this.touch(log)
    if (state.tailBytes === 0) commit.onlyExtendsTail = false
    this.frame.addPiece('append', state.incarnation, piece, data, crc)
    state.append(piece)
  }

  /** The state stays: only the piece's place in the journal changes. */
  addCopy(log: Log, piece: Piece, data: Uint8Array, crc: number): void {
    this.frame.addPiece('copy', log.incarnation, piece, data, crc)
    this.touch(log)
  }

  touch(log: Log): LogCommit {
    if (this.#current?.log === log) return this.#current
    log.durableState.beginCommit()
    this.#current = {
      log,
      cuts: undefined,
      last: undefined,
      hardState: undefined,
      changesFiles: false,
      onlyExtendsTail: true,
    }
    this.commits.push(this.#current)
    return this.#current
  }

  mark(log: Log, mark: Mark): void {
    const commit = this.touch(log)
    if (mark.cut) (commit.cuts ??= []).push(mark)
    commit.last = mark.cut ? undefined : mark
  }
}
