// Runs many seeds in a pool of processes, and prints their findings and their coverage.

import { execFileSync } from 'node:child_process'
import { SeedProcessPool } from './pool.ts'
import { formatRerunCommand, type Coverage, type Summary, type SeedTask } from './summary.ts'

/** One seed in this many is run twice, and the two traces must be equal. */
const TWICE_EVERY = 25
/** A run of at least this many seeds fails if a coverage counter stays at zero. */
const COVERING_SEEDS = 200

/** Runs the seeds, starting none after `minutes`. Resolves to whether the run passed. */
export async function runBatch(
  tasks: readonly SeedTask[],
  { jobs, minutes }: { jobs: number; minutes: number },
): Promise<boolean> {
  const startedMs = Date.now()
  const pool = new SeedProcessPool(jobs)
  const last = tasks.at(-1)
  let [ran, virtualMs, operations, acknowledged, faults] = [0, 0, 0, 0, 0]
  const failed: number[] = []
  const coverage: Record<string, number> = {}
  const one = async (task: SeedTask, twice: boolean): Promise<void> => {
    if (Date.now() > startedMs + minutes * 60_000) return
    const summary = await pool.run(task)
    ran += 1
    virtualMs += summary.virtualMs
    operations += summary.operations
    acknowledged += summary.acknowledged
    faults += summary.faults
    // Count coverage only for seeds of the requested profile, not for regression seeds of other profiles.
    const reached = task.mode === last?.mode ? summary.coverage : {}
    for (const [name, count] of Object.entries(reached)) coverage[name] = (coverage[name] ?? 0) + count
    const again = twice ? await pool.run(task) : summary
    const differs = again.traceHash !== summary.traceHash
    if (differs) printLine(`seed ${task.seed}: two runs differ: ${summary.traceHash}, ${again.traceHash}`)
    if (summary.problems.length > 0) printSeedResult(task, summary, 4)
    if (differs || summary.problems.length > 0) failed.push(task.seed)
  }
  await Promise.all(tasks.map((task, i) => pool.slot(() => one(task, i % TWICE_EVERY === 0))))
  pool.close()
  const seconds = (Date.now() - startedMs) / 1000
  printLine(
    `${ran} seeds (${last?.mode}), ${failed.length} failed; ${operations} operations, ${acknowledged} records acknowledged, ` +
      `${faults} faults; ${(virtualMs / 1000).toFixed(0)} virtual seconds in ${seconds.toFixed(1)} s ` +
      `(${((ran * 60) / seconds).toFixed(0)} seeds a minute, ${(virtualMs / 1000 / seconds).toFixed(1)} virtual seconds a second)`,
  )
  reportCoverage(coverage)
  const unreached = Object.keys(coverage).filter((name) => coverage[name] === 0)
  // Only an unmodified profile is expected to reach every counter.
  const isProfile = last?.nodes === undefined && last?.features === undefined
  const isVacuous = ran >= COVERING_SEEDS && isProfile && unreached.length > 0
  if (isVacuous) printLine(`never reached in ${ran} seeds: ${unreached.join(', ')}`)
  // The verification report quotes the last line of a failed command.
  if (failed.length > 0) printLine(`failed seeds: ${failed.join(', ')}`)
  return failed.length === 0 && !isVacuous
}

export function reportCoverage(coverage: Coverage): void {
  const counts = Object.entries(coverage).map(([name, count]) => `${count} ${name}`)
  if (counts.length > 0) printLine(`coverage: ${counts.join(', ')}`)
}

export function printSeedResult(task: SeedTask, summary: Summary, problemsMax: number): void {
  const { problems, operations, acknowledged, faults, starts, traceHash } = summary
  const what = `${operations} operations, ${acknowledged} records acknowledged, ${faults} faults`
  printLine(`seed ${task.seed} (${task.mode}): ${what}, ${starts} starts, trace ${traceHash}`)
  for (const { name, where, text } of problems.slice(0, problemsMax)) printLine(`  ${name}: ${where}: ${text}`)
  if (problems.length === 0) return
  if (problems.length > problemsMax) printLine(`  … and ${problems.length - problemsMax} more`)
  printLine(`  again: ${formatRerunCommand(task)}    (commit ${commit()})`)
}

export function printLine(line: string): void {
  process.stdout.write(`${line}\n`)
}

function commit(): string {
  try {
    return execFileSync('git', ['rev-parse', '--short', 'HEAD'], { encoding: 'utf8' }).trim()
  } catch {
    return 'unknown'
  }
}
