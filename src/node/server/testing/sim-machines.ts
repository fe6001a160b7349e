// Test support: a simulated cluster of machines with shards, without their supervisors. Each shard has a simulated host.

import type { ShardContext } from '../host/shard.ts'
import { SimCluster, type SimClusterOptions } from './sim-cluster.ts'

export interface SimMachinesOptions extends Omit<SimClusterOptions, 'nodes'> {
  readonly machines: number
  readonly shards: number
}

const FOUNDERS_MAX = 3

/** Machine `m`, counted from 1, has the nodes `m`, `m + machines` and so on. So consecutive ids form a cell. */
export class SimMachines {
  readonly cluster: SimCluster
  /** The ids of the machines, which are those of their first shards. */
  readonly machines: readonly number[]
  readonly shards: number
  readonly ids: readonly number[]

  /** Starts no node. */
  constructor({ machines, shards, ...options }: SimMachinesOptions) {
    const founders = Math.min(machines, FOUNDERS_MAX)
    this.cluster = SimCluster.off({ ...options, nodes: founders })
    this.machines = Array.from({ length: machines }, (_, i) => i + 1)
    this.shards = shards
    this.ids = Array.from({ length: machines * shards }, (_, i) => i + 1)
    for (const nodeId of this.ids) {
      const index = this.cellOf(nodeId)
      const machine = index === 0 ? {} : { machine: String(this.machineOf(nodeId)) }
      this.cluster.options.set(nodeId, { nodeId, ...machine, ...(shards > 1 && { shard: contextOf(index, shards) }) })
      if (nodeId > founders) this.cluster.joinsThrough(nodeId, this.cluster.ids)
    }
  }

  /** Founds the cluster, and lets the other nodes join: the first shards together, and then machine by machine. */
  async form(withinMs = 60_000): Promise<void> {
    const { cluster } = this
    await cluster.boot(...cluster.ids)
    await cluster.settle(cluster.begin(...this.machines.slice(cluster.ids.length)), withinMs)
    for (const machine of this.machines)
      await cluster.settle(cluster.begin(...this.nodesOf(machine).slice(1)), withinMs)
  }

  machineOf(nodeId: number): number {
    return ((nodeId - 1) % this.machines.length) + 1
  }

  cellOf(nodeId: number): number {
    return Math.floor((nodeId - 1) / this.machines.length)
  }

  nodesOf(machine: number): number[] {
    return this.ids.filter((id) => this.machineOf(id) === machine)
  }

  /** Three replicas for each partition, in one cell. Each node leads one of every `ids.length` partitions. */
  assignments(partitions: number): number[][] {
    const { length } = this.machines
    return Array.from({ length: partitions }, (_, partition) => {
      const first = length * (Math.floor(partition / length) % this.shards)
      return [0, 1, 2].map((rank) => first + ((partition + rank) % length) + 1)
    })
  }

  /** The nodes vanish without closing their connections. */
  powerCut(...ids: readonly number[]): void {
    for (const id of ids) {
      this.cluster.host(id).powerCut()
      this.cluster.kill(id)
    }
  }
}

const contextOf = (index: number, count: number): ShardContext => ({
  index,
  count,
  joinsWith: 0,
  machineDataDir: '/data',
  health: () => [],
  pagesOfOthers: () => Promise.resolve([]),
  onOpening: () => {},
  readinessOfOthers: () => ({ ready: true }),
  agreeOnTurn: (turn) => Promise.resolve(turn),
  agreeOnStage: (stage) => stage,
})
