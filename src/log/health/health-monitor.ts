// Moves leaderships and clients away from a node that is up but unwell, which Raft alone would leave in charge (law R8
// in docs/laws.md, decision 0090). Once a second each node measures its disk, event loop and links, fetches its peers'
// reports, and decides its own verdict. No node decides for another, so a sick controller cannot prevent its own
// demotion.
//
// In a large cluster of shards, a node is compared only with its partners (`peers/partners.ts`). It fetches another
// peer's report only if that peer's heartbeats say that it has a finding, or if the peer is a metadata voter.
//
// The reports also carry findings for the cluster status: damaged replicas, missing objects in tiered storage
// (`bucket`), and any rollback.

import type { NodeId } from '#foundation/base/brand.ts'
import type { BucketFindings } from '#foundation/base/features/bucket-findings.ts'
import { describeReplicaFault, hasAbility, type ReplicaFault } from '#foundation/base/features/replica-faults.ts'
import type { NodeDamage } from '#foundation/base/features/scrub-terms.ts'
import { majorityOf } from '#foundation/base/voter-set.ts'
import type { Env } from '#foundation/env/env.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import type { ClusterNode } from '#log/peers/cluster-node.ts'
import { Demotion } from './demotion.ts'
import { DATA_LANE_PING_RPC, HEALTH_REPORT_RPC, type HealthReport, LINK_TEST_RPC } from './health-rpc.ts'
import { isSpreading, type SignalLimits, signalLimits, symptomsOf, Urgency } from './symptoms.ts'
import { LinkCapacity } from './link-capacity.ts'
import { FROZEN_MS, type LoopSample, LoopWatch } from './loop-watch.ts'
import { MetadataFreshness, type MetadataFreshnessOptions, type MetadataProgress } from './metadata-freshness.ts'
import { MovingBacklog } from './moving-backlog.ts'
import { PeerLink } from './peer-link.ts'
import { PeerOutages } from './peer-outages.ts'
import { PeerStalls } from './peer-stalls.ts'
import { ReadProbe } from './read-probe.ts'
import { SignalMeter } from './signal-meter.ts'
import {
  describeCauses,
  faultsOfVerdict,
  HEALTHY,
  type HealthVerdict,
  type ServiceFinding,
  isSick,
  type NodeHealthView,
  type Staleness,
} from './verdict.ts'
import type { DiskWatch } from './watched-disk.ts'
import { WriteProbe } from './write-probe.ts'
import type { NodeRollback } from '#foundation/base/features/rollback-terms.ts'

/** An older report no longer describes its node. */
const REPORT_AGE_MS_MAX = 15_000
/** How long a flapping peer needs after it comes up to learn of its outages, and to report its demotion. */
const VERDICT_DELAY_MS = 10_000
/** After this many checks, a demoted node forces the transfers for which no follower has caught up. */
const GRACEFUL_CHECKS = 3
/** After this many checks, a sick node closes its client connections even if it still leads. */
const HANDING_OVER_CHECKS = 6

/**
 * A peer that is no partner is asked for its report at most this often. With the checks a second apart, that is every
 * four seconds. An unanswered request also has the link tested, which is how a node notices that it has lost the metadata
 * voters.
 */
const POLL_MS = 3_500
/** The next request, and the intervals for which it must be pending before the link is tested. */
const POLL_DELAY_MS_MAX = 4_300

const WRITE_TEST_MS = 1_000

const LINK_CAUSES = ['link-latency', 'link-backlog'] as const

export interface HealthMonitorOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'disk' | 'host' | 'log'>
  readonly cluster: ClusterNode
  readonly disk: DiskWatch
  readonly dataDir: string
  /** A file in the data directory that always exists. */
  readonly probePath: string
  readonly metadata: Pick<MetadataFreshnessOptions, 'appliedOffset' | 'couldCommitWithout'> & {
    readonly progress: () => MetadataProgress
    readonly isVoter: (peer: NodeId) => boolean
  }
  readonly measureSpace: () => Promise<void>
  readonly enforcesAcls: boolean
  /** `chronik.health.demotion.enable`. */
  readonly mayDemote: boolean
  /** `chronik.health.link.latency.ms`. */
  readonly linkLatencyMs: number
  /** Starts transferring this node's leaderships to healthy nodes. See `LeaderTransfers.evacuate`. */
  readonly evacuate: (options: { readonly isForced: boolean }) => void
  /** Returns by how many bytes each peer has reduced its replication lag since the last call. */
  readonly takeGains: () => ReadonlyMap<NodeId, number>
  /** Called after each check with every peer's distance. */
  readonly onDistances: (distancesMs: ReadonlyMap<NodeId, number>) => void
  readonly damage: () => NodeDamage | undefined
  readonly bucket: () => BucketFindings | undefined
  readonly serviceFindings: () => readonly ServiceFinding[]
  readonly rollback: () => NodeRollback | undefined
}

