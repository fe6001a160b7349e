// A queue of tasks in memory that the event loop shares with one thread (spare-core.ts). A *task* is a copy of some
// bytes, from which the thread computes a few numbers. While both sides are busy, neither sends a message or wakes the
// other, which would cost as much as a small task.
//
// Each task has a *slot* with its state, and the state says who owns the slot and the task's input:
//
//   free → queued → running → done → free      The thread owns a running task, and the event loop all others.
//             └──────→ free                    Both sides leave `queued` by compare-and-swap, so only one does.

/* oxlint-disable no-restricted-globals -- these atomic operations never wait, and the simulator runs both sides */

import { assert } from '#foundation/base/assert.ts'
import type { TaskRunner } from './spare-core.ts'

export const TASKS_MAX = 128
export const RESULT_LENGTH = 4

const FREE = 0
const QUEUED = 1
const RUNNING = 2
const DONE = 3

/** Writes the result for `input`, and returns false if it has none. It must be pure, and must not keep `input`. */
export type TaskFunction = (input: Uint8Array, result: Float64Array) => boolean

/** Views of the shared memory. Each has one element for each slot, except for `results` and `inputs`. */
function viewsOf(memory: SharedArrayBuffer) {
  let at = 0
  const next = (bytesEach: number): number => (at += bytesEach * TASKS_MAX) - bytesEach * TASKS_MAX
  return {
    ranks: new Float64Array(memory, next(8), TASKS_MAX),
    results: new Float64Array(memory, next(8 * RESULT_LENGTH), TASKS_MAX * RESULT_LENGTH),
    states: new Int32Array(memory, next(4), TASKS_MAX),
    inputStarts: new Int32Array(memory, next(4), TASKS_MAX),
    inputEnds: new Int32Array(memory, next(4), TASKS_MAX),
    hasResult: new Uint8Array(memory, next(1), TASKS_MAX),
    isAwaited: new Uint8Array(memory, next(1), TASKS_MAX),
    inputs: new Uint8Array(memory, at),
  }
}

type Views = ReturnType<typeof viewsOf>

const inputOf = ({ inputs, inputStarts, inputEnds }: Views, slot: number): Uint8Array =>
  inputs.subarray(inputStarts[slot], inputEnds[slot])

const resultOf = ({ results }: Views, slot: number): Float64Array =>
  results.subarray(slot * RESULT_LENGTH, (slot + 1) * RESULT_LENGTH)

/** The event loop's side. It names a task by its slot, from `add` until `remove`. */
export class SharedTasks {
  readonly memory: SharedArrayBuffer
  readonly #views: Views
  readonly #freeSlots = Array.from({ length: TASKS_MAX }, (_, slot) => slot)
  /** The other slots, in the order of their inputs in memory. */
  readonly #usedSlots: number[] = []
  /** Tasks that were running when they were removed. Their memory is reused only once the thread has finished. */
  readonly #abandoned = new Set<number>()

  constructor(bytes: number) {
    this.memory = new SharedArrayBuffer(bytes)
    this.#views = viewsOf(this.memory)
  }

  /** Copies `input`. The thread takes the lowest `rank` first. Returns undefined if there is no room. */
  add(input: Uint8Array, rank: number): number | undefined {
    const { states, ranks, inputs, inputStarts, inputEnds, isAwaited } = this.#views
    for (const slot of this.#abandoned) this.remove(slot)
    // Find the first gap that is large enough.
    const used = this.#usedSlots
    let index = 0
    let start = 0
    while (index < used.length && inputStarts[used[index]!]! - start < input.length) start = inputEnds[used[index++]!]!
    const slot = start + input.length <= inputs.length ? this.#freeSlots.pop() : undefined
    if (slot === undefined) return undefined
    used.splice(index, 0, slot)
    inputs.set(input, start)
    inputStarts[slot] = start
    inputEnds[slot] = start + input.length
    ranks[slot] = rank
    isAwaited[slot] = 0
    Atomics.store(states, slot, QUEUED)
    return slot
  }

  isQueued(slot: number): boolean {
    return Atomics.load(this.#views.states, slot) === QUEUED
  }

  /** If this returns false, the thread will report the end of the task. */
  isDoneOrAwait(slot: number): boolean {
    const { states, isAwaited } = this.#views
    if (Atomics.load(states, slot) === DONE) return true
    // The thread writes the state and then reads this flag, so at least one side sees the other's write.
    Atomics.store(isAwaited, slot, 1)
    return Atomics.load(states, slot) === DONE
  }

  /** Undefined unless the task is done, has a result, and computed it from exactly the bytes of `input`. */
  resultFor(slot: number, input: Uint8Array): Float64Array | undefined {
    const views = this.#views
    if (Atomics.load(views.states, slot) !== DONE || views.hasResult[slot] === 0) return undefined
    return Buffer.compare(inputOf(views, slot), input) === 0 ? resultOf(views, slot) : undefined
  }

  hasEndedWithoutResult(slot: number): boolean {
    return Atomics.load(this.#views.states, slot) === DONE && this.#views.hasResult[slot] === 0
  }

  /** Ends the task, whatever its state. */
  remove(slot: number): void {
    const { states } = this.#views
    const state = Atomics.compareExchange(states, slot, QUEUED, FREE)
    assert(state !== FREE, 'a task is removed once')
    if (state === RUNNING) return void this.#abandoned.add(slot)
    Atomics.store(states, slot, FREE)
    this.#abandoned.delete(slot)
    this.#usedSlots.splice(this.#usedSlots.indexOf(slot), 1)
    this.#freeSlots.push(slot)
  }
}

/** The thread's side. */
export class SharedTaskRunner implements TaskRunner {
  readonly #views: Views
  readonly #compute: TaskFunction

  constructor(memory: SharedArrayBuffer, compute: TaskFunction) {
    this.#views = viewsOf(memory)
    this.#compute = compute
  }

  claim(): number | undefined {
    const { states, ranks } = this.#views
    for (;;) {
      let first: number | undefined
      for (let slot = 0; slot < TASKS_MAX; slot++) {
        if (Atomics.load(states, slot) === QUEUED && (first === undefined || ranks[slot]! < ranks[first]!)) first = slot
      }
      if (first === undefined || Atomics.compareExchange(states, first, QUEUED, RUNNING) === QUEUED) return first
    }
  }

  run(slot: number): boolean {
    const views = this.#views
    views.hasResult[slot] = Number(this.#compute(inputOf(views, slot), resultOf(views, slot)))
    Atomics.store(views.states, slot, DONE)
    return Atomics.load(views.isAwaited, slot) === 1
  }
}
