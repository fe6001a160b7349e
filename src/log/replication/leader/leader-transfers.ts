// Leadership transfer (thesis 3.10). The leader lets the target catch up, tells it to campaign at once, and loses the
// election to it. That is safe, because it is an ordinary election. A demoted node should lead only where no other node
// can, and a suspect replica cannot lead at all.

import type { LeaderEpoch, LogId, NodeId } from '#foundation/base/brand.ts'
import { asNodeId } from '#foundation/base/brand.ts'
import { comparePositions } from '#foundation/base/position.ts'
import type { Clock, Timer, Timers } from '#foundation/env/env.ts'
import type { RaftTiming } from '#log/raft/raft.ts'
import { raceTimeout, sleepFor } from '#foundation/env/retry.ts'
import { forEachInTurns, PASS_LIMITS } from '#foundation/env/turns.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { binaryBody } from '#log/peers/rpc-bodies.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import type { RaftGroup } from '../group/group.ts'
import { readGroupId } from '../group/group-id.ts'

/**
 * The result of a leadership transfer.
 * - `done`: the target leads.
 * - `not-leader`: no leader is known, or another node took over meanwhile.
 * - `target-unfit`: the target is not a voter, or is down, demoted, damaged, suspect or behind, or its disk is stalled
 *   or full.
 * - `timed-out`: the target has not taken over, but it still might.
 */
export type TransferOutcome = 'done' | 'not-leader' | 'target-unfit' | 'timed-out'

/** An outcome's index is its wire number, so never reorder this list. */
const OUTCOMES: readonly TransferOutcome[] = ['done', 'not-leader', 'target-unfit', 'timed-out']

