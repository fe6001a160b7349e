import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { PassThrough } from 'node:stream'
import { test, type TestContext } from 'node:test'
import { ReportFile } from './report-file.ts'
import type { Result, Step } from './report.ts'
import { runCommand } from './run-command.ts'

const FIRST = { suite: 'storage', command: 'fuzz | tee' }
const SECOND = { suite: 'image', command: 'build' }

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
  write('source', 'one')
  commit()
  const file = path.join(root, 'report.md')
  const report = new ReportFile({ root, file, steps: [FIRST, SECOND] })
  const record = (step: Step, result: Result, note = '') =>
    report.record({ ...step, commit: report.cleanCommit()!, result, seconds: 3, note })
  return { report, record, write, commit, text: () => readFileSync(file, 'utf8') }
}

test('a pass stays valid if only the report changes, but not if the sources change', (t) => {
  const { report, record, write, commit, text } = checkout(t)
  const verified = report.cleanCommit()!
  assert.ok(record(FIRST, 'passed'))
  commit()
  assert.equal(report.passOf(FIRST)?.commit, verified)
  assert.equal(report.passOf(SECOND), undefined)
  assert.match(text(), /: 1 passed, 0 failed, 0 can't run on the machine, 1 have not run/)

  write('untracked', '')
  assert.equal(report.cleanCommit(), undefined)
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
