// Compares releases with the build under test on random cases: what succeeded must succeed with the same effect,
// and what failed must fail.
//
//   node verify/released/differential/main.ts [--from SEED] [--seeds COUNT] [--release VERSION] [--build VERSION]
//                                             [--kind access|files|commands|backups] [--verbose] [--stale] [--bugs]
//
// Each seed is one case of each kind, for each release from 0.5.0 on.
//   --build    tests a release instead of this checkout
//   --verbose  prints each step, and all differences
//   --stale    also fails if an exception did not occur, which takes about 500 seeds
//   --bugs     the canary: compares 0.5.0 with 0.6.0, and that with 0.7.0, and fails unless the seeds find each known break

import { choiceOf, exitOnUsageError, parseProgramArguments, UsageError } from '../../../harness/command-line.ts'
import { findRelease, RELEASE_0_5, RELEASE_0_6, RELEASE_0_7, RELEASES } from '../../../harness/released/releases.ts'
import { formatSeedRange, seedRangeOf, seedsIn } from '../../../harness/seed-range.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { judgeDifferences } from '../exceptions.ts'
import { compareAccess } from './access.ts'
import { CURRENT_BUILD, loadReleasedBuild } from './builds.ts'
import { drawClusterFileScript } from './cluster-files.ts'
import { drawBackupScript, drawCommandScript } from './command-lines.ts'
import type { Comparison, Difference } from './comparison.ts'
import { type Breaks, BREAKS_OF_0_6, BREAKS_OF_0_7, exceptionOf, nameOf } from './known-differences.ts'
import { compareScript } from './scripts.ts'
import { confineToSimulation } from './simulated-http.ts'

type KnownRelease = (typeof RELEASES)[number]

interface Case {
  readonly release: KnownRelease
  /** Undefined for this checkout. */
  readonly build: KnownRelease | undefined
  readonly kind: string
  readonly seed: number
}

const KINDS: Readonly<Record<string, (comparison: Comparison) => Promise<Difference[]>>> = {
  access: compareAccess,
  files: (comparison) => compareScript(comparison, drawClusterFileScript(comparison)),
  commands: (comparison) => compareScript(comparison, drawCommandScript(comparison)),
  backups: (comparison) => compareScript(comparison, drawBackupScript(comparison)),
}
const VERSIONS = RELEASES.filter(({ level }) => level >= RELEASE_0_5.level).map(({ version }) => version)
const PRINTED_DIFFERENCES_MAX = 3

const { values } = parseProgramArguments(import.meta.filename, {
  options: {
    from: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '10' },
    release: { type: 'string', multiple: true, default: VERSIONS },
    build: { type: 'string' },
    kind: { type: 'string', multiple: true, default: Object.keys(KINDS) },
    verbose: { type: 'boolean', default: false },
    stale: { type: 'boolean', default: false },
    bugs: { type: 'boolean', default: false },
  },
})
const options = exitOnUsageError(() => {
  const releaseOf = (option: string, text: string): KnownRelease => findRelease(choiceOf(option, text, VERSIONS))!
  const build = values.build === undefined ? undefined : releaseOf('build', values.build)
  const releases = values.release
    .map((version) => releaseOf('release', version))
    .filter(({ level }) => level <= (build?.level ?? Infinity))
  if (releases.length === 0) throw new UsageError('--build must not be older than --release')
  const kinds = values.kind.map((kind) => choiceOf('kind', kind, Object.keys(KINDS)))
  return { range: seedRangeOf(values), build, releases, kinds }
})
const counts = new Map<string, number>()
const count = (what: string): void => void counts.set(what, (counts.get(what) ?? 0) + 1)

function fail(text: string): void {
  console.log(text)
  process.exitCode = 1
}

const reproductionOf = ({ release, build, kind, seed }: Case): string =>
  `node verify/released/differential/main.ts --release ${release.version}${build ? ` --build ${build.version}` : ''} ` +
  `--kind ${kind} --from ${seed} --seeds 1 --verbose`

async function runCase({ release, build, kind, seed }: Case): Promise<Difference[]> {
  return KINDS[kind]!({
    seed,
    random: new Prng(`${kind} ${release.version} ${seed}`),
    release,
    released: await loadReleasedBuild(release),
    tested: build === undefined ? CURRENT_BUILD : await loadReleasedBuild(build),
    log: values.verbose ? console.log : () => undefined,
    count,
  }).catch((error: unknown) => [{ subject: 'the case', symptom: `fails: ${stackOfError(error)}` }])
}

const casesOf = (release: KnownRelease, build: KnownRelease | undefined): Case[] =>
  seedsIn(options.range).flatMap((seed) => options.kinds.map((kind) => ({ release, build, kind, seed })))

async function compareWith(release: KnownRelease): Promise<void> {
  const scope = { check: 'differential', release: release.version } as const
  const found = new Set<string>()
  counts.clear()
  for (const testCase of casesOf(release, options.build)) {
    const names = (await runCase(testCase)).map(
      (difference) => exceptionOf(difference, release.version) ?? `${difference.subject} ${difference.symptom}`,
    )
    const { unlisted } = judgeDifferences(scope, names)
    for (const name of new Set(names)) {
      if (unlisted.includes(name)) continue
      found.add(name)
      count(`cases in which ${name}`)
    }
    const printed = values.verbose ? unlisted : unlisted.slice(0, PRINTED_DIFFERENCES_MAX)
    if (unlisted.length > 0)
      fail([`FAILED ${reproductionOf(testCase)}`, ...printed].join('\n').replaceAll('\n', '\n  '))
  }
  console.log(`compared with ${release.version}, ${formatSeedRange(options.range)}:`)
  for (const what of [...counts.keys()].toSorted()) console.log(`  ${what}: ${counts.get(what)}`)
  if (!values.stale) return
  for (const name of judgeDifferences(scope, [...found]).stale) fail(`this exception did not occur: ${name}`)
}

async function runCanary(release: KnownRelease, build: KnownRelease, breaks: Breaks): Promise<void> {
  const missing = new Map(Object.entries(breaks))
  for (const testCase of casesOf(release, build)) {
    if (![...missing.values()].some(({ kind }) => kind === testCase.kind)) continue
    for (const difference of await runCase(testCase)) {
      // A break that an exception would hide does not count as found.
      const name = exceptionOf(difference, release.version) ?? nameOf(difference, breaks)
      if (name !== undefined && missing.delete(name)) console.log(`found: ${name}\n  ${reproductionOf(testCase)}`)
    }
  }
  for (const name of missing.keys()) fail(`not found by ${formatSeedRange(options.range)}: ${name}`)
}

confineToSimulation()
if (values.bugs) {
  await runCanary(RELEASE_0_5, RELEASE_0_6, BREAKS_OF_0_6)
  await runCanary(RELEASE_0_6, RELEASE_0_7, BREAKS_OF_0_7)
} else for (const release of options.releases) await compareWith(release)
