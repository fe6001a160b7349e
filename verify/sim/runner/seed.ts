// Runs one seed of whichever simulation its mode names.

import { runGroupSeed } from '../features/consumers/run.ts'
import { runLinkSeed } from '../features/link/feature.ts'
import { runMembershipSeed } from '../features/membership/feature.ts'
import { runOperatorSeed } from '../features/operators/feature.ts'
import { runRegistrySeed } from '../features/registry/feature.ts'
import { runSeed } from './run.ts'
import type { SeedOptions, SeedResult } from './summary.ts'
import { runTransactionSeed } from '../features/transactions/feature.ts'

export async function runAnySeed(options: SeedOptions): Promise<SeedResult> {
  const { mode } = options
  if (mode === 'operators') return runOperatorSeed(options)
  if (mode === 'transactions') return runTransactionSeed(options)
  if (mode === 'groups') return runGroupSeed(options)
  if (mode === 'membership') return runMembershipSeed(options)
  if (mode === 'link') return runLinkSeed(options)
  if (mode === 'registry') return runRegistrySeed(options)
  const result = await runSeed({ ...options, mode })
  const builds = result.builds === undefined ? [] : [`builds: ${result.builds.join(', ')}`]
  const story = [...builds, ...result.faults.map((fault) => `fault: ${fault}`)]
  return { ...result, story, faults: result.faults.length }
}
