// Drives reassignments on the controller: it sets the targets that membership changes call for, and the next step of each group. Every
// pass plans from the metadata alone, so a new controller resumes wherever the old one stopped.

import type { LogId, NodeId } from '../../base/brand.ts'
import type { BrokerConfigs } from '../../base/config/broker-configs.ts'
import { epochEraOf } from '../../base/era.ts'
import { FeatureLevel } from '../../base/format-level.ts'
import type { Env, Timer } from '../../env/env.ts'
import type { ReplicatedLog } from '../../replicated-log/replicated-log.ts'
import type { ReplicatedStateMachine } from '../../replicated-log/state-machine.ts'
import {
  activeFeatureLevelOf,
  logIdOf,
  METADATA_LOG_ID,
  type MetadataChange,
  type MetadataImage,
} from '../metadata/metadata-image.ts'
import type { MetadataRecord } from '../metadata/metadata-records.ts'
import { applyRecord, type MetadataState } from '../metadata/metadata-state.ts'
import { nodesEligibleForReplicas } from '../placement.ts'
import { planAutomaticReassignments } from './evacuation.ts'
import { votersForNodes, buildVoterChangeRecords } from './groups.ts'
import { areSameVoters, type RaftGroupMembership, membershipOf, targetVotersOf } from './membership.ts'
import {
  chooseMetadataVoters,
  hasMembershipChanged,
  haveMachinesChanged,
  metadataMembership,
} from './metadata-quorum.ts'
import { type NodeHealth, planReassignmentSteps } from './steps.ts'
import { type ReassignmentStepStamp, stepIdOf, withNewTarget } from './transitions.ts'

export interface ReassignmentDriverOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'host'>
  readonly nodeId: NodeId
  readonly log: Pick<ReplicatedLog, 'role' | 'voters'>
  readonly machine: Pick<ReplicatedStateMachine<MetadataState, MetadataRecord>, 'state' | 'serving' | 'submit'>
  readonly configs: () => BrokerConfigs
  readonly health: Omit<NodeHealth, 'isGone'>
  readonly isDemoted?: (node: NodeId) => boolean
}

/** Polling is needed because nodes go up and down without a metadata change. */
const TICK_MS = 500
/** Changes within this time share one pass. */
const PASS_DELAY_MS = 5
/**
 * How long a node must be down before moves to it are abandoned. Longer than a restart, because abandoning a move discards the copied
 * data.
 */
export const ABANDON_MOVE_AFTER_DOWN_MS = 30_000
/** Bounds the size of a batch and the time that its decision takes. */
const TARGETS_PER_PASS_MAX = 500

export class ReassignmentDriver {
  readonly #options: ReassignmentDriverOptions
  /** When this controller first saw each node down, on the monotonic clock. */
  readonly #downSinceMs = new Map<NodeId, number>()
  #tick: Timer | undefined
  #pass: Timer | undefined
  #isSubmitting = false
  #isPassDue = false
  /** Planning targets may scan all partitions, so it runs on a tick or a membership change, not after every step. */
  #areTargetsDue = true
  /** The last image and set of live nodes for which there was nothing to do. Planning is skipped while both stay the same. */
  #settled: { readonly image: MetadataImage; readonly up: string } | undefined
  #closed = false

  constructor(options: ReassignmentDriverOptions) {
    this.#options = options
  }

  /** Called after each applied batch, and without an argument when this node becomes the controller. */
  wake(change?: MetadataChange): void {
    if (change === undefined) this.#downSinceMs.clear()
    this.#areTargetsDue ||= change?.brokersChanged ?? true
    this.#schedule()
  }

  close(): void {
    this.#closed = true
    this.#tick?.cancel()
    this.#pass?.cancel()
  }

