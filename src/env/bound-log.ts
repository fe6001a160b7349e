// Who is refused because a bound is reached hears it; so that the operator does, too, a line names the setting: the first time, and then
// once an hour for as long as it goes on.

import type { Env, LogFields } from './env.ts'
import { QuietLog } from './quiet-log.ts'

const INTERVAL_MS = 3_600_000

export class BoundLog {
  readonly #log: QuietLog

  constructor(env: Pick<Env, 'clock' | 'log'>) {
    this.#log = new QuietLog({ ...env, intervalMs: INTERVAL_MS })
  }

  /** `what`: of the node's own words; what a client can choose would fill the log, and goes into `fields`. */
  refused(what: string, setting: string, max: number, fields: LogFields = {}): void {
    this.#log.write('warn', setting, `${what} was refused: the limit is reached`, { setting, max, ...fields })
  }
}
