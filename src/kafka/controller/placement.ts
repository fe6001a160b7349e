// Places the replicas of new partitions, and validates manual assignments.

import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import { cellsOf } from '#foundation/base/cells.ts'
import { lowest } from '#foundation/base/collections/lowest.ts'
import {
  countInRack,
  machineOf,
  type NodeLocation,
  rackCapacity,
  rackOf,
  racksAllow,
  replicasPerRackMax,
} from '#foundation/base/rack-rule.ts'
import { majorityOf } from '#foundation/base/voter-set.ts'
import type { InCell } from './cell-choice.ts'
import { CellPlacer } from './cell-placement.ts'
import { type CommandResult, commandError } from './commands.ts'
import { isLeaving } from './members/member-image.ts'
import type { MetadataImage } from './metadata/metadata-image.ts'
import type { ReplicaAssignments } from './metadata/metadata-records.ts'

export type Placement =
  | { readonly ok: true; readonly assignments: ReplicaAssignments }
  | { readonly ok: false; readonly error: CommandResult }

export interface PlacementNode extends NodeLocation, InCell {
  readonly nodeId: NodeId
  /**
   * Whether the controller can reach the node. Such nodes are chosen as preferred leaders, and are favored for
   * replicas.
   */
  readonly up: boolean
  /** A demoted node is a preferred leader only if all live nodes are demoted (law R8 in docs/laws.md). */
  readonly isDemoted?: boolean
  /** A draining node is about to stop, so it gets a replica only if the partition would be worse off without it. */
  readonly isDraining?: boolean
}

/** The name of the node's machine: the id of its first shard (decision 0051). */
export const machineNameOf = (image: Pick<MetadataImage, 'members'>, nodeId: NodeId): string =>
  image.members.get(nodeId)?.machine ?? String(nodeId)

/** The nodes that may get new replicas, ascending: those that are registered and not leaving. */
export function nodesEligibleForReplicas(
  image: Pick<MetadataImage, 'brokers' | 'members' | 'draining'>,
  isUp: (node: NodeId) => boolean,
  isDemoted: (node: NodeId) => boolean = () => false,
): PlacementNode[] {
  const cells = cellsOf(image.members.values())
  return [...image.brokers.values()]
    .filter(({ nodeId }) => !isLeaving(image, nodeId))
    .map(({ nodeId, rack }) => {
      return {
        nodeId,
        rack,
        machine: machineNameOf(image, nodeId),
        cell: cells.get(nodeId) ?? 0,
        up: isUp(nodeId),
        isDemoted: isDemoted(nodeId),
        isDraining: image.draining.has(nodeId),
      }
    })
    .toSorted((a, b) => a.nodeId - b.nodeId)
}

/** Looks up voters, which may also be leaving. */
export const locateVoters = (
  image: Pick<MetadataImage, 'brokers' | 'members'>,
  nodeIds: readonly NodeId[],
  isUp: (node: NodeId) => boolean = () => true,
): PlacementNode[] =>
  nodeIds.map((nodeId) => ({
    nodeId,
    rack: image.brokers.get(String(nodeId))?.rack ?? null,
    machine: machineNameOf(image, nodeId),
    up: isUp(nodeId),
  }))

/** The highest replication factor that the nodes allow. */
export const machineCount = (nodes: readonly PlacementNode[]): number => new Set(nodes.map(machineOf)).size

/**
 * Returns 1, 3 or 5 voters. An even number of voters would tolerate no more failures than the next lower odd number.
 */
export const oddQuorumSize = (machines: number): number => (machines >= 5 ? 5 : machines >= 3 ? 3 : 1)

/**
 * Whether `some` nodes can give a partition as many racks, machines and live ones as `all` can, and keep the rack rule
 * too.
 */
export function spreadsAsWell(
  some: readonly PlacementNode[],
  all: readonly PlacementNode[],
  replicas: number,
): boolean {
  const racks = (nodes: readonly PlacementNode[]): number => new Set(nodes.map(rackOf)).size
  const live = (nodes: readonly PlacementNode[]): PlacementNode[] => nodes.filter(({ up }) => up)
  const capacity = (nodes: readonly PlacementNode[]): number => rackCapacity(nodes, replicas)
  return [racks, machineCount, ...(racksAllow(all, replicas) ? [capacity] : [])].every(
    (count) =>
      count(some) >= Math.min(replicas, count(all)) && count(live(some)) >= Math.min(replicas, count(live(all))),
  )
}

