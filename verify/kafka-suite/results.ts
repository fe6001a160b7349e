// The results of a run, in a file with a line for each test. A later run can continue it, and a test's last line counts.

import { appendFileSync, existsSync, readFileSync } from 'node:fs'

export type Verdict = 'passed' | 'failed' | 'inapplicable'

export interface Result {
  readonly test: string
  readonly verdict: Verdict
  readonly seconds: string
  /** What the harness has noticed, such as a setting that Chronik refuses. */
  readonly notes: string
  /** Why the test has failed, with its line numbers, or why it does not apply. */
  readonly detail: string
}

export function parseResult([test = '', verdict, seconds = '', notes = '', detail = '']: readonly string[]): Result {
  if (verdict !== 'passed' && verdict !== 'failed' && verdict !== 'inapplicable') {
    throw new SyntaxError(`the result of ${test} has the unknown verdict '${verdict}'`)
  }
  return { test, verdict, seconds, notes, detail }
}

export class ResultFile {
  readonly byTest = new Map<string, Result>()
  readonly #file: string

  constructor(file: string) {
    this.#file = file
    const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : []
    for (const result of lines.filter((line) => line !== '').map((line) => parseResult(line.split('\t'))))
      this.byTest.set(result.test, result)
  }

  add(result: Result): void {
    const { test, verdict, seconds, notes, detail } = result
    appendFileSync(this.#file, `${[test, verdict, seconds, notes, detail].join('\t')}\n`)
    this.byTest.set(test, result)
  }
}
