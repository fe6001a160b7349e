// Logs a warning that names the config when a limit rejects a request, so that operators see it as well as clients. It logs the first
// time, and then once an hour while rejections continue.

import type { Env, LogFields } from './env.ts'
import { QuietLog } from './quiet-log.ts'

const INTERVAL_MS = 3_600_000

export class BoundLog {
  readonly #log: QuietLog

  constructor(env: Pick<Env, 'clock' | 'log'>) {
    this.#log = new QuietLog({ ...env, intervalMs: INTERVAL_MS })
  }

  /** `what` must be fixed text. Client-controlled values belong in `fields`, because they could otherwise flood the log. */
  refused(what: string, setting: string, max: number, fields: LogFields = {}): void {
    this.#log.write('warn', setting, `${what} was refused: the limit is reached`, { setting, max, ...fields })
  }
}
