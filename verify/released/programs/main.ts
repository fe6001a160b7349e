// Runs each release's own tests, and the examples of its own manual, against today's build (../README.md).
//
//   node verify/released/programs/main.ts
//     --release VERSION   only the tests and the manual of this release
//     --build VERSION     tests this release instead of today's build, with the programs of the releases up to it
//     --only PATTERN      only the test files whose path matches; or manual-pages, manual-syntax, manual-libraries
//     --jobs N            processes at a time (default 2)
//
// A difference that ../exceptions.ts lacks fails the run. Without --build and --only, so does a listed one that is gone.

import { mkdirSync, mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import {
  choiceOf,
  exitOnUsageError,
  parseProgramArguments,
  UsageError,
  wholeNumberOf,
} from '../../../harness/command-line.ts'
import { reportNotRunnable } from '../../../harness/not-runnable.ts'
import { ROOT } from '../../../harness/paths.ts'
import { buildRelease, extractCommit, whyReleasesMissing } from '../../../harness/released/checkout.ts'
import { findRelease, type ReleasedVersion } from '../../../harness/released/releases.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { type Check, judgeDifferences } from '../exceptions.ts'
import { keepTestLibrary, replaceProduct } from './overlay.ts'
import { CHECKED_RELEASES, planManual, planTests, type Task } from './plan.ts'

const DETAIL_CHARACTERS_MAX = 2000

const { values } = parseProgramArguments(import.meta.filename, {
  options: {
    release: { type: 'string' },
    build: { type: 'string' },
    only: { type: 'string', default: '' },
    jobs: { type: 'string', default: '2' },
  },
})

const { releases, releasedBuild, only, processes } = exitOnUsageError(() => {
  const releaseOf = (option: 'release' | 'build') => {
    const versions = CHECKED_RELEASES.map(({ version }) => version)
    return values[option] === undefined ? undefined : findRelease(choiceOf(option, values[option], versions))
  }
  const [release, build] = [releaseOf('release'), releaseOf('build')]
  return {
    releases: release ? [release] : CHECKED_RELEASES.slice(0, build && CHECKED_RELEASES.indexOf(build) + 1),
    releasedBuild: build,
    only: patternOf(values.only),
    processes: new Limiter(wholeNumberOf('jobs', values.jobs)),
  }
})

function patternOf(text: string): RegExp {
  try {
    return new RegExp(text)
  } catch (cause) {
    throw new UsageError(`--only takes a regular expression, not '${text}'`, { cause })
  }
}

async function buildUnderTest(): Promise<string> {
  if (releasedBuild !== undefined) return buildRelease(releasedBuild)
  await runOrThrow(process.execPath, [join(ROOT, 'tools/run.mjs'), 'ready'], { timeoutMs: 300_000 })
  return ROOT
}

/** Prints each unlisted difference as it is found. Returns whether the check has passed. */
async function runCheck(scope: { check: Check; release: ReleasedVersion }, tasks: readonly Task[]): Promise<boolean> {
  const title = `${scope.release} ${scope.check}`
  const found: string[] = []
  let testCount = 0
  const runTask = async (task: Task): Promise<void> => {
    const results = await processes.within(task)
    testCount += results.testCount
    for (const { name, detail } of results.differences) {
      if (found.includes(name)) continue
      found.push(name)
      if (judgeDifferences(scope, [name]).unlisted.length === 0) continue
      console.log(`DIFFERS ${title}: ${name}\n${detail.slice(0, DETAIL_CHARACTERS_MAX).replaceAll(/^/gm, '    ')}`)
    }
  }
  await Promise.all(tasks.map(runTask))
  const verdict = judgeDifferences(scope, found)
  const stale = releasedBuild === undefined && values.only === '' ? verdict.stale : []
  for (const name of stale) console.log(`STALE ${title}: ${name} no longer differs; remove it from exceptions.ts`)
  const unlisted = verdict.unlisted.length
  console.log(`${title}: ${testCount} tests ran; differences: ${found.length - unlisted} listed, ${unlisted} unlisted`)
  return unlisted + stale.length === 0
}

async function main(directory: string): Promise<number> {
  const whyMissing = whyReleasesMissing()
  if (whyMissing !== undefined) return reportNotRunnable(whyMissing)
  const build = await buildUnderTest()
  process.env['NODE_COMPILE_CACHE'] = join(directory, 'compiled')
  const checks = releases
    .flatMap((release) => {
      const overlay = join(directory, release.version)
      mkdirSync(overlay)
      extractCommit(release.commit, overlay)
      const tests = planTests(release, overlay, only)
      replaceProduct(overlay, build)
      keepTestLibrary(overlay, buildRelease(release))
      return [
        { release: release.version, check: 'manual', tasks: planManual(overlay, only) },
        { release: release.version, check: 'tests', tasks: tests },
      ] as const
    })
    .filter(({ tasks }) => tasks.length > 0)
  if (checks.length === 0) {
    console.error(`--only ${values.only} selects nothing`)
    return 2
  }
  const verdicts = await Promise.all(checks.map(({ tasks, ...scope }) => runCheck(scope, tasks)))
  return verdicts.includes(false) ? 1 : 0
}

const workDirectory = realpathSync(mkdtempSync(join(tmpdir(), 'chronik-programs-')))
try {
  process.exitCode = await main(workDirectory)
} finally {
  rmSync(workDirectory, { recursive: true, force: true })
}