/** Leaves out each drained machine that a new partition needs neither for its spread nor for a healthy leader. */
function withoutSpareDrainedNodes(all: readonly PlacementNode[], replicas: number): readonly PlacementNode[] {
  const canLead = (nodes: readonly PlacementNode[]): boolean =>
    nodes.some(({ up, isDemoted }) => up && isDemoted !== true)
  let kept = all
  for (const machine of new Set(all.filter(({ isDraining }) => isDraining).map(machineOf))) {
    const rest = kept.filter((node) => node.isDraining !== true || machineOf(node) !== machine)
    if (spreadsAsWell(rest, all, replicas) && canLead(rest) === canLead(all)) kept = rest
  }
  return kept
}

/** Returns the replicas of the partition that is placed after `turn` others. */
type Placer = (turn: number) => readonly NodeId[]

/** By replication factor, for one list of nodes. With it, a request for many small topics surveys the nodes once. */
export type PlacerCache = Map<number, Placer>

/**
 * Spreads partitions over the nodes, like Kafka's StripedReplicaPlacer. Leaders rotate and followers are shifted, so
 * that all other nodes share the load of a failed node. Two replicas of a partition never share a machine, and each
 * goes to the least used rack. On its machine, a follower is in the leader's cell. `from` is the number of partitions placed before.
 */
export function placeReplicas(
  eligible: readonly PlacementNode[],
  { from, count, replicationFactor }: { from: number; count: number; replicationFactor: number },
  placers: PlacerCache = new Map(),
): Placement {
  if (!placers.has(replicationFactor)) {
    const nodes = withoutSpareDrainedNodes(eligible, replicationFactor)
    if (replicationFactor > machineCount(nodes)) return { ok: false, error: tooFewMachines(nodes, replicationFactor) }
    placers.set(replicationFactor, placerOf(nodes, replicationFactor))
  }
  const place = placers.get(replicationFactor)!
  return { ok: true, assignments: Array.from({ length: count }, (_, i) => place(from + i)) }
}

function tooFewMachines(nodes: readonly PlacementNode[], replicationFactor: number): CommandResult {
  const machines = machineCount(nodes)
  const where = machines === nodes.length ? '' : ` on ${machines} machine${machines === 1 ? '' : 's'}`
  return commandError(
    'INVALID_REPLICATION_FACTOR',
    `Unable to replicate the partition ${replicationFactor} time(s): ` +
      `the cluster has ${nodes.length === 1 ? 'one node' : `${nodes.length} nodes`}${where}.`,
  )
}

function placerOf(nodes: readonly PlacementNode[], replicationFactor: number): Placer {
  const up = nodes.filter((node) => node.up)
  const healthy = up.filter(({ isDemoted }) => isDemoted !== true)
  const leaders = interleaveRacks([healthy, up].find(({ length }) => length > 0) ?? nodes)
  // An outage ends, but a placement stays. So the rack rule outranks liveness, as long as a majority of the replicas is
  // up.
  const keepsRule =
    racksAllow(nodes, replicationFactor) && rackCapacity(up, replicationFactor) >= majorityOf(replicationFactor)
  const perRackMax = keepsRule ? replicasPerRackMax(replicationFactor) : replicationFactor
  const areEnoughUp = keepsRule ? racksAllow(up, replicationFactor) : machineCount(up) >= replicationFactor
  const pool = interleaveRacks(areEnoughUp ? up : nodes)
  const cells = new CellPlacer(leaders, pool)
  const striped = (turn: number): PlacementNode[] =>
    replicasAfter(leaders[turn % leaders.length]!, { pool, turn, replicationFactor, perRackMax })
  if (!cells.isUniform) {
    const rounds = new Map<number, ReplicaAssignments>()
    return (turn) => {
      const round = Math.floor(turn / leaders.length)
      if (!rounds.has(round)) {
        const partitions = leaders.map((_, i) => striped(round * leaders.length + i))
        rounds.set(round, cells.followEvenly(partitions, round).map(idsOf))
      }
      return rounds.get(round)![turn % leaders.length]!
    }
  }
  // The replicas depend only on the leader and the shift. There are few such combinations, so cache them.
  const others = Math.max(1, pool.length - 1)
  const chosen = new Map<number, readonly NodeId[]>()
  return (turn) => {
    const combination = (turn % leaders.length) * others + (Math.floor(turn / pool.length) % others)
    if (!chosen.has(combination)) chosen.set(combination, idsOf(cells.follow(striped(turn))))
    return chosen.get(combination)!
  }
}

