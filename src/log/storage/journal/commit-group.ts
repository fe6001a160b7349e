// One group commit: its journal frame, and the changes to report to each log once the frame is durable.

import type { JournalRecord } from './journal-record.ts'
import type { JournalFrameBuilder } from './journal-writer.ts'
import type { Log } from '../log/log.ts'
import type { DurablePositionUpdate } from '../log/log-op.ts'
import type { JournaledNodeState } from './node-state.ts'
import type { TailAppend } from '../cache/tail-append.ts'
import type { StoredHardState } from '../store.ts'

/** One log's share of a group commit. */
export interface CommitGroupLogChanges {
  readonly log: Log
  /** The truncations and installs, in order. */
  truncations: DurablePositionUpdate[] | undefined
  /** The log's last change in this commit; undefined if that is a truncation or an install. */
  last: DurablePositionUpdate | undefined
  hardState: StoredHardState | undefined
  /** True if segment files must be deleted, truncated or replaced after the commit. */
  changesFiles: boolean
  /** True if the commit only extended an existing tail, so that the active segment is unchanged. */
  onlyExtendsTail: boolean
}

export class CommitGroup {
  readonly frame: JournalFrameBuilder
  /** Each log appears once, because all of its records are added together. */
  readonly commits: CommitGroupLogChanges[] = []
  readonly markers: (() => void)[] = []
  readonly beganMs: number
  readonly #state: JournaledNodeState
  #current: CommitGroupLogChanges | undefined

  constructor(frame: JournalFrameBuilder, state: JournaledNodeState, beganMs: number) {
    this.beganMs = beganMs
    this.frame = frame
    this.#state = state
  }

  /** Adds the record to the frame, and applies it to the state immediately. */
  add(log: Log, record: JournalRecord): void {
    this.frame.add(record)
    if (record.type === 'create') this.#state.add(log.state)
    else this.#state.apply(record)
    this.touch(log).onlyExtendsTail = false
  }

  addAppend(log: Log, piece: TailAppend, data: Uint8Array, crc: number): void {
    const { state } = log
    const commit = this.touch(log)
    if (state.tailBytes === 0) commit.onlyExtendsTail = false
    this.frame.addPiece('append', state.incarnation, piece, data, crc)
    state.append(piece)
  }

  /**
   * Writes an append to the journal again, so that the older journal file can be recycled. The log's state does not
   * change.
   */
  addCopy(log: Log, piece: TailAppend, data: Uint8Array, crc: number): void {
    this.frame.addPiece('copy', log.incarnation, piece, data, crc)
    this.touch(log)
  }

  touch(log: Log): CommitGroupLogChanges {
    if (this.#current?.log === log) return this.#current
    log.durableState.beginCommit()
    this.#current = {
      log,
      truncations: undefined,
      last: undefined,
      hardState: undefined,
      changesFiles: false,
      onlyExtendsTail: true,
    }
    this.commits.push(this.#current)
    return this.#current
  }

  /** Notes the position up to which the log will be durable with this frame. `log.order` only asserts. */
  mark(log: Log, mark: DurablePositionUpdate): void {
    log.order.afterChange(mark.after)
    const commit = this.touch(log)
    if (mark.isTruncation) (commit.truncations ??= []).push(mark)
    commit.last = mark.isTruncation ? undefined : mark
  }
}
