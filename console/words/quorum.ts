// Summarizes cluster health in plain words: whether writes are accepted, and what would stop them.

import { capitalized, foldByMachine, groupByMachine, hasShards } from '#foundation/base/features/machine-text.ts'
import { describeRollback } from '#foundation/base/features/rollback-terms.ts'
import { survivalWarnings } from '#foundation/base/features/survival-text.ts'
import { TWO_REPLICAS_RISK } from '#foundation/base/two-replicas.ts'
import type { ClusterStatus, NodeStatus } from '../api/types.ts'
import { count, formatDateTime, pluralize } from './format.ts'

export type HealthLevel = 'good' | 'warn' | 'bad'

export interface HealthSummary {
  readonly mood: HealthLevel
  readonly headline: string
  readonly detail: string
}

export function summarizeHealth({ nodes, partitions, controller, spareNodes, survival }: ClusterStatus): HealthSummary {
  const machines = groupByMachine(nodes)
  const unit = machines.length < nodes.length ? 'machine' : 'node'
  const up = machines.filter((shards) => shards.every((node) => node.up)).length
  const voters = nodes.filter(({ role }) => role !== 'learner')
  const votersUp = voters.filter((node) => node.up).length
  const majority = Math.floor(voters.length / 2) + 1
  const headline = headlineOf(machines, { unit, up })
  if (votersUp < majority && voters.length < nodes.length) {
    const ids = voters.map(({ nodeId }) => nodeId).join(', ')
    return {
      mood: 'bad',
      headline,
      detail:
        'The metadata has no quorum, so there is no controller. ' +
        `It recovers automatically when ${majority} of its voters (node ${ids}) ${majority === 1 ? 'is' : 'are'} up.`,
    }
  }
  if (votersUp < majority) {
    return {
      mood: 'bad',
      headline: `Only ${up} of ${nodes.length} nodes ${up === 1 ? 'is' : 'are'} up`,
      detail: `The cluster has no quorum and accepts no writes. It recovers automatically when ${majority} nodes are up.`,
    }
  }
  const { offline, total } = partitions
  if (offline > 0) {
    const which = `${count(offline)} of ${pluralize(total, 'partition')} ${offline === 1 ? 'is' : 'are'}`
    return {
      mood: 'bad',
      headline,
      detail: `${which} offline. A partition needs a majority of its replicas to serve reads and writes.`,
    }
  }
  if (survival?.unwritable !== undefined) {
    const which = `${count(survival.unwritable)} of ${pluralize(total, 'partition')}`
    return { mood: 'bad', headline, detail: `${which} cannot store records, because too few replicas count.` }
  }
  if (controller.leader === null) {
    return { mood: 'warn', headline, detail: 'A controller election is in progress.' }
  }
  const { mood, detail } = outlook(machines.length, up, { unit, spareVoters: votersUp - majority, spare: spareNodes })
  const isDegraded = nodes.some(({ health }) => health !== undefined && health.causes.length > 0)
  return { headline, detail, mood: isDegraded || dependsOnRack({ survival }) ? 'warn' : mood }
}

/** Whether the cluster spans racks, but does not survive the loss of each. */
export function dependsOnRack({ survival }: Pick<ClusterStatus, 'survival'>): boolean {
  const racks = survival?.racks ?? []
  return racks.length > 1 && racks.some(({ survives }) => !survives)
}

function headlineOf(
  machines: readonly NodeStatus[][],
  { unit, up }: { readonly unit: string; readonly up: number },
): string {
  const isPartial = machines.some((shards) => new Set(shards.map((node) => node.up)).size > 1)
  const nodes = machines.flat()
  if (isPartial) return `${nodes.filter((node) => node.up).length} of ${nodes.length} shards are up`
  return machines.length === 1 ? `The ${unit} is up` : `${up} of ${machines.length} ${unit}s are up`
}

/** Describes the effect of further failures while writes are accepted. `spare` is how many more nodes may fail. */
function outlook(
  total: number,
  up: number,
  { unit, spareVoters, spare }: { readonly unit: string; readonly spareVoters: number; readonly spare: number },
): Pick<HealthSummary, 'mood' | 'detail'> {
  if (total === 1) {
    return {
      mood: up === 1 ? 'good' : 'warn',
      detail: `Writes are accepted. A single ${unit} has no redundancy: while it is down, nothing is served.`,
    }
  }
  if (spare === 0) {
    // If the metadata quorum has a voter to spare, another failure affects only topics with too few replicas.
    const what = spareVoters > 0 ? 'would stop writes to some topics' : 'would stop them'
    return { mood: 'warn', detail: `Writes are accepted. One more ${unit} failure ${what}.` }
  }
  const all = up === total
  const number = ['', 'One', 'Two', 'Three'][spare] ?? String(spare)
  const more = `${number} ${all ? '' : 'more '}${unit}${spare === 1 ? '' : 's'}`
  return { mood: all ? 'good' : 'warn', detail: `Writes are accepted. ${more} can fail without stopping them.` }
}

