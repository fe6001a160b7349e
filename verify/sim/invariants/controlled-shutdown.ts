// Nodes that leave only when the others can do without them (`chronik.stop.wait.ms`): none of them may leave a minority behind.

import type { Problem } from '../world/problems.ts'

export interface ShutdownWatchOptions {
  readonly nodes: number
  /** For how long a node that is told to stop may go on; 0: it goes at once. */
  readonly waitMs: number
  readonly nowMs: () => number
  readonly report: (problem: Problem) => void
}

export class ShutdownWatch {
  readonly waitMs: number
  readonly #options: ShutdownWatchOptions
  /** When each was told, by the ids of nodes that have not been started anew since. */
  readonly #told = new Map<number, number>()
  /** Those that found that they may go. */
  readonly #gone = new Set<number>()

  constructor(options: ShutdownWatchOptions) {
    this.waitMs = options.waitMs
    this.#options = options
  }

  told(id: number): void {
    if (!this.#told.has(id)) this.#told.set(id, this.#options.nowMs())
  }

  /** It goes; `up` are the others that it sees. */
  goes(id: number, up: readonly number[]): void {
    const { nodes, waitMs, nowMs, report } = this.#options
    const toldMs = this.#told.get(id)
    // It need not wait any longer. Sums of virtual times are rounded.
    if (toldMs === undefined || nowMs() - toldMs >= waitMs - 1) return
    const staying = up.filter((other) => !this.#gone.has(other))
    this.#gone.add(id)
    const majority = Math.floor(nodes / 2) + 1
    const isNeeded = staying.length < majority && up.length + 1 >= majority
    if (!isNeeded || up.every((other) => this.#told.has(other))) return
    const text = `it left, and of ${nodes} nodes only ${staying.join(', ') || 'none'} stayed`
    report({ name: 'left-too-early', where: `node-${id}`, text })
  }

  /** Its process is gone. */
  ended(id: number): void {
    this.#told.delete(id)
    this.#gone.delete(id)
  }
}
