// Shuts a node down: cleanly on the first signal, immediately on a second. An immediate exit is safe too, because all
// acknowledged data is on disk. The next start then has slightly more to recover.

import type { Env } from '#foundation/env/env.ts'
import { REPEAT_MS } from '#foundation/env/node/processes/signals.ts'

export interface Signals {
  /** Returns a function that removes the listener. */
  on(listener: (signal: string) => void): () => void
}

/** Exits the process. In tests it throws instead. */
export type ProcessExitFunction = (code: 0 | 1) => never

/** The time limit for a clean stop, after which the process exits anyway. That loses nothing, so it is no failure. */
export const CLEAN_SHUTDOWN_TIMEOUT_MS = 1_800
/** A stop closes and checkpoints every replica. The maximum stays within the 30 s that supervisors commonly allow. */
const SHUTDOWN_MS_PER_1000_REPLICAS = 300
const SHUTDOWN_TIMEOUT_MS_MAX = 20_000

export function shutdownTimeoutMs(replicas: number): number {
  const graceMs = Math.floor(replicas / 1000) * SHUTDOWN_MS_PER_1000_REPLICAS
  return Math.min(CLEAN_SHUTDOWN_TIMEOUT_MS + graceMs, SHUTDOWN_TIMEOUT_MS_MAX)
}

export const lateShutdownText = (timeoutMs: number): string =>
  `shutdown did not finish within ${timeoutMs} ms, so the process exits; acknowledged data is safe`

export interface Stoppable {
  /**
   * Runs the controlled shutdown that precedes `stop`. Resolves when the node can stop safely, or when the wait times
   * out.
   */
  leave?(): Promise<void>
  stop(): Promise<void>
  /** What has failed so far in a `stop` that is still in progress. */
  stopFailure?(): Error | undefined
  countReplicas?(): number
  /** Resolves with the error if the node fails and cannot continue. */
  readonly failed?: Promise<Error>
}

/** Starts the node, waits for a signal, and stops it. A signal during startup exits the process at once. */
export async function runUntilStopped(
  context: { readonly signals: Signals; readonly exitNow: ProcessExitFunction; readonly say: (text: string) => void },
  env: Pick<Env, 'clock' | 'timers'>,
  start: () => Promise<Stoppable>,
): Promise<void> {
  let firstAtMs: number | undefined
  let started = false
  const request = Promise.withResolvers<string>()
  const off = context.signals.on((signal) => {
    const nowMs = env.clock.monotonicMs()
    if (firstAtMs === undefined) {
      firstAtMs = nowMs
      if (!started) context.exitNow(0)
      request.resolve(signal)
    } else if (nowMs - firstAtMs >= REPEAT_MS) {
      context.say('stopped immediately on the second signal')
      context.exitNow(1)
    }
  })
  try {
    const node = await start()
    started = true
    const failures = node.failed ? [node.failed] : []
    let reason = await Promise.race([request.promise, ...failures])
    if (typeof reason === 'string') {
      context.say(`stopping (${reason}) …`)
      const left = node.leave?.().catch((error: Error) => error)
      reason = (await Promise.race([left, ...failures])) ?? reason
    }
    const timeoutMs = shutdownTimeoutMs(node.countReplicas?.() ?? 0)
    const deadline = env.timers.after(timeoutMs, () => {
      const failure = typeof reason === 'string' ? node.stopFailure?.() : reason
      if (failure !== undefined) context.say(failure.message)
      context.say(lateShutdownText(timeoutMs))
      context.exitNow(failure === undefined ? 0 : 1)
    })
    await node.stop()
    deadline.cancel()
    if (typeof reason !== 'string') throw reason
  } finally {
    off()
  }
}
