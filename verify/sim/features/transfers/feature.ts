// Transfers: an exactly-once pipeline through a chain of topics. It checks its data in every cut that any node takes, and in whatever
// the backup and the link recover with a cut (law R13).

import { takeCut } from '#clients/client/transactions/take-cut.ts'
import type { Cut } from '#foundation/records/cut.ts'
import { CutCollector } from '#kafka/transactions/cut-collector.ts'
import { BatchedRpcs } from '#kafka/transactions/rpc/batched-rpc.ts'
import { HOLD_RPC, MARKER_RPC } from '#kafka/transactions/rpc/messages.ts'
import type { SimTopicPartition } from '../../client/client.ts'
import { tieredConfigs } from '../../cluster/bucket.ts'
import type { CommittedLog } from '../../cluster/committed-log.ts'
import type { CommittedLogs } from '../../cluster/committed-logs.ts'
import type { Feature, FeatureHooks, FeatureTopic } from '../../world/feature.ts'
import { formatErrorStack } from '../../world/problems.ts'
import { recoverWithCut } from '../../world/recovery.ts'
import { replaceMethod } from '../../world/replace.ts'
import { STAGE_MS_MAX, type World } from '../../world/world.ts'
import { TRANSFER_BUGS } from './bugs.ts'
import { findPipelineFault } from './check.ts'
import { losePartition } from './lost-partition.ts'
import {
  BALANCES,
  MAILS,
  ORDERS,
  placeOrders,
  RECEIPTS,
  type Stage,
  StageRunner,
  STAGES,
  TRANSFERS,
} from './pipeline.ts'

const STRETCH = 3
const LOSS_MS_MAX = 90_000

export const transfers: Feature = {
  name: 'transfers',
  bugs: TRANSFER_BUGS,
  moments: ['end', 'end done', 'offsets done', 'hold', 'hold'],
  counters: ['transfer transactions', 'cuts checked', 'cuts failed', 'cuts voided by a loss'],
  // The stages need different coordinators.
  configs: ({ seed }) => ({
    'transaction.state.log.num.partitions': '3',
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': '200',
    // A copy gets few cuts while `__consumer_offsets` is compacted all the time.
    'log.roll.ms': seed % 8 === 0 ? '700' : '60000',
  }),
  // A source without topic ids stands for an old Kafka, which has no cuts.
  needs: { storesCuts: true, hasTopicIds: true },
  // A backup takes seconds to store a cut, so the faults are spread over a longer time.
  plan(plan) {
    const later = <T extends { readonly atMs: number }>(fault: T): T => ({ ...fault, atMs: STRETCH * fault.atMs })
    return {
      ...plan,
      durationMs: STRETCH * plan.durationMs,
      faults: plan.faults.map(later),
      aimed: plan.aimed.map(later),
    }
  },
  create: (world) => new TransferWorkload(world),
}

class TransferWorkload implements FeatureHooks {
  readonly groups = STAGES.map(({ name }) => ({ name, kind: 'consumer' }) as const)
  readonly topics: readonly FeatureTopic[]
  readonly #trimShare: number
  readonly #world: World
  readonly #logs: CommittedLogs
  readonly #cuts: { readonly cut: Cut; readonly closedMs: number }[] = []
  #runningStages = 0

