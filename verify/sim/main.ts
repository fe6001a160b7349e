// `npm run sim`: runs seeds of the simulation and prints what they found.
//
//   --seed N      run one seed, and print everything that happened
//   --seeds N     run N seeds from --from on (default 1)
//   --mode M      the profile: full (30 virtual seconds, the default), short (5), operators (backup, restore, clones and odd object
//                 stores), transactions, groups (classic, consumer and share groups), membership (nodes join and leave, partitions
//                 move), registry (the schema registry and schema id validation), link (a cluster link, promotion and failover), shards,
//                 cells (quiet peers among 24 shards),
//                 iceberg (writers of Iceberg tables), iceberg-takeover (a table that passes from cluster to cluster),
//                 schedules (scheduled delivery under clock jumps and compaction), responses (their order, leaders and epochs),
//                 recovery (an exactly-once pipeline with a backup, a link and Iceberg tables), jobs (queues, retries and locks),
//                 limits (a queue's rate and concurrency), streams (the tasks of a streams group), validation (its thread),
//                 compaction (little memory, expiring producers), expiry (transactional ids at their limit), unique-jobs, key-order,
//                 job-controls (priorities, the pause and cancellations), job-results (one outcome for each job), job-ids,
//                 payloads (their validation, with slow threads and changing configs), keys (lookups, with damaged indexes),
//                 racks (recovery with leader racks, and copies that read from a follower),
//                 rollback (a node returns from a disk snapshot), no-rollback (the same faults without that),
//                 positions (groups whose log is cut by rollbacks and accepted losses),
//                 readers (everything that holds a position in a topic, through two events of the topic's life),
//                 sick (nodes that hang, crawl or flap), distance (nodes that are far apart), scale (49,000 partitions on nodes with
//                 a finite CPU), or combined (transactions, consumer and share groups, moves, tiered storage, registry, backup,
//                 Iceberg and link in one cluster)
//   --every-mode  with --seeds: run them in the same processes, which saves cold starts, in every profile but the slow ones: full, scale,
//                 compaction, shards, cells, racks and iceberg-takeover
//   --features L  run these features (a,b,c) under the faults of the profile (default: combined): membership, transactions, transfers,
//                 consumers, queues, jobs, limits, registry, responses, schedules, operators, backup, iceberg, iceberg-takeover, link,
//                 replication, tiering, streams, unique-jobs, key-order, job-controls, payloads, validation, shards, cells, sick,
//                 job-results, job-ids, distance, racks, scale, keys
//   --nodes N     that many nodes (default: as many as --bug needs, or as the seed draws, mostly 3)
//   --builds B    one: today's build on every node; two: the last release on some
//                 (default: as the seed draws, mostly one)
//   --jobs N      processes (default: one per core)
//   --minutes N   begin no more seeds after so many minutes, and print what is skipped; the run fails if that is a regression seed, a
//                 planted bug, or all of --seeds
//   --regressions check the seeds of seeds.json (or that of --bug NAME), before any others: each must find its planted bug, and pass
//                 without it
//   --reseed      with --regressions: replace a seed that misses its bug with the next one that finds it (at most --seeds, 30)
//   --log         with --seed: print the nodes' logs
//   --without L   with --seed: leave out the faults with these numbers (1,4,7)
//   --shrink      with --seed: leave out every fault that the failure does not need
//   --bug NAME    plant a bug
//   --fixed       with --bug: use the faults that the bug needs, but do not plant it
//   --bugs        plant each bug in turn (or --bug NAME alone), and print its first finding, its time and the seeds that it took (at most
//                 --seeds, 30, from --from on; short ones, where those can show it); with --mode or --features, only their bugs;
//                 the bugs of --regressions are left out
//   --recorded    with --bugs and --mode: only the bugs with a recorded finding, each from its recorded seed on, and only that finding
//                 counts (implied by --mode combined)

import { availableParallelism } from 'node:os'
import { exitOnUsageError, parseProgramArguments, UsageError, wholeNumberOf } from '../../harness/command-line.ts'
import { whyReleasesMissing } from '../../harness/released/checkout.ts'
import { seedRangeOf } from '../../harness/seed-range.ts'
import { BUGS, PROFILE_NAMES, type ProfileName } from './profiles.ts'
import { formatSeedResult, reportCoverage, runBatch } from './runner/batch.ts'
import type { RunContext } from './runner/context.ts'
import { searchForBugs } from './runner/hunt.ts'
import { bugSearchesOf, firstTaskOf, regressionsOf, SIM_OPTIONS } from './runner/options.ts'
import { allowsMixedVersions } from './runner/plan-seed.ts'
import { SeedProcessPool } from './runner/pool.ts'
import { checkRegressions, saveReseeded } from './runner/regressions.ts'
import { runSeed } from './runner/run.ts'
import { shrink } from './runner/shrink.ts'
import type { SeedTask } from './runner/summary.ts'

