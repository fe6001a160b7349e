// Whether a node may still go back to the released build: as long as the cluster writes no formats of a later level than it knows.

import type { Simulation } from '../../../src/env/sim/simulation.ts'
import type { SimNode } from '../cluster/node.ts'
import type { Problem } from '../world/problems.ts'

/** How the released build refuses a directory, and ends at metadata, of a later level. */
const REFUSAL = /needs a newer Chronik|written by a later version of Chronik|has formats of level|is at feature level/
/** So long the others may take to notice that another build runs on a node now. */
const NOTICED_MS_MAX = 3_000

export class DowngradeWatch {
  readonly #simulation: Simulation
  readonly #nodes: () => readonly SimNode[]
  /** The highest feature level that the released build supports. */
  readonly #level: number
  /** Since when it is known that there is none. */
  #closedMs: number | undefined
  #refused: Problem | undefined

  constructor(simulation: Simulation, nodes: () => readonly SimNode[], level: number) {
    this.#level = level
    this.#simulation = simulation
    this.#nodes = nodes
  }

  /**
   * Whether it is open, as an operator learns it from whoever is up; where nobody knows it, the released build says so itself. Asked
   * again and again, so that it notes when that changes.
   */
  isOpen(): boolean {
    if (this.#closedMs === undefined && this.#nodes().some((node) => node.level > this.#level)) {
      this.#closedMs = this.#simulation.nowMs
    }
    return this.#closedMs === undefined
  }

  /**
   * A node of the released build, which began at that time, did not start, or ended: true where it was right, and goes on as today's
   * build. Where it had long been there when the level rose, the others should have known.
   */
  isRefused(problem: Problem, begunMs: number): boolean {
    if (!REFUSAL.test(problem.text)) return false
    this.#refused ??= problem
    if (this.isOpen()) this.#closedMs = this.#simulation.nowMs
    return this.#closedMs === undefined || this.#closedMs - begunMs < NOTICED_MS_MAX
  }

  /** Once all nodes are up: what was refused must have been of a later level, which is never taken back. */
  check(report: (problem: Problem) => void): void {
    const refused = this.#refused
    if (refused !== undefined && this.#nodes().every((node) => node.level <= this.#level)) {
      report({ ...refused, text: `although the cluster is at a level that it supports, ${refused.text}` })
    }
  }
}
