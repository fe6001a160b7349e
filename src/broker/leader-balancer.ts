// Rebalances leaders by leadership transfer, a few at a time: back to each partition's preferred replica once it is eligible (Kafka's
// `auto.leader.rebalance.enable`), and away from a node that is being drained. Each node moves only the partitions that it leads.

import type { NodeId } from '../base/brand.ts'
import type { MetadataView } from '../controller/metadata/metadata-view.ts'
import { METADATA_LOG_ID } from '../controller/metadata/metadata-image.ts'
import { raftMembershipOf } from '../controller/reassignment/groups.ts'
import { type Logger, type Timer, TIMER_MS_MAX, type Timers } from '../env/env.ts'
import type { ReplicatedLogHost, ReplicatedLog } from '../replicated-log/replicated-log.ts'

/** The check interval while this node is being drained. */
const DRAIN_CHECK_MS = 1_000
const CONCURRENT_TRANSFERS_MAX = 4
/** Most logs need no transfer and finish at once, so yield to the event loop after this many. */
const LOGS_PER_TURN = 200

export interface LeaderBalancerOptions {
  readonly env: { readonly timers: Timers; readonly log: Logger }
  readonly host: ReplicatedLogHost
  readonly metadata: Pick<MetadataView, 'image' | 'brokerConfigs' | 'onChange'>
}

export class LeaderBalancer {
  readonly #options: LeaderBalancerOptions
  #stopListening: (() => void) | undefined
  #timer: Timer | undefined
  #checking = false
  #closed = false

  constructor(options: LeaderBalancerOptions) {
    this.#options = options
  }

  start(): void {
    this.#stopListening = this.#options.metadata.onChange(({ drainingChanged }) => {
      if (drainingChanged) this.#checkAfter(0)
    })
    this.#checkAfter(this.#intervalMs)
  }

  close(): void {
    this.#closed = true
    this.#stopListening?.()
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
    const logs = [...host.logs()].values()
    let moved = 0
    let seen = 0
    const moveEach = async (): Promise<void> => {
      for (const log of logs) {
        if (!this.#closed && (await this.#move(log))) moved += 1
        if (++seen % LOGS_PER_TURN > 0) continue
        await new Promise<void>((resolve) => void env.timers.soon(resolve))
      }
    }
    await Promise.all(Array.from({ length: CONCURRENT_TRANSFERS_MAX }, moveEach))
    if (moved > 0) env.log.info('partition leaders were rebalanced', { event: 'leader-change', count: moved })
  }

  async #move(log: ReplicatedLog): Promise<boolean> {
    const { role } = log
    if (log.isSoleVoter || role.kind !== 'leader' || !role.established) return false
    for (const node of this.#targets(log)) {
      const outcome = await this.#options.host.transferLeadership(log.id, node)
      if (outcome === 'done') return true
      if (outcome !== 'target-unfit') return false
    }
    return false
  }

  /** The nodes that should lead instead of this one, best first. Empty if leadership should stay here. */
  #targets(log: ReplicatedLog): readonly NodeId[] {
    const { host, metadata } = this.#options
    const { draining } = metadata.image
    const able = (node: NodeId): boolean => node !== host.nodeId && host.isLeaderEligible(node) && !draining.has(node)
    const inSync = host.inSync(log.id, log.voters)
    if (draining.has(host.nodeId)) return inSync.filter(able)
    if (log.id === METADATA_LOG_ID) return []
    if (!metadata.brokerConfigs()['auto.leader.rebalance.enable']) return []
    // Take the preferred replica from the metadata, because a reassignment can reorder replicas without changing the Raft configuration.
    const group = raftMembershipOf(metadata.image, log.id)
    if (group === undefined || group.reassignment !== undefined) return []
    const preferred = group.voters[0]?.nodeId
    if (preferred === host.nodeId) return []
    return inSync.filter((node) => node === preferred && able(node))
  }
}
