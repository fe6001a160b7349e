// Waits for a condition in real time.

import { sleep } from '../src/chaos/processes/process.ts'

export type Probe<T> = () => Promise<T | false | undefined> | T | false | undefined

/**
 * Polls until `probe` returns neither false nor undefined, and returns that result. An error from `probe` ends the wait.
 * `what` names the condition in the timeout error; as a function, it can describe the last state seen.
 */
export async function waitFor<T>(
  what: string | (() => string),
  timeoutMs: number,
  probe: Probe<T>,
  pollMs = 50,
): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs
  for (;;) {
    const result = await probe()
    if (result !== undefined && result !== false) return result
    if (performance.now() > deadlineMs)
      throw new Error(`waited ${timeoutMs} ms for: ${typeof what === 'string' ? what : what()}`)
    await sleep(pollMs)
  }
}
