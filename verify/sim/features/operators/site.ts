// One cluster of the operator feature, with the history of each of its topics.

import type { ClusterHandle } from '../../cluster/handle.ts'
import { SecondaryCluster, RESTART_CHECK_INTERVAL_MS } from '../../cluster/side-cluster.ts'
import type { OperatorClusters } from './deployment.ts'
import type { TopicHistory } from './topic-history.ts'
import type { SimTopicSpec } from './plan.ts'

export interface TrackedClusterOptions {
  readonly name: string
  /** The host name prefix. A rebuilt cluster reuses the prefix of the cluster that it replaces. */
  readonly hostPrefix: string
  readonly nodes: number
  /** `log.retention.ms` in the nodes' config files. */
  readonly retentionMs: number
  /** Whether this cluster's nodes are allowed to exit or refuse to start. */
  readonly mayRefuse?: boolean
}

export interface TrackedTopic extends SimTopicSpec {
  readonly history: TopicHistory
  /** While true, the topic is neither audited nor altered. */
  isRestoring: boolean
}

const OTHER_INODES = 1_000_000

export class TrackedCluster {
  readonly options: TrackedClusterOptions
  readonly cluster: ClusterHandle
  readonly topics = new Map<string, TrackedTopic>()
  /** The wall clock time at which the cluster was destroyed, or undefined while it exists. */
  endedMs: number | undefined
  /** The cluster id, or undefined until a node has started serving. */
  clusterId: string | undefined
  readonly #deployment: OperatorClusters
  readonly #onDestroyed: (() => void)[] = []

  constructor(deployment: OperatorClusters, options: TrackedClusterOptions, cluster: ClusterHandle) {
    this.#deployment = deployment
    this.options = options
    this.cluster = cluster
  }

  get name(): string {
    return this.options.name
  }

  /** The topics that are not being restored. */
  get openTopics(): readonly TrackedTopic[] {
    return [...this.topics.values()].filter(({ isRestoring }) => !isRestoring)
  }

  /** Starts the nodes, and from then on restarts each that has died. The main cluster does that itself. */
  supervise(): void {
    const { cluster } = this
    if (this.endedMs !== undefined || !(cluster instanceof SecondaryCluster)) return
    const [serving] = cluster.up
    if (serving !== undefined) this.clusterId ??= cluster.node(serving).admin.view().clusterId
    cluster.supervise()
    this.#deployment.world.simulation.after(RESTART_CHECK_INTERVAL_MS, () => this.supervise())
  }

  /** Destroys the cluster by cutting the power and wiping every disk. */
  destroy(): void {
    const { cluster } = this
    this.endedMs = this.#deployment.nowMs
    for (const id of cluster.ids) cluster.crash(id, 'cut', Infinity)
    for (const id of cluster.ids) cluster.host(id).wipe()
    for (const listener of this.#onDestroyed) listener()
  }

  onDestroyed(listener: () => void): void {
    this.#onDestroyed.push(listener)
  }

  /** Copies the current disk contents of the original's nodes to this site's nodes. A `blocks` copy also preserves inode numbers. */
  copyDisksOf(original: TrackedCluster, level: 'files' | 'blocks'): void {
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
      files.cutPower('keep', this.#deployment.world.simulation.chance.split('copy'))
    }
  }
}
