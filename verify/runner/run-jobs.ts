// Runs the jobs of `npm run verify`, and summarizes their outcomes.

import { Writable } from 'node:stream'
import { type Job, jobsOf, type Part, textOf, type Tier } from './part.ts'
import type { ReportFile } from './report-file.ts'
import type { Plan, Row, Step } from './report.ts'
import { type Outcome, runCommand } from './run-command.ts'

export interface Finished extends Outcome {
  readonly job: Job
}

export interface RunOptions {
  readonly cwd: string
  readonly output: Writable
}

export interface InOrderOptions extends RunOptions {
  /** Records each result. */
  readonly report?: ReportFile
  /** Returns the earlier pass that makes running the step unnecessary. */
  readonly passOf?: (step: Step) => Row | undefined
}

/** At this priority, a busy simulation leaves a process of normal priority nine tenths of a core. */
const BACKGROUND_NICENESS = '10'

export const stepOf = ({ part, command }: Job): Step => ({ suite: part.name, command: textOf(command) })

export function planOf(parts: readonly Part[], seed: number): Plan {
  const stepsOf = (tier: Tier): Step[] => parts.flatMap((part) => jobsOf(part, tier, seed)).map(stepOf)
  return { seed, gate: stepsOf('gate'), release: stepsOf('release'), rotation: stepsOf('rotation') }
}

const titleOf = ({ part, command }: Job): string => `${part.name}: ${textOf(command)}`

/** Runs one job at a time. */
export async function runInOrder(
  jobs: readonly Job[],
  { report, passOf, ...options }: InOrderOptions,
): Promise<Finished[]> {
  const finished: Finished[] = []
  for (const job of jobs) {
    const step = stepOf(job)
    options.output.write(`=== ${titleOf(job)}\n`)
    const earlier = passOf?.(step)
    if (earlier !== undefined) {
      options.output.write(`passed earlier on commit ${earlier.commit}\n`)
      finished.push({ ...earlier, job })
      continue
    }
    const origin = report?.originOf(step)
    const outcome = await runCommand(job.command, options)
    if (report !== undefined && (origin === undefined || !report.record({ ...step, ...origin, ...outcome }))) {
      options.output.write(
        'This result is not in the report, because its inputs changed while it ran, or this is no git checkout.\n',
      )
    }
    finished.push({ ...outcome, job })
  }
  return finished
}

/**
 * Runs the jobs of real processes one at a time, and beside them the CPU-bound jobs at a low priority, which use the time in which
 * those processes wait. Once the real processes are done, two CPU-bound jobs run at a time. The output of a job is printed when it
 * ends, so that lines of two jobs never mix.
 */
export async function runOverlapped(jobs: readonly Job[], { cwd, output }: RunOptions): Promise<Finished[]> {
  const finished: Finished[] = []
  const drain = async (queue: Job[]): Promise<void> => {
    for (let job = queue.shift(); job !== undefined; job = queue.shift()) {
      output.write(`started ${titleOf(job)}\n`)
      let text = `=== ${titleOf(job)}\n`
      const held = new Writable({
        decodeStrings: false,
        write(chunk: string, _encoding, done) {
          text += chunk
          done()
        },
      })
      const command = job.part.isCpuBound ? (['nice', '-n', BACKGROUND_NICENESS, ...job.command] as const) : job.command
      finished.push({ ...(await runCommand(command, { cwd, output: held })), job })
      output.write(text)
    }
  }
  const realTime = jobs.filter(({ part }) => !part.isCpuBound)
  const cpuBound = jobs.filter(({ part }) => part.isCpuBound)
  await Promise.all([drain(realTime).then(() => drain(cpuBound)), drain(cpuBound)])
  return finished.toSorted((a, b) => jobs.indexOf(a.job) - jobs.indexOf(b.job))
}

/** Returns a line for each job, and the totals. With `isStrict`, a job that the machine can't run counts as failed. */
export function summarize(finished: readonly Finished[], isStrict: boolean): { lines: string[]; failed: number } {
  const lines = finished.map(({ job, result, seconds, note }) => {
    const isOver = job.budgetSeconds !== undefined && seconds > job.budgetSeconds
    const notes = [note, isOver ? `over its budget of ${job.budgetSeconds} s` : ''].filter((one) => one !== '')
    const line = `${result.padEnd(12)} ${String(seconds).padStart(5)} s  ${titleOf(job)}`
    return notes.length === 0 ? line : `${line} (${notes.join('; ')})`
  })
  const passed = finished.filter(({ result }) => result === 'passed').length
  const skipped = isStrict ? 0 : finished.filter(({ result }) => result === 'not runnable').length
  const failed = finished.length - passed - skipped
  return {
    lines: [...lines, `${passed} passed, ${failed} failed${skipped === 0 ? '' : `, ${skipped} skipped`}`],
    failed,
  }
}
