// The wire and storage formats of a share group's rate and concurrency limits.

import { decodeVersioned, defineVersionedRecord, encodeVersioned } from '#foundation/protocol/message.ts'
import { array, bool, type DecodedValue, field, int32, int64, struct } from '#foundation/protocol/schema.ts'

/** A `max` of 0 means no limit. */
const rate = struct([field('max', int32), field('durationMs', int64)])
export const NO_RATE_LIMIT = { max: 0, durationMs: 0 }

const REPORT_FIELDS = [
  field('partition', int32),
  // These three order the reports of a partition. `gate` grows when its leader loads the share partition again.
  field('leaderEpoch', int32),
  field('gate', int64),
  field('sequence', int64),
  /** How many permits the gate has used in all. */
  field('used', int64),
  /** The locked records. 0 without a concurrency limit. */
  field('running', int32),
  /** The `limiter` of the workers that the permits are for. */
  field('limiter', rate),
] as const

/** A report, which also returns the gate's unused permits, and may ask for new ones. */
export const permitRequestSchema = struct([
  ...REPORT_FIELDS,
  /** The locks that the gate found when it began. */
  field('inherited', int32),
  field('wanted', int32),
  // The topic's limits and the group's lock duration, as the leader knows them. A concurrency of 0 means no limit.
  field('concurrency', int32),
  field('rate', rate),
  field('lockMs', int32),
])

export const permitGrantSchema = struct([
  field('permits', int32),
  /** Without permits: when to ask again, unless the gate is woken earlier. */
  field('retryInMs', int32),
  /** The partitions whose leaders must report now. */
  field('wake', array(int32)),
])

// All times are on the coordinator's wall clock.
const holder = struct([
  ...REPORT_FIELDS,
  /** Granted for the latest report. Each counts as a running and a just started job until the next report. */
  field('permits', int32),
  field('reportedAtMs', int64),
  /** 0 unless the partition waits for permits. */
  field('waitingSinceMs', int64),
  /** How often the ledger has asked the partition to report since its latest report. */
  field('probes', int32),
  field('probedAtMs', int64),
])

const rateWindow = struct([
  /** Whether it belongs to the topic's limit. Otherwise it belongs to the workers' limiters with this duration. */
  field('isOfTopic', bool),
  field('durationMs', int64),
  /** When a worker with such a limiter last got permits or waited for them. */
  field('neededAtMs', int64),
  /** Ascending. No delivery is later than its entry's time. */
  field('deliveries', array(struct([field('atMs', int64), field('count', int32)]))),
])

const LEDGER_FIELDS = [
  field('holders', array(holder)),
  field('windows', array(rateWindow)),
  /** Jobs that may still run, although their locks ended with their leader. */
  field('orphans', array(struct([field('untilMs', int64), field('count', int32)]))),
] as const

const ledgerFormat = defineVersionedRecord({
  name: 'LimitLedger',
  versions: [0, 0],
  flexibleSince: 0,
  fields: LEDGER_FIELDS,
})

export type PermitRequest = DecodedValue<typeof permitRequestSchema>
export type PermitGrant = DecodedValue<typeof permitGrantSchema>
export type PermitHolder = DecodedValue<typeof holder>
export type RateWindow = DecodedValue<typeof rateWindow>
export type StoredLedger = DecodedValue<ReturnType<typeof struct<typeof LEDGER_FIELDS>>>

export const EMPTY_LEDGER: StoredLedger = { holders: [], windows: [], orphans: [] }

export const encodeLedger = (ledger: StoredLedger): Uint8Array => encodeVersioned(ledgerFormat, 0, ledger)

/** Throws ProtocolError. */
export const decodeLedger = (bytes: Uint8Array): StoredLedger => decodeVersioned(ledgerFormat, bytes).value
