// `npm run sim`: runs seeds of the simulation and says what they found.
//
//   --seed N      run one seed, with everything that it found
//   --seeds N     run N seeds from --from on (default 1)
//   --nodes N     that many nodes (default: as the seed draws, mostly 3)
//   --builds B    one: today's build on every node; two: a released one on some; or the version of that release, such as 0.2.0
//                 (default: as the seed draws, mostly one)
//   --mode M      full (30 virtual seconds, the default), short (5), operators (backup, restore, clone, trim and odd object stores),
//                 transactions, groups (classic, consumer and share groups), membership (nodes join and leave, partitions move),
//                 registry (the schema registry and schema id validation), or link (a cluster link, promotion and failover)
//   --jobs N      processes (default: one per core)
//   --minutes N   begin no more seeds after so many minutes
//   --regressions run the seeds that once found something, first
//   --log         with --seed: the node's log
//   --without L   with --seed: leave out the faults of these numbers (1,4,7)
//   --shrink      with --seed: leave out every fault that the failure does without
//   --bug NAME    plant an error between the node and its ports
//   --bugs        plant each of them in turn (or --bug NAME alone), and say what finds it and after how many seeds (at most
//                 --seeds, 30, from --from on; short ones, where those can show it); with --mode, only the bugs of that simulation

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { commandLine } from '../../harness/command-line.ts'
import { whyMissing } from '../../harness/released/checkout.ts'
import { findRelease, RELEASES } from '../../harness/released/releases.ts'
import { type Bug, BUGS } from './world/bug.ts'
import type { BuildCount } from './cluster/builds.ts'
import { hunt } from './runner/hunt.ts'
import { Pool, type Summary } from './runner/pool.ts'
import { runAnySeed } from './runner/seed.ts'
import { shrink } from './runner/shrink.ts'
import { commandFor, type Coverage, OWN_MODES, type OwnMode, type SeedMode, summarize } from './runner/summary.ts'

async function main(): Promise<number> {
  const { values } = commandLine(import.meta.filename, {
    options: {
      seed: { type: 'string' },
      seeds: { type: 'string' },
      from: { type: 'string', default: '1' },
      nodes: { type: 'string' },
      builds: { type: 'string' },
      mode: { type: 'string' },
      jobs: { type: 'string', default: String(Math.min(4, availableParallelism())) },
      minutes: { type: 'string' },
      regressions: { type: 'boolean', default: false },
      log: { type: 'boolean', default: false },
      without: { type: 'string', default: '' },
      shrink: { type: 'boolean', default: false },
      bug: { type: 'string' },
      bugs: { type: 'boolean', default: false },
    },
  })
  const bug = values.bug === undefined ? undefined : bugOf(values.bug)
  const mode = modeOf(values.mode ?? bug?.mode ?? 'full')
  const fits = (one: Bug): boolean => ownMode(one.mode) === ownMode(mode)
  if (bug !== undefined && !fits(bug)) throw new Error(`--bug ${bug.name} is not for --mode ${mode}`)
  const nodes = values.nodes === undefined ? undefined : Number(values.nodes)
  if (values.bugs) {
    const bugs = bug === undefined ? BUGS.filter((one) => values.mode === undefined || fits(one)) : [bug]
    const from = Number(values.from)
    const seedsMax = Number(values.seeds ?? 30)
    const given = values.mode === undefined ? undefined : mode
    const jobs = Number(values.jobs)
    const found = await hunt(bugs, { mode: given, nodes, from, seedsMax, jobs })
    return found.every(({ seeds }) => seeds !== undefined) ? 0 : 1
  }
  const wanted = values.builds === undefined ? undefined : buildsOf(values.builds)
  // Most planted errors, and nodes by themselves, need none.
  const isOneBuild = wanted === 'one' || nodes === 1 || ['operators', 'registry', 'link'].includes(mode)
  const needsNone = bug === undefined ? isOneBuild : bug.builds === undefined
  const missing = needsNone ? undefined : whyMissing()
  if (missing !== undefined) {
    const fails = wanted !== undefined || bug !== undefined || process.env['CI'] === 'true'
    say(`upgrades ${fails ? "can't be tried" : 'are left out'}: ${missing}`)
    if (fails) return 1
  }
  const builds = missing === undefined ? wanted : 'one'
  if (values.seed !== undefined) {
    const seed = Number(values.seed)
    const without = new Set(
      values.without
        .split(',')
        .filter((text) => text !== '')
        .map(Number),
    )
    const options = { seed, mode, nodes, builds, without, bug }
    if (values.shrink) return shrink(options, say)
    const result = await runAnySeed({ ...options, ...(values.log ? { log: say } : {}) })
    for (const line of result.story) say(line)
    reportCoverage(result.coverage ?? {})
    report(summarize(result, options), Infinity)
    return result.problems.length === 0 ? 0 : 1
  }
  if (values.seeds === undefined) {
    console.error('--seed N or --seeds N says which; --help says the rest')
    return 2
  }
  const minutes = values.minutes === undefined ? Infinity : Number(values.minutes)
  return runMany({
    mode,
    nodes,
    builds,
    from: Number(values.from),
    count: Number(values.seeds),
    jobs: Number(values.jobs),
    untilMs: Date.now() + minutes * 60_000,
    first: values.regressions ? regressions().filter((one) => missing === undefined || one.builds === 'one') : [],
    bug: bug?.name,
  })
}

