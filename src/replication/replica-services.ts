// Implements `RaftGroupServices`, the services that all Raft groups of a node share: scheduling, catch-up limits, replica repair and access
// to the peers.

import type { LeaderEpoch, LogId, NodeId } from '../base/brand.ts'
import type { RepairState } from '../base/scrub-terms.ts'
import { isLevelInRange, FeatureLevel } from '../base/format-level.ts'
import type { VoterSet } from '../base/voter-set.ts'
import type { ClusterNode } from '../peers/cluster-node.ts'
import { FrameKind } from '../peers/frame-kinds.ts'
import type { FrameEntrySlot } from '../peers/transport/frame-builder.ts'
import type { FrameSendOptions } from '../peers/transport/frames.ts'
import type { Lane } from '../peers/transport/transport.ts'
import type { Clock, Random } from '../env/env.ts'
import { Limiter } from '../env/limiter.ts'
import type { RaftTiming } from '../raft/raft.ts'
import { isDiskError } from '../storage/files.ts'
import type { Store } from '../storage/store.ts'
import { CATCH_UP_CREDIT_RPC, CatchUpThrottle } from './catch-up/catch-up-throttle.ts'
import { CatchUpReadScheduler } from './catch-up/disk-reads.ts'
import type { RaftGroup } from './group/group.ts'
import type { RaftGroupServices } from './group/group-services.ts'
import { type DamagedReplica, ReplicaRepairer, type ReplicaRepairerOptions } from './loss/healing.ts'
import type { DamagedActivity } from './loss/replica-repair.ts'
import { AdaptiveRaftTiming } from './measured-timing.ts'
import type { GroupObserver } from './observer.ts'
import type { StandaloneRaftOptions } from './options.ts'
import { TieredRangeVerifier } from './catch-up/remote-starts.ts'
import { RaftGroupScheduler } from './group-scheduler.ts'

/** The most snapshots that this node sends concurrently, across all peers and groups. */
const INSTALLS_MAX = 2

export interface ReplicaServicesOptions extends Pick<StandaloneRaftOptions, 'env' | 'store' | 'timing' | 'observer'> {
  readonly cluster: ClusterNode
  readonly groupOf: (id: LogId) => RaftGroup | undefined
  /** Moves the group's leadership to another node, if one can take it. */
  readonly handOver: ReplicaRepairerOptions['handOver']
}

export class ReplicaServices implements RaftGroupServices {
  readonly nodeId: NodeId
  readonly cluster: ClusterNode
  readonly store: Store
  readonly clock: Clock
  readonly random: Random
  readonly timing: RaftTiming
  readonly diskReads = new CatchUpReadScheduler()
  readonly installs = new Limiter(INSTALLS_MAX)
  readonly throttle: CatchUpThrottle
  readonly remoteStarts: TieredRangeVerifier
  readonly observer: GroupObserver | undefined
  /** Called from `RaftGroupServices.established`. It runs inside a Raft step, so it must not start another step of the group. */
  onEstablished: ((group: RaftGroup) => void) | undefined
  readonly #host: StandaloneRaftOptions['env']['host']
  readonly #scheduler: RaftGroupScheduler
  readonly #healing: ReplicaRepairer
  #isRaisingLevel = false
  #closed = false

