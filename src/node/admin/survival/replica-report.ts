// A node's report on its own replicas, and on the followers of the groups that it leads. It lists only the exceptions,
// so the report of a healthy node is small however many partitions the node has. The reports of all nodes show which
// failures the cluster survives.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import type { ReplicaFault } from '#foundation/base/features/replica-faults.ts'
import { comparePositions } from '#foundation/base/position.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env } from '#foundation/env/env.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { forEachInTurns } from '#foundation/env/turns.ts'
import type { HealthMonitor } from '#log/health/health-monitor.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { emptyBody, jsonBody } from '#log/peers/rpc-bodies.ts'
import { json } from '#foundation/protocol/json.ts'
import type { RaftGroup } from '#log/replication/group/group.ts'
import type { MultiRaft } from '#log/replication/multiraft.ts'
import type { ReplicaReport } from './survey-types.ts'

/** The most logs in one list of a report. A longer list is sent as null. */
export const LISTED_LOGS_MAX = 500

/** On a disk that does not respond, the last measurement of free space stands. */
const MEASURE_MS_MAX = 1_000

const logList = json.nullable(json.array(json.logId))

const replicaReport = json.object({
  faults: json.array(json.string),
  unreachable: json.array(json.nodeId),
  replicas: json.array(json.object({ fault: json.string, logs: logList })),
  followers: json.array(
    json.object({ nodeId: json.nodeId, lagging: logList, unconfirmed: logList, lacksCommit: logList }),
  ),
  voters: json.array(json.object({ log: json.logId, sets: json.array(json.array(json.nodeId)) })),
  metadataOffset: json.nullable(json.integer),
})

export const REPLICA_REPORT_RPC = defineRpc({
  name: 'REPLICA_REPORT',
  request: emptyBody,
  response: jsonBody<ReplicaReport>(replicaReport),
})

export interface ReportingNode {
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly node: MultiRaft
  readonly controller: Pick<MetadataView, 'image' | 'controllerId'>
  readonly health: HealthMonitor
}

export async function reportReplicas(parts: ReportingNode): Promise<ReplicaReport> {
  const { env, node, controller, health } = parts
  const { cluster, nodeId } = node
  const measured = raceTimeout(env.timers, node.store.measureSpace(), MEASURE_MS_MAX)
  const [takesWrites] = await Promise.all([health.takesWrites(), measured])
  const builder = new ReportBuilder(parts)
  await new Promise<void>((resolve) => forEachInTurns(env, node.groups(), (group) => builder.add(group), resolve))
  return {
    faults: health.ownFaults({ takesWrites }),
    unreachable: cluster.peers.filter((peer) => !cluster.isUp(peer)),
    ...builder.finish(),
    metadataOffset: controller.controllerId === nodeId ? controller.image.offset : null,
  }
}

/** What the replica itself refuses to do (law R5 in docs/laws.md). */
function faultOf(group: RaftGroup): ReplicaFault | undefined {
  const { suspect, floor, end } = group.raft
  if (suspect) return 'suspect'
  if (group.needsSnapshot || group.isBarredFrom('acknowledging')) return 'damaged'
  if (group.stored.damage !== undefined) return group.isBarredFrom('leading') ? 'unrepaired' : 'corrupt'
  return floor !== undefined && comparePositions(end, floor) < 0 ? 'lagging' : undefined
}

const bounded = (logs: readonly LogId[]): readonly LogId[] | null => (logs.length > LISTED_LOGS_MAX ? null : logs)

class ReportBuilder {
  readonly #parts: ReportingNode
  readonly #replicas = new Map<ReplicaFault, LogId[]>()
  readonly #followers = new Map<NodeId, Record<'lagging' | 'unconfirmed' | 'lacksCommit', LogId[]>>()
  readonly #voters: ReplicaReport['voters'][number][] = []

  constructor(parts: ReportingNode) {
    this.#parts = parts
  }

  add(group: RaftGroup): void {
    const fault = faultOf(group)
    if (fault !== undefined) this.#replicas.getOrInsertComputed(fault, () => []).push(group.id)
    if (group.raft.role === 'leader') this.#addFollowers(group)
    if (this.#isAheadOfMetadata(group)) this.#voters.push({ log: group.id, sets: group.voterSet.sets })
  }

  finish(): Pick<ReplicaReport, 'replicas' | 'followers' | 'voters'> {
    return {
      replicas: Array.from(this.#replicas, ([fault, logs]) => ({ fault, logs: bounded(logs) })),
      followers: Array.from(this.#followers, ([nodeId, { lagging, unconfirmed, lacksCommit }]) => ({
        nodeId,
        lagging: bounded(lagging),
        unconfirmed: bounded(unconfirmed),
        lacksCommit: bounded(lacksCommit),
      })),
      voters: this.#voters,
    }
  }

  /** A follower is unconfirmed if it is in the ISR, but has not caught up with this leader yet. */
  #addFollowers({ id, raft, stored, followers }: RaftGroup): void {
    const { isr, cluster, nodeId } = this.#parts.node
    const { nodes } = raft.voters
    const confirmed = isr.surelyInSync(id, nodes) ?? []
    for (const voter of nodes) {
      if (voter !== nodeId && !cluster.isUp(voter)) continue
      const isLagging = !confirmed.includes(voter)
      const durableEnd = voter === nodeId ? stored.durable.offset : followers.acknowledgedEnd(voter)
      // A leader knows the commit position only once it has committed an entry of its own epoch (law R9).
      const lacksCommit = !raft.established || durableEnd === undefined || durableEnd < raft.commit.offset
      if (!isLagging && !lacksCommit) continue
      const lists = this.#followers.getOrInsertComputed(voter, () => ({
        lagging: [],
        unconfirmed: [],
        lacksCommit: [],
      }))
      if (isLagging) lists[isr.inSync(id, [voter]).length > 0 ? 'unconfirmed' : 'lagging'].push(id)
      if (lacksCommit) lists.lacksCommit.push(id)
    }
  }

  /**
   * Whether the log may have newer voters than the metadata. That happens only while a reassignment changes the voters,
   * and the controller limits the number of such groups.
   */
  #isAheadOfMetadata({ id, raft }: RaftGroup): boolean {
    const { reassignments, topicsById } = this.#parts.controller.image
    const key = reassignments.get(id)
    const recorded = key && topicsById.get(key.topicId)?.partitions[key.partition]?.membership
    if (recorded === undefined || raft.end.epoch < (recorded.epoch ?? 0)) return false
    const { nodes, isJoint } = raft.voters
    return (
      isJoint ||
      nodes.length !== recorded.voters.length ||
      recorded.voters.some(({ nodeId }) => !nodes.includes(nodeId))
    )
  }
}
