// Turns the arguments of `npm test` into a list of test files.
//
//   PATH…            the files whose path contains one of these, including long ones
//   --long           without a path: the long files instead of the others
//   --sample         with --long: only the long files that CI runs
//   --changed[=REF]  of that selection, only the files that the change can affect
//
// Every other flag goes to Node's test runner.

import { existsSync, globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Change, changeIn, filesIn, isRef, SelectionError } from './change.ts'
import { affectedBy, isAnalyzable } from '../../harness/sources/dependencies.ts'
import { GATE_ONLY, LONG_TESTS, SLOWEST_TESTS } from './long-tests.ts'

export interface Selection {
  readonly files: readonly string[]
  readonly runnerFlags: readonly string[]
  /** Lines that explain the selection of `--changed`. */
  readonly notes: readonly string[]
}

const OWN_FLAGS = ['--long', '--sample']
const CHANGED_FLAG = /^--changed(?:=(.*))?$/s
/** The flags of Node's test runner, most of which `NODE_OPTIONS` does not allow. */
const RUNNER_FLAG = /^--(experimental-)?test|^--watch/
/** The files that decide how every test runs. */
const AFFECTS_ALL =
  /^(package(-lock)?\.json|\.npmrc|tools\/(run|install)\.mjs|(tools\/tests|harness\/sources)\/(?!.*\.test\.ts$).*)$/
const CAUSES_SHOWN_MAX = 10

export function selectTests(root: string, args: readonly string[]): Selection {
  const parts = args.filter((arg) => !arg.startsWith('-'))
  const runnerFlags = args.filter((arg) => arg.startsWith('-') && !OWN_FLAGS.includes(arg) && !CHANGED_FLAG.test(arg))
  const ref = args.includes('--changed') ? parts.find((part) => isRef(root, part)) : undefined
  if (ref !== undefined) throw new SelectionError(`${ref} is a git ref, not a path: write --changed=${ref}`)
  const unknown = runnerFlags.find((one) => !process.allowedNodeEnvironmentFlags.has(one) && !RUNNER_FLAG.test(one))
  if (unknown !== undefined) throw new SelectionError(`unknown option ${unknown}; npm test -- --help lists the options`)
  const all = testFilesIn(root)
  const unmatched = parts.filter((part) => !all.some((path) => path.includes(part)))
  if (unmatched.length > 0) throw new SelectionError(`no test file matches ${unmatched.join(', ')}`)
  const isLong = args.includes('--long')
  const isSample = args.includes('--sample')
  if (isSample && (!isLong || parts.length > 0)) throw new SelectionError('--sample needs --long, and takes no path')
  const candidates = all
    .filter((path) =>
      parts.length === 0 ? LONG_TESTS.includes(path) === isLong : parts.some((part) => path.includes(part)),
    )
    .filter((path) => !(isSample && (GATE_ONLY.test(path) || SLOWEST_TESTS.includes(path))))
  const flag = args.findLast((arg) => CHANGED_FLAG.test(arg))
  if (flag === undefined) return { files: candidates, runnerFlags, notes: [] }

  const change = changeIn(root, CHANGED_FLAG.exec(flag)?.[1])
  const causes = causesOf(root, change, all)
  // Whoever edits a long test expects it to run.
  const isDefault = parts.length === 0 && !isLong
  const eligible = isDefault
    ? all.filter((path) => candidates.includes(path) || change.paths.includes(path))
    : candidates
  const files = eligible.filter((path) => causes.has(path))
  const scope = parts.length > 0 ? ` matching ${parts.join(' or ')}` : isLong ? ' of --long' : ''
  const omitted = isDefault ? LONG_TESTS.filter((path) => causes.has(path) && !files.includes(path)) : []
  const notes = [
    `${count(change.paths.length, 'file')} changed ${change.since}`,
    files.length === 0
      ? `no test file${scope} is affected, so nothing runs`
      : `running ${files.length} of ${count(eligible.length, 'test file')}${scope}:`,
    ...describeCauses(files.map((path) => causes.get(path)!)),
    ...(omitted.length > 0
      ? [`also affected: ${count(omitted.length, 'long test file')} (npm test -- ${flag} --long)`]
      : []),
  ]
  return { files, runnerFlags, notes }
}

/** The test files that need only npm, and pass on a busy machine. */
export function testFilesIn(root: string): string[] {
  const pattern = '{src,console,harness,tools,verify,bench,test}/**/*.test.ts'
  return globSync(pattern, { cwd: root, exclude: ['test/compat', 'test/timing', '**/node_modules'] }).sort()
}

/** Maps each affected test file to a changed file that affects it. */
function causesOf(root: string, change: Change, tests: readonly string[]): ReadonlyMap<string, string> {
  const common = change.paths.find((path) => AFFECTS_ALL.test(path))
  if (common !== undefined) return new Map(tests.map((path) => [path, `${common}, which affects every test`]))
  const code = filesIn(root)
    .filter(isAnalyzable)
    .filter((path) => existsSync(join(root, path)))
    .map((path) => ({ path, text: readFileSync(join(root, path), 'utf8') }))
  return affectedBy(change.paths, code)
}

function describeCauses(causes: readonly string[]): string[] {
  const counts = [...Map.groupBy(causes, (cause) => cause)]
    .map(([cause, { length }]) => ({ cause, length }))
    .sort((a, b) => b.length - a.length)
  const rest = counts.splice(CAUSES_SHOWN_MAX)
  if (rest.length > 0) {
    counts.push({ cause: count(rest.length, 'other file'), length: rest.reduce((sum, { length }) => sum + length, 0) })
  }
  return counts.map(({ cause, length }) => `${String(length).padStart(5)} for ${cause}`)
}

const count = (amount: number, noun: string): string => `${amount} ${noun}${amount === 1 ? '' : 's'}`
