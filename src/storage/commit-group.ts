// What goes into the journal together: one frame, and what each log is told once that is durable.

import type { JournalRecord } from './journal-record.ts'
import type { Blob, Frame } from './journal-writer.ts'
import type { Log } from './log.ts'
import type { Mark } from './log-op.ts'
import type { NodeState } from './node-state.ts'
import type { StoredHardState } from './store.ts'

/** Of one log in the group. */
export interface Touched {
  marks: number
  hardState: StoredHardState | undefined
  /** A truncation, install, log start or drop was among the records. */
  files: boolean
}

export class CommitGroup {
  readonly frame: Frame
  readonly touched = new Map<Log, Touched>()
  readonly markers: (() => void)[] = []
  readonly #state: NodeState

  constructor(frame: Frame, state: NodeState) {
    this.frame = frame
    this.#state = state
  }

  /** State is applied as the record is put into the frame. */
  add(log: Log, record: JournalRecord, blob?: Blob): void {
    this.frame.add(record, blob)
    if (record.type === 'create') this.#state.add(log.state)
    else this.#state.apply(record, blob?.piece)
    this.touch(log)
  }

  /** The state stays: only the place of the data changes. */
  addCopy(log: Log, record: JournalRecord, blob: Blob): void {
    this.frame.add(record, blob)
    this.touch(log)
  }

  touch(log: Log): Touched {
    let touched = this.touched.get(log)
    if (touched === undefined) {
      touched = { marks: 0, hardState: undefined, files: false }
      this.touched.set(log, touched)
      log.committing = true
    }
    return touched
  }

  mark(log: Log, mark: Mark): void {
    this.touch(log).marks++
    log.durableEnd.inFlight.push(mark)
  }
}
