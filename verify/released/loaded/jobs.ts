// The programs of a loaded upgrade that use the released `chronik/queue`. One queue is busy throughout, and its producer and worker
// are never restarted. In another, the released worker leaves jobs in every state, for the current library to finish.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { CHRONIK } from '../../../harness/paths.ts'
import { waitFor } from '../../../harness/wait.ts'
import { sleep } from '#commands/testbed/processes/process.ts'
import * as currentLibrary from '#clients/queue/library.ts'
import type { Job, Queue, QueueError, QueueOptions, Worker } from '#clients/queue/library.ts'
import { PASSWORD, type Site, WAIT_MS } from './site.ts'

export type QueueLibrary = typeof currentLibrary

const BUSY = 'emails'
const PARKED = 'reports'
const HOUR_MS = 3_600_000

/** The user has the ACLs that the released manual lists, and may make its topics queues. */
export const JOBS_SETUP = [
  'user add jobs --allow read,write --topic * --group * --password-file password',
  'acl add --user jobs --allow create,describeConfigs,alterConfigs --topic *',
  'acl add --user jobs --allow describeConfigs,alterConfigs --group *',
  `group alter ${PARKED} --config chronik.share.retry.backoff.ms=${HOUR_MS} --config chronik.share.retry.backoff.max.ms=${HOUR_MS}`,
]

export function connectionTo(site: Site): QueueOptions {
  return {
    bootstrap: site.bootstrap,
    encoding: 'json',
    tls: { ca: readFileSync(site.file('secure/authority.pem'), 'utf8') },
    sasl: { mechanism: 'SCRAM-SHA-512', username: 'jobs', password: PASSWORD },
  }
}

/** Returns a listener that passes on every warning but those about string data, and defaults in which the releases differ. */
export function unexpectedWarningsTo(note: (warning: string) => void): (warning: string) => void {
  return (warning) => {
    if (!/was created without a retention|upsertJobScheduler got no name|add takes a string/.test(warning))
      note(warning)
  }
}

const KINDS = ['plain', 'delayed', 'slow', 'flaky', 'plain', 'hopeless'] as const
const ADD_INTERVAL_MS = 200
const DELAY_MS = 2000
/** Long enough for some jobs to be running whenever a leader moves. */
const SLOW_MS = 1500
/** Before the upgrade, jobs are scheduled at this interval for longer than any run, so that some are due in each of its steps. */
const PLANNED = { intervalMs: 4000, count: 500 }
/** A worker reports these while a node restarts. */
export const RESTART_ERRORS: readonly string[] = ['lock-lost', 'unknown-outcome', 'unavailable']

interface Email {
  readonly id: string
  readonly kind: (typeof KINDS)[number]
  readonly dueMs?: number
}

export class BusyQueue {
  readonly #site: Site
  readonly #queue: Queue<Email>
  readonly #worker: Worker<Email, void>
  /** The jobs that were acknowledged, and not removed. */
  readonly #added = new Map<string, Email>()
  /** The ids of the jobs whose handler has returned, or has thrown for the last time. */
  readonly #finished = new Set<string>()
  /** The offsets of the jobs whose completion was confirmed. A schedule that is delivered twice has two. */
  readonly #completed = new Set<number>()
  readonly #problems: string[] = []
  #adding: Promise<void> | undefined
  #isStopping = false

