// Rebalances leaders by leadership transfer, a few at a time: back to each partition's preferred replica once it is
// eligible (Kafka's `auto.leader.rebalance.enable`), and away from a node that is being drained. Each node moves only
// the partitions that it leads. `controller/leader-racks.ts` says which replicas are preferred.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import { LEADER_RACKS_CONFIG } from '#foundation/base/config/topic/leader-rack-configs.ts'
import { betterLeadersOf, firstUnknownRack } from '#kafka/controller/leader-racks.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { logIdOf, METADATA_LOG_ID, type MetadataChange } from '#kafka/controller/metadata/metadata-image.ts'
import { raftMembershipOf } from '#kafka/controller/reassignment/groups.ts'
import { nodeIdsOf } from '#kafka/controller/reassignment/membership.ts'
import { partitionOfLog } from '#kafka/controller/records/tier.ts'
import { type Env, type Timer, TIMER_MS_MAX } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { backoffMs } from '#foundation/env/retry.ts'
import { filterInTurns } from '#foundation/env/turns.ts'
import type { ReplicatedLogHost, ReplicatedLog } from '#log/replicated-log/replicated-log.ts'

/** The check interval while this node is being drained. */
const DRAIN_CHECK_MS = 1_000
/** A transfer pauses its partition briefly, so few run at once, unless there are thousands to do. */
export const CONCURRENT_TRANSFERS = { min: 4, max: 128 }
const CONCURRENT_SHARE = 1 / 50
/** A log whose target is down finishes at once, so yield to the event loop after this many. */
const LOGS_PER_TURN = 200
/**
 * A failed transfer has paused its partition for nothing, and fails again if the preferred replica has the slowest
 * disk.
 */
const FAILED_TRANSFER_DELAY = { firstMs: 30_000, maxMs: 300_000 }

const WARN_INTERVAL_MS = 3_600_000
/** Stands for the current leader when every replica is to be ranked as a possible successor. */
const NO_LEADER = -1

interface FailedTransfers {
  readonly target: NodeId
  readonly failures: number
  readonly retryAtMs: number
}

export interface LeaderBalancerOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>
  readonly host: ReplicatedLogHost
  readonly metadata: Pick<MetadataView, 'image' | 'brokerConfigs' | 'topicConfigs' | 'onChange'>
}

export class LeaderBalancer {
  readonly #options: LeaderBalancerOptions
  #stopListening: readonly (() => void)[] = []
  /** The logs that this node may lead although it should not. No other log is looked at. */
  readonly #candidates = new Set<LogId>()
  readonly #failed = new WeakMap<ReplicatedLog, FailedTransfers>()
  readonly #warnings: QuietLog
  #timer: Timer | undefined
  #checking = false
  #closed = false

  constructor(options: LeaderBalancerOptions) {
    this.#options = options
    this.#warnings = new QuietLog({ ...options.env, intervalMs: WARN_INTERVAL_MS })
  }

