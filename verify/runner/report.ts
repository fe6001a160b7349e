// The report of `npm run verify`: one row for each command of every tier. It is also the state from which an interrupted run resumes.

import { markdownTable } from '../../harness/docs/markdown.ts'

const RESULTS = ['passed', 'failed', 'not runnable'] as const
export type Result = (typeof RESULTS)[number]

/** One command of a part. */
export interface Step {
  readonly suite: string
  readonly command: string
}

export interface Row extends Step {
  /** The commit that was checked out, followed by `+` if its sources had uncommitted changes. */
  readonly commit: string
  /** The fingerprint of the files that the result depends on (inputs.ts). */
  readonly inputs: string
  readonly result: Result
  readonly seconds: number
  /** Why the command failed, or why the machine can't run it. */
  readonly note: string
}

/** Every command of the tiers that the report records, for one seed. A command may be in several tiers. */
export interface Plan {
  readonly seed: number
  readonly gate: readonly Step[]
  readonly release: readonly Step[]
  readonly rotation: readonly Step[]
}

/** Whether a result applies to the files that are checked out. */
export type IsCurrent = (row: Row) => boolean

/** The time of a commit in the form of ISO 8601 and in UTC. Undefined if the checkout does not have it. */
export type TimeOfCommit = (commit: string) => string | undefined

const HEAD = ['suite', 'command', 'last ran on', 'result', 'seconds', 'note', 'inputs']
const SUITES_HEAD = ['suite', 'last pass', 'commit', 'last runs of its commands']
const FAILED_BEFORE = 'failed before on these inputs: '
const NOT_RUNNABLE_SINCE = /(; )?not runnable on \S+: .*/

const SECTIONS = [
  { tier: 'gate', title: 'Gate', what: '`npm run verify` runs these with this seed.' },
  { tier: 'release', title: 'Release', what: '`npm run verify -- --release` runs these besides the gate.' },
  {
    tier: 'rotation',
    title: 'Rotating choices',
    what: 'With this seed, the gate leaves these out. `npm run verify -- --rotation` runs them.',
  },
] as const

const keyOf = ({ suite, command }: Step): string => `${suite}: ${command}`

/** What a step has in common with its runs under other seeds. Derived seeds, and their halves, have six digits or more. */
const seedlessKeyOf = (step: Step): string => keyOf(step).replaceAll(/\b\d{6,}\b/g, 'SEED')

export const rowOf = (rows: readonly Row[], step: Step): Row | undefined =>
  rows.findLast((row) => keyOf(row) === keyOf(step))

/**
 * Returns a function that finds the last run of a step of the plan, which may have had another seed. Steps that differ only in their
 * seeds never share a row.
 */
export function lastRowsOf({ gate, release, rotation }: Plan, rows: readonly Row[]): (step: Step) => Row | undefined {
  const planned = new Map([...gate, ...release, ...rotation].map((step) => [keyOf(step), step]))
  const withOtherSeeds = Map.groupBy(
    rows.filter((row) => !planned.has(keyOf(row))),
    seedlessKeyOf,
  )
  const last = new Map<string, Row | undefined>()
  for (const [key, step] of planned)
    last.set(key, rowOf(rows, step) ?? withOtherSeeds.get(seedlessKeyOf(step))?.shift())
  return (step) => last.get(keyOf(step))
}

/**
 * Returns the rows with this result added. An earlier failure on the same inputs stays visible after a pass, so that flaky tests are
 * noticed. A command that could not run keeps its last run.
 */
export function mergeReportRow(plan: Plan, rows: readonly Row[], row: Row, isCurrent: IsCurrent): Row[] {
  const earlier = lastRowsOf(plan, rows)(row)
  const others = rows.filter((other) => other !== earlier)
  if (earlier === undefined || earlier.result === 'not runnable') return [...others, row]
  const note = earlier.note.replace(NOT_RUNNABLE_SINCE, '')
  if (row.result === 'not runnable') {
    return [...others, { ...earlier, note: `${note}${note && '; '}not runnable on ${row.commit}: ${row.note}` }]
  }
  if (row.result === 'failed' || !isCurrent(earlier)) return [...others, row]
  return [...others, { ...row, note: earlier.result === 'failed' ? FAILED_BEFORE + note : note }]
}

