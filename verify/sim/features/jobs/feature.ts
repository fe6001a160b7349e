// A queue whose retention expires every job at once, with two groups that have no config but their lock duration. Jobs have their own
// attempts and back-off. After the faults, the cluster is maintained under running jobs.

import { ATTEMPTS_HEADER, BACKOFF_HEADER, QUEUE_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { resetShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { GROUP_RESOURCE_TYPE, setConfigs } from '../../client/admin.ts'
import type { Client } from '../../client/client.ts'
import { listOffsetWithRetry } from '../../client/fetch.ts'
import { produceBody } from '../../client/producer.ts'
import type { Feature, FeatureHooks } from '../../world/feature.ts'
import type { ProblemName } from '../../world/problems.ts'
import type { World } from '../../world/world.ts'
import { queues } from '../queues/feature.ts'
import { JOB_BUGS } from './bugs.ts'
import { maintainUnderJobs } from './maintenance.ts'
import { SessionWorker } from './session-worker.ts'
import { JobWorker, QUEUE, type TakenJob, textOf } from './worker.ts'

const { ACCEPT, RELEASE } = AcknowledgeType
/** With the time at which their workers start. */
const GROUPS = new Map([
  ['prompt', 0],
  ['late', 1_500],
])
const DEAD_LETTERS = { topic: `dlq.${QUEUE.topic}`, partition: 0 }
const LOCK_CONFIG = 'share.record.lock.duration.ms'
const LOCK_MS = 1_000
/** Rounding, and the difference between two leaders' clocks. */
const EARLY_MS_MAX = 50

interface Job {
  readonly attempts: number
  readonly backoffMs: number
  /** It fails on this many deliveries. */
  readonly failures: number
  isAdded: boolean
}

/** What one group has done with one job. */
interface Progress {
  mayBeAccepted?: true
  /** The worker whose acceptance was confirmed. */
  completedBy?: string
  /** The latest release that was confirmed. */
  release?: { readonly count: number; readonly sentMs: number }
  deadLetter?: { readonly count: number; readonly message: string }
}

export const jobs: Feature = {
  name: 'jobs',
  bugs: JOB_BUGS,
  moments: ['acquire done', 'acknowledge done', 'acknowledge done'],
  counters: ['retries of jobs', 'jobs handed back', 'dead letters with errors', 'locks kept through maintenance'],
  configs: (spec) => queues.configs!(spec),
  create: (world) => new JobWorkload(world),
}

class JobWorkload implements FeatureHooks {
  readonly #world: World
  readonly #jobs = new Map<string, Job>()
  readonly #progress = new Map<string, Progress>()
  readonly topics = [
    {
      name: QUEUE.topic,
      partitions: 1,
      configs: { [QUEUE_CONFIG]: 'true', 'chronik.queue.backoff.ms': '10', 'retention.ms': '1' },
    },
  ]
  #producer: Promise<unknown> = Promise.resolve()
  #workers: Promise<unknown>[] = []
  #isDrained = false

  constructor(world: World) {
    this.#world = world
  }

  setUp(): Promise<unknown> {
    return this.#world.spawn('operator', async (client) => {
      for (const group of GROUPS.keys()) {
        await setConfigs(client, GROUP_RESOURCE_TYPE, group, { [LOCK_CONFIG]: `${LOCK_MS}` })
        await resetShareOffsets(client.cluster, group, [{ ...QUEUE, offset: -1 }])
      }
    })
  }

  start(): void {
    const world = this.#world
    this.#producer = world.spawn('producer', async (client) => {
      for (; world.isFaulty; await client.sleep(client.chance.between(20, 200))) await this.#add(client)
    })
    this.#workers = [JobWorker, JobWorker, SessionWorker].flatMap((Worker) =>
      Array.from(GROUPS, ([group, delayMs]) =>
        world.spawn(group, async (client) => {
          const worker = new Worker(client, group)
          await client.sleep(delayMs)
          while (!this.#isDrained) {
            const taken = await worker.take(client.chance.pick([1, 10]))
            await Promise.all(taken.map((one) => this.#run(client, group, one)))
          }
        }),
      ),
    )
  }

  async check(): Promise<void> {
    const world = this.#world
    if (!(await world.stage(this.#producer, 'the producer'))) return
    const stuck = { name: 'record-stuck', where: QUEUE.topic, text: 'retention has not deleted all jobs' } as const
    if (
      !(await world.stage(
        world.spawn('auditor', (client) => this.#drain(client)),
        () => stuck,
      ))
    )
      return
    for (const [token, job] of this.#jobs) for (const group of GROUPS.keys()) this.#checkEnd(group, token, job)
    const maintained = world.spawn('maintainer', async (client) => {
      await world.until(() => world.cluster.nodes.every(({ isUp }) => isUp))
      await setConfigs(client, GROUP_RESOURCE_TYPE, 'prompt', { [LOCK_CONFIG]: '60000' })
      await client.sleep(500)
      await maintainUnderJobs(client, 'prompt', () => this.#add(client))
    })
    await world.stage(maintained, 'the maintenance', 50_000)
  }

  async #add(client: Client): Promise<void> {
    const { chance, env } = client
    const token = `task-${this.#jobs.size}`
    const job = {
      attempts: chance.between(1, 3),
      backoffMs: chance.pick([0, 200, 900]),
      failures: chance.pick([0, 0, 1, 9]),
      isAdded: false,
    }
    this.#jobs.set(token, job)
    const options = { [ATTEMPTS_HEADER]: `${job.attempts}`, [BACKOFF_HEADER]: `fixed:${job.backoffMs}` }
    const headers = Object.entries(options).map(([key, value]) => ({
      key: Buffer.from(key),
      value: Buffer.from(value),
    }))
    const record = { key: null, value: Buffer.from(token), headers, timestampMs: Math.floor(env.clock.nowMs()) }
    const { outcome } = await client.call(produce, {
      to: QUEUE,
      version: 9,
      body: produceBody(QUEUE, buildBatch([record])),
      errorOf: ({ responses }) => responses[0]!.partitionResponses[0]!.errorCode,
    })
    job.isAdded = outcome === 'NONE'
    if (job.isAdded) this.#world.acknowledged += 1
  }

  async #run(client: Client, group: string, taken: TakenJob): Promise<void> {
    const world = this.#world
    const { token, count } = taken
    const [job, progress] = [this.#jobs.get(token)!, this.#progressOf(group, token)]
    const { release } = progress
    if (release !== undefined && count > release.count) {
      world.count('retries of jobs')
      if (release.count >= job.attempts) this.#report('too-many-deliveries', group, token)
      if (world.nowMs < release.sentMs + job.backoffMs - EARLY_MS_MAX) this.#report('delivered-early', group, token)
    }
    if (client.misbehaves(0.03)) return
    // Another worker may finish the job meanwhile.
    if (client.misbehaves(0.05)) await client.sleep(client.chance.between(LOCK_MS / 2, 2 * LOCK_MS))
    const sentMs = world.nowMs
    if (client.misbehaves(0.1)) {
      if ((await taken.acknowledge({ type: RELEASE, isUnattempted: true })) === 'done') world.count('jobs handed back')
    } else if (count > job.failures) {
      const status = await taken.acknowledge({ type: ACCEPT })
      if (status === 'done' || status === 'unknown') progress.mayBeAccepted = true
      if (status !== 'done') return
      if (progress.completedBy !== undefined) this.#report('finished-twice', group, token)
      progress.completedBy = client.name
    } else if ((await taken.acknowledge({ type: RELEASE, error: `${token} failed` })) === 'done') {
      progress.release = { count, sentMs }
    }
  }

  /** Waits until retention has deleted every job, and reads the dead letters. */
  async #drain(client: Client): Promise<void> {
    const end = await listOffsetWithRetry(client, QUEUE, 'end')
    while ((await listOffsetWithRetry(client, QUEUE, 'start')) < end) await client.sleep(200)
    this.#isDrained = true
    await Promise.all(this.#workers)
    const exists = this.#world.cluster.nodes.some(({ admin }) => (admin?.partitionCount(DEAD_LETTERS.topic) ?? 0) > 0)
    const reader = new JobWorker(client, 'auditors')
    for (let left = exists ? await listOffsetWithRetry(client, DEAD_LETTERS, 'end') : 0; left > 0;) {
      for (const { value, headers } of await reader.receive(100, DEAD_LETTERS.topic)) {
        const header = (name: string): string =>
          textOf(headers.find(({ key }) => key === `__dlq.errors.${name}`)?.value)
        this.#progressOf(header('group'), textOf(value)).deadLetter = {
          count: Number(header('delivery.count')),
          message: header('message'),
        }
        left--
      }
    }
  }

  #checkEnd(group: string, token: string, { attempts, isAdded }: Job): void {
    const { mayBeAccepted, completedBy, deadLetter } = this.#progressOf(group, token)
    if (deadLetter === undefined) {
      if (isAdded && mayBeAccepted !== true) this.#report('record-dropped', group, token)
    } else if (completedBy !== undefined) {
      this.#report('finished-twice', group, token)
    } else if (deadLetter.message === `${token} failed` && deadLetter.count >= attempts) {
      this.#world.count('dead letters with errors')
    } else if (deadLetter.count !== attempts + 3) {
      // Without an error, only expired locks can have ended the job.
      this.#report('wrong-dead-letter', group, token)
    }
  }

  #progressOf(group: string, token: string): Progress {
    return this.#progress.getOrInsertComputed(`${group} ${token}`, () => ({}))
  }

  #report(name: ProblemName, group: string, token: string): void {
    const text = JSON.stringify({ ...this.#jobs.get(token), ...this.#progressOf(group, token) })
    this.#world.report({ name, where: `${token} in group ${group}`, text })
  }
}
