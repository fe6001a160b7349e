// Converts between jobs and records: builds the record that `Queue.add` writes, and the job that a worker gets.
//
// A job with a time goes to the queue's schedule topic, and an *immediate* job straight to the queue. An immediate job
// with an id is built as a schedule too, because not every topic checks ids (`id-route.ts`).

// oxlint-disable-next-line no-restricted-imports -- a hash is a pure function
import { createHash } from 'node:crypto'
import { objectArgument, refuseArgument } from '#foundation/base/arguments.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import {
  ATTEMPTS_HEADER,
  BACKOFF_HEADER,
  formatBackoff,
  PRIORITY_HEADER,
  retryHeaderProblem,
  TIMEOUT_HEADER,
} from '#foundation/base/features/queue-terms.ts'
import {
  DEDUPLICATION_ID_HEADER,
  DEDUPLICATION_RELEASE_HEADER,
  REPEAT_COUNT_HEADER,
  SCHEDULE_ID_BYTES_MAX,
  SCHEDULE_ID_HEADER,
  TARGET_KEY_HEADER,
} from '#foundation/base/features/schedule-terms.ts'
import { JOB_ID_PREFIX, jobIdOf, type JobPlace } from '#foundation/base/features/job-ids.ts'
import { sentPatternOf } from '#foundation/base/features/cron-days.ts'
import { NAME_HEADER } from '#foundation/base/features/scheduler-form.ts'
import { UNIQUE_GROUP_HEADER, UNIQUE_JOB_ID_HEADER } from '#foundation/base/features/unique-job-terms.ts'
import { isImmediate, timingHeaders } from '#clients/client/admin/schedule-records.ts'
import type { ClientEnv } from '#clients/client/client-env.ts'
import type { ShareConsumerRecord } from '#clients/client/share/share-consumer.ts'
import { idempotencyKeyOf } from '#foundation/records/idempotency-key.ts'
import type { RecordHeader } from '#foundation/records/record-cursor.ts'
import { UnrecoverableError } from './errors.ts'
import { utf8TextOf } from './job-data.ts'
import { deduplicationIdArgument, type JobTiming, jobTimingOf } from './job-timing.ts'
import { ATTEMPT_OPTIONS, type AttemptSettings, attemptSettingsOf, optionsArgument, textArgument } from './options.ts'
import type { Job } from './types.ts'

/** What the sender must know about a job. With `uniqueId`, the job holds an id until its group has finished it. */
type JobFeature = 'retries' | 'priority' | 'repeat' | 'deduplication' | 'uniqueId' | 'immediate' | 'releasesId'

export interface JobRecord {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: readonly RecordHeader[]
  /** Set if the record belongs in the schedule topic. */
  readonly scheduleId: string | undefined
  readonly features: readonly JobFeature[]
}

export const ADD_USAGE = 'the call is add(data, options); a name goes into options.name'
const OPTIONS = ['name', 'key', 'headers', 'delay', 'at', 'jobId', 'repeat', 'deduplication', ...ATTEMPT_OPTIONS]
export const RESERVED_HEADER_PREFIX = 'chronik-'
const RANDOM_ID_BYTES = 16

const headerOf = (name: string, value: string): RecordHeader => ({ key: Buffer.from(name), value: Buffer.from(value) })

export function jobRecordBytes({
  key,
  value,
  headers,
}: Pick<JobRecord, 'value' | 'headers'> & Partial<JobRecord>): number {
  let bytes = (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers) bytes += header.key.length + (header.value?.length ?? 0)
  return bytes
}

/**
 * Checks the options of `add`. `JobQueue` explains `separatesIds`. `value` is null if a serializer gives it
 * later. Throws TypeError.
 */
