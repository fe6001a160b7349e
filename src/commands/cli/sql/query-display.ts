// Shows a running query: its rows on standard output, and its progress on the terminal.

import { assert } from '#foundation/base/assert.ts'
import type { Timer } from '#foundation/env/env.ts'
import type { QueryListener, QueryProgress, ResultColumn, Row } from '#side-processes/query/query.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { ProgressLine, type WorkDone } from '#commands/cli-common/terminal/progress-line.ts'
import { bytesText, plural } from '#commands/cli-common/terminal/amounts.ts'
import type { ResultFormat, ResultFormatter } from './result-formats.ts'

/** A formatter holds a row back for this long at most, so that a slow scan shows what it has found. */
const HOLD_MS = 250

export interface QueryDisplayOptions {
  /** Undefined if the result is not printed. */
  readonly format: ResultFormat | undefined
  readonly showsProgress: boolean
  /** Called when the reader has closed the pipe. */
  readonly onClosed: () => void
}

export class QueryDisplay implements QueryListener {
  readonly #context: CliContext
  readonly #options: QueryDisplayOptions
  readonly #progressLine: ProgressLine
  #formatter: ResultFormatter | undefined
  #flushTimer: Timer | undefined
  #progress: QueryProgress | undefined
  /** Resolves when everything so far has been written. */
  #written: Promise<void> = Promise.resolve()
  #rowCount = 0

  constructor(context: CliContext, options: QueryDisplayOptions) {
    this.#context = context
    this.#options = options
    this.#progressLine = new ProgressLine(
      context,
      options.showsProgress ? () => scanProgressOf(this.#progress) : undefined,
    )
  }

  get rowCount(): number {
    return this.#rowCount
  }

  /** Says how the printed text differs from the values, if it does. */
  warnings(): string[] {
    return this.#formatter?.warnings?.() ?? []
  }

  onColumns(columns: readonly ResultColumn[]): void {
    this.#formatter = this.#options.format?.(columns)
  }

  onRows(rows: readonly Row[]): Promise<void> {
    const formatter = this.#formatter
    assert(formatter !== undefined, 'rows follow the columns of a printed result')
    this.#rowCount += rows.length
    this.#flushTimer ??= this.#context.env.timers.after(HOLD_MS, () => {
      this.#flushTimer = undefined
      void this.#write(formatter.flush())
    })
    return this.#write(formatter.add(rows))
  }

  onProgress(progress: QueryProgress): void {
    this.#progress = progress
  }

  /**
   * Prints the remaining rows. A query that failed without a row prints nothing, because a header would look like an
   * empty result.
   */
  async end(isComplete: boolean): Promise<void> {
    this.#flushTimer?.cancel()
    this.#progressLine.end()
    if (isComplete || this.#rowCount > 0) await this.#write(this.#formatter?.flush() ?? '')
  }

  #write(text: string): Promise<void> {
    if (text === '') return this.#written
    const { output } = this.#context
    this.#written = this.#written.then(async () => {
      // The formatter has escaped the text, and the output does not escape bytes again.
      await output.write(Buffer.from(text))
      if (output.isClosed) this.#options.onClosed()
    })
    return this.#written
  }
}

function scanProgressOf(progress: QueryProgress | undefined): WorkDone {
  if (progress === undefined) return { text: 'starting' }
  const { scannedRecords, fetchedBytes, offsetsDone, offsetsTotal } = progress
  return {
    text: `scanned ${plural(scannedRecords, 'record')} (${bytesText(fetchedBytes)})`,
    share: offsetsDone / offsetsTotal,
  }
}
