// Records the history of a chaos run or a simulation: the operations of all clients, in a single total order. The
// checkers search it for lost, duplicated and reordered records afterwards.

import type { History, HistoryOperation, OperationSpan } from './history.ts'

type Without<T, K extends PropertyKey> = T extends unknown ? Omit<T, K> : never
export type OperationBody = Without<HistoryOperation, keyof OperationSpan>

export interface OperationInvocation {
  readonly process: string
  readonly invoked: number
  readonly invokedMs: number
}

interface Entry {
  readonly begun: OperationInvocation
  body: OperationBody | undefined
  completed: number
}

export class HistoryRecorder {
  readonly #nowMs: () => number
  readonly #onResult: (body: OperationBody) => void
  readonly #entries: Entry[] = []
  readonly #open = new Map<number, Entry>()
  #moment = 0

  /**
   * `nowMs` supplies timestamps for messages only; operations are ordered by calls to this recorder. `told` receives
   * each operation's result.
   */
  constructor(nowMs: () => number, told: (body: OperationBody) => void = () => {}) {
    this.#nowMs = nowMs
    this.#onResult = told
  }

  get operations(): number {
    return this.#entries.length
  }

  /**
   * Records the start of an operation. `meanwhile` describes the operation's possible effect, and stays in the history
   * if the operation never completes. Reads omit it.
   */
  begin(process: string, meanwhile?: OperationBody): OperationInvocation {
    const begun = { process, invoked: this.#moment++, invokedMs: this.#nowMs() }
    const entry = { begun, body: meanwhile, completed: Infinity }
    this.#entries.push(entry)
    this.#open.set(begun.invoked, entry)
    return begun
  }

  /** Records that the operation completed or was abandoned. An undefined `body` leaves no entry in the history. */
  end(begun: OperationInvocation, body: OperationBody | undefined): void {
    const entry = this.#open.get(begun.invoked)
    if (entry === undefined) throw new Error(`operation ${begun.invoked} has not begun, or has ended`)
    this.#open.delete(begun.invoked)
    entry.body = body
    entry.completed = this.#moment++
    if (body !== undefined) this.#onResult(body)
  }

  /** Records an additional result for the invocation `begun`, when one response yields several history entries. */
  also(begun: OperationInvocation, body: OperationBody): void {
    const entry = { begun, body, completed: this.#moment++ }
    this.#entries.push(entry)
  }

  note(process: string, body: OperationBody): void {
    this.end(this.begin(process), body)
  }

  history(): History {
    const operations: HistoryOperation[] = []
    for (const { begun, body, completed } of this.#entries) {
      if (body !== undefined) operations.push({ ...body, ...begun, completed })
    }
    return operations.toSorted((a, b) => a.invoked - b.invoked)
  }
}