/** Lists every command of the plan once, as it last ran. Results of commands that no longer exist are dropped. */
export function formatReport(plan: Plan, rows: readonly Row[], isCurrent: IsCurrent, timeOf: TimeOfCommit): string {
  const lastRowOf = lastRowsOf(plan, rows)
  const listed = new Map<string, Step>()
  const summaryOf = (steps: readonly Step[]): string => countsOf(steps.map(lastRowOf), isCurrent)
  const sections = SECTIONS.flatMap(({ tier, title, what }) => {
    const steps = plan[tier].filter((step) => !listed.has(keyOf(step)))
    for (const step of steps) listed.set(keyOf(step), step)
    if (steps.length === 0) return []
    const cells = steps.map((step) => cellsOf(step, lastRowOf(step), isCurrent))
    return [`## ${title}`, `${what} ${summaryOf(steps)}`, markdownTable(HEAD, cells)]
  })
  const suites = [...Map.groupBy(listed.values(), ({ suite }) => suite)].map(([suite, steps]) => [
    suite,
    ...suiteCellsOf(steps.map(lastRowOf), timeOf),
  ])
  const blocks = [
    '# Verification report',
    `Written by \`npm run verify\`, with seed ${plan.seed}. A date is that of the commit on which a command ran. ` +
      "A result counts while its inputs, the product and the suite's own files, are unchanged.",
    markdownTable(SUITES_HEAD, suites),
    summaryOf([...listed.values()]),
    ...sections,
  ]
  return `${blocks.join('\n\n')}\n`
}

function suiteCellsOf(rows: readonly (Row | undefined)[], timeOf: TimeOfCommit): string[] {
  const passes = rows.flatMap((row) =>
    row?.result === 'passed' ? [[timeOf(row.commit) ?? '', row.commit] as const] : [],
  )
  const [time, commit] = passes.toSorted(([a], [b]) => a.localeCompare(b)).at(-1) ?? ['never', '']
  const states = rows.map((row) => (row === undefined || row.result === 'not runnable' ? 'never ran' : row.result))
  return [time.slice(0, 10), commit, tally(states)]
}

function cellsOf({ suite, command }: Step, row: Row | undefined, isCurrent: IsCurrent): string[] {
  if (row === undefined) return [suite, `\`${command}\``, 'never', '', '', '', '']
  const note = row.note.startsWith(FAILED_BEFORE) && !isCurrent(row) ? '' : withoutFolders(row.note)
  return [suite, `\`${row.command}\``, row.commit, row.result, String(row.seconds), note, row.inputs]
}

/** The report is published, and a path means nothing on another machine. */
const withoutFolders = (text: string): string => text.replaceAll(/(?<![\w.…])\/+(?:[\w.+@-]+\/)+/g, '…/')

/** A sentence that accounts for each command, given its last run. */
function countsOf(rows: readonly (Row | undefined)[], isCurrent: IsCurrent): string {
  const states = rows.map((row) => {
    if (row === undefined || row.result === 'not runnable') return 'never ran'
    return isCurrent(row) ? `${row.result} on the current inputs` : `last ${row.result} on other inputs`
  })
  return `Of ${rows.length} commands, ${tally(states)}.`
}

function tally(states: readonly string[]): string {
  const counts = [...Map.groupBy(states, (state) => state)].toSorted(([, a], [, b]) => b.length - a.length)
  return counts.map(([state, { length }]) => `${length} ${state}`).join(', ')
}

export function parseReport(text: string): Row[] {
  return text.split('\n').flatMap((line) => {
    const cells = line.split(/(?<!\\)\|/).map((cell) => cell.trim().replaceAll('\\|', '|'))
    const [, suite = '', quoted = '', commit = '', outcome, seconds, note = '', inputs = ''] = cells
    const result = RESULTS.find((one) => one === outcome)
    if (result === undefined) return []
    return [{ suite, command: quoted.slice(1, -1), commit, result, seconds: Number(seconds), note, inputs }]
  })
}
