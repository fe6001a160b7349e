// How a job is stored: the record that `Queue.add` writes, and the job that a worker makes of a record.

import { types } from 'node:util'
import { objectArgument, refuseArgument } from '../base/arguments.ts'
import { messageOfError } from '../base/error-text.ts'
import {
  DELIVER_AT_HEADER,
  parseDeliverAt,
  SCHEDULE_ID_BYTES_MAX,
  SCHEDULE_ID_HEADER,
  TARGET_KEY_HEADER,
} from '../base/schedule-terms.ts'
import type { ClientEnv } from '../client/client-env.ts'
import type { ShareConsumerRecord } from '../client/share/share-consumer.ts'
import type { RecordHeader } from '../records/record-cursor.ts'
import { utf8TextOf } from './job-data.ts'
import { optionsArgument, textArgument } from './options.ts'
import type { Job } from './types.ts'

export interface JobRecord {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: readonly RecordHeader[]
  /** Set if the record belongs in the schedule topic. */
  readonly scheduleId: string | undefined
}

export const ADD_USAGE = 'the call is add(data, options); jobs have no name'
const OPTIONS = ['key', 'headers', 'delay', 'at', 'jobId']
const RESERVED_HEADER_PREFIX = 'chronik-'
const RANDOM_ID_BYTES = 16

const headerOf = (name: string, value: string): RecordHeader => ({ key: Buffer.from(name), value: Buffer.from(value) })

/** The id of a job that was not scheduled. */
export const jobIdAt = (at: { readonly partition: number; readonly offset: number }): string =>
  `${at.partition}:${at.offset}`

/** Checks the options of `add`. Throws TypeError. */
export function jobRecordOf(env: ClientEnv, value: Uint8Array, options: unknown): JobRecord {
  const fields = addOptionsOf(options)
  const key = fields['key'] === undefined ? undefined : textArgument('key', fields['key'], { mayBeEmpty: true })
  const headers = Object.entries(objectArgument('headers', fields['headers'])).map(([name, text]) => {
    if (textArgument("a header's name", name).startsWith(RESERVED_HEADER_PREFIX)) {
      throw new TypeError(`header ${name}: names that begin with ${RESERVED_HEADER_PREFIX} are reserved`)
    }
    return headerOf(name, textArgument(`header ${name}`, text, { mayBeEmpty: true }))
  })
  const dueMs = dueMsOf(env, fields)
  if (dueMs === undefined) {
    return { key: key === undefined ? null : Buffer.from(key), value, headers, scheduleId: undefined }
  }
  headers.push(headerOf(DELIVER_AT_HEADER, String(dueMs)))
  if (key !== undefined) headers.push(headerOf(TARGET_KEY_HEADER, key))
  const { jobId = Buffer.from(env.random.bytes(RANDOM_ID_BYTES)).toString('hex') } = fields
  return { ...cancellationOf(jobId), value, headers }
}

/** The tombstone that cancels a scheduled job. Throws TypeError. */
export function cancellationOf(jobId: unknown): JobRecord {
  const scheduleId = textArgument('jobId', jobId)
  const key = Buffer.from(scheduleId)
  if (key.length > SCHEDULE_ID_BYTES_MAX) refuseArgument('jobId', jobId, `at most ${SCHEDULE_ID_BYTES_MAX} bytes long`)
  return { key, value: null, headers: [], scheduleId }
}

export function jobOfRecord<Data>(record: ShareConsumerRecord, data: Data, signal: AbortSignal): Job<Data> {
  const headers = Object.fromEntries(
    record.headers.map(({ key, value }) => [utf8TextOf(key), value === null ? '' : utf8TextOf(value)]),
  )
  return {
    id: headers[SCHEDULE_ID_HEADER] ?? jobIdAt(record),
    data,
    queueName: record.topic,
    key: record.key === null ? undefined : utf8TextOf(record.key),
    headers,
    attemptsMade: record.deliveryCount - 1,
    timestamp: record.timestampMs,
    partition: record.partition,
    offset: record.offset,
    signal,
  }
}

function addOptionsOf(options: unknown): Record<string, unknown> {
  try {
    return optionsArgument('the options of add', options, OPTIONS)
  } catch (error) {
    throw new TypeError(`${messageOfError(error)} (${ADD_USAGE})`)
  }
}

/** Undefined for a job that is not scheduled. */
function dueMsOf({ clock }: ClientEnv, { delay, at, jobId }: Record<string, unknown>): number | undefined {
  if (at !== undefined) {
    if (delay !== undefined) throw new TypeError('give delay or at, not both')
    const time = types.isDate(at) ? at.getTime() : at
    if (typeof time !== 'string' && !Number.isFinite(time)) {
      refuseArgument('at', at, 'a valid Date, epoch milliseconds, or RFC 3339 with an offset')
    }
    return checkedDueMs('at', typeof time === 'number' ? Math.ceil(time) : String(time))
  }
  if (delay === undefined) {
    if (jobId === undefined) return undefined
    throw new TypeError(
      'jobId needs delay or at: it replaces or cancels a scheduled job, and does not deduplicate jobs. ' +
        'To run a scheduled job now, add it again with delay: 0',
    )
  }
  if (typeof delay !== 'number' || !Number.isFinite(delay) || delay < 0) {
    refuseArgument('delay', delay, 'a number of milliseconds, 0 or more')
  }
  return delay === 0 && jobId === undefined ? undefined : checkedDueMs('delay', Math.ceil(clock.nowMs() + delay))
}

function checkedDueMs(option: string, time: number | string): number {
  const parsed = parseDeliverAt(String(time))
  if (!parsed.ok) throw new TypeError(`${option}: ${parsed.message}`)
  return parsed.timeMs
}
