// Mutation testing. Finds every place in the syntax tree that decides durability, recovery, consensus or deletion, mutates one at a
// time in a copy of the sources, and runs the target's tests. Prints one line for each mutant. README.md explains the outcomes.
//
//   --target NAME       storage (default), raft, replicated-log or partition
//   --only PREFIX       only the mutants whose path or key begins with this
//   --since COMMIT      only those that begin on a line that has changed since the commit
//   --known             only those that are recorded as killed
//   --survivors         only those that are recorded as survivors
//   --sample N          only N of those, drawn by --sample-seed (default: 1)
//   --new               and of those and their duplicates, only the ones without a recorded result;
//                       with --write, repeating the command resumes it
//   --skip N            leave out the first N
//   --test NAME         run only this test file, such as raft.test.ts, and record only kills; may be repeated
//   --write             record each result at once in the target's killers-*.txt
//   --jobs N            mutants at once (default: 2)
//   --seeds N           the seeds of the storage fuzzer (default: 400)
//   --list              print the keys of the selected mutants, and run nothing
//   --counts            print how many mutants of each target are killed, equivalent, survivors or never tried, and run nothing
//   --prune             drop the mutants that no longer exist from killers-*.txt, and run nothing

import { mkdtempSync, rmSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import {
  choiceOf,
  exitOnUsageError,
  parseProgramArguments,
  UsageError,
  wholeNumberOf,
} from '../../harness/command-line.ts'
import { ROOT } from '../../harness/paths.ts'
import { linesChangedSince } from './changed-lines.ts'
import { countsTable, type MutantState, stateOf } from './counts.ts'
import type { Mutant } from './find-mutants.ts'
import { describeKiller, readKillers, writeKillers } from './killers.ts'
import { readMutants } from './read-mutants.ts'
import { sampleOf, withDuplicates } from './sample.ts'
import { TARGETS } from './targets.ts'
import { copyTree, type Effort, type TestResult, testsOf, tryIntact, tryMutant } from './try-mutant.ts'

const OUTCOMES = ['killed', 'equivalent', 'survived', 'undecided', 'equivalent, yet killed'] as const
type Outcome = (typeof OUTCOMES)[number]
/** Measuring which tests run which code takes as long as trying this many mutants with all tests. */
const PROFILED_MUTANTS_MIN = 10

const { values } = parseProgramArguments(import.meta.filename, {
  options: {
    target: { type: 'string', default: 'storage' },
    seeds: { type: 'string', default: '400' },
    jobs: { type: 'string', default: '2' },
    only: { type: 'string', default: '' },
    since: { type: 'string' },
    sample: { type: 'string' },
    'sample-seed': { type: 'string', default: '1' },
    list: { type: 'boolean', default: false },
    skip: { type: 'string', default: '0' },
    known: { type: 'boolean', default: false },
    survivors: { type: 'boolean', default: false },
    new: { type: 'boolean', default: false },
    test: { type: 'string', multiple: true, default: [] },
    write: { type: 'boolean', default: false },
    counts: { type: 'boolean', default: false },
    prune: { type: 'boolean', default: false },
  },
})
const { name, seeds, jobs, skip, sample } = exitOnUsageError(() => {
  if ([values.known, values.survivors, values.new].filter(Boolean).length > 1) {
    throw new UsageError('no mutant is more than one of --known, --survivors and --new; choose one')
  }
  const name = choiceOf('target', values.target, Object.keys(TARGETS))
  const isInStage = (test: string): boolean =>
    TARGETS[name]!.stages.some((stage) => stage.kind === 'unit' && testsOf(ROOT, stage, [test]).length > 0)
  const unknown = values.test.find((test) => !isInStage(test))
  if (unknown !== undefined) throw new UsageError(`--test: no stage of ${name} has a file ${unknown}; see targets.ts`)
  return {
    name,
    seeds: wholeNumberOf('seeds', values.seeds),
    jobs: wholeNumberOf('jobs', values.jobs),
    skip: wholeNumberOf('skip', values.skip, 0),
    sample: {
      count: values.sample === undefined ? Infinity : wholeNumberOf('sample', values.sample),
      seed: wholeNumberOf('sample-seed', values['sample-seed'], 0),
    },
  }
})
const target = TARGETS[name]!
const known = readKillers(name)

function select(all: readonly Mutant[]): Mutant[] {
  const changed = values.since === undefined ? undefined : linesChangedSince(values.since)
  const onlyIf = (flag: boolean, state: MutantState) => (mutant: Mutant) =>
    !flag || stateOf(mutant.key, known, target) === state
  const candidates = all
    .filter(({ path, line }) => changed?.has(`${path}:${line}`) ?? true)
    .filter(({ path, key }) => [path, key].some((text) => text.startsWith(values.only)))
    .filter(onlyIf(values.known, 'killed'))
    .filter(onlyIf(values.survivors, 'survived'))
  // The sample is drawn first, so that a resumed run finishes it instead of drawing another.
  const drawn = sampleOf(candidates, sample)
  return (values.new ? withDuplicates(drawn, all) : drawn).filter(onlyIf(values.new, 'never tried')).slice(skip)
}

function outcomeOf({ key }: Mutant, { kind }: TestResult): Outcome {
  if (kind === 'undecided') return kind
  if (key in target.equivalent) return kind === 'passed' ? 'equivalent' : 'equivalent, yet killed'
  return kind === 'passed' ? 'survived' : 'killed'
}

function report(mutant: Mutant, result: TestResult, seconds: number): void {
  const outcome = outcomeOf(mutant, result).toUpperCase().padEnd(10)
  const where = `${basename(mutant.path)}:${mutant.line}`.padEnd(26)
  const what = `${mutant.kind}: ${mutant.text}`.slice(0, 84).padEnd(84)
  const detail = result.kind === 'failed' ? [describeKiller(result.killer), result.text].filter(Boolean).join(': ') : ''
  console.log(`${outcome} ${where} ${what} ${seconds.toFixed(1)} s  ${detail.slice(0, 110)}`)
}

/** Reads the file again, because a commit or another run may have changed it since this run began. */
function record(all: readonly Mutant[], { key }: Mutant, result: TestResult): void {
  if (result.kind === 'undecided' || (result.kind === 'passed' && values.test.length > 0)) return
  const killer = result.kind === 'failed' ? result.killer : ({ kind: 'nobody' } as const)
  const killers = new Map(readKillers(name)).set(key, killer)
  writeKillers(name, new Set([...all.map((mutant) => mutant.key), ...killers.keys()]), killers)
}

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'chronik-mutants-'))
  process.on('exit', () => rmSync(folder, { recursive: true, maxRetries: 3 }))
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => process.exit(128 + constants.signals[signal]))
  }
  return folder
}

