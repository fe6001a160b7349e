// Monitors a node whose journal was damaged (law R5 in docs/laws.md), and logs its suspect replicas. Once all of the
// node's earlier replicas exist again, it clears the store's suspect flag, so that new replicas are trusted.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import { VoterSet } from '#foundation/base/voter-set.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { logIdOf, METADATA_LOG_ID } from '#kafka/controller/metadata/metadata-image.ts'
import { raftMembershipOf } from '#kafka/controller/reassignment/groups.ts'
import { hasVoter, replicaHoldersOf, membershipOf } from '#kafka/controller/reassignment/membership.ts'
import type { Env, LogFields, Timer } from '#foundation/env/env.ts'
import { QuorumLossDetector } from '#log/replication/loss/lost-groups.ts'
import type { MultiRaft } from '#log/replication/multiraft.ts'
import { hasTooFewVotersToRecover, listSuspectReplicas } from '#log/replication/loss/suspect-replicas.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { Store, StoredLog } from '#log/storage/store.ts'
import type { Broker } from './broker.ts'

const CHECK_MS = 1_000
const LOG_INTERVAL_MS = 30_000
/** Other nodes are queried only once per this many checks. */
const CHECKS_PER_PEER_QUERY = 5
const NAMED_MAX = 20

export interface SuspectReplicaMonitorOptions {
  readonly env: Pick<Env, 'timers' | 'log' | 'host'>
  readonly store: Store
  readonly controller: Pick<MetadataView, 'image'>
  /** The metadata log. */
  readonly log: Pick<ReplicatedLog, 'highWatermark'>
  readonly broker: Pick<Broker, 'partitions'>
  readonly node: Pick<MultiRaft, 'leaderOf' | 'cluster'>
  readonly nodeId: NodeId
  /**
   * Whether the node itself resumes the groups that have too few voters to heal a suspect, as after data directories
   * were restored from older copies.
   */
  readonly resumesSmallGroups: () => boolean
}

export class SuspectReplicaMonitor {
  readonly #options: SuspectReplicaMonitorOptions
  readonly #groups: QuorumLossDetector
  #lost: ReadonlySet<LogId> = new Set()
  #checks = 0
  #timer: Timer | undefined
  /**
   * The number of suspect replicas that was last logged. Starts at Infinity if the store has already logged that all
   * are suspect.
   */
  #loggedCount: number
  #sinceLoggedMs = 0
  /** The end offset of the metadata log when it was first seen to have recovered. */
  #healedTo = Infinity
  #closed = false

  private constructor(options: SuspectReplicaMonitorOptions) {
    this.#options = options
    this.#loggedCount = options.store.suspect ? Infinity : -1
    this.#groups = new QuorumLossDetector({ ...options, calls: options.node.cluster.calls })
  }

