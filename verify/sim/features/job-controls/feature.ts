// A queue whose jobs have priorities, while an operator pauses it, and cancels, retries and gives up jobs (laws R9.24 to R9.26, and R9.28).
// The clients are Chronik's own.

import { asLogId } from '#foundation/base/brand.ts'
import { BACKOFF_HEADER, PRIORITY_HEADER, QUEUE_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { actOnJob, listStartedJobs } from '#clients/client/admin/job-actions.ts'
import { cancelJob, describeJob, setQueuePaused } from '#clients/client/admin/jobs.ts'
import { ShareConsumer, type ShareConsumerRecord } from '#clients/client/share/share-consumer.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { DeliverableRecords } from '#kafka/share/delivery/deliverable-records.ts'
import { type Client, ignoreTransientError } from '../../client/client.ts'
import { produceBody } from '../../client/producer.ts'
import type { Feature, FeatureHooks } from '../../world/feature.ts'
import { replaceMethod } from '../../world/replace.ts'
import type { World } from '../../world/world.ts'
import { queues } from '../queues/feature.ts'
import { JOB_CONTROL_BUGS } from './bugs.ts'
import { checkJobControls, type ControlledDelivery, type ControlledJob, type Pause } from './check.ts'

const TOPIC = 'controlled'
const PLACE = { topic: TOPIC, partition: 0 }
const GROUP = 'controllers'
const WORKERS = 2
const PRIORITIES = [0, 1, 2, 2, 7, 7, 7]
/** Only an operator ends this back-off in time. */
const LONG_BACKOFF = { key: Buffer.from(BACKOFF_HEADER), value: Buffer.from('fixed:86400000') }
const NEVER = {
  addedMs: Infinity,
  acceptSentMs: Infinity,
  acceptedMs: Infinity,
  cancelSentMs: Infinity,
  cancelledMs: Infinity,
  giveUpSentMs: Infinity,
  givenUpMs: Infinity,
}

export const jobControls: Feature = {
  name: 'job-controls',
  bugs: JOB_CONTROL_BUGS,
  moments: ['add', 'add done', 'retry done'],
  counters: [
    'jobs that overtook others',
    'pauses',
    'cancelled jobs',
    'cancelled jobs that had started',
    'jobs retried early',
    'jobs given up',
  ],
  configs: (spec) => queues.configs!(spec),
  create: (world) => new ControlledWorkload(world),
}

class ControlledWorkload implements FeatureHooks {
  readonly topics = [
    {
      name: TOPIC,
      partitions: 1,
      isScheduled: true as const,
      configs: {
        [QUEUE_CONFIG]: 'true',
        'retention.ms': '-1',
        'chronik.queue.attempts': '1000',
        'chronik.queue.backoff.max.ms': '500',
      },
    },
  ]
  readonly #world: World
  /** By offset. */
  readonly #jobs = new Map<number, ControlledJob>()
  readonly #acquisitions = new Map<number, { readonly first: number; last: number }>()
  readonly #deliveries: ControlledDelivery[] = []
  readonly #pauses: Pause[] = []
  /** The `offset/deliveryCount` of each back-off whose end was confirmed. No operator ends one twice. */
  readonly #endedBackoffs = new Set<string>()
  #background: Promise<unknown> = Promise.resolve()
  #workers: Promise<unknown>[] = []
  #isDrained = false

  constructor(world: World) {
    this.#world = world
    let count = 0
    // A response can be lost, so only the leader knows that a job was no longer waiting.
    world.instrument(
      replaceMethod(DeliverableRecords.prototype, 'acquire', (_self, original, args) => {
        original(...args)
        for (const { firstOffset, lastOffset } of args[0].spans) {
          for (let offset = firstOffset; offset <= lastOffset; offset++)
            this.#acquisitions.getOrInsert(offset, { first: count, last: 0 }).last = count++
        }
      }),
    )
  }

  start(): void {
    const world = this.#world
    const repeat = (name: string, waitMsMax: number, step: (client: Client) => Promise<unknown>) =>
      world.spawn(name, async (client) => {
        for (; world.isFaulty; await client.sleep(client.chance.between(10, waitMsMax))) await step(client)
      })
    this.#background = Promise.all([
      repeat('controlled-producer', 150, (client) => this.#add(client)),
      repeat('canceller', 200, (client) => ignoreTransientError(this.#cancel(client))),
      repeat('releaser', 200, (client) => ignoreTransientError(this.#release(client))),
      repeat('pauser', 1500, (client) => this.#pause(client)),
    ])
    this.#workers = Array.from({ length: WORKERS }, (_, i) =>
      world.spawn(`controlled-${i}`, (client) => this.#work(client)),
    )
  }

  async check(): Promise<void> {
    const world = this.#world
    if (!(await world.stage(this.#background, 'the producer and the operators'))) return
    const stuck = { name: 'record-stuck', where: TOPIC, text: 'jobs have not finished' } as const
    const audit = world.spawn('controlled-auditor', async (client) => {
      for (const job of this.#jobs.values()) {
        const request = { ...PLACE, groupId: GROUP, offset: job.offset }
        while (job.finalProgress === undefined) {
          const progress = await ignoreTransientError(describeJob(client.cluster, request))
          if (progress === 'finished' || progress === 'gone') job.finalProgress = progress
          else await ignoreTransientError(this.#release(client)).then(() => client.sleep(100))
        }
      }
      this.#isDrained = true
      await Promise.all(this.#workers)
    })
    if (!(await world.stage(audit, () => stuck))) return
    const jobs = [...this.#jobs.values()]
    for (const job of jobs) job.firstAcquisition = this.#acquisitions.get(job.offset)?.first ?? Infinity
    for (const problem of checkJobControls(jobs, this.#deliveries, this.#pauses)) world.report(problem)
    const overtakes = (job: ControlledJob): boolean =>
      jobs.some(
        (other) =>
          other.offset < job.offset && other.firstAcquisition > job.firstAcquisition && other.acceptedMs < Infinity,
      )
    world.count('jobs that overtook others', jobs.filter(overtakes).length)
  }

  #jobAt(offset: number, priority: number): ControlledJob {
    return this.#jobs.getOrInsert(offset, { ...NEVER, offset, priority, firstAcquisition: Infinity })
  }

  #epoch({ cluster }: Client): number {
    return this.#world.invariants.epochAt(asLogId(`${cluster.topic(TOPIC)?.topicId}-0`), Infinity) ?? -1
  }

  async #add(client: Client): Promise<void> {
    const { chance } = client
    const priorities = Array.from({ length: chance.between(1, 5) }, () => chance.pick(PRIORITIES))
    const records = priorities.map((priority) => ({
      key: null,
      value: Buffer.from(`${priority}`),
      timestampMs: Math.floor(client.env.clock.nowMs()),
      headers: [
        ...(priority === 0 ? [] : [{ key: Buffer.from(PRIORITY_HEADER), value: Buffer.from(`${priority}`) }]),
        ...(chance.chance(0.5) ? [LONG_BACKOFF] : []),
      ],
    }))
    const { outcome, response } = await client.call(produce, {
      to: PLACE,
      version: 9,
      body: produceBody(PLACE, buildBatch(records, { codec: chance.pick(['none', 'gzip']) })),
      errorOf: ({ responses }) => responses[0]!.partitionResponses[0]!.errorCode,
      moment: 'add',
    })
    if (outcome !== 'NONE') return
    const { baseOffset } = response!.responses[0]!.partitionResponses[0]!
    for (const [i, priority] of priorities.entries()) this.#jobAt(baseOffset + i, priority).addedMs = this.#world.nowMs
    this.#world.acknowledged += records.length
  }

  async #cancel(client: Client): Promise<void> {
    const [world, { chance }] = [this.#world, client]
    const open = [...this.#jobs.values()].filter((job) => Math.min(job.acceptedMs, job.cancelledMs) === Infinity)
    const started = open.filter(({ offset }) => this.#acquisitions.has(offset))
    if (open.length === 0) return
    const job = chance.pick(started.length > 0 && chance.chance(0.5) ? started : open)
    job.cancelSentMs = Math.min(job.cancelSentMs, world.nowMs)
    const request = { ...PLACE, groupId: GROUP, offset: job.offset, includesActive: chance.chance(0.7) }
    if ((await cancelJob(client.cluster, request)) !== 'cancelled') return
    job.cancelledMs = world.nowMs
    world.count('cancelled jobs')
    if (started.includes(job)) world.count('cancelled jobs that had started')
  }

  /** Ends each back-off once, so a job whose end of a back-off is forgotten never finishes. */
  async #release(client: Client): Promise<void> {
    const { cluster, chance } = client
    const epoch = this.#epoch(client)
    const [world, of] = [this.#world, { ...PLACE, groupId: GROUP }]
    const { active, retrying } = await listStartedJobs(cluster, { ...of, limit: 100 })
    for (const { offset, deliveryCount, state, dueAtMs } of [...retrying, ...active.slice(0, 1)]) {
      const job = this.#jobs.get(offset)
      if (job !== undefined && world.isFaulty && chance.chance(0.1)) {
        job.giveUpSentMs = Math.min(job.giveUpSentMs, world.nowMs)
        if ((await actOnJob(cluster, { ...of, offset, action: 'give-up', includesActive: true })) !== 'done') continue
        job.givenUpMs = world.nowMs
        world.count('jobs given up')
      } else if (state === 'retrying' && dueAtMs > cluster.env.clock.nowMs() + 3_600_000) {
        const backoff = `${offset}/${deliveryCount}`
        if (this.#endedBackoffs.has(backoff)) continue
        if ((await actOnJob(cluster, { ...of, offset, action: 'retry', includesActive: false })) !== 'done') continue
        // An earlier leader may have listed a back-off that it never stored.
        if (this.#epoch(client) === epoch) this.#endedBackoffs.add(backoff)
        world.count('jobs retried early')
        world.reach('retry done', cluster.topic(TOPIC)?.partitions[0]?.leader ?? -1)
      }
    }
  }

  async #pause(client: Client): Promise<void> {
    const set = async (isPaused: boolean): Promise<void> => {
      while ((await ignoreTransientError(setQueuePaused(client.cluster, TOPIC, isPaused).then(() => true))) !== true)
        await client.backOff()
    }
    await ignoreTransientError(client.cluster.refresh([TOPIC]))
    const epoch = this.#epoch(client)
    await set(true)
    const fromMs = this.#world.nowMs
    await client.sleep(client.chance.between(100, 900))
    this.#pauses.push({ fromMs, untilMs: this.#world.nowMs, epoch })
    this.#world.count('pauses')
    await set(false)
  }

  async #work(client: Client): Promise<void> {
    const world = this.#world
    const terms = { keepsLocks: true }
    const options = {
      groupId: GROUP,
      topics: [TOPIC],
      exact: true,
      renewLocks: true,
      mayDefer: true,
      fetchWaitMs: 100,
      terms,
    }
    const consumer = new ShareConsumer(client.cluster, options)
    const run = async (record: ShareConsumerRecord, askedMs: number): Promise<void> => {
      const { offset, deliveryCount: count } = record
      const job = this.#jobAt(offset, Number(Buffer.from(record.value!).toString()))
      const acquisition = this.#acquisitions.get(offset)!.last
      this.#deliveries.push({ job, count, askedMs, atMs: world.nowMs, acquisition, epoch: this.#epoch(client) })
      await client.sleep(client.chance.between(1, world.isFaulty ? 120 : 2))
      if (client.misbehaves(0.2)) return void consumer.acknowledge(record, client.chance.pick(['release', 'hand-back']))
      job.acceptSentMs = Math.min(job.acceptSentMs, world.nowMs)
      void consumer.acknowledge(record, 'accept').then(({ kind }) => {
        if (kind === 'confirmed') job.acceptedMs = world.nowMs
      })
    }
    while (!this.#isDrained) {
      const askedMs = world.nowMs
      const records = (await ignoreTransientError(consumer.poll(0, client.chance.pick([1, 2, 6])))) ?? []
      await (records.length === 0 ? client.sleep(10) : Promise.all(records.map((record) => run(record, askedMs))))
    }
    await consumer.close()
  }
}
