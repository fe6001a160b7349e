// The lines of `job.log`. Each is a record of the history, and one more record has the range of those that count.

import { Limiter } from '#foundation/env/limiter.ts'
import { redisRangeOf } from './job-finder.ts'
import type { QueueStore } from './queue-store.ts'
import type { JobJson } from './types.ts'

const CONCURRENT_LOOKUPS = 8

/** A job keeps both when it is added again, and a later job with its id has another timestamp. */
type LoggingJob = Pick<JobJson, 'id' | 'timestamp'>

interface Lines {
  readonly first: number
  readonly end: number
}

const keyOf = ({ id, timestamp }: LoggingJob, line: number | 'lines'): string => `bullmq/log/${line}/${timestamp}/${id}`

export class JobLogs {
  readonly #store: QueueStore
  /** For each job, its last change that is in progress. */
  readonly #changes = new Map<string, Promise<unknown>>()

  constructor(store: QueueStore) {
    this.#store = store
  }

  /** Resolves with the number of lines. */
  add(job: LoggingJob, text: string, keep: number | undefined): Promise<number> {
    return this.#change(job, async ({ first, end }) => {
      await this.#store.write('history', keyOf(job, end), { text: String(text) })
      return { first: keep ? Math.max(first, end + 1 - keep) : first, end: end + 1 }
    })
  }

  async clear(job: LoggingJob, keep = 0): Promise<void> {
    await this.#change(job, async ({ first, end }) => ({ first: Math.max(first, end - keep), end }))
  }

  async list(
    job: LoggingJob,
    start: number,
    last: number,
    isAscending: boolean,
  ): Promise<{ logs: string[]; count: number }> {
    const { first, end } = await this.#linesOf(job)
    const numbers = Array.from({ length: end - first }, (_, i) => (isAscending ? first + i : end - 1 - i))
    const lookups = new Limiter(CONCURRENT_LOOKUPS)
    const read = (line: number) => lookups.within(() => this.#store.read<{ text: string }>('history', keyOf(job, line)))
    const lines = await Promise.all(redisRangeOf(numbers, start, last).map(read))
    return { logs: lines.flatMap((line) => line?.text ?? []), count: numbers.length }
  }

  async #linesOf(job: LoggingJob): Promise<Lines> {
    return (await this.#store.read<Lines>('history', keyOf(job, 'lines'))) ?? { first: 0, end: 0 }
  }

  #change(job: LoggingJob, change: (lines: Lines) => Promise<Lines>): Promise<number> {
    const key = keyOf(job, 'lines')
    const changing = Promise.allSettled([this.#changes.get(key)]).then(async () => {
      try {
        const lines = await change(await this.#linesOf(job))
        await this.#store.write('history', key, lines)
        return lines.end - lines.first
      } finally {
        if (this.#changes.get(key) === changing) this.#changes.delete(key)
      }
    })
    this.#changes.set(key, changing)
    return changing
  }
}