  #schedule(): void {
    const { env, machine, log } = this.#options
    const image = machine.state
    const isActive =
      !this.#closed &&
      machine.serving !== undefined &&
      activeFeatureLevelOf(image) >= FeatureLevel.MEMBERSHIP &&
      (image.reassignments.size > 0 || hasMembershipChanged(image, log.voters))
    if (!isActive) return this.#downSinceMs.clear()
    this.#tick ??= env.timers.after(TICK_MS, () => {
      this.#tick = undefined
      this.#areTargetsDue = true
      this.#schedule()
    })
    this.#isPassDue = this.#isSubmitting
    if (this.#isSubmitting) return
    this.#pass ??= env.timers.after(PASS_DELAY_MS, () => {
      this.#pass = undefined
      this.#runPass().catch((error: unknown) => env.host.fatal('reassignments could not be planned', error))
    })
  }

  async #runPass(): Promise<void> {
    const { machine } = this.#options
    if (machine.serving === undefined) return
    const image = machine.state
    const health = this.#health(image)
    const withTargets = this.#areTargetsDue
    this.#areTargetsDue = false
    // Plan first and skip the submit if nothing changes, because even an empty decision costs a read barrier.
    const planned = this.#plan(image, health, withTargets)
    if (planned.length === 0) return
    this.#isSubmitting = true
    // The outcome is ignored, because the next metadata change or tick plans again.
    await machine.submit((tip) => ({
      changes: tip.offset === image.offset ? planned : this.#plan(tip, health, withTargets),
      response: undefined,
    }))
    this.#isSubmitting = false
    if (this.#isPassDue) this.#schedule()
  }

  #plan(state: MetadataState, health: NodeHealth, withTargets: boolean): MetadataRecord[] {
    const { env, log, configs } = this.#options
    const moment = { stepId: stepIdOf(state, epochEraOf(log.role.epoch)), nowMs: env.clock.nowMs() }
    const targets = withTargets ? this.#planTargets(state, health, moment) : new Map()
    const steps = planReassignmentSteps(buildVoterChangeRecords(targets).reduce(applyRecord, state), {
      health,
      stepsPerNodeMax: configs()['chronik.reassignment.partitions.per.node.max'],
      stepId: moment.stepId,
    })
    return buildVoterChangeRecords(new Map([...targets, ...steps]))
  }

  #planTargets(
    image: MetadataImage,
    { isUp, isGone }: NodeHealth,
    moment: ReassignmentStepStamp,
  ): Map<LogId, RaftGroupMembership> {
    const { nodeId: controllerId, log, configs, isDemoted } = this.#options
    const nodes = nodesEligibleForReplicas(image, isUp, isDemoted)
    const targets = new Map<LogId, RaftGroupMembership>()
    const quorum = haveMachinesChanged(image, log.voters) ? metadataMembership(image, log.voters) : undefined
    if (quorum !== undefined && nodes.length > 0) {
      const chosen = chooseMetadataVoters(quorum, { nodes, isGone, controllerId })
      const voters = votersForNodes(image, quorum, chosen)
      if (!areSameVoters(voters, targetVotersOf(quorum))) {
        targets.set(METADATA_LOG_ID, withNewTarget(quorum, voters, moment))
      }
    }
    const up = nodes.flatMap((node) => (node.up ? node.nodeId : [])).join()
    if (image === this.#settled?.image && up === this.#settled.up) return targets
    const moves = planAutomaticReassignments(image, { nodes, isGone, broker: configs() }, TARGETS_PER_PASS_MAX)
    for (const { topic: name, partition, to } of moves) {
      const topic = image.topics.get(name)!
      const group = membershipOf(topic.partitions[partition]!)
      targets.set(logIdOf(topic, partition), withNewTarget(group, votersForNodes(image, group, to), moment))
    }
    if (moves.length === 0 && image.reassignments.size === 0) this.#settled = { image, up }
    this.#areTargetsDue ||= moves.length === TARGETS_PER_PASS_MAX || targets.has(METADATA_LOG_ID)
    return targets
  }

  #health({ brokers }: MetadataImage): NodeHealth {
    const { env, health } = this.#options
    const nowMs = env.clock.monotonicMs()
    const [up, reachable] = [new Set<NodeId>(), new Set<NodeId>()]
    for (const { nodeId } of brokers.values()) {
      if (health.isReachable(nodeId)) reachable.add(nodeId)
      if (reachable.has(nodeId) && health.isUp(nodeId)) up.add(nodeId)
      if (up.has(nodeId)) this.#downSinceMs.delete(nodeId)
      else if (!this.#downSinceMs.has(nodeId)) this.#downSinceMs.set(nodeId, nowMs)
    }
    return {
      isUp: (node) => up.has(node),
      isReachable: (node) => reachable.has(node),
      isGone: (node) => nowMs - (this.#downSinceMs.get(node) ?? nowMs) >= ABANDON_MOVE_AFTER_DOWN_MS,
    }
  }
}
