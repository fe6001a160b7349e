// A group's *progress*: for each partition, how long its oldest unread record has waited, a status, and a cause if the
// cluster knows one. The group's coordinator computes it (`src/kafka/lag`). This file has the types, totals and wording
// that the command line, the HTTP API, the console and the metrics share.

/** From best to worst. `missed` means that records were deleted unread. `MEANINGS` explains the other alarms. */
export const PROGRESS_STATUSES = ['ok', 'unknown', 'behind', 'stopped', 'stuck', 'missed'] as const
export type ProgressStatus = (typeof PROGRESS_STATUSES)[number]

export interface LagCause {
  /**
   * `transaction`, `quota`, `offline`, `not-ready`, `rebalancing`, `failing`, `key-order`, `paused` or `behind`. A
   * stopped group may be `left-stuck`, `periodic`, `reset` or have `no-consumer`. An unknown status is explained by
   * `failover`, `no-commit`, `no-first-commit`, `no-advance`, `unsubscribed`, `beyond-end`, `maybe-missed`,
   * `no-response` or `memory`. Later versions may add kinds.
   */
  readonly kind: string
  /** May contain text that clients have chosen. */
  readonly message: string
  readonly memberId?: string | undefined
  readonly clientId?: string | undefined
}

export interface RetentionRisk {
  /** The shortest time until retention may delete the oldest unread record, judging by the partition's past. */
  readonly secondsLeft: number
  readonly by: 'age' | 'size'
}

/** Records that a group has jumped over although they were stored. */
export interface SkippedRecords {
  readonly records: number
  /** Some of the offsets may hold no record, or the jump may have been that of another group. */
  readonly isUpperBound: boolean
  /** A `reset` is deliberate. */
  readonly by: 'reset' | 'auto.offset.reset'
  /** The first of them. Null if they are in several partitions. */
  readonly fromOffset: number | null
}

export interface PartitionVerdict {
  readonly status: ProgressStatus
  readonly lagSeconds: number | null
  /**
   * True if the partition's leader did not see the record being produced, as after a restart or a restore, so
   * that it may be older.
   */
  readonly isLagSecondsLowerBound: boolean
  /** Unix time. Null if the coordinator has not seen the group advance. */
  readonly lastAdvancedMs: number | null
  readonly oldestUnreadOffset: number | null
  readonly missedRecords: number
  readonly skipped: SkippedRecords | null
  readonly cause: LagCause | null
  readonly retentionRisk: RetentionRisk | null
}

export interface PartitionProgress extends PartitionVerdict {
  readonly topic: string
  readonly partition: number
}

export const LAG_HISTORY = { stepMs: 30_000, points: 120 }

export interface GroupProgress {
  readonly partitions: readonly PartitionProgress[]
  /** The lag in records, one value per step of `LAG_HISTORY`. The last value is the current one. */
  readonly history: readonly { readonly topic: string; readonly lags: readonly (number | null)[] }[]
}

export type GroupVerdict = Omit<PartitionVerdict, 'lastAdvancedMs' | 'oldestUnreadOffset'>

export const UNKNOWN_VERDICT: PartitionVerdict = {
  status: 'unknown',
  lagSeconds: null,
  isLagSecondsLowerBound: false,
  lastAdvancedMs: null,
  oldestUnreadOffset: null,
  missedRecords: 0,
  skipped: null,
  cause: null,
  retentionRisk: null,
}

export const NOT_READY_CAUSE: LagCause = {
  kind: 'not-ready',
  message: 'the streams group assigns no tasks, because a topic is missing or has the wrong partition count',
}

export const severityOf = (status: ProgressStatus): number => PROGRESS_STATUSES.indexOf(status)
export const isAlarm = (status: ProgressStatus): boolean => severityOf(status) > severityOf('unknown')

const hasNoPosition = ({ cause, lagSeconds }: GroupVerdict): boolean =>
  (cause?.kind === 'no-commit' || cause?.kind === 'unsubscribed') && lagSeconds === null

/** These causes say nothing of trouble, so they must not hide another partition's cause, which alert rules may need. */
const HARMLESS_CAUSES: ReadonlySet<string> = new Set([
  'no-commit',
  'no-first-commit',
  'maybe-missed',
  'periodic',
  'no-consumer',
])
const weightOf = (cause: LagCause | null): number => (cause === null ? 0 : HARMLESS_CAUSES.has(cause.kind) ? 1 : 2)

export const hasSkippedByAccident = ({ skipped }: GroupVerdict): boolean => skipped?.by === 'auto.offset.reset'

/** Whether an operator should look at it. */
export const needsAttention = (verdict: GroupVerdict): boolean =>
  (isAlarm(verdict.status) && verdict.cause?.kind !== 'periodic') ||
  verdict.retentionRisk !== null ||
  hasSkippedByAccident(verdict)

const LONG_WAIT_SECONDS = 300

/** A long backlog or one hung job is no alarm while the group advances, but deserves a note. */
const isOkButLate = ({ status, lagSeconds }: GroupVerdict): boolean =>
  status === 'ok' && (lagSeconds ?? 0) >= LONG_WAIT_SECONDS

/** Whether there is more to say about it than its status and lag. */
export const needsExplanation = (verdict: GroupVerdict): boolean =>
  isAlarm(verdict.status) ||
  isOkButLate(verdict) ||
  verdict.retentionRisk !== null ||
  verdict.skipped !== null ||
  (verdict.cause !== null && verdict.cause.kind !== 'no-commit')

