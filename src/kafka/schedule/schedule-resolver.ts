// Decides what the leader stores for the repeating and deduplicated schedules of one produced batch. The leader writes
// each decision into the record, so that replicas, backups and cluster links need neither a clock nor a cron library to
// agree.
//
// For a repeating schedule, the resolver computes the first occurrence. A schedule with a deduplication id opens a
// deduplication window, or is replaced by a placeholder if one is open. An open end is stored as a time in the far
// future that is unique for the id.

import {
  BATCH_PATTERNS_MAX,
  DEDUPLICATION_BY_KEY_HEADER,
  DEDUPLICATION_ID_BYTES_MAX,
  DEDUPLICATION_ID_HEADER,
  DEDUPLICATION_RELEASE_HEADER,
  DEDUPLICATION_TTL_HEADER,
  DEDUPLICATION_UNTIL_HEADER,
  DEDUPLICATION_WINDOW_HEADER,
  DELIVER_AT_HEADER,
  REPEAT_COUNT_HEADER,
  REPEAT_HEADERS,
  type RepeatRule,
  SCHEDULE_DELAY_MAX_CONFIG,
  SCHEDULE_ID_BYTES_MAX,
} from '#foundation/base/features/schedule-terms.ts'
import {
  ID_OF_DELAYED_JOB,
  type IdHolder,
  type IdKind,
  type IdName,
  idNameOf,
  isJobUnfinished,
  type QueueIdVerdicts,
  UNIQUE_GROUP_BYTES_MAX,
  UNIQUE_GROUP_HEADER,
  UNIQUE_JOB_ID_HEADER,
  UNIQUE_WINDOWS_HEADER,
} from '#foundation/base/features/unique-job-terms.ts'
import { RECEIPT_HEADER_NAME, REDELIVERY_HEADER_NAME } from '#foundation/records/delivery-receipt.ts'
import type { CronTimes } from './cron-times.ts'
import { DROPPED_DUPLICATE, deduplicationKeyOf, deduplicationTombstoneOf } from './deduplication.ts'
import { lastCopyKeyOf } from './last-copy.ts'
import { formatOpenWindows, isOpenEnded, jobIdKeyOf, openEndAfter, openWindowsOf } from './open-windows.ts'
import type { ScheduleReplica } from './ports.ts'
import { releaseRecordOf } from './released-ids.ts'
import { firstOccurrence, occurrenceHeaders, repeatRuleOf } from './repeat-rule.ts'
import { InvalidScheduleError, ScheduleHeaders } from './schedule-headers.ts'
import type { ScheduleIndex } from './schedule-index.ts'
import type { ScheduleRecord } from './schedule-record.ts'
import type { OwnedDeduplication, DeduplicationOwners } from './deduplication-owners.ts'
import { digestOfId } from './schedule-ref.ts'

export interface ResolverRules {
  readonly replica: Pick<ScheduleReplica, 'topic' | 'index' | 'config'>
  readonly partitionCount: number
  readonly nowMs: number
  readonly cron: CronTimes
  readonly index: Pick<ScheduleIndex, 'get' | 'newestOf' | 'isTentative' | 'repeats'>
  readonly windows: Pick<ScheduleIndex, 'newestOf'>
  readonly owners: Pick<DeduplicationOwners, 'get'>
  /**
   * The latest open end among the deduplication windows that producers have ended. The resolver raises it, and opens
   * windows with later ends.
   */
  readonly ended: { untilMs: number }
  /** The holders of the batch's open-ended windows, from a check that began after its arrival. */
  readonly holders?: ReadonlyMap<string, IdHolder> | undefined
  /** Which of the batch's ids a job in the target holds. Undefined if the target checks no ids. */
  readonly queueIds?: QueueIdVerdicts | undefined
}

type ProducedSchedule = ScheduleRecord & { readonly timestampMs: number }

/** The pending schedule that a record would replace. */
interface Pending {
  readonly dueMs: number
  /** Its transaction may abort. */
  readonly isTentative: boolean
  readonly repeats: boolean
  readonly window: OwnedDeduplication | undefined
}