export function jobRecordOf(
  env: ClientEnv,
  value: Uint8Array | null,
  options: unknown,
  defaults: AttemptSettings & { readonly group?: string } = {},
  separatesIds = false,
): JobRecord {
  const fields = addOptionsOf(options)
  const key = fields['key'] === undefined ? undefined : textArgument('key', fields['key'], { mayBeEmpty: true })
  const headers = Object.entries(objectArgument('headers', fields['headers'])).map(([name, text]) => {
    if (textArgument("a header's name", name).startsWith(RESERVED_HEADER_PREFIX)) {
      throw new TypeError(`header ${name}: names that begin with ${RESERVED_HEADER_PREFIX} are reserved`)
    }
    return headerOf(name, textArgument(`header ${name}`, text, { mayBeEmpty: true }))
  })
  if (fields['name'] !== undefined) headers.push(headerOf(NAME_HEADER, textArgument('name', fields['name'])))
  const {
    attempts = defaults.attempts,
    backoff = defaults.backoff,
    timeoutMs = defaults.timeoutMs,
    priority = defaults.priority ?? 0,
  } = attemptSettingsOf(fields)
  if (attempts !== undefined) headers.push(headerOf(ATTEMPTS_HEADER, String(attempts)))
  if (backoff !== undefined) headers.push(headerOf(BACKOFF_HEADER, formatBackoff(backoff)))
  if (timeoutMs !== undefined) headers.push(headerOf(TIMEOUT_HEADER, String(timeoutMs)))
  const features: JobFeature[] = (attempts ?? backoff) === undefined ? [] : ['retries']
  if (priority > 0) {
    headers.push(headerOf(PRIORITY_HEADER, String(priority)))
    features.push('priority')
  }
  const timing = jobTimingOf(env.clock, fields, separatesIds)
  if (timing === undefined) {
    return { key: key === undefined ? null : Buffer.from(key), value, headers, scheduleId: undefined, features }
  }
  if (timing.repeat !== undefined) features.push('repeat')
  if (timing.deduplication !== undefined) features.push('deduplication')
  if (timing.deduplication !== undefined && timing.deduplication.ttlMs === undefined) features.push('uniqueId')
  const { repeat } = timing
  // Only the header gets the normalized pattern. A default id hashes the original, so that it is the same in every
  // release.
  const sent = repeat?.pattern === undefined ? undefined : sentPatternOf(repeat.pattern, false)
  if (sent?.problem !== undefined) throw new TypeError(sent.problem)
  headers.push(...timingHeaders(sent ? { ...timing, repeat: { ...repeat, pattern: sent.pattern } } : timing))
  if (key !== undefined) headers.push(headerOf(TARGET_KEY_HEADER, key))
  if (isImmediate(timing)) features.push('immediate')
  const { jobId = defaultScheduleId(env, timing, value, { name: fields['name'], key }) } = timing
  const prefix = separatesIds && timing.repeat === undefined ? JOB_ID_PREFIX : ''
  let stored = cancellationOf(jobId, timing.dueMs === undefined ? '' : prefix)
  if (timing.hasUniqueJobId === true) {
    features.push('uniqueId')
    headers.push(headerOf(UNIQUE_JOB_ID_HEADER, cancellationOf(jobId, prefix).scheduleId!))
    if (timing.dueMs === undefined) stored = cancellationOf(jobId, immediatePrefixOf(env))
  }
  if (defaults.group !== undefined && features.includes('uniqueId'))
    headers.push(headerOf(UNIQUE_GROUP_HEADER, defaults.group))
  return { key: stored.key, value, headers, scheduleId: stored.scheduleId, features }
}

const randomIdOf = (env: ClientEnv): string => Buffer.from(env.random.bytes(RANDOM_ID_BYTES)).toString('hex')
const immediatePrefixOf = (env: ClientEnv): string => `deduplicated:${randomIdOf(env)}:`

function defaultScheduleId(
  env: ClientEnv,
  { repeat, deduplication, dueMs }: JobTiming,
  value: Uint8Array | null,
  { name, key }: Record<'name' | 'key', unknown>,
): string {
  if (repeat !== undefined) {
    // Serialized data changes with its schema's id, and the program would then add a second scheduler.
    if (value === null && name === undefined)
      throw new TypeError('with a serializer, a repeating job needs a name or a jobId')
    // A program adds the same repeating job at every start. As in BullMQ, a named one stays the same when its data
    // changes.
    const described = JSON.stringify([repeat.everyMs, repeat.pattern, repeat.tz, name, key])
    return createHash('sha256')
      .update(described)
      .update(name === undefined ? value! : '')
      .digest('hex')
      .slice(0, 2 * RANDOM_ID_BYTES)
  }
  return deduplication === undefined || dueMs !== undefined
    ? randomIdOf(env)
    : immediatePrefixOf(env) + deduplication.id
}

