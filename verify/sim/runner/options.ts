// The options of `npm run sim`, which the header of `../main.ts` explains, and the seeds and planted bugs that they select.

import { parseArgs } from 'node:util'
import { choiceOf, UsageError, wholeNumberOf } from '../../../harness/command-line.ts'
import { BUGS, featureOf, FEATURES, PROFILE_NAMES, profileOf } from '../profiles.ts'
import { EXPECTED_BUG_FINDINGS } from '../recorded-findings.ts'
import type { Bug } from '../world/bug.ts'
import type { BugSearch } from './hunt.ts'
import { featuresOf } from './plan-seed.ts'
import { type Regression, REGRESSIONS } from './regressions.ts'
import type { SeedTask } from './summary.ts'

export const SIM_OPTIONS = {
  seed: { type: 'string' },
  seeds: { type: 'string' },
  from: { type: 'string', default: '1' },
  nodes: { type: 'string' },
  builds: { type: 'string' },
  mode: { type: 'string' },
  'every-mode': { type: 'boolean', default: false },
  features: { type: 'string' },
  jobs: { type: 'string' },
  minutes: { type: 'string' },
  regressions: { type: 'boolean', default: false },
  reseed: { type: 'boolean', default: false },
  log: { type: 'boolean', default: false },
  without: { type: 'string', default: '' },
  shrink: { type: 'boolean', default: false },
  bug: { type: 'string' },
  fixed: { type: 'boolean', default: false },
  bugs: { type: 'boolean', default: false },
  recorded: { type: 'boolean', default: false },
} as const

export type SimArguments = ReturnType<typeof parseArgs<{ options: typeof SIM_OPTIONS }>>['values']

/** The names of the planted bugs that `npm run sim -- ARGS` must find in order to pass. */
export function bugsSelectedBy(args: readonly string[]): string[] {
  const { values } = parseArgs({ args: [...args], options: SIM_OPTIONS })
  return [...regressionsOf(values).map(({ bug }) => bug), ...bugSearchesOf(values).map(({ bug }) => bug.name)]
}

/** The first seed that the arguments select. */
export function firstTaskOf(values: SimArguments): SeedTask {
  const bug = values.bug === undefined ? undefined : named('bug', BUGS, values.bug)
  const features = values.features?.split(',').map((name) => named('features', FEATURES, name).name)
  const mode = values.mode ?? (features === undefined ? bug && profileOf(bug) : 'combined') ?? 'full'
  const task: SeedTask = {
    seed: values.seed === undefined ? wholeNumberOf('from', values.from, 0) : wholeNumberOf('seed', values.seed, 0),
    mode: choiceOf('mode', mode, PROFILE_NAMES),
    features,
    nodes: values.nodes === undefined ? bug?.nodes : wholeNumberOf('nodes', values.nodes),
    builds: values.builds === undefined ? undefined : choiceOf('builds', values.builds, ['one', 'two'] as const),
    bug: bug?.name,
    fixed: values.fixed,
  }
  if (values.fixed && (bug === undefined || values.bugs || values.regressions)) {
    throw new UsageError('--fixed needs --bug NAME, with --seed or --seeds')
  }
  if (bug !== undefined && !featuresOf(task).includes(featureOf(bug))) {
    throw new UsageError(`--bug ${bug.name} needs the feature ${featureOf(bug).name}`)
  }
  return task
}

/** The entries of `--regressions`, which must select at least one. */
export function regressionsOf({ regressions, bug }: SimArguments): readonly Regression[] {
  if (!regressions) return []
  const entries = REGRESSIONS.filter((entry) => entry.bug === (bug ?? entry.bug))
  if (entries.length === 0) throw new UsageError('no regression seed fits these options')
  return entries
}

/** The searches of `--bugs`, which must select at least one. The bugs of regression seeds are too rare for it, unless one is named. */
export function bugSearchesOf(values: SimArguments): BugSearch[] {
  if (!values.bugs) return []
  const first = firstTaskOf(values)
  const isSelected = ({ name }: Bug): boolean =>
    first.bug === undefined ? !REGRESSIONS.some(({ bug }) => bug === name) : name === first.bug
  const searches = BUGS.filter(isSelected).flatMap((bug) => searchFor(bug, first, values) ?? [])
  if (searches.length === 0) throw new UsageError('no planted bug fits these options')
  return searches
}

/** Returns the search for this bug, or undefined if the arguments do not select it. */
function searchFor(bug: Bug, given: SeedTask, values: SimArguments): BugSearch | undefined {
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

function named<T extends { readonly name: string }>(option: string, all: readonly T[], name: string): T {
  const names = all.map((one) => one.name)
  return all[names.indexOf(choiceOf(option, name, names))]!
}
