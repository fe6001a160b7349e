// The table of `chronik cluster status`: one row for each node or, in a cluster with shards, for each machine.

import type { NodeStatus } from '#node/admin/cluster-status.ts'
import { groupByMachine, hasShards } from '#foundation/base/features/machine-text.ts'
import { hostPort, parseHostPort } from '#foundation/base/hosts.ts'
import { type TextTableCell, textTable } from '#commands/cli-common/terminal/text-table.ts'

const COMMON_HEAD = ['state', 'leads', 'replicas', 'rack', 'kafka', 'raft', 'http', 'version', 'metadata']

const columnsEnd = (nodes: readonly NodeStatus[]): number | undefined =>
  nodes.some(({ role }) => role === 'learner') ? undefined : -1

export function nodeTable(nodes: readonly NodeStatus[]): string {
  const [from, to] = [hasShards(nodes) ? 0 : 1, columnsEnd(nodes)]
  const rows = groupByMachine(nodes)
    .flat()
    .map((node) => [node.machine ?? '-', node.nodeId, ...cellsOf([node])].slice(from, to))
  return textTable(['machine', 'node', ...COMMON_HEAD].slice(from, to), rows)
}

export function machineTable(nodes: readonly NodeStatus[]): string {
  const to = columnsEnd(nodes)
  const rows = groupByMachine(nodes).map((shards) => [shards[0]!.machine ?? '-', shards.length, ...cellsOf(shards)])
  return textTable(
    ['machine', 'shards', ...COMMON_HEAD].slice(0, to),
    rows.map((row) => row.slice(0, to)),
  )
}

/** The cells under `COMMON_HEAD` for a node, or for the shards of a machine together. */
function cellsOf(shards: readonly NodeStatus[]): TextTableCell[] {
  const sum = (count: (node: NodeStatus) => number): number => shards.reduce((total, node) => total + count(node), 0)
  const distinct = (text: (node: NodeStatus) => string | null | undefined): string =>
    [...new Set(shards.flatMap((node) => text(node) ?? []))].join(',') || '-'
  const listeners = [...new Set(shards.flatMap(({ kafka }) => Object.keys(kafka)))]
  return [
    statesText(shards),
    sum(({ leaders }) => leaders),
    sum(({ replicas }) => replicas),
    distinct(({ rack }) => rack),
    listeners.map((name) => addressesText(shards.flatMap(({ kafka }) => kafka[name] ?? []))).join(' '),
    addressesText(shards.flatMap(({ raft }) => raft ?? [])) || '-',
    distinct(({ http }) => http),
    distinct(({ version }) => version),
    shards.some(({ role }) => role !== 'learner') ? 'voter' : 'learner',
  ]
}

/** Such as `up`, or `14 up, 2 down`. */
function statesText(shards: readonly NodeStatus[]): string {
  const states = [...Map.groupBy(shards, stateOf)].sort((a, b) => b[1].length - a[1].length)
  return states.map(([state, { length }]) => (states.length === 1 ? state : `${length} ${state}`)).join(', ')
}

function stateOf({ up, leaving, draining, leaders, health }: NodeStatus): string {
  if (leaving === true) return up ? 'leaving' : 'down, leaving'
  if (!up) return 'down'
  if (!draining) return health?.isDemoted === true ? 'demoted' : 'up'
  return leaders === 0 ? 'drained' : 'draining'
}

/** Joins consecutive ports of a host, as in `10.0.0.1:9092-9107`. */
function addressesText(addresses: readonly string[]): string {
  if (addresses.length === 1) return addresses[0]!
  const sorted = addresses
    .flatMap((address) => parseHostPort(address) ?? [])
    .sort((a, b) => a.host.localeCompare(b.host) || a.port - b.port)
  const follows = (at: number): boolean =>
    sorted[at - 1]?.host === sorted[at]?.host && sorted[at - 1]!.port + 1 === sorted[at]!.port
  const [firsts, lasts] = [sorted.filter((_, at) => !follows(at)), sorted.filter((_, at) => !follows(at + 1))]
  return firsts.map((first, i) => `${hostPort(first)}${first === lasts[i] ? '' : `-${lasts[i]!.port}`}`).join(',')
}
