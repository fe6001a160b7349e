// What tells a process of the command line to stop: signals, and the end of its input.

import { constants } from 'node:os'
import { isatty } from 'node:tty'

export type StopSignal = 'SIGINT' | 'SIGTERM' | 'SIGHUP'

/**
 * Ctrl-C in a terminal reaches every process of the foreground group, and npm passes it on as well, so that one key stroke
 * may arrive twice; a person needs longer than this to press again.
 */
export const REPEAT_MS = 300

/**
 * Whether the end of a terminal concerns this process: not where its output goes elsewhere, as with `nohup`. That the signal was to be
 * ignored can't be asked, since Node gives each its default meaning as it starts.
 */
function isOfTerminal(): boolean {
  return isatty(1) || isatty(2)
}

/** For commands that do not listen to signals: what `nohup` started goes on. */
export function outliveTerminal(): void {
  if (!isOfTerminal()) process.on('SIGHUP', () => undefined)
}

/**
 * The system spares the first process of a container every signal that it does not listen to. This has it end by them as any other,
 * unless a command listens as well.
 */
export function endAsOthers(isFirstProcess = process.pid === 1): void {
  if (!isFirstProcess) return
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal])
    })
  }
}

/** Calls `listener` on each of the signals instead of ending the process; the returned function undoes that. */
export function onSignal(signals: readonly StopSignal[], listener: (signal: StopSignal) => void): () => void {
  const handlers = signals
    .filter((signal) => signal !== 'SIGHUP' || isOfTerminal())
    .map((signal) => ({ signal, handler: () => listener(signal) }))
  for (const { signal, handler } of handlers) process.on(signal, handler)
  return () => {
    for (const { signal, handler } of handlers) process.off(signal, handler)
  }
}

/** Calls `listener` once, when standard input ends; what comes before is thrown away. The returned function undoes that. */
export function onInputEnd(listener: () => void): () => void {
  const { stdin } = process
  let over = false
  const end = (): void => {
    if (!over) listener()
    over = true
  }
  // A pipe whose other end died may fail rather than end.
  for (const event of ['end', 'close', 'error']) stdin.on(event, end)
  stdin.resume()
  return () => {
    over = true
    stdin.destroy()
  }
}
