// Samples the other nodes' clocks, and whether they have memory for more schedules. A leader delivers only while its
// clock agrees with a majority of its partition's Raft voters, so that one wrong clock delivers nothing early. A peer's
// clock is stored relative to this node's monotonic clock, so a jump of this node's wall clock shows at once. Nodes are
// asked only while this node leads a partition that has or receives schedules.

import type { NodeId } from '#foundation/base/brand.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import { Condition } from '#foundation/env/condition.ts'
import type { Env } from '#foundation/env/env.ts'
import type { ScheduleCluster } from './ports.ts'
import { SCHEDULE_STATUS_RPC } from './schedule-rpc.ts'

export const CLOCK_SKEW_MS_MAX = 5000
/** It also bounds the error of a sample, to half of this. */
const CALL_TIMEOUT_MS = 1000
const REFRESH_MS = 900
const EXPIRY_MS = 3000

/** `unknown` means that fewer than a majority have responded. */
export type ClockVerdict = 'agrees' | 'skewed' | 'unknown'

interface Sample {
  readonly monotonicMs: number
  readonly wallMs: number
  readonly isFull: boolean
}

export class PeerStatus {
  readonly #clock: Env['clock']
  readonly #cluster: Pick<ScheduleCluster, 'nodeId' | 'calls'>
  readonly #samples = new Map<NodeId, Sample>()
  readonly #askedAtMs = new Map<NodeId, number>()
  readonly #asking = new Set<NodeId>()
  readonly #answered = new Condition()

  constructor(clock: Env['clock'], cluster: Pick<ScheduleCluster, 'nodeId' | 'calls'>) {
    this.#clock = clock
    this.#cluster = cluster
  }

  /** Asks the voters that were not asked recently. */
  refresh({ nodes }: VoterSet, ageMsMin = REFRESH_MS): void {
    const nowMs = this.#clock.monotonicMs()
    for (const node of nodes) {
      if (node === this.#cluster.nodeId || this.#asking.has(node)) continue
      if (nowMs - (this.#askedAtMs.get(node) ?? -Infinity) >= ageMsMin) void this.#ask(node)
    }
  }

  /** Whether this node's clock is close to those of a majority of the voters, by the samples at hand. */
  agrees(voters: VoterSet): boolean {
    return this.#isInMajority(this.#cluster.nodeId, voters)
  }

  /**
   * Like `agrees`, but by samples of any age, so that an idle partition need not wait. If it returns false, it asks for
   * new ones.
   */
  agreesWithLastSamples(voters: VoterSet): boolean {
    const isClose = (node: NodeId): boolean =>
      Math.abs(this.#aheadMs(node, this.#samples.get(node)) ?? Infinity) <= CLOCK_SKEW_MS_MAX
    if (voters.hasQuorum(isClose)) return true
    this.refresh(voters, 0)
    return false
  }

  /** Like `agrees`, but takes new samples before it concludes anything else. */
  async check(voters: VoterSet): Promise<ClockVerdict> {
    if (!this.agrees(voters)) {
      this.refresh(voters, 0)
      await this.#answered.until(() => this.agrees(voters) || !voters.nodes.some((node) => this.#asking.has(node)))
    }
    if (this.agrees(voters)) return 'agrees'
    return voters.hasQuorum((node) => this.#aheadMs(node) !== undefined) ? 'skewed' : 'unknown'
  }

  /** A voter whose clock agrees with the majority. */
  soundVoter(voters: VoterSet): NodeId | undefined {
    return voters.final.nodes.find((node) => this.#isInMajority(node, voters))
  }

  fullVoter({ nodes }: VoterSet): NodeId | undefined {
    return nodes.find((node) => this.#fresh(node)?.isFull === true)
  }

  #isInMajority(node: NodeId, voters: VoterSet): boolean {
    const own = this.#aheadMs(node)
    if (own === undefined) return false
    return voters.hasQuorum((other) => Math.abs((this.#aheadMs(other) ?? Infinity) - own) <= CLOCK_SKEW_MS_MAX)
  }

  /** How far the node's wall clock is ahead of this node's. */
  #aheadMs(node: NodeId, sample = this.#fresh(node)): number | undefined {
    if (node === this.#cluster.nodeId) return 0
    return sample && sample.wallMs + (this.#clock.monotonicMs() - sample.monotonicMs) - this.#clock.nowMs()
  }

  #fresh(node: NodeId): Sample | undefined {
    const sample = this.#samples.get(node)
    return sample !== undefined && this.#clock.monotonicMs() - sample.monotonicMs <= EXPIRY_MS ? sample : undefined
  }

  async #ask(node: NodeId): Promise<void> {
    const { calls } = this.#cluster
    if (calls === undefined) return
    const sentMs = this.#clock.monotonicMs()
    this.#askedAtMs.set(node, sentMs)
    this.#asking.add(node)
    const status = await SCHEDULE_STATUS_RPC.tryCall(calls, node, null, CALL_TIMEOUT_MS)
    this.#asking.delete(node)
    const tookMs = this.#clock.monotonicMs() - sentMs
    // A paused process can see a late response before its timeout.
    if (status !== undefined && tookMs <= CALL_TIMEOUT_MS) {
      this.#samples.set(node, { monotonicMs: sentMs + tookMs / 2, wallMs: status.nowMs, isFull: status.isFull })
    }
    this.#answered.wake()
  }
}
