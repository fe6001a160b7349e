// Turns a job that was looked up into what `Queue.getJob` returns.

import { PRIORITY_HEADER, retryHeaderProblem } from '#foundation/base/features/queue-terms.ts'
import { NAME_HEADER } from '#foundation/base/features/scheduler-form.ts'
import { UnrecoverableError } from '../errors.ts'
import { decodeJobData, utf8TextOf } from '../job-data.ts'
import { hasOwnId, textHeadersOf } from '../job-record.ts'
import type { CommonQueueSettings } from '../options.ts'
import { deserializeJobData } from '../serializers.ts'
import type { AwaitableJob, JobIdKind, JobSnapshot } from '../types.ts'
import type { FoundJob } from './job-lookup.ts'

type Decoding = Pick<CommonQueueSettings, 'topic' | 'encoding' | 'deserializer'>

/** Not enumerable, because programs compare and serialize their jobs. */
const waitingBy = (by: JobIdKind): TypedPropertyDescriptor<AwaitableJob['waitUntilFinished']> => ({
  configurable: true,
  writable: true,
  async value(this: AwaitableJob, queueEvents, ttl) {
    if (typeof queueEvents?.waitUntilFinished !== 'function')
      throw new TypeError("waitUntilFinished needs the queue's QueueEvents")
    return queueEvents.waitUntilFinished(this.id, ttl, { by })
  },
})
const WAIT_UNTIL_FINISHED = { id: waitingBy('id'), position: waitingBy('position') }

export const asAwaitable = <T extends { readonly id: string }>(job: T, by: JobIdKind): T & AwaitableJob =>
  Object.defineProperty(job, 'waitUntilFinished', WAIT_UNTIL_FINISHED[by]) as T & AwaitableJob

/** What is known of the job, apart from the values that can be large. */
export function jobSummaryOf({ id, state, record, stored, dueMs, outcome }: FoundJob) {
  const headers = textHeadersOf(record.headers)
  return {
    id,
    name: headers[NAME_HEADER],
    state,
    priority: parsePriority(headers[PRIORITY_HEADER]),
    timestamp: record.timestampMs,
    partition: stored?.partition,
    offset: stored?.offset,
    dueAt: dueMs,
    finishedOn: outcome?.finishedMs,
    attemptsMade: outcome?.attemptsMade,
    failedReason: outcome?.event === 'failed' ? outcome.failedReason : undefined,
  }
}

export const parsePriority = (text = '0'): number =>
  retryHeaderProblem(PRIORITY_HEADER, text) === undefined ? Number(text) : 0

export async function snapshotOf<Data>(job: FoundJob, decoding: Decoding): Promise<JobSnapshot<Data>> {
  const { record, progress = 0, outcome } = job
  const snapshot = {
    ...jobSummaryOf(job),
    key: record.key === null ? undefined : utf8TextOf(record.key),
    headers: textHeadersOf(record.headers),
    data: (await dataOf(record, decoding)) as Data,
    progress,
    returnvalue: (outcome?.event === 'completed' ? outcome.returnvalue : undefined) ?? null,
  }
  return asAwaitable(snapshot, job.stored === undefined || hasOwnId(record) ? 'id' : 'position')
}

/** A job whose data can't be decoded has failed for that reason, which its caller must be able to see. */
async function dataOf(record: FoundJob['record'], { topic, encoding, deserializer }: Decoding): Promise<unknown> {
  try {
    return deserializer ? await deserializeJobData(deserializer, topic, record) : decodeJobData(record.value, encoding)
  } catch (error) {
    if (error instanceof UnrecoverableError) return undefined
    throw error
  }
}