  constructor(site: Site, { Queue, Worker }: QueueLibrary) {
    const note = (problem: string): void => void this.#problems.push(problem)
    this.#site = site
    this.#queue = new Queue<Email>(BUSY, connectionTo(site)).on('warning', unexpectedWarningsTo(note))
    const options = { ...connectionTo(site), concurrency: 8, attempts: 3, backoff: 300 }
    this.#worker = new Worker<Email, void>(BUSY, (job) => this.#run(job), options)
      .on('completed', ({ offset }) => this.#completed.add(offset))
      .on('failed', ({ data }, _, willRetry) => willRetry || this.#finished.add(data.id))
      .on('error', (error) => RESTART_ERRORS.includes((error as QueueError).code) || note(String(error)))
      .on('warning', unexpectedWarningsTo(note))
  }

  get count(): number {
    return this.#added.size
  }

  async start(): Promise<void> {
    await this.#worker.waitUntilReady()
    const nowMs = Date.now()
    const plan = (i: number) =>
      this.#add({ id: `planned-${i}`, kind: 'delayed', dueMs: nowMs + i * PLANNED.intervalMs })
    await Promise.all(Array.from({ length: PLANNED.count }, (_, i) => plan(i)))
    this.#adding = this.#keepAdding()
  }

  /** Waits until the jobs that are due within `aheadMs` have finished. */
  async catchUp(aheadMs = 0): Promise<void> {
    const untilMs = Date.now() + aheadMs
    const due = [...this.#added.values()].filter(({ dueMs = 0 }) => dueMs <= untilMs)
    const open = (): string[] => due.map(({ id }) => id).filter((id) => !this.#finished.has(id))
    const what = (): string => `the jobs ${open().join()}; problems: ${this.#problems.join('; ')}`
    await waitFor(what, WAIT_MS, () => open().length === 0)
  }

  /** The current library must leave the queue usable for the released clients. */
  async addWithCurrentLibrary(): Promise<void> {
    const queue = new currentLibrary.Queue<Email>(BUSY, connectionTo(this.#site))
    await this.#add({ id: 'current', kind: 'flaky' }, queue)
    await queue.close()
    await this.assertIsQueue()
  }

  async assertIsQueue(): Promise<void> {
    const { queues } = await this.#site.get<{ queues: { topic: string }[] }>('/api/v1/queues')
    assert.ok(queues.some(({ topic }) => topic === BUSY))
  }

  /** Removes the jobs that are not due soon, and lets all others finish. */
  async stop(): Promise<void> {
    this.#isStopping = true
    await this.#adding
    const soonMs = Date.now() + 2 * PLANNED.intervalMs
    const later = [...this.#added.values()].filter(({ dueMs = 0 }) => dueMs > soonMs)
    assert.notEqual(later.length, 0, 'the planned jobs ended before the run')
    await Promise.all(later.map(({ id }) => this.#queue.remove(id)))
    for (const { id } of later) this.#added.delete(id)
    await this.catchUp(2 * PLANNED.intervalMs)
    await untilNoLag(this.#site, BUSY)
    await Promise.all([this.#queue.close(), this.#worker.close()])
  }

  async check(): Promise<void> {
    assert.deepEqual(this.#problems, [])
    assert.deepEqual(this.#finished, new Set(this.#added.keys()))
    assert.deepEqual(await this.#site.json(CHRONIK, `schedule list ${BUSY}`), [])
    const letters = await this.#site.json<{ value: string }>(CHRONIK, `consume dlq.${BUSY} --until-end`)
    const hopeless = [...this.#added.values()].filter(({ kind }) => kind === 'hopeless')
    assert.deepEqual(new Set(letters.map(({ value }) => value)), new Set(hopeless.map((one) => JSON.stringify(one))))
  }

  async #keepAdding(): Promise<void> {
    for (let i = 0; !this.#isStopping; i++) {
      const kind = KINDS[i % KINDS.length]!
      await this.#add({ id: `${kind}-${i}`, kind, ...(kind === 'delayed' && { dueMs: Date.now() + DELAY_MS }) })
      await sleep(ADD_INTERVAL_MS)
    }
  }

  async #add(email: Email, queue = this.#queue): Promise<void> {
    try {
      await queue.add(email, email.dueMs === undefined ? {} : { at: new Date(email.dueMs), jobId: email.id })
      this.#added.set(email.id, email)
    } catch (error) {
      this.#problems.push(`${email.id} was not added: ${String(error)}`)
    }
  }

  async #run({ offset, data, attemptsMade }: Job<Email>): Promise<void> {
    if (this.#completed.has(offset)) this.#problems.push(`${data.id} ran again after its completion`)
    if (Date.now() < (data.dueMs ?? 0)) this.#problems.push(`${data.id} ran early`)
    if (data.kind === 'hopeless' || (data.kind === 'flaky' && attemptsMade === 0)) throw new Error('as planned')
    if (data.kind === 'slow') await sleep(SLOW_MS)
    this.#finished.add(data.id)
  }
}

async function untilNoLag(site: Site, group: string): Promise<void> {
  const lag = async () => (await site.get<{ lag: number | null }>(`/api/v1/groups/${group}`)).lag
  await waitFor(`group ${group} to finish`, WAIT_MS, async () => (await lag()) === 0, 500)
}

/** Leaves a job that waits an hour for its retry, a finished and a dead one behind it, and one that no worker has taken. */
export async function parkJobs(site: Site, { Queue, Worker, UnrecoverableError }: QueueLibrary): Promise<void> {
  const queue = new Queue<string>(PARKED, connectionTo(site))
  const taken = ['retrying', 'finished', 'dead']
  for (const data of taken) await queue.add(data)
  const handler = ({ data }: Job<string>): void => {
    if (data !== 'finished') throw data === 'dead' ? new UnrecoverableError('as planned') : new Error('as planned')
  }
  let outcomes = 0
  // The wait must be the group's, so that lowering it ends the wait.
  const worker = new Worker(PARKED, handler, connectionTo(site))
    .on('completed', () => outcomes++)
    .on('failed', () => outcomes++)
  await waitFor('the jobs to park', WAIT_MS, () => outcomes === taken.length)
  await worker.close()
  await queue.add('waiting')
  await queue.close()
}

/** Runs the jobs of `parkJobs` with the current library. Each must run when its state says so, with the attempts that it has made. */
export async function finishParkedJobs(site: Site): Promise<void> {
  const runs: string[] = []
  const handler = ({ data, attemptsMade }: Job<string>) => runs.push(`${data} after ${attemptsMade}`)
  const worker = new currentLibrary.Worker(PARKED, handler, connectionTo(site))
  const expected: string[] = []
  const expect = async (run: string): Promise<void> => {
    expected.push(run)
    await waitFor(run, WAIT_MS, () => runs.length >= expected.length)
    assert.deepEqual(runs, expected)
  }
  try {
    await expect('waiting after 0')
    await site.run(CHRONIK, `group redrive ${PARKED} --execute`)
    await expect('dead after 0')
    await site.run(CHRONIK, `group alter ${PARKED} --config chronik.share.retry.backoff.ms=1`)
    await expect('retrying after 1')
    await untilNoLag(site, PARKED)
    assert.deepEqual(runs, expected)
  } finally {
    await worker.close()
  }
}
