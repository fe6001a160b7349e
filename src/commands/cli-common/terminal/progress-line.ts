// Shows the progress of a long command in one line of a terminal. Without a terminal, it shows nothing and sets no timer.

import type { Timer } from '#foundation/env/env.ts'
import type { CliContext } from '../cli-context.ts'
import { timeLeftText } from './amounts.ts'

type Context = Pick<CliContext, 'env' | 'progress'>

/** A shorter command shows no progress. */
const PROGRESS_AFTER_MS = 500
const PROGRESS_EVERY_MS = 200

export interface WorkDone {
  /** Such as `1,200 records, 240 kB`. */
  readonly text: string
  /** The completed fraction, if the total is known. */
  readonly share?: number | undefined
}

export class ProgressLine implements Disposable {
  readonly #context: Context
  readonly #startMs: number
  #timer: Timer | undefined
  #isShown = false

  /** Calls `read` a few times a second, so the work itself does nothing for the display. Undefined `read` shows nothing. */
  constructor(context: Context, read: (() => WorkDone) | undefined) {
    this.#context = context
    this.#startMs = context.env.clock.monotonicMs()
    if (read !== undefined && context.progress !== undefined) this.#showAfter(PROGRESS_AFTER_MS, read)
  }

  end(): void {
    this.#timer?.cancel()
    if (this.#isShown) this.#context.progress?.('')
    this.#isShown = false
  }

  [Symbol.dispose](): void {
    this.end()
  }

  #showAfter(delayMs: number, read: () => WorkDone): void {
    const { timers, clock } = this.#context.env
    this.#timer = timers.after(delayMs, () => {
      this.#context.progress?.(lineOf(read(), (clock.monotonicMs() - this.#startMs) / 1000))
      this.#isShown = true
      this.#showAfter(PROGRESS_EVERY_MS, read)
    })
  }
}

function lineOf({ text, share = 0 }: WorkDone, seconds: number): string {
  if (!(share > 0 && share < 1)) return `${text}; running for ${timeLeftText(Math.round(seconds))}`
  return `${Math.floor(100 * share)}%, ${text}; about ${timeLeftText(seconds * (1 / share - 1))} left`
}
