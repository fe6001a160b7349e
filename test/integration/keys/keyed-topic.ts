// Test support: a topic with a key index in a simulated cluster, with tables so small that a few keys make runs.

import type { TestContext } from 'node:test'
import { alterConfig } from '#clients/client/admin/configs.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { type KeyQuery, lookUpKey } from '#clients/client/key-lookup.ts'
import type { ProducerOptions } from '#clients/client/producer/producer-options.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { KEY_INDEX_LIMITS, type KeyIndexLimits } from '#kafka/key-index/ports.ts'
import type { SimCluster } from '#node/server/testing/sim-cluster.ts'

export const INDEXED = { 'chronik.key.index': 'true' }

/** Call it before the nodes open their first index. */
export function lowerIndexLimits(context: TestContext, limits: Partial<KeyIndexLimits> = {}): void {
  const before = { ...KEY_INDEX_LIMITS }
  Object.assign(KEY_INDEX_LIMITS, { tableKeys: 8, ...limits })
  context.after(() => void Object.assign(KEY_INDEX_LIMITS, before))
}

export const numberedKeys = (count: number, value: string): (readonly [string, string])[] =>
  Array.from({ length: count }, (_, i) => [`k${i}`, `${value}${i}`])

export class KeyedTopic {
  readonly sim: SimCluster
  readonly client: Cluster
  readonly name = 't'

  constructor(sim: SimCluster, client = sim.client()) {
    this.sim = sim
    this.client = client
  }

  async write(
    pairs: readonly (readonly [key: string, value: string | null])[],
    {
      partition = 0,
      timestampMs,
      ...options
    }: Partial<ProducerOptions> & { partition?: number; timestampMs?: number } = {},
  ): Promise<void> {
    const producer = new Producer(this.client, options)
    const sent = pairs.map(([key, value]) =>
      producer.send({
        topic: this.name,
        partition,
        timestampMs,
        key: Buffer.from(key),
        value: value === null ? null : Buffer.from(value),
      }),
    )
    await this.sim.settle(
      Promise.all(sent).then(() => producer.close()),
      60_000,
    )
  }

  /** The value, null for a tombstone, or undefined. The caller must advance the time. */
  async lookUp(key: string, query: Partial<KeyQuery> = {}): Promise<string | null | undefined> {
    const record = await lookUpKey(this.client, { topic: this.name, key: Buffer.from(key), ...query })
    return record?.value && Buffer.from(record.value).toString()
  }

  get(key: string, query: Partial<KeyQuery> = {}): Promise<string | null | undefined> {
    return this.sim.settle(this.lookUp(key, query), 60_000)
  }

  /** The keys with their values, in the form of `numberedKeys`. */
  getAll(count: number): Promise<unknown[]> {
    const pairs = numberedKeys(count, '').map(async ([key]) => [key, await this.lookUp(key)])
    return this.sim.settle(Promise.all(pairs), 60_000)
  }

  configure(configs: Readonly<Record<string, string>>): Promise<void> {
    return this.sim.settle(alterConfig(this.client, { type: 'topic', name: this.name }, configs))
  }

  runsOf(id: number) {
    return this.sim
      .host(id)
      .files.files()
      .filter(({ path }) => path.includes('/key-index/'))
  }

  metricOf(id: number, name: string): number {
    return this.sim.node(id).metrics.sum(`chronik_key_index_${name}`)
  }
}