  constructor({ env, store, timing, observer, cluster, groupOf, handOver }: ReplicaServicesOptions) {
    const { nodeId, calls } = cluster
    this.nodeId = nodeId
    this.store = store
    this.clock = env.clock
    this.random = env.random
    this.timing = new AdaptiveRaftTiming(
      timing,
      () => cluster.syncMs,
      () => cluster.isDemoted(nodeId),
    )
    this.observer = observer
    this.#host = env.host
    this.cluster = cluster
    this.#scheduler = new RaftGroupScheduler(env, () => cluster.flush('data'))
    this.#healing = new ReplicaRepairer({
      env,
      calls,
      groupOf,
      handOver,
      buildOf: (peer) => cluster.buildOf(peer),
      failed: (what, error) => this.failed(what, error),
    })
    this.throttle = new CatchUpThrottle({
      env,
      calls,
      grantsCredit: (peer) => CATCH_UP_CREDIT_RPC.isSupportedBy(cluster.buildOf(peer)),
      failed: (what, error) => this.failed(what, error),
    })
    this.remoteStarts = new TieredRangeVerifier({ calls, verify: (id, range) => groupOf(id)?.verifyRemote(range) })
  }

  isUp(node: NodeId): boolean {
    return this.cluster.isUp(node)
  }

  lacksSpace(voters: VoterSet): boolean {
    const full = this.cluster.fullPeers
    if (full.size === 0 || !voters.nodes.some((node) => full.has(node))) return false
    return !voters.hasQuorum((node) => node === this.nodeId || (this.isUp(node) && !full.has(node)))
  }

  /** Checks the peer's actual build, because a node may run an older build again even after the cluster's feature level was raised. */
  knowsLevel(node: NodeId, level: number): boolean {
    const build = this.cluster.buildOf(node)
    return build !== undefined && isLevelInRange(build.levels, level)
  }

  mayLead(node: NodeId): boolean {
    return this.cluster.mayLead(node)
  }

  send(to: NodeId, lane: Lane, frame: readonly Uint8Array[], notes?: FrameSendOptions): boolean {
    return this.cluster.send(to, lane, frame, notes)
  }

  addEntry(to: NodeId, lane: Lane, bytes: number): FrameEntrySlot | undefined {
    const level = FeatureLevel.BATCHED_FRAMES
    if (this.store.level < level || !this.knowsLevel(to, level)) return undefined
    return this.cluster.queueTo(to, lane)?.addEntry(FrameKind.GROUP_BATCH, bytes)
  }

  markDirty(group: RaftGroup): void {
    // A standalone node has no peers to send to.
    if (this.cluster.liveness !== undefined) this.#scheduler.markDirty(group)
  }

  commitWaits(group: RaftGroup): void {
    this.#scheduler.commitWaits(group)
  }

  deadlineMoved(group: RaftGroup): void {
    this.#scheduler.deadlineMoved(group)
  }

  claim(group: LogId, epoch: LeaderEpoch): void {
    this.cluster.liveness?.claim(group, epoch)
  }

  unclaim(group: LogId): void {
    this.cluster.liveness?.unclaim(group)
  }

  termChanged(group: LogId): void {
    this.cluster.liveness?.termChanged(group)
  }

  confirm(group: LogId, voters: VoterSet, epoch: LeaderEpoch): Promise<boolean> {
    if (voters.nodes.length === 1) return Promise.resolve(true)
    return this.cluster.liveness?.confirm(group, voters, epoch) ?? Promise.resolve(false)
  }

  heal(group: RaftGroup): void {
    this.#healing.heal(group)
  }

  toleratesDamage(group: RaftGroup, activity: DamagedActivity): boolean {
    return this.#healing.toleratesDamage(group, activity)
  }

  repairStateOf(id: LogId): RepairState {
    return this.#healing.stateOf(id)
  }

  damagedReplicas(): Iterable<DamagedReplica> {
    return this.#healing.damaged()
  }

  established(group: RaftGroup): void {
    this.onEstablished?.(group)
  }

  raiseLevel(level: number): void {
    if (this.#isRaisingLevel) return
    this.#isRaisingLevel = true
    this.store
      .raiseLevel(level)
      .catch((error: unknown) => {
        // A full disk is not fatal here, because the level is raised again when the leader retries its append.
        if (!this.#closed && !isDiskError(error, 'ENOSPC')) this.failed('the feature level', error)
      })
      .finally(() => (this.#isRaisingLevel = false))
  }

  failed(what: string, error: unknown): never {
    return this.#host.fatal(`${what} failed`, error)
  }

  /** Called after the group was closed. */
  forget(group: RaftGroup): void {
    this.#scheduler.shut(group)
    this.termChanged(group.id)
  }

  close(): void {
    this.#closed = true
    this.#scheduler.close()
    this.throttle.close()
    this.#healing.close()
  }
}
