import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { getPriority, tmpdir } from 'node:os'
import path from 'node:path'
import { PassThrough } from 'node:stream'
import { test, type TestContext } from 'node:test'
import { Checkout } from './checkout.ts'
import { type Command, type Job, jobsOf, type Part, slot } from './part.ts'
import { frozenCommitOf, notesOfReport, problemsOfChangelog, problemsOfReport } from './release-check.ts'
import { ReportFile } from './report-file.ts'
import type { Plan, Result, Step } from './report.ts'
import { runCommand } from './run-command.ts'
import { planOf, runInOrder, runOverlapped, summarize } from './run-jobs.ts'
import { seedAfterRelease, seedOfDay } from './seed.ts'

const FIRST = { suite: 'storage', command: 'fuzz | tee' }
const SECOND = { suite: 'image', command: 'build' }
const RARE = { suite: 'storage', command: 'fuzz for long' }
const CHOICE = { suite: 'clients', command: 'other client' }
const HOUR = { suite: 'failures', command: 'node verify/soak/main.ts --seed 7' }
const PLAN = { seed: 7, gate: [FIRST, SECOND], release: [FIRST, SECOND, HOUR], rotation: [SECOND, CHOICE, RARE] }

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
  const sources = new Checkout(root, [file])
  const released = sources.head()!
  /** The report as a new run sees it. */
  const reportOf = (plan: Plan = PLAN) =>
    new ReportFile({ checkout: sources, file, plan, released, docsReadBy: () => 'examples' })
  const record = (step: Step, result: Result, note = '', to = reportOf()) =>
    to.record({ ...step, ...to.originOf(step)!, result, seconds: 3, note })
  return { root, git, sources, reportOf, record, write, commit, text: () => readFileSync(file, 'utf8') }
}

test('a pass stays valid if only the report or prose changes, but not if its inputs change', (t) => {
  const { sources, reportOf, record, write, commit, text } = checkout(t)
  const verified = sources.head()!
  assert.ok(record(FIRST, 'passed'))
  write('README.md', 'Prose.')
  commit()
  assert.equal(reportOf().passOf(FIRST)?.commit, verified)
  assert.equal(reportOf().passOf(SECOND), undefined)
  assert.match(text(), /Of 5 commands, 4 never ran, 1 passed on the current inputs/)

  write('untracked', '')
  assert.equal(reportOf().passOf(FIRST), undefined)
  commit()
  assert.equal(reportOf().passOf(FIRST), undefined)
  record(SECOND, 'not runnable', 'needs root')
  assert.match(text(), /Of 5 commands, 4 never ran, 1 last passed on other inputs/)
  assert.ok(text().includes(`| ${verified} | passed | 3 |`))
  assert.ok(text().includes('| not runnable | 3 | needs root |'))
})

test('a result of uncommitted changes counts once they are committed, and never without them', (t) => {
  const { sources, reportOf, record, write, commit } = checkout(t)
  write('source', 'two')
  commit()
  const before = sources.head()!
  write('source', 'three')
  record(CHOICE, 'passed')
  write('source', 'two')
  assert.equal(reportOf().passSinceReleaseOf(CHOICE), undefined)
  write('source', 'three')
  commit()
  assert.equal(reportOf().passOf(CHOICE)?.commit, `${before}+`)
})

test('a clone without the history resumes from the committed report, and repeats only the suite that changed', async (t) => {
  const { root, git, write, commit } = checkout(t)
  mkdirSync(path.join(root, 'verify'))
  const part: Part = { ...PART, gate: ['a', 'b', 'c'].map((name) => slot(5, ['sh', `verify/${name}`])) }
  const run = async (cwd: string): Promise<string[] | null> => {
    const file = path.join(cwd, 'report.md')
    const options = { checkout: new Checkout(cwd, [file]), file, plan: planOf([part], 1), released: 'unknown' }
    const report = new ReportFile({ ...options, docsReadBy: () => undefined })
    const output = new PassThrough({ encoding: 'utf8' })
    await runInOrder(jobsOf(part, 'gate', 1), { cwd, output, report, passOf: (step) => report.passOf(step) })
    return (output.read() as string).match(/^ran .*|not in the report/gm)
  }
  write('verify/a', 'echo ran a')
  write('verify/b', 'echo ran b')
  write('verify/c', 'echo ran c; echo >>verify/c')
  commit()
  assert.deepEqual(await run(root), ['ran a', 'ran b', 'ran c', 'not in the report'])
  write('verify/b', 'echo ran the new b')
  write('verify/c', 'echo ran the new c')
  commit()
  const clone = path.join(root, '.git/clone')
  git('clone', '-q', '--depth=1', `file://${root}`, clone)
  assert.deepEqual(await run(clone), ['ran the new b', 'ran the new c'])
  assert.equal(await run(clone), null)
})

