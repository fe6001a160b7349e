// The repeating and deduplicated jobs of a loaded upgrade. The released `chronik/queue` creates them, and its worker runs throughout.

import assert from 'node:assert/strict'
import { waitFor } from '../../../harness/wait.ts'
import * as currentLibrary from '#clients/queue/library.ts'
import type { JobScheduler, Queue, QueueError, Worker } from '#clients/queue/library.ts'
import { connectionTo, type QueueLibrary, RESTART_ERRORS, unexpectedWarningsTo } from './jobs.ts'
import { type Site, WAIT_MS } from './site.ts'

const QUEUE = 'digests'
const DAY_MS = 86_400_000
const deduplicated = (id: string) => ({ deduplication: { id, ttl: DAY_MS } })

export class RepeatingJobs {
  readonly #site: Site
  readonly #queue: Queue<string>
  readonly #worker: Worker<string, void>
  /** The data of each job that has run. */
  readonly #runs: string[] = []
  readonly #problems: string[] = []
  /** A scheduler that is not due during the run, as the released library reported it. */
  #yearly: JobScheduler<string> | undefined

  private constructor(site: Site, { Queue, Worker }: QueueLibrary) {
    const note = (problem: string): void => void this.#problems.push(problem)
    this.#site = site
    this.#queue = new Queue<string>(QUEUE, connectionTo(site)).on('warning', unexpectedWarningsTo(note))
    this.#worker = new Worker<string, void>(QUEUE, ({ data }) => void this.#runs.push(data), connectionTo(site))
      .on('error', (error) => RESTART_ERRORS.includes((error as QueueError).code) || note(String(error)))
      .on('warning', unexpectedWarningsTo(note))
  }

  static async start(site: Site, released: QueueLibrary): Promise<RepeatingJobs> {
    const jobs = new RepeatingJobs(site, released)
    const queue = jobs.#queue
    await queue.upsertJobScheduler('often', { every: 1000 }, { data: 'often' })
    const yearly = { pattern: '0 9 1 7 *', tz: 'Europe/Berlin', startDate: Date.now() + DAY_MS }
    await queue.upsertJobScheduler('yearly', yearly, { data: 'yearly' })
    jobs.#yearly = await queue.getJobScheduler('yearly')
    await queue.add('receipt', deduplicated('receipt'))
    await jobs.#untilRuns('receipt', 1)
    return jobs
  }

  /** Waits until the frequent job has run twice more. */
  catchUp(): Promise<void> {
    return this.#untilRuns('often', this.#countOf('often') + 2)
  }

  /** Repeats the deduplicated job with both libraries, and removes the frequent scheduler with the current one. */
  async finish(): Promise<void> {
    const current = new currentLibrary.Queue<string>(QUEUE, connectionTo(this.#site))
    try {
      for (const queue of [this.#queue, current]) await queue.add('duplicate', deduplicated('receipt'))
      await current.add('other receipt', deduplicated('other receipt'))
      await this.#untilRuns('other receipt', 1)
      await this.catchUp()
      assert.deepEqual(await this.#queue.getJobScheduler('yearly'), this.#yearly)
      await this.checkScheduler(this.#site)
      assert.equal(await current.removeJobScheduler('often'), true)
      assert.deepEqual(new Set(this.#runs), new Set(['often', 'receipt', 'other receipt']))
      // The released worker does not know that the leader has checked the id, as the changelog says.
      assert.equal(this.#problems.length, 1, this.#problems.join('; '))
      assert.match(this.#problems[0]!, /has the header chronik-deduplication-id, which does not delay it/)
    } finally {
      await Promise.all([current.close(), this.#queue.close(), this.#worker.close()])
    }
  }

  /** The current library must report all that the released one did. */
  async checkScheduler(site: Site): Promise<void> {
    const queue = new currentLibrary.Queue<string>(QUEUE, connectionTo(site))
    try {
      assert.ok(this.#yearly !== undefined)
      assert.partialDeepStrictEqual(await queue.getJobScheduler('yearly'), this.#yearly)
    } finally {
      await queue.close()
    }
  }

  #countOf(data: string): number {
    return this.#runs.filter((run) => run === data).length
  }

  async #untilRuns(data: string, count: number): Promise<void> {
    const what = (): string => `run ${count} of the job "${data}"; problems: ${this.#problems.join('; ')}`
    await waitFor(what, WAIT_MS, () => this.#countOf(data) >= count)
  }
}
