// Follows the events of one share group in a queue's events topic, from now on. The brokers create that topic when the
// first worker starts, so it may have to wait for it.

import { type JobEvent, jobEventsTopicOf, parseJobEvent } from '#foundation/base/features/job-events.ts'
import { Consumer } from '#clients/client/consumer/consumer.ts'
import { TopicFollower } from '#clients/client/consumer/topic-follower.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { needingAcls } from '../errors.ts'
import type { QueueOfGroup } from '../job-counts.ts'
import { utf8TextOf } from '../job-data.ts'
import { storedRangesOf } from '../job-search.ts'
import { topicExists } from '../topic-setup.ts'

const POLL_MS = 500
const MISSING_TOPIC_MS = 100

/** The methods reject with QueueError, and may then be called again. */
export class JobEventFeed {
  readonly #of: QueueOfGroup
  readonly #topic: string
  readonly #consumer: Consumer
  #follower: TopicFollower | undefined

  constructor(of: QueueOfGroup) {
    this.#of = of
    this.#topic = jobEventsTopicOf(of.topic)
    this.#consumer = new Consumer(of.cluster, { onOutOfRange: 'beginning' })
  }

  get hasTopic(): boolean {
    return this.#follower !== undefined
  }

  /** Once this has resolved, `poll` returns every later event. */
  start(): Promise<void> {
    return needingAcls(`Read on topic ${this.#topic}`, this.#assign('to'))
  }

  /** Waits for up to half a second. */
  poll(signal?: AbortSignal): Promise<JobEvent[]> {
    return needingAcls(`Read on topic ${this.#topic}`, this.#poll(signal))
  }

  close(): void {
    this.#consumer.close()
  }

  async #poll(signal: AbortSignal | undefined): Promise<JobEvent[]> {
    const { cluster, group } = this.#of
    if (this.#follower === undefined) {
      await sleepFor(cluster.env.timers, MISSING_TOPIC_MS, signal)
      await this.#assign('from')
      return []
    }
    const records = await this.#follower.poll(POLL_MS).catch((error: unknown) => {
      // A follower keeps its failure.
      this.#follow()
      throw error
    })
    return records.flatMap(
      ({ key, value }) => (key && value && parseJobEvent(group, utf8TextOf(key), () => utf8TextOf(value))) ?? [],
    )
  }

  async #assign(end: 'from' | 'to'): Promise<void> {
    const [{ cluster }, topic] = [this.#of, this.#topic]
    if (!(await topicExists(cluster, topic))) return
    const ranges = await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, () =>
      storedRangesOf(cluster, topic),
    )
    this.#consumer.assign(ranges.map((range) => ({ topic, partition: range.partition, from: { offset: range[end] } })))
    this.#follow()
  }

  #follow(): void {
    this.#follower = new TopicFollower(this.#of.cluster, this.#consumer, [this.#topic])
  }
}
