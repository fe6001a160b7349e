// Builds the package, and loads its libraries. Their processes start several times faster than from the sources.

import { createRequire } from 'node:module'
import path from 'node:path'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import type * as testing from '#commands/test-cluster/start-cluster.ts'
import type * as bullmq from '#clients/bullmq/library.ts'
import type * as queue from '#clients/queue/library.ts'
import { ROOT } from './paths.ts'

interface Libraries {
  readonly testing: typeof testing
  readonly queue: typeof queue
  readonly bullmq: typeof bullmq
}

/** Afterwards `bin/chronik` runs the built program, as users do, and not the sources. */
export async function buildPackage(): Promise<void> {
  await runOrThrow(process.execPath, [path.join(ROOT, 'tools/run.mjs'), 'build'], { timeoutMs: 300_000 })
}

export async function loadBuiltLibrary<Name extends keyof Libraries>(name: Name): Promise<Libraries[Name]> {
  await buildPackage()
  return createRequire(import.meta.url)(`chronik/${name}`) as Libraries[Name]
}
