// A queue with a rate limit and a concurrency limit. One group runs long jobs over HTTP, and another has library workers with a limiter.

import {
  CONCURRENCY_LIMIT_CONFIG,
  formatRateLimit,
  RATE_LIMIT_CONFIG,
  type RateLimit,
} from '#foundation/base/features/queue-limits.ts'
import { QUEUE_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { JobWorker as LibraryWorker } from '#clients/queue/worker.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { DeliverableRecords } from '#kafka/share/delivery/deliverable-records.ts'
import { SharePartition } from '#kafka/share/delivery/share-partition.ts'
import { GROUP_RESOURCE_TYPE, setConfigs } from '../../client/admin.ts'
import type { Client } from '../../client/client.ts'
import { produceBody } from '../../client/producer.ts'
import { NODE_PORT, nodeHost } from '../../cluster/node.ts'
import type { Feature, FeatureHooks } from '../../world/feature.ts'
import { replaceGetter, replaceMethod } from '../../world/replace.ts'
import type { World } from '../../world/world.ts'
import { JobWorker, textOf } from '../jobs/worker.ts'
import { queues } from '../queues/feature.ts'
import { LIMIT_BUGS } from './bugs.ts'

const TOPIC = 'limited'
const PARTITIONS = 3
const JOBS_PER_PARTITION = 15
const LOCK_MS = 2_000
const [HTTP, LIBRARY] = ['over-http', 'with-limiter']
const LIMITER = { max: 3, durationMs: 300 }

export const limits: Feature = {
  name: 'limits',
  bugs: LIMIT_BUGS,
  moments: ['acquire done', 'acknowledge done'],
  counters: ['full rate windows', 'jobs at the concurrency limit'],
  configs: (spec) => queues.configs!(spec),
  create: (world) => new LimitWorkload(world),
}

class LimitWorkload implements FeatureHooks {
  readonly topics
  readonly #world: World
  readonly #concurrency: number
  readonly #rate: RateLimit
  /** By group. */
  readonly #deliveredMs = new Map<string, number[]>()
  /** Each group's jobs that have not run, as `group job`. */
  readonly #pending = new Set<string>()
  /** The jobs that run over HTTP, each with a time before which its lock can't expire. */
  readonly #running = new Set<{ readonly lockedUntilMs: number }>()
  #workers: Promise<unknown>[] = []

  constructor(world: World) {
    this.#world = world
    const chance = world.simulation.chance.split('limits')
    this.#concurrency = chance.pick([1, 2, 4])
    this.#rate = chance.pick([
      { max: 5, durationMs: 200 },
      { max: 12, durationMs: 1_500 },
    ])
    const configs = {
      [QUEUE_CONFIG]: 'true',
      'chronik.queue.attempts': '100',
      'chronik.queue.backoff.ms': '0',
      [CONCURRENCY_LIMIT_CONFIG]: `${this.#concurrency}`,
      [RATE_LIMIT_CONFIG]: formatRateLimit(this.#rate),
    }
    this.topics = [{ name: TOPIC, partitions: PARTITIONS, configs }]
    this.#watchDeliveries()
  }

  setUp(): Promise<unknown> {
    return this.#world.spawn('operator', async (client) => {
      for (const group of [HTTP, LIBRARY])
        await setConfigs(client, GROUP_RESOURCE_TYPE, group, { 'share.record.lock.duration.ms': `${LOCK_MS}` })
      for (let partition = 0; partition < PARTITIONS; partition++) await this.#add(client, partition)
    })
  }

  start(): void {
    const world = this.#world
    this.#workers = [
      ...Array.from({ length: 3 }, () => world.spawn(HTTP, (client) => this.#workOverHttp(client))),
      ...Array.from({ length: 2 }, () => world.spawn(LIBRARY, (client) => this.#workWithLimiter(client))),
    ]
  }

  async check(): Promise<void> {
    const stuck = () => ({ name: 'record-stuck', where: TOPIC, text: [...this.#pending].join(', ') }) as const
    await this.#world.stage(Promise.all(this.#workers), stuck, 40_000)
  }

  get #isOver(): boolean {
    return this.#pending.size === 0
  }

  async #add(client: Client, partition: number): Promise<void> {
    const to = { topic: TOPIC, partition }
    const jobs = Array.from({ length: JOBS_PER_PARTITION }, (_, i) => `${partition}-${i}`)
    const timestampMs = Math.floor(client.env.clock.nowMs())
    const batch = buildBatch(jobs.map((job) => ({ key: null, value: Buffer.from(job), headers: [], timestampMs })))
    await client.insist(produce, {
      to,
      version: 9,
      body: produceBody(to, batch),
      errorOf: ({ responses }) => responses[0]!.partitionResponses[0]!.errorCode,
    })
    for (const job of jobs) for (const group of [HTTP, LIBRARY]) this.#pending.add(`${group} ${job}`)
    this.#world.acknowledged += jobs.length
  }

  async #workOverHttp(client: Client): Promise<void> {
    const world = this.#world
    const worker = new JobWorker(client, HTTP)
    while (!this.#isOver) {
      const lockedUntilMs = world.nowMs + LOCK_MS
      const records = await worker.receive(client.chance.pick([1, 5]), TOPIC)
      const runs = records.map(async (record) => {
        const run = { lockedUntilMs }
        this.#running.add(run)
        this.#checkConcurrency()
        await client.sleep(world.isFaulty ? client.chance.pick([10, 1_500]) : 0)
        this.#running.delete(run)
        this.#pending.delete(`${HTTP} ${textOf(record.value)}`)
        await worker.acknowledge(record, { type: AcknowledgeType.ACCEPT })
      })
      await Promise.all(runs)
    }
  }

  async #workWithLimiter(client: Client): Promise<void> {
    const world = this.#world
    const env = { ...client.env, warn: (text: string) => client.note(text) }
    const worker = new LibraryWorker<string>(env, TOPIC, ({ data }) => this.#pending.delete(`${LIBRARY} ${data}`), {
      bootstrap: world.cluster.nodes.map(({ id }) => `${nodeHost(id)}:${NODE_PORT}`),
      group: LIBRARY,
      encoding: 'text',
      concurrency: 4,
      timeout: 1_000,
      limiter: { max: LIMITER.max, duration: LIMITER.durationMs },
    })
    await world.until(() => this.#isOver)
    await worker.close()
  }

  #checkConcurrency(): void {
    const world = this.#world
    const count = [...this.#running].filter(({ lockedUntilMs }) => lockedUntilMs > world.nowMs).length
    if (count === this.#concurrency) world.count('jobs at the concurrency limit')
    if (count > this.#concurrency)
      world.report({ name: 'limit-exceeded', where: HTTP, text: `${count} jobs run, not ${this.#concurrency}` })
  }

  /** Deliveries are timed at the leaders, because faults delay them on their way to the workers. */
  #watchDeliveries(): void {
    const owners = new WeakMap<DeliverableRecords, SharePartition>()
    const epochs = new Map<number, number>()
    this.#world.instrument(
      replaceGetter(SharePartition.prototype, 'records', (self, original) => {
        const records = original()
        if (records !== undefined) owners.set(records, self)
        epochs.set(self.id.partition, Math.max(self.leaderEpoch, epochs.get(self.id.partition) ?? 0))
        return records
      }),
      replaceMethod(DeliverableRecords.prototype, 'acquire', (self, original, args) => {
        original(...args)
        const { id, leaderEpoch } = owners.get(self)!
        // A leader that was frozen may use its permits after its successor has counted them.
        if (leaderEpoch < epochs.get(id.partition)!) return
        for (let i = 0; i < args[0].count; i++) this.#onDelivered(id.groupId)
      }),
    )
  }

  #onDelivered(group: string): void {
    const world = this.#world
    const times = this.#deliveredMs.getOrInsertComputed(group, () => [])
    times.push(world.nowMs)
    for (const limit of group === LIBRARY ? [this.#rate, LIMITER] : [this.#rate]) {
      const count = times.filter((ms) => ms > world.nowMs - limit.durationMs).length
      if (count === limit.max) world.count('full rate windows')
      if (count > limit.max)
        world.report({
          name: 'limit-exceeded',
          where: group,
          text: `${count} deliveries, not ${formatRateLimit(limit)}`,
        })
    }
  }
}
