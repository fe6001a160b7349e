// The planner's working copy of a cluster: which node holds which replica, with the totals that its steps compare.
// Nodes and topics are dense indexes here, so that 150,000 replicas can be planned without a hash lookup per candidate.

import type { NodeId } from '#foundation/base/brand.ts'
import type { InCell } from '../cell-choice.ts'

export interface BalanceNode extends InCell {
  readonly nodeId: NodeId
  /** Null if the node is its own failure domain. */
  readonly rack: string | null
  /** Null if no other node runs on its machine. */
  readonly machine: string | null
  /** How many more bytes of replicas the node can take. If negative, it cannot take even an empty replica. */
  readonly spareBytes: number
  /** A balance gives a drained node no replica. A missing replica goes there only for lack of another node or rack. */
  readonly isDraining?: boolean
}

export interface BalancePartition {
  readonly topic: string
  readonly partition: number
  /** The preferred leader first. A partition with a replica on a node that is not listed is pinned. */
  readonly replicas: readonly NodeId[]
  /** The size of one replica on disk. */
  readonly bytes: number
  /** A pinned partition counts towards its nodes' totals, but must not move. */
  readonly isPinned?: boolean
}

/** Why a replica moves, in order of priority. */
export type MoveReason = 'machines' | 'racks' | 'replicas' | 'bytes' | 'leaders'

/** A computation that yields how many elementary operations it has done, so that its caller can pause it. */
export type PausableWork<Result> = Generator<number, Result, undefined>

export interface PlannedPartition {
  readonly source: BalancePartition
  readonly topicIndex: number
  readonly bytes: number
  readonly before: readonly number[]
  /** The preferred leader first. */
  readonly nodes: number[]
  /** The reason for the partition's first move. */
  reason: MoveReason | undefined
}

export class ReplicaLayout {
  readonly nodes: readonly BalanceNode[]
  /**
   * The partitions that may move, in a fixed pseudo-random order, so that consecutive ones are spread over the topics.
   */
  readonly partitions: PlannedPartition[] = []
  /** For each node, the movable partitions that have a replica on it. */
  readonly movable: readonly Set<PlannedPartition>[]
  readonly replicas: number[]
  readonly bytes: number[]
  readonly leaders: number[]
  /**
   * How many more bytes each node can take. Outgoing replicas free no space here, because moves may run in any order.
   */
  readonly spareBytes: number[]
  readonly cells: readonly number[]
  readonly #indexes: ReadonlyMap<NodeId, number>
  readonly #racks: readonly number[]
  readonly #machines: readonly number[]
  readonly #topics = new Map<string, number>()
  /** Replica counts, indexed by topic and then by node. */
  readonly #topicReplicas: number[][] = []

  constructor(nodes: readonly BalanceNode[]) {
    this.nodes = nodes.toSorted((a, b) => a.nodeId - b.nodeId)
    this.#indexes = new Map(this.nodes.map(({ nodeId }, index) => [nodeId, index]))
    this.#racks = domainsOf(this.nodes.map(({ rack }) => rack))
    this.#machines = domainsOf(this.nodes.map(({ machine }) => machine))
    this.cells = this.nodes.map(({ cell = 0 }) => cell)
    this.movable = this.nodes.map(() => new Set())
    this.replicas = this.nodes.map(() => 0)
    this.bytes = this.nodes.map(() => 0)
    this.leaders = this.nodes.map(() => 0)
    this.spareBytes = this.nodes.map(({ spareBytes, isDraining }) => (isDraining === true ? -1 : spareBytes))
  }

  *load(partitions: readonly BalancePartition[]): PausableWork<void> {
    let seed = 1
    for (const source of partitions) {
      const planned = this.#count(source)
      yield 30
      if (planned === undefined) continue
      seed = (seed * 48_271) % 2_147_483_647
      const at = seed % (this.partitions.length + 1)
      this.partitions.push(this.partitions[at] ?? planned)
      this.partitions[at] = planned
    }
    for (const planned of this.partitions) {
      for (const node of planned.nodes) this.movable[node]!.add(planned)
      yield 10
    }
  }

