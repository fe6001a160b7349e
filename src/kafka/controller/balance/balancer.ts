// Automatic reassignments by the controller, if enabled in the configs. It replaces the replicas of dead nodes, and
// balances a cluster that has been stable for a while. It has no durable state, so a new controller restarts the timers
// (decision 0044).

import type { NodeId } from '#foundation/base/brand.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import type { MetadataView } from '../metadata/metadata-view.ts'
import { locateVoters, machineCount, machineNameOf, type PlacementNode } from '../placement.ts'
import { assertKeepsSurvival } from '../reassignment/survival-rule.ts'
import { DowntimeTracker } from './downtime-tracker.ts'
import { runPausableWork } from './planner.ts'
import { proposeBalance, submitMoves } from './proposal.ts'
import { planDeadReplicaReplacements, type ReplicaChange } from './replica-choice.ts'
import type { PausableWork } from './replica-layout.ts'
import { type ClusterProbe, fetchClusterLoad } from './cluster-load.ts'

export interface BalancerOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>
  readonly controller: Pick<MetadataView, 'image' | 'brokerConfigs' | 'alterReassignments'>
  readonly probe: ClusterProbe
  /** The epoch in which this node leads the metadata log; undefined if it does not. */
  readonly controllerEpoch: () => number | undefined
}

const TICK_MS = 1_000
const PAUSE_MS = 3 * TICK_MS
/** The interval between attempts to replace the replicas of the same dead node. */
const REPLACE_INTERVAL_MS = 10_000
const WARN_INTERVAL_MS = 3_600_000

/**
 * Asserts that no move reduces the machine or rack failures that its partition survives. `image` is the one that the
 * moves were planned from. Replicas that share a machine must be moved apart at any price.
 */
function* assertMovesKeepSurvival(
  image: MetadataImage,
  moves: readonly ReplicaChange[],
  dead: readonly NodeId[],
): PausableWork<void> {
  const terms = { isDead: ({ nodeId }: PlacementNode) => dead.includes(nodeId) }
  for (const { topic, partition, replicas, target } of moves) {
    const change = { from: locateVoters(image, replicas), to: locateVoters(image, target) }
    if (machineCount(change.from) === replicas.length) assertKeepsSurvival(`${topic}-${partition}`, change, terms)
    // Pausable work yields roughly how many elementary operations it has done, so that its caller can pause it.
    yield 100
  }
}

export class Balancer {
  readonly #options: BalancerOptions
  readonly #absences = new DowntimeTracker(PAUSE_MS)
  readonly #warnings: QuietLog
  #timer: Timer | undefined
  #isBusy = false
  #isClosed = false
  /** A fingerprint of everything that must stay unchanged for the cluster to count as stable. */
  #state = ''
  #stableSinceMs = 0
  #replacedMs = -Infinity

