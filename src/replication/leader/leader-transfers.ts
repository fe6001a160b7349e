// Leaderships that move on purpose (thesis 3.10): the leader lets the other catch up, tells it to campaign at once, and loses to
// it. Nothing is at risk: it is an election like any other, only that everyone is there for it.

import type { LeaderEpoch, LogId, NodeId } from '../../base/brand.ts'
import { asNodeId } from '../../base/brand.ts'
import type { Clock, Timer, Timers } from '../../env/env.ts'
import type { RaftTiming } from '../../raft/raft.ts'
import { Level } from '../../base/format-level.ts'
import { raceTimeout } from '../../env/retry.ts'
import { defineRpc } from '../../peers/define-rpc.ts'
import { binaryBody } from '../../peers/rpc-bodies.ts'
import type { RpcTransport } from '../../peers/rpc.ts'
import type { RaftGroup } from '../group/group.ts'
import { readGroupId } from '../group/group-id.ts'

/**
 * - `done`: the target leads.
 * - `not-leader`: nobody is known to lead, or somebody else took over meanwhile.
 * - `target-unfit`: it is no voter, down, suspect, behind, or its disk stalls or is full; nothing was tried.
 * - `timed-out`: the target did not take it; whether it still will is not known.
 */
export type TransferOutcome = 'done' | 'not-leader' | 'target-unfit' | 'timed-out'

/** By their numbers in answers: never changed. */
const OUTCOMES: readonly TransferOutcome[] = ['done', 'not-leader', 'target-unfit', 'timed-out']

/** To the leader of a group: hand it over to the node `to`. */
export const TRANSFER_RPC = defineRpc({
  name: 'TRANSFER',
  since: Level.FIRST,
  request: binaryBody(
    (reader) => ({ id: readGroupId(reader), to: asNodeId(reader.int32()) }),
    (writer, { id, to }) => {
      writer.string(id, false)
      writer.int32(to)
    },
  ),
  response: binaryBody(
    (reader) => (reader.remaining === 1 ? OUTCOMES[reader.uint8()] : undefined) ?? reader.fail('an unknown outcome'),
    (writer, outcome) => writer.int8(OUTCOMES.indexOf(outcome)),
  ),
})

export interface TransferNode {
  readonly nodeId: NodeId
  readonly clock: Clock
  readonly timers: Timers
  readonly calls: RpcTransport
  /** How long a group lets a transfer take. */
  readonly timing: Pick<RaftTiming, 'transferMs'>
  get(id: LogId): RaftGroup | undefined
  groups(): Iterable<RaftGroup>
  leaderOf(id: LogId): { readonly nodeId: NodeId; readonly epoch: LeaderEpoch } | undefined
  /** Up, and its disk answers and has room (law R8). */
  isLeaderEligible(node: NodeId): boolean
}

const WATCH_MS = 10
/** A follower that held everything so long ago catches up at once. */
const BEHIND_MS_MAX = 1_000
const AT_ONCE_MAX = 64

interface Moving {
  readonly group: RaftGroup
  readonly to: NodeId
  readonly epoch: LeaderEpoch
  readonly untilMs: number
  readonly promise: Promise<TransferOutcome>
  readonly settle: (outcome: TransferOutcome) => void
}

export class LeaderTransfers {
  readonly #node: TransferNode
  readonly #moving = new Map<LogId, Moving>()
  /** Those that did not take the group when it was their turn: they may have reasons that nobody here knows. */
  readonly #declined = new WeakMap<RaftGroup, Set<NodeId>>()
  #watching: Timer | undefined
  #closed = false

