// What the journal says of the whole node: the live logs by incarnation, and the tombstones of removed replicas. The records of
// dead incarnations change nothing (law R10).

import { assert } from '../../base/assert.ts'
import type { LogId } from '../../base/brand.ts'
import type { JournalRecord } from './journal-record.ts'
import { LogState } from './log-state.ts'
import type { Piece } from '../cache/piece.ts'
import type { StoredHardState } from '../store.ts'

export class NodeState {
  readonly logs = new Map<number, LogState>()
  /** Law R7. Removing one is not journaled: the next checkpoint leaves it out. */
  readonly tombstones = new Map<LogId, StoredHardState>()
  /** Incarnations are never used twice, so a folder that belongs to no live one is a dropped log's. */
  nextIncarnation = 1

  /** Applies one record; `piece` comes with `append` and `copy`. */
  apply(record: JournalRecord, piece?: Piece): void {
    if (record.type === 'create') {
      assert(!this.logs.has(record.incarnation), () => `incarnation ${record.incarnation} twice`)
      this.add(new LogState(record))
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

  /** A log is created. If it has a tombstone, the same frame carries that over into its hard state. */
  add(log: LogState): void {
    this.logs.set(log.incarnation, log)
    this.tombstones.delete(log.id)
  }

  /** The journal files that hold pieces which are nowhere else. */
  neededSequences(): Set<number> {
    const needed = new Set<number>()
    for (const log of this.logs.values()) {
      for (const { sequence } of log.tail) needed.add(sequence)
    }
    return needed
  }
}
