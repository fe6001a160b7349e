// Reads and writes the `npm run verify` report. A result stays in it until the command runs again, but counts for the gate only while
// the checked-out sources match its commit.

import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import type { Checkout } from './checkout.ts'
import {
  formatReport,
  type IsCurrent,
  lastRowsOf,
  mergeReportRow,
  parseReport,
  type Plan,
  type Row,
  rowOf,
  type Step,
  type TimeOfCommit,
} from './report.ts'

export interface ReportFileOptions {
  readonly checkout: Checkout
  readonly file: string
  readonly plan: Plan
  /** The commit of the last release. */
  readonly released: string
  /** The parts that run the examples of the manual. */
  readonly manualSuites: readonly string[]
}

export class ReportFile {
  readonly #options: ReportFileOptions

  constructor(options: ReportFileOptions) {
    this.#options = options
  }

  /** The commit that a result of this step would count for. Undefined with uncommitted changes, or outside a git checkout. */
  cleanCommit({ suite }: Step): string | undefined {
    const commit = this.#options.checkout.head()
    return commit !== undefined && this.#isCurrent({ suite, commit }) ? commit : undefined
  }

  /** The step's row, if the step has passed on the sources that are checked out. */
  passOf(step: Step): Row | undefined {
    const row = rowOf(this.#read(), step)
    return row?.result === 'passed' && this.#isCurrent(row) ? row : undefined
  }

  /** The step's last run, with any seed and on any commit. */
  lastRunOf(step: Step): Row | undefined {
    return lastRowsOf(this.#options.plan, this.#read())(step)
  }

  /** The step's last run, if it passed on a commit of this history after the last release. */
  passSinceReleaseOf(step: Step): Row | undefined {
    const { checkout, released } = this.#options
    const row = this.lastRunOf(step)
    return row?.result === 'passed' && checkout.hasAfter(released, row.commit) ? row : undefined
  }

  /** Saves the row, or returns false if the sources changed since the command began. Rereads the file, so that runs can share it. */
  record(row: Row): boolean {
    const { checkout, file, plan, manualSuites } = this.#options
    const known = new Map<string, boolean>()
    const isCurrent: IsCurrent = (one) =>
      known.getOrInsertComputed(`${one.commit} ${manualSuites.includes(one.suite)}`, () => this.#isCurrent(one))
    if (!isCurrent(row)) return false
    // Git may take seconds on a busy machine, so ask it first, and then read what other runs have recorded meanwhile.
    const times = new Map<string, string | undefined>()
    const timeOf: TimeOfCommit = (commit) => times.getOrInsertComputed(commit, () => checkout.timeOf(commit))
    for (const earlier of [...this.#read(), row]) {
      isCurrent(earlier)
      timeOf(earlier.commit)
    }
    const staging = `${file}.${process.pid}`
    writeFileSync(staging, formatReport(plan, mergeReportRow(plan, this.#read(), row, isCurrent), isCurrent, timeOf))
    renameSync(staging, file)
    return true
  }

  #read(): Row[] {
    const { file } = this.#options
    return existsSync(file) ? parseReport(readFileSync(file, 'utf8')) : []
  }

  #isCurrent({ suite, commit }: Pick<Row, 'suite' | 'commit'>): boolean {
    const { checkout, manualSuites } = this.#options
    return checkout.hasSourcesOf(commit) && (!manualSuites.includes(suite) || checkout.hasExamplesOf(commit))
  }
}
