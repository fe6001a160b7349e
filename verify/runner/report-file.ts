// Reads and writes the `npm run verify` report. A result stays in it until the command runs again, but counts for the gate only while
// its inputs are unchanged.

import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import type { Checkout } from './checkout.ts'
import { Inputs } from './inputs.ts'
import type { DocsRead } from './part.ts'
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
  readonly docsReadBy: (suite: string) => DocsRead | undefined
}

export class ReportFile {
  readonly #options: ReportFileOptions
  /** The files as they were when a command last began or ended. Undefined outside a git checkout. */
  #inputs: Inputs | undefined

  constructor(options: ReportFileOptions) {
    this.#options = options
    this.#readInputs()
  }

  /** What a result of this step would be recorded for, if the step began now. Undefined outside a git checkout. */
  originOf(step: Step): Pick<Row, 'commit' | 'inputs'> | undefined {
    const { checkout } = this.#options
    this.#readInputs()
    const [head, inputs] = [checkout.head(), this.#fingerprintOf(step)]
    if (head === undefined || inputs === undefined) return undefined
    return { commit: checkout.hasSourcesOf(head) ? head : `${head}+`, inputs }
  }

  /** The step's row, if the step has passed on its current inputs. */
  passOf(step: Step): Row | undefined {
    const row = rowOf(this.#read(), step)
    return row?.result === 'passed' && this.#isCurrent(row) ? row : undefined
  }

  /** The step's last run, with any seed and on any commit. */
  lastRunOf(step: Step): Row | undefined {
    return lastRowsOf(this.#options.plan, this.#read())(step)
  }

  /** The step's last run, if it passed on its current inputs, or on a commit of this history after the last release. */
  passSinceReleaseOf(step: Step): Row | undefined {
    const { checkout, released } = this.#options
    const row = this.lastRunOf(step)
    return row?.result === 'passed' && (this.#isCurrent(row) || checkout.hasAfter(released, row.commit))
      ? row
      : undefined
  }

  /** Saves the row, or returns false if its inputs changed since the command began. Rereads the file, so that runs can share it. */
  record(row: Row): boolean {
    const { checkout, file, plan } = this.#options
    const isCurrent = this.#isCurrent
    this.#readInputs()
    if (!isCurrent(row)) return false
    // Git and the fingerprints may take seconds on a busy machine, so get them first. Then read what other runs have recorded meanwhile.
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

  #readInputs(): void {
    const { checkout } = this.#options
    const files = checkout.files()
    this.#inputs = files && Inputs.read(checkout.root, files, this.#inputs)
  }

  #fingerprintOf({ suite, command }: Step): string | undefined {
    return this.#inputs?.fingerprintOf(command, this.#options.docsReadBy(suite))
  }

  readonly #isCurrent: IsCurrent = (row) => row.inputs === this.#fingerprintOf(row)
}
