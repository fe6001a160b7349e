// Checks a producer's batch before it enters a schedule topic, so that an undeliverable record is refused at once. A
// record with a null value cancels a schedule.
//
// The leader *resolves* some records, which means that it stores its decision in their place. For a rule, that is the
// first occurrence. For a deduplication id, it is the end of the deduplication window, or a placeholder if this record
// is a duplicate.

import { PRIORITY_HEADER, priorityProblem, retryHeaderProblem } from '#foundation/base/features/queue-terms.ts'
import {
  DEDUPLICATION_ID_HEADER,
  DELIVER_AT_HEADER,
  REPEAT_HEADERS,
  SCHEDULE_DELAY_MAX_CONFIG,
  SCHEDULE_ID_BYTES_MAX,
  SCHEDULE_TARGET_CONFIG,
  TARGET_KEY_HEADER,
} from '#foundation/base/features/schedule-terms.ts'
import { ID_OF_DELAYED_JOB, UNIQUE_JOB_ID_HEADER } from '#foundation/base/features/unique-job-terms.ts'
import { partitionOfKey } from '#foundation/records/partitioner.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import {
  baseSequenceAt,
  BATCH_HEADER_BYTES,
  codecIdAt,
  isTransactionalAt,
  producerEpochAt,
  producerIdAt,
  recordCountAt,
} from '#foundation/records/batch-header.ts'
import { BatchBuilder, buildBatch } from '#foundation/records/build.ts'
import { codecOf, STORED_UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { isReceiptHeader, REDELIVERY_HEADER_NAME } from '#foundation/records/delivery-receipt.ts'
import { digestKey, KEY_DIGEST_WORDS } from '#foundation/records/key-digest.ts'
import { type LogRecord, recordsOf, recordsWithoutHeaders, TooManyPartsError } from '#foundation/records/read.ts'
import { RECORD_ERRORS_MAX, type RecordError } from '#foundation/records/validate.ts'
import type { TargetTopic } from './ports.ts'
import { InvalidScheduleError, ScheduleHeaders } from './schedule-headers.ts'
import type { ScheduleIndex } from './schedule-index.ts'
import {
  batchBytesMaxOf,
  bytesInBatch,
  COPY_BYTES_MAX,
  copyOfSchedule,
  dueTimeOf,
  hasFurtherHeaders,
  type ScheduleRecord,
  targetKeyOf,
} from './schedule-record.ts'
import { type ResolverRules, ScheduleResolver } from './schedule-resolver.ts'
import { withSentDigest } from './sent-digest.ts'
import { digestOfId } from './schedule-ref.ts'

export interface ScheduleRefusal {
  readonly error: ErrorCode
  readonly message: string
  readonly recordErrors: readonly RecordError[]
}

export interface ScheduleRules extends ResolverRules {
  readonly target: TargetTopic | undefined
}

export interface CheckedSchedules {
  /** What to append: the producer's own batch, unless a record had to be resolved. */
  readonly batch: Uint8Array
  /** Without cancellations and duplicates. */
  readonly schedules: number
  readonly duplicates: number
  readonly newWindows: number
  /** The rules that have no occurrence left, and are stored as cancellations. */
  readonly endedRules: number
  /** The result is valid only if the leader has loaded its whole log into its indexes. */
  readonly hasUsedIndex: boolean
  /**
   * The batch must be retried: an earlier job has one of its unique ids, and it is not known whether that job has
   * finished.
   */
  readonly isUndecided: boolean
}

/** Refuses a redelivery: a schedule that a restore or a failover writes again because its copy was lost. */
const REUSED_ID = 'its id has been used again'

/** Whether the refusal is valid only once the leader has loaded its whole log into the index of pending schedules. */
export const restsOnIndex = ({ message, recordErrors }: ScheduleRefusal): boolean =>
  [{ message }, ...recordErrors].some((error) => error.message === REUSED_ID || error.message === ID_OF_DELAYED_JOB)

type RecordProblem = Omit<ScheduleRefusal, 'recordErrors'>

/** The most records and headers in one batch. Each replica walks a batch without yielding to the event loop. */
export const BATCH_PARTS_MAX = 100_000
/**
 * An upper bound on what a batch and a copy add to the parts of a schedule, and on the length prefixes of one header.
 */
const OVERHEAD_BYTES_MAX = { copy: 1024, header: 10 }
/** An upper bound on what a batch and the leader's headers add to a later occurrence. */
const OCCURRENCE_BYTES_MAX = 256

const recordsIn = (batch: Uint8Array, bytesMax = STORED_UNCOMPRESSED_BYTES_MAX): Iterable<LogRecord> =>
  recordsOf(batch, 0, bytesMax, BATCH_PARTS_MAX)
/** The leader stores a duplicate as a tombstone, and the release of a queued job's id with a value. */
const isSchedule = (sent: ScheduleRecord, stored: ScheduleRecord): boolean =>
  sent.value !== null && stored.value !== null
const invalid = (message: string): RecordProblem => ({ error: ErrorCode.INVALID_RECORD, message })

/** `batch` must be a valid record batch. */
export function checkSchedules(batch: Uint8Array, rules: ScheduleRules): CheckedSchedules | ScheduleRefusal {
  const resolver = new ScheduleResolver(rules, isTransactionalAt(batch, 0))
  const resolved = new Map<number, ScheduleRecord>()
  const recordErrors: RecordError[] = []
  let first: RecordProblem | undefined
  let [index, schedules] = [0, 0]
  try {
    for (const record of recordsIn(batch)) {
      const checked = idProblem(record, rules) ?? checkRecord(record, rules, resolver)
      if ('error' in checked) {
        first ??= checked
        if (recordErrors.push({ index, message: checked.message }) >= RECORD_ERRORS_MAX) break
        // A pattern that matches nothing takes the longest to evaluate.
        if (resolver.hasPatterns) break
      } else {
        // A resolved record keeps a hash of what was sent, by which any leader recognizes the producer's retry.
        if (checked !== record) resolved.set(index, withSentDigest(checked, record))
        if (isSchedule(record, checked)) schedules++
        resolver.onStored(checked)
      }
      index++
    }
  } catch (error) {
    if (!(error instanceof TooManyPartsError)) throw error
    return { ...invalid(`the batch has more than ${BATCH_PARTS_MAX} records and headers`), recordErrors: [] }
  }
  if (first === undefined) {
    const { counts, hasUsedIndex, isUndecided } = resolver
    return { batch: withRecords(batch, resolved, rules.nowMs), schedules, ...counts, hasUsedIndex, isUndecided }
  }
  // On MESSAGE_TOO_LARGE, Java's producer would split a batch of several records by its own batch.size, and may never
  // get it smaller.
  const error = recordCountAt(batch, 0) === 1 ? first.error : ErrorCode.INVALID_RECORD
  return { error, message: first.message, recordErrors }
}

/**
 * Replaces records by their index. The batch keeps its producer and sequences, and takes the time of the leader's
 * decisions.
 */
function withRecords(
  batch: Uint8Array,
  replaced: ReadonlyMap<number, ScheduleRecord>,
  timestampMs: number,
): Uint8Array {
  if (replaced.size === 0) return batch
  const records = Array.from(recordsIn(batch), (record, index) => ({ ...(replaced.get(index) ?? record), timestampMs }))
  return buildBatch(records, {
    codec: codecOf(codecIdAt(batch, 0))!,
    transactional: isTransactionalAt(batch, 0),
    producer: {
      producerId: producerIdAt(batch, 0),
      producerEpoch: producerEpochAt(batch, 0),
      baseSequence: baseSequenceAt(batch, 0),
    },
  })
}

/** Returns the record to store. */
function checkRecord(
  record: LogRecord,
  rules: ScheduleRules,
  resolver: ScheduleResolver,
): ScheduleRecord | RecordProblem {
  const headers = hasFurtherHeaders(record) ? new ScheduleHeaders(record.headers) : undefined
  const problem =
    record.value === null
      ? cancelProblem(record)
      : (delayProblem(record, rules) ??
        (headers && (headersProblem(record, headers, rules) ?? orderProblem(record, headers, rules))))
  if (problem !== undefined) return problem
  try {
    const stored = headers === undefined ? record : resolver.resolve(record, headers)
    return isSchedule(record, stored) ? (copyProblem(stored, rules) ?? stored) : stored
  } catch (error) {
    if (error instanceof InvalidScheduleError) return invalid(error.message)
    throw error
  }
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
  // A receipt is the header in which the leader's own tombstone gives the position of the delivered copy.
  if (record.headers.some(isReceiptHeader)) return invalid('only the broker may set the header chronik-delivered')
  if (dueTimeOf(record) === undefined) return undefined
  return invalid(`a null value cancels a schedule: give the record a value, or remove its ${DELIVER_AT_HEADER} header`)
}

function delayProblem(record: LogRecord, { replica, nowMs }: ScheduleRules): RecordProblem | undefined {
  const due = dueTimeOf(record)
  if (due?.ok === false) return invalid(`header ${DELIVER_AT_HEADER}: ${due.message}`)
  const delayMsMax = replica.config[SCHEDULE_DELAY_MAX_CONFIG]
  if (due === undefined || due.timeMs - nowMs <= delayMsMax) return undefined
  const limit = `${SCHEDULE_DELAY_MAX_CONFIG} (${delayMsMax})`
  return invalid(`header ${DELIVER_AT_HEADER}: the time is ${due.timeMs - nowMs} ms ahead, which exceeds ${limit}`)
}

function headersProblem(
  record: LogRecord,
  headers: ScheduleHeaders,
  { replica, index, target }: ScheduleRules,
): RecordProblem | undefined {
  const replaces = headers.text(REDELIVERY_HEADER_NAME)
  if (replaces !== undefined && replaces !== String(index.newestOf(digestOfId(record.key!))?.offset ?? '')) {
    return invalid(REUSED_ID)
  }
  for (const name of headers.names) {
    const problem = retryHeaderProblem(name, headers.text(name)!)
    if (problem !== undefined) return invalid(problem)
  }
  if (replaces === undefined && target !== undefined && (headers.text(PRIORITY_HEADER) ?? '0') !== '0') {
    const problem = priorityProblem(
      target.config['chronik.queue.enable'],
      target.config['chronik.share.ordering'] === 'key',
    )
    if (problem !== undefined) return invalid(`header ${PRIORITY_HEADER} ${problem}`)
  }
  if (!headers.has(REPEAT_HEADERS.everyMs) && !headers.has(REPEAT_HEADERS.pattern)) return undefined
  const bytesMax = batchBytesMaxOf(replica.config) - OCCURRENCE_BYTES_MAX
  if (replaces !== undefined || bytesInBatch(record) <= bytesMax) return undefined
  const message = `a repeating schedule in topic ${replica.topic} may have at most ${bytesMax} bytes uncompressed`
  return { error: ErrorCode.MESSAGE_TOO_LARGE, message }
}

/** A job without a time is meant for now, but a later one that goes straight to the target could overtake its copy. */
function orderProblem(
  record: LogRecord,
  headers: ScheduleHeaders,
  { replica, target }: ScheduleRules,
): RecordProblem | undefined {
  if (target?.config['chronik.share.ordering'] !== 'key' || targetKeyOf(record) === null) return undefined
  const isUnique = headers.has(UNIQUE_JOB_ID_HEADER) || headers.has(DEDUPLICATION_ID_HEADER)
  if (!isUnique || headers.has(DELIVER_AT_HEADER)) return undefined
  return invalid(
    `topic ${replica.config[SCHEDULE_TARGET_CONFIG]} is ordered by key, and a later job could overtake one with a ` +
      'jobId or deduplication; remove that option or the key, or give the job a time, at which it takes its place',
  )
}

function copyProblem(record: ScheduleRecord, { replica, target, nowMs }: ScheduleRules): RecordProblem | undefined {
  const due = dueTimeOf(record)
  if (due?.ok !== true) return invalid(`a schedule needs the header ${DELIVER_AT_HEADER}, with its due time`)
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
function copyBytesAtMost({ key, value, headers }: ScheduleRecord): number {
  let bytes = OVERHEAD_BYTES_MAX.copy + key!.length + value!.length
  for (const header of headers) bytes += OVERHEAD_BYTES_MAX.header + header.key.length + (header.value?.length ?? 0)
  return bytes
}

/**
 * How many more ids would be pending after this checked batch. A cancellation in a transaction frees nothing, because
 * it may abort.
 */
export function growthBy(batch: Uint8Array, index: Pick<ScheduleIndex, 'isLive'>): { added: number; net: number } {
  const digest = new Int32Array(KEY_DIGEST_WORDS)
  const isTransactional = isTransactionalAt(batch, 0)
  const liveAfter = new Map<string, boolean>()
  const growth = { added: 0, net: 0 }
  // With the leader's headers, the batch may have more parts than a producer may send.
  for (const { key, value } of recordsWithoutHeaders(batch, 0)) {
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
 * The batch as its target would get it, for the target's schema id validation. The batch has not been validated yet,
 * and may decompress to `bytesMax`. Throws as `recordsOf`.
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
