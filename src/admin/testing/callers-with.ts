// Test support: creates a `Callers` that accepts anonymous callers unless the test overrides its options.

import { NodeClock, NodeRandom, NodeTimers } from '../../env/node/node-clock.ts'
import { createLogger } from '../../env/node/logger.ts'
import { Callers, type CallersOptions } from '../callers/callers.ts'

export function callersWith(options: Partial<CallersOptions> = {}): Callers {
  const env = { clock: new NodeClock(), random: new NodeRandom(), timers: new NodeTimers() }
  const log = createLogger({ write: () => undefined })
  return new Callers({ env: { ...env, log }, accounts: () => undefined, letsIn: () => true, ...options })
}
