// `npm run sim`: runs seeds of the simulation and prints what they found.
//
//   --seed N      run one seed, and print everything that happened
//   --seeds N     run N seeds from --from on (default 1)
//   --mode M      the profile: full (30 virtual seconds, the default), short (5), operators (backup, restore, clones and odd object
//                 stores), transactions, groups (classic, consumer and share groups), membership (nodes join and leave, partitions
//                 move), registry (the schema registry and schema id validation), link (a cluster link, promotion and failover), shards,
//                 iceberg (writers of Iceberg tables), or combined (transactions, queues, moves, tiered storage, registry and link in
//                 one cluster)
//   --features L  run these features (a,b,c) under the faults of the profile (default: combined): membership, transactions, consumers,
//                 queues, registry, operators, link, replication, tiering, shards, iceberg
//   --nodes N     that many nodes (default: as the seed draws, mostly 3)
//   --builds B    one: today's build on every node; two: a released one on some; or the version of that release, such as 0.2.0
//                 (default: as the seed draws, mostly one)
//   --jobs N      processes (default: one per core)
//   --minutes N   begin no more seeds after so many minutes
//   --regressions first run the seeds that once found a bug
//   --log         with --seed: print the nodes' logs
//   --without L   with --seed: leave out the faults with these numbers (1,4,7)
//   --shrink      with --seed: leave out every fault that the failure does not need
//   --bug NAME    plant a bug
//   --bugs        plant each bug in turn (or --bug NAME alone), and print what finds it and after how many seeds (at most --seeds, 30,
//                 from --from on; short ones, where those can show it); with --mode or --features, only their bugs
//   --recorded    with --bugs and --mode: only the bugs with a recorded finding, each from its recorded seed on, and only that finding
//                 counts (implied by --mode combined)

import { availableParallelism } from 'node:os'
import { parseProgramArguments } from '../../harness/command-line.ts'
import { whyReleasesMissing } from '../../harness/released/checkout.ts'
import { findRelease, RELEASES } from '../../harness/released/releases.ts'
import type { BuildMix } from './cluster/builds.ts'
import { BUGS, featureOf, FEATURES, PROFILE_NAMES, type ProfileName, profileOf } from './profiles.ts'
import { EXPECTED_BUG_FINDINGS } from './recorded-findings.ts'
import { printSeedResult, reportCoverage, runBatch, printLine } from './runner/batch.ts'
import { type BugSearch, searchForBugs } from './runner/hunt.ts'
import { featuresOf, allowsMixedVersions } from './runner/plan-seed.ts'
import { runSeed } from './runner/run.ts'
import { shrink } from './runner/shrink.ts'
import type { SeedTask } from './runner/summary.ts'
import regressions from './seeds.json' with { type: 'json' }
import type { Bug } from './world/bug.ts'

const { values } = parseProgramArguments(import.meta.filename, {
  options: {
    seed: { type: 'string' },
    seeds: { type: 'string' },
    from: { type: 'string', default: '1' },
    nodes: { type: 'string' },
    builds: { type: 'string' },
    mode: { type: 'string' },
    features: { type: 'string' },
    jobs: { type: 'string', default: String(Math.min(4, availableParallelism())) },
    minutes: { type: 'string' },
    regressions: { type: 'boolean', default: false },
    log: { type: 'boolean', default: false },
    without: { type: 'string', default: '' },
    shrink: { type: 'boolean', default: false },
    bug: { type: 'string' },
    bugs: { type: 'boolean', default: false },
    recorded: { type: 'boolean', default: false },
  },
})

