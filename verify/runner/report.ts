// The report of `npm run verify`: one row for each command. It is also the state from which an interrupted run resumes.

import { markdownTable } from '../../harness/docs/markdown.ts'

const RESULTS = ['passed', 'failed', 'not runnable'] as const
export type Result = (typeof RESULTS)[number]

/** One command of a part. */
export interface Step {
  readonly suite: string
  readonly command: string
}

export interface Row extends Step {
  readonly commit: string
  readonly result: Result
  readonly seconds: number
  /** Why the command failed, or why the machine can't run it. */
  readonly note: string
}

/** Every command of the two tiers that the report records, for one seed. */
export interface Plan {
  readonly seed: number
  readonly gate: readonly Step[]
  readonly soak: readonly Step[]
}

/** Whether a result applies to the sources that are checked out. */
export type IsCurrent = (row: Row) => boolean

const HEAD = ['suite', 'command', 'commit', 'result', 'seconds', 'note']
const NOT_RUN = 'not run'
const FAILED_BEFORE = 'failed before on this commit: '

export const rowOf = (rows: readonly Row[], step: Step): Row | undefined =>
  rows.find(({ suite, command }) => suite === step.suite && command === step.command)

/**
 * Returns the rows with this result added. An earlier failure on the same sources stays visible after a pass, so that flaky tests are
 * noticed.
 */
export function mergeReportRow(rows: readonly Row[], row: Row, isCurrent: IsCurrent): Row[] {
  const earlier = rowOf(rows, row)
  // A command of both tiers has two equal rows.
  const others = rows.filter(({ suite, command }) => suite !== row.suite || command !== row.command)
  if (row.result !== 'passed' || earlier === undefined || !isCurrent(earlier)) {
    return [...others, row]
  }
  const notes = { failed: FAILED_BEFORE + earlier.note, passed: earlier.note, 'not runnable': '' }
  return [...others, { ...row, note: notes[earlier.result] }]
}

/**
 * Formats the report with one row per step. Results of commands that are not in the plan are dropped. The soak is listed once a
 * command that only it has is recorded.
 */
export function formatReport({ seed, gate, soak }: Plan, rows: readonly Row[], isCurrent: IsCurrent): string {
  const isInGate = ({ suite, command }: Step): boolean =>
    gate.some((step) => step.suite === suite && step.command === command)
  const hasSoaked = soak.some((step) => !isInGate(step) && rowOf(rows, step) !== undefined)
  const section = (title: string, steps: readonly Step[]): string[] => [
    `## ${title}`,
    summaryOf(steps, rows, isCurrent),
    tableOf(steps, rows),
  ]
  const blocks = [
    '# Verification report',
    `Written by \`npm run verify\`, with seed ${seed}.${hasSoaked ? '' : ' The soak (`--soak`) has not run.'}`,
    ...section('Gate', gate),
    ...(hasSoaked ? section('Soak', soak) : []),
  ]
  return `${blocks.join('\n\n')}\n`
}

function tableOf(steps: readonly Step[], rows: readonly Row[]): string {
  const cells = steps.map((step) => {
    const row = rowOf(rows, step)
    const outcome = row === undefined ? ['', NOT_RUN, '', ''] : [row.commit, row.result, String(row.seconds), row.note]
    return [step.suite, `\`${step.command}\``, ...outcome]
  })
  return markdownTable(HEAD, cells)
}

function summaryOf(steps: readonly Step[], rows: readonly Row[], isCurrent: IsCurrent): string {
  const recorded = steps.flatMap((step) => rowOf(rows, step) ?? [])
  const current = recorded.filter(isCurrent)
  const count = (result: Result): number => current.filter((row) => row.result === result).length
  const commit = current[0]?.commit
  const where = commit === undefined ? '' : ` on commit ${commit}`
  const counts = [
    `${count('passed')} passed`,
    `${count('failed')} failed`,
    `${count('not runnable')} can't run on the machine`,
    `${steps.length - current.length} have not run`,
  ]
  const older = recorded.filter((row) => row.result === 'passed' && !isCurrent(row)).length
  const earlier = older === 0 ? '' : ` Of those that have not run, ${older} passed on other commits.`
  return `Of ${steps.length} commands${where}: ${counts.join(', ')}.${earlier}`
}

export function parseReport(text: string): Row[] {
  return text.split('\n').flatMap((line) => {
    const cells = line.split(/(?<!\\)\|/).map((cell) => cell.trim().replaceAll('\\|', '|'))
    const [, suite = '', quoted = '', commit = '', outcome, seconds, note = ''] = cells
    const result = RESULTS.find((one) => one === outcome)
    if (result === undefined) return []
    return [{ suite, command: quoted.slice(1, -1), commit, result, seconds: Number(seconds), note }]
  })
}
