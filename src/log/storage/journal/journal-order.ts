// Asserts the ordering rules at the top of committer.ts, for one log. The log numbers its changes as it accepts them,
// and the checks compare those numbers and the accepted state with what reaches the journal. The committer decides
// nothing by them, so a fault in its control flow cannot also hide itself here.
//
// Every append passes through these checks, so they allocate nothing: their messages are constants.
//
// An install may stay queued while its log's index of aborted transactions is being deleted (`isDiscarding`).

import { assert } from '#foundation/base/assert.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { Log } from '../log/log.ts'
import type { AppendOp, QueuedOp } from '../log/log-op.ts'
import type { StoredHardState } from '../store.ts'
import type { JournaledNodeState } from './node-state.ts'

export class JournalOrderChecker {
  readonly #log: Log
  /** The ordinals of the last change that was accepted, and of the last one that was added to a frame. */
  #accepted = 0
  #journaled = 0
  /** True from the start of a direct write until its extents are in a frame, or it has failed. */
  #awaitsExtents = false
  // What the frame that is being gathered holds of this log.
  #hasTruncation = false
  #hasInstall = false
  /** Set for a creation from a tombstone: the lowest term that the new log may have. */
  #tombstoneTerm: number | undefined

  constructor(log: Log) {
    this.#log = log
  }

  /** Returns the ordinal of a change that the log accepts now. */
  accept(): number {
    return ++this.#accepted
  }

  /** Called before the change is added to a frame. */
  beforeChange(op: QueuedOp, node: JournaledNodeState): void {
    assert(!this.#awaitsExtents, 'a change is journaled before the extents of an earlier direct write')
    // A drop discards the changes that were queued before it.
    const skips = op.kind === 'drop' && op.ordinal > this.#journaled
    assert(op.ordinal === this.#journaled + 1 || skips, 'a change is journaled out of the order of acceptance')
    this.#journaled = op.ordinal
    if (op.kind === 'truncate') this.#hasTruncation = true
    else if (op.kind === 'install') this.#hasInstall = true
    else if (op.kind === 'create') {
      // A tombstone that only the creator supplied is not in the journaled state.
      const stored = node.tombstones.get(this.#log.id)
      if (stored !== undefined || op.hasTombstone) this.#tombstoneTerm = stored?.term ?? 0
    }
  }

  /** Called once a change is in a frame, with the log end at the time of its acceptance. */
  afterChange(end: Position): void {
    const { endOffset, epochs } = this.#log.state
    assert(
      endOffset === end.offset && epochs.last === end.epoch,
      'a change is in a frame, but not applied to the state',
    )
  }

  /** Called once the drop is in a frame. */
  afterDrop(tombstone: StoredHardState | undefined, node: JournaledNodeState): void {
    assert(
      tombstone === undefined || node.tombstones.get(this.#log.id) === tombstone,
      'a drop is journaled without its tombstone',
    )
  }

  beginDirectWrite(appends: readonly AppendOp[]): void {
    assert(!this.#awaitsExtents, 'a direct write begins before the extents of the previous one are journaled')
    for (let i = 0; i < appends.length; i++) {
      assert(appends[i]!.ordinal === this.#journaled + 1 + i, 'an append is written out of the order of acceptance')
    }
    this.#awaitsExtents = true
  }

  /** Called once the extents up to the append `last` are in a frame, or without it if the write has failed. */
  endDirectWrite(last?: AppendOp): void {
    this.#awaitsExtents = false
    if (last !== undefined) this.#journaled = last.ordinal
  }

  /** Called once the frame has all the records that it will get of this log. */
  endFrame(): void {
    const { hardState, state, queue, txnIndex } = this.#log
    // An install replaces the whole log, so no earlier truncation was caused by the install or by anything after it.
    assert(
      !this.#hasTruncation ||
        this.#journaled === this.#accepted ||
        (queue.first?.kind === 'install' && txnIndex.isDiscarding),
      'a truncation is journaled without the changes that were accepted after it',
    )
    assert(
      !this.#hasInstall ||
        hardState.floor === undefined ||
        (state.hardState.floor !== undefined && comparePositions(state.hardState.floor, hardState.floor) >= 0),
      'an install is journaled before its floor',
    )
    assert(
      this.#tombstoneTerm === undefined || (state.hardState === hardState && hardState.term >= this.#tombstoneTerm),
      'a creation is journaled without the hard state of its tombstone',
    )
    this.#hasTruncation = false
    this.#hasInstall = false
    this.#tombstoneTerm = undefined
  }
}
