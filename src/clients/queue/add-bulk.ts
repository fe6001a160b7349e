// Implements `Queue.addBulk`: checks all jobs, and then adds them in order, in portions that fit the queue's buffer.

import { objectArgument, refuseArgument } from '#foundation/base/arguments.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import { QueueError } from './errors.ts'
import { errorOf } from './thrown-values.ts'
import type { AddedJob, JobOptions } from './types.ts'

/** A job whose data and options are valid. */
export interface CheckedJob<Data> {
  /** What it counts against `bufferBytes`. */
  readonly bytes: number
  readonly send: () => Promise<AddedJob<Data>>
}

/** The rejection of `addBulk`. Its `code` is `unknown-outcome` if that applies to any job, and else the first failure's. */
export class AddBulkError<Data = unknown> extends QueueError {
  /** For each job: its result if it was added, its error if it failed, or undefined if it was not sent. */
  readonly results: readonly (AddedJob<Data> | Error | undefined)[]

  constructor(results: readonly (AddedJob<Data> | Error | undefined)[]) {
    const errors = results.filter((result) => result instanceof Error)
    const cause = errors.find((error) => (error as QueueError).code === 'unknown-outcome') ?? errors[0]!
    const added = results.filter((result) => result !== undefined).length - errors.length
    const message = `${added} of ${results.length} jobs were added; job ${results.indexOf(cause)} failed: ${cause.message}`
    super(cause instanceof QueueError ? cause.code : 'refused', message, { cause })
    this.results = results
  }
}

/** Throws TypeError. */
export function checkBulk<Data>(
  jobs: unknown,
  check: (data: Data, options: JobOptions) => CheckedJob<Data>,
): CheckedJob<Data>[] {
  if (!Array.isArray(jobs)) return refuseArgument('the jobs', jobs, 'an array of { name, data, opts }')
  return Array.from(jobs, (job: unknown, i) => {
    try {
      const { name, data, opts } = objectArgument('the job', job, ['name', 'data', 'opts'])
      const options: JobOptions = objectArgument('opts', opts)
      if (options.repeat !== undefined) throw new TypeError('a repeating job needs upsertJobScheduler')
      return check(data as Data, name === undefined ? options : { ...options, name: name as string })
    } catch (error) {
      throw new TypeError(`job ${i} of addBulk: ${messageOfError(error)}`, { cause: error })
    }
  })
}

/** Sends no further portion after a failure. Rejects with AddBulkError. */
export async function sendBulk<Data>(
  jobs: readonly CheckedJob<Data>[],
  portionBytes: number,
): Promise<AddedJob<Data>[]> {
  const results: (AddedJob<Data> | Error | undefined)[] = Array.from(jobs, () => undefined)
  for (let next = 0; next < jobs.length;) {
    const first = next
    let bytes = 0
    do bytes += jobs[next++]!.bytes
    while (next < jobs.length && bytes + jobs[next]!.bytes <= portionBytes)
    const settled = await Promise.allSettled(jobs.slice(first, next).map(({ send }) => send()))
    for (const [i, result] of settled.entries())
      results[first + i] = result.status === 'fulfilled' ? result.value : errorOf(result.reason)
    if (settled.some(({ status }) => status === 'rejected')) throw new AddBulkError(results)
  }
  return results as AddedJob<Data>[]
}
