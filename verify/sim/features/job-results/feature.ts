// A queue with results, whose workers accept, reject and die, while an operator cancels jobs and a reader looks them up
// (law R9.27). The clients are Chronik's own.

import {
  type JobEvent,
  jobEventsTopicOf,
  parseJobEvent,
  QUEUE_RESULTS_CONFIG,
} from '#foundation/base/features/job-events.ts'
import { jobIdAt, jobPlaceOfId } from '#foundation/base/features/job-ids.ts'
import { QUEUE_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { isJobUnfinished } from '#foundation/base/features/unique-job-terms.ts'
import { cancelJob } from '#clients/client/admin/jobs.ts'
import { ShareConsumer, type ShareConsumerRecord } from '#clients/client/share/share-consumer.ts'
import { QueueError } from '#clients/queue/errors.ts'
import { utf8TextOf } from '#clients/queue/job-data.ts'
import { storedJobsIn, storedRangesOf } from '#clients/queue/job-search.ts'
import { findJob } from '#clients/queue/outcomes/job-lookup.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { type Client, ignoreTransientError } from '../../client/client.ts'
import { produceBody } from '../../client/producer.ts'
import type { Feature, FeatureHooks } from '../../world/feature.ts'
import type { World } from '../../world/world.ts'
import { queues } from '../queues/feature.ts'
import { JOB_RESULT_BUGS } from './bugs.ts'
import { checkJobOutcomes, type JobWithOutcome } from './check.ts'

const TOPIC = 'reported'
const GROUP = 'reporters'
const PARTITIONS = 3
const WORKERS = 3

export const jobResults: Feature = {
  name: 'job-results',
  bugs: JOB_RESULT_BUGS,
  moments: ['add', 'add done'],
  counters: ['completed jobs', 'failed jobs', 'removed jobs', 'killed workers', 'outcomes looked up under faults'],
  configs: (spec) => queues.configs!(spec),
  create: (world) => new ResultsWorkload(world),
}

function outcomeOf(event: JobEvent): string {
  if (event.event === 'completed') return `completed ${event.returnvalue}`
  return event.event === 'failed' ? `failed ${event.failedReason}` : event.event
}

class ResultsWorkload implements FeatureHooks {
  readonly topics = [
    {
      name: TOPIC,
      partitions: PARTITIONS,
      isScheduled: true as const,
      configs: {
        [QUEUE_CONFIG]: 'true',
        [QUEUE_RESULTS_CONFIG]: 'true',
        'retention.ms': '-1',
        'chronik.queue.attempts': '1000',
        'chronik.queue.backoff.max.ms': '500',
      },
    },
  ]
  readonly #world: World
  readonly #jobs = new Map<string, JobWithOutcome>()
  /** The jobs whose acknowledgement was confirmed last. */
  readonly #justFinished: JobWithOutcome[] = []
  #background: Promise<unknown> = Promise.resolve()
  #workers: Promise<unknown>[] = []
  #deliveries = 0
  #isDrained = false

  constructor(world: World) {
    this.#world = world
  }

  start(): void {
    const world = this.#world
    const repeat = (name: string, waitMsMax: number, step: (client: Client) => Promise<unknown>) =>
      world.spawn(name, async (client) => {
        for (; world.isFaulty; await client.sleep(client.chance.between(1, waitMsMax))) await step(client)
      })
    this.#background = Promise.all([
      repeat('reported-producer', 80, (client) => this.#add(client)),
      repeat('reported-canceller', 400, (client) => ignoreTransientError(this.#cancel(client))),
      repeat('reported-reader', 10, async (client) => {
        const job = this.#justFinished.splice(0).at(-1)
        if (job !== undefined && (await this.#lookUp(client, job))) world.count('outcomes looked up under faults')
      }),
    ])
    this.#workers = Array.from({ length: WORKERS }, (_, i) =>
      world.spawn(`reporter-${i}`, async (client) => {
        while (!this.#isDrained) await this.#workUntilKilled(client)
      }),
    )
  }

  async check(): Promise<void> {
    const world = this.#world
    if (!(await world.stage(this.#background, 'the producer, the operator and the reader'))) return
    const audit = world.spawn('reported-auditor', async (client) => {
      for (const job of this.#jobs.values()) while (!(await this.#lookUp(client, job))) await client.sleep(100)
      this.#isDrained = true
      await Promise.all(this.#workers)
      while ((await ignoreTransientError(this.#readEvents(client))) !== true) await client.backOff()
    })
    if (!(await world.stage(audit, () => ({ name: 'record-stuck', where: TOPIC, text: 'jobs have not finished' }))))
      return
    // A job whose producer got no response may have begun only now.
    const finished = [...this.#jobs.values()].filter(({ observed }) => observed.size > 0)
    for (const problem of checkJobOutcomes(finished)) world.report(problem)
    for (const kind of ['completed', 'failed', 'removed'])
      world.count(`${kind} jobs`, finished.filter(({ observed }) => [...observed][0]!.startsWith(kind)).length)
  }

  #jobOf(id: string): JobWithOutcome {
    return this.#jobs.getOrInsertComputed(id, () => ({
      id,
      sent: new Set(),
      confirmed: new Set(),
      published: new Set(),
      observed: new Set(),
    }))
  }

  /** Returns whether the job has finished. */
  async #lookUp({ cluster }: Client, job: JobWithOutcome): Promise<boolean> {
    try {
      const wasConfirmed = job.confirmed.size > 0
      const found = await findJob({ cluster, topic: TOPIC, group: GROUP }, job.id)
      const isUnfinished = found !== undefined && isJobUnfinished(found.state)
      if (isUnfinished && !wasConfirmed) return false
      job.observed.add(
        found === undefined
          ? 'removed'
          : found.outcome
            ? outcomeOf(found.outcome)
            : `${found.state} without an outcome`,
      )
      return true
    } catch (error) {
      if (error instanceof QueueError && error.code === 'unavailable') return false
      throw error
    }
  }

  async #readEvents({ cluster }: Client): Promise<true> {
    for (const range of await storedRangesOf(cluster, jobEventsTopicOf(TOPIC))) {
      for await (const { key, value } of storedJobsIn(cluster, range)) {
        const event = parseJobEvent(GROUP, utf8TextOf(key!), () => utf8TextOf(value!))!
        this.#jobOf(event.jobId).published.add(outcomeOf(event))
      }
    }
    return true
  }

  async #add(client: Client): Promise<void> {
    const { chance } = client
    const place = { topic: TOPIC, partition: chance.between(0, PARTITIONS - 1) }
    const timestampMs = Math.floor(client.env.clock.nowMs())
    const records = Array.from({ length: chance.between(1, 4) }, () => ({
      key: null,
      value: Buffer.from('1'),
      timestampMs,
    }))
    const { outcome, response } = await client.call(produce, {
      to: place,
      version: 9,
      body: produceBody(place, buildBatch(records, { codec: chance.pick(['none', 'gzip']) })),
      errorOf: ({ responses }) => responses[0]!.partitionResponses[0]!.errorCode,
      moment: 'add',
    })
    if (outcome !== 'NONE') return
    const { baseOffset } = response!.responses[0]!.partitionResponses[0]!
    for (const i of records.keys()) this.#jobOf(jobIdAt({ ...place, offset: baseOffset + i }))
    this.#world.acknowledged += records.length
  }

  async #cancel(client: Client): Promise<void> {
    const open = [...this.#jobs.values()].filter(({ confirmed }) => confirmed.size === 0)
    if (open.length === 0) return
    const job = client.chance.pick(open)
    job.sent.add('removed')
    const request = { topic: TOPIC, groupId: GROUP, ...jobPlaceOfId(job.id)!, includesActive: true }
    if ((await cancelJob(client.cluster, request)) === 'cancelled') job.confirmed.add('removed')
  }

  async #workUntilKilled(client: Client): Promise<void> {
    const world = this.#world
    const options = { groupId: GROUP, topics: [TOPIC], exact: true, renewLocks: true, mayDefer: true, fetchWaitMs: 100 }
    const consumer = new ShareConsumer(client.cluster, { ...options, terms: { keepsLocks: true } })
    const run = async (record: ShareConsumerRecord): Promise<void> => {
      const job = this.#jobOf(jobIdAt(record))
      const text = `delivery ${this.#deliveries++}`
      await client.sleep(client.chance.between(1, world.isFaulty ? 30 : 2))
      if (client.misbehaves(0.1)) return void consumer.acknowledge(record, 'release', text)
      const isAccepted = client.chance.chance(0.8)
      const outcome = `${isAccepted ? 'completed' : 'failed'} ${text}`
      job.sent.add(outcome)
      const sending = isAccepted
        ? consumer.acknowledge(record, 'accept', JSON.stringify(text))
        : consumer.acknowledge(record, 'reject', text)
      void sending.then(({ kind }) => {
        if (kind !== 'confirmed') return
        job.confirmed.add(outcome)
        this.#justFinished.push(job)
      })
    }
    while (!this.#isDrained) {
      const records = (await ignoreTransientError(consumer.poll(0, client.chance.pick([1, 2, 6])))) ?? []
      await (records.length === 0 ? client.sleep(10) : Promise.all(records.map(run)))
      if (records.length === 0 || !client.misbehaves(0.02)) continue
      // Its acknowledgements are on their way.
      await client.sleep(client.chance.between(0, 3))
      world.count('killed workers')
      return consumer.abort()
    }
    await consumer.close()
  }
}
