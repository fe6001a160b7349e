// `npm run verify [PART…]`: the checks that take too long for `npm test`, or need more than npm. Each installs what it needs.
//
//   npm run verify                      every part, in full; takes hours
//   npm run verify simulation clients   these parts
//   npm run verify -- --sample          the bounded sample that CI runs; it writes no report
//   npm run verify -- --list            the parts and their commands
//   --only TEXT                         only the commands that contain this text; may be repeated
//   --report FILE                       the report (default: verify-report.md)
//   --again                             also run the commands that have passed
//
// Each result goes into the report at once, with its commit. A run skips the commands that have passed on the same sources, so repeating
// an interrupted run resumes it. With uncommitted changes, nothing is skipped or recorded. A failure does not stop the run. The exit code
// is 0 only if no command failed. A command that this machine can't run is reported with the reason, and fails only in the sample.

import path from 'node:path'
import { ROOT } from '../harness/paths.ts'
import { parseProgramArguments } from '../harness/command-line.ts'
import { type Command, type VerifyCommandGroup, VERIFY_COMMAND_GROUPS } from './parts.ts'
import { ReportFile } from './runner/report-file.ts'
import type { Result, Step } from './runner/report.ts'
import { type Outcome, runCommand } from './runner/run-command.ts'

const { values: options, positionals: names } = parseProgramArguments(import.meta.filename, {
  allowPositionals: true,
  options: {
    sample: { type: 'boolean', default: false },
    list: { type: 'boolean', default: false },
    only: { type: 'string', multiple: true, default: [] },
    report: { type: 'string', default: 'verify-report.md' },
    again: { type: 'boolean', default: false },
  },
})

const textOf = (command: Command): string =>
  command.join(' ').replace(/node tools\/run\.mjs (\S+)( ?)/, (_, task: string, more: string) => {
    return `npm run ${task}${more && ' -- '}`
  })

const commandsOf = (part: VerifyCommandGroup): readonly Command[] =>
  (options.sample ? part.sample : part.full).filter(
    (command) => options.only.length === 0 || options.only.some((text) => textOf(command).includes(text)),
  )

const stepOf = (part: VerifyCommandGroup, command: Command): Step => ({ suite: part.name, command: textOf(command) })

const report = new ReportFile({
  root: ROOT,
  file: path.resolve(options.report),
  steps: VERIFY_COMMAND_GROUPS.flatMap((part) => part.full.map((command) => stepOf(part, command))),
})

async function outcomeOf(step: Step, command: Command): Promise<Outcome> {
  const run = (): Promise<Outcome> => runCommand(command, { cwd: ROOT, output: process.stdout })
  if (options.sample) return run()
  const earlier = options.again ? undefined : report.passOf(step)
  if (earlier !== undefined) {
    console.log(`passed earlier on commit ${earlier.commit}`)
    return earlier
  }
  const commit = report.cleanCommit()
  const outcome = await run()
  if (commit === undefined || !report.record({ ...step, commit, ...outcome })) {
    console.log('This result is not in the report, because the sources differ from the commit.')
  }
  return outcome
}

async function runParts(parts: readonly VerifyCommandGroup[]): Promise<number> {
  const lines: string[] = []
  const counts: Record<Result, number> = { passed: 0, failed: 0, 'not runnable': 0 }
  for (const part of parts) {
    for (const command of commandsOf(part)) {
      const step = stepOf(part, command)
      const title = `${step.suite}: ${step.command}`
      console.log(`=== ${title}`)
      const { result, seconds, note } = await outcomeOf(step, command)
      counts[options.sample && result === 'not runnable' ? 'failed' : result] += 1
      const line = `${result.padEnd(12)} ${String(seconds).padStart(5)} s  ${title}`
      lines.push(note === '' ? line : `${line} (${note})`)
    }
  }
  const skipped = counts['not runnable'] === 0 ? '' : `, ${counts['not runnable']} skipped`
  console.log([...lines, `${counts.passed} passed, ${counts.failed} failed${skipped}`].join('\n'))
  return counts.failed === 0 ? 0 : 1
}

function list(parts: readonly VerifyCommandGroup[]): number {
  for (const part of parts) {
    console.log(`${part.name}: ${part.what}`)
    for (const command of commandsOf(part)) console.log(`    ${textOf(command)}`)
  }
  return 0
}

const known = VERIFY_COMMAND_GROUPS.map(({ name }) => name)
const unknown = names.filter((name) => !known.includes(name))
const chosen = VERIFY_COMMAND_GROUPS.filter(({ name }) => names.length === 0 || names.includes(name))
const commands = chosen.flatMap(commandsOf).map(textOf)
const unmatched = options.only.filter((text) => !commands.some((command) => command.includes(text)))
if (unknown.length > 0) {
  console.error(`no such part: ${unknown.join(', ')}. The parts are: ${known.join(', ')}`)
  process.exitCode = 2
} else if (unmatched.length > 0) {
  console.error(`no command contains: ${unmatched.join(', ')}. --list shows the commands.`)
  process.exitCode = 2
} else {
  process.exitCode = options.list ? list(chosen) : await runParts(chosen)
}