  start(): void {
    const { host, metadata } = this.#options
    this.#stopListening = [
      metadata.onChange((change) => this.#onMetadataChange(change)),
      host.onReplicaChanged((id) => this.#candidates.add(id)),
    ]
    this.#considerAll()
    this.#checkAfter(this.#intervalMs)
  }

  #onMetadataChange({
    before,
    topicsChanged,
    drainingChanged,
    brokersChanged,
    brokerConfigsChanged,
  }: MetadataChange): void {
    for (const topic of topicsChanged) {
      const earlier = before.topicsById.get(topic.id)
      const hasNewConfigs = topic.configs !== earlier?.configs
      for (const { index, membership } of topic.partitions) {
        if (hasNewConfigs || membership !== earlier.partitions[index]?.membership)
          this.#candidates.add(logIdOf(topic, index))
      }
    }
    // A broker may have changed its rack, and the broker configs hold the default leader racks.
    if (drainingChanged || brokersChanged || brokerConfigsChanged) this.#considerAll()
    if (drainingChanged) this.#checkAfter(0)
  }

  #considerAll(): void {
    for (const { id } of this.#options.host.logs()) this.#candidates.add(id)
  }

  close(): void {
    this.#closed = true
    for (const stop of this.#stopListening) stop()
    this.#timer?.cancel()
  }

  get #intervalMs(): number {
    const { metadata, host } = this.#options
    if (metadata.image.draining.has(host.nodeId)) return DRAIN_CHECK_MS
    const seconds = metadata.brokerConfigs()['leader.imbalance.check.interval.seconds']
    return Math.min(seconds * 1000, TIMER_MS_MAX)
  }

  #checkAfter(ms: number): void {
    if (this.#closed || this.#checking) return
    this.#timer?.cancel()
    this.#timer = this.#options.env.timers.after(ms, () => {
      this.#checking = true
      void this.#check().then(() => {
        this.#checking = false
        this.#checkAfter(this.#intervalMs)
      })
    })
  }

  async #check(): Promise<void> {
    const { host, env } = this.#options
    const misplaced = await filterInTurns(env, this.#candidates, (id) => this.#keepIfMisplaced(id))
    const ids = misplaced.values()
    let moved = 0
    let seen = 0
    const { min, max } = CONCURRENT_TRANSFERS
    const concurrency = Math.min(max, Math.max(min, Math.floor(misplaced.length * CONCURRENT_SHARE)))
    const isBulk = concurrency > min
    const moveEach = async (): Promise<void> => {
      for (const id of ids) {
        const log = host.get(id)
        if (!this.#closed && log !== undefined && (await this.#move(log, isBulk))) moved += 1
        if (++seen % LOGS_PER_TURN > 0) continue
        await new Promise<void>((resolve) => void env.timers.soon(resolve))
      }
    }
    await Promise.all(Array.from({ length: concurrency }, moveEach))
    if (moved > 0) env.log.info('partition leaders were rebalanced', { event: 'leader-change', count: moved })
  }

  #keepIfMisplaced(id: LogId): boolean {
    const { host, metadata } = this.#options
    const isMisplaced =
      host.get(id)?.role.kind === 'leader' &&
      (metadata.image.draining.has(host.nodeId) || this.#betterLeaders(id).length > 0)
    if (!isMisplaced) this.#candidates.delete(id)
    return isMisplaced
  }

  async #move(log: ReplicatedLog, isBulk: boolean): Promise<boolean> {
    const { role } = log
    if (log.isSoleVoter || role.kind !== 'leader' || !role.established) return false
    for (const node of this.#targets(log)) {
      const outcome = await this.#options.host.transferLeadership(log.id, node)
      // The target can't lead now, for example because it is down, unhealthy or behind.
      if (outcome === 'target-unfit') continue
      if (outcome === 'done') this.#failed.delete(log)
      else if (this.#options.host.isLeaderEligible(node)) this.#backOff(log, node, isBulk)
      return outcome === 'done'
    }
    return false
  }

  #backOff(log: ReplicatedLog, target: NodeId, isBulk: boolean): void {
    const { env, host, metadata } = this.#options
    // A drain retries every second, and ignores the delay.
    if (metadata.image.draining.has(host.nodeId)) return
    const [last, nowMs] = [this.#failed.get(log), env.clock.monotonicMs()]
    // Failures expire by age, and not with the leadership, because a failed transfer often ends that too.
    const isRepeated = last?.target === target && nowMs < last.retryAtMs + FAILED_TRANSFER_DELAY.maxMs
    // Hundreds of transfers can overload a restarted node, so a first failure among them is retried at the next check.
    const failures = isRepeated ? last.failures + 1 : isBulk ? 0 : 1
    const delayMs = failures === 0 ? 0 : backoffMs(FAILED_TRANSFER_DELAY, failures)
    this.#failed.set(log, { target, failures, retryAtMs: nowMs + delayMs })
  }

  /** The nodes that should lead instead of this one, best first. Empty if leadership should stay here. */
  #targets(log: ReplicatedLog): readonly NodeId[] {
    const { env, host, metadata } = this.#options
    const { draining } = metadata.image
    const able = (node: NodeId): boolean => node !== host.nodeId && host.isLeaderEligible(node) && !draining.has(node)
    const inSync = host.inSync(log.id, log.voters)
    const better = this.#betterLeaders(log.id)
    const fit = (nodes: readonly NodeId[]): NodeId[] => nodes.filter((node) => inSync.includes(node) && able(node))
    if (draining.has(host.nodeId)) return fit([...new Set([...this.#betterLeaders(log.id, NO_LEADER), ...inSync])])
    if (!metadata.brokerConfigs()['auto.leader.rebalance.enable']) return []
    if (raftMembershipOf(metadata.image, log.id)?.reassignment !== undefined) return []
    const failed = this.#failed.get(log)
    const isBackingOff = failed !== undefined && env.clock.monotonicMs() < failed.retryAtMs
    // Only the last failure is remembered, so the targets before it wait too. Two failing ones would otherwise take
    // turns.
    return fit(isBackingOff ? better.slice(better.indexOf(failed.target) + 1) : better)
  }

  #betterLeaders(id: LogId, leader: number = this.#options.host.nodeId): readonly NodeId[] {
    if (id === METADATA_LOG_ID) return []
    const { metadata } = this.#options
    const topic = metadata.image.topicsById.get(partitionOfLog(id).topicId)
    // Take the order from the metadata, because a reassignment can reorder replicas without changing the Raft
    // configuration.
    const replicas = nodeIdsOf(raftMembershipOf(metadata.image, id)?.voters ?? [])
    if (topic === undefined) return []
    // A request that names such a rack is refused, but a node's own configs are not checked, and a rack can lose its
    // last node.
    const rack = firstUnknownRack(metadata.image, metadata.topicConfigs(topic)[LEADER_RACKS_CONFIG])
    if (rack !== undefined)
      this.#warnings.warn(`no node is in a rack that ${LEADER_RACKS_CONFIG} names`, { topic: topic.name, rack })
    return betterLeadersOf(metadata, topic, { replicas, leader })
  }
}
