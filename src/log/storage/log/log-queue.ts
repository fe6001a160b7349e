// One log's pending input for the journal: its accepted changes in order, its hard state, and any request to copy its
// tail forward.
//
// The changes are a linked list, because the queue of a busy log runs empty after almost every append, and an array
// would then allocate a new backing store each time.

import type { AppendOp, QueuedOp } from './log-op.ts'
import type { StoredHardState } from '../store.ts'

interface Link {
  readonly op: QueuedOp
  next: Link | undefined
}

export class LogQueue {
  #first: Link | undefined
  #last: Link | undefined
  #hardState: StoredHardState | undefined
  #copyUpTo = 0
  #onMoved: (() => void)[] | undefined
  #isScheduled = false

  get first(): QueuedOp | undefined {
    return this.#first?.op
  }

  get last(): QueuedOp | undefined {
    return this.#last?.op
  }

  *[Symbol.iterator](): Generator<QueuedOp> {
    for (let link = this.#first; link !== undefined; link = link.next) yield link.op
  }

  push(op: QueuedOp): void {
    const link = { op, next: undefined }
    if (this.#last === undefined) this.#first = link
    else this.#last.next = link
    this.#last = link
  }

  shift(): void {
    this.#first = this.#first?.next
    if (this.#first === undefined) this.#last = undefined
  }

  takeAll(): QueuedOp[] {
    const all = [...this]
    this.#first = undefined
    this.#last = undefined
    return all
  }

  /** Whether the appends at the front of the queue total at least `bytesMin`. */
  startsWithAppends(bytesMin: number): boolean {
    let bytes = 0
    for (let link = this.#first; link?.op.kind === 'append'; link = link.next) {
      bytes += link.op.piece.bytes
      if (bytes >= bytesMin) return true
    }
    return false
  }

  /** Removes the appends at the front of the queue. */
  takeAppends(): AppendOp[] {
    const appends: AppendOp[] = []
    for (let op = this.first; op?.kind === 'append'; op = this.first) {
      appends.push(op)
      this.shift()
    }
    return appends
  }

  /** Undoes `takeAppends`. */
  putBack(appends: readonly AppendOp[]): void {
    for (const op of [...appends, ...this.takeAll()]) this.push(op)
  }

  /** Removes the tombstone from any drop that is still queued. */
  cancelTombstone(): void {
    for (const op of this) if (op.kind === 'drop') op.tombstone = undefined
  }

  /** The latest hard state, until it is journaled. It may be journaled ahead of the queued changes. */
  get hardState(): StoredHardState | undefined {
    return this.#hardState
  }

  putHardState(state: StoredHardState): void {
    this.#hardState = state
  }

  takeHardState(): StoredHardState | undefined {
    const state = this.#hardState
    this.#hardState = undefined
    return state
  }

  /**
   * Appends in journal files up to this sequence number must be copied to the active journal file; 0 if there is no
   * such request.
   */
  get copyUpTo(): number {
    return this.#copyUpTo
  }

  requestCopies(upToSequence: number): void {
    this.#copyUpTo = upToSequence
  }

  /**
   * Calls back once the requested copies and pending extent records are durable, even if the log's queued changes are
   * blocked.
   */
  whenMoved(callback: () => void): void {
    this.#onMoved = [...(this.#onMoved ?? []), callback]
  }

  /** Called once the copies and extents are in a frame. Returns the `whenMoved` callbacks. */
  finishMove(): readonly (() => void)[] | undefined {
    const callbacks = this.#onMoved
    this.#copyUpTo = 0
    this.#onMoved = undefined
    return callbacks
  }

  /** Marks the log as scheduled. Returns false if it is already on the committer's list. */
  schedule(): boolean {
    if (this.#isScheduled) return false
    this.#isScheduled = true
    return true
  }

  unschedule(): void {
    this.#isScheduled = false
  }
}
