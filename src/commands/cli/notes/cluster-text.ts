// Formats the cluster status as text. The number of spare nodes is how many can fail while every partition stays
// writable. A demoted node has given up its leaderships because it is unhealthy, and a drained one because an operator
// asked.

import type { ClusterStatus, NodeStatus, PartitionRow } from '#node/admin/cluster-status.ts'
import {
  nodeSurvivalSentence,
  rackSurvivalSentences,
  survivalWarnings,
} from '#foundation/base/features/survival-text.ts'
import { foldByMachine, groupByMachine, hasShards } from '#foundation/base/features/machine-text.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'
import { machineTable, nodeTable } from './node-table.ts'
import { clusterReplicationWarnings } from './replication-warnings.ts'
import { describeRollback } from '#foundation/base/features/rollback-terms.ts'
import { formatLocalTime } from '#foundation/env/node/dates.ts'

/** With shards, the table lists machines, unless `listsShards` is set. */
export function clusterText(status: ClusterStatus, { listsShards = false } = {}): string {
  const { leader, epoch } = status.controller
  const head = [
    ['cluster', status.clusterId],
    ['controller', leader === null ? 'unknown' : `node ${leader}, epoch ${epoch}`],
    ['partitions', totalsText(status.partitions)],
    ...(status.level === undefined ? [] : [['formats', levelText(status.level)]]),
    ...machinesRow(status),
    ...changeRows(status),
    ...encryptionRow(status.nodes),
    ...troubleRows(status.nodes),
    ...healthRows(status.nodes),
    ...rollbackRows(status.nodes),
    ...damageRows(status.nodes),
    ...bucketRows(status.nodes),
    ...foundingRow(status.nodes),
    ...clusterReplicationWarnings(status.partitions).map((warning) => ['warning', warning]),
    ...(status.acls === undefined ? [] : [['warning', status.acls.warning]]),
    ['seen by', `node ${status.nodeId}`],
    ...(status.suspects === undefined ? [] : [['suspects', suspectsText(status.suspects)]]),
  ]
  return [
    ...head.map(([label = '', value = '']) => `${label.padEnd(12)}${value}`),
    '',
    hasShards(status.nodes) && !listsShards ? machineTable(status.nodes) : nodeTable(status.nodes),
    ...survivalLines(status),
  ].join('\n')
}

const NODE_HINT = 'To see what depends on a node: chronik cluster what-if --node ID'
const MACHINE_HINT = 'To see what depends on a machine: chronik cluster what-if --node ID --machine'

/** Nothing for a single node, or for a node whose version does not report it. */
function survivalLines(status: ClusterStatus): string[] {
  if (status.survival === undefined || status.nodes.length === 1) return []
  const racks = rackSurvivalSentences(status)
  const warnings = survivalWarnings(status.survival, status.nodes)
  // With all replicas in sync, nothing else in the status says why no node is spare.
  const isUnexplained = status.spareNodes === 0 && status.partitions.underReplicated + status.partitions.offline === 0
  const hint = isUnexplained ? [hasShards(status.nodes) ? MACHINE_HINT : NODE_HINT] : []
  const verdict = [nodeSurvivalSentence(status), ...racks.slice(0, 1)].join(' ')
  return [verdict, ...racks.slice(1), ...warnings, ...hint, '']
}

function totalsText(totals: ClusterStatus['partitions']): string {
  const troubles = [
    [totals.underReplicated, 'under-replicated'],
    [totals.underMinInSync, 'under min.insync.replicas'],
    [totals.offline, 'offline'],
  ] as const
  const some = troubles.filter(([count]) => count > 0).map(([count, what]) => `${count} ${what}`)
  const state = totals.total === 0 ? '' : some.length === 0 ? ', all in sync' : `: ${some.join(', ')}`
  return `${totals.total} in ${plural(totals.topics, 'topic')}${state}`
}

/**
 * Returns the status row about machines, or no row without shards. `spareNodes` can be read as machines, because a
 * partition's replicas are on distinct machines.
 */
function machinesRow({ nodes, spareNodes }: ClusterStatus): string[][] {
  const machines = groupByMachine(nodes)
  if (machines.length === nodes.length) return []
  const up = machines.filter((shards) => shards.every((shard) => shard.up)).length
  const spare = `${spareNodes === 0 ? 'none' : spareNodes} can stop without interrupting writes`
  return [['machines', `${up} of ${machines.length} up with all shards; ${spare}`]]
}

function changeRows({ partitions, joining }: ClusterStatus): string[][] {
  const { reassigning } = partitions
  const moving = `${plural(reassigning ?? 0, 'partition')}, see "chronik cluster reassignments"`
  return [
    ...(reassigning === undefined ? [] : [['moving', moving]]),
    ...(joining === undefined ? [] : [['joining', `node ${joining.join(', ')}`]]),
  ]
}

/** The feature level is the cluster's format version. `inForce` is the active one, and `known` the latest supported. */
function levelText({ inForce, known }: NonNullable<ClusterStatus['level']>): string {
  if (inForce >= known) return `feature level ${inForce}`
  return `feature level ${inForce}; an upgrade is not finalized yet, see "chronik cluster upgrade --help"`
}

/** The row on TLS between nodes, as the responding node sees it. Omitted if that node has no peer connections. */
function encryptionRow(nodes: readonly NodeStatus[]): [string, string][] {
  const others = nodes.filter(({ encrypted }) => encrypted !== undefined)
  if (others.length === 0) return []
  const open = others.filter(({ encrypted }) => encrypted === false)
  if (open.length === 0) return [['encryption', 'between nodes']]
  const names = foldByMachine(open, nodes)
    .map(({ subject }) => subject)
    .join(', ')
  return [['encryption', open.length === others.length ? 'not between nodes' : `not with ${names}`]]
}

