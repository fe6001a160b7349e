// Plants each bug in turn, and counts the seeds until something finds it.

import type { Bug } from '../world/bug.ts'
import { SeedProcessPool } from './pool.ts'
import type { SeedTask } from './summary.ts'

export interface BugSearch {
  readonly bug: Bug
  /** The first seed to try. */
  readonly task: SeedTask
  /** If set, only a problem whose `name: where: text` matches this pattern counts as detecting the bug. */
  readonly finding?: RegExp | undefined
}

/** Prints the result of each hunt as it ends. Resolves to whether every bug was found within `seedsMax` seeds. */
export async function searchForBugs(
  hunts: readonly BugSearch[],
  { seedsMax, jobs }: { seedsMax: number; jobs: number },
): Promise<boolean> {
  const pool = new SeedProcessPool(jobs)
  const found = await Promise.all(
    hunts.map(async (one) => {
      const result = await pool.slot(() => find(pool, one, seedsMax))
      process.stdout.write(`${one.bug.name.padEnd(28)} ${result ?? 'NOT FOUND'}\n${' '.repeat(29)}(${one.bug.what})\n`)
      return result !== undefined
    }),
  )
  pool.close()
  const missed = hunts.filter((_, i) => !found[i]).map(({ bug }) => bug.name)
  if (missed.length > 0) process.stdout.write(`not found: ${missed.join(', ')}\n`)
  return missed.length === 0
}

async function find(
  pool: SeedProcessPool,
  { bug, task, finding }: BugSearch,
  seedsMax: number,
): Promise<string | undefined> {
  for (let seeds = 1; seeds <= seedsMax; seeds++) {
    const { problems } = await pool.run({ ...task, seed: task.seed + seeds - 1, bug: bug.name })
    const names = problems
      // A crash of the simulator itself does not count as detecting the bug.
      .filter(({ name, where, text }) => name !== 'broken' && (finding?.test(`${name}: ${where}: ${text}`) ?? true))
      .map(({ name }) => name)
    if (names.length > 0) return `seeds ${seeds}: ${[...new Set(names)].join(', ')}`
  }
  return undefined
}
