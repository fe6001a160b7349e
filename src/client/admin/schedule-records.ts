// The records that schedule and cancel a delivery, for the command line and the HTTP API.

import { DELIVER_AT_HEADER, SCHEDULE_ID_BYTES_MAX, TARGET_KEY_HEADER } from '../../base/schedule-terms.ts'
import type { Random } from '../../env/env.ts'
import { raceTimeout } from '../../env/retry.ts'
import { ClientError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import type { Producer } from '../producer/producer.ts'
import type { ProducerRecord } from '../producer/record-partitioner.ts'
import { isRequestFailure } from '../share/share-session.ts'
import { listSchedules } from './schedules.ts'

const LOOKUP_MS_MAX = 1_000

export interface SchedulePlace {
  /** The schedule topic. */
  readonly topic: string
  readonly id: Uint8Array
}

export function randomScheduleId(random: Pick<Random, 'bytes'>): Uint8Array {
  return Buffer.from(Buffer.from(random.bytes(16)).toString('hex'))
}

/** The schedule that delivers `record` at `dueMs`. Throws ClientError `invalid`. */
export function scheduleRecordOf(
  place: SchedulePlace,
  dueMs: number,
  { key, value, headers = [] }: Pick<ProducerRecord, 'key' | 'value' | 'headers'>,
): ProducerRecord {
  if (value === null) throw new ClientError('invalid', 'a record without a value cannot be scheduled')
  const reserved = [DELIVER_AT_HEADER, TARGET_KEY_HEADER].find((name) =>
    headers.some((one) => Buffer.from(name).equals(one.key)),
  )
  if (reserved !== undefined) throw new ClientError('invalid', `the record already has the header ${reserved}`)
  const added = [
    { key: Buffer.from(DELIVER_AT_HEADER), value: Buffer.from(String(dueMs)) },
    ...(key === null ? [] : [{ key: Buffer.from(TARGET_KEY_HEADER), value: key }]),
  ]
  return { ...cancellationRecordOf(place), value, headers: [...headers, ...added] }
}

/** With `was-due`, the record may have been delivered. `unknown`: it is not known whether it was pending. */
export type CancelResult = 'cancelled' | 'was-due' | 'not-pending' | 'unknown'

/** Throws ClientError, KafkaError, RequestError, ProduceError. */
export async function cancelSchedule(
  cluster: Cluster,
  producer: Producer,
  place: SchedulePlace,
): Promise<CancelResult> {
  const tombstone = cancellationRecordOf(place)
  // The list only improves the result. It needs Read, and every partition loaded, whereas the cancellation needs neither.
  const listed = listSchedules(cluster, place.topic, { id: place.id }).catch((error: unknown) => {
    if (isRequestFailure(error)) return undefined
    throw error
  })
  const found = await raceTimeout(cluster.env.timers, listed, LOOKUP_MS_MAX)
  // Cancel even an id that is not listed, because an open transaction may be holding it back.
  await producer.send(tombstone)
  if (found === undefined) return 'unknown'
  const [pending] = found.schedules
  if (pending === undefined)
    return found.partitions.some((one) => one.heldBackFrom !== null) ? 'unknown' : 'not-pending'
  const isEarly = ['waiting', 'held-back'].includes(pending.state) && pending.dueMs > cluster.env.clock.nowMs()
  return isEarly ? 'cancelled' : 'was-due'
}

function cancellationRecordOf({ topic, id }: SchedulePlace): ProducerRecord {
  if (id.length === 0 || id.length > SCHEDULE_ID_BYTES_MAX) {
    throw new ClientError('invalid', `the id of a schedule must have 1 to ${SCHEDULE_ID_BYTES_MAX} bytes`)
  }
  return { topic, key: id, value: null }
}