/** The key that a delayed job with this id has in the schedule topic. Throws TypeError. */
export const scheduleKeyOfJob = (id: unknown, separatesIds = false): Uint8Array =>
  Buffer.from((separatesIds ? JOB_ID_PREFIX : '') + textArgument("the job's id", id))

/** The record that ends a deduplication window. Throws TypeError. */
export function deduplicationEndOf(deduplicationId: unknown): JobRecord {
  const id = deduplicationIdArgument(deduplicationId)
  return { ...cancellationOf(id), headers: [headerOf(DEDUPLICATION_ID_HEADER, id)], features: ['releasesId'] }
}

/** The tombstone that cancels a scheduled job. Throws TypeError. */
export function cancellationOf(jobId: unknown, prefix = ''): JobRecord {
  const scheduleId = prefix + textArgument('jobId', jobId)
  const key = Buffer.from(scheduleId)
  if (key.length > SCHEDULE_ID_BYTES_MAX)
    refuseArgument('jobId', jobId, `at most ${SCHEDULE_ID_BYTES_MAX - prefix.length} bytes long`)
  return { key, value: null, headers: [], scheduleId, features: [] }
}

/** Before a job's cancellation, a record with its key and these headers ends the job's deduplication window. */
export const RELEASE_HEADERS: readonly RecordHeader[] = [headerOf(DEDUPLICATION_RELEASE_HEADER, 'true')]

export function textHeadersOf(headers: readonly RecordHeader[]): Record<string, string> {
  if (headers.length === 0) return {}
  return Object.fromEntries(headers.map(({ key, value }) => [utf8TextOf(key), value === null ? '' : utf8TextOf(value)]))
}

export const jobIdOfRecord = (record: JobPlace & Pick<JobRecord, 'headers'>): string =>
  jobIdOf(record, textHeadersOf(record.headers))

/** False if the job's id is its partition and offset. */
export const hasOwnId = ({ headers }: Pick<JobRecord, 'headers'>): boolean =>
  SCHEDULE_ID_HEADER in textHeadersOf(headers)

const RECORD = Symbol('record')
/** Only the handlers that read the key pay for its hash. All jobs share this getter, which keeps them fast objects. */
const IDEMPOTENCY_KEY = {
  enumerable: true,
  configurable: true,
  get(this: { readonly [RECORD]: ShareConsumerRecord }): string {
    return idempotencyKeyOf(this[RECORD].partition, this[RECORD])
  },
}

export function jobOfRecord<Data>(record: ShareConsumerRecord, data: Data, signal: AbortSignal): Job<Data> {
  const headers = textHeadersOf(record.headers)
  const job: Omit<Job<Data>, 'idempotencyKey' | 'progress' | 'updateProgress'> = {
    id: jobIdOf(record, headers),
    name: headers[NAME_HEADER],
    repeatJobKey: REPEAT_COUNT_HEADER in headers ? headers[SCHEDULE_ID_HEADER] : undefined,
    data,
    queueName: record.topic,
    key: record.key === null ? undefined : utf8TextOf(record.key),
    headers,
    priority: Number(headers[PRIORITY_HEADER]) || 0,
    attemptsMade: record.deliveryCount - 1,
    timestamp: record.timestampMs,
    partition: record.partition,
    offset: record.offset,
    signal,
  }
  // Programs log and compare their jobs.
  Object.defineProperty(job, 'raw', { value: { key: record.key, headers: record.headers } })
  Object.defineProperty(job, RECORD, { value: record })
  return Object.defineProperty(job, 'idempotencyKey', IDEMPOTENCY_KEY) as Job<Data>
}

/** The record of a job from `jobOfRecord`. */
export const recordOfJob = (job: Job): ShareConsumerRecord => (job as Job & { [RECORD]: ShareConsumerRecord })[RECORD]

/** Throws UnrecoverableError. */
export function jobTimeoutMsOf({ headers }: Job): number | undefined {
  const text = headers[TIMEOUT_HEADER]
  if (text === undefined) return undefined
  const problem = retryHeaderProblem(TIMEOUT_HEADER, text)
  if (problem !== undefined) throw new UnrecoverableError(`header ${problem}`)
  return Number(text)
}

function addOptionsOf(options: unknown): Record<string, unknown> {
  try {
    return optionsArgument('the options of add', options, OPTIONS)
  } catch (error) {
    throw new TypeError(`${messageOfError(error)} (${ADD_USAGE})`)
  }
}
