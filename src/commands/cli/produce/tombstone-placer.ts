// Sends tombstones to the partitions that hold their keys, because compaction works within a partition. A key is not where
// it hashes to if its producer hashes differently, as librdkafka does, or if partitions were added.

import { Failure } from '#foundation/base/failure.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { Consumer } from '#clients/client/consumer/consumer.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import type { InputRecord } from '../record-text.ts'
import { hasCompaction } from './copy-retention.ts'
import type { InputFitter } from './record-input.ts'
import { DestinationTopic, fetchPartitionCount } from './target-topic.ts'

const POLL_MS = 200
const BY_HASH = 'if its producers hash keys as Java does and it never got more partitions, add --repartition'

const idOf = (key: Uint8Array): string => Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1')

const isUnplacedTombstone = ({ key, value, partition, copiedFrom }: InputRecord): boolean =>
  key !== null && value === null && partition === undefined && copiedFrom === undefined

export class TombstonePlacer implements InputFitter {
  readonly #context: CliContext
  readonly #cluster: Cluster
  readonly #topic: string
  readonly #fitter: InputFitter
  /** Cleared by any other record: a changelog's tombstones belong where its own values went. */
  #isErasure = true

  /** It places the records that `fitter` yields. */
  constructor(context: CliContext, cluster: Cluster, topic: string, fitter: InputFitter) {
    this.#context = context
    this.#cluster = cluster
    this.#topic = topic
    this.#fitter = fitter
  }

  async *fit(input: readonly InputRecord[]): AsyncGenerator<readonly InputRecord[]> {
    for await (const records of this.#fitter.fit(input)) {
      this.#isErasure &&= records.every(isUnplacedTombstone)
      yield this.#isErasure && records.length > 0 ? await this.#placed(records) : records
    }
  }

  async #placed(tombstones: readonly InputRecord[]): Promise<readonly InputRecord[]> {
    const count = (await fetchPartitionCount(this.#cluster, this.#topic)) ?? 1
    if (count === 1) return tombstones
    const configs = await new DestinationTopic(this.#cluster, this.#topic).configs()
    if (configs !== undefined && !hasCompaction(configs)) return tombstones
    const found = await this.#find(new Set(tombstones.map(({ key }) => idOf(key!))), count).catch((error: unknown) => {
      if (!(error instanceof KafkaError)) throw error
      throw new Failure(`can't read ${this.#topic} to find the keys: ${error.message}; ${BY_HASH}`, { cause: error })
    })
    return tombstones.flatMap((record) => {
      const partitions = found.get(idOf(record.key!))
      return partitions === undefined ? record : [...partitions].map((partition) => ({ ...record, partition }))
    })
  }

  /** Reads the whole topic, and returns the partitions in which each of the keys has a value. */
  async #find(ids: ReadonlySet<string>, count: number): Promise<Map<string, Set<number>>> {
    const [cluster, topic] = [this.#cluster, this.#topic]
    const { clock } = cluster.env
    const partitions = Array.from({ length: count }, (_, partition) => ({ topic, partition }))
    const ends = await findOffsets(
      cluster,
      partitions.map((partition) => ({ ...partition, at: 'end' })),
    )
    const found = new Map<string, Set<number>>()
    // An open transaction may still commit its value.
    const consumer = new Consumer(cluster, { isolation: 'read_uncommitted', onOutOfRange: 'beginning' })
    let isStopped = false
    const off = this.#context.onStop(() => (isStopped = true))
    try {
      consumer.assign(partitions.map((partition) => ({ ...partition, from: 'beginning' })))
      for (let progress = { left: Infinity, atMs: 0 }; progress.left > 0;) {
        for (const { key, value, partition } of await consumer.poll(POLL_MS)) {
          if (key === null || value === null || !ids.has(idOf(key))) continue
          found.getOrInsertComputed(idOf(key), () => new Set<number>()).add(partition)
        }
        const left = ends.reduce((sum, end) => sum + Math.max(0, end.offset - (consumer.position(end) ?? 0)), 0)
        if (left !== progress.left) progress = { left, atMs: clock.monotonicMs() }
        if (isStopped || clock.monotonicMs() - progress.atMs > cluster.requestTimeoutMs) {
          throw new Failure(
            `${isStopped ? 'stopped' : 'timed out'} while reading ${topic} to find the keys; ${BY_HASH}`,
          )
        }
      }
      return found
    } finally {
      off()
      consumer.close()
    }
  }
}
