// The ways to stop a CLI process: signals, and the end of standard input.

import { constants } from 'node:os'
import { isatty } from 'node:tty'

export type StopSignal = 'SIGINT' | 'SIGTERM' | 'SIGHUP'

/**
 * Signals closer together than this count as one. Ctrl-C reaches the whole foreground process group and npm also forwards it, so one
 * keystroke may arrive twice. A person takes longer to press it again.
 */
export const REPEAT_MS = 300

/**
 * Whether SIGHUP should stop this process, which it should not if the output is redirected, as with `nohup`. An inherited SIG_IGN
 * can't be detected, because Node resets all signals to their defaults at startup.
 */
function isAttachedToTerminal(): boolean {
  return isatty(1) || isatty(2)
}

/** Ignores SIGHUP under `nohup`, for commands that do not handle signals themselves. */
export function outliveTerminal(): void {
  if (!isAttachedToTerminal()) process.on('SIGHUP', () => undefined)
}

/**
 * Makes PID 1 of a container exit on signals like any other process, unless a command also handles them. The kernel drops signals to
 * PID 1 that have no handler.
 */
export function endAsOthers(isFirstProcess = process.pid === 1): void {
  if (!isFirstProcess) return
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal])
    })
  }
}

/** Calls `listener` on each of the signals instead of exiting. Returns a function that removes the handlers. */
export function onSignal(signals: readonly StopSignal[], listener: (signal: StopSignal) => void): () => void {
  const handlers = signals
    .filter((signal) => signal !== 'SIGHUP' || isAttachedToTerminal())
    .map((signal) => ({ signal, handler: () => listener(signal) }))
  for (const { signal, handler } of handlers) process.on(signal, handler)
  return () => {
    for (const { signal, handler } of handlers) process.off(signal, handler)
  }
}

/** Discards standard input and calls `listener` once when it ends. Returns a function that cancels this. */
export function onInputEnd(listener: () => void): () => void {
  const { stdin } = process
  let over = false
  const end = (): void => {
    if (!over) listener()
    over = true
  }
  // A pipe whose writer died may emit an error instead of `end`.
  for (const event of ['end', 'close', 'error']) stdin.on(event, end)
  stdin.resume()
  return () => {
    over = true
    stdin.destroy()
  }
}