async function tryAll(): Promise<boolean> {
  const folder = temporaryFolder()
  const intact = copyTree(ROOT, join(folder, 'intact'))
  const all = await readMutants(target, intact)
  const mutants = select(all)
  const drawn = values.sample === undefined ? '' : `, drawn with --sample-seed ${sample.seed}`
  console.log(`trying ${mutants.length} of ${all.length} mutants${drawn}`)
  // There may well be no new mutants or survivors. Any other empty selection is a mistake in the arguments.
  if (mutants.length === 0) return values.new || values.survivors || values.since !== undefined
  const paths = mutants.map(({ path }) => path)
  const isProfiled =
    mutants.filter(({ key }) => stateOf(key, known, target) !== 'killed').length >= PROFILED_MUTANTS_MIN
  const effort: Effort = { target, seeds, known, onlyTests: values.test, ...(isProfiled && { profiles: new Map() }) }
  const control = await tryIntact(intact, paths, effort)
  if (control.kind === 'failed') throw new Error(`the tests fail without any mutant: ${describeKiller(control.killer)}`)
  if (control.kind === 'undecided')
    throw new Error('the tests did not finish without any mutant: the machine is too busy')

  const outcomes: Outcome[] = []
  const waiting = mutants.values()
  const workers = Array.from({ length: Math.min(jobs, mutants.length) }, async (_, job) => {
    const tree = copyTree(intact, join(folder, String(job)))
    for (const mutant of waiting) {
      const startedMs = performance.now()
      const result = await tryMutant(tree, mutant, effort)
      outcomes.push(outcomeOf(mutant, result))
      report(mutant, result, (performance.now() - startedMs) / 1000)
      if (values.write) record(all, mutant, result)
    }
  })
  await Promise.all(workers)
  const counts = OUTCOMES.map((outcome) => `${outcomes.filter((one) => one === outcome).length} ${outcome}`)
  console.log(`${outcomes.length} mutants: ${counts.join('; ')}`)
  return outcomes.every((outcome) => outcome === 'killed' || outcome === 'equivalent')
}

if (values.counts) {
  console.log(await countsTable())
} else if (values.prune) {
  writeKillers(
    name,
    (await readMutants(target)).map(({ key }) => key),
    known,
  )
} else if (values.list) {
  const mutants = select(await readMutants(target))
  console.log([...mutants.map(({ key }) => key), `${mutants.length} mutants`].join('\n'))
} else {
  process.exitCode = (await tryAll()) ? 0 : 1
}
