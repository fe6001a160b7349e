// How a BullMQ job is stored (decision 0250). It is an ordinary job of a queue, whose value is its data. One header has
// its options. A record never changes, so whatever BullMQ changes later is in the job's *notes* (`job-notes.ts`).

import { jobIdAt, type JobPlace, jobPlaceOfId } from '#foundation/base/features/job-ids.ts'
import {
  ATTEMPTS_HEADER,
  BACKOFF_HEADER,
  parseBackoff,
  PRIORITY_HEADER,
} from '#foundation/base/features/queue-terms.ts'
import {
  REPEAT_COUNT_HEADER,
  SCHEDULE_DUE_HEADER,
  SCHEDULE_ID_HEADER,
} from '#foundation/base/features/schedule-terms.ts'
import { NAME_HEADER } from '#foundation/base/features/scheduler-form.ts'
import { tryParseJson } from '#foundation/base/try-parse.ts'
import { utf8TextOf } from '#clients/queue/job-data.ts'
import { textHeadersOf } from '#clients/queue/job-record.ts'
import { parsePriority } from '#clients/queue/outcomes/job-snapshot.ts'
import type { QueueEnv } from '#clients/queue/queue-env.ts'
import type { JobOptions } from '#clients/queue/types.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import type { BullJobOptions, BullRepeat, FinishedState, JobJson, KeepJobs, RemoveOption } from './types.ts'

export const BULLMQ_HEADER = 'bullmq'
const RANDOM_ID_BYTES = 16

type Changeable = Omit<JobJson, 'id' | 'name' | 'opts' | 'timestamp'>

export interface JobNotes extends Readonly<{ [Field in keyof Changeable]?: Changeable[Field] | undefined }> {
  /** When its back-off ends. */
  readonly dueMs?: number | undefined
  /** The delivery count that its next delivery has, unless it stalls first. */
  readonly nextDelivery?: number | undefined
  /** Which jobs its outcome keeps. */
  readonly keep?: Partial<Record<FinishedState, KeepJobs | undefined>> | undefined
  /** It has finished, and was removed or added again. */
  readonly isRemoved?: boolean | undefined
}

/** The value of `BULLMQ_HEADER`. */
export interface JobEnvelope {
  readonly opts: BullJobOptions
  /** Of a scheduler, that of its first job. */
  readonly timestamp?: number
  /** A scheduler's times. */
  readonly repeat?: BullRepeat
  /** Set if this record replaces an earlier one of the job: the notes that it begins with. */
  readonly notes?: JobNotes
}

/** BullMQ numbers its jobs from 1, and refuses such a number as a custom id. */
export function bullIdOf(chronikId: string): string {
  const place = jobPlaceOfId(chronikId)
  if (place === undefined) return chronikId
  return place.partition === 0 ? `${place.offset + 1}` : `${place.offset + 1}@${place.partition}`
}

/** Where the job was first stored, if its id tells that. */
export function placeOfBullId(id: string): (JobPlace & { readonly id: string }) | undefined {
  const [, number, partition = '0'] = /^([1-9]\d{0,14})(?:@([1-9]\d{0,8}))?$/.exec(id) ?? []
  const place = { partition: Number(partition), offset: Number(number) - 1 }
  return number === undefined ? undefined : { ...place, id: jobIdAt(place) }
}

/** A job of another producer has no envelope, and gets the options that Chronik's own headers give. */
export function envelopeOf(headers: Readonly<Record<string, string>>): JobEnvelope {
  const stored = parsedObjectOf(headers[BULLMQ_HEADER] ?? '') as JobEnvelope | undefined
  if (typeof stored?.opts === 'object' && stored.opts !== null) return stored
  const backoff = parseBackoff(headers[BACKOFF_HEADER] ?? '')
  return {
    opts: {
      ...(ATTEMPTS_HEADER in headers && { attempts: Number(headers[ATTEMPTS_HEADER]) }),
      ...(backoff && { backoff: { type: backoff.type, delay: backoff.delayMs, jitter: backoff.jitter } }),
      ...(PRIORITY_HEADER in headers && { priority: priorityOf(headers) }),
    },
  }
}

export const parsesAsJson = (text: string): boolean => tryParseJson(text) !== undefined

/** Undefined unless the text is a JSON object. */
export const parsedObjectOf = (text: string): object | undefined =>
  text.startsWith('{') ? (tryParseJson(text) as object | undefined) : undefined

export function jobJsonOf(
  id: string,
  record: Pick<LogRecord, 'value' | 'headers' | 'timestampMs'>,
  notes: JobNotes | undefined,
): JobJson {
  const headers = textHeadersOf(record.headers)
  const envelope = envelopeOf(headers)
  const { opts, repeat, timestamp = record.timestampMs } = envelope
  const {
    dueMs: _due,
    nextDelivery: _next,
    keep: _keep,
    isRemoved: _removed,
    ...changed
  } = { ...envelope.notes, ...notes }
  const isOfScheduler = REPEAT_COUNT_HEADER in headers
  // A `Worker` requires the times of a scheduler's job. Those of a scheduler that BullMQ has not stored are unknown.
  const times = { ...(repeat ?? { every: 1 }), count: Number(headers[REPEAT_COUNT_HEADER]) }
  const prevMillis = Number(headers[SCHEDULE_DUE_HEADER])
  // BullMQ adds an interval's job when the previous one starts.
  const delay = times.count > 1 ? Number(repeat?.every ?? 0) : 0
  const addedMs = times.count > 1 ? prevMillis - delay : Math.min(envelope.timestamp ?? Infinity, prevMillis)
  const job: Partial<JobJson> = {
    id,
    name: headers[NAME_HEADER] ?? '',
    data: record.value === null ? '{}' : utf8TextOf(record.value),
    opts: isOfScheduler ? { ...opts, jobId: id, delay, prevMillis, repeat: times } : opts,
    timestamp,
    progress: 0,
    attemptsMade: 0,
    attemptsStarted: 0,
    stalledCounter: 0,
    delay: opts.delay ?? 0,
    priority: priorityOf(headers),
    ...(isOfScheduler && { repeatJobKey: headers[SCHEDULE_ID_HEADER]!, timestamp: addedMs }),
    ...(opts.deduplication && { deduplicationId: opts.deduplication.id }),
  }
  return Object.assign(job, changed) as JobJson
}

export const priorityOf = (headers: Readonly<Record<string, string>>): number => parsePriority(headers[PRIORITY_HEADER])

/** The job's option overrides the worker's. Undefined keeps all jobs. */
export function keepOf(option: RemoveOption, ofWorker: KeepJobs | undefined): KeepJobs | undefined {
  if (option === undefined) return ofWorker
  if (typeof option === 'boolean') return option ? { count: 0 } : undefined
  return typeof option === 'number' ? { count: option } : option
}

/** The options of `chronik/queue` that every record of the job has. */
export const addOptionsOf = (
  job: Pick<JobJson, 'name'>,
  envelope: JobEnvelope,
  priority: number | undefined,
): JobOptions => ({ name: job.name || undefined, priority, headers: { [BULLMQ_HEADER]: JSON.stringify(envelope) } })

export const randomIdOf = ({ random }: QueueEnv): string => Buffer.from(random.bytes(RANDOM_ID_BYTES)).toString('hex')
