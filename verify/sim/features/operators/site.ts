// One cluster of the operator simulation, with a supervisor that restarts its nodes and the ledger of each of its topics.

import { SimCluster } from '../../../../src/server/testing/sim-cluster.ts'
import type { SimHost } from '../../../../src/env/sim/sim-host.ts'
import { bucketConfig } from '../../cluster/bucket.ts'
import { textOf } from '../../world/problems.ts'
import type { TopicLedger } from './ledger.ts'
import type { TopicPlan } from './plan.ts'
import type { OperatorWorld } from './deployment.ts'

export interface SiteOptions {
  readonly name: string
  /** A rebuilt cluster has the hosts of the one that it replaces. */
  readonly hostPrefix: string
  readonly nodes: number
  /** `log.retention.ms` in the nodes' config files. */
  readonly retentionMs: number
  /** Its nodes may refuse to start, or exit. */
  readonly mayRefuse?: boolean
}

export interface SiteTopic extends TopicPlan {
  readonly ledger: TopicLedger
  /** It is not audited or altered before its restore is complete. */
  isRestoring: boolean
}

const SUPERVISE_MS = 100
const OTHER_INODES = 1_000_000

export class Site {
  readonly options: SiteOptions
  readonly cluster: SimCluster
  readonly topics = new Map<string, SiteTopic>()
  /** By the wall clock. */
  endedMs: number | undefined
  /** Known once a node has served. */
  clusterId: string | undefined
  starts = 0
  readonly #world: OperatorWorld
  readonly #restartAtMs = new Map<number, number>()
  readonly #onDestroyed: (() => void)[] = []

  constructor(world: OperatorWorld, options: SiteOptions) {
    const { simulation, plan } = world
    const { hostPrefix, nodes, retentionMs } = options
    this.options = options
    this.#world = world
    this.cluster = SimCluster.off({
      simulation,
      hostPrefix,
      nodes,
      bounds: { storage: plan.storage, tiering: plan.tiering.bounds },
      config: {
        ...bucketConfig(plan.tiering),
        'offsets.topic.num.partitions': '1',
        'log.segment.bytes': '4096',
        'log.retention.ms': String(retentionMs),
      },
    })
  }

  get name(): string {
    return this.options.name
  }

  get isServing(): boolean {
    return this.cluster.up.length === this.cluster.ids.length
  }

  get hosts(): readonly SimHost[] {
    return this.cluster.ids.map((id) => this.cluster.host(id))
  }

  /** Those that are complete. */
  get openTopics(): readonly SiteTopic[] {
    return [...this.topics.values()].filter(({ isRestoring }) => !isRestoring)
  }

  /** Starts the nodes, and from then on restarts each that has died. */
  supervise(): void {
    if (this.endedMs !== undefined) return
    const { simulation } = this.#world
    const [serving] = this.cluster.up
    if (serving !== undefined) this.clusterId ??= this.cluster.node(serving).admin.view().clusterId
    for (const id of this.cluster.ids) {
      const host = this.cluster.host(id)
      for (const text of host.fatals.splice(0)) this.#failed(id, `it exited: ${text}`)
      if (!host.alive && simulation.nowMs >= (this.#restartAtMs.get(id) ?? 0)) this.#start(id)
    }
    simulation.after(SUPERVISE_MS, () => this.supervise())
  }

  crash(id: number, how: 'kill' | 'cut', downMs: number): void {
    if (how === 'cut') this.cluster.host(id).powerCut()
    this.cluster.kill(id)
    this.#restartAtMs.set(id, this.#world.simulation.nowMs + downMs)
  }

  /** The power fails, and the disks are lost. */
  destroy(): void {
    this.endedMs = this.#world.nowMs
    for (const id of this.cluster.ids) this.crash(id, 'cut', Infinity)
    for (const host of this.hosts) host.wipe()
    for (const listener of this.#onDestroyed) listener()
  }

  onDestroyed(listener: () => void): void {
    this.#onDestroyed.push(listener)
  }

  /** Copies the disks of the other site's nodes as they are at this moment. A copy of the block device keeps the inode numbers. */
  copyDisksOf(original: Site, level: 'files' | 'blocks'): void {
    for (const id of this.cluster.ids) {
      const { files } = this.cluster.host(id)
      for (const { path, file } of original.cluster.host(id).files.files()) {
        const bytes = new Uint8Array(file.bytes)
        file.read(bytes, 0)
        files.makeDirectory(path.slice(0, path.lastIndexOf('/')))
        const copy = files.createFile(path, 'copy')
        copy.write(bytes, 0)
        const inode = level === 'blocks' ? file.id : file.id + OTHER_INODES
        Object.assign(copy, { id: inode, modifiedMs: file.modifiedMs })
        files.grew(copy, bytes.length)
      }
      files.cutPower('keep', this.#world.simulation.chance.split('copy'))
    }
  }

  #start(id: number): void {
    this.starts += 1
    this.cluster.kill(id)
    this.cluster.begin(id).catch((error: unknown) => {
      this.#failed(id, `start failed: ${textOf(error)}`)
    })
  }

  #failed(id: number, text: string): void {
    this.crash(id, 'kill', 1_000)
    if (this.options.mayRefuse === true) return
    this.#world.report({ name: 'node-failed', where: this.cluster.host(id).name, text })
  }
}
