import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { getPriority, tmpdir } from 'node:os'
import path from 'node:path'
import { PassThrough } from 'node:stream'
import { test, type TestContext } from 'node:test'
import { Checkout, seedOfCommit } from './checkout.ts'
import { type Command, type Job, jobsOf, type Part, slot } from './part.ts'
import { ReportFile } from './report-file.ts'
import type { Result, Step } from './report.ts'
import { runCommand } from './run-command.ts'
import { runOverlapped, summarize } from './run-jobs.ts'

const FIRST = { suite: 'storage', command: 'fuzz | tee' }
const SECOND = { suite: 'image', command: 'build' }
const SOAK = { suite: 'storage', command: 'fuzz for long' }

function checkout(t: TestContext) {
  const root = mkdtempSync(path.join(tmpdir(), 'chronik-verify-'))
  t.after(() => rmSync(root, { recursive: true }))
  const settings = ['user.name=test', 'user.email=test@example.com', 'commit.gpgsign=false']
  const git = (...args: string[]) =>
    execFileSync('git', [...settings.flatMap((one) => ['-c', one]), ...args], { cwd: root })
  const write = (name: string, text: string) => writeFileSync(path.join(root, name), text)
  const commit = () => {
    git('add', '.')
    git('commit', '-qm', 'change')
  }
  git('init', '-q')
  mkdirSync(path.join(root, 'docs'))
  write('source', 'one')
  commit()
  const file = path.join(root, 'report.md')
  const sources = new Checkout(root, file)
  const plan = { seed: 7, gate: [FIRST, SECOND], soak: [SOAK, SECOND] }
  const report = new ReportFile({ checkout: sources, file, plan, manualSuites: [SECOND.suite] })
  const record = (step: Step, result: Result, note = '') =>
    report.record({ ...step, commit: report.cleanCommit(step)!, result, seconds: 3, note })
  return { sources, report, record, write, commit, text: () => readFileSync(file, 'utf8') }
}

