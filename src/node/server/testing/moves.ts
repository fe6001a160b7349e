// Test support: reassignments in a simulated cluster, with a view of each node's replicas.

import assert from 'node:assert/strict'
import type { LogId } from '#foundation/base/brand.ts'
import { logIdOf, METADATA_LOG_ID } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { ObservedGroup } from '#log/replication/observer.ts'
import type { SimCluster } from './sim-cluster.ts'

export class SimReassignments {
  readonly sim: SimCluster
  readonly #metadata = new Map<number, MetadataView>()
  readonly #groups = new Map<string, ObservedGroup>()

  /** Must be created before the hosts boot. */
  constructor(sim: SimCluster, hosts: readonly number[] = sim.ids) {
    this.sim = sim
    for (const id of hosts) {
      const observer = {
        follows: (metadata: unknown) => {
          this.#metadata.set(id, metadata as MetadataView)
          // A killed process closes nothing. The new one has opened only the metadata log so far.
          for (const [key, group] of this.#groups) {
            if (key === `${id} ${group.id}` && group.id !== METADATA_LOG_ID) this.#groups.delete(key)
          }
        },
        stepped: (group: ObservedGroup) => void this.#groups.set(`${id} ${group.id}`, group),
        closed: (group: ObservedGroup) => void this.#groups.delete(`${id} ${group.id}`),
      }
      sim.options.set(id, { ...sim.options.get(id), observer })
    }
  }

  /** The metadata of the first running node. */
  get metadata(): MetadataView {
    return this.metadataOf(this.sim.up[0]!)
  }

  metadataOf(node: number): MetadataView {
    return this.#metadata.get(node)!
  }

  logId(topic: string, partition = 0): LogId {
    return logIdOf(this.metadata.image.topics.get(topic)!, partition)
  }

  replica(node: number, id: LogId): ObservedGroup | undefined {
    return this.#groups.get(`${node} ${id}`)
  }

  /** Starts reassigning every partition of the topic. Null cancels. */
  async begin(topic: string, replicas: readonly number[] | null): Promise<void> {
    const { partitions } = this.metadata.image.topics.get(topic)!
    const asked = partitions.map(({ index }) => ({ topic, partition: index, replicas }))
    for (const result of await this.sim.settle(this.metadata.alterReassignments(asked))) {
      assert.equal(result.errorCode, 0, result.errorMessage ?? '')
    }
  }

  /** Waits until all reassignments have ended. Returns the elapsed time in ms. */
  finished(withinMs = 30_000): Promise<number> {
    const isOver = (id: number): boolean => this.#metadata.get(id)!.image.reassignments.size === 0
    return this.sim.until('the moves end', () => this.sim.up.every(isOver), withinMs)
  }

  async move(topic: string, replicas: readonly number[]): Promise<void> {
    await this.begin(topic, replicas)
    await this.finished()
  }

  /** The running nodes that have files of the partition. */
  disksWith(topic: string, partition = 0): number[] {
    const folder = new RegExp(`/${topic}-${partition}\\.\\d+/`)
    const { sim } = this
    const isStored = (id: number): boolean =>
      this.replica(id, this.logId(topic, partition)) !== undefined ||
      sim
        .host(id)
        .files.files()
        .some(({ path }) => folder.test(path))
    return sim.up.filter(isStored)
  }

  async onlyOn(topic: string, nodes: readonly number[]): Promise<void> {
    const wanted = nodes.toSorted().join()
    await this.sim.until(`${topic} is on ${wanted} only`, () => this.disksWith(topic).join() === wanted)
  }
}
