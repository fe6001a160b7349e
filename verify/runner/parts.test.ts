// Checks that `npm run verify`, which lists suites and scenarios by name, omits none of them.

import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { ROOT } from '../../harness/paths.ts'
import { run, runOrThrow } from '../../src/chaos/processes/process.ts'
import { VERIFY_COMMAND_GROUPS } from '../parts.ts'

const RUNNERS = { compat: 'test/compat', failures: 'verify/cluster', kubernetes: 'test/kubernetes' }

for (const [task, folder] of Object.entries(RUNNERS)) {
  test(`the full run names everything that "npm run ${task}" lists, once`, async () => {
    const { stdout } = await runOrThrow(process.execPath, [`${ROOT}/${folder}/run.ts`, '--list'], {
      timeoutMs: 240_000,
    })
    const named = VERIFY_COMMAND_GROUPS.flatMap(({ full }) => full)
      .filter((command) => command[2] === task)
      .flatMap((command) => command.slice(3).filter((word) => word !== '--scenario'))
    assert.deepEqual(named.toSorted(), stdout.toString().match(/^\S+/gm)?.toSorted())
  })
}

test('the exhaustive part runs every test file that has an exhaustive mode', () => {
  const { full } = VERIFY_COMMAND_GROUPS.find(({ name }) => name === 'exhaustive')!
  const filters = full.flatMap((command) => command.slice(command.indexOf('test') + 1))
  const sampled = globSync('{src,console,harness,test,verify}/**/*.test.ts', { cwd: ROOT }).filter((file) =>
    /env\W+EXHAUSTIVE_TESTS/.test(readFileSync(`${ROOT}/${file}`, 'utf8')),
  )
  assert.ok(sampled.length > 0)
  const omitted = sampled.filter((file) => !filters.some((filter) => file.includes(filter)))
  assert.deepEqual(omitted, [])
})

test('--only selects commands by their text, and refuses a text that selects none', async () => {
  const list = (...args: string[]) =>
    run(process.execPath, [`${ROOT}/verify/main.ts`, '--list', '--only', 'disk-full', ...args], { timeoutMs: 240_000 })
  assert.deepEqual((await list()).stdout.toString().match(/(?<=^ {4}).*/gm), ['bin/chronik chaos disk-full --seed 2'])
  const { code, stderr } = await list('--only', 'disk-ful1')
  assert.equal(code, 2)
  assert.match(stderr, /no command contains: disk-ful1\./)
})
