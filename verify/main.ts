// `npm run verify [PART…]`: the checks that take too long for `npm test`, or need more than npm. Each installs what it needs.
//
//   npm run verify                      the gate: every part and every planted bug, within three hours on two cores
//   npm run verify simulation clients   these parts
//   --release                           what a release must pass: the gate, the upgrades, the real failures and the hour's soak
//   --rotation                          every choice that the gate takes only with some seeds, and the suites that it has no room for
//   --sample                            what CI runs, always with the same seeds; it writes no report
//   --nightly                           use the seed of today's date (UTC) instead of the version's
//   --seed N                            use this seed instead of the version's, to repeat another run; it writes no report
//   --list                              print the parts and their commands, and run nothing
//   --only TEXT                         only the commands that contain this text; may be repeated
//   --share I/N                         only every Nth of the commands, from the Ith on
//   --report FILE                       the report (default: verify-report.md)
//   --again                             also run the commands that have passed
//   --check-release                     run nothing, and fail unless this commit may be tagged (verify/releasing.md)
//   --release-commit                    run nothing, and print the commit to tag for the version in package.json
//
// The seed is derived from the last release, so the next version keeps it through every fix. It decides the seeds of all random searches,
// and which clients and scenarios the gate takes.
//
// Each result goes into the report at once, with a fingerprint of its inputs: the product, and the files of its own suite. A run skips the
// commands that have passed on the same inputs, so repeating an interrupted run resumes it, in any clone that has the report. `--rotation`
// also skips those that have passed on any commit since the last release. A failure does not stop the run. The exit code is 0 only if no
// command failed. A command that this machine can't run is reported with the reason, and fails only in the sample.

import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { exitOnUsageError, parseProgramArguments, UsageError, wholeNumberOf } from '../harness/command-line.ts'
import { ROOT } from '../harness/paths.ts'
import { LAST_RELEASE } from '../harness/released/releases.ts'
import { parseShare, testsOfShare } from '../harness/share.ts'
import { VERSION } from '#foundation/base/version.ts'
import { partsOf } from './parts.ts'
import { Checkout } from './runner/checkout.ts'
import { budgetSecondsOf, type Job, jobsOf, type Part, textOf, type Tier } from './runner/part.ts'
import { frozenCommitOf, notesOfReport, problemsOfChangelog, problemsOfReport } from './runner/release-check.ts'
import { ReportFile } from './runner/report-file.ts'
import type { Step } from './runner/report.ts'
import { type Finished, planOf, runInOrder, runOverlapped, summarize } from './runner/run-jobs.ts'
import { seedAfterRelease, seedOfDay } from './runner/seed.ts'

const { values: options, positionals: names } = parseProgramArguments(import.meta.filename, {
  allowPositionals: true,
  options: {
    rotation: { type: 'boolean', default: false },
    release: { type: 'boolean', default: false },
    sample: { type: 'boolean', default: false },
    nightly: { type: 'boolean', default: false },
    seed: { type: 'string' },
    list: { type: 'boolean', default: false },
    only: { type: 'string', multiple: true, default: [] },
    share: { type: 'string' },
    report: { type: 'string' },
    again: { type: 'boolean', default: false },
    'check-release': { type: 'boolean', default: false },
    'release-commit': { type: 'boolean', default: false },
  },
})

const RELEASE_REPORT = path.join(ROOT, 'verify/report.md')

const question = (['check-release', 'release-commit'] as const).find((name) => options[name])
const reportFile = question === undefined ? path.resolve(options.report ?? 'verify-report.md') : RELEASE_REPORT
const checkout = new Checkout(ROOT, [reportFile, RELEASE_REPORT])
const readChangelog = (): string => readFileSync(path.join(ROOT, 'CHANGELOG.md'), 'utf8')

function chooseTier(): Tier {
  if (question !== undefined && process.argv.length > 3) throw new UsageError(`--${question} takes no other arguments`)
  const [tier = 'gate', other] = (['release', 'rotation', 'sample'] as const).filter((name) => options[name])
  if (other !== undefined) throw new UsageError(`choose either --${tier} or --${other}`)
  return tier
}

function chooseSeed(): { seed: number; origin: string } {
  if ([options.sample, options.nightly, options.seed !== undefined].filter(Boolean).length > 1) {
    throw new UsageError('--sample, --nightly and --seed each set the seed; choose one')
  }
  if (options.nightly) return { seed: seedOfDay(Date.now()), origin: "derived from today's date" }
  if (options.sample) return { seed: 1, origin: 'as always in the sample' }
  if (options.seed !== undefined) return { seed: wholeNumberOf('seed', options.seed), origin: 'from --seed' }
  return { seed: seedAfterRelease(LAST_RELEASE.version), origin: `as for every commit after ${LAST_RELEASE.version}` }
}

