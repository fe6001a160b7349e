// Checks controlled shutdown (`chronik.stop.wait.ms`): no stopping node may leave the others without a majority.

import type { Problem } from '../world/problems.ts'

export interface ShutdownInvariantCheckerOptions {
  readonly nodes: number
  /** How long a stopping node may wait. With 0 it stops at once. */
  readonly waitMs: number
  readonly nowMs: () => number
  readonly report: (problem: Problem) => void
}

export class ShutdownInvariantChecker {
  readonly waitMs: number
  readonly #options: ShutdownInvariantCheckerOptions
  /** The time of the stop request, for each node that has not restarted since. */
  readonly #told = new Map<number, number>()
  /** The nodes that have decided that they may stop. */
  readonly #gone = new Set<number>()

  constructor(options: ShutdownInvariantCheckerOptions) {
    this.waitMs = options.waitMs
    this.#options = options
  }

  told(id: number): void {
    if (!this.#told.has(id)) this.#told.set(id, this.#options.nowMs())
  }

  /** Called when the node decides to stop. `up` lists the other nodes that it sees as up. */
  goes(id: number, up: readonly number[]): void {
    const { nodes, waitMs, nowMs, report } = this.#options
    const toldMs = this.#told.get(id)
    // Skip the check once the maximum wait has passed, because the node may then stop regardless. Allow 1 ms for rounding.
    if (toldMs === undefined || nowMs() - toldMs >= waitMs - 1) return
    const staying = up.filter((other) => !this.#gone.has(other))
    this.#gone.add(id)
    const majority = Math.floor(nodes / 2) + 1
    const isNeeded = staying.length < majority && up.length + 1 >= majority
    if (!isNeeded || up.every((other) => this.#told.has(other))) return
    const text = `it left, and of ${nodes} nodes only ${staying.join(', ') || 'none'} stayed`
    report({ name: 'left-too-early', where: `node-${id}`, text })
  }

  /** Called when the node's process has exited. */
  ended(id: number): void {
    this.#told.delete(id)
    this.#gone.delete(id)
  }
}
