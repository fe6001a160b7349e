// The records that schedule and cancel a delivery, for the command line, the HTTP API and `chronik/queue`.

import { sentPatternOf } from '#foundation/base/features/cron-days.ts'
import { JOB_ID_PREFIX } from '#foundation/base/features/job-ids.ts'
import {
  DEDUPLICATION_ID_HEADER,
  DEDUPLICATION_TTL_HEADER,
  DELIVER_AT_HEADER,
  REPEAT_HEADERS,
  type RepeatRule,
  SCHEDULE_ID_BYTES_MAX,
  SCHEDULE_ID_HEADER,
  TARGET_KEY_HEADER,
} from '#foundation/base/features/schedule-terms.ts'
import { DEDUPLICATION_TTL_MS_MAX } from '#foundation/base/features/unique-job-terms.ts'
import type { Random } from '#foundation/env/env.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { ClientError, isRequestFailure } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import type { Producer } from '../producer/producer.ts'
import type { ProducerRecord } from '../producer/record-partitioner.ts'
import { listSchedules } from './schedules.ts'

const LOOKUP_MS_MAX = 1_000
const TARGET_KEY = Buffer.from(TARGET_KEY_HEADER)
const SCHEDULE_ID = Buffer.from(SCHEDULE_ID_HEADER)
const JOB_ID_START = Buffer.from(JOB_ID_PREFIX)

export interface SchedulePlace {
  /** The schedule topic. */
  readonly topic: string
  readonly id: Uint8Array
}

/** At least one field is set. */
export interface ScheduleTiming {
  readonly dueMs?: number | undefined
  readonly repeat?: RepeatRule | undefined
  /** The leader drops the schedule if an earlier one with this `id` still holds it, as it does for `ttlMs`. */
  readonly deduplication?: { readonly id: string | Uint8Array; readonly ttlMs?: number } | undefined
}

export function timingHeaders({ dueMs, repeat, deduplication }: ScheduleTiming): { key: Buffer; value: Buffer }[] {
  const values: (readonly [string, string | number | boolean | Uint8Array | undefined])[] = [
    [DELIVER_AT_HEADER, dueMs],
    ...Object.entries(repeat ?? {}).map(
      ([field, value]) => [REPEAT_HEADERS[field as keyof RepeatRule], value] as const,
    ),
    [DEDUPLICATION_ID_HEADER, deduplication?.id],
    [DEDUPLICATION_TTL_HEADER, deduplication?.ttlMs],
  ]
  return values.flatMap(([name, value]) =>
    value === undefined || value === false
      ? []
      : { key: Buffer.from(name), value: Buffer.from(typeof value === 'object' ? value : String(value)) },
  )
}

export function randomScheduleId(random: Pick<Random, 'bytes'>): Uint8Array {
  return Buffer.from(Buffer.from(random.bytes(16)).toString('hex'))
}

/** The schedule that delivers `record`. Throws ClientError `invalid`. */
export function scheduleRecordOf(
  place: SchedulePlace,
  timing: ScheduleTiming,
  { key, value, headers = [] }: Pick<ProducerRecord, 'key' | 'value' | 'headers'>,
): ProducerRecord {
  if (value === null) throw new ClientError('invalid', 'a record without a value cannot be scheduled')
  const { pattern } = timing.repeat ?? {}
  const meant = pattern === undefined ? undefined : sentPatternOf(pattern, true).pattern
  if (meant !== pattern) {
    const advice = `write "${meant}" to let the other field decide, or * for both to run daily`
    throw new ClientError(
      'invalid',
      `"${pattern}" would run daily, because its day or its weekday matches every date; ${advice}`,
    )
  }
  const times = timingHeaders(timing)
  const reserved = [DELIVER_AT_HEADER, TARGET_KEY_HEADER, ...times.map((time) => time.key.toString())].find((name) =>
    headers.some((header) => Buffer.from(name).equals(header.key)),
  )
  if (reserved !== undefined) throw new ClientError('invalid', `the record already has the header ${reserved}`)
  const added = [...times, ...(key === null ? [] : [{ key: Buffer.from(TARGET_KEY_HEADER), value: key }])]
  return { ...cancellationRecordOf(place), value, headers: [...headers, ...added] }
}

/** Whether a topic that checks ids takes such a record itself. Only a schedule topic can be configured for a longer TTL. */
export const isImmediate = ({ dueMs, repeat, deduplication }: ScheduleTiming): boolean =>
  (dueMs ?? repeat) === undefined && (deduplication?.ttlMs ?? 0) <= DEDUPLICATION_TTL_MS_MAX

/** Turns an immediate schedule into the record that `topic` takes itself. Workers of every release read the id's header. */
export function directRecordOf(
  topic: string,
  jobId: string | Uint8Array,
  { value, headers = [] }: Pick<ProducerRecord, 'value' | 'headers'>,
) {
  const targetKey = headers.find(({ key }) => key.length === TARGET_KEY.length && TARGET_KEY.equals(key))
  const id = typeof jobId === 'string' ? Buffer.from(JOB_ID_PREFIX + jobId) : Buffer.concat([JOB_ID_START, jobId])
  const kept = headers.filter((header) => header !== targetKey)
  kept.push({ key: SCHEDULE_ID, value: id })
  return { topic, key: targetKey?.value ?? null, value, headers: kept, mayBeDuplicate: true }
}

/** With `was-due`, the record may have been delivered. `unknown`: it is not known whether it was pending. */
export type CancelResult = 'cancelled' | 'was-due' | 'not-pending' | 'unknown'

/** Throws ClientError, KafkaError, RequestError, ProduceError. */
export async function cancelSchedule(
  cluster: Cluster,
  producer: Pick<Producer, 'send'>,
  place: SchedulePlace,
): Promise<CancelResult> {
  const tombstone = cancellationRecordOf(place)
  const resultOf = await prepareCancellation(cluster, place)
  // Cancel even an id that is not listed, because an open transaction may be holding it back.
  await producer.send(tombstone)
  return resultOf()
}

/** Call it before a cancellation is sent. The function that it returns gives the result once that is acknowledged. */
export async function prepareCancellation(
  cluster: Cluster,
  place: SchedulePlace,
  lookupMsMax = LOOKUP_MS_MAX,
): Promise<() => CancelResult> {
  // The list only improves the result. It needs Read, and every partition loaded, whereas the cancellation needs
  // neither.
  const listed = listSchedules(cluster, place.topic, { id: place.id }).catch((error: unknown) => {
    if (isRequestFailure(error)) return undefined
    throw error
  })
  const found = await raceTimeout(cluster.env.timers, listed, lookupMsMax)
  return () => {
    if (found === undefined) return 'unknown'
    const [pending] = found.schedules
    if (pending === undefined)
      return found.partitions.some((partition) => partition.heldBackFrom !== null) ? 'unknown' : 'not-pending'
    // A schedule is `held-back` while a newer record with its id waits for a transaction to end.
    const isEarly = ['waiting', 'held-back'].includes(pending.state) && pending.dueMs > cluster.env.clock.nowMs()
    return isEarly ? 'cancelled' : 'was-due'
  }
}

function cancellationRecordOf({ topic, id }: SchedulePlace): ProducerRecord {
  if (id.length === 0 || id.length > SCHEDULE_ID_BYTES_MAX) {
    throw new ClientError('invalid', `the id of a schedule must have 1 to ${SCHEDULE_ID_BYTES_MAX} bytes`)
  }
  return { topic, key: id, value: null }
}