/** The worst of the partitions. Those that the group does not read count only if there are no others. */
export function summarizeProgress(partitions: readonly GroupVerdict[], groupState?: string): GroupVerdict {
  const counted = partitions.every(hasNoPosition) ? partitions : partitions.filter((row) => !hasNoPosition(row))
  let { status, cause, lagSeconds, retentionRisk } = counted[0] ?? UNKNOWN_VERDICT
  let missedRecords = 0
  let skipped: SkippedRecords | null = null
  for (const row of counted) {
    if (severityOf(row.status) > severityOf(status)) ({ status, cause } = row)
    if (row.status === status && weightOf(row.cause) > weightOf(cause)) cause = row.cause
    skipped = addSkipped(skipped, row.skipped)
    if ((row.lagSeconds ?? -1) > (lagSeconds ?? -1)) lagSeconds = row.lagSeconds
    const secondsLeft = row.retentionRisk?.secondsLeft ?? Infinity
    if (secondsLeft < (retentionRisk?.secondsLeft ?? Infinity)) retentionRisk = row.retentionRisk
    missedRecords += row.missedRecords
  }
  // A streams group whose source topics are all missing has no partition to give the cause.
  if (groupState === 'NotReady') cause ??= NOT_READY_CAUSE
  const isLagSecondsLowerBound =
    lagSeconds !== null && counted.some((row) => row.isLagSecondsLowerBound || row.lagSeconds === null)
  return { status, lagSeconds, isLagSecondsLowerBound, missedRecords, skipped, cause, retentionRisk }
}

/** An accident hides a deliberate reset. */
function addSkipped(a: SkippedRecords | null, b: SkippedRecords | null): SkippedRecords | null {
  if (a === null || b === null) return a ?? b
  if (a.by !== b.by) return a.by === 'reset' ? b : a
  return { records: a.records + b.records, isUpperBound: a.isUpperBound || b.isUpperBound, by: a.by, fromOffset: null }
}

export function withVerdicts<Row extends { readonly topic: string; readonly partition: number }>(
  rows: readonly Row[],
  progress: GroupProgress | undefined,
): (Row & PartitionVerdict)[] {
  const verdicts = new Map(progress?.partitions.map((row) => [`${row.partition} ${row.topic}`, row]))
  return rows.map((row) => ({ ...row, ...(verdicts.get(`${row.partition} ${row.topic}`) ?? UNKNOWN_VERDICT) }))
}

/**
 * The first record that may block a stuck consumer. No broker knows which one does: librdkafka can commit a record's
 * offset before the record is processed, and other clients commit only after a whole batch. A record that a reset has
 * skipped blocks nobody.
 */
export function firstSuspectOffset(row: {
  readonly committed: number | null
  readonly oldestUnreadOffset: number
  readonly skipped?: SkippedRecords | null
}): number {
  const { committed, oldestUnreadOffset, skipped } = row
  const isAtReset = skipped?.by === 'reset' && (skipped.fromOffset ?? NaN) + skipped.records === committed
  return committed && !isAtReset ? committed - 1 : oldestUnreadOffset
}

export function secondsText(seconds: number): string {
  if (seconds < 120) return `${Math.round(seconds)} s`
  if (seconds < 7_200) return `${Math.round(seconds / 60)} min`
  return seconds < 172_800 ? `${Math.round(seconds / 3_600)} h` : `${Math.round(seconds / 86_400)} days`
}

export function lagTimeText({ lagSeconds, isLagSecondsLowerBound }: GroupVerdict): string | undefined {
  return lagSeconds === null ? undefined : `${isLagSecondsLowerBound ? 'at least ' : ''}${secondsText(lagSeconds)}`
}

const MEANINGS: Partial<Record<ProgressStatus, string>> = {
  behind: 'it advances more slowly than the producers',
  stopped: 'it has records to read, and no member',
  stuck: 'it has records to read, but does not advance',
}

function skippedText({ records, isUpperBound, by, fromOffset }: SkippedRecords): string {
  const count = `${isUpperBound ? 'up to ' : ''}${records} stored ${records === 1 ? 'record' : 'records'}`
  const from = fromOffset === null ? '' : ` from offset ${fromOffset} on`
  if (by === 'reset') return `a reset of its offsets skipped ${count}${from}`
  return `a consumer's auto.offset.reset jumped over ${count}${from}: reset the group's offsets to read them`
}

export function explainVerdict(verdict: GroupVerdict): string {
  const { status, missedRecords, cause, retentionRisk } = verdict
  const clauses = [cause?.kind === 'failing' ? undefined : MEANINGS[status], cause?.message]
  if (isOkButLate(verdict)) clauses.push(`its oldest unfinished record has waited ${lagTimeText(verdict)}`)
  if (missedRecords === 1) clauses.push('1 record was deleted unread, unless a consumer had already fetched it')
  if (missedRecords > 1)
    clauses.push(`${missedRecords} records were deleted unread, unless a consumer had already fetched them`)
  if (verdict.skipped !== null) clauses.push(skippedText(verdict.skipped))
  if (retentionRisk !== null) {
    const { by, secondsLeft } = retentionRisk
    const when = secondsLeft === 0 ? 'at any time now' : `in ${secondsText(secondsLeft)} at the earliest`
    clauses.push(`retention by ${by} may delete unread records ${when}`)
  }
  return clauses.filter((clause) => clause !== undefined).join('; ')
}