export class HealthMonitor implements NodeHealthView {
  readonly #options: HealthMonitorOptions
  readonly #limits: SignalLimits
  readonly #meter = new SignalMeter()
  readonly #outages = new PeerOutages()
  readonly #peerStalls = new PeerStalls()
  readonly #backlog = new MovingBacklog()
  readonly #capacity = new LinkCapacity()
  readonly #demotion: Demotion
  readonly #freshness: MetadataFreshness
  /** One reads as consumers do, and one reads the device past the page cache. */
  readonly #probes: readonly ReadProbe[]
  readonly #writeProbe: WriteProbe
  readonly #links = new Map<NodeId, PeerLink>()
  readonly #shedListeners: (() => void)[] = []
  #loop: LoopWatch | undefined
  #damage: NodeDamage | undefined
  #bucket: BucketFindings | undefined
  #wasStale = false
  #wasAskedAsVoter = false
  /** For how many checks this node has been demoted or stale. */
  #evacuatingChecks = 0
  /** For how many checks it has been sick or stale. Infinity once it has shed its clients. */
  #sickChecks = 0

  constructor(options: HealthMonitorOptions) {
    const { env, cluster, disk, metadata } = options
    this.#options = options
    this.#limits = signalLimits(options.linkLatencyMs)
    this.#demotion = new Demotion(cluster.nodeId)
    this.#probes = (['read', 'direct'] as const).map(
      (mode) => new ReadProbe(() => disk.openProbe(options.probePath, mode)),
    )
    this.#writeProbe = new WriteProbe(env.disk, options.dataDir)
    this.#freshness = new MetadataFreshness({
      clock: env.clock,
      appliedOffset: metadata.appliedOffset,
      couldCommitWithout: metadata.couldCommitWithout,
      needsConfirmation: () => options.enforcesAcls && cluster.peers.length > 0,
    })
    HEALTH_REPORT_RPC.serve(cluster.calls, (_, from) => this.#reportFor(from))
    DATA_LANE_PING_RPC.serve(cluster.calls, () => null)
    LINK_TEST_RPC.serve(cluster.calls, () => null)
    cluster.setHealthPolicy({
      isDemoted: (node) => this.#isAvoided(node),
      onPeerDown: (peer) => this.#peerDown(peer),
      hasFindings: () => this.#hasFindings,
    })
  }

  /** Starts measuring. Call it when startup is over, because recovery keeps the disk and the event loop busy. */
  start(): void {
    this.#options.disk.sample()
    this.#loop = new LoopWatch(this.#options.env, (sample) => this.#check(sample))
  }

  async close(): Promise<void> {
    this.#loop?.close()
    for (const probe of this.#probes) await probe.close()
  }

  /** Undefined for a peer that is down or has not reported yet. */
  verdictOf(node: NodeId): HealthVerdict | undefined {
    const { cluster } = this.#options
    if (node === cluster.nodeId) return this.#reportedVerdict
    const saysItIsWell = !cluster.partners.has(node) && cluster.isUp(node) && !cluster.hasFindings(node)
    return saysItIsWell ? HEALTHY : this.#reportOf(node)?.verdict
  }

  get #hasFindings(): boolean {
    if (this.#loop === undefined) return false
    const stored = this.#damage ?? this.#bucket ?? this.#options.rollback()
    return stored !== undefined || this.#reportedVerdict.causes.length > 0 || this.staleness()?.kind === 'behind'
  }

  get #reportedVerdict(): HealthVerdict {
    const { verdict } = this.#demotion
    const more = this.#options.serviceFindings()
    return more.length === 0 ? verdict : { ...verdict, causes: [...verdict.causes, ...more] }
  }

  /** Whether this node's disk completes an fsync within a second. Only an idle disk gets an additional one for that. */
  async takesWrites(): Promise<boolean> {
    const { cluster, env } = this.#options
    if (cluster.stalls.currentMs > 0) return false
    if (cluster.peers.length === 0) return true
    const { store } = cluster
    const { syncs } = store.stats()
    const hasSynced = (): boolean => store.stats().syncs > syncs
    const tested = store.probe().then(() => hasSynced() || this.#writeProbe.test())
    return (await raceTimeout(env.timers, tested, WRITE_TEST_MS)) ?? hasSynced()
  }

  /** As of the node's latest check. */
  damageOf(node: NodeId): NodeDamage | undefined {
    return node === this.#options.cluster.nodeId ? this.#damage : this.#reportOf(node)?.damage
  }

  get distancesMs(): ReadonlyMap<NodeId, number> {
    return new Map(Array.from(this.#links, ([peer, { distance }]) => [peer, distance.ms]))
  }

  bucketFindingsOf(node: NodeId): BucketFindings | undefined {
    return node === this.#options.cluster.nodeId ? this.#bucket : this.#reportOf(node)?.bucket
  }

  rollbackOf(node: NodeId): NodeRollback | undefined {
    return node === this.#options.cluster.nodeId ? this.#options.rollback() : this.#reportOf(node)?.rollback
  }

  /** The total time for which the event loop has been frozen. See `LoopWatch.frozenMs`. */
  get frozenMs(): number {
    return this.#loop?.frozenMs ?? 0
  }

  staleness(): Staleness | undefined {
    return this.#freshness.staleness()
  }

  /**
   * The faults that apply to all replicas of this node, the most specific first. Without the result of `takesWrites`, a
   * hung disk shows only once a write has waited for it.
   */
  ownFaults({ takesWrites = this.#options.cluster.stalls.currentMs === 0 } = {}): ReplicaFault[] {
    const { store, stopOrder } = this.#options.cluster
    const faults = faultsOfVerdict(this.#demotion.verdict)
    if (!takesWrites) faults.unshift('hung')
    if (store.full) faults.unshift('full')
    if (this.staleness() !== undefined) faults.push('stale')
    if (stopOrder.isOwnStopRequested) faults.push('stopping')
    return faults
  }

  /**
   * Why clients should not use this node, or undefined if they may. With `asVoter`: why a majority should not count on
   * it.
   */
  whyNotReady({ asVoter = false }: { readonly asVoter?: boolean } = {}): string | undefined {
    const { verdict } = this.#demotion
    this.#wasAskedAsVoter ||= asVoter
    const faults = asVoter ? this.ownFaults().filter((fault) => hasAbility([fault], 'acknowledges') !== true) : []
    if (asVoter ? faults.includes('slow') : isSick(verdict)) return `it is demoted (${describeCauses(verdict.causes)})`
    // As with demotions, only a minority steps back. If all disks filled up, no node would otherwise be ready for the
    // consumers and commands that still work, and that can free the space.
    const [fault] = faults
    if (fault !== undefined && this.#arePeersAFitMajority()) return describeReplicaFault(fault)
    return this.staleness()?.reason
  }

  /** Whether Metadata responses leave the node out, because it leads nothing and clients should avoid it. */
  isHidden(node: NodeId): boolean {
    const { cluster } = this.#options
    if (node === cluster.nodeId) {
      // Hide this node only if its metadata is known to be behind. A node that merely can't confirm its metadata may be
      // the only one left, so clients must keep its address.
      if (this.staleness()?.kind === 'behind') return true
      return isSick(this.#demotion.verdict) && cluster.leadershipsOf(node) === 0
    }
    const report = this.#reportOf(node)
    return report !== undefined && (report.isStale || isSick(report.verdict)) && cluster.leadershipsOf(node) === 0
  }

  onShedClients(listener: () => void): void {
    this.#shedListeners.push(listener)
  }

  get #nowMs(): number {
    return this.#options.env.clock.monotonicMs()
  }

  #arePeersAFitMajority(): boolean {
    const { cluster } = this.#options
    return cluster.peers.filter((peer) => cluster.isLeaderEligible(peer)).length >= majorityOf(cluster.peers.length + 1)
  }

  #reportOf(peer: NodeId): HealthReport | undefined {
    const link = this.#links.get(peer)
    const isFresh = link !== undefined && this.#nowMs - link.reportedMs <= REPORT_AGE_MS_MAX
    return isFresh && this.#options.cluster.isUp(peer) ? link.report : undefined
  }

  /** Whether the node should not lead, because it is demoted or refuses clients. */
  #isAvoided(node: NodeId): boolean {
    const { cluster, mayDemote } = this.#options
    if (node === cluster.nodeId) return this.#demotion.verdict.isDemoted || this.staleness()?.kind === 'behind'
    const report = this.#reportOf(node)
    if (report?.verdict.isDemoted === true || report?.isStale === true) return true
    const nowMs = this.#nowMs
    const isJustBack = nowMs - (cluster.upSinceMs(node) ?? -Infinity) < VERDICT_DELAY_MS
    return mayDemote && isJustBack && this.#outages.isSuspected(node, nowMs)
  }

  #peerDown(peer: NodeId): void {
    const { cluster } = this.#options
    if (cluster.stopOrder.isStopRequested(peer) || !cluster.partners.has(peer)) return
    const nowMs = this.#nowMs
    this.#outages.wentDown(peer, { nowMs, upForMs: nowMs - (cluster.upSinceMs(peer) ?? nowMs) })
  }

  #reportFor(caller: NodeId): HealthReport {
    const { applied, committed, isController } = this.#options.metadata.progress()
    const { count: outages, backOffMs } = this.#outages.of(caller, this.#nowMs)
    const isCatchingUp = this.#links.get(caller)?.isCatchingUp === true || undefined
    return {
      signals: this.#meter.signals,
      current: this.#meter.current,
      // Don't ask for a demotion that is disabled here, because the request could keep a peer from being demoted.
      urgency: this.#options.mayDemote ? this.#demotion.urgency : Urgency.NONE,
      verdict: this.#reportedVerdict,
      isStale: this.staleness()?.kind === 'behind',
      metadataOffset: Math.min(applied, committed),
      isController: isController && applied >= committed,
      loopLagMs: this.#meter.loopLagMs,
      peakBytesPerSecond: this.#meter.peakBytesPerSecond,
      ...this.#capacity.report,
      damage: this.#damage,
      bucket: this.#bucket,
      rollback: this.#options.rollback(),
      caller: { backlogMs: this.#meter.backlogBlamedOn(caller, this.#links), outages, backOffMs, isCatchingUp },
    }
  }

  #check(loop: LoopSample): void {
    const { env, cluster, disk, metadata, mayDemote } = this.#options
    const nowMs = this.#nowMs
    const nodes = cluster.peers.filter((peer) => cluster.partners.has(peer)).length + 1
    if (loop.lagMs >= FROZEN_MS) this.#outages.paused(nowMs)
    this.#outages.settle(nowMs, nodes)
    this.#freshness.check({ ...metadata.progress(), noticedLateMs: cluster.partners.isLarge ? POLL_DELAY_MS_MAX : 0 })
    const links = this.#probedLinks()
    const peers = [...links.keys()].flatMap((nodeId) => {
      const report = this.#reportOf(nodeId)
      return report === undefined ? [] : [{ nodeId, ...report, isDemoted: report.verdict.isDemoted }]
    })
    const meter = this.#meter
    const { stalls } = cluster
    const metadataLagMs = this.#freshness.lagMs
    const gains = this.#options.takeGains()
    meter.sample({ loop, disk: disk.sample(), stalls, metadataLagMs, links, gains, reports: peers, nowMs })
    this.#options.onDistances(this.distancesMs)
    const failed = (error: unknown): void => void env.host.fatal('a health probe failed', error)
    if (nodes > 1) for (const probe of this.#probes) probe.read().catch(failed)
    // Otherwise an idle node notices a full disk only at its next write.
    if (nodes > 1 && this.#wasAskedAsVoter) this.#options.measureSpace().catch(failed)
    this.#wasAskedAsVoter = false
    this.#damage = this.#options.damage()
    this.#bucket = this.#options.bucket()
    const isSlow = LINK_CAUSES.some(
      (cause) => Math.max(meter.current[cause] ?? 0, meter.signals[cause] ?? 0) >= this.#limits[cause].floor,
    )
    this.#capacity.check({ isSlow, links: [...links.values()], nowMs }).catch(failed)
    // Slow links are not this node's fault if the peers' links have about as little bandwidth.
    const explained: readonly string[] = this.#capacity.isShared(peers) ? LINK_CAUSES : []

    const others = peers.map(({ signals }) => signals)
    const symptoms = symptomsOf(meter.signals, others, this.#limits)
    const before = this.#demotion.verdict
    // A backlog that arrived with a demoted peer's leaderships is due to the load, and would only move on.
    const isLoad = this.#backlog.check({
      hasBacklog: (meter.signals['link-backlog'] ?? 0) >= this.#limits['link-backlog'].floor,
      own: before,
      peers: peers.map(({ verdict }) => verdict),
      nowMs,
    })
    this.#peerStalls.add(peers)
    this.#demotion.check({
      symptoms: symptoms
        .filter(({ cause }) => cause !== 'flapping' || meter.flappingBackOffMs > 0)
        .filter(({ cause }) => cause !== 'link-backlog' || !isLoad)
        .filter(({ cause }) => !explained.includes(cause)),
      isCurrent: (cause) =>
        (meter.current[cause] ?? 0) >= this.#limits[cause].floor &&
        !isSpreading(cause, meter.signals, peers) &&
        !this.#peerStalls.explain(cause, meter, this.#limits[cause]),
      describe: (symptom) => meter.describe(symptom),
      peers: mayDemote ? peers : [],
      nodes,
      nowMs,
    })
    this.#logVerdict(before)
    this.#act()
  }

  /** The links to probe now. The others record an empty sample. */
  #probedLinks(): ReadonlyMap<NodeId, PeerLink> {
    const { env, cluster, metadata } = this.#options
    const probed = new Map<NodeId, PeerLink>()
    const peers = cluster.peers.filter(
      (peer) => cluster.partners.has(peer) || cluster.hasFindings(peer) || metadata.isVoter(peer),
    )
    for (const peer of this.#links.keys()) if (!peers.includes(peer)) this.#links.delete(peer)
    for (const peer of peers) {
      const onReport = (report: HealthReport, askedMs: number): void => this.#freshness.reported(peer, report, askedMs)
      const link = this.#links.getOrInsertComputed(
        peer,
        () => new PeerLink({ peer, clock: env.clock, cluster, onReport }),
      )
      if (!cluster.isUp(peer)) this.#outages.stillDown(peer, this.#nowMs)
      if (!cluster.isUp(peer)) link.skip()
      else if (cluster.partners.has(peer)) probed.set(peer, link)
      else link.poll(POLL_MS)
    }
    return probed
  }

  #act(): void {
    const { env, cluster, evacuate } = this.#options
    const staleness = this.staleness()
    if (staleness !== undefined && !this.#wasStale) {
      env.log.warn('this node refuses clients until its metadata is current', {
        event: 'node',
        reason: staleness.reason,
      })
    } else if (staleness === undefined && this.#wasStale) {
      env.log.info('the metadata of this node is current again', { event: 'node' })
    }
    this.#wasStale = staleness !== undefined

    const leads = cluster.leadershipsOf(cluster.nodeId) > 0
    this.#evacuatingChecks = this.#isAvoided(cluster.nodeId) ? this.#evacuatingChecks + 1 : 0
    if (leads && this.#evacuatingChecks > 0) evacuate({ isForced: this.#evacuatingChecks > GRACEFUL_CHECKS })

    // A request that waits for a hung disk is never answered, and its client would wait for its own timeout.
    this.#sickChecks = isSick(this.#demotion.verdict) || staleness !== undefined ? this.#sickChecks + 1 : 0
    const isDue = staleness !== undefined || (this.#sickChecks > 0 && !leads) || this.#sickChecks > HANDING_OVER_CHECKS
    if (!isDue || this.#sickChecks === Infinity) return
    this.#sickChecks = Infinity
    for (const listener of this.#shedListeners) listener()
  }

  #logVerdict(before: HealthVerdict): void {
    const { log } = this.#options.env
    const { verdict } = this.#demotion
    const keyOf = (verdict: HealthVerdict): string =>
      [verdict.isDemoted, isSick(verdict), ...verdict.causes.map(({ cause }) => cause)].join()
    if (keyOf(verdict) === keyOf(before)) return
    const fields = { event: 'node', causes: describeCauses(verdict.causes) }
    if (verdict.causes.length === 0) log.info('this node is healthy again', { event: 'node' })
    else if (!verdict.isDemoted) log.warn('this node is degraded, but keeps its leaderships', fields)
    else if (verdict.isBackingOff && isSick(before)) log.info('this node has recovered, and is backing off', fields)
    else log.warn('this node is demoted: its leaderships are moving to other nodes', fields)
  }
}