const { values } = parseProgramArguments(import.meta.filename, { options: SIM_OPTIONS })

const { first, regressions, searches, seeds, without, jobs, minutes } = exitOnUsageError(() => {
  const hasMany = values.seeds !== undefined || values.bugs || values.regressions
  if (hasMany === (values.seed !== undefined)) {
    throw new UsageError('give either --seed N, or one of --seeds N, --bugs and --regressions')
  }
  const isNarrowed = [values.seed, values.mode, values.features, values.bug].some((value) => value !== undefined)
  if (values['every-mode'] && (values.seeds === undefined || values.bugs || values.reseed || isNarrowed)) {
    throw new UsageError('--every-mode needs --seeds N, and takes no --mode, --features, --bug, --bugs or --reseed')
  }
  if (values.reseed && !values.regressions) throw new UsageError('--reseed needs --regressions')
  if (values.recorded && !values.bugs) throw new UsageError('--recorded needs --bugs')
  if (Number(values.minutes) <= 0) throw new UsageError(`--minutes takes a number above 0, not '${values.minutes}'`)
  const omitted = values.without.split(',').filter(Boolean)
  return {
    first: firstTaskOf(values),
    regressions: regressionsOf(values),
    searches: bugSearchesOf(values),
    seeds: seedRangeOf({ from: values.from, seeds: values.seeds ?? '30' }).count,
    without: new Set(omitted.map((index) => wholeNumberOf('without', index, 0))),
    jobs: values.jobs === undefined ? Math.min(4, availableParallelism()) : wholeNumberOf('jobs', values.jobs),
    minutes: Number(values.minutes ?? Infinity),
  }
})
const SLOW_PROFILES: readonly ProfileName[] = [
  'full',
  'scale',
  'compaction',
  'shards',
  'cells',
  'racks',
  'iceberg-takeover',
]
const QUICK_PROFILES = PROFILE_NAMES.filter((name) => !SLOW_PROFILES.includes(name))
const bug = BUGS.find(({ name }) => name === first.bug)

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}

async function main(): Promise<number> {
  // With --bugs and --reseed, --seeds only limits the searches.
  const hasBatch = values.seeds !== undefined && !values.bugs && !values.reseed
  if (values.seed === undefined && !hasBatch) return runMany(undefined)
  const needsRelease =
    bug === undefined
      ? first.builds !== 'one' && first.nodes !== 1 && allowsMixedVersions(first)
      : bug.builds !== undefined
  const missing = needsRelease ? whyReleasesMissing() : undefined
  if (missing !== undefined) {
    const fails = first.builds !== undefined || bug !== undefined || process.env['CI'] === 'true'
    print(`upgrades ${fails ? "can't be tried" : 'are left out'}: ${missing}`)
    if (fails) return 1
  }
  const task: SeedTask = missing === undefined ? first : { ...first, builds: 'one' }
  return values.seed === undefined ? runMany(task) : runOne(task)
}

/** Runs the regression seeds, the searches for planted bugs, and the seeds from `batch` on, within one time budget. */
async function runMany(batch: SeedTask | undefined): Promise<number> {
  const pool = new SeedProcessPool(jobs)
  const endMs = performance.now() + minutes * 60_000
  const context: RunContext = { pool, print, isOutOfTime: () => performance.now() > endMs }
  const checked = await checkRegressions(context, regressions, values.reseed ? seeds : 1)
  if (checked.reseeded.length > 0) saveReseeded(checked.reseeded)
  for (const entry of checked.reseeded) print(`verify/sim/seeds.json now has seed ${entry.seed} for ${entry.bug}`)
  const failures = [...checked.failures, ...(await searchForBugs(context, searches, seeds))]
  if (batch !== undefined) {
    for (const mode of values['every-mode'] ? QUICK_PROFILES : [batch.mode]) {
      failures.push(...(await runBatch(context, { ...batch, mode }, seeds)))
    }
  }
  pool.close()
  // The verification report quotes the last line of a failed command.
  for (const failure of failures) print(failure)
  return failures.length === 0 ? 0 : 1
}

async function runOne(task: SeedTask): Promise<number> {
  const options = { ...task, without, bug }
  if (values.shrink) return shrink(options, print)
  const result = await runSeed({ ...options, ...(values.log ? { log: print } : {}) })
  for (const line of result.story) print(line)
  reportCoverage(result.coverage, print)
  print(formatSeedResult(task, result, Infinity))
  return result.problems.length === 0 ? 0 : 1
}

process.exitCode = await main()
