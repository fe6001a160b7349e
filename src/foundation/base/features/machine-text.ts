// Speaks of machines instead of their shards, for the command line and the console. What happens to a machine happens to
// all of its shards, and would otherwise be said once for each. Without shards, every function here speaks of nodes.

export interface NodeOnMachine {
  readonly nodeId: number
  /** Set on every node of a cluster that has shards. */
  readonly machine?: string | undefined
}

export const hasShards = (nodes: readonly NodeOnMachine[]): boolean =>
  nodes.some(({ machine }) => machine !== undefined)

/** The machines in the order of their first nodes. Without shards, each node is its own group. */
export function groupByMachine<Node extends NodeOnMachine>(nodes: readonly Node[]): Node[][] {
  return [...Map.groupBy(nodes, ({ machine, nodeId }) => machine ?? nodeId).values()]
}

export interface MachinesAndNodes {
  readonly machines: readonly string[]
  readonly nodes: readonly number[]
}

/** Divides `ids` into the machines of several shards that they include completely, and the remaining nodes. */
export function splitByMachine(ids: readonly number[], all: readonly NodeOnMachine[]): MachinesAndNodes {
  const listed = new Set(ids)
  const whole = groupByMachine(all).filter(
    (shards) => shards.length > 1 && shards.every(({ nodeId }) => listed.has(nodeId)),
  )
  for (const { nodeId } of whole.flat()) listed.delete(nodeId)
  return { machines: whole.map((shards) => shards[0]!.machine!), nodes: [...listed] }
}

/** Such as `machines 2, 3 and node 17`. With `isPluralized` false, `machine 2, 3`. */
export function nodeListText(
  ids: readonly number[],
  all: readonly NodeOnMachine[],
  { isPluralized = true } = {},
): string {
  const { machines, nodes } = splitByMachine(ids, all)
  const part = (noun: string, names: readonly (string | number)[]): string[] =>
    names.length === 0 ? [] : [`${noun}${isPluralized && names.length > 1 ? 's' : ''} ${names.join(', ')}`]
  return [...part('machine', machines), ...part('node', nodes)].join(' and ')
}

export interface FoldedFindings<Finding> {
  /** `node 7`, `machine 3`, or `machine 3 (5 of 16 shards)`. */
  readonly subject: string
  /** One for each node. Never empty. */
  readonly findings: readonly Finding[]
}

/** Joins the findings with the same key on the shards of one machine, in the order of their first ones. */
export function foldByMachine<Finding extends { readonly nodeId: number }>(
  findings: readonly Finding[],
  all: readonly NodeOnMachine[],
  keyOf: (finding: Finding) => string = () => '',
): FoldedFindings<Finding>[] {
  const shardsOf = new Map(groupByMachine(all).flatMap((shards) => shards.map(({ nodeId }) => [nodeId, shards])))
  const groups = Map.groupBy(findings, (finding) => {
    const shards = shardsOf.get(finding.nodeId) ?? []
    return shards.length > 1 ? `${shards[0]!.nodeId} ${keyOf(finding)}` : finding
  })
  return Array.from(groups.values(), (group) => {
    const { nodeId } = group[0]!
    if (group.length === 1) return { subject: `node ${nodeId}`, findings: group }
    const shards = shardsOf.get(nodeId)!
    const share = group.length === shards.length ? '' : ` (${group.length} of ${shards.length} shards)`
    return { subject: `machine ${shards[0]!.machine}${share}`, findings: group }
  })
}

export const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)