const REPAIR_TEXTS = {
  repairing: 'they are being fetched from another replica',
  waiting: 'the repair waits for another replica or for the disk',
  unrepairable: 'no replica can supply them',
} as const

function damageProblems({ nodeId, damage }: NodeStatus): string[] {
  if (damage === undefined) return []
  const problems = damage.ranges.map(({ topic, partition, from, to, state }) => {
    const name = topic === null ? 'a hidden partition' : `${topic}-${partition}`
    return `Offsets ${from} to ${to - 1} of ${name} are damaged on node ${nodeId}: ${REPAIR_TEXTS[state]}.`
  })
  if (damage.hasMore)
    problems.push(`Node ${nodeId} has more damage, in ${pluralize(damage.replicas, 'replica')} in all.`)
  return problems
}

const rollbackProblems = ({ nodeId, rollback }: NodeStatus): string[] =>
  rollback === undefined ? [] : [`Node ${nodeId} ${describeRollback(rollback, formatDateTime)}.`]

function bucketProblems({ nodeId, bucket }: NodeStatus): string[] {
  if (bucket === undefined || bucket.damagedPartitions === 0) return []
  const partitions = pluralize(bucket.damagedPartitions, 'partition')
  return [`Node ${nodeId} has found missing or damaged objects of ${partitions} in tiered storage.`]
}

/** The cluster's current problems, most urgent first. Each states its cause or consequence. */
export function clusterProblems({ nodes, partitions, joining, survival, acls }: ClusterStatus): string[] {
  const { underMinInSync, underReplicated, twoReplicas } = partitions
  const down = nodes.filter((node) => !node.up)
  const draining = nodes.filter((node) => node.draining)
  const causes = nodes.flatMap(({ nodeId, health }) =>
    (health?.causes ?? []).map((cause) => ({
      nodeId,
      state: health?.isDemoted === true ? 'demoted' : 'degraded',
      ...cause,
    })),
  )
  const troubles = foldByMachine(causes, nodes, ({ state, cause }) => `${state} ${cause}`).map(
    ({ subject, findings }) => {
      const { state, cause, detail } = findings[0]!
      return `${capitalized(subject)} is ${state} (${cause}): ${detail}.`
    },
  )
  troubles.unshift(
    ...nodes.flatMap(rollbackProblems),
    ...nodes.flatMap(damageProblems),
    ...nodes.flatMap(bucketProblems),
  )
  troubles.push(...survivalWarnings(survival, nodes))
  if (underMinInSync > 0) {
    const refuse = underMinInSync === 1 ? 'rejects' : 'reject'
    const why = 'the ISR is smaller than min.insync.replicas'
    troubles.push(`${pluralize(underMinInSync, 'partition')} ${refuse} writes with acks=all: ${why}.`)
  }
  if (underReplicated > 0) {
    const are = underReplicated === 1 ? 'is' : 'are'
    const why = down.length === 0 ? 'replicas are catching up' : `${listed(down, nodes)} down`
    troubles.push(`${pluralize(underReplicated, 'partition')} ${are} under-replicated: ${why}.`)
  }
  if (twoReplicas !== undefined) {
    const have = twoReplicas === 1 ? 'has' : 'have'
    troubles.push(`${pluralize(twoReplicas, 'partition')} ${have} two replicas, and ${TWO_REPLICAS_RISK}.`)
  }
  if (draining.length > 0) {
    const lead = foldByMachine(draining, nodes).length === 1 ? 'it leads' : 'they lead'
    troubles.push(`${capitalized(listed(draining, nodes))} drained: ${lead} no partitions until the drain is undone.`)
  }
  const leaving = nodes.filter((node) => node.leaving === true)
  if (leaving.length > 0) troubles.push(`${capitalized(listed(leaving, nodes))} being removed.`)
  if (joining !== undefined && joining.length > 1 && hasShards(nodes)) {
    troubles.push(`${count(joining.length)} nodes are joining: they are catching up with the metadata.`)
  } else {
    for (const nodeId of joining ?? []) troubles.push(`Node ${nodeId} is joining: it is catching up with the metadata.`)
  }
  if (acls !== undefined) troubles.push(acls.warning)
  return troubles
}

/** Lists nodes, or their machines, with a verb: `node 2 is`, or `machine 2 and node 7 are`. */
function listed(some: readonly NodeStatus[], all: readonly NodeStatus[]): string {
  const subjects = foldByMachine(some, all).map(({ subject }) => subject)
  return `${subjects.join(' and ')} ${subjects.length === 1 ? 'is' : 'are'}`
}