const OF_UNIQUE_JOBS: readonly string[] = [UNIQUE_JOB_ID_HEADER, UNIQUE_GROUP_HEADER, UNIQUE_WINDOWS_HEADER]
export const DEDUPLICATION_HEADERS = [
  DEDUPLICATION_ID_HEADER,
  DEDUPLICATION_TTL_HEADER,
  DEDUPLICATION_UNTIL_HEADER,
  DEDUPLICATION_BY_KEY_HEADER,
  DEDUPLICATION_RELEASE_HEADER,
  DEDUPLICATION_WINDOW_HEADER,
  ...OF_UNIQUE_JOBS,
]
const KNOWN: readonly string[] = [...Object.values(REPEAT_HEADERS), REPEAT_COUNT_HEADER, ...DEDUPLICATION_HEADERS]
/** Three thousand years. The end of a longer deduplication window might not be a valid time. */
const TTL_MS_MAX = 1e14
/**
 * A record that was read from a log and is produced again may have these. The receipt gives the position of a delivered
 * copy.
 */
export const WITHOUT_LEADER_HEADERS = {
  [REPEAT_COUNT_HEADER]: undefined,
  [DEDUPLICATION_UNTIL_HEADER]: undefined,
  [DEDUPLICATION_WINDOW_HEADER]: undefined,
  [UNIQUE_WINDOWS_HEADER]: undefined,
  [RECEIPT_HEADER_NAME]: undefined,
}
/** Each deduplication window that a batch opens and ends moves the open ends a millisecond ahead of the clock. */
const ENDS_AHEAD_MS_MAX = 60_000

const isRuleHeader = (name: string): boolean => /^chronik-(repeat|dedup)/.test(name) || OF_UNIQUE_JOBS.includes(name)

/** Whether the leader stores another record than the one that was sent with these headers. */
export const isRewritten = (headers: ScheduleHeaders): boolean =>
  headers.has(RECEIPT_HEADER_NAME) || headers.names.some(isRuleHeader)

const latin1Of = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1')

export class ScheduleResolver {
  readonly counts = { duplicates: 0, newWindows: 0, endedRules: 0 }
  /** Whether a decision has used the in-memory indexes, which must then cover the whole log. */
  hasUsedIndex = false
  /** Whether a decision needs the progress of a job that has not been checked, or is not known. */
  isUndecided = false
  readonly #rules: ResolverRules
  readonly #isTransactional: boolean
  /** The end of each deduplication window that this batch has touched, by its digest. 0 if the batch has ended it. */
  readonly #windowEnds = new Map<string, number>()
  /** The schedules of this batch that have opened a deduplication window without an end, by its digest. */
  readonly #openers = new Map<string, ScheduleRecord>()
  /** The batch's records so far. They move to `#newest`, by their key, only when a decision needs them. */
  readonly #stored: ScheduleRecord[] = []
  readonly #newest = new Map<string, ScheduleRecord>()
  readonly #patterns = new Set<string>()
  /** The ids of queued jobs that this batch has released. */
  readonly #releasedIds = new Set<IdName>()

  constructor(rules: ResolverRules, isTransactional: boolean) {
    this.#rules = rules
    this.#isTransactional = isTransactional
  }

  get hasPatterns(): boolean {
    return this.#patterns.size > 0
  }

  /** Call it for each record that is to be stored, in order. */
  onStored(record: ScheduleRecord): void {
    this.#stored.push(record)
  }

