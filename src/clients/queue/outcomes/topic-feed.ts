// Follows a companion topic of a queue, from now on. It waits for a topic that does not exist yet, because the brokers
// create the events topic only when the first worker starts.

import type { Cluster } from '#clients/client/cluster.ts'
import { type ConsumedRecord, Consumer } from '#clients/client/consumer/consumer.ts'
import { TopicFollower } from '#clients/client/consumer/topic-follower.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { needingAcls } from '../errors.ts'
import { storedRangesOf } from '../job-search.ts'
import { topicExists } from '../topic-setup.ts'

const POLL_MS = 500
const MISSING_TOPIC_MS = 100

/** The methods reject with QueueError, and may then be called again. */
export class TopicFeed {
  readonly #cluster: Cluster
  readonly #topic: string
  readonly #consumer: Consumer
  #follower: TopicFollower | undefined

  constructor(cluster: Cluster, topic: string) {
    this.#cluster = cluster
    this.#topic = topic
    this.#consumer = new Consumer(cluster, { onOutOfRange: 'beginning' })
  }

  get hasTopic(): boolean {
    return this.#follower !== undefined
  }

  /** Once this has resolved, `poll` returns every later record. */
  start(): Promise<void> {
    return needingAcls(`Read on topic ${this.#topic}`, this.#assign('to'))
  }

  /** Waits for up to half a second. */
  poll(signal?: AbortSignal): Promise<ConsumedRecord[]> {
    return needingAcls(`Read on topic ${this.#topic}`, this.#poll(signal))
  }

  close(): void {
    this.#consumer.close()
  }

  async #poll(signal: AbortSignal | undefined): Promise<ConsumedRecord[]> {
    if (this.#follower === undefined) {
      await sleepFor(this.#cluster.env.timers, MISSING_TOPIC_MS, signal)
      await this.#assign('from')
      return []
    }
    return this.#follower.poll(POLL_MS).catch((error: unknown) => {
      // A follower keeps its failure.
      this.#follow()
      throw error
    })
  }

  async #assign(end: 'from' | 'to'): Promise<void> {
    const [cluster, topic] = [this.#cluster, this.#topic]
    if (!(await topicExists(cluster, topic))) return
    const ranges = await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, () =>
      storedRangesOf(cluster, topic),
    )
    this.#consumer.assign(ranges.map((range) => ({ topic, partition: range.partition, from: { offset: range[end] } })))
    this.#follow()
  }

  #follow(): void {
    this.#follower = new TopicFollower(this.#cluster, this.#consumer, [this.#topic])
  }
}
