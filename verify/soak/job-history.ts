// What became of each job. Jobs are numbered from 0.

import { Problems } from './audit.ts'

export class JobHistory {
  acknowledged = 0
  /** The number of successful runs, including repeated ones. */
  runs = 0
  readonly #dueMs: number[] = []
  readonly #mustRun: boolean[] = []
  readonly #hasRun: boolean[] = []
  readonly #problems = new Problems()

  /** The number of jobs, which is also the next job's number. */
  get size(): number {
    return this.#dueMs.length
  }

  add(dueMs: number): void {
    this.#dueMs.push(dueMs)
    this.#mustRun.push(false)
    this.#hasRun.push(false)
  }

  acknowledge(n: number): void {
    this.#mustRun[n] = true
    this.acknowledged++
  }

  ran(n: number, atMs: number): void {
    const dueMs = this.#dueMs[n]
    if (dueMs === undefined) return this.#problems.add(`job ${n} ran, but was never added`)
    if (atMs < dueMs) this.#problems.add(`job ${n} ran ${dueMs - atMs} ms early`)
    this.#hasRun[n] = true
    this.runs++
  }

  /** The acknowledged jobs that have not run. */
  waiting(): number[] {
    return this.#mustRun.flatMap((mustRun, n) => (mustRun && this.#hasRun[n] === false ? [n] : []))
  }

  /** Call this once, after the last run. */
  finish(): string[] {
    for (const n of this.waiting()) this.#problems.add(`job ${n} was acknowledged, and never ran`)
    if (this.acknowledged * 2 <= this.size) this.#problems.add(`only ${this.acknowledged} jobs were acknowledged`)
    return this.#problems.list()
  }
}