  constructor(world: World) {
    const chance = world.simulation.chance.split('transfers')
    // A copy that trimming or compaction overtakes gets no cut, so many seeds have little of either.
    this.#trimShare = world.spec.needs.trimShare ?? chance.pick([0, 0, 0.02, 0.05])
    const lagMs = world.spec.needs.compactsAtOnce ? 0 : chance.pick([0, 1_500, 60_000])
    const compacted = {
      'cleanup.policy': 'compact',
      'min.compaction.lag.ms': String(lagMs),
      'segment.ms': '500',
      'min.cleanable.dirty.ratio': '0.01',
    }
    this.topics = [
      ...[ORDERS, MAILS].map(({ topic }) => ({ name: topic, partitions: 1 })),
      { name: RECEIPTS.topic, partitions: 1, configs: world.plan.tiering === undefined ? {} : tieredConfigs(chance) },
      { name: TRANSFERS[0]!.topic, partitions: TRANSFERS.length },
      { name: BALANCES.topic, partitions: 1, configs: compacted },
    ]
    this.#world = world
    this.#logs = world.recordCommittedLogs()
    world.recoveryChecks.push((recovery) => findPipelineFault((place) => this.#logs.of(place).records, recovery))
    world.instrument(
      delayRpcs(world),
      replaceMethod(CutCollector.prototype, 'take', async (_self, take) => {
        const result = await take()
        if (result.kind === 'closed') this.#cuts.push({ cut: result.cut, closedMs: world.nowMs })
        else world.count('cuts failed')
        return result
      }),
    )
  }

  start(): void {
    const world = this.#world
    void world.spawn('orders', placeOrders)
    for (const stage of STAGES) this.#start(stage)
  }

  async recover(): Promise<void> {
    const world = this.#world
    const closed = world.spawn('cutter', async (client) => {
      while ((await takeCut(client.cluster)).kind !== 'closed') await client.backOff()
    })
    const text = `no cut closed within ${STAGE_MS_MAX} ms`
    await world.stage(closed, () => ({ name: 'no-progress', where: 'TakeCut', text }))
  }

  async check(): Promise<void> {
    const world = this.#world
    await world.stage(
      world.until(() => this.#runningStages === 0),
      'the stages of the transfers',
    )
    const logs = new Map<SimTopicPartition, CommittedLog>()
    const logOf = (place: SimTopicPartition) => logs.getOrInsertComputed(place, () => this.#logs.of(place))
    for (const { cut, closedMs } of this.#cuts) {
      // The shortest copy that rule 5 allows.
      const partitionOf = (place: SimTopicPartition) =>
        Promise.resolve(recoverWithCut(logOf(place), { start: 0, end: logOf(place).endBefore(closedMs + 0.001) }, cut))
      const text = await findPipelineFault((place) => logOf(place).records, { partitionOf })
      if (text !== undefined)
        return world.report({ name: 'cut-inconsistent', where: `the cut at ${closedMs.toFixed(1)} ms`, text })
      world.count('cuts checked')
    }
  }

  async audit(): Promise<void> {
    const world = this.#world
    if (!(world.spec.needs.losesPartition ?? world.spec.seed % 16 === 0)) return
    const where = 'the loss of a partition'
    const lost = losePartition(world).catch((error: unknown) => {
      world.report({ name: 'client-failed', where, text: formatErrorStack(error) })
    })
    await world.stage(lost, where, LOSS_MS_MAX)
  }

  /** Runs the stage, and replaces it when it crashes or is fenced. */
  #start(stage: Stage): void {
    const world = this.#world
    const ended = (): void => {
      this.#runningStages--
      if (world.phase !== 'ending' && world.problems.length === 0) this.#start(stage)
    }
    this.#runningStages++
    void world.spawn(stage.name, (client) => new StageRunner(client, stage, this.#trimShare).run(), ended).then(ended)
  }
}

/**
 * Delays some holds, by about the time in which an order passes through the pipeline, and some markers. The coordinators' positions,
 * and the markers of a transaction, would otherwise be of almost the same moment. Returns the undo function.
 */
function delayRpcs(world: World): () => void {
  const chance = world.simulation.chance.split('delays of transaction RPCs')
  return replaceMethod(BatchedRpcs.prototype, 'open', (_self, open, [spec, handle]) => {
    const send = open(spec, handle)
    const isHold = spec.rpc.name === HOLD_RPC.rpc.name
    if (!isHold && spec.rpc.name !== MARKER_RPC.rpc.name) return send
    return async (to, item) => {
      if (world.isFaulty && chance.chance(isHold ? 0.4 : 0.15)) await world.sleep(chance.between(10, 120))
      if (isHold) world.reach('hold', to)
      return send(to, item)
    }
  })
}
