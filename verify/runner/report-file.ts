// Reads and writes the `npm run verify` report. A recorded result is valid only while the checked-out sources match its commit.

import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { formatReport, parseReport, type Row, rowOf, type Step, mergeReportRow } from './report.ts'

export interface ReportFileOptions {
  /** The root of the git checkout. */
  readonly root: string
  readonly file: string
  /** Every command of every part. */
  readonly steps: readonly Step[]
}

export class ReportFile {
  readonly #options: ReportFileOptions

  constructor(options: ReportFileOptions) {
    this.#options = options
  }

  /** The commit whose sources are checked out. Undefined with uncommitted changes, or outside a git checkout. */
  cleanCommit(): string | undefined {
    const head = this.#git('rev-parse', '--short=8', 'HEAD')
    return head !== undefined && this.#isCurrent(head) ? head : undefined
  }

  /** The step's row, if the step has passed on the sources that are checked out. */
  passOf(step: Step): Row | undefined {
    const row = rowOf(this.#read(), step)
    return row?.result === 'passed' && this.#isCurrent(row.commit) ? row : undefined
  }

  /** Saves the row, or returns false if the sources changed since the command began. Rereads the file, so that runs can share it. */
  record(row: Row): boolean {
    if (!this.#isCurrent(row.commit)) return false
    const commits = new Set([row, ...this.#read()].map(({ commit }) => commit))
    const current = new Set([...commits].filter((commit) => this.#isCurrent(commit)))
    const isCurrent = (commit: string): boolean => current.has(commit)
    const { file, steps } = this.#options
    // Git may take seconds on a busy machine, and another run may have recorded a result meanwhile.
    const rows = this.#read()
    const staging = `${file}.${process.pid}`
    writeFileSync(staging, formatReport(steps, mergeReportRow(rows, row, isCurrent), isCurrent))
    renameSync(staging, file)
    return true
  }

  #read(): Row[] {
    const { file } = this.#options
    return existsSync(file) ? parseReport(readFileSync(file, 'utf8')) : []
  }

  /** Whether the working tree matches the commit. The report file is ignored, so that updating it does not invalidate its own results. */
  #isCurrent(commit: string): boolean {
    const { root, file } = this.#options
    const report = path.relative(root, file)
    const paths = report.startsWith('..') ? ['.'] : ['.', `:(exclude)${report}*`]
    return (
      this.#git('diff', '--name-only', commit, '--', ...paths) === '' &&
      this.#git('ls-files', '--others', '--exclude-standard', '--', ...paths) === ''
    )
  }

  /** Returns git's output, or undefined if git is not installed, this is not a checkout, or the commit is unknown. */
  #git(...args: string[]): string | undefined {
    const { status, stdout } = spawnSync('git', args, { cwd: this.#options.root, encoding: 'utf8' })
    return status === 0 ? stdout.trim() : undefined
  }
}
