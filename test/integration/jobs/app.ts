// Test support: a program that uses `chronik/queue` against simulated nodes.

import type { TestContext } from 'node:test'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { Consumer } from '#clients/client/consumer/consumer.ts'
import { findShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { JobQueue } from '#clients/queue/queue.ts'
import { JobQueueEvents } from '#clients/queue/queue-events.ts'
import { JobWorker } from '#clients/queue/worker.ts'
import type { QueueError } from '#clients/queue/errors.ts'
import type { JobHandler, QueueEventsOptions, QueueOptions, WorkerOptions } from '#clients/queue/types.ts'
import type { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { BrokerConnection } from '#clients/client/connection.ts'

export const CONFIG = {
  'share.coordinator.state.topic.num.partitions': '1',
  'offsets.topic.num.partitions': '1',
  'group.share.min.record.lock.duration.ms': '1000',
}

export type AppQueueOptions = Partial<QueueOptions> & { readonly separatesIds?: boolean }

/** Until the test ends, clients take every broker for Apache Kafka. */
export function poseAsKafka(t: TestContext): void {
  t.mock.getter(BrokerConnection.prototype, 'isChronik', () => false)
}

/** A program that uses the library. `events` has what its workers have reported. */
export class App {
  readonly events: string[] = []
  readonly cluster: SimCluster
  readonly #env
  readonly #bootstrap: string[]
  readonly admin

  constructor(cluster: SimCluster, host = 'app') {
    this.cluster = cluster
    const env = cluster.simulation.host(host).boot()
    this.#env = { ...env, warn: (text: string) => void this.events.push(`unheard ${text}`) }
    this.#bootstrap = cluster.ids.map((id) => `${cluster.hostPrefix}-${id}:9092`)
    this.admin = cluster.client(host === 'app' ? undefined : env)
  }

  queue(name: string, { separatesIds, ...options }: AppQueueOptions = {}): JobQueue {
    return new JobQueue(this.#env, name, { bootstrap: this.#bootstrap, encoding: 'json', ...options }, { separatesIds })
  }

  queueEvents(name: string, options: Partial<QueueEventsOptions> = {}): JobQueueEvents {
    return new JobQueueEvents(this.#env, name, { bootstrap: this.#bootstrap, ...options })
  }

  async add(name: string, ...jobs: unknown[]): Promise<void> {
    const queue = this.queue(name)
    await this.settle(Promise.all([...jobs.map((data) => queue.add(data)), queue.close()]))
  }

  worker(name: string, handler: JobHandler, options: Partial<WorkerOptions> = {}): JobWorker {
    this.events.length = 0
    return new JobWorker(this.#env, name, handler, { bootstrap: this.#bootstrap, ...options })
      .on('completed', (job) => this.events.push(`completed ${job.data}`))
      .on('failed', (job, error, willRetry) =>
        this.events.push(`${willRetry ? 'retried' : 'dead'} ${job.data}: ${error.message}`),
      )
      .on('warning', (message) => this.events.push(`warning ${message}`))
      .on('error', (error) => this.events.push(`error ${(error as QueueError).code} ${error.message}`))
  }

  /** Runs a worker until `count` jobs have completed, and a while longer. Returns the data of all that ran. */
  async runJobs(name: string, count: number, options: Partial<WorkerOptions> = {}): Promise<unknown[]> {
    const ran: unknown[] = []
    const worker = this.worker(name, ({ data }) => void ran.push(data), options)
    await this.until(/^completed/, count)
    await this.cluster.pass(1000)
    await this.settle(worker.close())
    return ran
  }

  count(pattern: RegExp): number {
    return this.events.filter((event) => pattern.test(event)).length
  }

  /** Returns the time that it took. */
  until(pattern: RegExp, count = 1): Promise<number> {
    return this.cluster
      .until(`${count} of ${pattern}`, () => this.count(pattern) >= count, 60_000)
      .catch((error: Error) => {
        throw new Error(`${error.message}; the events are\n${this.events.join('\n')}`)
      })
  }

  settle<T>(work: Promise<T>): Promise<T> {
    return this.cluster.settle(work, 120_000)
  }

  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return sleepFor(this.#env.timers, ms, signal)
  }

  configureGroup(name: string, configs: Record<string, string>): Promise<void> {
    return this.settle(alterConfig(this.admin, { type: 'group', name }, configs))
  }

  async progress(group: string) {
    return (await this.settle(findShareOffsets(this.admin, group)))[0]!
  }

  async values(topic: string): Promise<string[]> {
    const consumer = new Consumer(this.admin)
    consumer.assign([{ topic, partition: 0, from: 'beginning' }])
    const records = await this.settle(consumer.poll(1000))
    consumer.close()
    return records.map(({ value }) => Buffer.from(value ?? []).toString())
  }
}

export const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i)
