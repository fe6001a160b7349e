// Hands a stopping node's leaderships over. The node stays until other nodes lead, as in Kafka's controlled shutdown,
// so that clients meet neither a dead leader nor an election. It waits for peers that are *late*: slow, or silent for a
// short time with their port still open. It does not wait for peers that are dead, stopping or out of disk space.

import type { NodeId } from '#foundation/base/brand.ts'
import type { Env } from '#foundation/env/env.ts'
import { RetryLoop } from '#foundation/env/retry.ts'
import { filterInTurns } from '#foundation/env/turns.ts'
import type { RaftGroup } from '#log/replication/group/group.ts'
import type { MultiRaft } from '#log/replication/multiraft.ts'

export interface HandoverPatience {
  /** The handover ends when no leadership has moved for this long. */
  readonly stallMs: number
  /** A peer that this node lost longer ago is no longer late. */
  readonly lateMs: number
}

/** The longest patience. */
export const HANDOVER_STALL_MS = 15_000

export const HANDOVER_PATIENCE = {
  /** Fits into the 10 s after which Docker and supervisord kill. Peers that pause for seconds still get to take over. */
  plain: { stallMs: 6_000, lateMs: 4_000 },
  /** An operator who sets `chronik.stop.wait.ms` has given the supervisor a longer timeout. */
  waiting: { stallMs: HANDOVER_STALL_MS, lateMs: HANDOVER_STALL_MS },
} as const satisfies Record<string, HandoverPatience>
const RETRY_MS = 50

export interface HandoverOptions {
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly node: MultiRaft
  readonly signal: AbortSignal
  readonly patience: HandoverPatience
}

export class Handover {
  readonly #options: HandoverOptions
  /**
   * The groups that this node has led since it was told to stop. A leader whose peers are late steps down, but has no
   * successor yet.
   */
  readonly #led: Set<RaftGroup>

  constructor(options: HandoverOptions) {
    this.#options = options
    this.#led = new Set(options.node.services.led)
  }

  /**
   * Resolves with the number of groups that still await a successor. `onWaiting` gets that number after each attempt
   * that leaves some.
   */
  async run(untilMs: number, onWaiting: (groups: number) => void): Promise<number> {
    const { env, node, signal, patience } = this.#options
    const loop = new RetryLoop(env, { delay: RETRY_MS, timeoutMs: patience.stallMs, signal })
    const leftMs = (): number => Math.max(0, untilMs - env.clock.monotonicMs())
    for (let fewest = Infinity; ;) {
      for (const group of node.services.led) this.#led.add(group)
      await node.leave(Math.min(loop.deadline.leftMs, leftMs()))
      const { length } = await filterInTurns(env, this.#led, (group) => this.#awaitsSuccessor(group))
      if (length === 0) return 0
      if (length < fewest) loop.deadline.restart()
      fewest = Math.min(fewest, length)
      onWaiting(length)
      if (leftMs() === 0 || !(await loop.again())) return length
    }
  }

  /** A group that can't go on without this node gains nothing from a successor. */
  #awaitsSuccessor({ id, isClosed, voterSet }: RaftGroup): boolean {
    const { node } = this.#options
    const { cluster, nodeId } = node
    if (isClosed || (node.leaderOf(id)?.nodeId ?? nodeId) !== nodeId) return false
    const mayLead = (peer: NodeId): boolean =>
      this.#mayRemain(peer) && !cluster.stopOrder.isStopRequested(peer) && !cluster.fullPeers.has(peer)
    return voterSet.hasQuorum((voter) => this.#mayRemain(voter)) && voterSet.nodes.some(mayLead)
  }

  #mayRemain(peer: NodeId): boolean {
    const { cluster, nodeId } = this.#options.node
    // `stopOrder` is the agreed order of the nodes that are stopping. `doubts` tracks the peers that this node has
    // lost.
    const { stopOrder, doubts } = cluster
    if (peer === nodeId || (stopOrder.isStopRequested(peer) && stopOrder.goesFirst(peer))) return false
    if (cluster.isUp(peer)) return true
    return !cluster.refusesConnections(peer) && (doubts.lostForMs(peer) ?? Infinity) < this.#options.patience.lateMs
  }
}