  /**
   * Whether the replica on `from` can move to `to`: it fits, shares no machine with another replica, and rack spread
   * gets no worse.
   */
  canMove(planned: PlannedPartition, from: number, to: number): boolean {
    return (
      this.canTake(planned, from, to) && this.sharingRack(planned, from, to) <= this.sharingRack(planned, from, from)
    )
  }

  /** Like `canMove`, but ignores racks. */
  canTake(planned: PlannedPartition, from: number, to: number): boolean {
    if (to === from || this.sharingMachine(planned, from, to) > 0) return false
    return planned.bytes <= this.spareBytes[to]! || planned.before.includes(to)
  }

  /** How many replicas, apart from the one on `except`, are in the rack of `node`. */
  sharingRack(planned: PlannedPartition, except: number, node: number): number {
    return sharing(this.#racks, planned, except, node)
  }

  sharingMachine(planned: PlannedPartition, except: number, node: number): number {
    return sharing(this.#machines, planned, except, node)
  }

  /** How many more of the partition's other replicas are in the cell of `to` than in that of `from`. */
  cellGain(planned: PlannedPartition, from: number, to: number): number {
    return sharing(this.cells, planned, from, to) - sharing(this.cells, planned, from, from)
  }

  /** How many more replicas of the partition's topic `from` holds than `to`. */
  topicSurplus({ topicIndex }: PlannedPartition, from: number, to: number): number {
    const counts = this.#topicReplicas[topicIndex]!
    return counts[from]! - counts[to]!
  }

  move(planned: PlannedPartition, step: { from: number; to: number; reason: MoveReason }): void {
    const { from, to } = step
    const at = planned.nodes.indexOf(from)
    planned.nodes[at] = to
    planned.reason ??= step.reason
    this.movable[from]!.delete(planned)
    this.movable[to]!.add(planned)
    this.#add(planned, from, { count: -1, leads: at === 0 })
    this.#add(planned, to, { count: 1, leads: at === 0 })
    if (!planned.before.includes(from)) this.spareBytes[from]! += planned.bytes
    if (!planned.before.includes(to)) this.spareBytes[to]! -= planned.bytes
  }

  /** Makes one of the partition's replicas its preferred leader. */
  prefer(planned: PlannedPartition, node: number): void {
    const { nodes } = planned
    this.leaders[nodes[0]!]!--
    this.leaders[node]!++
    nodes[nodes.indexOf(node)] = nodes[0]!
    nodes[0] = node
  }

  /** Adds the partition to the totals. Returns undefined if it is pinned. */
  #count(source: BalancePartition): PlannedPartition | undefined {
    let topicIndex = this.#topics.get(source.topic)
    if (topicIndex === undefined) {
      topicIndex = this.#topicReplicas.push(this.nodes.map(() => 0)) - 1
      this.#topics.set(source.topic, topicIndex)
    }
    const before = source.replicas.map((nodeId) => this.#indexes.get(nodeId) ?? -1)
    const { bytes } = source
    const planned = { source, topicIndex, bytes, before, nodes: [...before], reason: undefined }
    before.forEach((node, at) => {
      if (node >= 0) this.#add(planned, node, { count: 1, leads: at === 0 })
    })
    return source.isPinned === true || before.includes(-1) ? undefined : planned
  }

  #add(planned: PlannedPartition, node: number, change: { count: 1 | -1; leads: boolean }): void {
    const { count, leads } = change
    this.replicas[node]! += count
    this.bytes[node]! += count * planned.bytes
    this.#topicReplicas[planned.topicIndex]![node]! += count
    if (leads) this.leaders[node]! += count
  }
}

export function nodesByAscendingTotal(totals: readonly number[]): number[] {
  return totals.map((_, node) => node).sort((a, b) => totals[a]! - totals[b]! || a - b)
}

/** Maps each node to a failure domain number. Nodes with the same name get the same number. */
function domainsOf(names: readonly (string | null)[]): number[] {
  return names.map((name, node) => (name === null ? node : names.indexOf(name)))
}

function sharing(domains: readonly number[], { nodes }: PlannedPartition, except: number, node: number): number {
  let count = 0
  for (const other of nodes) if (other !== except && domains[other] === domains[node]) count++
  return count
}