test('the report lists each command of every tier once, and its summary counts all of them', (t) => {
  const { record, text } = checkout(t)
  record(FIRST, 'passed')
  record(SECOND, 'passed')
  assert.match(text(), /Of 5 commands, 3 never ran, 2 passed on the current inputs\.\s+## Gate/)
  assert.match(text(), /## Gate\s+.* Of 2 commands, 2 passed on the current inputs\.\n/)
  assert.match(text(), /## Release[^]*--seed 7` \| never \|[^]*## Rotating choices[^]*`other client` \| never \|/)
  assert.equal(text().match(/`build`/g)?.length, 1)
})

test('a result survives later commits, their seeds and their choices, also if the command can no longer run', (t) => {
  const { sources, reportOf, record, write, commit, text } = checkout(t)
  const search = (seed: number): Step => ({ suite: 'storage', command: `fuzz --from ${seed} --seeds 500` })
  const earlier = reportOf({
    seed: 1_000_000,
    gate: [search(1_000_000), FIRST],
    rotation: [],
    release: [search(1_000_500)],
  })
  const first = sources.head()!
  record(search(1_000_000), 'passed', '', earlier)
  record(FIRST, 'failed', 'lost', earlier)
  write('source', 'two')
  commit()
  const later = reportOf({
    seed: 2_000_000,
    gate: [search(2_000_000)],
    rotation: [FIRST],
    release: [search(2_000_500)],
  })
  for (const why of ['needs Debian', 'needs root']) record(FIRST, 'not runnable', why, later)
  assert.ok(text().includes(`\`fuzz --from 1000000 --seeds 500\` | ${first} | passed |`))
  assert.ok(text().includes(`| ${first} | failed | 3 | lost; not runnable on ${sources.head()}: needs root |`))
  assert.ok(text().includes('`fuzz --from 2000500 --seeds 500` | never |'))
  assert.equal(later.passOf(search(2_000_000)), undefined)
  record(search(2_000_000), 'passed', '', later)
  assert.match(text(), /Of 3 commands, 1 passed on the current inputs, 1 never ran, 1 last failed on other inputs/)
})

test('the report says when each suite last passed', (t) => {
  const { sources, record, text } = checkout(t)
  record(FIRST, 'passed')
  record(SECOND, 'failed')
  const commit = sources.head()!
  assert.ok(
    text().includes(`| storage | ${sources.timeOf(commit)!.slice(0, 10)} | ${commit} | 1 passed, 1 never ran |`),
  )
  assert.match(text(), /\| storage \| 2\d{3}-\d\d-\d\d \|[^]*\| image \| never \| +\| 1 failed \|/)
})

test('a release needs its own commands on their inputs, refuses a failed choice, and only lists a stale one', (t) => {
  const { root, reportOf, record, write, commit } = checkout(t)
  const commandsIn = (messages: string[]) => messages.flatMap((message) => message.match(/(?<=^ {4}\w+: ).*/gm) ?? [])
  const refused = () => commandsIn(problemsOfReport(reportOf(), PLAN))
  const stale = () => commandsIn(notesOfReport(reportOf(), PLAN))
  record(CHOICE, 'passed')
  write('source', 'two')
  commit()
  assert.deepEqual(stale(), [CHOICE.command, RARE.command], 'a pass on the released commit is stale')
  for (const step of [CHOICE, FIRST, SECOND, HOUR]) record(step, 'passed')
  mkdirSync(path.join(root, 'bench/results'), { recursive: true })
  write('bench/results/figures.json', '{}')
  mkdirSync(path.join(root, 'docs/images'))
  write('docs/images/latency.svg', '<svg/>')
  commit()
  assert.deepEqual([refused(), stale()], [[], [RARE.command]])
  assert.match(notesOfReport(reportOf(), PLAN).at(-1)!, /^3 of the 3 required commands have passed/)
  record(RARE, 'failed')
  assert.deepEqual([refused(), stale()], [[RARE.command], []])
  write('source', 'three')
  commit()
  record(RARE, 'not runnable', 'needs root')
  assert.deepEqual(refused(), [FIRST.command, SECOND.command, HOUR.command, RARE.command])
})

test('the commit to tag is the last one with the frozen sources, also after main has gone on', (t) => {
  const { sources, write, commit, git } = checkout(t)
  const head = () => git('rev-parse', 'HEAD').toString().trim()
  const frozen = frozenCommitOf(`## Unreleased\n\nMore.\n\n## 1.2.0\n\nCommit ${sources.head()}.\n`, '1.2.0')!
  for (const page of ['CHANGELOG.md', 'README.md']) {
    write(page, 'A description.')
    commit()
  }
  const described = head()
  assert.equal(sources.lastWithSourcesOf(frozen), described)
  for (const file of ['source', 'README.md', 'other']) {
    write(file, 'later')
    commit()
  }
  assert.equal(sources.lastWithSourcesOf(frozen), described)
  const later = head()
  git('checkout', '-q', described)
  assert.equal(sources.lastWithSourcesOf(later), undefined)
})

test('a release accepts the results of a commit that was rewritten', (t) => {
  const { reportOf, record, write, commit, git } = checkout(t)
  write('source', 'two')
  commit()
  for (const step of [CHOICE, RARE, FIRST, SECOND, HOUR]) record(step, 'passed')
  git('commit', '--amend', '-qm', 'reworded')
  assert.deepEqual(problemsOfReport(reportOf(), PLAN), [])
  assert.doesNotMatch(notesOfReport(reportOf(), PLAN).join(), /stale/)
})

test("the changelog of a release begins with its version, and names a commit with the release's sources", (t) => {
  const { sources, write, commit } = checkout(t)
  const problems = (changelog: string): string => problemsOfChangelog(changelog, '1.2.0', sources).join()
  const section = `## 1.2.0\n\nCommit ${sources.head()}. It adds much.\n\n`
  assert.equal(problems(`# Changelog\n\n${section}## 1.1.0\n`), '')
  assert.match(problems(`## Unreleased\n\n${section}`), /first section is "Unreleased"/)
  assert.match(problems(`## 1.2.0\n\nIt adds much.\n\n${section.replace('1.2', '1.1')}`), /must begin with "Commit/)
  write('source', 'two')
  commit()
  assert.match(problems(section), /has other sources/)
})

test('a failed command runs again, and its failure stays in the report until its inputs change', (t) => {
  const { reportOf, record, write, commit } = checkout(t)
  record(FIRST, 'failed', 'seed 7 | lost')
  assert.equal(reportOf().passOf(FIRST), undefined)
  record(FIRST, 'passed')
  record(FIRST, 'passed')
  assert.equal(reportOf().passOf(FIRST)?.note, 'failed before on these inputs: seed 7 | lost')
  write('source', 'two')
  commit()
  record(FIRST, 'passed')
  assert.equal(reportOf().passOf(FIRST)?.note, '')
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

const PART: Part = { name: 'part', what: '', gate: [slot(5, ['a'], ['b'], ['c'])], sample: [] }

test('consecutive seeds take each choice of a slot in turn', () => {
  const chosen = [30, 31, 32, 33].map((seed) => jobsOf(PART, 'gate', seed)[0]?.command[0])
  assert.deepEqual(chosen, ['a', 'b', 'c', 'a'])
})

test('the rotation has each choice once, and what the gate has no room for', () => {
  const gate = [slot(5, ['a'], ['b'], ['a'], ['c']), slot(5, ['always'])]
  const jobs = jobsOf({ ...PART, gate, rotation: [['d']] }, 'rotation', 1)
  assert.deepEqual(
    jobs.map(({ command }) => command[0]),
    ['a', 'b', 'c', 'd'],
  )
})

test('each version has a seed of its own, above those of CI', () => {
  const seeds = ['0.7.0', '0.8.0', '0.9.0'].map(seedAfterRelease)
  assert.equal(new Set(seeds).size, 3)
  for (const seed of seeds) assert.ok(seed >= 1_000_000 && seed < 2 ** 30, String(seed))
})

test('a day has one seed, far from the next, and as many days as a slot has choices take each of them', () => {
  const seedOf = (day: number, hour = 0): number => seedOfDay(Date.UTC(2027, 0, day, hour))
  assert.equal(seedOf(1), seedOf(1, 23))
  assert.ok(seedOf(2) - seedOf(1) > 10_000)
  for (let count = 2; count <= 60; count++) {
    assert.equal(new Set(Array.from({ length: count }, (_, day) => seedOf(day) % count)).size, count)
  }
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

test('the sample runs two CPU-bound jobs at a time once the others have ended', async (t) => {
  const cwd = mkdtempSync(path.join(tmpdir(), 'chronik-lanes-'))
  t.after(() => rmSync(cwd, { recursive: true }))
  execFileSync('mkfifo', ['fifo'], { cwd })
  const cpuBound: Part = { ...PART, isCpuBound: true }
  const jobs: Job[] = [
    { part: cpuBound, command: ['cat', 'fifo'] },
    { part: cpuBound, command: ['sh', '-c', 'cat ended >fifo'] },
    { part: PART, command: ['sh', '-c', 'echo the last real process >ended'] },
  ]
  const output = new PassThrough({ encoding: 'utf8' })
  const finished = await runOverlapped(jobs, { cwd, output })
  assert.match(output.read(), /^=== part: cat fifo\nthe last real process$/m)
  assert.equal(summarize(finished, true).lines.at(-1), '3 passed, 0 failed')
})

test('the report names no folder of the machine', (t) => {
  const { record, text } = checkout(t)
  record(FIRST, 'failed', 'share 3/24 of verify/main.ts: see /var/logs/run-1')
  record(SECOND, 'passed')
  assert.ok(text().includes('| share 3/24 of verify/main.ts: see …/run-1 |'))
})
