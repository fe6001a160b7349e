// Checks a producer's batch before it enters a schedule topic, so that a schedule which could never be delivered is refused at once.

import {
  DELIVER_AT_HEADER,
  SCHEDULE_DELAY_MAX_CONFIG,
  SCHEDULE_ID_BYTES_MAX,
  SCHEDULE_TARGET_CONFIG,
  TARGET_KEY_HEADER,
} from '../base/schedule-terms.ts'
import { partitionOfKey } from '../records/partitioner.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import { BATCH_HEADER_BYTES, isTransactionalAt, recordCountAt } from '../records/batch-header.ts'
import { BatchBuilder } from '../records/build.ts'
import { STORED_UNCOMPRESSED_BYTES_MAX } from '../records/codecs.ts'
import { isReceiptHeader, isRedeliveryHeader } from '../records/delivery-receipt.ts'
import { digestKey, KEY_DIGEST_WORDS } from '../records/key-digest.ts'
import { type LogRecord, recordsOf, TooManyPartsError } from '../records/read.ts'
import { RECORD_ERRORS_MAX, type RecordError } from '../records/validate.ts'
import type { ScheduleReplica, TargetTopic } from './ports.ts'
import type { ScheduleIndex } from './schedule-index.ts'
import {
  batchBytesMaxOf,
  bytesInBatch,
  COPY_BYTES_MAX,
  copyOfSchedule,
  dueTimeOf,
  targetKeyOf,
} from './schedule-record.ts'

export interface ScheduleRefusal {
  readonly error: ErrorCode
  readonly message: string
  readonly recordErrors: readonly RecordError[]
}

export interface ScheduleRules {
  readonly replica: Pick<ScheduleReplica, 'topic' | 'index' | 'config'>
  readonly partitionCount: number
  readonly target: TargetTopic | undefined
  readonly nowMs: number
  readonly isPending: (id: Uint8Array) => boolean
}

type RecordProblem = Omit<ScheduleRefusal, 'recordErrors'>

/** The most records and headers in one batch. Each replica walks a batch without yielding to the event loop. */
const BATCH_PARTS_MAX = 100_000
/** An upper bound on what a batch and a copy add to the parts of a schedule, and on the length prefixes of one header. */
const OVERHEAD_BYTES_MAX = { copy: 1024, header: 10 }

const recordsIn = (batch: Uint8Array, bytesMax = STORED_UNCOMPRESSED_BYTES_MAX): Iterable<LogRecord> =>
  recordsOf(batch, 0, bytesMax, BATCH_PARTS_MAX)
const invalid = (message: string): RecordProblem => ({ error: ErrorCode.INVALID_RECORD, message })

/** `batch` must be a valid record batch. Returns the number of its schedules, which excludes cancellations, or a refusal. */
export function checkSchedules(batch: Uint8Array, rules: ScheduleRules): number | ScheduleRefusal {
  const recordErrors: RecordError[] = []
  let first: RecordProblem | undefined
  let [index, schedules] = [0, 0]
  try {
    for (const record of recordsIn(batch)) {
      const problem =
        idProblem(record, rules) ?? (record.value === null ? cancelProblem : scheduleProblem)(record, rules)
      first ??= problem
      if (problem !== undefined && recordErrors.push({ index, message: problem.message }) >= RECORD_ERRORS_MAX) break
      if (record.value !== null) schedules++
      index++
    }
  } catch (error) {
    if (!(error instanceof TooManyPartsError)) throw error
    return { ...invalid(`the batch has more than ${BATCH_PARTS_MAX} records and headers`), recordErrors: [] }
  }
  if (first === undefined) return schedules
  // On MESSAGE_TOO_LARGE, Java's producer would split a batch of several records by its own batch.size, and may never get it smaller.
  const error = recordCountAt(batch, 0) === 1 ? first.error : ErrorCode.INVALID_RECORD
  return { error, message: first.message, recordErrors }
}

function idProblem({ key }: LogRecord, { replica, partitionCount }: ScheduleRules): RecordProblem | undefined {
  if (key === null) return invalid("a schedule needs a key, which is the schedule's id")
  if (key.length > SCHEDULE_ID_BYTES_MAX) {
    return invalid(`the key has ${key.length} bytes, but a schedule's id may have at most ${SCHEDULE_ID_BYTES_MAX}`)
  }
  const partition = partitionCount > 1 ? partitionOfKey(key, partitionCount) : 0
  if (partition === replica.index) return undefined
  return invalid(
    `this key belongs in partition ${partition}, not ${replica.index}; use the partitioner of Java's producer ` +
      '(in librdkafka: partitioner=murmur2_random)',
  )
}