interface Many {
  readonly mode: SeedMode
  readonly nodes: number | undefined
  readonly builds: BuildCount | undefined
  readonly from: number
  readonly count: number
  readonly jobs: number
  readonly untilMs: number
  readonly first: readonly Regression[]
  readonly bug: string | undefined
}

/** Every so many seeds, one is run twice, and the two must be the same. */
const TWICE_EVERY = 25
/** A run of so many seeds fails if a coverage counter stays at zero. */
const COVERING_SEEDS = 200

async function runMany(many: Many): Promise<number> {
  const { mode, nodes, builds, from, count, jobs, untilMs, first, bug } = many
  const startedMs = Date.now()
  const pool = new Pool(jobs)
  let [ran, virtualMs, operations, acknowledged, faults, failed] = [0, 0, 0, 0, 0, 0]
  const coverage: Record<string, number> = {}
  const one = async (chosen: Regression, twice: boolean): Promise<void> => {
    if (Date.now() > untilMs) return
    const { seed } = chosen
    const task = { ...chosen, bug }
    const summary = await pool.run(task)
    ran += 1
    virtualMs += summary.virtualMs
    operations += summary.operations
    acknowledged += summary.acknowledged
    faults += summary.faults
    for (const [name, count] of Object.entries(summary.coverage)) {
      coverage[name] = (coverage[name] ?? 0) + count
    }
    const again = twice ? await pool.run(task) : summary
    const differs = again.traceHash !== summary.traceHash
    if (differs) say(`seed ${seed}: two runs differ: ${summary.traceHash}, ${again.traceHash}`)
    if (summary.problems.length > 0) report(summary, 4)
    if (differs || summary.problems.length > 0) failed += 1
  }
  const seeds = Array.from({ length: count }, (_, i) => ({ seed: from + i, mode, nodes, builds }))
  const all = [...first, ...seeds]
  await Promise.all(all.map((task, i) => pool.slot(() => one(task, i % TWICE_EVERY === 0))))
  pool.close()
  const seconds = (Date.now() - startedMs) / 1000
  say(
    `${ran} seeds (${mode}), ${failed} failed; ${operations} operations, ${acknowledged} records acknowledged, ` +
      `${faults} faults; ${(virtualMs / 1000).toFixed(0)} virtual seconds in ${seconds.toFixed(1)} s ` +
      `(${((ran * 60) / seconds).toFixed(0)} seeds a minute, ${(virtualMs / 1000 / seconds).toFixed(1)} virtual seconds a second)`,
  )
  reportCoverage(coverage)
  const unreached = Object.keys(coverage).filter((name) => coverage[name] === 0)
  const isVacuous = ran >= COVERING_SEEDS && nodes === undefined && unreached.length > 0
  if (isVacuous) say(`never reached in ${ran} seeds: ${unreached.join(', ')}`)
  return failed === 0 && !isVacuous ? 0 : 1
}

function reportCoverage(coverage: Coverage): void {
  const counts = Object.entries(coverage).map(([name, count]) => `${count} ${name}`)
  if (counts.length > 0) say(`coverage: ${counts.join(', ')}`)
}

function report(summary: Summary, most: number): void {
  const { seed, mode, problems } = summary
  const what = `${summary.operations} operations, ${summary.acknowledged} records acknowledged, ${summary.faults} faults`
  say(`seed ${seed} (${mode}): ${what}, ${summary.starts} starts, trace ${summary.traceHash}`)
  for (const { name, where, text } of problems.slice(0, most)) say(`  ${name}: ${where}: ${text}`)
  if (problems.length === 0) return
  if (problems.length > most) say(`  … and ${problems.length - most} more`)
  say(`  again: ${commandFor(summary)}    (commit ${commit()})`)
}

interface Regression {
  readonly seed: number
  readonly mode: SeedMode
  readonly nodes: number | undefined
  readonly builds: BuildCount | undefined
}

/** Seeds that once found something (`seeds.json`), with what it was; with one build, unless two were needed for it. */
function regressions(): Regression[] {
  const text = readFileSync(new URL('seeds.json', import.meta.url), 'utf8')
  const seeds = JSON.parse(text) as (Omit<Regression, 'mode'> & { readonly mode: string })[]
  return seeds.map(({ seed, mode, nodes, builds = 'one' }) => {
    return { seed, mode: modeOf(mode), nodes, builds }
  })
}

function commit(): string {
  try {
    return execFileSync('git', ['rev-parse', '--short', 'HEAD'], { encoding: 'utf8' }).trim()
  } catch {
    return 'unknown'
  }
}

function modeOf(text: string): SeedMode {
  const mode = text === 'full' || text === 'short' ? text : ownMode(text)
  if (mode === undefined) throw new Error(`--mode ${text}: full, short, ${OWN_MODES.join(', ')}`)
  return mode
}

function ownMode(text: string | undefined): OwnMode | undefined {
  return OWN_MODES.find((mode) => mode === text)
}

function buildsOf(text: string): BuildCount {
  if (text === 'one' || text === 'two') return text
  const release = findRelease(text)
  if (release !== undefined) return release.version
  throw new Error(`--builds ${text}: one, two, ${RELEASES.map(({ version }) => version).join(', ')}`)
}

function bugOf(name: string): Bug {
  const found = BUGS.find((bug) => bug.name === name)
  if (found !== undefined) return found
  throw new Error(`--bug ${name}: there are ${BUGS.map((bug) => bug.name).join(', ')}`)
}

function say(line: string): void {
  process.stdout.write(`${line}\n`)
}

process.exitCode = await main()
