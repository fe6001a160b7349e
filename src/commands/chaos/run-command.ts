// Runs `chronik chaos` in a terminal: shows the live view, prints the report and cleans up. The command runs a
// scenario, and checks that no acknowledged record is lost. The cluster is `external` if the user has named a running
// one.

import { accessSync, constants, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { messageOfError } from '#foundation/base/error-text.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { REPEAT_MS, onSignal } from '#foundation/env/node/processes/signals.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import type { ParsedChaosOptions, ChaosArguments } from './parse-options.ts'
import { terminalOf } from '#commands/cli-common/terminal/screen-frame.ts'
import { liveView } from './live/view.ts'
import { writeDebugArtifacts } from './debug-artifacts.ts'
import type { ChaosReport } from './report-data.ts'
import { renderHtml } from './report/html.ts'
import { renderText } from './report/text.ts'
import { ChaosRun } from './run.ts'
import { RunCancellation } from './cancellation.ts'

const COLUMNS = 100

/** Runs the scenario and throws `Failure` unless it passes. */
export async function runChaosCommand(asked: ParsedChaosOptions, args: ChaosArguments): Promise<void> {
  if (args.report !== undefined) await ensureReportDirectory(args.report)
  const directory = createWorkDirectory(tmpdir())
  const remove = (): void => rmSync(directory, { recursive: true, force: true })
  process.once('exit', remove)
  const stopping = new RunCancellation()
  const off = stopOnSignals(stopping)
  const view = liveView(terminalOf(process.stderr), `chronik chaos ${asked.scenario.name}`)
  const run = new ChaosRun({ ...asked, directory }, view, stopping)
  let report: ChaosReport
  try {
    report = await run.run()
  } finally {
    view.done()
    off()
  }
  const { ok, outcome, headline } = report.verdict
  const { stdout } = process
  const { colour } = terminalOf(stdout)
  const width = Math.min(stdout.columns ?? COLUMNS, COLUMNS)
  stdout.write(args.json === true ? `${JSON.stringify(report)}\n` : renderText(report, { colour, width }))
  if (args.report !== undefined) say(`report: ${writeReport(args.report, report)}`)
  // Keep the logs of any run that did not pass, unless it was only interrupted.
  const isToExplain = outcome === 'failed' || (!ok && report.end.how !== 'interrupted')
  if (args.keep === true || isToExplain) {
    writeDebugArtifacts(directory, run.evidence)
    say(`the nodes' data and logs, and the history of all operations, are in ${directory}`)
    process.off('exit', remove)
  }
  if (asked.external !== undefined && report.totals.attempted > 0)
    say(`the produced records remain in the topic ${asked.topic}`)
  if (!ok) throw new Failure(headline)
}

export function createWorkDirectory(temporary: string): string {
  try {
    return mkdtempSync(path.join(temporary, 'chronik-chaos-'))
  } catch (error) {
    const why = messageOfError(error)
    throw new Failure(`can't create a directory for the nodes: ${why}; give a writable directory in TMPDIR`)
  }
}

/** Checks before the run that the report directory is writable, so that a long run is not wasted. */
export async function ensureReportDirectory(directory: string): Promise<void> {
  const { disk } = nodeEnv({ log: { level: 'silent' } })
  try {
    // Avoid Node's recursive mkdir, which loops forever where directories cannot be created, as in /proc.
    await disk.makeDirectory(path.resolve(directory))
    accessSync(directory, constants.W_OK)
  } catch (error) {
    throw usageError(`--report: ${messageOfError(error)}`)
  }
}

function writeReport(directory: string, report: ChaosReport): string {
  const own = path.join(directory, report.id)
  mkdirSync(own, { recursive: true })
  writeFileSync(path.join(own, 'report.json'), `${JSON.stringify(report)}\n`)
  const page = path.join(own, 'report.html')
  writeFileSync(page, renderHtml(report))
  return page
}

/**
 * The first signal ends the scenario, and the records written so far are still checked. A second signal exits
 * immediately.
 */
function stopOnSignals(stopping: RunCancellation): () => void {
  let firstAtMs: number | undefined
  return onSignal(['SIGINT', 'SIGTERM', 'SIGHUP'], () => {
    const nowMs = performance.now()
    if (firstAtMs === undefined) {
      firstAtMs = nowMs
      stopping.cancel('The run was interrupted.')
    } else if (nowMs - firstAtMs >= REPEAT_MS) {
      process.exit(1)
    }
  })
}

function say(text: string): void {
  process.stderr.write(`chronik: ${text}\n`)
}