  /** Returns `record` itself if it is to be stored as it is. It must have a key. Throws InvalidScheduleError. */
  resolve(record: ProducedSchedule, headers: ScheduleHeaders): ScheduleRecord {
    if (!isRewritten(headers)) return record
    for (const name of headers.names.filter(isRuleHeader)) this.#checkName(name)
    if (headers.has(REDELIVERY_HEADER_NAME)) return this.#redelivered(record, headers)
    const rule = repeatRuleOf(headers, this.#rules.replica.config[SCHEDULE_DELAY_MAX_CONFIG])
    if (rule !== undefined) return this.#repeating(record, headers, rule)
    if (headers.flag(DEDUPLICATION_RELEASE_HEADER)) return this.#released(record)
    if (headers.flag(DEDUPLICATION_BY_KEY_HEADER) && this.#yieldsToPending(record)) return this.#dropped()
    if ([DEDUPLICATION_ID_HEADER, DEDUPLICATION_TTL_HEADER, UNIQUE_JOB_ID_HEADER].some((name) => headers.has(name)))
      return this.#deduplicated(record, headers)
    return { ...record, headers: headers.with(WITHOUT_LEADER_HEADERS) }
  }

  #checkName(name: string): void {
    if (!KNOWN.includes(name)) {
      const known = KNOWN.filter((header) => !(header in WITHOUT_LEADER_HEADERS)).join(', ')
      throw new InvalidScheduleError(`header ${JSON.stringify(name.slice(0, 64))} is none of ${known}`)
    }
  }

  /**
   * For a schedule that a restore or a failover writes again because its copy was lost. It keeps its due time and its
   * count, and is not dropped as a duplicate. It takes its unique ids again, unless a later job has them.
   */
  #redelivered(record: ScheduleRecord, headers: ScheduleHeaders): ScheduleRecord {
    const mayOpen = this.#rules.partitionCount === 1 && !this.#isTransactional
    const opened = (mayOpen && record.value !== null ? openWindowsOf(headers) : [])
      .filter(({ key, untilMs }) => [undefined, 0, untilMs].includes(this.#deduplicationEndOf(key)))
      .map(({ key }) => this.#open(key, undefined))
    const dropped = [...DEDUPLICATION_HEADERS, RECEIPT_HEADER_NAME].map((name) => [name, undefined])
    const unique = opened.length > 0 && {
      [UNIQUE_WINDOWS_HEADER]: formatOpenWindows(opened),
      [UNIQUE_GROUP_HEADER]: this.#groupOf(headers),
    }
    return this.#asOpener({ ...record, headers: headers.with({ ...Object.fromEntries(dropped), ...unique }) }, opened)
  }

  #newestInBatch(key: Uint8Array): ScheduleRecord | undefined {
    for (const stored of this.#stored.splice(0)) this.#newest.set(latin1Of(stored.key!), stored)
    return this.#newest.get(latin1Of(key))
  }

  #pendingOf(key: Uint8Array): Pending | undefined {
    const { index, owners } = this.#rules
    this.hasUsedIndex = true
    const inBatch = this.#newestInBatch(key)
    if (inBatch === undefined) {
      const digest = digestOfId(key)
      const newest = index.newestOf(digest)
      if (newest === undefined) return undefined
      const [isTentative, repeats] = [index.isTentative(digest), index.repeats(digest)]
      return { dueMs: newest.dueMs, isTentative, repeats, window: owners.get(newest.offset) }
    }
    if (inBatch.value === null) return undefined
    const headers = new ScheduleHeaders(inBatch.headers)
    const [id, untilMs] = [headers.bytes(DEDUPLICATION_ID_HEADER), headers.time(DEDUPLICATION_UNTIL_HEADER)]
    const window = id === undefined || untilMs === undefined ? undefined : { key: deduplicationKeyOf(id), untilMs }
    return {
      dueMs: headers.time(DELIVER_AT_HEADER)!,
      isTentative: false,
      repeats: headers.has(REPEAT_COUNT_HEADER),
      window,
    }
  }

  /** The key's schedule, unless it is due, and so may have run, or is in a transaction, which may abort. */
  #certainlyWaiting(key: Uint8Array): Pending | undefined {
    this.#refuseInTransaction()
    const pending = this.#pendingOf(key)
    return pending?.isTentative === false && pending.dueMs > this.#rules.nowMs ? pending : undefined
  }

  /** Deduplication by key drops the new record, instead of letting it replace a schedule that is not due yet. */
  #yieldsToPending({ key, value }: ScheduleRecord): boolean {
    if (value !== null) return this.#certainlyWaiting(key!) !== undefined
    throw new InvalidScheduleError(
      `a null value cancels a schedule, so it must not have ${DEDUPLICATION_BY_KEY_HEADER}`,
    )
  }

