// Keeps an Iceberg table's status report in the cluster's metadata current, and logs what changes in it. The report has
// the problem of the latest round, the warnings and the gap list.

import type {
  IcebergProblem,
  IcebergReport,
  IcebergTableState,
  IcebergWarning,
} from '#foundation/base/features/iceberg-table.ts'
import type { Clock, Logger } from '#foundation/env/env.ts'
import type { TableGaps } from '../table-gaps.ts'
import type { TableProblem } from './table-problems.ts'

export interface TableReporterOptions {
  readonly clock: Clock
  readonly log: Logger
  readonly reportAfterMs: number
  /** Resolves to false if this writer no longer holds the table. */
  send(report: IcebergReport): Promise<boolean>
}

export class TableReporter {
  readonly #options: TableReporterOptions
  readonly #topic: string
  #report: IcebergReport
  /** The report that the cluster is known to have, as JSON. */
  #sent: string | undefined
  /** Since when every round has had a problem, on the monotonic clock. */
  #troubledSinceMs: number | undefined

  /** Begins with the report of the table's previous writer, which holds until a round shows otherwise. */
  constructor({ topic, report }: IcebergTableState, options: TableReporterOptions) {
    this.#options = options
    this.#topic = topic
    this.#report = report
  }

  get problem(): IcebergProblem | null {
    return this.#report.problem
  }

  noteTable(tableGaps: TableGaps, externalLocation: string | null): void {
    const missed = tableGaps.missedOffsets - this.#report.missedOffsets
    if (missed > 0) {
      const message =
        'records were deleted before they reached their Iceberg table; "chronik iceberg status" names the gap'
      this.#options.log.warn(message, { topic: this.#topic, offsets: missed })
    }
    this.#report = { ...this.#report, ...tableGaps, externalLocation }
  }

  noteWarnings(warnings: readonly IcebergWarning[]): void {
    for (const { isNote, kind, message: reason, remedy } of warnings) {
      if (this.#report.warnings.some((known) => known.kind === kind && known.message === reason)) continue
      const fields = { topic: this.#topic, reason, remedy }
      if (isNote) this.#options.log.info('an Iceberg table has a note', fields)
      else this.#options.log.warn('an Iceberg table has a warning', fields)
    }
    this.#report = { ...this.#report, warnings }
  }

  /** Takes the outcome of a round that began at `startedMs`. */
  noteProblem(found: TableProblem | undefined, startedMs: number): void {
    const { clock, log, reportAfterMs } = this.#options
    const { problem: before } = this.#report
    const topic = this.#topic
    if (found === undefined) {
      this.#troubledSinceMs = undefined
      if (before !== null) log.info('an Iceberg table is running again', { topic })
      this.#report = { ...this.#report, problem: null }
      return
    }
    // `mayPass` marks a problem that is often transient. The writer retries a blocked table, whereas a stopped one
    // needs an operator.
    const { mayPass, ...problem } = found
    this.#troubledSinceMs ??= startedMs
    if (mayPass && clock.monotonicMs() - this.#troubledSinceMs < reportAfterMs) return
    if (problem.kind !== before?.kind) {
      const { message: reason, remedy } = problem
      log.warn(`an Iceberg table is ${problem.isStopped ? 'stopped' : 'blocked'}`, { topic, reason, remedy })
    }
    this.#report = { ...this.#report, problem }
  }

  /**
   * Compares the report that the cluster has now, which goes back if its metadata is rolled back. Returns true if the
   * next `flush` must send this one again.
   */
  noteStored({ problem, missedOffsets }: IcebergReport): boolean {
    if (problem?.kind === this.problem?.kind && missedOffsets === this.#report.missedOffsets) return false
    this.#sent = undefined
    return true
  }

  /**
   * Sends the report if it has changed. Resolves to false if this writer no longer holds the table. Throws the client's
   * errors.
   */
  async flush(): Promise<boolean> {
    const text = JSON.stringify(this.#report)
    if (text === this.#sent) return true
    this.#sent = undefined
    if (!(await this.#options.send(this.#report))) return false
    this.#sent = text
    return true
  }
}
