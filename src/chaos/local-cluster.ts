// A cluster of real processes that the run starts itself. Faults are real signals, cut links, full disks and corrupted files.

import { rmSync } from 'node:fs'
import type { NetAddress } from '../env/network.ts'
import { Failure } from '../base/failure.ts'
import { Prng } from '../env/sim/prng.ts'
import { nowMs } from './clients/load.ts'
import { ClusterProcesses } from './processes/nodes.ts'
import type { NodeFaultName, RepairName } from './node-faults.ts'
import { corruptDataFiles } from './damage.ts'
import { mountSmallDisks, type SmallDisk } from './small-disk.ts'
import type { ChaosCluster } from './chaos-cluster.ts'

export interface LocalChaosClusterOptions {
  readonly directory: string
  readonly nodes: number
  readonly portBase: number
  /** See `ClusterProcessesOptions`. */
  readonly firstId?: number
  /** Whether traffic between nodes goes through proxies, so that links can be cut. */
  readonly proxied: boolean
  /** See `Scenario`. */
  readonly smallDisks: true | 'if possible' | undefined
  /** The approximate number of record bytes that each node will hold. */
  readonly recordsBytes: number
  readonly seed: number
  readonly program: readonly [program: string, ...args: string[]]
  readonly settings: readonly string[]
}

export class LocalChaosCluster implements ChaosCluster {
  readonly kafka: ReadonlyMap<number, NetAddress>
  readonly http: ReadonlyMap<number, NetAddress>
  readonly #cluster: ClusterProcesses
  readonly #disks = new Map<number, SmallDisk>()
  readonly #smallDisks: LocalChaosClusterOptions['smallDisks']
  readonly #recordsBytes: number
  readonly #chance: Prng

  constructor(options: LocalChaosClusterOptions) {
    this.#smallDisks = options.smallDisks
    this.#recordsBytes = options.recordsBytes
    this.#chance = new Prng(`damage ${options.seed}`)
    const cluster = new ClusterProcesses(options)
    this.kafka = cluster.kafka
    this.http = cluster.http
    this.#cluster = cluster
  }

  get ids(): readonly number[] {
    return this.#cluster.ids
  }

  get running(): readonly number[] {
    return this.#cluster.running
  }

  get hasSmallDisks(): boolean {
    return this.#disks.size > 0
  }

  /** Starts the cluster. Throws `Failure` if the scenario requires small disks and they can't be mounted. */
  async open(): Promise<void> {
    if (this.#smallDisks !== undefined) await this.#mountDisks()
    await this.#cluster.open()
  }

  async #mountDisks(): Promise<void> {
    try {
      await mountSmallDisks(this.#cluster, this.#recordsBytes, this.#disks)
    } catch (error) {
      if (!(error instanceof Failure) || this.#smallDisks === true) throw error
    }
  }

  /** Starts another node and returns its id. See `ClusterProcesses.join`. */
  join(): Promise<number> {
    return this.#cluster.join()
  }

  retire(node: number): Promise<void> {
    return this.#cluster.retire(node)
  }

  bootstrapFor(nodes: number): string {
    return this.#cluster.bootstrapFor(nodes)
  }

  async break(node: number, how: NodeFaultName): Promise<number> {
    const struckMs = nowMs()
    await this.#break(node, how)
    return struckMs
  }

  async #break(node: number, how: NodeFaultName): Promise<void> {
    const { links, ids } = this.#cluster
    switch (how) {
      case 'kill':
        return this.#cluster.kill(node)
      case 'stop':
        return this.#cluster.stop(node)
      case 'pause':
        return this.#cluster.pause(node)
      case 'cut-off':
        return links?.isolate(node)
      case 'mute':
        for (const id of ids) if (id !== node) links?.cut(node, id)
        return
      case 'deafen':
        for (const id of ids) if (id !== node) links?.cut(id, node)
        return
      case 'fill-disk':
        return this.#diskOf(node).fill()
      case 'corrupt':
        await this.#cluster.kill(node)
        await corruptDataFiles(this.#cluster.dataOf(node), this.#chance, false)
        return
      case 'rot':
        await corruptDataFiles(this.#cluster.dataOf(node), this.#chance, true)
        return
      case 'destroy':
        await this.#cluster.kill(node)
        rmSync(this.#cluster.dataOf(node), { recursive: true })
        return
    }
  }

  async mend(node: number, how: RepairName): Promise<void> {
    switch (how) {
      case 'restart':
        await this.#cluster.start(node)
        return
      case 'resume':
        return this.#cluster.resume(node)
      case 'heal':
        return this.#cluster.links?.rejoin(node)
      case 'free-disk':
        return this.#diskOf(node).free()
    }
  }

  #diskOf(node: number): SmallDisk {
    const disk = this.#disks.get(node)
    if (disk === undefined) throw new Error(`node ${node} has no disk of its own`)
    return disk
  }

  lastWords(node: number): string {
    return this.#cluster.tail(node)
  }

  async close(): Promise<void> {
    await this.#cluster.close()
    for (const disk of this.#disks.values()) await disk.unmount()
  }
}