  /**
   * A release record precedes a cancellation, and ends the deduplication window that the cancelled schedule has opened.
   */
  #released({ key, value }: ScheduleRecord): ScheduleRecord {
    if (value !== null) throw new InvalidScheduleError(`header ${DEDUPLICATION_RELEASE_HEADER} needs a null value`)
    const window = this.#certainlyWaiting(key!)?.window
    return window !== undefined && this.#deduplicationEndOf(window.key) === window.untilMs
      ? this.#endWindow(window.key)
      : DROPPED_DUPLICATE
  }

  #deduplicationEndOf(key: Uint8Array): number | undefined {
    const digest = digestOfId(key)
    return this.#windowEnds.get(digest.join()) ?? this.#rules.windows.newestOf(digest)?.dueMs
  }

  #endWindow(key: Uint8Array): ScheduleRecord {
    const { ended } = this.#rules
    ended.untilMs = Math.max(ended.untilMs, this.#deduplicationEndOf(key) ?? 0)
    this.#windowEnds.set(digestOfId(key).join(), 0)
    return deduplicationTombstoneOf(key)
  }

  #dropped(): ScheduleRecord {
    this.counts.duplicates++
    return DROPPED_DUPLICATE
  }

  #refuseInTransaction(): void {
    if (!this.#isTransactional) return
    throw new InvalidScheduleError("a transaction can't deduplicate, because its abort would lose the duplicates too")
  }

  #repeating(record: ProducedSchedule, headers: ScheduleHeaders, rule: RepeatRule): ScheduleRecord {
    const { cron, windows, nowMs } = this.#rules
    if (record.value === null) throw new InvalidScheduleError('a null value cancels a schedule, so it must not repeat')
    if (DEDUPLICATION_HEADERS.some((name) => name !== DEDUPLICATION_BY_KEY_HEADER && headers.has(name))) {
      throw new InvalidScheduleError("a repeating schedule can't be deduplicated; its id already makes it unique")
    }
    const startMs = Math.max(nowMs, rule.startMs ?? 0)
    if (
      rule.pattern !== undefined &&
      this.#patterns.add(`${startMs} ${rule.tz} ${rule.pattern}`).size > BATCH_PATTERNS_MAX
    ) {
      throw new InvalidScheduleError(
        `the batch has more than ${BATCH_PATTERNS_MAX} different cron patterns; send smaller batches`,
      )
    }
    const pendingMs = this.#pendingOf(record.key!)?.dueMs
    const givenMs = headers.time(DELIVER_AT_HEADER)
    const first = firstOccurrence(cron, rule, { nowMs, sentMs: record.timestampMs, pendingMs, givenMs })
    // A rule that has no occurrence left still replaces the earlier one.
    if (first === undefined) {
      this.counts.endedRules++
      return { key: record.key, value: null, headers: [] }
    }
    if (headers.flag(DEDUPLICATION_BY_KEY_HEADER) && this.#certainlyWaiting(record.key!)?.dueMs === first.dueMs)
      return this.#dropped()
    // Such a rule skips an occurrence while its last copy is unread. That copy's position is stored like a
    // deduplication window.
    if (rule.skipIfWaiting === true && windows.newestOf(digestOfId(lastCopyKeyOf(record.key!))) === undefined)
      this.counts.newWindows++
    return { ...record, headers: occurrenceHeaders(headers, first) }
  }

  #deduplicated(record: ScheduleRecord, headers: ScheduleHeaders): ScheduleRecord {
    const { replica, nowMs } = this.#rules
    const jobId = headers.has(UNIQUE_JOB_ID_HEADER)
      ? this.#idIn(headers, UNIQUE_JOB_ID_HEADER, SCHEDULE_ID_BYTES_MAX)
      : undefined
    const id =
      headers.has(DEDUPLICATION_ID_HEADER) || headers.has(DEDUPLICATION_TTL_HEADER)
        ? this.#idIn(headers, DEDUPLICATION_ID_HEADER, DEDUPLICATION_ID_BYTES_MAX)
        : undefined
    const key = id && deduplicationKeyOf(id)
    const ttlMs = headers.integer(DEDUPLICATION_TTL_HEADER, 1, replica.config[SCHEDULE_DELAY_MAX_CONFIG])
    if (record.value === null) {
      if (ttlMs === undefined && jobId === undefined) return this.#releaseInQueue(id!) ?? this.#endWindow(key!)
      throw new InvalidScheduleError('a null value ends a window, so it must not have a TTL or a job id')
    }
    const groupId = this.#groupOf(headers)
    const jobKey = jobId && jobIdKeyOf(jobId)
    if ((jobKey && this.#isTaken(jobKey)) || (key && this.#isTaken(key))) return this.#dropped()
    if (this.#isTakenInQueue('job', jobId) || this.#isTakenInQueue('deduplication', id)) return this.#dropped()
    // A delayed job that has not taken its id as unique must not silently drop this job, so refuse it.
    if (jobId !== undefined && this.#certainlyWaiting(jobId)?.repeats === false)
      throw new InvalidScheduleError(ID_OF_DELAYED_JOB)
    const [ofJobId, window] = [jobKey ? [this.#open(jobKey, undefined)] : [], key && this.#open(key, ttlMs)]
    const stored = headers.with({
      ...WITHOUT_LEADER_HEADERS,
      [DELIVER_AT_HEADER]: headers.time(DELIVER_AT_HEADER) ?? nowMs,
      [DEDUPLICATION_UNTIL_HEADER]: window?.untilMs,
      [UNIQUE_JOB_ID_HEADER]: undefined,
      [UNIQUE_WINDOWS_HEADER]: formatOpenWindows(ofJobId),
      [UNIQUE_GROUP_HEADER]: groupId,
    })
    return this.#asOpener({ ...record, headers: stored }, window ? [...ofJobId, window] : ofJobId)
  }

  #isTakenInQueue(kind: IdKind, id: Uint8Array | undefined): boolean {
    const { queueIds } = this.#rules
    if (id === undefined || queueIds === undefined) return false
    const name = idNameOf(kind, latin1Of(id))
    const verdict = queueIds.verdictOf(name)
    this.isUndecided ||= verdict === 'undecided'
    return verdict === 'taken' && !this.#releasedIds.has(name)
  }

  /** Undefined unless a job in the target holds the deduplication id. */
  #releaseInQueue(id: Uint8Array): ScheduleRecord | undefined {
    if (!this.#isTakenInQueue('deduplication', id)) return undefined
    const name = idNameOf('deduplication', latin1Of(id))
    this.#releasedIds.add(name)
    this.counts.newWindows++
    return releaseRecordOf(this.#rules.queueIds!.holderOf(name)!, this.#rules.nowMs)
  }

  #isTaken(key: Uint8Array): boolean {
    const { holders, nowMs } = this.#rules
    const untilMs = this.#deduplicationEndOf(key) ?? 0
    if (!isOpenEnded(untilMs)) return nowMs < untilMs
    const digest = digestOfId(key).join()
    // A schedule that this batch has cancelled or replaced holds no id.
    const opener = this.#openers.get(digest)
    if (opener !== undefined) return this.#newestInBatch(opener.key!) === opener
    const holder = holders?.get(digest)
    // Another job has taken the id since the check began, so it was unfinished during this request.
    if (holders !== undefined && holder?.untilMs !== untilMs) return true
    if (holder?.progress === undefined) return (this.isUndecided = true)
    return isJobUnfinished(holder.progress) && !this.#isCancelled(holder)
  }

  /**
   * Whether this batch has cancelled or replaced the job in time. That is undecided if a copy may have been sent since
   * the check.
   */
  #isCancelled({ key, uncopiedAt }: IdHolder): boolean {
    if (uncopiedAt === undefined || this.#newestInBatch(key!) === undefined) return false
    const { index, nowMs } = this.#rules
    const digest = digestOfId(key!)
    const newest = index.newestOf(digest)
    if (newest?.offset === uncopiedAt && (newest.dueMs > nowMs || index.get(digest)?.isInFlight !== true)) return true
    this.isUndecided = true
    return false
  }

  /** Without a TTL, the deduplication window stays open until its job has finished. */
  #open(key: Uint8Array, ttlMs: number | undefined): OwnedDeduplication {
    const { windows, ended, nowMs } = this.#rules
    const digest = digestOfId(key)
    const stored = windows.newestOf(digest)
    // An end from a clock that was ahead must not put off the cleanup of other ids.
    const endedMs = ended.untilMs < openEndAfter(undefined, nowMs + ENDS_AHEAD_MS_MAX) ? ended.untilMs : 0
    const previousMs = Math.max(this.#deduplicationEndOf(key) || (stored?.dueMs ?? 0), endedMs)
    const untilMs = ttlMs === undefined ? openEndAfter(previousMs, nowMs) : nowMs + Math.min(ttlMs, TTL_MS_MAX)
    this.#windowEnds.set(digest.join(), untilMs)
    if (stored === undefined) this.counts.newWindows++
    return { key, untilMs }
  }

  #asOpener(record: ScheduleRecord, windows: readonly OwnedDeduplication[]): ScheduleRecord {
    for (const { key, untilMs } of windows) if (isOpenEnded(untilMs)) this.#openers.set(digestOfId(key).join(), record)
    return record
  }

  #groupOf(headers: ScheduleHeaders): string | undefined {
    if ((headers.bytes(UNIQUE_GROUP_HEADER)?.length ?? 0) <= UNIQUE_GROUP_BYTES_MAX)
      return headers.text(UNIQUE_GROUP_HEADER)
    throw new InvalidScheduleError(`header ${UNIQUE_GROUP_HEADER} may have at most ${UNIQUE_GROUP_BYTES_MAX} bytes`)
  }

  #idIn(headers: ScheduleHeaders, name: string, bytesMax: number): Uint8Array {
    const { replica, partitionCount } = this.#rules
    const id = headers.bytes(name)
    if (id === undefined || id.length === 0 || id.length > bytesMax)
      throw new InvalidScheduleError(`header ${name} must have 1 to ${bytesMax} bytes`)
    this.#refuseInTransaction()
    if (partitionCount === 1) return id
    throw new InvalidScheduleError(
      `deduplication needs a schedule topic with one partition, but ${replica.topic} has ${partitionCount}`,
    )
  }
}