/** Asks a group's leader to transfer its leadership to the node `to`. */
export const TRANSFER_LEADERSHIP_RPC = defineRpc({
  name: 'TRANSFER',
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

export interface LeaderTransferContext {
  readonly nodeId: NodeId
  readonly clock: Clock
  readonly timers: Timers
  readonly calls: RpcTransport
  readonly timing: Pick<RaftTiming, 'transferMs'>
  get(id: LogId): RaftGroup | undefined
  /** Includes every group that this node leads. */
  groups(): Iterable<RaftGroup>
  leaderOf(id: LogId): { readonly nodeId: NodeId; readonly epoch: LeaderEpoch } | undefined
  /** True if the node is up, and its disk is responsive and not full (law R8 in docs/laws.md). */
  isLeaderEligible(node: NodeId): boolean
  /** True if the node should lead only where no other node can (law R8). */
  isDemoted(node: NodeId): boolean
}

const WATCH_MS = 10
/** A transfer target must have been fully caught up within this time, so that it can catch up again almost at once. */
const BEHIND_MS_MAX = 1_000
export const TRANSFER_LIMITS = {
  concurrent: 64,
  /** Per call of `evacuate`. Each starts an election that bypasses the target's election queue. */
  forced: 1_000,
}
/** A forced transfer interrupts the group even if it fails, so it is not repeated sooner than this. */
const FORCE_INTERVAL_MS = 30_000

interface PendingTransfer {
  readonly group: RaftGroup
  readonly to: NodeId
  readonly epoch: LeaderEpoch
  readonly untilMs: number
  readonly promise: Promise<TransferOutcome>
  readonly settle: (outcome: TransferOutcome) => void
}

export class LeaderTransfers {
  readonly #node: LeaderTransferContext
  readonly #pending = new Map<LogId, PendingTransfer>()
  /**
   * Targets to which a transfer has timed out. They are tried last, since they may have a problem that this node cannot
   * see.
   */
  readonly #declined = new WeakMap<RaftGroup, Set<NodeId>>()
  readonly #forcedMs = new WeakMap<RaftGroup, number>()
  #watching: Timer | undefined
  #closed = false

  constructor(node: LeaderTransferContext) {
    this.#node = node
    TRANSFER_LEADERSHIP_RPC.serve(node.calls, ({ id, to }) => this.#transferAsAsked(id, to))
  }

  /**
   * Transfers the group's leadership, whichever node has it. Resolves within a few seconds, when the target leads or
   * clearly will not.
   */
  async transfer(id: LogId, to: NodeId): Promise<TransferOutcome> {
    const leader = this.#node.leaderOf(id)?.nodeId
    if (leader === undefined) return 'not-leader'
    if (leader === this.#node.nodeId) return this.#transferAsAsked(id, to)
    if (leader === to) return 'done'
    const waitMs = 2 * this.#node.timing.transferMs
    return (await TRANSFER_LEADERSHIP_RPC.tryCall(this.#node.calls, leader, { id, to }, waitMs)) ?? 'timed-out'
  }

  /**
   * Transfers each of this node's leaderships to the first allowed voter that can take it. Resolves when all transfers
   * have ended, or after `withinMs`.
   */
  async handOver(options: {
    readonly withinMs: number
    readonly allowed?: (node: NodeId) => boolean
    /** The nodes to use if no allowed one can take a leadership. */
    readonly fallback?: ((node: NodeId) => boolean) | undefined
  }): Promise<void> {
    const { withinMs, allowed = () => true, fallback } = options
    const untilMs = this.#nowMs + withinMs
    const targetOf = (group: RaftGroup): NodeId | undefined =>
      this.targetOf(group, allowed) ?? (fallback && this.targetOf(group, fallback))
    const running = new Set<Promise<unknown>>()
    const moveAll = async (): Promise<void> => {
      let skipped = 0
      for (const group of [...this.#node.groups()]) {
        if (this.#nowMs >= untilMs) break
        const to = targetOf(group)
        if (to === undefined) {
          if (++skipped % PASS_LIMITS.items === 0) await sleepFor(this.#node.timers, 0)
          continue
        }
        const transfer = this.#transferLocal(group.id, to).finally(() => running.delete(transfer))
        running.add(transfer)
        if (running.size >= TRANSFER_LIMITS.concurrent) await Promise.race(running)
      }
      await Promise.all(running)
    }
    await raceTimeout(this.#node.timers, moveAll(), withinMs)
  }

  /**
   * Starts moving the leaderships of this demoted node to nodes that are not demoted. With `isForced`, a group whose
   * followers do not catch up, as behind a narrow link, is made to elect one of them anyway, and a draining node is the
   * last choice.
   */
  evacuate(options: { readonly isForced: boolean; readonly isDraining?: (node: NodeId) => boolean }): void {
    const { isForced, isDraining = () => false } = options
    const allowed = (node: NodeId): boolean => !this.#node.isDemoted(node)
    let forced = 0
    const force = (group: RaftGroup): void => {
      if (forced < TRANSFER_LIMITS.forced && this.#forceIfStuck(group, allowed, isDraining)) forced++
    }
    if (isForced) forEachInTurns(this.#node, this.#node.groups(), force)
    void this.handOver({
      withinMs: this.#node.timing.transferMs,
      allowed: (node) => allowed(node) && !isDraining(node),
      fallback: isForced ? allowed : undefined,
    })
  }

  #forceIfStuck(group: RaftGroup, allowed: (node: NodeId) => boolean, isDraining: (node: NodeId) => boolean): boolean {
    const { role, followers, voters } = group.raft
    if (role !== 'leader' || this.#nowMs - (this.#forcedMs.get(group) ?? -Infinity) < FORCE_INTERVAL_MS) return false
    if (!this.#declined.has(group) && this.targetOf(group, allowed) !== undefined) return false
    const able = [...followers].filter(
      ([node, { answered, suspect }]) =>
        voters.has(node) && answered && !suspect && allowed(node) && this.#node.isLeaderEligible(node),
    )
    // This replica's log is the longest, so it refuses its vote. The others must be a majority without it.
    if (!voters.hasQuorum((voter) => able.some(([node]) => node === voter))) return false
    able.sort(([a], [b]) => Number(isDraining(a)) - Number(isDraining(b)))
    const [to] = able.reduce((best, candidate) =>
      comparePositions(candidate[1].match, best[1].match) > 0 ? candidate : best,
    )
    this.#forcedMs.set(group, this.#nowMs)
    group.transfer(to, true)
    return true
  }

  /** Starts a transfer of one group's leadership if there is a target, without waiting for the outcome. */
  moveAway(group: RaftGroup, allowed: (node: NodeId) => boolean = () => true): void {
    const to = this.targetOf(group, allowed)
    if (to !== undefined) void this.#transferLocal(group.id, to)
  }

  /**
   * Picks the transfer target: the first voter in preferred order that can take over and to which no transfer has timed
   * out. If all have timed out, starts again with the first. Demoted nodes come last. Undefined if no voter can take
   * over, or this node does not lead.
   */
  targetOf(group: RaftGroup, allowed: (node: NodeId) => boolean): NodeId | undefined {
    if (group.raft.role !== 'leader') return undefined
    const able = group.voters.map(({ nodeId }) => nodeId).filter((node) => allowed(node) && this.#canTake(group, node))
    able.sort((a, b) => Number(this.#node.isDemoted(a)) - Number(this.#node.isDemoted(b)))
    const next = able.find((node) => this.#declined.get(group)?.has(node) !== true)
    if (next === undefined) this.#declined.delete(group)
    return next ?? able[0]
  }

  close(): void {
    this.#closed = true
    this.#watching?.cancel()
    for (const { settle } of this.#pending.values()) settle('timed-out')
    this.#pending.clear()
  }

  /**
   * Whether the node is an eligible, caught-up voter. Always false on a follower, because only the leader tracks
   * replication progress.
   */
  #canTake(group: RaftGroup, node: NodeId): boolean {
    const isVoter = group.voters.some(({ nodeId }) => nodeId === node)
    return isVoter && this.#node.isLeaderEligible(node) && group.followers.isCaughtUp(node, BEHIND_MS_MAX)
  }

  /**
   * A transfer that an operator or the balancer wants. A demoted target would hand the leadership straight back, and a
   * damaged one that has declined before would only pause appends again.
   */
  #transferAsAsked(id: LogId, to: NodeId): Promise<TransferOutcome> {
    const group = this.#node.get(id)
    if (to === this.#node.nodeId || group?.raft.role !== 'leader') return this.#transferLocal(id, to)
    const isStuck = this.#declined.get(group)?.has(to) === true && group.followers.mayBeDamaged(to)
    const isRefused = isStuck || this.#node.isDemoted(to)
    return isRefused ? Promise.resolve('target-unfit') : this.#transferLocal(id, to)
  }

  async #transferLocal(id: LogId, to: NodeId): Promise<TransferOutcome> {
    const under = this.#pending.get(id)
    if (under !== undefined) {
      const outcome = await under.promise
      return under.to === to ? outcome : this.#transferLocal(id, to)
    }
    const group = this.#node.get(id)
    if (this.#closed || group?.raft.role !== 'leader') return 'not-leader'
    if (to === this.#node.nodeId) return 'done'
    if (!this.#canTake(group, to)) return 'target-unfit'
    const epoch = group.raft.term
    group.transfer(to)
    const { promise, resolve } = Promise.withResolvers<TransferOutcome>()
    const untilMs = this.#nowMs + this.#node.timing.transferMs + 10 * WATCH_MS
    this.#pending.set(id, { group, to, epoch, untilMs, promise, settle: resolve })
    this.#watch()
    return promise
  }

  get #nowMs(): number {
    return this.#node.clock.monotonicMs()
  }

  #watch(): void {
    this.#watching ??= this.#node.timers.after(WATCH_MS, () => {
      this.#watching = undefined
      for (const [id, moving] of this.#pending) {
        const outcome = this.#outcomeOf(id, moving)
        if (outcome === undefined) continue
        this.#pending.delete(id)
        this.#remember(moving, outcome)
        moving.settle(outcome)
      }
      if (this.#pending.size > 0) this.#watch()
    })
  }

  #remember({ group, to }: PendingTransfer, outcome: TransferOutcome): void {
    if (outcome !== 'timed-out') {
      this.#declined.delete(group)
      return
    }
    const declined = this.#declined.get(group) ?? new Set()
    this.#declined.set(group, declined.add(to))
  }

  #outcomeOf(id: LogId, { group, to, epoch, untilMs }: PendingTransfer): TransferOutcome | undefined {
    if (this.#node.get(id) !== group) return 'not-leader'
    const { raft } = group
    // If this replica accepts appends again, the transfer failed: it was cancelled because the target went down or was
    // too slow, or this replica was re-elected.
    if (raft.acceptsAppends) return 'timed-out'
    const leader = this.#node.leaderOf(id)
    if (leader !== undefined && leader.epoch > epoch) {
      return leader.nodeId === to ? 'done' : 'not-leader'
    }
    // Give up early if the target is no longer eligible, for example because it is stopping. When all nodes stop
    // together, waiting would use up the time needed to close storage.
    return this.#nowMs >= untilMs || !this.#node.isLeaderEligible(to) ? 'timed-out' : undefined
  }
}
