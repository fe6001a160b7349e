// Keeps a node that has lost its disk from founding a second cluster (law R6 in docs/laws.md, decision 0058). A founder
// cannot tell a first start from a lost disk, but the members of an existing cluster keep dialling a missing node's
// address. So a founder listens briefly before it founds a cluster, and keeps waiting while such members connect.

import type { Clock } from '#foundation/env/env.ts'
import type { HandshakeFailure } from './transport/handshake.ts'

/**
 * The delay for a single founder. Members of an existing cluster reconnect twice a second, and send their member list
 * within another second.
 */
const SOLE_FOUNDER_MS = 2_000
/**
 * The delay for several founders. It is shorter, because they rarely all lose their data at once and every new cluster
 * has to wait this long.
 */
const FOUNDERS_MS = 1_000
/**
 * The extra wait after a member's connection attempt. Longer than the pause between its attempts, even on a busy
 * machine.
 */
const AFTER_CALL_MS = 4_000

export class FoundingDelay {
  readonly #clock: Clock
  readonly #endMs: number
  /** Why this node must never found a cluster, if that is so. */
  readonly #prohibition: string | undefined
  #lastCall: { readonly atMs: number; readonly caller: string } | undefined
  /**
   * Once set, connection attempts no longer extend the delay, because operators use a different secret to separate a
   * new cluster from an old one.
   */
  #callersHaveOtherSecret = false

  /** The delay starts now, so the Raft port must already be listening. With a `prohibition`, it never ends. */
  constructor(
    clock: Clock,
    founders: number,
    delayMs = founders === 1 ? SOLE_FOUNDER_MS : FOUNDERS_MS,
    prohibition?: string,
  ) {
    this.#prohibition = prohibition
    this.#clock = clock
    this.#endMs = clock.monotonicMs() + delayMs
  }

  get isOver(): boolean {
    return this.#clock.monotonicMs() >= this.#endMs && this.waitsFor === undefined
  }

  /** Why the delay is extended, or undefined if it is not. */
  get waitsFor(): string | undefined {
    if (this.#prohibition !== undefined) return this.#prohibition
    const call = this.#lastCall
    if (call === undefined || this.#callersHaveOtherSecret) return undefined
    if (this.#clock.monotonicMs() - call.atMs >= AFTER_CALL_MS) return undefined
    return (
      `${call.caller} belongs to an existing cluster and expects one of its members at this Raft address. Start this node with its ` +
      "own data directory and that cluster's secret, or give a new cluster other addresses"
    )
  }

  onRefused({ fault, claimed, callerHasCluster }: HandshakeFailure, remote: string): void {
    if (fault === 'secret-mismatch') this.#callersHaveOtherSecret = true
    if (callerHasCluster !== true) return
    this.#lastCall = { atMs: this.#clock.monotonicMs(), caller: `node ${claimed} at ${remote}` }
  }
}
