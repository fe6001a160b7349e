// How a node stops: the first signal stops it cleanly, a second one at once. Stopping at once is safe too, since whatever
// was acknowledged is on disk; the next start then has a little more to read.

import type { Env } from '../../env/env.ts'
import { REPEAT_MS } from '../../env/node/signals.ts'

export interface Signals {
  /** Returns the function that takes the listener off. */
  on(listener: (signal: string) => void): () => void
}

/** Ends the process; in tests it throws. */
export type ExitNow = (code: 0 | 1) => never

/** A clean stop that takes longer is cut short. */
export const STOP_MS_MAX = 1_800

export interface Stoppable {
  /** Once it was told to stop: resolves when others can do without it, for as long as it may wait for that. */
  leave?(): Promise<void>
  stop(): Promise<void>
  /** Resolves with what is wrong when there is no use in going on. */
  readonly failed?: Promise<Error>
}

/** Starts the node, waits for a signal, stops it. A signal that comes before it has started ends the process at once. */
export async function runUntilStopped(
  world: { readonly signals: Signals; readonly exitNow: ExitNow; readonly say: (text: string) => void },
  env: Pick<Env, 'clock' | 'timers'>,
  start: () => Promise<Stoppable>,
): Promise<void> {
  let firstAtMs: number | undefined
  let started = false
  const request = Promise.withResolvers<string>()
  const off = world.signals.on((signal) => {
    const nowMs = env.clock.monotonicMs()
    if (firstAtMs === undefined) {
      firstAtMs = nowMs
      if (!started) world.exitNow(0)
      request.resolve(signal)
    } else if (nowMs - firstAtMs >= REPEAT_MS) {
      world.say('stopped immediately on the second signal')
      world.exitNow(1)
    }
  })
  try {
    const node = await start()
    started = true
    const failures = node.failed ? [node.failed] : []
    let reason = await Promise.race([request.promise, ...failures])
    if (typeof reason === 'string') {
      world.say(`stopping (${reason}) …`)
      const left = node.leave?.().catch((error: Error) => error)
      reason = (await Promise.race([left, ...failures])) ?? reason
    }
    const deadline = env.timers.after(STOP_MS_MAX, () => {
      world.say(`shutdown did not finish within ${STOP_MS_MAX} ms, so the process exits; acknowledged data is safe`)
      world.exitNow(1)
    })
    await node.stop()
    deadline.cancel()
    if (typeof reason !== 'string') throw reason
  } finally {
    off()
  }
}
