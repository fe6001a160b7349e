// Summarizes the injected faults as a clause, such as "node 2 was killed 20 times". A sick node runs with a gray
// failure, such as a hung disk. A rolled-back node restarts from an older copy of its data.

import type { Fault, FaultKind } from '../report-data.ts'
import { joinWithAnd, formatOccurrences } from './words.ts'

type NodeFault = Exclude<FaultKind, 'command'>

const done: { readonly [K in NodeFault]: { readonly one: string; readonly many: string } } = {
  kill: { one: 'was killed', many: 'were killed' },
  stop: { one: 'was restarted', many: 'were restarted' },
  pause: { one: 'was paused', many: 'were paused' },
  partition: { one: 'was isolated', many: 'were isolated' },
  'disk-full': { one: 'had a full disk', many: 'had a full disk' },
  sickness: { one: 'was sick', many: 'were sick' },
  rollback: { one: 'was rolled back', many: 'were rolled back' },
  destruction: { one: 'was destroyed', many: 'were destroyed' },
  corruption: { one: 'had its files corrupted', many: 'had their files corrupted' },
}

export function describeInjectedFaults(faults: readonly Fault[]): string | undefined {
  const commands = faults.filter(({ kind }) => kind === 'command').length
  const clauses = [
    ...nodeClause(faults),
    ...(commands > 0 ? [`the fault command ran ${formatOccurrences(commands)}`] : []),
  ]
  return clauses.length === 0 ? undefined : clauses.join(' and ')
}

function nodeClause(faults: readonly Fault[]): string[] {
  const kinds = (Object.keys(done) as NodeFault[])
    .map((kind) => ({ kind, of: faults.filter((fault) => fault.kind === kind) }))
    .filter(({ of }) => of.length > 0)
  if (kinds.length === 0) return []
  const nodes = new Set(kinds.flatMap(({ of }) => of.map(({ node }) => node)))
  const only = nodes.size === 1 ? [...nodes][0] : undefined
  const verb = typeof only === 'number' ? 'one' : 'many'
  const [first] = kinds
  if (kinds.length === 1 && first !== undefined && verb === 'many') return [ofOneKind(first)]
  const subject = typeof only === 'number' ? `node ${only}` : 'nodes'
  const parts = kinds.map(({ kind, of }) => `${done[kind][verb]} ${formatOccurrences(of.length)}`)
  // Only the first verb keeps its auxiliary: "were killed twice, paused once and had a full disk once".
  return [`${subject} ${joinWithAnd(parts.map((part, i) => (i === 0 ? part : part.replace(/^(was|were) /, ''))))}`]
}

/** Returns "nodes 1, 2 and 3 were killed twice each", or just the total if the counts differ or a node is unknown. */
function ofOneKind({ kind, of }: { kind: NodeFault; of: readonly Fault[] }): string {
  const byNode = new Map<number | null, number>()
  for (const { node } of of) byNode.set(node, (byNode.get(node) ?? 0) + 1)
  const counts = new Set(byNode.values())
  const [each] = counts
  if (byNode.has(null) || counts.size !== 1 || each === undefined) {
    return `nodes ${done[kind].many} ${formatOccurrences(of.length)}`
  }
  const names = [...byNode.keys()].toSorted((a, b) => Number(a) - Number(b)).map(String)
  return `nodes ${joinWithAnd(names)} ${done[kind].many} ${formatOccurrences(each)} each`
}
