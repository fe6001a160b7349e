// Checks that `npm run verify`, which lists suites and scenarios by name, omits none of them, and that the gate keeps its budget.

import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { ROOT } from '../../harness/paths.ts'
import { run, runOrThrow } from '#commands/testbed/processes/process.ts'
import { partsOf } from '../parts.ts'
import { BUGS } from '../sim/profiles.ts'
import { bugsSelectedBy } from '../sim/runner/options.ts'
import { budgetSecondsOf, type Command, jobsOf, textOf } from './part.ts'
import { lastRowsOf } from './report.ts'
import { planOf } from './run-jobs.ts'

const SEED = 123_456_789
const PARTS = partsOf(SEED)
const BESIDE_GATE = PARTS.flatMap(({ release = [], rotation = [] }) => [...release, ...rotation])
const GATE_CHOICES = PARTS.flatMap(({ gate }) => gate.flatMap(({ choices }) => choices))

test('the gate has every part, and its budgets add up to three hours at most', () => {
  for (const { name, gate } of PARTS) assert.ok(gate.length > 0, name)
  const seconds = budgetSecondsOf(PARTS.flatMap((part) => jobsOf(part, 'gate', SEED)))
  assert.ok(seconds <= 3 * 3600, `${seconds} s`)
})

test('every search follows the seed, except in the sample', () => {
  const searches = [...GATE_CHOICES, ...BESIDE_GATE]
    .map(textOf)
    .filter((text) => /seeds/i.test(text) && !text.includes('--bugs'))
  assert.ok(searches.length > 20)
  assert.deepEqual(
    searches.filter((text) => !/\b1234\d{5}\b/.test(text)),
    [],
  )
  const sampleOf = (seed: number) => partsOf(seed).map(({ sample }) => sample)
  assert.deepEqual(sampleOf(SEED), sampleOf(1))
})

test('the report of one seed has a row for every command of another', () => {
  const [earlier, later] = [planOf(partsOf(1_000_001), 1_000_001), planOf(PARTS, SEED)]
  const stepsOf = ({ release, rotation }: typeof later) => [...release, ...rotation]
  const distinct = new Map(stepsOf(earlier).map((step) => [JSON.stringify(step), step]))
  const rows = [...distinct.values()].map((step) => ({
    ...step,
    commit: 'c',
    inputs: 'i',
    result: 'passed' as const,
    seconds: 1,
    note: '',
  }))
  const lastRowOf = lastRowsOf(later, rows)
  assert.deepEqual(
    stepsOf(later).filter((step) => lastRowOf(step) === undefined),
    [],
  )
})

test("whatever the seed, a release runs the gate, the upgrades, the real failures and the hour's soak, each once", () => {
  const required = [
    '--scenario upgrade ',
    'loaded/upgrade.ts',
    'loaded/standby.ts',
    '--scenario leader-kill',
    '--scenario idempotence',
    'chaos zone-loss',
    '--guarantees',
    'verify/soak/main.ts',
  ]
  for (let seed = SEED; seed < SEED + 20; seed++) {
    const plan = planOf(partsOf(seed), seed)
    const commands = plan.release.map(({ command }) => command)
    assert.equal(new Set(commands).size, commands.length)
    for (const { command } of plan.gate) assert.ok(commands.includes(command), command)
    for (const text of required) assert.ok(commands.join('\n').includes(text), text)
  }
})

test('whatever the seed, the gate has every command that plants bugs, and every bug of the simulation', () => {
  const always = PARTS.flatMap(({ gate }) => gate.flatMap(({ choices }) => (choices.length === 1 ? choices : [])))
  const planting = (commands: readonly Command[]) =>
    commands.map(textOf).filter((text) => /-bugs|--regressions/.test(text))
  assert.deepEqual(planting(always).toSorted(), planting([...GATE_CHOICES, ...BESIDE_GATE]).toSorted())
  const planted = always
    .filter((command) => command[2] === 'sim')
    .flatMap((command) => bugsSelectedBy(command.slice(3)))
  assert.deepEqual(
    BUGS.map(({ name }) => name).filter((name) => !planted.includes(name)),
    [],
  )
})

const RUNNERS = {
  compat: 'test/compat',
  failures: 'verify/cluster',
  guest: 'test/guest',
  kubernetes: 'test/kubernetes',
}

for (const [task, folder] of Object.entries(RUNNERS)) {
  test(`the gate rotates through everything that "npm run ${task}" lists`, async () => {
    const { stdout } = await runOrThrow(process.execPath, [`${ROOT}/${folder}/run.ts`, '--list'], {
      timeoutMs: 240_000,
    })
    const listed = stdout.toString().match(/^\S+/gm)?.toSorted()
    const namedBy = (commands: readonly Command[]) =>
      commands
        .filter((command) => command[2] === task)
        .flatMap(
          (command) =>
            command
              .slice(3)
              .join(' ')
              .replaceAll(/--(rotate|repeat|share|only) \S+|--scenario/g, '')
              .match(/\S+/g) ?? [],
        )
        .toSorted()
    assert.deepEqual([...new Set(namedBy(GATE_CHOICES))], listed)
  })
}

test('the exhaustive part runs every test file that has an exhaustive mode, and names no other', () => {
  const { gate } = PARTS.find(({ name }) => name === 'exhaustive')!
  const filters = gate
    .flatMap(({ choices }) => choices)
    .filter((command) => command.includes('test'))
    .flatMap((command) => command.slice(command.indexOf('test') + 1))
  const sampled = globSync('{src,console,harness,test,verify}/**/*.test.ts', { cwd: ROOT }).filter((file) =>
    /env\W+EXHAUSTIVE_TESTS/.test(readFileSync(`${ROOT}/${file}`, 'utf8')),
  )
  assert.ok(sampled.length > 0)
  const omitted = sampled.filter((file) => !filters.some((filter) => file.includes(filter)))
  assert.deepEqual(omitted, [])
  const unmatched = filters.filter((filter) => filter !== '--' && !sampled.some((file) => file.includes(filter)))
  assert.deepEqual(unmatched, [])
})

test('--only selects commands by their text, and refuses a text that selects none', async () => {
  const list = (...args: string[]) =>
    run(
      process.execPath,
      [`${ROOT}/verify/main.ts`, '--list', '--release', '--seed', '2', '--only', 'disk-full', ...args],
      { timeoutMs: 240_000 },
    )
  assert.deepEqual((await list()).stdout.toString().match(/(?<=^ {4}).*/gm), ['bin/chronik chaos disk-full --seed 2'])
  const { code, stderr } = await list('--only', 'disk-ful1')
  assert.equal(code, 2)
  assert.match(stderr, /no command contains: disk-ful1\./)
})
