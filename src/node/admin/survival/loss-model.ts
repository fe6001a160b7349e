// Models each Raft group, in order to predict which node failures the cluster survives. It combines the metadata with a
// survey. `base/availability.ts` then decides what the loss of some nodes does to the group.

import {
  AVAILABILITIES,
  type Availability,
  availabilityWithout,
  DATA_RISKS,
  type DataRisk,
  dataRiskWithout,
  type Quorum,
  spareVoters,
} from '#foundation/base/availability.ts'
import type { LogId } from '#foundation/base/brand.ts'
import { parseReplicaFault, type ReplicaFault } from '#foundation/base/features/replica-faults.ts'
import type { UncountedReplicas } from '#foundation/base/features/survival-text.ts'
import { logIdOf, METADATA_LOG_ID } from '#kafka/controller/metadata/metadata-image.ts'
import type { Timers } from '#foundation/env/env.ts'
import { nextTurn, PASS_LIMITS } from '#foundation/env/turns.ts'
import { type ClusterAdmin, isOffline, type NodeView, type PartitionView, votingReplicas } from '../cluster-admin.ts'
import type { ReplicaReport, ReplicaSurvey } from './survey-types.ts'

export interface RaftGroupState {
  /** One for each voter set. */
  readonly quorums: readonly Quorum[]
  /** The voters of all sets. */
  readonly voters: readonly number[]
  /** True if the group has no leader now. */
  readonly isOffline: boolean
}

/** A Raft group as this node sees it, before the survey is applied. */
interface SeenGroup {
  readonly log: LogId
  readonly sets: readonly (readonly number[])[]
  readonly leader: number | null
  /** The voters that the leader has announced to be out of sync. */
  readonly outsideIsr: readonly number[]
  readonly minInSync: number
  readonly isOffline: boolean
}

/** Null if the list was too long to be sent. */
type LogSet = ReadonlySet<string> | null

/** A node's report, indexed by log. */
interface NodeState {
  readonly faults: readonly ReplicaFault[]
  readonly unreachable: readonly number[]
  readonly replicas: readonly { readonly fault: ReplicaFault; readonly logs: LogSet }[]
  /**
   * For each follower, the logs in which it is behind, and those in which it may lack a committed record. `lagging`
   * includes the unconfirmed logs, where it is in the ISR but has not caught up with this leader yet.
   */
  readonly followers: ReadonlyMap<number, { readonly lagging: LogSet; readonly lacksCommit: LogSet }>
}

const NO_FAULTS: ReadonlyMap<number, readonly ReplicaFault[]> = new Map()

const logSetOf = (logs: readonly string[] | null): LogSet => logs && new Set(logs)

const indexReport = ({ faults, unreachable, replicas, followers }: ReplicaReport): NodeState => ({
  faults: faults.map(parseReplicaFault),
  unreachable,
  replicas: replicas.map(({ fault, logs }) => ({ fault: parseReplicaFault(fault), logs: logSetOf(logs) })),
  followers: new Map(
    followers.map(({ nodeId, lagging, unconfirmed, lacksCommit }) => [
      nodeId,
      { lagging: logSetOf(lagging && unconfirmed && [...lagging, ...unconfirmed]), lacksCommit: logSetOf(lacksCommit) },
    ]),
  ),
})

const worstOf = <T>(order: readonly T[], values: readonly T[]): T =>
  order[Math.max(...values.map((value) => order.indexOf(value)))]!

export class LossModel {
  readonly nodes: readonly NodeView[]
  readonly metadata: RaftGroupState
  readonly #admin: ClusterAdmin
  readonly #survey: ReplicaSurvey
  readonly #up: ReadonlySet<number>
  /** The live nodes that have reported. */
  readonly #states = new Map<number, NodeState>()
  /** By node, the live peers that it does not reach. Two machines that are cut off from each other have hundreds. */
  readonly #unreached = new Map<number, ReadonlySet<number>>()
  /** By log, the voter sets that some replica has and the metadata lacks. */
  readonly #reportedSets = new Map<string, (readonly number[])[]>()
  /** By node and fault, the number of replicas in the groups that were looked at so far. */
  readonly #uncounted = new Map<number, Map<ReplicaFault, number>>()
  /** The topic that was looked at last. */
  #topic: { readonly name: string; readonly id: string } | undefined

  static async survey(admin: ClusterAdmin): Promise<LossModel> {
    return new LossModel(admin, await admin.surveyReplicas())
  }