function chooseJobs(parts: readonly Part[], tier: Tier, seed: number): Job[] {
  const known = parts.map(({ name }) => name)
  const unknown = names.filter((name) => !known.includes(name))
  if (unknown.length > 0)
    throw new UsageError(`no such part: ${unknown.join(', ')}. The parts are: ${known.join(', ')}`)
  const chosen = parts.filter(({ name }) => names.length === 0 || names.includes(name))
  const jobs = chosen.flatMap((part) => jobsOf(part, tier, seed))
  const empty = names.filter((name) => !jobs.some(({ part }) => part.name === name))
  if (empty.length > 0) throw new UsageError(`the ${tier} has no command of: ${empty.join(', ')}`)
  const contains = ({ command }: Job, text: string): boolean => textOf(command).includes(text)
  const unmatched = options.only.filter((text) => !jobs.some((job) => contains(job, text)))
  if (unmatched.length > 0) {
    throw new UsageError(`no command contains: ${unmatched.join(', ')}. --list shows the commands.`)
  }
  const matching = jobs.filter((job) => options.only.length === 0 || options.only.some((text) => contains(job, text)))
  return options.share === undefined ? matching : testsOfShare(matching, parseShare(options.share))
}

function list(jobs: readonly Job[]): void {
  for (const [part, own] of Map.groupBy(jobs, (job) => job.part)) {
    console.log(`${part.name}: ${part.what}`)
    for (const { command, budgetSeconds } of own) {
      console.log(`    ${textOf(command)}${budgetSeconds === undefined ? '' : `  # ${budgetSeconds} s`}`)
    }
  }
}

function openReport(parts: readonly Part[], seed: number): ReportFile {
  return new ReportFile({
    checkout,
    file: reportFile,
    plan: planOf(parts, seed),
    released: LAST_RELEASE.commit,
    docsReadBy: (suite) => parts.find(({ name }) => name === suite)?.docsRead,
  })
}

async function checkRelease(): Promise<number> {
  const { seed } = chooseSeed()
  const parts = partsOf(seed)
  const [report, plan] = [openReport(parts, seed), planOf(parts, seed)]
  // Only this check needs the parser of TypeScript.
  const { notesOfMutants } = await import('./mutants/counts.ts')
  const notes = [...(await notesOfMutants(LAST_RELEASE.commit)), ...notesOfReport(report, plan)]
  const problems = [
    ...(checkout.isClean() ? [] : ['There are uncommitted changes, which the tag would not have.']),
    ...problemsOfChangelog(readChangelog(), VERSION, checkout),
    ...problemsOfReport(report, plan),
  ]
  const verdict = `This commit may ${problems.length === 0 ? '' : 'not '}be tagged v${VERSION}.`
  console.log([...notes, ...problems, verdict].join('\n'))
  return problems.length === 0 ? 0 : 1
}

function printReleaseCommit(): number {
  const frozen = frozenCommitOf(readChangelog(), VERSION)
  const commit = frozen === undefined ? undefined : checkout.lastWithSourcesOf(frozen)
  if (commit !== undefined) console.log(commit)
  else
    console.error(
      `The changelog of ${VERSION} must begin with "Commit ID.", naming a commit of this checkout's history.`,
    )
  return commit === undefined ? 1 : 0
}

function run(jobs: readonly Job[], parts: readonly Part[], seed: number): Promise<Finished[]> {
  const where = { cwd: ROOT, output: process.stdout }
  if (options.sample) return runOverlapped(jobs, where)
  if (options.seed !== undefined) return runInOrder(jobs, where)
  if (!existsSync(path.dirname(reportFile)))
    throw new UsageError(`--report: there is no folder ${path.dirname(reportFile)}`)
  if (!checkout.hasSourcesOf('HEAD'))
    console.log('There are uncommitted changes. A result that depends on them counts only for a commit that has them.')
  const report = openReport(parts, seed)
  const passOf = (step: Step) => (options.rotation ? report.passSinceReleaseOf(step) : report.passOf(step))
  return runInOrder(jobs, { ...where, report, ...(!options.again && { passOf }) })
}

async function main(): Promise<number> {
  const tier = exitOnUsageError(chooseTier)
  if (question !== undefined) return question === 'check-release' ? checkRelease() : printReleaseCommit()
  const { seed, origin } = exitOnUsageError(chooseSeed)
  const parts = partsOf(seed)
  const jobs = exitOnUsageError(() => chooseJobs(parts, tier, seed))
  const budget =
    budgetSecondsOf(jobs) > 0 ? `, with budgets of ${Math.ceil(budgetSecondsOf(jobs) / 60)} min in all` : ''
  const heading = `Seed ${seed}, ${origin}. Commands chosen from the ${tier}: ${jobs.length}${budget}.`
  console.log(heading)
  if (options.list) {
    list(jobs)
    return 0
  }
  const { lines, failed } = summarize(await exitOnUsageError(() => run(jobs, parts, seed)), options.sample)
  console.log([heading, ...lines].join('\n'))
  return failed === 0 ? 0 : 1
}

process.exitCode = await main()
