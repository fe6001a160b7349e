// Controlled shutdown. A stopping node hands its leaderships over, and logs which partitions go offline without it.
// With `chronik.stop.wait.ms`, it first keeps serving until the cluster no longer needs it. An operator can then stop
// one or several nodes without knowing the state of the cluster. The node is called spare while the cluster does not
// need it. Nodes that are signalled together take turn numbers, and stop in that order.

import type { ClusterAdmin } from '#node/admin/cluster-admin.ts'
import type { NodeId } from '#foundation/base/brand.ts'
import type { Env } from '#foundation/env/env.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import type { MultiRaft } from '#log/replication/multiraft.ts'
import type { CleanupStack } from '../cleanup-stack.ts'
import { type ShardShutdownCoordinator, ShutdownStage } from '../host/shard.ts'
import { Handover, HANDOVER_PATIENCE } from './handover.ts'
import { clusterShutdownDelayMs, shutdownDelayMs, type ShutdownPeers } from './replica-need.ts'
import { StopAssessment } from './stop-assessment.ts'

const CHECK_INTERVAL_MS = 250
/**
 * The maximum fraction of time spent checking replicas, which lengthens the check interval on nodes with many replicas.
 */
const CHECK_TIME_SHARE = 0.2
/**
 * How long to wait before logging a warning. In a full cluster shutdown, the other nodes get their signal within this
 * time.
 */
const SILENT_MS = 1_000
const REPORT_INTERVAL_MS = 30_000
/**
 * The most that one interval between checks adds to `spareMs`, so that time during which this process was paused does
 * not count.
 */
const SEEN_MS_MAX = 1_000
/** The node hands its leaderships over this long before its wait ends, even if a partition still needs it. */
const LAST_HANDOVER_MS = 5_000
/**
 * How long after a node restarts its peers are assumed to have reconnected, unless they report otherwise.
 */
const NOTICED_MS = 10_000

const WAITING_UNTIL_SPARE =
  'controlled shutdown: serving until this node can stop without making partitions unavailable'
const WAITING_FOR_SUCCESSORS = 'controlled shutdown: waiting for other nodes to take over the leaderships of this node'

export interface ControlledShutdownOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>
  readonly node: MultiRaft
  readonly admin: ClusterAdmin
  /** With 0, the node waits only for its handover. */
  readonly waitMs: number
  readonly closing: CleanupStack
  /** Saves the progress of groups for their next coordinators. */
  readonly lag: { handOver(): Promise<void> }
  /** Set if the node is a shard, which stops together with the other shards of its machine. */
  readonly machine?: ShardShutdownCoordinator | undefined
}

interface ShutdownCheck {
  /** How long this result must hold before the node may stop. Undefined if the cluster still needs the node. */
  readonly goesAfterMs: number | undefined
  /** Undefined if all live nodes stop. */
  readonly assessment: StopAssessment | undefined
}

export class ControlledShutdown {
  readonly #options: ControlledShutdownOptions
  readonly #closing = new AbortController()
  #running: Promise<void> | undefined
  #beganMs = 0
  #onWaiting: (waitsFor: string) => void = () => {}
  #lastReport: { readonly waitsFor: string; readonly atMs: number } | undefined

