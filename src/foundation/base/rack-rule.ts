// The placement rule: a Raft group keeps its majority without any one rack, wherever the racks allow it (decision
// 0151). Whatever chooses a replica takes the least used rack, which satisfies the rule whenever any choice does.

import { majorityOf } from './voter-set.ts'

export interface NodeLocation {
  readonly nodeId: number
  readonly rack: string | null
  /** Nodes on one machine never hold replicas of the same partition. Null or absent if the node has its own machine. */
  readonly machine?: string | null
}

/** Returns a key that is equal for nodes in the same rack. A node without a rack gets its own key. */
export const rackOf = ({ rack, nodeId }: NodeLocation): string | number => rack ?? nodeId
export const machineOf = ({ machine, nodeId }: NodeLocation): string | number => machine ?? nodeId

export const countInRack = (replicas: readonly NodeLocation[], node: NodeLocation): number =>
  replicas.reduce((count, other) => count + Number(rackOf(other) === rackOf(node)), 0)

/** How many voters a group of this size can lose, and so how many one rack may hold. */
export const replicasPerRackMax = (size: number): number => size - majorityOf(size)

/** Whether the loss of one rack would leave these voters without a majority. */
export const dependsOnOneRack = (voters: readonly NodeLocation[]): boolean =>
  voters.some((node) => countInRack(voters, node) > replicasPerRackMax(voters.length))

/** How many voters of a group of `size` the nodes can hold under the rule. */
export function rackCapacity(nodes: readonly NodeLocation[], size: number): number {
  const machines = new Map(nodes.map((node) => [machineOf(node), node]))
  let capacity = 0
  for (const { length } of Map.groupBy(machines.values(), rackOf).values()) {
    capacity += Math.min(length, replicasPerRackMax(size))
  }
  return Math.min(capacity, size)
}

export const racksAllow = (nodes: readonly NodeLocation[], size: number): boolean => rackCapacity(nodes, size) === size

/**
 * Whether three voters survive the loss of a rack and five cannot: there are three racks, and two of them have one
 * machine each. Nodes without a rack justify no smaller group, because they may be anywhere.
 */
export const racksFavorThree = (nodes: readonly NodeLocation[]): boolean =>
  nodes.every(({ rack }) => rack !== null) && racksAllow(nodes, 3) && !racksAllow(nodes, 5)

/**
 * Returns a test for voters that break the rule although `nodes` allow it. A voter that is not among them shares no
 * rack.
 */
export function misplacementTest(nodes: readonly NodeLocation[]): (voters: readonly number[]) => boolean {
  if (nodes.every(({ rack }) => rack === null)) return () => false
  const byId = new Map(nodes.map((node) => [node.nodeId, node]))
  const isAllowedBySize: boolean[] = []
  return (voters) =>
    (isAllowedBySize[voters.length] ??= racksAllow(nodes, voters.length)) &&
    dependsOnOneRack(voters.map((nodeId) => byId.get(nodeId) ?? { nodeId, rack: null }))
}

/** Whether the controller moves the replicas of internal topics, and the metadata voters, to satisfy the rule. */
export const RACK_REPAIR_CONFIG = 'chronik.rack.repair.enable'

/** Follows the name of a topic or partition that breaks the rule. */
export function misplacementWarning(isInternal: boolean): string {
  const remedy = isInternal
    ? `the controller will spread them, unless ${RACK_REPAIR_CONFIG} is false or an upgrade is not finalized`
    : '"chronik cluster balance --execute" spreads them'
  return `one rack holds so many of a partition's replicas that its loss would take the partition offline; ${remedy}`
}
