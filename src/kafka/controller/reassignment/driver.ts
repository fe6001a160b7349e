// Drives reassignments on the controller: it sets the targets that membership changes and racks call for, and each
// group's next step. Every pass plans from the metadata alone, so a new controller resumes wherever the old one
// stopped.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { ConfigLayers } from '#foundation/base/config/resolve.ts'
import { epochEraOf } from '#foundation/base/era.ts'
import { dependsOnOneRack, RACK_REPAIR_CONFIG } from '#foundation/base/rack-rule.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { ReplicatedStateMachine } from '#log/replicated-log/state-machine.ts'
import { logIdOf, METADATA_LOG_ID, type MetadataChange, type MetadataImage } from '../metadata/metadata-image.ts'
import type { MetadataRecord } from '../metadata/metadata-records.ts'
import { applyRecord, type MetadataState } from '../metadata/metadata-state.ts'
import { locateVoters, nodesEligibleForReplicas, type PlacementNode } from '../placement.ts'
import { assertMovesKeepSurvival, planAutomaticReassignments } from './evacuation.ts'
import { votersForNodes, buildVoterChangeRecords } from './groups.ts'
import { areSameVoters, type RaftGroupMembership, membershipOf, targetVotersOf } from './membership.ts'
import {
  chooseMetadataVoters,
  doFoundersNeedRackRepair,
  hasMembershipChanged,
  haveMachinesChanged,
  metadataMembership,
  widestReplicationFactor,
} from './metadata-quorum.ts'
import { RACK_REPAIR_DELAY_MS, RackRepairPlanner } from './rack-repair.ts'
import { type NodeHealth, planReassignmentSteps } from './steps.ts'
import { type ReassignmentStepStamp, stepIdOf, withNewTarget } from './transitions.ts'

export interface ReassignmentDriverOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'host'>
  readonly nodeId: NodeId
  readonly log: Pick<ReplicatedLog, 'role' | 'voters'>
  readonly machine: Pick<ReplicatedStateMachine<MetadataState, MetadataRecord>, 'state' | 'serving' | 'submit'>
  readonly configs: () => BrokerConfigs
  readonly configLayers: () => ConfigLayers
  readonly health: Omit<NodeHealth, 'isGone'>
  /** Whether the node avoids leadership because of bad health. */
  readonly isDemoted?: (node: NodeId) => boolean
}

/** Polling is needed because nodes go up and down without a metadata change. */
const TICK_MS = 500
/** Changes within this time share one pass. */
const PASS_DELAY_MS = 5
/**
 * How long a node must be down before moves to it are abandoned. Longer than a restart, because abandoning a move
 * discards the copied data.
 */
export const ABANDON_MOVE_AFTER_DOWN_MS = 30_000
/** Bounds the size of a batch and the time that its decision takes. */
const TARGETS_PER_PASS_MAX = 500

/** With three nodes or fewer, or without racks, no move can spread a group better over the racks. */
const hasRackChoices = ({ brokers }: MetadataImage): boolean =>
  brokers.size > 3 && [...brokers.values()].some(({ rack }) => rack !== null)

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
  /**
   * The last image and state of the nodes for which there was nothing to do. Planning is skipped while both stay the
   * same.
   */
  #settled: { readonly image: MetadataImage; readonly state: string } | undefined
  /** The nodes with their racks, and since when this controller has seen them so, on the monotonic clock. */
  #layout = { text: '', sinceMs: 0 }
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
      (image.reassignments.size > 0 || hasMembershipChanged(image, log.voters) || hasRackChoices(image))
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
    // The era keeps the ids of steps increasing after an accepted loss of metadata.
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
    const { nodeId: controllerId, log, configs, configLayers, isDemoted } = this.#options
    const nodes = nodesEligibleForReplicas(image, isUp, isDemoted)
    const targets = new Map<LogId, RaftGroupMembership>()
    const repairsRacks = this.#mayRepairRacks(image, nodes)
    const isResized = haveMachinesChanged(image, log.voters)
    const choosesVoters = isResized || (repairsRacks && doFoundersNeedRackRepair(nodes, log.voters))
    const quorum = choosesVoters ? metadataMembership(image, log.voters) : undefined
    if (quorum !== undefined && nodes.length > 0) {
      const chosen = chooseMetadataVoters(quorum, {
        nodes,
        locate: (nodeIds) => locateVoters(image, nodeIds),
        isGone,
        controllerId,
        // Whether to survive any one rack or any two nodes, if the racks allow only one of the two.
        priority: configs()['chronik.survival.priority'],
        widestFactor: () => widestReplicationFactor(image),
        repairsRacks,
      })
      const voters = votersForNodes(image, quorum, chosen)
      // The founders of an unchanged cluster give up their votes only for a set that does survive the loss of a rack.
      const isUseful = isResized || !dependsOnOneRack(locateVoters(image, chosen))
      if (isUseful && !areSameVoters(voters, targetVotersOf(quorum))) {
        targets.set(METADATA_LOG_ID, withNewTarget(quorum, voters, moment))
      }
    }
    const state = `${repairsRacks} ${nodes.map((node) => `${node.up} ${node.isDemoted}`).join()}`
    if (image === this.#settled?.image && state === this.#settled.state) return targets
    const context = { nodes, isGone, founders: log.voters, broker: configs(), brokerLayers: configLayers() }
    const needed = planAutomaticReassignments(image, context, TARGETS_PER_PASS_MAX)
    const moves = needed.length === 0 && repairsRacks ? new RackRepairPlanner(image, context).plan() : needed
    // No move may reduce the failures of nodes or racks that its group survives, unless a replica can't stay.
    assertMovesKeepSurvival(image, moves, context)
    for (const { topic: name, partition, to } of moves) {
      const topic = image.topics.get(name)!
      const group = membershipOf(topic.partitions[partition]!)
      targets.set(logIdOf(topic, partition), withNewTarget(group, votersForNodes(image, group, to), moment))
    }
    if (moves.length === 0 && image.reassignments.size === 0) this.#settled = { image, state }
    this.#areTargetsDue ||= moves.length === TARGETS_PER_PASS_MAX || targets.has(METADATA_LOG_ID)
    return targets
  }

  #mayRepairRacks(image: MetadataImage, nodes: readonly PlacementNode[]): boolean {
    if (!hasRackChoices(image)) return false
    const { env, configs } = this.#options
    const nowMs = env.clock.monotonicMs()
    const text = JSON.stringify(nodes.map(({ nodeId, rack }) => [nodeId, rack]))
    if (text !== this.#layout.text) this.#layout = { text, sinceMs: nowMs }
    return configs()[RACK_REPAIR_CONFIG] && nowMs - this.#layout.sinceMs >= RACK_REPAIR_DELAY_MS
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