test('a pass stays valid if only the report changes, but not if the sources change', (t) => {
  const { report, record, write, commit, text } = checkout(t)
  const verified = report.cleanCommit(FIRST)!
  assert.ok(record(FIRST, 'passed'))
  commit()
  assert.equal(report.passOf(FIRST)?.commit, verified)
  assert.equal(report.passOf(SECOND), undefined)
  assert.match(text(), /: 1 passed, 0 failed, 0 can't run on the machine, 1 have not run/)

  write('untracked', '')
  assert.equal(report.cleanCommit(FIRST), undefined)
  assert.equal(report.passOf(FIRST), undefined)
  const late = { ...SECOND, commit: verified, result: 'passed', seconds: 1, note: '' } as const
  assert.equal(report.record(late), false)

  commit()
  assert.equal(report.passOf(FIRST), undefined)
  record(SECOND, 'not runnable', 'needs root')
  assert.match(text(), /: 0 passed, 0 failed, 1 can't run on the machine, 1 have not run/)
  assert.match(text(), /Of those that have not run, 1 passed on other commits/)
  assert.ok(text().includes(`| ${verified} | passed | 3 |`))
  assert.ok(text().includes('| not runnable | 3 | needs root |'))
})

test('a change to prose keeps the results and the seed; a changed example invalidates only the suites that run it', (t) => {
  const { sources, report, record, write, commit } = checkout(t)
  const page = (prose: string, example: string) => write('README.md', `${prose}\n\n\`\`\`sh\n${example}\n\`\`\`\n`)
  const passes = () => [FIRST, SECOND].map((step) => report.passOf(step) !== undefined)
  const first = sources.sourceCommit()!
  page('Start a node.', 'chronik start')
  commit()
  record(FIRST, 'passed')
  record(SECOND, 'passed')

  page('Start one node.', 'chronik start')
  write('docs/README.md', 'A page without examples.')
  assert.deepEqual(passes(), [true, true])
  commit()
  assert.deepEqual(passes(), [true, true])

  page('Start one node.', 'chronik strat')
  assert.deepEqual(passes(), [true, false])
  assert.equal(report.cleanCommit(SECOND), undefined)
  commit()
  assert.deepEqual(passes(), [true, false])
  assert.equal(sources.sourceCommit(), first)

  write('source', 'two')
  commit()
  assert.deepEqual(passes(), [false, false])
  assert.notEqual(seedOfCommit(sources.sourceCommit()!), seedOfCommit(first))
})

test('the gate and the soak share a report, and the result of a command that both have', (t) => {
  const { record, text } = checkout(t)
  record(SECOND, 'passed')
  assert.doesNotMatch(text(), /Soak/)
  assert.match(text(), /The soak .* has not run/)
  record(SOAK, 'passed')
  assert.doesNotMatch(text(), /The soak .* has not run/)
  assert.match(text(), /## Gate\s+Of 2 .*: 1 passed[^]*## Soak\s+Of 2 .*: 2 passed/)
  record(SECOND, 'failed')
  assert.match(text(), /## Gate\s+Of 2 .*: 0 passed, 1 failed[^]*## Soak\s+Of 2 .*: 1 passed, 1 failed/)
})

test('a failed command runs again, and its failure stays in the report until the sources change', (t) => {
  const { report, record, write, commit } = checkout(t)
  record(FIRST, 'failed', 'seed 7 | lost')
  assert.equal(report.passOf(FIRST), undefined)
  record(FIRST, 'passed')
  record(FIRST, 'passed')
  assert.equal(report.passOf(FIRST)?.note, 'failed before on this commit: seed 7 | lost')
  write('source', 'two')
  commit()
  record(FIRST, 'passed')
  assert.equal(report.passOf(FIRST)?.note, '')
})

test('the exit code decides the result, and the last line is the reason', async () => {
  const outcomes = []
  for (const code of [0, 1, 77]) {
    const command = ['sh', '-c', `echo first; echo "CI is $CI"; exit ${code}`] as const
    const { result, note } = await runCommand(command, { cwd: '.', output: new PassThrough() })
    outcomes.push([result, note])
  }
  assert.deepEqual(outcomes, [
    ['passed', ''],
    ['failed', 'CI is true'],
    ['not runnable', 'CI is true'],
  ])
})

const PART: Part = { name: 'part', what: '', gate: [slot(5, ['a'], ['b'], ['c'])], soak: [], sample: [] }

test('consecutive seeds take each choice of a slot in turn', () => {
  const chosen = [30, 31, 32, 33].map((seed) => jobsOf(PART, 'gate', seed)[0]?.command[0])
  assert.deepEqual(chosen, ['a', 'b', 'c', 'a'])
})

test('the sample runs CPU-bound jobs beside the others at a lower priority, and a failure stops no job', async (t) => {
  const cwd = mkdtempSync(path.join(tmpdir(), 'chronik-lanes-'))
  t.after(() => rmSync(cwd, { recursive: true }))
  // Opening a FIFO blocks until its other end is opened, so these jobs end only if they overlap.
  execFileSync('mkfifo', ['fifo'], { cwd })
  const shell = (script: string): Command => ['sh', '-c', script]
  const jobs: Job[] = [
    { part: PART, command: shell('echo "lower by $(($(cat fifo) - $(nice)))"; exit 1') },
    { part: PART, command: shell('exit 77') },
    { part: { ...PART, isCpuBound: true }, command: shell('nice >fifo'), budgetSeconds: -1 },
  ]
  const output = new PassThrough({ encoding: 'utf8' })
  const finished = await runOverlapped(jobs, { cwd, output })
  const lowerBy = Math.min(10, 19 - getPriority())
  assert.match(output.read(), new RegExp(`^=== part: sh .*\\nlower by ${lowerBy}$`, 'm'))
  const { lines } = summarize(finished, false)
  assert.match(lines[2]!, /^passed .*\(over its budget of -1 s\)$/)
  assert.equal(lines.at(-1), '1 passed, 1 failed, 1 skipped')
  assert.equal(summarize(finished, true).failed, 2)
})
