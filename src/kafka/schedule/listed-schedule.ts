// What a partition's in-memory index reports about its pending schedules, for lists and metrics.

export interface ListedSchedule {
  readonly offset: number
  readonly dueMs: number
  readonly isInFlight: boolean
  /** True if a later record with the same key, which may replace or cancel the schedule, is not applied yet. */
  readonly hasNewerRecord: boolean
  /** The error of the last attempt, or 0. */
  readonly errorCode: number
}

export interface ScheduleTotals {
  readonly pending: number
  readonly overdue: number
  readonly retrying: number
  readonly repeating: number
  /** Infinity if there is none. Unlike the counts, it includes schedules that a transaction holds back. */
  readonly oldestDueMs: number
}
