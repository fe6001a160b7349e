// The records of a queue's events topic, which holds the outcomes and the progress of its jobs (decision 0249). Keys are
// text, and values are JSON.
//
//   key                                 written by   value
//   outcome/GROUP/PARTITION:OFFSET      the leader   a `completed`, `failed` or `removed` event
//   id/GROUP/JOB_ID                     the leader   the `JobPlace` of the last job with this id that has an outcome
//   progress/GROUP/PARTITION:OFFSET     the worker   a `progress` event
//   result/RANDOM                       the worker   a result that is too large for an acknowledgement
//
// Group ids are percent-encoded.

import { derivedTopicName } from '../derived-topic-name.ts'
import { jobIdAt, type JobPlace } from './job-ids.ts'

export const QUEUE_RESULTS_CONFIG = 'chronik.queue.results'
/** A topic config that allows brokers to write the outcomes of the queue after which the topic is named. */
export const TAKES_JOB_EVENTS_CONFIG = 'chronik.job.events.enable'
export const JOB_EVENTS_SUFFIX = '-job-events'

/** The largest result, as JSON, that an acknowledgement carries itself. */
export const INLINE_RESULT_BYTES_MAX = 1024
/** The largest result or progress, as JSON. */
export const JOB_VALUE_BYTES_MAX = 1024 * 1024
/** A leader refuses further results while those that it has not published take this much. */
export const PENDING_RESULT_BYTES_MAX = 4 * 1024 * 1024

export const jobEventsTopicOf = (queue: string): string => derivedTopicName(queue, JOB_EVENTS_SUFFIX)

export const takesJobEvents = (overrides: ReadonlyMap<string, string | null> | undefined): boolean =>
  overrides?.get(TAKES_JOB_EVENTS_CONFIG)?.trim().toLowerCase() === 'true'

/** What an events topic is created with. Its outcomes last as long as the queue's finished jobs. */
export const jobEventsTopicConfigs = (queueRetentionMs: string): Record<string, string> => ({
  [TAKES_JOB_EVENTS_CONFIG]: 'true',
  'chronik.key.index': 'true',
  'cleanup.policy': 'compact,delete',
  'retention.ms': queueRetentionMs,
  'retention.bytes': '-1',
  // A follower that is up to an hour behind misses no event.
  'min.compaction.lag.ms': '3600000',
  'max.message.bytes': String(2 * JOB_VALUE_BYTES_MAX),
  'message.timestamp.type': 'CreateTime',
})

export interface JobIdentity extends JobPlace {
  readonly group: string
  readonly jobId: string
  /** That of the job's record, which tells apart the jobs that have had one offset. Null if it could not be read. */
  readonly jobTimestamp: number | null
}

export type JobEvent = JobIdentity &
  (
    | {
        readonly event: 'completed'
        readonly attemptsMade: number
        readonly returnvalue?: unknown
        /** The key of the record that has the result. */
        readonly resultKey?: string
      }
    | { readonly event: 'failed'; readonly attemptsMade: number; readonly failedReason: string }
    | { readonly event: 'removed' }
    | { readonly event: 'progress'; readonly data: unknown }
  )

const groupPart = (group: string): string => encodeURIComponent(group.toWellFormed())

export const jobEventKeyOf = (kind: 'outcome' | 'progress', group: string, place: JobPlace): string =>
  `${kind}/${groupPart(group)}/${jobIdAt(place)}`
export const jobPointerKeyOf = (group: string, jobId: string): string => `id/${groupPart(group)}/${jobId}`
/** `hex` has 32 digits. */
export const resultKeyOf = (hex: string): string => `result/${hex}`
export const isResultKey = (text: string): boolean => /^result\/[0-9a-f]{32}$/.test(text)

/** Why an acknowledgement can't carry this result, which must be JSON or a result key. */
export function resultProblem(result: string): string | undefined {
  if (new TextEncoder().encode(result).length > INLINE_RESULT_BYTES_MAX)
    return `A result in an acknowledgement must have at most ${INLINE_RESULT_BYTES_MAX} bytes.`
  return isResultKey(result) || jsonOf(result) !== undefined ? undefined : 'A result must be JSON.'
}

/** Takes the result as its acknowledgement had it, so that large numbers keep their digits. */
export function formatCompletedEvent(job: JobIdentity, attemptsMade: number, result: string): string {
  const event: JobEvent = {
    event: 'completed',
    ...job,
    attemptsMade,
    ...(isResultKey(result) && { resultKey: result }),
  }
  const text = JSON.stringify(event)
  return result === '' || isResultKey(result) ? text : `${text.slice(0, -1)},"returnvalue":${result}}`
}

/** Undefined unless the record is one of this group's events. */
export function parseJobEvent(group: string, key: string, value: () => string): JobEvent | undefined {
  const kind = key.startsWith('outcome/') ? 'outcome' : 'progress'
  if (!key.startsWith(`${kind}/${groupPart(group)}/`)) return undefined
  const event = jsonOf(value()) as JobEvent | null | undefined
  if (typeof event?.jobId !== 'string' || key !== jobEventKeyOf(kind, group, event)) return undefined
  const names = kind === 'outcome' ? ['completed', 'failed', 'removed'] : ['progress']
  return names.includes(event.event) ? event : undefined
}

/** Undefined if the text is not JSON. */
function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