/** Warns if the founders could form a second cluster among themselves, while other machines hold the first one. */
function foundingRow(nodes: readonly NodeStatus[]): [string, string][] {
  const able = nodes.filter(({ founders }) => founders !== undefined)
  const machines = groupByMachine(nodes).length
  const names = able
    .filter(({ founders }) => founders! <= able.length && founders! < machines)
    .map(({ nodeId }) => `node ${nodeId}`)
    .join(', ')
  if (names === '') return []
  return [
    [
      'warning',
      `${names} would found a second cluster on an empty data directory while the other nodes are down: set chronik.founding=never`,
    ],
  ]
}

/**
 * One row for each node or machine that the responding node cannot reach, with the first reason. A node without a known
 * reason is left to the table, unless that lists only machines.
 */
function troubleRows(nodes: readonly NodeStatus[]): [string, string][] {
  const missing = nodes.filter(({ up, trouble }) => !up && (trouble !== undefined || hasShards(nodes)))
  return foldByMachine(missing, nodes).map(({ subject, findings }) => {
    const reason = findings.find(({ trouble }) => trouble !== undefined)?.trouble
    return ['missing', reason === undefined ? subject : `${subject}: ${reason}`]
  })
}

/** One row for each cause in the health verdicts of a node or machine, with the first shard's detail. */
function healthRows(nodes: readonly NodeStatus[]): [string, string][] {
  const causes = nodes.flatMap(({ nodeId, health }) =>
    (health?.causes ?? []).map((cause) => ({
      nodeId,
      label: health?.isDemoted === true ? 'demoted' : 'degraded',
      ...cause,
    })),
  )
  return foldByMachine(causes, nodes, ({ label, cause }) => `${label} ${cause}`).map(({ subject, findings }) => {
    const { label, cause, detail } = findings[0]!
    return [label, `${subject}, ${cause}: ${detail}`]
  })
}

/** One row for each node or machine whose data directory was replaced by an older copy, such as a disk snapshot. */
function rollbackRows(nodes: readonly NodeStatus[]): [string, string][] {
  const texts = nodes.flatMap(({ nodeId, rollback }) =>
    rollback
      ? [{ nodeId, shortened: rollback.shortened?.count, text: describeRollback(rollback, formatLocalTime) }]
      : [],
  )
  // A shard that has lost records keeps its own row, which names them.
  return foldByMachine(texts, nodes, ({ nodeId, shortened }) => `${shortened} ${shortened ? nodeId : ''}`).map(
    ({ subject, findings }) => ['rollback', `${subject} ${findings[0]!.text}`],
  )
}

const damageRows = (nodes: readonly NodeStatus[]): [string, string][] =>
  nodes.flatMap(({ nodeId, damage }) => {
    if (damage === undefined) return []
    const lines = damage.ranges.map(({ topic, partition, from, to, state }) => {
      return `partition ${topic ?? '(hidden)'}-${partition}, offsets ${from} to ${to - 1}: ${state}`
    })
    if (damage.hasMore) lines.push(`${plural(damage.replicas, 'replica')} in all, see "chronik cluster scrub --status"`)
    return lines.map((line): [string, string] => ['damaged', `node ${nodeId}, ${line}`])
  })

/** The findings in tiered storage. A partition's leader and a former leader may report the same. */
function bucketRows(nodes: readonly NodeStatus[]): [string, string][] {
  const lines = nodes.flatMap(({ nodeId, bucket }) => {
    if (bucket === undefined) return []
    const { damaged, damagedPartitions, uncheckedPartitions } = bucket
    const found = damaged.map(
      ({ topic, partition, from, to }) =>
        `partition ${topic ?? '(hidden)'}-${partition}, offsets ${from} to ${to - 1}: missing or damaged, see "chronik tier check"`,
    )
    if (damagedPartitions > damaged.length) found.push(`node ${nodeId}: ${damagedPartitions} damaged partitions in all`)
    if (uncheckedPartitions > 0)
      found.push(`node ${nodeId}: the check of ${plural(uncheckedPartitions, 'partition')} is overdue`)
    return found
  })
  return [...new Set(lines)].map((line) => ['bucket', line])
}

/** A suspect replica may have forgotten a vote or records. */
function suspectsText({ replicas, stuck }: NonNullable<ClusterStatus['suspects']>): string {
  const waiting = `${plural(replicas, 'replica')} of this node excluded from quorums until recovered`
  if (stuck === 0) return waiting
  return `${waiting}; ${stuck} cannot recover: too few other replicas are intact`
}

const PARTITION_HEAD = ['topic', 'partition', 'leader', 'epoch', 'replicas', 'in sync', 'high watermark', 'end']

export function partitionsText(rows: readonly PartitionRow[]): string {
  return textTable(
    PARTITION_HEAD,
    rows.map((row) => [
      row.topic,
      row.partition,
      row.leader ?? 'none',
      row.leaderEpoch,
      row.reassignment === undefined
        ? row.replicas.join(',')
        : `${row.reassignment.voters.join(',')} -> ${row.reassignment.target.join(',')}`,
      row.isr.join(','),
      row.highWatermark ?? '-',
      row.logEnd ?? '-',
    ]),
  )
}
