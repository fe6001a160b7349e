// An idempotent producer that lives through the whole seed and keeps its producer id, whatever happens to the cluster at its addresses.

import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import type { TrackedCluster, TrackedTopic } from './site.ts'
import type { OperatorClusters } from './deployment.ts'

const encoder = new TextEncoder()
const OPTIONS = { lingerMs: 0, autoCreateTopics: false, requestTimeoutMs: 2_000, deliveryTimeoutMs: 20_000 }

export class LongLivedProducer {
  /** The cluster that currently serves at the producer's bootstrap addresses. */
  site: TrackedCluster
  /** Resolves when the seed is over and every record is settled. */
  readonly done: Promise<void>
  readonly #deployment: OperatorClusters
  readonly #name: string
  readonly #chance: Prng
  readonly #producer: Producer
  /** The partitions with a record in flight. An unavailable partition does not block the others. */
  readonly #busy = new Set<string>()
  #serial = 0

  constructor(deployment: OperatorClusters, name: string, site: TrackedCluster) {
    this.site = site
    this.#deployment = deployment
    this.#name = name
    this.#chance = deployment.world.simulation.chance.split(name)
    const client = deployment.clientOf(site, deployment.world.simulation.host(name).boot())
    this.#producer = new Producer(client, OPTIONS)
    this.done = this.#run()
  }

  async #run(): Promise<void> {
    const chance = this.#chance
    while (this.#deployment.world.phase !== 'ending') {
      const topics = [...this.site.topics.values()]
      if (topics.length > 0) {
        const topic = chance.pick(topics)
        void this.#send(topic, chance.below(topic.partitions))
      }
      await this.#deployment.world.sleep(chance.between(100, 400))
    }
    await this.#producer.close()
  }

  async #send({ name: topic, ageMs, history }: TrackedTopic, partition: number): Promise<void> {
    const place = `${topic}-${partition}`
    if (this.#busy.has(place)) return
    this.#busy.add(place)
    const deployment = this.#deployment
    const filler = String.fromCodePoint(this.#chance.between(97, 122))
    const token = `${this.#name}/${this.#serial++}`
    const value = `${token}\n`.padEnd(this.#chance.between(100, 2_000), filler)
    const timestampMs = deployment.nowMs - ageMs
    history.sent(partition, value.length, deployment.nowMs)
    try {
      const record = { topic, partition, timestampMs, key: null, value: encoder.encode(value) }
      const { offset } = await this.#producer.send(record)
      // Record the acknowledgement in the current cluster's history, because the cluster may have been replaced while the record was
      // in flight.
      const current = this.site.topics.get(topic)?.history ?? history
      if (current !== history) current.sent(partition, value.length, deployment.nowMs)
      current.acknowledged(partition, { value, timestampMs, offset, atMs: deployment.nowMs })
      deployment.world.acknowledged += 1
    } catch (error) {
      if (!(error instanceof ProduceError)) throw error
    } finally {
      this.#busy.delete(place)
    }
  }
}
