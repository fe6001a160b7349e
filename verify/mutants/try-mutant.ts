// Applies one mutant to a copy of the project, and finds the test that fails.

import { cpSync, rmSync, symlinkSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { ROOT } from '../../harness/paths.ts'
import { childProcessEnvironment } from '../../harness/program.ts'
import { batchesFor, readCoverage, type TestBatch, type TestProfile } from './coverage.ts'
import type { Mutant } from './find-mutants.ts'
import type { KillersByMutant, MutantKiller } from './killers.ts'
import { failedFileOf, runTests } from './run-tests.ts'
import { selectFiles } from './select-files.ts'
import type { MutationTarget, MutationTestStage } from './targets.ts'

/** What the tests of every target need. */
export const COPIED_PATHS = ['package.json', 'src', 'harness', 'test/integration', 'verify/storage']

/** A run is given up after this many times its stage's timeout. */
const PATIENCE_FACTOR = 50
const PRINT_CPU_TIME = `data:text/javascript,process.on('exit', () => {
  const { user, system } = process.cpuUsage();
  console.log('CPU ms:', (user + system) / 1000);
})`

type UnitStage = Extract<MutationTestStage, { kind: 'unit' }>

export interface Effort {
  readonly target: MutationTarget
  readonly seeds: number
  readonly known: KillersByMutant
  /** If any are named, only these test files run. */
  readonly onlyTests: readonly string[]
  /** If set, `tryIntact` fills it, and a mutant is tried only with the tests that run its code. */
  readonly profiles?: Map<UnitStage, TestProfile[]>
}

/** `undecided`: the machine was too busy for a result, or something else ended the tests. */
export type TestResult =
  | { readonly kind: 'passed' | 'undecided' }
  | { readonly kind: 'failed'; readonly killer: MutantKiller; readonly text: string }

type Run = () => Promise<TestResult>

const PASSED: TestResult = { kind: 'passed' }

/** Copies the sources, so that the checkout may move on during a run, and so that every importer gets the mutated file. */
export function copyTree(from: string, tree: string): string {
  // On a busy machine an asynchronous copy takes minutes, because each of its calls waits for another thread.
  for (const path of COPIED_PATHS) cpSync(join(from, path), join(tree, path), { recursive: true })
  symlinkSync(join(ROOT, 'node_modules'), join(tree, 'node_modules'))
  return tree
}

/** Runs the test that killed the mutant last time, and then the stages, each beginning with the tests beside the mutant's file. */
export async function tryMutant(tree: string, mutant: Mutant, effort: Effort): Promise<TestResult> {
  const file = join(tree, mutant.path)
  const original = await readFile(file, 'utf8')
  const known = effort.known.get(mutant.key)
  await writeFile(file, mutant.apply(original))
  try {
    return await firstFailure([
      ...effort.target.stages.map((stage) => () => runKiller(tree, stage, known)),
      ...stagesOf(effort, [mutant.path]).flatMap((stage) =>
        stage.kind === 'unit'
          ? batchesOf(tree, stage, mutant, effort).map((batch) => () => runUnitTests(tree, stage, batch))
          : [() => runFuzz(tree, stage, { from: 1, seeds: effort.seeds })],
      ),
    ])
  } finally {
    await writeFile(file, original)
  }
}

/** Runs every stage that a mutant of these files can reach, without any mutant. */
export function tryIntact(tree: string, paths: readonly string[], effort: Effort): Promise<TestResult> {
  const runsOf = (stage: MutationTestStage): Run[] => {
    if (stage.kind === 'fuzz') return [() => runFuzz(tree, stage, { from: 1, seeds: effort.seeds })]
    const files = testsOf(tree, stage, effort.onlyTests)
    if (effort.profiles === undefined) return [() => runUnitTests(tree, stage, { files, cpuLimitMs: stage.timeoutMs })]
    const profiles: TestProfile[] = []
    effort.profiles.set(stage, profiles)
    return files.map((file) => () => profileTest(tree, stage, { file, paths, profiles }))
  }
  return firstFailure(stagesOf(effort, paths).flatMap(runsOf))
}

const stagesOf = ({ target, onlyTests }: Effort, paths: readonly string[]): MutationTestStage[] =>
  target.stages.filter((stage) =>
    stage.kind === 'fuzz' ? onlyTests.length === 0 : paths.some((path) => stage.files?.test(path) ?? true),
  )

/** The stage's test files, or those of them that have one of these names. */
export const testsOf = (tree: string, stage: UnitStage, names: readonly string[]): string[] =>
  selectFiles(tree, stage.tests).filter((path) =>
    names.length === 0 ? path.endsWith('.test.ts') : names.includes(basename(path)),
  )

function batchesOf(tree: string, stage: UnitStage, mutant: Mutant, effort: Effort): TestBatch[] {
  const isBeside = (file: string): boolean => basename(file, '.test.ts') === basename(mutant.path, '.ts')
  const profiles = effort.profiles?.get(stage)
  if (profiles !== undefined) return batchesFor(mutant, profiles, isBeside)
  const all = testsOf(tree, stage, effort.onlyTests)
  return [all.filter(isBeside), all.filter((file) => !isBeside(file))].map((files) => ({
    files,
    cpuLimitMs: stage.timeoutMs,
  }))
}

async function firstFailure(runs: readonly Run[]): Promise<TestResult> {
  for (const run of runs) {
    const result = await run()
    if (result.kind !== 'passed') return result
  }
  return PASSED
}

async function runKiller(
  tree: string,
  stage: MutationTestStage,
  killer: MutantKiller | undefined,
): Promise<TestResult> {
  if (stage.kind === 'unit' && killer?.kind === 'unit')
    return runUnitTests(tree, stage, { files: testsOf(tree, stage, [killer.file]), cpuLimitMs: stage.timeoutMs })
  if (stage.kind === 'fuzz' && killer?.kind === 'fuzz') return runFuzz(tree, stage, { from: killer.seed, seeds: 1 })
  return PASSED
}

async function runFuzz(
  tree: string,
  stage: MutationTestStage,
  { from, seeds }: { readonly from: number; readonly seeds: number },
): Promise<TestResult> {
  const args = ['verify/storage/fuzz.ts', '--from', String(from), '--seeds', String(seeds), '--no-shrink']
  const { ending, output } = await runNode(tree, stage, { args, cpuLimitMs: stage.timeoutMs })
  if (ending === 'passed' || ending === 'undecided') return { kind: ending }
  const lines = output.trimEnd().split('\n')
  const seed = /--seed (\d+)/.exec(lines.at(-1) ?? '')?.[1]
  if (seed === undefined) return { kind: 'failed', killer: { kind: ending === 'hung' ? 'hang' : 'crash' }, text: '' }
  const text = lines.findLast((line) => !/^FAILED| {2}|^\s+at /.test(line)) ?? ''
  return { kind: 'failed', killer: { kind: 'fuzz', seed: Number(seed) }, text }
}

async function runUnitTests(tree: string, stage: UnitStage, { files, cpuLimitMs }: TestBatch): Promise<TestResult> {
  if (files.length === 0) return PASSED
  return resultOfTests(await runNode(tree, stage, { args: testArguments(stage, files), cpuLimitMs }))
}

/** Runs one test file, and adds to `profiles` what it has run of `paths`. */
async function profileTest(
  tree: string,
  stage: UnitStage,
  { file, paths, profiles }: { file: string; paths: readonly string[]; profiles: TestProfile[] },
): Promise<TestResult> {
  const folder = join(tree, '..', 'coverage')
  const run = await runNode(tree, stage, {
    args: ['--import', PRINT_CPU_TIME, ...testArguments(stage, [file])],
    cpuLimitMs: stage.timeoutMs,
    // Functions from the compile cache have no counters for their blocks.
    env: { NODE_V8_COVERAGE: folder, NODE_COMPILE_CACHE: undefined },
  })
  if (run.ending !== 'passed') return resultOfTests(run)
  const cpuMs = Number(/^CPU ms: ([\d.]+)$/m.exec(run.output)?.[1])
  if (!(cpuMs > 0)) throw new Error(`${file} did not print its CPU time`)
  profiles.push({ file, cpuMs, scripts: readCoverage(folder, paths) })
  rmSync(folder, { recursive: true })
  return PASSED
}

function testArguments({ named }: UnitStage, files: readonly string[]): string[] {
  const pattern = named === undefined ? [] : [`--test-name-pattern=${named}`]
  return ['--test', '--test-isolation=none', '--test-reporter=tap', ...pattern, ...files]
}

function resultOfTests({ ending, output }: Awaited<ReturnType<typeof runTests>>): TestResult {
  if (ending === 'passed' || ending === 'undecided') return { kind: ending }
  const file = failedFileOf(output)
  if (file !== undefined) return { kind: 'failed', killer: { kind: 'unit', file }, text: '' }
  return { kind: 'failed', killer: { kind: ending === 'hung' ? 'hang' : 'crash' }, text: '' }
}

function runNode(
  tree: string,
  stage: MutationTestStage,
  run: { readonly args: readonly string[]; readonly cpuLimitMs: number; readonly env?: NodeJS.ProcessEnv },
): ReturnType<typeof runTests> {
  // The killers were recorded with all cases of the tests that `npm test` only samples.
  const env = childProcessEnvironment({
    EXHAUSTIVE_TESTS: '1',
    ...(stage.kind === 'unit' && stage.environment),
    NODE_COMPILE_CACHE: join(tree, '..', 'cache'),
    ...run.env,
  })
  const { timeoutMs } = stage
  return runTests({
    command: [process.execPath, ...run.args],
    cwd: tree,
    env,
    cpuLimitMs: Math.min(run.cpuLimitMs, timeoutMs),
    sleepLimitMs: timeoutMs,
    patienceMs: PATIENCE_FACTOR * timeoutMs,
  })
}
