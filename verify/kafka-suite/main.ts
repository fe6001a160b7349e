// Runs Apache Kafka's own integration tests on Chronik nodes (verify/kafka-suite/README.md).
//
//   node verify/kafka-suite/main.ts [PATTERN…]
//
//   PATTERN          runs only these tests, such as FetchRequestTest, 'Sasl*' or 4.0.2:TransactionsTest#testBasicTransactions#2
//   --suite NAME     `brokers` (the default), `connect` or `streams`
//   --share I/N      runs every Nth class
//   --lanes N        how many tests run at once (default 3)
//   --results FILE   appends the results to this file, and does not repeat the tests that it has
//   --failed         with --results, runs only the tests that have failed, again
//   --superseded     runs the tests of Kafka 4.0.2 that 4.4.0 also has, instead of all others; the list does not cover them
//   --system NAME    `kafka` runs Kafka's own brokers as a control, where every failure counts
//   --checkout DIR   runs the nodes from the sources of another checkout
//   --log LEVEL      the log level of Kafka's clients (default error); Connect and Streams log nothing below info

import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import {
  choiceOf,
  exitOnUsageError,
  parseProgramArguments,
  UsageError,
  wholeNumberOf,
} from '../../harness/command-line.ts'
import { frameworkSuiteCounts, kafkaSuiteCounts } from '../../harness/docs/kafka-suite-counts.ts'
import { install, throwIfInstallFailed, tryInstallJava } from '../../harness/install/provide.ts'
import { reportNotRunnable, whyNoNamespaces } from '../../harness/not-runnable.ts'
import { THIS_BUILD } from '../../harness/paths.ts'
import { parseShare, testsOfShare } from '../../harness/share.ts'
import { whyNamedInapplicable } from './inapplicable.ts'
import { countsOf, parseFailures, surprisesOf, verdictCountsOf } from './judge.ts'
import { runLane } from './lane.ts'
import { classesOf, methodsOf } from './plan.ts'
import { prepareRelease, type Release } from './releases.ts'
import { type Result, ResultFile } from './results.ts'
import { SUITE_NAMES, SUITES } from './suites.ts'
import { matcherOf, withoutCase } from './test-names.ts'

const { values, positionals } = parseProgramArguments(import.meta.filename, {
  allowPositionals: true,
  options: {
    suite: { type: 'string', default: 'brokers' },
    share: { type: 'string', default: '1/1' },
    lanes: { type: 'string', default: '3' },
    results: { type: 'string' },
    failed: { type: 'boolean', default: false },
    superseded: { type: 'boolean', default: false },
    system: { type: 'string', default: 'chronik' },
    checkout: { type: 'string', default: THIS_BUILD },
    log: { type: 'string', default: 'error' },
  },
})
const { suite, share, lanes, system, clientLogLevel, matchers } = exitOnUsageError(() => {
  if (values.failed && values.results === undefined) throw new UsageError('--failed needs --results')
  return {
    suite: choiceOf('suite', values.suite, SUITE_NAMES),
    share: parseShare(values.share),
    lanes: wholeNumberOf('lanes', values.lanes),
    system: choiceOf('system', values.system, ['chronik', 'kafka']),
    clientLogLevel: choiceOf('log', values.log, ['error', 'warn', 'info', 'debug', 'trace']),
    matchers: positionals.map(matcherOf),
  }
})
const failuresFile = path.join(import.meta.dirname, SUITES[suite].failuresFile)
const list = system === 'kafka' ? [] : parseFailures(readFileSync(failuresFile, 'utf8'))
const whyNot = whyNoNamespaces()
if (whyNot !== undefined) process.exit(reportNotRunnable(whyNot))
// The lanes are killed on `exit`, which a signal alone would skip.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))

throwIfInstallFailed(await tryInstallJava())
await install('networks')
const releases: Release[] = []
for (const jars of SUITES[suite].releases) releases.push(await prepareRelease(jars))