  constructor(node: TransferNode) {
    this.#node = node
    TRANSFER_RPC.serve(node.calls, ({ id, to }) => this.#here(id, to))
  }

  /** Wherever the group is led. Resolves when the target leads, or it is clear that it will not, within some seconds. */
  async transfer(id: LogId, to: NodeId): Promise<TransferOutcome> {
    const leader = this.#node.leaderOf(id)?.nodeId
    if (leader === undefined) return 'not-leader'
    if (leader === this.#node.nodeId) return this.#here(id, to)
    if (leader === to) return 'done'
    const waitMs = 2 * this.#node.timing.transferMs
    return (await TRANSFER_RPC.tryCall(this.#node.calls, leader, { id, to }, waitMs)) ?? 'timed-out'
  }

  /**
   * Every leadership of this node that one of the nodes can take goes to the first of its voters that can. Resolves when all
   * have moved or failed to, or after the time.
   */
  async handOver(options: { readonly withinMs: number; readonly allowed?: (node: NodeId) => boolean }): Promise<void> {
    const { withinMs, allowed = () => true } = options
    const untilMs = this.#nowMs + withinMs
    const queue = [...this.#node.groups()].values()
    const moveEach = async (): Promise<void> => {
      for (const group of queue) {
        const to = this.#nowMs < untilMs ? this.targetOf(group, allowed) : undefined
        if (to !== undefined) await this.#here(group.id, to)
      }
    }
    const moves = Array.from({ length: AT_ONCE_MAX }, moveEach)
    await raceTimeout(this.#node.timers, Promise.all(moves), withinMs)
  }

  /** One group's leadership goes where it can, if it can; whether it did shows in the group. */
  moveAway(group: RaftGroup): void {
    const to = this.targetOf(group, () => true)
    if (to !== undefined) void this.#here(group.id, to)
  }

  /**
   * The first voter, in preferred order, that can take the group over from this node, and has not failed to; where all have, the
   * first again. None where it does not lead.
   */
  targetOf(group: RaftGroup, allowed: (node: NodeId) => boolean): NodeId | undefined {
    const able = group.voters.map(({ nodeId }) => nodeId).filter((node) => allowed(node) && this.#canTake(group, node))
    const next = able.find((node) => this.#declined.get(group)?.has(node) !== true)
    if (next === undefined) this.#declined.delete(group)
    return next ?? able[0]
  }

  /** How many groups this node leads that another one could take over at this moment. */
  transferableCount(): number {
    let count = 0
    for (const group of this.#node.groups()) {
      if (group.raft.role === 'leader' && this.targetOf(group, () => true)) count++
    }
    return count
  }

  close(): void {
    this.#closed = true
    this.#watching?.cancel()
    for (const { settle } of this.#moving.values()) settle('timed-out')
    this.#moving.clear()
  }

  /** Only a leader knows of anybody who is caught up. */
  #canTake(group: RaftGroup, node: NodeId): boolean {
    const isVoter = group.voters.some(({ nodeId }) => nodeId === node)
    return isVoter && this.#node.isLeaderEligible(node) && group.followers.isCaughtUp(node, BEHIND_MS_MAX)
  }

  async #here(id: LogId, to: NodeId): Promise<TransferOutcome> {
    const under = this.#moving.get(id)
    if (under !== undefined) {
      const outcome = await under.promise
      return under.to === to ? outcome : this.#here(id, to)
    }
    const group = this.#node.get(id)
    if (this.#closed || group?.raft.role !== 'leader') return 'not-leader'
    if (to === this.#node.nodeId) return 'done'
    if (!this.#canTake(group, to)) return 'target-unfit'
    const epoch = group.raft.term
    group.transfer(to)
    const { promise, resolve } = Promise.withResolvers<TransferOutcome>()
    const untilMs = this.#nowMs + this.#node.timing.transferMs + 10 * WATCH_MS
    this.#moving.set(id, { group, to, epoch, untilMs, promise, settle: resolve })
    this.#watch()
    return promise
  }

  get #nowMs(): number {
    return this.#node.clock.monotonicMs()
  }

  #watch(): void {
    this.#watching ??= this.#node.timers.after(WATCH_MS, () => {
      this.#watching = undefined
      for (const [id, moving] of this.#moving) {
        const outcome = this.#outcomeOf(id, moving)
        if (outcome === undefined) continue
        this.#moving.delete(id)
        this.#remember(moving, outcome)
        moving.settle(outcome)
      }
      if (this.#moving.size > 0) this.#watch()
    })
  }

  #remember({ group, to }: Moving, outcome: TransferOutcome): void {
    if (outcome !== 'timed-out') {
      this.#declined.delete(group)
      return
    }
    const declined = this.#declined.get(group) ?? new Set()
    this.#declined.set(group, declined.add(to))
  }

  #outcomeOf(id: LogId, { group, to, epoch, untilMs }: Moving): TransferOutcome | undefined {
    if (this.#node.get(id) !== group) return 'not-leader'
    const { raft } = group
    // It called the transfer off: the target went away, or took too long. Or it was elected anew.
    if (raft.acceptsAppends) return 'timed-out'
    const leader = this.#node.leaderOf(id)
    if (leader !== undefined && leader.epoch > epoch) {
      return leader.nodeId === to ? 'done' : 'not-leader'
    }
    // A target that is stopping does not campaign. When all nodes stop together, the wait would use up the time for closing storage.
    return this.#nowMs >= untilMs || !this.#node.isLeaderEligible(to) ? 'timed-out' : undefined
  }
}
