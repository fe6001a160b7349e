// Batches the ReadIndex confirmations of all groups of a node into shared heartbeat rounds (thesis 6.4, law R9 in
// docs/laws.md), each of which confirms this node's claims. A call joins the next round that begins after it. A round
// asks each node once, and an answer to a round also answers all earlier rounds. A group has at most one waiter in a
// round and one queued for a later round, which its callers share.

import { assert } from '#foundation/base/assert.ts'
import type { LogId, NodeId } from '#foundation/base/brand.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { Clock, Timer, Timers } from '#foundation/env/env.ts'

export interface ReadIndexBatcherOptions {
  readonly env: { readonly clock: Clock; readonly timers: Timers }
  readonly self: NodeId
  readonly timeoutMs: number
  /** Called when a round begins, to request acknowledgements from these nodes. */
  ask(round: number, nodes: ReadonlySet<NodeId>): void
  /**
   * Whether the node has acknowledged this ReadIndex round, or a later one, and accepts the leadership claim with
   * version `claim`.
   */
  supports(node: NodeId, round: number, claim: number): boolean
}

interface Waiter {
  readonly group: LogId
  /** The version of the leadership claim to confirm. */
  readonly claim: number
  readonly voters: VoterSet
  readonly startedMs: number
  readonly promise: Promise<boolean>
  readonly resolve: (confirmed: boolean) => void
  /** The round that this waiter belongs to, or 0 until that round begins. */
  round: number
}

export class ReadIndexBatcher {
  readonly #options: ReadIndexBatcherOptions
  #round = 0
  #beginning: Timer | undefined
  /** Waiters whose round has begun. A later call for the same group waits in `#behind`. */
  readonly #inRound = new Map<LogId, Waiter>()
  readonly #next = new Map<LogId, Waiter>()
  readonly #behind = new Map<LogId, Waiter>()

  constructor(options: ReadIndexBatcherOptions) {
    this.#options = options
  }

  get round(): number {
    return this.#round
  }

  get waiting(): number {
    return this.#inRound.size + this.#next.size + this.#behind.size
  }

  confirm(group: LogId, claim: number, voters: VoterSet): Promise<boolean> {
    const { self, env } = this.#options
    assert(voters.has(self), 'a leader is a voter')
    if (voters.nodes.length === 1) return Promise.resolve(true)
    const queue = this.#inRound.has(group) ? this.#behind : this.#next
    const joined = queue.get(group)
    if (joined !== undefined) {
      assert(joined.claim === claim, 'a claim that was replaced has no callers')
      if (joined.voters.equals(voters)) return joined.promise
      joined.resolve(false)
    }
    const { promise, resolve } = Promise.withResolvers<boolean>()
    const startedMs = env.clock.monotonicMs()
    queue.set(group, { group, claim, voters, startedMs, promise, resolve, round: 0 })
    this.#beginSoon()
    return promise
  }

  /** Re-evaluates the waiters after the node has acknowledged a round or changed its objections. */
  advanced(node: NodeId): void {
    for (const waiter of this.#inRound.values()) {
      if (waiter.voters.has(node) && this.#isConfirmed(waiter)) this.#end(waiter, true)
    }
  }

  /** Fails all pending reads of the group, because this node gave up its leadership or learned of a higher epoch. */
  fail(group: LogId): void {
    for (const queue of [this.#behind, this.#next]) {
      queue.get(group)?.resolve(false)
      queue.delete(group)
    }
    const waiter = this.#inRound.get(group)
    if (waiter !== undefined) this.#end(waiter, false)
  }

  /** Fails the waiters that have timed out. */
  expire(): void {
    const before = this.#options.env.clock.monotonicMs() - this.#options.timeoutMs
    for (const queue of [this.#behind, this.#next]) {
      for (const waiter of queue.values()) {
        if (waiter.startedMs > before) continue
        queue.delete(waiter.group)
        waiter.resolve(false)
      }
    }
    for (const waiter of this.#inRound.values()) {
      if (waiter.startedMs <= before) this.#end(waiter, false)
    }
  }

  close(): void {
    this.#beginning?.cancel()
    for (const queue of [this.#behind, this.#next, this.#inRound]) {
      for (const waiter of queue.values()) waiter.resolve(false)
      queue.clear()
    }
  }

  #beginSoon(): void {
    this.#beginning ??= this.#options.env.timers.soon(() => {
      this.#beginning = undefined
      this.#begin()
    })
  }

  #begin(): void {
    if (this.#next.size === 0) return
    this.#round += 1
    const nodes = new Set<NodeId>()
    for (const waiter of this.#next.values()) {
      waiter.round = this.#round
      this.#inRound.set(waiter.group, waiter)
      for (const voter of waiter.voters.nodes) nodes.add(voter)
    }
    this.#next.clear()
    nodes.delete(this.#options.self)
    this.#options.ask(this.#round, nodes)
  }

  #isConfirmed({ voters, round, claim }: Waiter): boolean {
    const { self, supports } = this.#options
    return voters.hasQuorum((voter) => voter === self || supports(voter, round, claim))
  }

  #end(waiter: Waiter, confirmed: boolean): void {
    this.#inRound.delete(waiter.group)
    waiter.resolve(confirmed)
    const behind = this.#behind.get(waiter.group)
    if (behind === undefined) return
    this.#behind.delete(waiter.group)
    this.#next.set(waiter.group, behind)
    this.#beginSoon()
  }
}