async function main(): Promise<number> {
  const bug = values.bug === undefined ? undefined : named('bug', BUGS, values.bug)
  const features = values.features?.split(',').map((name) => named('features', FEATURES, name).name)
  const mode = modeOf(values.mode ?? (features === undefined ? bug && profileOf(bug) : 'combined') ?? 'full')
  const nodes = values.nodes === undefined ? undefined : Number(values.nodes)
  const first: SeedTask = { seed: Number(values.seed ?? values.from), mode, features, nodes, bug: bug?.name }
  const jobs = Number(values.jobs)
  if (bug !== undefined && !featuresOf(first).includes(featureOf(bug))) {
    throw new Error(`--bug ${bug.name} needs the feature ${featureOf(bug).name}`)
  }
  if (values.bugs) {
    const hunts = (bug === undefined ? BUGS : [bug]).flatMap((one) => huntOf(one, first) ?? [])
    if (hunts.length === 0) throw new Error('no planted bug fits these options')
    return (await searchForBugs(hunts, { seedsMax: Number(values.seeds ?? 30), jobs })) ? 0 : 1
  }
  const wanted = values.builds === undefined ? undefined : buildsOf(values.builds)
  const needsRelease =
    bug === undefined ? wanted !== 'one' && nodes !== 1 && allowsMixedVersions(first) : bug.builds !== undefined
  const missing = needsRelease ? whyReleasesMissing() : undefined
  if (missing !== undefined) {
    const fails = wanted !== undefined || bug !== undefined || process.env['CI'] === 'true'
    printLine(`upgrades ${fails ? "can't be tried" : 'are left out'}: ${missing}`)
    if (fails) return 1
  }
  const task = { ...first, builds: missing === undefined ? wanted : 'one' } as const
  if (values.seed !== undefined) return runOne(task, bug)
  if (values.seeds === undefined) {
    console.error('--seed N or --seeds N says which; --help says the rest')
    return 2
  }
  const seeds = Array.from({ length: Number(values.seeds) }, (_, i) => ({ ...task, seed: task.seed + i }))
  const earlier = (values.regressions ? regressions : []).map((one): SeedTask => ({
    seed: one.seed,
    mode: modeOf(one.mode),
    nodes: one.nodes,
    builds: 'one',
    bug: task.bug,
  }))
  return (await runBatch([...earlier, ...seeds], { jobs, minutes: Number(values.minutes ?? Infinity) })) ? 0 : 1
}

async function runOne(task: SeedTask, bug: Bug | undefined): Promise<number> {
  const without = new Set(values.without.split(',').filter(Boolean).map(Number))
  const options = { ...task, without, bug }
  if (values.shrink) return shrink(options, printLine)
  const result = await runSeed({ ...options, ...(values.log ? { log: printLine } : {}) })
  for (const line of result.story) printLine(line)
  reportCoverage(result.coverage)
  printSeedResult(task, result, Infinity)
  return result.problems.length === 0 ? 0 : 1
}

/** Returns the search for this bug, or undefined if the command line does not select it. */
function huntOf(bug: Bug, given: SeedTask): BugSearch | undefined {
  const task = { ...given, nodes: given.nodes ?? bug.nodes }
  if (given.features !== undefined) return featuresOf(given).includes(featureOf(bug)) ? { bug, task } : undefined
  if (values.recorded || (given.mode === 'combined' && given.bug === undefined)) {
    const recorded = EXPECTED_BUG_FINDINGS[given.mode]?.[bug.name]
    return recorded && { bug, task: { ...task, seed: recorded.seed }, finding: recorded.finding }
  }
  const home = profileOf(bug)
  if (values.mode === undefined) return { bug, task: { ...task, mode: home === 'full' ? (bug.mode ?? 'short') : home } }
  const isSelected = given.bug !== undefined || home === (given.mode === 'short' ? 'full' : given.mode)
  return isSelected ? { bug, task: { ...task, mode: bug.mode ?? given.mode } } : undefined
}

function named<T extends { readonly name: string }>(flag: string, all: readonly T[], name: string): T {
  const found = all.find((one) => one.name === name)
  if (found === undefined) throw new Error(`--${flag} ${name}: there are ${all.map((one) => one.name).join(', ')}`)
  return found
}

function modeOf(text: string): ProfileName {
  const mode = PROFILE_NAMES.find((name) => name === text)
  if (mode === undefined) throw new Error(`--mode ${text}: ${PROFILE_NAMES.join(', ')}`)
  return mode
}

function buildsOf(text: string): BuildMix {
  if (text === 'one' || text === 'two') return text
  const release = findRelease(text)
  if (release !== undefined) return release.version
  throw new Error(`--builds ${text}: one, two, ${RELEASES.map(({ version }) => version).join(', ')}`)
}

process.exitCode = await main()