  /** Starts monitoring, which ends once all replicas have recovered. */
  static watch(options: SuspectReplicaMonitorOptions): SuspectReplicaMonitor {
    const suspects = new SuspectReplicaMonitor(options)
    suspects.#checkNow()
    return suspects
  }

  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  /**
   * Counts the replicas that may have lost acknowledged data, and how many of them cannot recover. Undefined if there
   * are none.
   */
  view(): { readonly replicas: number; readonly stuck: number } | undefined {
    const suspects = listSuspectReplicas(this.#options.store)
    if (suspects.length === 0) return undefined
    return { replicas: suspects.length, stuck: suspects.filter(this.#isStuck).length }
  }

  readonly #isStuck = (log: StoredLog): boolean => this.#lacksVoters(log) || this.#lost.has(log.id)

  readonly #lacksVoters = (log: StoredLog): boolean =>
    hasTooFewVotersToRecover(log) && !this.#options.resumesSmallGroups()

  #checkNow(): void {
    const { host } = this.#options.env
    this.#check().catch((error: unknown) => host.fatal('suspect replicas could not be checked', error))
  }

  async #check(): Promise<void> {
    const { env, store } = this.#options
    if (store.suspect && this.#allReplicasExist()) await store.trust()
    if (++this.#checks % CHECKS_PER_PEER_QUERY === 0) await this.#findLostGroups()
    if (this.#closed) return
    const suspects = listSuspectReplicas(store)
    this.#logStatus(suspects.length, suspects.filter(this.#lacksVoters))
    if (suspects.length === 0 && !store.suspect) return
    this.#timer = env.timers.after(CHECK_MS, () => this.#checkNow())
  }

  async #findLostGroups(): Promise<void> {
    const { env, store, node } = this.#options
    const leaderless = listSuspectReplicas(store).filter(
      (log) => !hasTooFewVotersToRecover(log) && node.leaderOf(log.id) === undefined,
    )
    const before = this.#lost.size
    const recorded = (id: LogId): VoterSet | undefined => {
      const group = raftMembershipOf(this.#options.controller.image, id)
      // A group without a leader in the middle of a step may be in its joint epoch, which needs both sets.
      return group && new VoterSet(group.voters, group.reassignment?.step?.voters)
    }
    this.#lost = await this.#groups.among(leaderless, recorded)
    if (this.#lost.size <= before) return
    env.log.error(
      'partitions cannot elect a leader: a majority of their replicas lost their data. ' +
        '"chronik cluster accept-loss" shows the surviving data; add --yes to accept the loss and bring the partitions back online',
      { event: 'damage', ...this.#named(leaderless.filter(({ id }) => this.#lost.has(id))) },
    )
  }

  /**
   * True once every replica that this node may have had before the damage exists again. A recovered metadata log lists
   * them all, because replicas are created only by committed metadata records.
   */
  #allReplicasExist(): boolean {
    const { store, controller, log, broker, nodeId } = this.#options
    const stored = store.get(METADATA_LOG_ID)
    if (stored === undefined || stored.durableHardState.term === 0) return false
    if (stored.durableHardState.suspect || stored.hardState.suspect) return false
    // Remember where the recovered metadata log ended. The topic list is complete only once that offset is committed
    // and applied here.
    this.#healedTo = Math.min(this.#healedTo, stored.end.offset)
    const self = { nodeId, directoryId: store.directoryId }
    const { topics, offset } = controller.image
    if (log.highWatermark < this.#healedTo || offset < log.highWatermark) return false
    for (const topic of topics.values()) {
      for (const partition of topic.partitions) {
        const { index } = partition
        // Include replicas named by any published reassignment step, even a withdrawn one, because it may have made
        // this node a voter.
        const isLocal = hasVoter(replicaHoldersOf(membershipOf(partition)), self)
        if (
          isLocal &&
          (broker.partitions.get(topic.name, index) === undefined || store.get(logIdOf(topic, index)) === undefined)
        ) {
          return false
        }
      }
    }
    return true
  }

  #named(logs: readonly StoredLog[]): LogFields {
    const ids = new Set(logs.map(({ id }) => id))
    const names = [...this.#options.controller.image.topics.values()].flatMap((topic) =>
      topic.partitions.flatMap(({ index }) => (ids.has(logIdOf(topic, index)) ? [`${topic.name}-${index}`] : [])),
    )
    return { count: logs.length, partitions: names.slice(0, NAMED_MAX).join(', ') }
  }

  #logStatus(count: number, stuck: readonly StoredLog[]): void {
    const { env } = this.#options
    this.#sinceLoggedMs += CHECK_MS
    if (count === this.#loggedCount && (count === 0 || this.#sinceLoggedMs < LOG_INTERVAL_MS)) return
    const before = this.#loggedCount
    this.#loggedCount = count
    this.#sinceLoggedMs = 0
    if (count === 0) {
      if (before > 0) env.log.info('all replicas on this node have recovered', { event: 'damage' })
      return
    }
    env.log.warn(
      'replicas on this node are suspect: they may have lost data, and ' +
        'neither vote nor count towards a majority until they have recovered',
      { event: 'damage', suspects: count },
    )
    if (stuck.length === 0) return
    env.log.error(
      'suspect replicas of partitions with fewer than three replicas cannot recover: they may have lost data, and no ' +
        'intact majority remains to recover it from. See "chronik cluster accept-loss"',
      { event: 'damage', ...this.#named(stuck) },
    )
  }
}