const idsOf = (nodes: readonly PlacementNode[]): NodeId[] => nodes.map(({ nodeId }) => nodeId)

function replicasAfter(
  leader: PlacementNode,
  options: { pool: readonly PlacementNode[]; turn: number; replicationFactor: number; perRackMax: number },
): PlacementNode[] {
  const { pool, turn, replicationFactor, perRackMax } = options
  const others = pool.filter((node) => node !== leader)
  const shift = Math.floor(turn / pool.length) + pool.indexOf(leader)
  const ordered = others.map((_, i) => others[(shift + i) % others.length]!)
  const chosen = [leader]
  while (chosen.length < replicationFactor) {
    const machines = new Set(chosen.map(machineOf))
    const left = ordered.filter((node) => !machines.has(machineOf(node)))
    // Prefer nodes that are up, because the partition needs a majority of live, intact replicas to elect a leader.
    const best = lowest(left, (node) => {
      const inRack = countInRack(chosen, node)
      return [Number(inRack >= perRackMax), Number(!node.up), inRack]
    })
    chosen.push(best!)
  }
  return chosen
}

/** Keeps `size` replicas. Drops those that are down first, then those of the most used rack, then the last ones. */
export function trimReplicas(replicas: readonly PlacementNode[], size: number): readonly PlacementNode[] {
  if (replicas.length <= size) return replicas
  const dropped = lowest(replicas.toReversed(), (node) => [Number(node.up), -countInRack(replicas, node)])
  return trimReplicas(
    replicas.filter((node) => node !== dropped),
    size,
  )
}

/** Orders nodes round-robin by rack, and within a rack by machine. */
const interleaveRacks = (nodes: readonly PlacementNode[]): PlacementNode[] =>
  interleave(interleave(nodes, machineOf), ({ rack }) => rack)

function interleave(nodes: readonly PlacementNode[], keyOf: (node: PlacementNode) => unknown): PlacementNode[] {
  const groups = [...Map.groupBy(nodes, keyOf).values()]
  const longest = Math.max(...groups.map(({ length }) => length))
  return Array.from({ length: longest }, (_, i) => groups.flatMap((group) => group[i] ?? [])).flat()
}

/** Validates a manual assignment. All partitions of a topic must have the same number of replicas. */
export function checkAssignments(
  nodes: readonly PlacementNode[],
  chosen: readonly (readonly number[])[],
  replicationFactor = chosen[0]?.length ?? 0,
): Placement {
  for (const brokerIds of chosen) {
    const problem = assignmentProblem(nodes, brokerIds, replicationFactor)
    if (problem !== undefined) {
      return { ok: false, error: commandError('INVALID_REPLICA_ASSIGNMENT', problem) }
    }
  }
  return { ok: true, assignments: chosen.map((brokerIds) => brokerIds.map(asNodeId)) }
}

export function assignmentProblem(
  nodes: readonly PlacementNode[],
  brokerIds: readonly number[],
  replicationFactor: number,
): string | undefined {
  if (brokerIds.length === 0) return 'The manual partition assignment includes an empty replica list.'
  if (new Set(brokerIds).size !== brokerIds.length) {
    return `The manual partition assignment includes a broker twice: ${brokerIds.join(',')}.`
  }
  const unknown = brokerIds.find((id) => nodes.every(({ nodeId }) => nodeId !== id))
  if (unknown !== undefined) {
    return `The manual partition assignment includes broker ${unknown}, which is not registered or is leaving the cluster.`
  }
  const chosen = nodes.filter(({ nodeId }) => brokerIds.includes(nodeId))
  if (machineCount(chosen) < chosen.length) {
    return `The manual partition assignment ${brokerIds.join(',')} includes two brokers of one machine.`
  }
  if (brokerIds.length !== replicationFactor) {
    return (
      `The manual partition assignment includes a partition with ${brokerIds.length} replica(s), ` +
      `but an earlier one has ${replicationFactor}.`
    )
  }
  return undefined
}
