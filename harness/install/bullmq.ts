// Installs BullMQ. The project has none of BullMQ's types.

import { createRequire } from 'node:module'
import path from 'node:path'
import { installFromNpm } from './provide.ts'

export const BULLMQ = 'bullmq@6.9.14'

// oxlint-disable-next-line no-explicit-any -- BullMQ is installed only when a suite runs, so its types are missing
export type Foreign = any

/** Returns a `require` that finds BullMQ and these packages. */
export async function installBullMq(what: string, others: readonly string[] = []): Promise<NodeJS.Require> {
  return createRequire(path.join(await installFromNpm(what, [BULLMQ, ...others]), 'program.js'))
}
