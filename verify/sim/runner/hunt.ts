// Plants each bug in turn, and counts the seeds until something finds it.

import { formatSeedRange } from '../../../harness/seed-range.ts'
import type { Bug } from '../world/bug.ts'
import type { RunContext, RunFailures } from './context.ts'
import { matchesFinding, type SeedTask } from './summary.ts'

export interface BugSearch {
  readonly bug: Bug
  /** The first seed to try. */
  readonly task: SeedTask
  /** If set, only a problem whose `name: where: text` matches this pattern counts as detecting the bug. */
  readonly finding?: RegExp | undefined
}

export interface SearchResult {
  readonly outcome: 'found' | 'missed' | 'skipped'
  readonly tried: number
  /** The names of the problems that revealed the bug. */
  readonly findings: readonly string[]
  /** Why seeds gave no result, because they hung or crashed the simulator. That does not count as detecting the bug. */
  readonly broken: readonly string[]
  readonly seconds: number
}

const ANY_FINDING = /^/

/** Prints the result of each search as it ends. Fails unless every bug is found within `seedsMax` seeds and the time budget. */
export async function searchForBugs(
  context: RunContext,
  searches: readonly BugSearch[],
  seedsMax: number,
): Promise<RunFailures> {
  const results = await Promise.all(
    searches.map(async (search) => {
      const result = await context.pool.slot(() => findBug(context, search, seedsMax))
      context.print(describeSearch(search, result))
      return result
    }),
  )
  const listed = (outcome: SearchResult['outcome'], label: string): string[] => {
    const names = searches.filter((_, i) => results[i]!.outcome === outcome).map(({ bug }) => bug.name)
    return names.length === 0 ? [] : [`${label}: ${names.join(', ')}`]
  }
  return [...listed('missed', 'not found'), ...listed('skipped', '--minutes ran out before these bugs were found')]
}

export async function findBug(
  { pool, isOutOfTime }: Omit<RunContext, 'print'>,
  { bug, task, finding = ANY_FINDING }: BugSearch,
  seedsMax: number,
): Promise<SearchResult> {
  const startedMs = performance.now()
  const broken: string[] = []
  const ended = (outcome: SearchResult['outcome'], tried: number, findings: string[] = []): SearchResult => {
    return { outcome, tried, findings, broken, seconds: (performance.now() - startedMs) / 1000 }
  }
  for (let tried = 0; tried < seedsMax; tried++) {
    if (isOutOfTime()) return ended('skipped', tried)
    const { problems } = await pool.run({ ...task, seed: task.seed + tried, bug: bug.name, endsAt: finding })
    const names = new Set<string>()
    for (const problem of problems) {
      if (problem.name === 'broken') broken.push(`${problem.where} is broken: ${problem.text}`)
      else if (matchesFinding(problem, finding)) names.add(problem.name)
    }
    if (names.size > 0) return ended('found', tried + 1, [...names])
  }
  return ended('missed', seedsMax)
}

export function describeSearch({ bug, task }: BugSearch, result: SearchResult): string {
  const first = `${bug.name.padEnd(28)} ${describeResult(task, result)}`
  return [first, `(${bug.what}; ${result.seconds.toFixed(1)} s)`, ...result.broken].join(`\n${' '.repeat(29)}`)
}

function describeResult(task: SeedTask, result: SearchResult): string {
  if (result.tried === 0) return 'SKIPPED'
  const seeds = `${formatSeedRange({ from: task.seed, count: result.tried })} (${task.mode})`
  if (result.outcome === 'found') return `${seeds}: ${result.findings.join(', ')}`
  return result.outcome === 'missed' ? `NOT FOUND by ${seeds}` : `SKIPPED after ${seeds}`
}
