// Tells whether a batch with known producer sequences is a true retry, in a schedule topic (law R12.10 in
// docs/laws.md). That topic holds records for later delivery, and its leader rewrites some, so the bytes can't be
// compared. It adds the first due time to a repeat rule, and the end of the deduplication window to a deduplication id.
// It replaces a duplicate with a tombstone. It also changes the headers of a redelivery, which is a record that a
// restore or a failover writes again.
//
// A rewritten record has a digest of what was sent, which settles the question (`sent-digest.ts`). A record stored below
// feature level 27 has none. It matches if a leader could have derived it from the sent record at the stored time.

import {
  BATCH_PATTERNS_MAX,
  DEDUPLICATION_BY_KEY_HEADER,
  DEDUPLICATION_ID_HEADER,
  DEDUPLICATION_RELEASE_HEADER,
  DELIVER_AT_HEADER,
  REPEAT_HEADERS,
  SENT_DIGEST_HEADER,
} from '#foundation/base/features/schedule-terms.ts'
import {
  UNIQUE_GROUP_HEADER,
  UNIQUE_JOB_ID_HEADER,
  UNIQUE_WINDOWS_HEADER,
} from '#foundation/base/features/unique-job-terms.ts'
import { STORED_UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { REDELIVERY_HEADER_NAME } from '#foundation/records/delivery-receipt.ts'
import { recordsOf, TooManyPartsError } from '#foundation/records/read.ts'
import type { CronTimes } from './cron-times.ts'
import { DROPPED_DUPLICATE, isDeduplicationKey, deduplicationKeyOf } from './deduplication.ts'
import { jobIdKeyOf, parseOpenWindows } from './open-windows.ts'
import { mayHaveEnded, mayMoveStart, repeatRuleOf } from './repeat-rule.ts'
import { BATCH_PARTS_MAX } from './schedule-check.ts'
import { InvalidScheduleError, ScheduleHeaders } from './schedule-headers.ts'
import type { ScheduleRecord } from './schedule-record.ts'
import { DEDUPLICATION_HEADERS, isRewritten, WITHOUT_LEADER_HEADERS } from './schedule-resolver.ts'
import { digestOfRecord } from './sent-digest.ts'

const without = (names: readonly string[]): Record<string, undefined> =>
  Object.fromEntries(names.map((name) => [name, undefined]))

/** The headers that a leader adds, removes or formats again. */
const WITHOUT_DERIVED = {
  ...WITHOUT_LEADER_HEADERS,
  ...without([DELIVER_AT_HEADER, REPEAT_HEADERS.startMs, UNIQUE_JOB_ID_HEADER, UNIQUE_GROUP_HEADER]),
}
const WITHOUT_DERIVED_OF_REDELIVERY = { ...WITHOUT_LEADER_HEADERS, ...without(DEDUPLICATION_HEADERS) }

const isSameBytes = (a: Uint8Array | null | undefined, b: Uint8Array | null | undefined): boolean =>
  a && b ? Buffer.compare(a, b) === 0 : a === b

export class RewrittenBatch {
  readonly #sent: readonly ScheduleRecord[]
  readonly #cron: CronTimes
  readonly #patterns = new Set<string>()

  private constructor(sent: readonly ScheduleRecord[], cron: CronTimes) {
    this.#sent = sent
    this.#cron = cron
  }

  /** Undefined if a leader stores the batch as it was sent. Throws BadBatchError. */
  static of(batch: Uint8Array, cron: CronTimes): RewrittenBatch | undefined {
    try {
      const sent = [...recordsOf(batch, 0, STORED_UNCOMPRESSED_BYTES_MAX, BATCH_PARTS_MAX)]
      const hasRewrites = sent.some(({ headers }) => isRewritten(new ScheduleHeaders(headers)))
      return hasRewrites ? new RewrittenBatch(sent, cron) : undefined
    } catch (error) {
      // A leader refuses such a batch, so it has rewritten none.
      if (error instanceof TooManyPartsError) return undefined
      throw error
    }
  }

  /** Whether `stored` is what a leader made of the record at `index`. `storedMs` is its timestamp. */
  isStoredAs(index: number, stored: ScheduleRecord, storedMs: number): boolean {
    const sent = this.#sent[index]!
    const sentHeaders = new ScheduleHeaders(sent.headers)
    if (!isRewritten(sentHeaders)) return digestOfRecord(sent) === digestOfRecord(stored)
    const digest = new ScheduleHeaders(stored.headers).text(SENT_DIGEST_HEADER)
    // A leader that writes no digests keeps one that the producer has sent.
    if (digest !== undefined && digest !== sentHeaders.text(SENT_DIGEST_HEADER)) return digest === digestOfRecord(sent)
    try {
      return this.#mayBeSubstitute(sent, stored, storedMs) ?? mayBeResolved(sent, stored, storedMs)
    } catch (error) {
      // No leader has accepted a malformed record.
      if (error instanceof InvalidScheduleError) return false
      throw error
    }
  }

  /**
   * Whether `stored` may be a tombstone that a leader has put in the place of `sent`. Undefined if no such tombstone is
   * in question.
   */
  #mayBeSubstitute(sent: ScheduleRecord, stored: ScheduleRecord, storedMs: number): boolean | undefined {
    const headers = new ScheduleHeaders(sent.headers)
    if (stored.value !== null || headers.has(REDELIVERY_HEADER_NAME)) return undefined
    const id = headers.bytes(DEDUPLICATION_ID_HEADER)
    if (sent.value === null) {
      // A release asks the leader to end the deduplication window that its key has opened, and is stored as a window's
      // tombstone.
      if (headers.flag(DEDUPLICATION_RELEASE_HEADER)) return isDeduplicationKey(stored.key)
      return id && isSameBytes(stored.key, deduplicationKeyOf(id))
    }
    if (isSameBytes(stored.key, DROPPED_DUPLICATE.key))
      return id !== undefined || headers.has(UNIQUE_JOB_ID_HEADER) || headers.flag(DEDUPLICATION_BY_KEY_HEADER)
    const rule = repeatRuleOf(headers)
    if (rule === undefined || headers.has(DELIVER_AT_HEADER) || !isSameBytes(stored.key, sent.key)) return false
    // A leader refuses a batch with more patterns, because each takes long to evaluate.
    if (rule.pattern !== undefined)
      this.#patterns.add(`${Math.max(storedMs, rule.startMs ?? 0)} ${rule.tz} ${rule.pattern}`)
    return this.#patterns.size <= BATCH_PATTERNS_MAX && mayHaveEnded(this.#cron, rule, storedMs)
  }
}