  constructor(admin: ClusterAdmin, survey: ReplicaSurvey) {
    const { nodes, controller } = admin.view()
    this.nodes = nodes
    this.#admin = admin
    this.#survey = survey
    this.#up = new Set(nodes.filter(({ up }) => up).map(({ nodeId }) => nodeId))
    for (const [nodeId, report] of survey.reports) {
      if (!this.#up.has(nodeId)) continue
      this.#states.set(nodeId, indexReport(report))
      const unreached = report.unreachable.filter((peer) => this.#up.has(peer))
      if (unreached.length > 0) this.#unreached.set(nodeId, new Set(unreached))
      for (const { log, sets } of report.voters) this.#reportedSets.getOrInsertComputed(log, () => []).push(...sets)
    }
    const { sets, inSync } = admin.metadataQuorum()
    const { leader } = controller
    const outsideIsr = sets.flat().filter((voter) => !inSync.includes(voter))
    const seen = { log: METADATA_LOG_ID, sets, leader, outsideIsr, minInSync: 1, isOffline: leader === null }
    this.metadata = this.#groupOf(seen)
  }

  /** Call it once for each partition, because it adds to `uncounted`. */
  stateOf(topic: string, view: PartitionView): RaftGroupState {
    if (this.#topic?.name !== topic) this.#topic = { name: topic, id: this.#admin.topic(topic)?.id ?? '' }
    const log = logIdOf(this.#topic, view.partition)
    const { leader, isr, minInSync } = view
    const recorded = votingReplicas(view)
    const sets = this.#reportedSets.get(log) ?? [recorded]
    const outsideIsr = recorded.filter((voter) => !isr.includes(voter))
    return this.#groupOf({ log, sets, leader, outsideIsr, minInSync, isOffline: isOffline(view) })
  }

  /** The replicas with a fault on live nodes, each under its most specific fault. */
  get uncounted(): UncountedReplicas[] {
    return [...this.#uncounted]
      .sort(([a], [b]) => a - b)
      .flatMap(([nodeId, counts]) => Array.from(counts, ([fault, replicas]) => ({ nodeId, fault, replicas })))
  }

  /** How many nodes, whichever they are, may fail while the group stays writable. */
  spareNodes({ quorums, isOffline: hasNoLeader }: RaftGroupState): number {
    return hasNoLeader ? 0 : Math.min(...quorums.map(spareVoters))
  }

  /** What the remaining replicas can do, whether or not the group has a leader now. */
  availability({ quorums }: RaftGroupState, lost: ReadonlySet<number>): Availability {
    return worstOf(
      AVAILABILITIES,
      quorums.map((quorum) => availabilityWithout(quorum, lost)),
    )
  }

  effect(group: RaftGroupState, lost: ReadonlySet<number>): Availability | 'alreadyOffline' {
    return group.isOffline ? 'alreadyOffline' : this.availability(group, lost)
  }

  dataRisk({ quorums, voters }: RaftGroupState, lost: ReadonlySet<number>): DataRisk | 'losesAllReplicas' {
    if (voters.every((voter) => lost.has(voter))) return 'losesAllReplicas'
    return worstOf(
      DATA_RISKS,
      quorums.map((quorum) => dataRiskWithout(quorum, lost)),
    )
  }

  #groupOf(group: SeenGroup): RaftGroupState {
    const { log, sets, leader } = group
    const voters = sets.length === 1 ? sets[0]! : [...new Set(sets.flat())]
    const { leadsAsReported, lastLagging } = this.#survey
    const isReported = leader !== null && leadsAsReported(leader)
    // During and just after an election the ISR holds every live voter, so use the former leader's list of lagging
    // followers.
    const formerlyLagging = isReported ? [] : voters.flatMap((voter) => lastLagging(log, voter))
    let faults: Map<number, readonly ReplicaFault[]> | undefined
    for (const voter of voters) {
      const found = this.#faultsOf(voter, group, formerlyLagging)
      if (found.length === 0) continue
      faults = (faults ?? new Map<number, readonly ReplicaFault[]>()).set(voter, found)
      if (!this.#up.has(voter)) continue
      const counts = this.#uncounted.getOrInsertComputed(voter, () => new Map<ReplicaFault, number>())
      counts.set(found[0]!, (counts.get(found[0]!) ?? 0) + 1)
    }
    const followers = leader === null ? undefined : this.#states.get(leader)?.followers
    // The voters that are known to have every committed record.
    const holders =
      followers && voters.filter((voter) => isReported && isListed(followers.get(voter)?.lacksCommit, log) === false)
    const quorums = sets.map((set) => ({
      voters: set,
      minInSync: Math.min(group.minInSync, set.length),
      faults: faults ?? NO_FAULTS,
      brokenLinks: this.#brokenLinksAmong(set),
      holders,
    }))
    return { quorums, voters, isOffline: group.isOffline }
  }

  #brokenLinksAmong(voters: readonly number[]): Quorum['brokenLinks'] {
    if (this.#unreached.size === 0) return []
    return voters.flatMap((a) => voters.filter((b) => this.#unreached.get(a)?.has(b)).map((b) => [a, b] as const))
  }

  #faultsOf(voter: number, { log, leader, outsideIsr }: SeenGroup, formerlyLagging: readonly number[]): ReplicaFault[] {
    if (!this.#up.has(voter)) return ['down']
    const state = this.#states.get(voter)
    // The metadata log can still write to a disk that counts as full, because it may use all of the reserved space.
    const faults = state?.faults.filter((fault) => fault !== 'full' || log !== METADATA_LOG_ID) ?? []
    let isKnown = state !== undefined
    for (const { fault, logs } of state?.replicas ?? []) {
      if (logs === null) isKnown = false
      else if (logs.has(log)) faults.push(fault)
    }
    const leaderState = leader === null ? undefined : this.#states.get(leader)
    const isLagging = isListed(leaderState?.followers.get(voter)?.lagging, log)
    const isCutOff = leaderState?.unreachable.includes(voter) === true
    const wasLagging = voter !== leader && formerlyLagging.includes(voter)
    if (isLagging === true || isCutOff || wasLagging || outsideIsr.includes(voter)) faults.push('lagging')
    if (!isKnown || isLagging === undefined) faults.push('unknown')
    if (!this.#survey.isMetadataCurrent) faults.push('staleView')
    return faults
  }
}

/** Undefined if that is not known. A list that a report omits is empty. */
const isListed = (logs: LogSet | undefined, log: string): boolean | undefined =>
  logs === null ? undefined : logs?.has(log) === true

/** Visits every partition, topic by topic, over as many event loop turns as needed. */
export async function visitPartitions(
  admin: ClusterAdmin,
  timers: Pick<Timers, 'soon'>,
  visit: (topic: string, partition: PartitionView) => void,
): Promise<void> {
  let visited = 0
  for (const topic of admin.topics()) {
    for (const partition of admin.eachPartition(topic)) {
      visit(topic, partition)
      if (++visited % PASS_LIMITS.items === 0) await nextTurn(timers)
    }
  }
}