const isSelected = (test: string): boolean => matchers.length === 0 || matchers.some((one) => one.test(test))
const allMethods = methodsOf(releases, values.superseded)
exitOnUsageError(() => {
  const unmatched = positionals.find((_, i) => !allMethods.some((method) => matchers[i]!.test(method)))
  if (unmatched !== undefined) throw new UsageError(`no test of --suite ${suite} matches ${unmatched}`)
})
const methods = new Set(
  testsOfShare(classesOf(allMethods.filter(isSelected), releases), share).flatMap((type) =>
    type.methods.map((method) => `${type.release.version}:${type.name}#${method}`),
  ),
)
const directory = mkdtempSync(path.join(tmpdir(), 'chronik-kafka-suite-'))
const file = new ResultFile(values.results ?? path.join(directory, 'results.tsv'))
const selectedResults = (): Result[] =>
  [...file.byTest.values()].filter(({ test }) => isSelected(test) && methods.has(withoutCase(test)))
const toRepeat = new Set(
  selectedResults().flatMap(({ test, verdict }) => (values.failed && verdict === 'failed' ? [test] : [])),
)

const whyInapplicable = (test: string) => (system === 'chronik' ? whyNamedInapplicable(test) : undefined)

/** A class that does not apply may fail before it has asked to run a test. */
function onResult(reported: Result): void {
  const detail = whyInapplicable(reported.test)
  const result: Result = detail === undefined ? reported : { ...reported, verdict: 'inapplicable', detail }
  file.add(result)
  toRepeat.delete(result.test)
  console.log(`${result.verdict.padEnd(12)} ${result.seconds.padStart(5)} s  ${result.test}`)
}

function shouldRun(test: string): boolean {
  if (!isSelected(test) || (values.failed ? !toRepeat.has(test) : file.byTest.has(test))) return false
  const detail = whyInapplicable(test)
  if (detail !== undefined) onResult({ test, verdict: 'inapplicable', seconds: '0.0', notes: '', detail })
  return detail === undefined
}

console.log(`the logs are in ${directory}`)
// Only the JVM knows how many cases a parameterized method has, so such a method is never known to be finished.
const unfinished = [...methods].filter((method) => !file.byTest.has(method))
const queue = classesOf(values.failed ? [...new Set([...toRepeat].map(withoutCase))] : unfinished, releases)
const common = { system, clientLogLevel, checkout: path.resolve(values.checkout), shouldRun, onResult }
await Promise.all(
  Array.from({ length: lanes }, (_, i) =>
    runLane(queue, { ...common, logFile: path.join(directory, `lane-${i + 1}.log`) }),
  ),
)

const isWhole = system === 'chronik' && matchers.length === 0 && share.count === 1 && !values.superseded
const surprises = surprisesOf(selectedResults(), list, isWhole)

/** Prints the counts of this run, and returns whether they are the published ones. */
function reportCounts(): boolean {
  if (suite !== 'brokers') {
    const counts = verdictCountsOf(selectedResults(), list)
    console.table({ [suite]: counts })
    return isDeepStrictEqual(counts, frameworkSuiteCounts[suite])
  }
  const counts = countsOf(selectedResults(), list)
  console.table({ '4.4.0': counts['4.4.0'], '4.0.2': counts['4.0.2'], clients: counts.clients })
  console.log(`${counts.clientsRefused} of the failed tests of clients need a refused feature`)
  return isDeepStrictEqual(counts, kafkaSuiteCounts)
}

const areCountsPublished = reportCounts()
if (isWhole && !areCountsPublished)
  surprises.push('the counts differ from those that the manual has: change harness/docs/kafka-suite-counts.ts')
for (const surprise of surprises) console.log(surprise)
if (surprises.length === 0) rmSync(directory, { recursive: true })
else {
  console.log(`${surprises.length} surprises. The logs are in ${directory}.`)
  console.log(`To repeat a test: node verify/kafka-suite/main.ts --suite ${suite} TEST`)
  process.exitCode = 1
}
