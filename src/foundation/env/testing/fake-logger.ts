// Test support: a logger that keeps its lines for the test to inspect.

import type { LogFields, Logger, LogLevel } from '../env.ts'

export interface LoggedLine {
  readonly level: LogLevel
  readonly message: string
  readonly fields: LogFields
}

const LEVELS: readonly LogLevel[] = ['debug', 'info', 'warn', 'error']

export class FakeLogger implements Logger {
  readonly lines: LoggedLine[] = []
  readonly #level: LogLevel
  readonly #onLine: ((line: LoggedLine) => void) | undefined

  /** Lines below `level` are dropped. `onLine` is called for every line that is kept. */
  constructor(level: LogLevel = 'debug', onLine?: (line: LoggedLine) => void) {
    this.#level = level
    this.#onLine = onLine
  }

  /** A logger that throws at a line of `level` or above. */
  static failingAt(level: LogLevel): FakeLogger {
    return new FakeLogger(level, ({ message, fields }) => {
      throw new Error(`${message} ${JSON.stringify(fields)}`)
    })
  }

  get messages(): string[] {
    return this.lines.map(({ message }) => message)
  }

  get texts(): string[] {
    return this.lines.map(({ message, fields }) => `${message} ${JSON.stringify(fields)}`)
  }

  readonly debug = this.#writer('debug')
  readonly info = this.#writer('info')
  readonly warn = this.#writer('warn')
  readonly error = this.#writer('error')
  /** Returns this same logger, so the child's lines are recorded here and its extra fields are ignored. */
  readonly child = (): Logger => this

  #writer(level: LogLevel): Logger['info'] {
    return (message, fields = {}) => {
      if (LEVELS.indexOf(level) < LEVELS.indexOf(this.#level)) return
      this.lines.push({ level, message, fields })
      this.#onLine?.({ level, message, fields })
    }
  }
}
