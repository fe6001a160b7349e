// Creates the environment of an embedded node, which runs inside a user's program instead of its own process.
//
// A `HaltingEnv` stops only the node at a fatal error, and leaves the program running. Fake timers of a test would
// freeze the node, so it refuses to start if it was loaded with them.

import { resolve } from 'node:path'
import { nodeEnv } from '../node-env.ts'
import { refuseCapturedFakeTime } from '../real-time.ts'
import { HaltingEnv } from './halting-env.ts'

export function createEmbeddedEnv(): HaltingEnv {
  refuseCapturedFakeTime()
  return new HaltingEnv(nodeEnv({ log: { level: 'warn' } }))
}

export const resolveInHostProgram = (path: string): string => resolve(path)
