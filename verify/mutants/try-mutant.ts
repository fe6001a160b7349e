// Applies one mutant to a copy of the project, and finds the test that fails.

import { cpSync, symlinkSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { ROOT } from '../../harness/paths.ts'
import { childProcessEnvironment } from '../../harness/program.ts'
import type { Mutant } from './find-mutants.ts'
import type { KillersByMutant, MutantKiller } from './killers.ts'
import { failedFileOf, runTests } from './run-tests.ts'
import { selectFiles } from './select-files.ts'
import type { MutationTarget, MutationTestStage } from './targets.ts'

/** What the tests of every target need. */
export const COPIED_PATHS = ['package.json', 'src', 'harness', 'test/integration', 'verify/storage']

/** A run is given up after this many times its CPU limit. */
const PATIENCE_FACTOR = 50

export interface Effort {
  readonly target: MutationTarget
  readonly seeds: number
  readonly known: KillersByMutant
}

/** `undecided`: the machine was too busy for a result, or something else ended the tests. */
export type TestResult =
  | { readonly kind: 'passed' | 'undecided' }
  | { readonly kind: 'failed'; readonly killer: MutantKiller; readonly text: string }

type UnitStage = Extract<MutationTestStage, { kind: 'unit' }>

const PASSED: TestResult = { kind: 'passed' }

/** Copies the sources, so that the checkout may move on during a run, and so that every importer gets the mutated file. */
export function copyTree(from: string, tree: string): string {
  // On a busy machine an asynchronous copy takes minutes, because each of its calls waits for another thread.
  for (const path of COPIED_PATHS) cpSync(join(from, path), join(tree, path), { recursive: true })
  symlinkSync(join(ROOT, 'node_modules'), join(tree, 'node_modules'))
  return tree
}

/** Runs the test that killed the mutant last time, then the tests beside its file, which usually kill it, and then whole stages. */
export async function tryMutant(tree: string, mutant: Mutant, effort: Effort): Promise<TestResult> {
  const file = join(tree, mutant.path)
  const original = await readFile(file, 'utf8')
  const known = effort.known.get(mutant.key)
  const beside = basename(mutant.path).replace(/\.ts$/, '.test.ts')
  await writeFile(file, mutant.apply(original))
  try {
    return await firstFailure([
      ...effort.target.stages.map((stage) => () => runKiller(tree, stage, known)),
      ...stagesOf(effort.target, [mutant.path]).flatMap((stage) => [
        ...(stage.kind === 'unit' ? [() => runUnitTests(tree, stage, beside)] : []),
        () => runStage(tree, stage, effort),
      ]),
    ])
  } finally {
    await writeFile(file, original)
  }
}

/** Runs every stage that a mutant of these files can reach, without any mutant. */
export const tryIntact = (tree: string, paths: readonly string[], effort: Effort): Promise<TestResult> =>
  firstFailure(stagesOf(effort.target, paths).map((stage) => () => runStage(tree, stage, effort)))

const stagesOf = ({ stages }: MutationTarget, paths: readonly string[]): MutationTestStage[] =>
  stages.filter((stage) => stage.kind === 'fuzz' || paths.some((path) => stage.files?.test(path) ?? true))

async function firstFailure(runs: readonly (() => Promise<TestResult>)[]): Promise<TestResult> {
  for (const run of runs) {
    const result = await run()
    if (result.kind !== 'passed') return result
  }
  return PASSED
}

const runStage = (tree: string, stage: MutationTestStage, { seeds }: Effort): Promise<TestResult> =>
  stage.kind === 'unit' ? runUnitTests(tree, stage) : runFuzz(tree, stage, { from: 1, seeds })

async function runKiller(
  tree: string,
  stage: MutationTestStage,
  killer: MutantKiller | undefined,
): Promise<TestResult> {
  if (stage.kind === 'unit' && killer?.kind === 'unit') return runUnitTests(tree, stage, killer.file)
  if (stage.kind === 'fuzz' && killer?.kind === 'fuzz') return runFuzz(tree, stage, { from: killer.seed, seeds: 1 })
  return PASSED
}

async function runFuzz(
  tree: string,
  stage: MutationTestStage,
  { from, seeds }: { readonly from: number; readonly seeds: number },
): Promise<TestResult> {
  const args = ['verify/storage/fuzz.ts', '--from', String(from), '--seeds', String(seeds), '--no-shrink']
  const { ending, output } = await runNode(tree, args, stage)
  if (ending === 'passed' || ending === 'undecided') return { kind: ending }
  const lines = output.trimEnd().split('\n')
  const seed = /--seed (\d+)/.exec(lines.at(-1) ?? '')?.[1]
  if (seed === undefined) return { kind: 'failed', killer: { kind: ending === 'hung' ? 'hang' : 'crash' }, text: '' }
  const text = lines.findLast((line) => !/^FAILED| {2}|^\s+at /.test(line)) ?? ''
  return { kind: 'failed', killer: { kind: 'fuzz', seed: Number(seed) }, text }
}

/** Runs the stage's tests, or only the file named `only` if it belongs to this stage. */
async function runUnitTests(tree: string, stage: UnitStage, only?: string): Promise<TestResult> {
  const tests = selectFiles(tree, stage.tests).filter((path) =>
    path.endsWith(only === undefined ? '.test.ts' : `/${only}`),
  )
  if (tests.length === 0) return PASSED
  const named = stage.named === undefined ? [] : [`--test-name-pattern=${stage.named}`]
  const args = ['--test', '--test-isolation=none', '--test-reporter=tap', ...named, ...tests]
  const { ending, output } = await runNode(tree, args, stage)
  if (ending === 'passed' || ending === 'undecided') return { kind: ending }
  const file = failedFileOf(output)
  if (file !== undefined) return { kind: 'failed', killer: { kind: 'unit', file }, text: '' }
  return { kind: 'failed', killer: { kind: ending === 'hung' ? 'hang' : 'crash' }, text: '' }
}

function runNode(tree: string, args: readonly string[], stage: MutationTestStage): ReturnType<typeof runTests> {
  // The killers were recorded with all cases of the tests that `npm test` only samples.
  const env = childProcessEnvironment({
    EXHAUSTIVE_TESTS: '1',
    ...(stage.kind === 'unit' && stage.environment),
    NODE_COMPILE_CACHE: join(tree, '..', 'cache'),
  })
  const { timeoutMs } = stage
  const patienceMs = PATIENCE_FACTOR * timeoutMs
  return runTests({ command: [process.execPath, ...args], cwd: tree, env, timeoutMs, patienceMs })
}
