// Builds the package and loads `chronik/testing` from it. Its processes start several times faster than from the sources.

import { createRequire } from 'node:module'
import path from 'node:path'
import { runOrThrow } from '../src/chaos/processes/process.ts'
import type * as testing from '../src/chaos/test-cluster/start-cluster.ts'
import { ROOT } from './paths.ts'

export async function loadBuiltTesting(): Promise<typeof testing> {
  await runOrThrow(process.execPath, [path.join(ROOT, 'tools/run.mjs'), 'build'], { timeoutMs: 300_000 })
  return createRequire(import.meta.url)('chronik/testing') as typeof testing
}