  constructor(options: ControlledShutdownOptions) {
    this.#options = options
    options.closing.add('leaving', () => this.#closing.abort())
  }

  /**
   * Resolves when the node may stop, or is being stopped. Calls `onWaiting` whenever the reason for waiting changes.
   */
  run(onWaiting = this.#onWaiting): Promise<void> {
    this.#onWaiting = onWaiting
    this.#running ??= this.#run()
    return this.#running
  }

  async #run(): Promise<void> {
    const { env, node, waitMs } = this.#options
    this.#beganMs = this.#nowMs
    const patience = waitMs > 0 ? HANDOVER_PATIENCE.waiting : HANDOVER_PATIENCE.plain
    const handover = new Handover({ env, node, signal: this.#closing.signal, patience })
    if (waitMs > 0) return this.#warnOfOutage(await this.#waitUntilSpare(handover))
    await this.#handOver(handover, Infinity)
    if (this.#isOutageExpected) return
    const { peers, stopOrder } = node.cluster
    const leaving = peers.filter((peer) => stopOrder.isStopRequested(peer) && stopOrder.goesFirst(peer))
    this.#warnOfOutage(await this.#assess(new Map(leaving.map((peer) => [peer, 'stops too']))))
  }

  /** Resolves with the last assessment. */
  async #waitUntilSpare(handover: Handover): Promise<StopAssessment | undefined> {
    const { env, node, waitMs, machine } = this.#options
    const untilMs = this.#beganMs + waitMs
    const lastCallMs = untilMs - Math.min(LAST_HANDOVER_MS, waitMs / 4)
    const turn = node.cluster.stopOrder.begin()
    if (machine !== undefined) node.cluster.stopOrder.postpone(await machine.agreeOnTurn(turn))
    let lookedMs = this.#nowMs
    /** How long the cluster has been able to do without this node. Undefined while the node is needed. */
    let spareMs: number | undefined
    for (let handedOver = false; ;) {
      await node.cluster.stopOrder.exchange()
      const look = await this.#checkCluster()
      if (this.#closing.signal.aborted) return undefined
      const { waitsFor = '', passMs = 0 } = look.assessment ?? {}
      const nowMs = this.#nowMs
      const seenMs = spareMs === undefined ? 0 : spareMs + Math.min(nowMs - lookedMs, SEEN_MS_MAX)
      lookedMs = nowMs
      spareMs = look.goesAfterMs === undefined ? undefined : seenMs
      const isSpare = spareMs !== undefined && spareMs >= (look.goesAfterMs ?? 0)
      const own: ShutdownStage = !isSpare
        ? ShutdownStage.NEEDED
        : handedOver
          ? ShutdownStage.HANDED_OVER
          : ShutdownStage.SPARE
      const stage: ShutdownStage = machine?.agreeOnStage(own) ?? own
      if (stage === ShutdownStage.HANDED_OVER) return look.assessment
      const isLastCall = nowMs >= lastCallMs
      if ((stage === ShutdownStage.SPARE || (isLastCall && nowMs < untilMs)) && !handedOver) {
        // The cluster may change during the handover, so check again afterwards.
        await this.#handOver(handover, untilMs)
        handedOver = true
        continue
      }
      if (stage === ShutdownStage.NEEDED && handedOver && !isLastCall) {
        // The node is needed again, so let it lead again. It may now have the longest log, in which case no other
        // replica can be elected.
        node.cluster.stay()
        handedOver = false
      }
      if (nowMs >= untilMs) {
        const waited = { event: 'node', waitedMs: waitMs, waitsFor }
        env.log.warn('stopping now, although partitions may become unavailable without this node', waited)
        return look.assessment
      }
      if (waitsFor !== '') this.#reportWaiting(WAITING_UNTIL_SPARE, waitsFor, untilMs)
      const pauseMs = Math.max(CHECK_INTERVAL_MS, passMs / CHECK_TIME_SHARE)
      await sleepFor(env.timers, Math.min(pauseMs, untilMs - nowMs), this.#closing.signal)
    }
  }

  async #checkCluster(): Promise<ShutdownCheck> {
    const together = clusterShutdownDelayMs(this.#others())
    if (together !== undefined) return { goesAfterMs: together, assessment: undefined }
    const peerProblems = this.#peerProblems()
    const assessment = await this.#assess(peerProblems)
    const hasChanged = [...this.#peerProblems().keys()].some((peer) => !peerProblems.has(peer))
    return { goesAfterMs: hasChanged ? undefined : shutdownDelayMs(assessment.needs), assessment }
  }

  #assess(peerProblems: ReadonlyMap<NodeId, string>): Promise<StopAssessment> {
    const { admin, env, node } = this.#options
    return StopAssessment.take({ admin, env, nodeId: node.nodeId, peerProblems })
  }

  /** An operator who stops all nodes expects the outage, and gets no warning. */
  get #isOutageExpected(): boolean {
    return this.#closing.signal.aborted || clusterShutdownDelayMs(this.#others()) !== undefined
  }

  #warnOfOutage(assessment: StopAssessment | undefined): void {
    if (assessment === undefined || assessment.interrupted.count === 0 || this.#isOutageExpected) return
    const { interrupted, waitsFor } = assessment
    // Not a node event, because the console shows those to callers who may not describe the topics.
    this.#options.env.log.warn('partitions go offline or refuse acks=all until this node is back', {
      event: 'topic',
      count: interrupted.count,
      partitions: interrupted.names.join(', '),
      reason: waitsFor === '' ? 'they have too few replicas on other nodes' : waitsFor,
    })
  }

  #others(): ShutdownPeers {
    const { cluster } = this.#options.node
    const { peers, stopOrder } = cluster
    return {
      up: new Set(peers.filter((peer) => cluster.isUp(peer))),
      stopRequested: new Set(peers.filter((peer) => stopOrder.isStopRequested(peer))),
      members: peers,
    }
  }

  #peerProblems(): ReadonlyMap<NodeId, string> {
    const problems = this.#options.node.cluster.peers.map((peer) => [peer, this.#peerProblem(peer)] as const)
    return new Map(problems.flatMap(([peer, problem]) => (problem === undefined ? [] : [[peer, problem]])))
  }

  /** Returns a human-readable reason why this node must not rely on the peer, whatever the state of its replicas. */
  #peerProblem(peer: NodeId): string | undefined {
    const { cluster } = this.#options.node
    const { stopOrder } = cluster
    if (!cluster.isUp(peer)) return 'is down'
    if (stopOrder.goesFirst(peer)) return 'stops first'
    const isFresh = this.#nowMs - (cluster.upSinceMs(peer) ?? 0) < NOTICED_MS
    // Every other live node must reach the peer, both to form a quorum and so that leaders know the peer's replication
    // lag.
    for (const other of cluster.peers) {
      if (other === peer || !cluster.isUp(other)) continue
      const reaches = stopOrder.reaches(other, peer) ?? !isFresh
      if (!reaches) return `is not reachable from node ${other} yet`
    }
    return undefined
  }

  async #handOver(handover: Handover, untilMs: number): Promise<void> {
    const onWaiting = (): void => this.#reportWaiting(WAITING_FOR_SUCCESSORS, 'its peers are late', untilMs)
    await this.#options.lag.handOver()
    const count = await handover.run(untilMs, onWaiting)
    if (count === 0 || this.#closing.signal.aborted) return
    this.#options.env.log.warn('no other node has taken over some leaderships, so they need an election', {
      event: 'node',
      count,
    })
  }

  #reportWaiting(what: string, waitsFor: string, untilMs: number): void {
    const nowMs = this.#nowMs
    if (nowMs - this.#beganMs < SILENT_MS) return
    if (this.#lastReport?.waitsFor === waitsFor && nowMs - this.#lastReport.atMs < REPORT_INTERVAL_MS) return
    this.#lastReport = { waitsFor, atMs: nowMs }
    this.#onWaiting(waitsFor)
    this.#options.env.log.warn(`${what}; a second signal stops it immediately`, {
      event: 'node',
      waitsFor,
      ...(untilMs < Infinity && { forSecondsAtMost: Math.ceil((untilMs - nowMs) / 1_000) }),
    })
  }

  get #nowMs(): number {
    return this.#options.env.clock.monotonicMs()
  }
}
