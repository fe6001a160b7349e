// Finds out which of a stopping node's Raft groups still need it, and which its stop would take offline. From a survey
// of the live nodes' replicas, `LossModel` predicts whether a group stays available without some nodes.

import type { ClusterAdmin } from '#node/admin/cluster-admin.ts'
import { type RaftGroupState, LossModel, visitPartitions } from '#node/admin/survival/loss-model.ts'
import type { ReplicaSurvey } from '#node/admin/survival/survey-types.ts'
import { NO_NODES, type Quorum } from '#foundation/base/availability.ts'
import { describeReplicaFault } from '#foundation/base/features/replica-faults.ts'
import { majorityOf } from '#foundation/base/voter-set.ts'
import { METADATA_LOG_DIRECTORY } from '#kafka/controller/metadata/metadata-image.ts'
import type { Env } from '#foundation/env/env.ts'
import { assessReplicaShutdown, type ReplicaShutdownSafety } from './replica-need.ts'

const NAMED_MAX = 10

export interface StopAssessmentOptions {
  readonly admin: ClusterAdmin
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly nodeId: number
  /** The peers that this node must not rely on, whatever their replicas' state, and why. */
  readonly peerProblems: ReadonlyMap<number, string>
}

export class StopAssessment {
  readonly needs = new Set<ReplicaShutdownSafety>()
  /** The groups that serve now, and might not without this node: their number, and the first names. */
  readonly interrupted = { count: 0, names: [] as string[] }
  /** How long the pass over the partitions took, without the wait for the nodes' reports. */
  passMs = 0
  readonly #options: StopAssessmentOptions
  readonly #model: LossModel
  /** This node, and the peers with a problem. */
  readonly #gone: ReadonlySet<number>
  /** By node, why the groups that need this one can't count on it. */
  readonly #reasons = new Map<number, string>()
  /** The first group that is unled: it has enough live replicas, but no leader. */
  #firstUnled: string | undefined

  private constructor(options: StopAssessmentOptions, model: LossModel) {
    this.#options = options
    this.#model = model
    this.#gone = new Set([options.nodeId, ...options.peerProblems.keys()])
  }

  static async take(options: StopAssessmentOptions): Promise<StopAssessment> {
    const { admin, env, nodeId } = options
    const model = new LossModel(admin, forStoppingNode(await admin.surveyReplicas()))
    const sinceMs = env.clock.monotonicMs()
    const assessment = new StopAssessment(options, model)
    assessment.#add(() => METADATA_LOG_DIRECTORY, model.metadata)
    await visitPartitions(admin, env.timers, (topic, view) => {
      if (!view.replicas.includes(nodeId)) return
      assessment.#add(() => `${topic}-${view.partition}`, model.stateOf(topic, view))
    })
    assessment.passMs = env.clock.monotonicMs() - sinceMs
    return assessment
  }

  /** The nodes that the groups lack, and why, for a person to read. */
  get waitsFor(): string {
    const unled = this.#firstUnled === undefined ? [] : [`nobody leads ${this.#firstUnled}`]
    return [...this.#reasons.values(), ...unled].join('; ')
  }

  #add(name: () => string, group: RaftGroupState): void {
    const { nodeId } = this.#options
    if (!group.voters.includes(nodeId)) return
    const need = assessReplicaShutdown(group, nodeId, this.#gone)
    this.needs.add(need)
    if (need === 'unled') this.#firstUnled ??= name()
    if (need === 'needed' || need === 'unled') this.#addReasons(name, group)
    // Partitions with two replicas have a warning of their own.
    if (group.voters.length === 2 || !this.#isInterrupted(group)) return
    if (this.interrupted.count++ < NAMED_MAX) this.interrupted.names.push(name())
  }

  #isInterrupted(group: RaftGroupState): boolean {
    const after = this.#model.availability(group, this.#gone)
    if (after === 'writable') return false
    const now = this.#model.availability(group, NO_NODES)
    if (now !== 'offline') return after !== 'underMinInSync' || now === 'writable'
    // A group that can't store records still serves reads while it has a leader, which needs a live majority.
    const losesLeader = ({ voters, faults }: Quorum): boolean =>
      voters.filter((id) => !this.#gone.has(id) && faults.get(id)?.includes('down') !== true).length <
      majorityOf(voters.length)
    return !group.isOffline && group.quorums.some(losesLeader)
  }

  #addReasons(name: () => string, { voters, quorums }: RaftGroupState): void {
    const { nodeId, peerProblems } = this.#options
    for (const voter of voters) {
      if (voter === nodeId || this.#reasons.has(voter)) continue
      const [fault] = quorums[0]!.faults.get(voter) ?? []
      const reason =
        peerProblems.get(voter) ??
        (fault === 'lagging'
          ? `is not in the ISR of ${name()}`
          : fault && `does not count for ${name()}, as ${describeReplicaFault(fault)}`)
      if (reason !== undefined) this.#reasons.set(voter, `node ${voter} ${reason}`)
    }
  }
}

/**
 * Nodes that are signalled together agree on an order in which to stop. That order, and not the survey, decides which
 * of them still count, or two would wait for each other. A node whose metadata is stuck decides by the metadata that it
 * has, because only a restart may cure it.
 */
function forStoppingNode(survey: ReplicaSurvey): ReplicaSurvey {
  const staying = Array.from(survey.reports, ([nodeId, report]) => {
    return [nodeId, { ...report, faults: report.faults.filter((fault) => fault !== 'stopping') }] as const
  })
  return { ...survey, reports: new Map(staying), isMetadataCurrent: true }
}
