// A cluster of real processes that a chaos run starts itself. Faults are real signals, cut links, full disks and
// corrupted files. `mute` blocks a node's outbound traffic to its peers, and `deafen` the inbound. `rot` corrupts the
// files of a running node.

import { rmSync } from 'node:fs'
import { cp, rename, rm } from 'node:fs/promises'
import type { NetAddress } from '#foundation/env/network.ts'
import { Failure } from '#foundation/base/failure.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { nowMs } from '#commands/testbed/clients/load.ts'
import { ClusterProcesses, type ClusterProcessesOptions } from '#commands/testbed/processes/nodes.ts'
import type { NodeFaultName, RepairName } from './node-faults.ts'
import { corruptDataFiles, corruptJournal } from './damage.ts'
import { sickenProcess } from './sick/sicken-process.ts'
import { SmallDisk } from './small-disk.ts'
import type { ChaosCluster } from './chaos-cluster.ts'

export interface LocalChaosClusterOptions extends ClusterProcessesOptions {
  /** Whether each node gets its own small file system, which can be filled. */
  readonly smallDisks: true | 'if possible' | undefined
  /** The approximate number of record bytes that each node will hold. */
  readonly recordsBytes: number
  readonly seed: number
}

export class LocalChaosCluster implements ChaosCluster {
  readonly kafka: ReadonlyMap<number, NetAddress>
  readonly http: ReadonlyMap<number, NetAddress>
  readonly processes: ClusterProcesses
  /** By node id. Empty unless the nodes have small disks. */
  readonly disks = new Map<number, SmallDisk>()
  readonly #smallDisks: LocalChaosClusterOptions['smallDisks']
  readonly #recordsBytes: number
  readonly #chance: Prng
  /** For each node with a gray failure, such as a hung disk, the function that heals it. */
  readonly #cures = new Map<number, () => void>()

  constructor(options: LocalChaosClusterOptions) {
    this.#smallDisks = options.smallDisks
    this.#recordsBytes = options.recordsBytes
    this.#chance = new Prng(`damage ${options.seed}`)
    const cluster = new ClusterProcesses(options)
    this.kafka = cluster.kafka
    this.http = cluster.http
    this.processes = cluster
  }

  get ids(): readonly number[] {
    return this.processes.ids
  }

  get running(): readonly number[] {
    return this.processes.running
  }

  get hasSmallDisks(): boolean {
    return this.disks.size > 0
  }

  /** Starts the cluster. Throws `Failure` if the scenario requires small disks and they can't be mounted. */
  async open(): Promise<void> {
    if (this.#smallDisks !== undefined) await this.#mountDisks()
    await this.processes.open()
  }

  async #mountDisks(): Promise<void> {
    try {
      for (const id of this.ids)
        this.disks.set(id, await SmallDisk.mount(this.processes.dataOf(id), this.#recordsBytes))
    } catch (error) {
      if (!(error instanceof Failure) || this.#smallDisks === true) throw error
    }
  }

  /** Copies the data directory of a node that is paused or down, for one later `roll-back`. */
  takeSnapshot(node: number): Promise<void> {
    return cp(this.processes.dataOf(node), this.#snapshotOf(node), { recursive: true })
  }

  #snapshotOf(node: number): string {
    return `${this.processes.dataOf(node)}-snapshot`
  }

  async break(node: number, how: NodeFaultName): Promise<number> {
    const struckMs = nowMs()
    await this.#break(node, how)
    return struckMs
  }

  async #break(node: number, how: NodeFaultName): Promise<void> {
    const { links, ids } = this.processes
    switch (how) {
      case 'kill':
        return this.processes.kill(node)
      case 'stop':
        return this.processes.stop(node)
      case 'pause':
        return this.processes.pause(node)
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
        await this.processes.kill(node)
        await corruptDataFiles(this.processes.dataOf(node), this.#chance, false)
        return
      case 'corrupt-journal':
        await this.processes.kill(node)
        return corruptJournal(this.processes.dataOf(node), this.#chance)
      case 'rot':
        await corruptDataFiles(this.processes.dataOf(node), this.#chance, true)
        return
      case 'roll-back':
        await this.processes.kill(node)
        await rm(this.processes.dataOf(node), { recursive: true })
        return rename(this.#snapshotOf(node), this.processes.dataOf(node))
      case 'destroy':
        await this.processes.kill(node)
        rmSync(this.processes.dataOf(node), { recursive: true })
        return
      case 'hung-writes':
      case 'hung-reads':
      case 'read-errors':
      case 'slow-cpu':
      case 'slow-links':
      case 'narrow-links':
      case 'flapping':
        this.#cures.set(node, sickenProcess(this.processes, node, how))
        return
    }
  }

  async mend(node: number, how: RepairName): Promise<void> {
    switch (how) {
      case 'restart':
        await this.processes.start(node)
        return
      case 'resume':
        return this.processes.resume(node)
      case 'heal':
        return this.processes.links?.rejoin(node)
      case 'free-disk':
        return this.#diskOf(node).free()
      case 'cure':
        return this.#cure(node)
    }
  }

  #cure(node: number): void {
    this.#cures.get(node)?.()
    this.#cures.delete(node)
  }

  #diskOf(node: number): SmallDisk {
    const disk = this.disks.get(node)
    if (disk === undefined) throw new Error(`node ${node} has no disk of its own`)
    return disk
  }

  lastWords(node: number): string {
    return this.processes.tail(node)
  }

  async close(): Promise<void> {
    for (const node of this.#cures.keys()) this.#cure(node)
    await this.processes.close()
    for (const disk of this.disks.values()) await disk.unmount()
  }
}
