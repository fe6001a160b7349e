// The journaled state of the whole node: the live logs by incarnation, and the tombstones of removed replicas. Records
// of dropped incarnations have no effect (law R10 in docs/laws.md).

import { assert } from '#foundation/base/assert.ts'
import type { LogId } from '#foundation/base/brand.ts'
import type { JournalRecord } from './journal-record.ts'
import { JournaledLogState } from './log-state.ts'
import type { TailAppend } from '../cache/tail-append.ts'
import type { StoredHardState } from '../store.ts'

export class JournaledNodeState {
  readonly logs = new Map<number, JournaledLogState>()
  /**
   * The hard state of removed replicas (law R7). Removing an entry is not journaled; the next checkpoint just omits it.
   */
  readonly tombstones = new Map<LogId, StoredHardState>()
  /** Incarnations are never reused, so a folder that matches no live incarnation belongs to a dropped log. */
  nextIncarnation = 1
  /**
   * Set while a checkpoint is being encoded over several event loop turns. It encodes a log before that log changes.
   */
  capture: ((log: JournaledLogState) => void) | undefined

  /** The committer calls this before it journals anything of a log. */
  beforeChange(log: JournaledLogState): void {
    this.capture?.(log)
  }

  /** Applies one record. `append` and `copy` records need `piece`. */
  apply(record: JournalRecord, piece?: TailAppend): void {
    if (record.type === 'create') {
      assert(!this.logs.has(record.incarnation), () => `incarnation ${record.incarnation} twice`)
      this.add(new JournaledLogState(record))
      this.nextIncarnation = Math.max(this.nextIncarnation, record.incarnation + 1)
      return
    }
    const log = this.logs.get(record.incarnation)
    if (log === undefined) return
    if (record.type === 'drop') {
      this.logs.delete(record.incarnation)
      return
    }
    if (record.type === 'tombstone') this.tombstones.set(log.id, record.hardState)
    else log.apply(record, piece)
  }

  /**
   * Adds a newly created log and deletes its replica tombstone. The same journal frame stores the tombstone as the new
   * log's hard state.
   */
  add(log: JournaledLogState): void {
    this.logs.set(log.incarnation, log)
    this.tombstones.delete(log.id)
  }

  /** The sequence numbers of the journal files that hold appends which are not in a segment yet. */
  neededSequences(): Set<number> {
    const needed = new Set<number>()
    for (const log of this.logs.values()) {
      for (const { sequence } of log.tail) needed.add(sequence)
    }
    return needed
  }
}
