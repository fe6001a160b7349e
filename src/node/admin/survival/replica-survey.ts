// Surveys the cluster: asks every live node for the state of its replicas, in order to predict which failures the
// cluster survives. One node's view is not enough. Only a replica knows that it is damaged or suspect, and only its
// leader knows how far it has replicated.
//
// A follower is unconfirmed if it is in the ISR, but has not caught up with the current leader yet.

import { asNodeId, type LogId, type NodeId } from '#foundation/base/brand.ts'
import { Deadline, poll, sleepFor } from '#foundation/env/retry.ts'
import { REPLICA_REPORT_RPC, type ReportingNode, reportReplicas } from './replica-report.ts'
import type { ReplicaReport, ReplicaSurvey } from './survey-types.ts'

type Reports = ReplicaSurvey['reports']

/** A leader move leaves a partition without a leader, or the leader without responses, for less than this. */
const LEADER_MOVE_MS = 300
/**
 * Longer than a node's test of its disk, and shorter than the 2 s for which the command line waits for each node's
 * status.
 */
const SURVEY_MS_MAX = 1_500
const METADATA_POLL_MS = 20

export class ReplicaSurveyor {
  readonly #parts: ReportingNode
  #running: Promise<ReplicaSurvey> | undefined

  constructor(parts: ReportingNode) {
    this.#parts = parts
    REPLICA_REPORT_RPC.serve(parts.node.cluster.calls, () => reportReplicas(parts))
  }

  /** Concurrent callers share one survey, so that they can't multiply the load on the nodes. */
  survey(): Promise<ReplicaSurvey> {
    this.#running ??= this.#survey().finally(() => (this.#running = undefined))
    return this.#running
  }

  async #survey(): Promise<ReplicaSurvey> {
    const { env, node, controller } = this.#parts
    const { cluster, nodeId } = node
    const startMs = env.clock.monotonicMs()
    const deadline = new Deadline(env.clock, SURVEY_MS_MAX)
    const lastLagging: ReplicaSurvey['lastLagging'] = (log, leader) => node.isr.lastLagging(log, asNodeId(leader))
    const nodes = [nodeId, ...cluster.peers.filter((peer) => cluster.isUp(peer))]
    // The version of a node's claims changes whenever they do.
    const claimVersions = new Map<number, unknown>()
    const collect = (): Promise<Reports> => {
      for (const id of nodes) claimVersions.set(id, this.#claimsVersionOf(id))
      return this.#collect(nodes, deadline.leftMs)
    }
    let reports = await collect()
    if (hasUnconfirmed(reports) && deadline.leftMs >= 3 * LEADER_MOVE_MS) {
      await sleepFor(env.timers, LEADER_MOVE_MS)
      const wasBehind = behindTest(reports)
      const hadLagged = (log: LogId, voter: NodeId): boolean =>
        wasBehind(log, voter) || cluster.peers.some((leader) => lastLagging(log, leader).includes(voter))
      reports = keepUnconfirmed(await collect(), hadLagged)
    }
    const offset = Math.max(...Array.from(reports.values(), ({ metadataOffset }) => metadataOffset ?? 0))
    const metadataWait = { delay: METADATA_POLL_MS, timeoutMs: deadline.leftMs }
    return {
      reports,
      isMetadataCurrent: await poll(env, metadataWait, () => controller.image.offset >= offset),
      elapsedMs: env.clock.monotonicMs() - startMs,
      leadsAsReported: (id) => claimVersions.get(id) === this.#claimsVersionOf(asNodeId(id)),
      lastLagging,
    }
  }

  #claimsVersionOf(id: NodeId): string | number | undefined {
    const { liveness, nodeId } = this.#parts.node.cluster
    return id === nodeId ? liveness?.ownClaimsVersion : liveness?.claimsVersionOf(id)
  }

  async #collect(nodes: readonly NodeId[], timeoutMs: number): Promise<Reports> {
    const reports = await Promise.all(nodes.map((id) => this.#reportOf(id, timeoutMs)))
    return new Map(reports.flatMap((report, at) => (report === undefined ? [] : [[nodes[at]!, report]])))
  }

  async #reportOf(id: NodeId, timeoutMs: number): Promise<ReplicaReport | undefined> {
    const { cluster, nodeId } = this.#parts.node
    if (id === nodeId) return reportReplicas(this.#parts)
    return REPLICA_REPORT_RPC.tryCall(cluster.calls, id, null, timeoutMs)
  }
}

const hasUnconfirmed = (reports: Reports): boolean =>
  [...reports.values()].some(({ followers }) => followers.some(({ unconfirmed }) => unconfirmed?.length !== 0))

/** Returns a test of whether any leader has, or may have, reported the voter as lagging or unconfirmed in the log. */
function behindTest(reports: Reports): (log: LogId, voter: NodeId) => boolean {
  const followers = [...reports.values()].flatMap((report) => report.followers)
  const lists = followers.flatMap(({ nodeId, lagging, unconfirmed }) =>
    [lagging, unconfirmed].map((logs) => ({ nodeId, logs: logs && new Set(logs) })),
  )
  return (log, voter) => lists.some(({ nodeId, logs }) => nodeId === voter && (logs === null || logs.has(log)))
}

/**
 * Keeps only the unconfirmed followers that pass `test`. While leaderships move, some leader is always new, and a
 * follower that was in sync a moment ago must not count as behind.
 */
function keepUnconfirmed(reports: Reports, test: (log: LogId, voter: NodeId) => boolean): Reports {
  const filtered = Array.from(reports, ([id, report]) => {
    const followers = report.followers.map((follower) => ({
      ...follower,
      unconfirmed: follower.unconfirmed?.filter((log) => test(log, follower.nodeId)) ?? null,
    }))
    return [id, { ...report, followers }] as const
  })
  return new Map(filtered)
}
