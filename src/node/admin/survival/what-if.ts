// Lists what the loss of chosen nodes would take offline, and what could be lost with their disks.

import { NO_NODES } from '#foundation/base/availability.ts'
import { groupByMachine, hasShards, type NodeOnMachine } from '#foundation/base/features/machine-text.ts'
import type { UncountedReplicas } from '#foundation/base/features/survival-text.ts'
import type { Timers } from '#foundation/env/env.ts'
import type { ClusterAdmin, PartitionView } from '../cluster-admin.ts'
import { ElectionGrace } from './election-grace.ts'
import { LossModel, visitPartitions } from './loss-model.ts'

/**
 * A partition whose fate is not known is listed under the worse outcome, `offline` or `mayLoseRecords`, so that no
 * program takes it for safe. It is listed under `unknownAvailability` or `unknownRecords` as well.
 */
const CONSEQUENCES = [
  'offline',
  'alreadyOffline',
  'underMinInSync',
  'mayLoseRecords',
  'losesAllReplicas',
  'unknownAvailability',
  'unknownRecords',
] as const

export type Consequence = (typeof CONSEQUENCES)[number]

const forEachConsequence = <Value>(make: () => Value): Record<Consequence, Value> =>
  Object.fromEntries(CONSEQUENCES.map((consequence) => [consequence, make()])) as Record<Consequence, Value>

/** Partition indexes, ascending. */
type TopicConsequences<Indexes = readonly number[]> = { readonly topic: string } & Record<Consequence, Indexes>

export interface WhatIfReport {
  /** The responding node. */
  readonly nodeId: number
  readonly nodes: readonly number[]
  /** The other nodes that are down, and are assumed to stay so. */
  readonly down: readonly number[]
  /** The shards of every machine. Absent without shards. */
  readonly machines?: readonly { readonly machine: string; readonly nodes: readonly number[] }[] | undefined
  readonly staysOnline: boolean
  readonly metadata: Readonly<Record<'offline' | 'mayLoseRecords' | 'unknownAvailability' | 'unknownRecords', boolean>>
  readonly partitions: Readonly<Record<Consequence | 'total' | 'reassigning', number>>
  readonly topics: readonly TopicConsequences[]
  /** The replicas on the remaining live nodes that a majority can't rely on, for example because their disk is full. */
  readonly uncounted: readonly UncountedReplicas[]
}

interface WhatIfParts {
  readonly admin: ClusterAdmin
  readonly timers: Timers
}

/**
 * The totals count all topics. The list has only the affected topics that `shows` selects. A partition with a live
 * majority is already offline only if it stays without a leader, so that routine leader moves do not change the
 * answer.
 */
export async function computeWhatIf(
  parts: WhatIfParts,
  lost: ReadonlySet<number>,
  shows: (topic: string) => boolean,
): Promise<WhatIfReport> {
  const grace = new ElectionGrace(parts.admin, parts.timers)
  const nameOf = (topic: string, { partition }: PartitionView): string => `${topic}-${partition}`
  const leaderless = new Set<string>()
  const first = await predict(parts, lost, shows, (topic, view) => {
    leaderless.add(nameOf(topic, view))
    grace.defer(topic, view)
    return true
  })
  if (leaderless.size === 0 && first.hasController) return first.report
  await grace.awaitController()
  for await (const { topic, view } of grace.settled()) if (view.leader !== null) leaderless.delete(nameOf(topic, view))
  // The nodes are surveyed again, because only a leader knows which replicas have every committed record.
  return (await predict(parts, lost, shows, (topic, view) => leaderless.has(nameOf(topic, view)))).report
}

const machineEntryOf = (shards: readonly NodeOnMachine[]) => ({
  machine: shards[0]!.machine!,
  nodes: shards.map(({ nodeId }) => nodeId).sort((a, b) => a - b),
})

async function predict(
  { admin, timers }: WhatIfParts,
  lost: ReadonlySet<number>,
  shows: (topic: string) => boolean,
  staysLeaderless: (topic: string, view: PartitionView) => boolean,
): Promise<{ readonly report: WhatIfReport; readonly hasController: boolean }> {
  const model = await LossModel.survey(admin)
  const partitions = { total: 0, reassigning: 0, ...forEachConsequence(() => 0) }
  const topics: TopicConsequences[] = []
  let last: TopicConsequences<number[]> | undefined
  const note = (topic: string, partition: number, consequence: Consequence): void => {
    if (last?.topic !== topic) {
      last = { topic, ...forEachConsequence((): number[] => []) }
      if (shows(topic)) topics.push(last)
    }
    last[consequence].push(partition)
    partitions[consequence]++
  }
  await visitPartitions(admin, timers, (topic, view) => {
    partitions.total++
    if (view.reassignment !== undefined) partitions.reassigning++
    const group = model.stateOf(topic, view)
    const mayBeElecting = view.leader === null && model.availability(group, NO_NODES) !== 'offline'
    const isElecting = mayBeElecting && !staysLeaderless(topic, view)
    const effect = isElecting ? model.availability(group, lost) : model.effect(group, lost)
    if (effect !== 'writable') note(topic, view.partition, effect === 'unknown' ? 'offline' : effect)
    if (effect === 'unknown') note(topic, view.partition, 'unknownAvailability')
    const risk = model.dataRisk(group, lost)
    if (risk !== 'none') note(topic, view.partition, risk === 'unknown' ? 'mayLoseRecords' : risk)
    if (risk === 'unknown') note(topic, view.partition, 'unknownRecords')
  })
  const [effect, risk] = [model.effect(model.metadata, lost), model.dataRisk(model.metadata, lost)]
  const down = model.nodes.filter(({ up, nodeId }) => !up && !lost.has(nodeId)).map(({ nodeId }) => nodeId)
  const report = {
    nodeId: admin.view().nodeId,
    nodes: [...lost].sort((a, b) => a - b),
    down: down.sort((a, b) => a - b),
    ...(hasShards(model.nodes) && { machines: groupByMachine(model.nodes).map(machineEntryOf) }),
    staysOnline: effect === 'writable' && partitions.offline + partitions.alreadyOffline === 0,
    metadata: {
      offline: effect !== 'writable',
      mayLoseRecords: risk !== 'none',
      unknownAvailability: effect === 'unknown',
      unknownRecords: risk === 'unknown',
    },
    partitions,
    topics,
    uncounted: model.uncounted.filter(({ nodeId }) => !lost.has(nodeId)),
  }
  return { report, hasController: !model.metadata.isOffline }
}
