// Lists what the loss of chosen nodes would take offline, and what could be lost with their disks.

import { majorityOf } from '../../base/voter-set.ts'
import type { Timers } from '../../env/env.ts'
import { sleepFor } from '../../env/retry.ts'
import type { ClusterAdmin } from '../cluster-admin.ts'
import { type DataRisk, type LossEffect, LossModel, type QuorumState, visitPartitions } from './loss-model.ts'

export type Consequence = Exclude<LossEffect | DataRisk, 'writable' | 'none'>

/** Partition indexes, ascending. */
type TopicConsequences<Indexes = readonly number[]> = { readonly topic: string } & Record<Consequence, Indexes>

export interface WhatIfReport {
  /** The responding node. */
  readonly nodeId: number
  readonly nodes: readonly number[]
  /** The other nodes that are down, and are assumed to stay so with intact disks. */
  readonly down: readonly number[]
  readonly staysOnline: boolean
  readonly metadata: { readonly offline: boolean; readonly mayLoseRecords: boolean }
  readonly partitions: Readonly<Record<Consequence | 'total' | 'reassigning', number>>
  readonly topics: readonly TopicConsequences[]
}

interface WhatIfParts {
  readonly admin: ClusterAdmin
  readonly timers: Timers
}

/** A leader move leaves a partition without a leader for less than this. */
export const LEADER_MOVE_MS = 300

const mayBeElecting = ({ isOffline, intact, voters }: QuorumState): boolean =>
  isOffline && intact.length >= majorityOf(voters.length)

/**
 * The totals count all topics. The list has only the affected topics that `shows` selects. A partition with a live majority is
 * already offline only if two passes find it without a leader, so that routine leader moves do not change the answer.
 */
export async function computeWhatIf(
  parts: WhatIfParts,
  lost: ReadonlySet<number>,
  shows: (topic: string) => boolean,
): Promise<WhatIfReport> {
  const leaderless = new Set<string>()
  const hadController = parts.admin.view().controller.leader !== null
  const first = await predict(parts, lost, shows, (name) => {
    leaderless.add(name)
    return true
  })
  if (leaderless.size === 0 && hadController) return first
  await sleepFor(parts.timers, LEADER_MOVE_MS)
  return predict(parts, lost, shows, (name) => leaderless.has(name))
}

async function predict(
  { admin, timers }: WhatIfParts,
  lost: ReadonlySet<number>,
  shows: (topic: string) => boolean,
  staysLeaderless: (partitionName: string) => boolean,
): Promise<WhatIfReport> {
  const model = new LossModel(admin)
  const partitions = {
    total: 0,
    reassigning: 0,
    offline: 0,
    alreadyOffline: 0,
    underMinInSync: 0,
    mayLoseRecords: 0,
    losesAllReplicas: 0,
  }
  const topics: TopicConsequences[] = []
  let last: TopicConsequences<number[]> | undefined
  const note = (topic: string, partition: number, consequence: Consequence): void => {
    if (last?.topic !== topic) {
      last = { topic, offline: [], alreadyOffline: [], underMinInSync: [], mayLoseRecords: [], losesAllReplicas: [] }
      if (shows(topic)) topics.push(last)
    }
    last[consequence].push(partition)
    partitions[consequence]++
  }
  await visitPartitions(admin, timers, (topic, view) => {
    partitions.total++
    if (view.reassignment !== undefined) partitions.reassigning++
    const seen = model.stateOf(topic, view)
    const group = mayBeElecting(seen) ? { ...seen, isOffline: staysLeaderless(`${topic}-${view.partition}`) } : seen
    const [effect, risk] = [model.effect(group, lost), model.dataRisk(group, lost)]
    if (effect !== 'writable') note(topic, view.partition, effect)
    if (risk !== 'none') note(topic, view.partition, risk)
  })
  const offline = model.losesController(lost)
  const down = model.nodes.filter(({ up, nodeId }) => !up && !lost.has(nodeId)).map(({ nodeId }) => nodeId)
  return {
    nodeId: admin.view().nodeId,
    nodes: [...lost].sort((a, b) => a - b),
    down: down.sort((a, b) => a - b),
    staysOnline: !offline && partitions.offline + partitions.alreadyOffline === 0,
    metadata: { offline, mayLoseRecords: model.metadata.some((set) => model.dataRisk(set, lost) !== 'none') },
    partitions,
    topics,
  }
}
