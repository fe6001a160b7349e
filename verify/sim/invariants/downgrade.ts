// Tracks whether nodes can still be rolled back to the released build, which holds until the feature level exceeds what it supports.

import type { Simulation } from '#foundation/env/sim/simulation.ts'
import type { SimNode } from '../cluster/node.ts'
import type { Problem } from '../world/problems.ts'

/** Matches the errors with which the released build rejects a directory or metadata of a later feature level. */
const REFUSAL = /needs a newer Chronik|written by a later version of Chronik|is at feature level/
/** How long the other nodes may take to notice that a node runs a different build. */
const NOTICED_MS_MAX = 3_000

export class DowngradeChecker {
  readonly #simulation: Simulation
  readonly #nodes: () => readonly SimNode[]
  /** The highest feature level that the released build supports, or Infinity if the seed has no released build. */
  readonly #level: number
  /** The time at which a rollback became known to be impossible. */
  #closedMs: number | undefined
  #refused: Problem | undefined

  constructor(simulation: Simulation, nodes: () => readonly SimNode[], level: number) {
    this.#level = level
    this.#simulation = simulation
    this.#nodes = nodes
  }

  /**
   * Returns true until a node is seen at a feature level that the released build does not support. Poll it, so that the time of that
   * change is recorded.
   */
  isOpen(): boolean {
    // Without a released build there is nothing to track, and reading every node's level at each poll is expensive.
    if (this.#level === Infinity) return true
    if (this.#closedMs === undefined && this.#nodes().some((node) => node.level > this.#level)) {
      this.#closedMs = this.#simulation.nowMs
    }
    return this.#closedMs === undefined
  }

  /**
   * Called when a released node that started at `begunMs` fails. Returns true if it legitimately refused a newer feature level. A
   * refusal is a bug if the node had been running long before the level rose, because its presence should have blocked the rise.
   */
  isRefused(problem: Problem, begunMs: number): boolean {
    if (!REFUSAL.test(problem.text)) return false
    this.#refused ??= problem
    if (this.isOpen()) this.#closedMs = this.#simulation.nowMs
    return this.#closedMs === undefined || this.#closedMs - begunMs < NOTICED_MS_MAX
  }

  /**
   * Reports a problem if a released node refused to run although the feature level never exceeded what it supports. Call it once all
   * nodes are up.
   */
  check(report: (problem: Problem) => void): void {
    const refused = this.#refused
    if (refused !== undefined && this.#nodes().every((node) => node.level <= this.#level)) {
      report({ ...refused, text: `although the cluster is at a level that it supports, ${refused.text}` })
    }
  }
}