function cancelProblem(record: LogRecord): RecordProblem | undefined {
  if (record.headers.some(isReceiptHeader)) return invalid('only the broker may set the header chronik-delivered')
  if (dueTimeOf(record) === undefined) return undefined
  return invalid(`a null value cancels a schedule: give the record a value, or remove its ${DELIVER_AT_HEADER} header`)
}

function scheduleProblem(
  record: LogRecord,
  { replica, target, nowMs, isPending }: ScheduleRules,
): RecordProblem | undefined {
  if (record.headers.some(isRedeliveryHeader) && isPending(record.key!)) return invalid('its id has been used again')
  const due = dueTimeOf(record)
  if (due === undefined) return invalid(`a schedule needs the header ${DELIVER_AT_HEADER}, with its due time`)
  if (!due.ok) return invalid(`header ${DELIVER_AT_HEADER}: ${due.message}`)
  const delayMsMax = replica.config[SCHEDULE_DELAY_MAX_CONFIG]
  if (due.timeMs - nowMs > delayMsMax) {
    const limit = `${SCHEDULE_DELAY_MAX_CONFIG} (${delayMsMax})`
    return invalid(`header ${DELIVER_AT_HEADER}: the time is ${due.timeMs - nowMs} ms ahead, which exceeds ${limit}`)
  }
  const name = replica.config[SCHEDULE_TARGET_CONFIG]
  if (target?.config['cleanup.policy'].includes('compact') === true && targetKeyOf(record) === null) {
    return invalid(`topic ${name} is compacted, so a schedule needs the header ${TARGET_KEY_HEADER}`)
  }
  const bytesMax = target === undefined ? COPY_BYTES_MAX : batchBytesMaxOf(target.config)
  if (copyBytesAtMost(record) <= bytesMax) return undefined
  // The offset is not known yet, so leave room for the longest.
  const source = { topic: replica.topic, partition: replica.index, offset: Number.MAX_SAFE_INTEGER, dueMs: due.timeMs }
  const bytes = BATCH_HEADER_BYTES + bytesInBatch(copyOfSchedule(record, source, nowMs))
  if (bytes <= bytesMax) return undefined
  const limit =
    bytesMax === COPY_BYTES_MAX ? 'the limit of a copy' : `max.message.bytes or segment.bytes of topic ${name}`
  const message = `the schedule's copy would have ${bytes} bytes uncompressed, which exceeds ${limit} (${bytesMax})`
  return { error: ErrorCode.MESSAGE_TOO_LARGE, message }
}

/** Much cheaper than building the copy. */
function copyBytesAtMost({ key, value, headers }: LogRecord): number {
  let bytes = OVERHEAD_BYTES_MAX.copy + key!.length + value!.length
  for (const header of headers) bytes += OVERHEAD_BYTES_MAX.header + header.key.length + (header.value?.length ?? 0)
  return bytes
}

/** How many more ids would be pending after this checked batch. A cancellation in a transaction frees nothing, because it may abort. */
export function growthBy(batch: Uint8Array, index: Pick<ScheduleIndex, 'isLive'>): { added: number; net: number } {
  const digest = new Int32Array(KEY_DIGEST_WORDS)
  const isTransactional = isTransactionalAt(batch, 0)
  const liveAfter = new Map<string, boolean>()
  const growth = { added: 0, net: 0 }
  for (const { key, value } of recordsIn(batch)) {
    if (value === null && isTransactional) continue
    digestKey(key!, digest)
    const id = digest.join()
    const known = liveAfter.get(id)
    const wasLive = known ?? index.isLive(digest)
    if (value !== null && !wasLive) growth.added++
    growth.net += Number(value !== null) - Number(wasLive)
    liveAfter.set(id, value !== null)
  }
  return growth
}

/**
 * The batch as its target would get it, for the target's schema id validation. The batch has not been validated yet, and
 * may decompress to `bytesMax`. Throws as `recordsOf`.
 */
export function asTargetBatch(batch: Uint8Array, bytesMax: number): Uint8Array | undefined {
  const builder = new BatchBuilder()
  const source = { topic: '', partition: 0, offset: 0, dueMs: 0 }
  for (const record of recordsIn(batch, bytesMax)) {
    builder.append(
      record.value === null ? { key: null, value: null, timestampMs: 0 } : copyOfSchedule(record, source, 0),
    )
  }
  return builder.count === 0 ? undefined : builder.build()
}