  /** Runs until `close`. */
  constructor(options: BalancerOptions) {
    this.#options = options
    this.#warnings = new QuietLog({ ...options.env, intervalMs: WARN_INTERVAL_MS })
    this.#schedule()
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #schedule(): void {
    this.#timer = this.#options.env.timers.after(TICK_MS, () => {
      this.#schedule()
      this.#tick()
    })
  }

  #tick(): void {
    const { env, controller, probe, controllerEpoch } = this.#options
    const { image } = controller
    const epoch = controllerEpoch()
    if (epoch === undefined) return
    const nowMs = env.clock.monotonicMs()
    const nodes = [...image.brokers.values()].map(({ nodeId }) => nodeId)
    const down = nodes.filter((nodeId) => !probe.isUp(nodeId))
    const machines = new Map(nodes.map((nodeId) => [nodeId, machineNameOf(image, nodeId)]))
    this.#absences.observe({ nowMs, epoch, machines, down })
    const state = `${epoch} ${[...image.members.keys()].join()} ${nodes.join()} ${down.join()}`
    if (state !== this.#state || image.reassignments.size > 0) this.#stableSinceMs = nowMs
    this.#state = state
    if (this.#isBusy) return
    const configs = controller.brokerConfigs()
    const dead = this.#deadNodes()
    if (dead.length > 0 && nowMs - this.#replacedMs >= REPLACE_INTERVAL_MS) {
      this.#replacedMs = nowMs
      this.#run(() => this.#replace(dead, epoch))
    } else if (
      configs['chronik.balance.enable'] &&
      nowMs - this.#stableSinceMs >= configs['chronik.balance.interval.ms']
    ) {
      this.#stableSinceMs = nowMs
      this.#run(() => this.#balance(epoch))
    }
  }

  /**
   * Returns the nodes that have been down long enough to be replaced. It excludes nodes that an operator has drained of
   * their leaderships, or is removing (`leaving`).
   */
  #deadNodes(): NodeId[] {
    const { controller, probe } = this.#options
    const afterMs = controller.brokerConfigs()['chronik.dead.node.replace.after.ms']
    if (afterMs < 0) return []
    return this.#absences.downFor(afterMs).filter((id) => !probe.isUp(id) && this.#isReplaceable(id))
  }

  #isReplaceable(nodeId: NodeId): boolean {
    const { draining, members } = this.#options.controller.image
    return !draining.has(nodeId) && members.get(nodeId)?.leaving === false
  }

  #run(job: () => Promise<void>): void {
    this.#isBusy = true
    void job().finally(() => (this.#isBusy = false))
  }

  async #replace(dead: readonly NodeId[], epoch: number): Promise<void> {
    const { env, controller, probe } = this.#options
    const { image } = controller
    const holdsAny = [...image.topics.values()].some(({ partitions }) =>
      partitions.some(({ replicas }) => replicas.some((id) => dead.includes(id))),
    )
    if (!holdsAny) return
    // The survey asks every node for its load. Its `silent` nodes are down, or did not report their disks.
    const survey = await fetchClusterLoad(image, probe, env.timers)
    // These nodes are down but not yet dead, and a move may wait for them. That wait ends, because each of them either
    // returns or is found dead too.
    const awaited = survey.silent.filter((id) => !probe.isUp(id) && !dead.includes(id) && this.#isReplaceable(id))
    const work = planDeadReplicaReplacements(survey, new Set(dead), new Set(awaited))
    const { moves, unplaced } = await runPausableWork(work, env.timers)
    await runPausableWork(assertMovesKeepSurvival(image, moves, dead), env.timers)
    if (this.#deadNodes().join() !== dead.join()) return
    const fields = { event: 'node', nodes: dead.join() }
    if (unplaced.length > 0) {
      const message = 'no node can take the replicas of a dead node: add a node or free disk space'
      this.#warnings.warn(message, { ...fields, count: unplaced.length })
    }
    const count = await this.#submit(moves, epoch)
    if (count > 0) env.log.warn('the replicas of a dead node are being replaced', { ...fields, count })
  }

  async #balance(epoch: number): Promise<void> {
    const { env, controller, probe } = this.#options
    const state = this.#state
    const { image } = controller
    const proposal = await proposeBalance(image, probe, env.timers)
    if (proposal.obstacle !== undefined) {
      this.#warnings.warn('the cluster is not being balanced', { reason: proposal.obstacle })
      return
    }
    await runPausableWork(assertMovesKeepSurvival(image, proposal.plan.moves, []), env.timers)
    if (state !== this.#state || !controller.brokerConfigs()['chronik.balance.enable']) return
    const count = await this.#submit(proposal.plan.moves, epoch)
    if (count > 0) env.log.info('the cluster is being balanced', { event: 'node', count })
  }

  /** Returns the number of reassignments started. Rejected moves are planned again later. */
  async #submit(moves: readonly ReplicaChange[], epoch: number): Promise<number> {
    const { controller, controllerEpoch } = this.#options
    if (this.#isClosed || controllerEpoch() !== epoch) return 0
    const { started, refusal } = await submitMoves(controller, moves)
    if (refusal !== undefined) {
      const reason = refusal.errorMessage
      this.#warnings.warn('an automatic reassignment was refused', { reason })
    }
    return started
  }
}