/** Whether `stored` is `sent` with the headers that a leader derives. Throws InvalidScheduleError. */
function mayBeResolved(sentRecord: ScheduleRecord, storedRecord: ScheduleRecord, storedMs: number): boolean {
  const [sent, stored] = [new ScheduleHeaders(sentRecord.headers), new ScheduleHeaders(storedRecord.headers)]
  const isRedelivery = sent.has(REDELIVERY_HEADER_NAME)
  const derived = isRedelivery ? WITHOUT_DERIVED_OF_REDELIVERY : WITHOUT_DERIVED
  const keptOfSent = digestOfRecord({ ...sentRecord, headers: sent.with(derived) })
  if (keptOfSent !== digestOfRecord({ ...storedRecord, headers: stored.with(derived) })) return false
  return isRedelivery || (hasSameUniqueJob(sent, stored) && hasSameTimes(sent, stored, storedMs))
}

/**
 * A unique job is a record that the leader drops while an unfinished one has the same job id. The leader stores that id
 * as the key of a deduplication window.
 */
function hasSameUniqueJob(sent: ScheduleHeaders, stored: ScheduleHeaders): boolean {
  const jobId = sent.bytes(UNIQUE_JOB_ID_HEADER)
  const [window] = parseOpenWindows(stored.text(UNIQUE_WINDOWS_HEADER) ?? '')
  return (
    isSameBytes(jobId && jobIdKeyOf(jobId), window?.key) &&
    sent.text(UNIQUE_GROUP_HEADER) === stored.text(UNIQUE_GROUP_HEADER)
  )
}

function hasSameTimes(sent: ScheduleHeaders, stored: ScheduleHeaders, storedMs: number): boolean {
  const [sentDueMs, dueMs] = [sent.time(DELIVER_AT_HEADER), stored.time(DELIVER_AT_HEADER)]
  const rule = repeatRuleOf(sent)
  const startMs = stored.time(REPEAT_HEADERS.startMs)
  if (sentDueMs !== undefined) return sentDueMs === dueMs && rule?.startMs === startMs
  // Without a due time, a deduplicated schedule is due at once, and a cancellation has none.
  if (rule === undefined) return startMs === undefined && (dueMs ?? storedMs) === storedMs
  return rule.startMs === startMs || (startMs === dueMs && mayMoveStart(rule, storedMs))
}
