// Runs `chronik/testing` from the packed package in Jest, Vitest and `node:test`, on their defaults. CI runs the guide's examples,
// except the one with a Kafka client, which the compat suite `client-guides` runs.
//
//   node --test [--test-name-pattern=guide] test/package/runners.suite.ts

import assert from 'node:assert/strict'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, before, test, type TestContext } from 'node:test'
import { installFromNpm } from '../../harness/install/provide.ts'
import { ROOT } from '../../harness/paths.ts'
import { childProcessEnvironment, killAll, Program, signalProcess } from '../../harness/program.ts'
import { waitFor } from '../../harness/wait.ts'
import { run, unpackPackage } from './packed.ts'

const RUNNERS = ['jest@30.5.2', 'vitest@5.1.2']
const WAIT_MS_MAX = 120_000

const folder = realpathSync(mkdtempSync(join(tmpdir(), 'chronik-runners-')))
const app = join(folder, 'app')
const temporary = join(folder, 'temporary')
let runners: string

function write(file: string, text: string): void {
  mkdirSync(dirname(join(app, file)), { recursive: true })
  writeFileSync(join(app, file), text)
}

before(async () => {
  const installing = installFromNpm('test-runners', RUNNERS)
  unpackPackage(app)
  runners = join(await installing, 'node_modules')
  symlinkSync(join(runners, 'vitest'), join(app, 'node_modules', 'vitest'))
  mkdirSync(temporary)
  const guide = readFileSync(join(ROOT, 'docs/guides/testing.md'), 'utf8')
  for (const [, code, file] of guide.matchAll(/^```js\n(\/\/ (\S+)\n[^]*?)^```/gm)) write(file!, code!)
  for (const directory of ['jest', 'shared-jest']) write(`${directory}/package.json`, '{}')
})

after(() => {
  killAll()
  rmSync(folder, { recursive: true, force: true })
})

type Runner = 'jest' | 'vitest' | 'node'

const FOUR_WORKERS: Record<Runner, string[]> = {
  jest: ['--maxWorkers=4'],
  vitest: ['--maxWorkers=4'],
  node: ['--test-concurrency=4'],
}

/** Runs the test files in a directory of the application. */
function start(
  runner: Runner,
  directory: string,
  { node = process.execPath, flags = FOUR_WORKERS[runner] } = {},
): Program {
  const args = {
    jest: [join(runners, 'jest/bin/jest.js'), '--no-watchman', ...flags],
    vitest: [join(runners, 'vitest/vitest.mjs'), 'run', ...flags],
    node: ['--test', '--test-reporter=spec', ...flags],
  }[runner]
  // A node would refuse the last variable.
  const env = childProcessEnvironment({ TMPDIR: temporary, NO_COLOR: '1', CHRONIK_NOT_A_CONFIG: '1' })
  return new Program(node, args, { cwd: join(app, directory), env, group: true })
}

async function assertPasses(program: Program, tests: number): Promise<void> {
  const { code } = await program.ended
  const { output } = program
  assert.equal(code, 0, output)
  assert.match(output, new RegExp(`Tests:? +${tests} passed|pass ${tests}\n`))
  assert.doesNotMatch(output, /ChronikWarning|failed to exit|did not exit|open handle|close timed out/)
}

/** The supervisors and nodes of this installation. */
function clusterProcesses(): { pid: number; isSupervisor: boolean }[] {
  return run(app, 'ps', '-A', '-ww', '-o', 'pid=,args=')
    .split('\n')
    .filter((line) => line.includes(join(app, 'node_modules/chronik/dist')))
    .map((line) => ({ pid: Number.parseInt(line), isSupervisor: line.includes('test-supervisor') }))
}

const leftFiles = (): string[] => readdirSync(temporary).filter((name) => name.startsWith('chronik'))
const leftOvers = (): unknown[] => [...clusterProcesses(), ...leftFiles()]

function untilNothingIsLeft(): Promise<unknown> {
  const what = (): string => `the end of ${JSON.stringify(leftOvers())}`
  return waitFor(what, 20_000, () => leftOvers().length === 0, 200)
}

const HEADS: Record<Runner, string> = {
  jest: `const { attachCluster, startCluster } = require('chronik/testing'); const { Chronik } = require('chronik')
    const fake = () => jest.useFakeTimers()`,
  vitest: `import { attachCluster, startCluster } from 'chronik/testing'; import { Chronik } from 'chronik'
    import { test, vi } from 'vitest'; const fake = () => vi.useFakeTimers()`,
  node: `import { attachCluster, startCluster } from 'chronik/testing'; import { Chronik } from 'chronik'
    import { mock, test } from 'node:test'; const fake = () => mock.timers.enable()`,
}

/** Writes one test file for each body, and returns their directory. */
function project(name: string, runner: Runner, bodies: readonly string[]): string {
  const directory = `${name}-${runner}`
  write(`${directory}/package.json`, runner === 'jest' ? '{}' : '{ "type": "module" }')
  const prelude = `const assert = process.getBuiltinModule('node:assert'), fs = process.getBuiltinModule('node:fs')`
  for (const [i, body] of bodies.entries()) {
    const timeout = runner === 'node' ? '' : WAIT_MS_MAX
    write(`${directory}/${i}.test.js`, `${HEADS[runner]}\n${prelude}\ntest('${i}', async () => {${body}}, ${timeout})`)
  }
  return directory
}

/** Like `project`, with the guide's global setup and configuration. */
function sharedProject(name: string, runner: Runner, bodies: readonly string[]): string {
  const directory = project(name, runner, bodies)
  const filter = (file: string): boolean => !file.endsWith('.test.js')
  cpSync(join(app, `shared-${runner}`), join(app, directory), { recursive: true, filter })
  return directory
}

const NODE_SETUP = '--test-global-setup=./setup.mjs'
const SHARED_SERIAL: Record<Runner, string[]> = { jest: [], vitest: [], node: [NODE_SETUP, '--test-concurrency=1'] }
const SHARED_PARALLEL: Record<Runner, string[]> = {
  jest: FOUR_WORKERS.jest,
  vitest: [...FOUR_WORKERS.vitest, '--fileParallelism'],
  node: [...FOUR_WORKERS.node, NODE_SETUP],
}

/** Leaves a record, a fault and its attachment to the next file. */
const ATTACHED_AND_CARELESS = `fake()
  const kafka = await attachCluster()
  await kafka.produce('orders', Buffer.from('old'))
  await kafka.reset()
  await kafka.produce('orders', 'new')
  const records = await kafka.records('orders')
  assert.deepStrictEqual(records.map(({ value, headers }) => ({ value, headers })), [{ value: 'new', headers: {} }])
  assert.ok(await kafka.records('b').catch((error) => error) instanceof Error)
  await kafka.pause(1)`

/** Two of these wait for each other before and after the reset. */
const ATTACHED_IN_PARALLEL = `fake()
  const kafka = await attachCluster()
  const meet = (topic) => kafka.produce(topic, 'here').then(() => kafka.records(topic, { count: 2, timeoutMs: ${WAIT_MS_MAX} }))
  await meet('orders')
  await assert.rejects(kafka.reset(), /reset: this would disturb the test file that is attached in .*--runInBand/)
  await meet('refused')
  assert.equal((await kafka.records('orders')).length, 2)
  await kafka.stop()`

const UNDER_FAKE_TIMERS = `fake()
  const kafka = await startCluster({ topics: { a: 2 } })
  await kafka.produce('a', Buffer.from('old'))
  await kafka.reset()
  await kafka.produce('a', new TextEncoder().encode('new'))
  const records = await kafka.records('a', { count: 1 })
  assert.deepStrictEqual(records.map(({ value, headers }) => ({ value, headers })), [{ value: 'new', headers: {} }])
  const error = await kafka.records('b').catch((error) => error)
  assert.ok(error instanceof Error)
  await kafka.stop()`

const EMBEDDED_UNDER_FAKE_TIMERS = `fake()
  const node = await Chronik.start({ http: { host: '127.0.0.1', port: 0 } })
  const post = (path, body) => new Promise((resolve) => {
    const options = { ...node.http, path, method: 'POST', headers: { 'content-type': 'application/json' } }
    process.getBuiltinModule('node:http').request(options, (response) => resolve(response.resume().statusCode)).end(JSON.stringify(body))
  })
  assert.ok(await post('/api/v1/topics', { name: 'a' }) < 300)
  assert.ok(await post('/api/v1/topics/a/records', { value: 'one' }) < 300)
  assert.ok(await post('/schema-registry/subjects/a/versions', { schema: '"int"' }) < 300)
  await node.stop()`

/** Pauses a node, and then keeps its worker alive, as the connections of a test's clients would. */
const HANGING = `const kafka = await startCluster()
  await kafka.pause(1)
  fs.writeFileSync('paused-' + process.pid, '')
  await new Promise((resolve) => setTimeout(resolve, ${WAIT_MS_MAX}))`

/** Starts a runner whose `count` workers hang with a paused node each. */
async function startHanging(t: TestContext, name: string, runner: Runner, count: number): Promise<Program> {
  const directory = project(name, runner, Array<string>(count).fill(HANGING))
  const program = start(runner, directory)
  // The workers of a killed runner stay in its process group.
  t.after(() => program.signal('SIGKILL'))
  const paused = (): number => readdirSync(join(app, directory)).filter((file) => file.startsWith('paused-')).length
  await program.until('the nodes to be paused', () => paused() === count, { timeoutMs: WAIT_MS_MAX, pollMs: 100 })
  assert.deepEqual([clusterProcesses().length, leftFiles().length], [2 * count, count])
  return program
}

test("the guide's examples pass, and leave nothing", async () => {
  await assertPasses(start('jest', 'jest'), 2)
  await assertPasses(start('vitest', 'vitest'), 1)
  await assertPasses(start('node', 'node'), 1)
  await assertPasses(start('jest', 'shared-jest', { flags: ['--detectOpenHandles'] }), 1)
  assert.deepEqual(leftOvers(), [])
})

for (const runner of ['jest', 'vitest', 'node'] as const) {
  test(`${runner}: files attach in turn to the cluster of the guide's global setup, under fake timers`, async () => {
    const directory = sharedProject('serial', runner, [ATTACHED_AND_CARELESS, ATTACHED_AND_CARELESS])
    await assertPasses(start(runner, directory, { flags: SHARED_SERIAL[runner] }), 2)
    assert.deepEqual(leftOvers(), [])
  })

  test(`${runner}: parallel files share a cluster, and can't reset it`, async () => {
    const directory = sharedProject('parallel', runner, [ATTACHED_IN_PARALLEL, ATTACHED_IN_PARALLEL])
    await assertPasses(start(runner, directory, { flags: SHARED_PARALLEL[runner] }), 2)
    assert.deepEqual(leftOvers(), [])
  })

  test(`${runner}: four workers run clusters and an embedded node under fake timers`, async () => {
    const bodies = [UNDER_FAKE_TIMERS, UNDER_FAKE_TIMERS, 'await startCluster()', EMBEDDED_UNDER_FAKE_TIMERS]
    await assertPasses(start(runner, project('fake', runner, bodies)), 4)
    await untilNothingIsLeft()
  })

  test(`${runner}: paused nodes end when only the runner is killed`, async (t) => {
    signalProcess((await startHanging(t, 'killed', runner, 2)).pid, 'SIGKILL')
    await untilNothingIsLeft()
  })
}

for (const pool of ['threads', 'vmThreads']) {
  test(`vitest: files attach from the pool ${pool}`, async () => {
    const directory = sharedProject(pool, 'vitest', [ATTACHED_AND_CARELESS, ATTACHED_AND_CARELESS])
    await assertPasses(start('vitest', directory, { flags: [`--pool=${pool}`] }), 2)
    assert.deepEqual(leftOvers(), [])
  })
}

test('a shared cluster ends with its killed runner, and the attached file that survives is told', async (t) => {
  const body = `const kafka = await attachCluster()
    await kafka.pause(1)
    fs.writeFileSync('paused', '')
    const failure = await kafka.records('orders', { timeoutMs: ${WAIT_MS_MAX} }).catch(String)
    fs.writeFileSync('writing', failure + '\\n' + await attachCluster().catch(String))
    fs.renameSync('writing', 'failures')`
  const directory = sharedProject('orphan', 'node', [body])
  const program = start('node', directory, { flags: SHARED_SERIAL.node })
  t.after(() => program.signal('SIGKILL'))
  const has = (file: string) => (): boolean => existsSync(join(app, directory, file))
  await program.until('the node to be paused', has('paused'), { timeoutMs: WAIT_MS_MAX, pollMs: 100 })
  signalProcess(program.pid, 'SIGKILL')
  await untilNothingIsLeft()
  await waitFor('the calls to fail', WAIT_MS_MAX, has('failures'))
  const failures = readFileSync(join(app, directory, 'failures'), 'utf8')
  assert.match(failures, /records: the shared cluster has ended.*\n.*attachCluster: the shared cluster has ended/)
})

test('jest: a job queue works under fake timers', async () => {
  const body = `fake()
    const { Queue, Worker } = require('chronik/queue')
    const { bootstrap } = await startCluster()
    const queue = new Queue('emails', { bootstrap, topicConfig: { 'retention.ms': -1 } })
    await queue.add({ to: 'a' }, { delay: 10 })
    const worker = new Worker('emails', (job) => job.data.to, { bootstrap })
    assert.equal(await new Promise((resolve) => worker.on('completed', (_, result) => resolve(result))), 'a')
    await Promise.all([worker.close(), queue.close()])`
  await assertPasses(start('jest', project('jobs', 'jest', [body])), 1)
  await untilNothingIsLeft()
})

test("paused nodes end when the runner's process group is killed", async (t) => {
  await (await startHanging(t, 'group', 'node', 1)).kill()
  await untilNothingIsLeft()
})

test('the test cleans up after a killed supervisor', async (t) => {
  await startHanging(t, 'supervisor', 'node', 1)
  signalProcess(clusterProcesses().find(({ isSupervisor }) => isSupervisor)!.pid, 'SIGKILL')
  await untilNothingIsLeft()
})

test('the next cluster deletes the files of one whose processes were all killed', async (t) => {
  const program = await startHanging(t, 'all', 'node', 1)
  const processes = clusterProcesses()
  for (const { pid } of processes) signalProcess(pid, 'SIGSTOP')
  await program.kill()
  for (const { pid } of processes) signalProcess(pid, 'SIGKILL')
  await waitFor('the processes to end', 20_000, () => clusterProcesses().length === 0)
  assert.equal(leftFiles().length, 1)
  await assertPasses(start('node', project('next', 'node', [UNDER_FAKE_TIMERS])), 1)
  assert.deepEqual(leftOvers(), [])
})

test('the types serve ES modules and CommonJS', () => {
  const code = `import { Chronik } from 'chronik'
    import { attachCluster, startCluster, type TestCluster, type TestRecord } from 'chronik/testing'
    export const attach = (): Promise<TestCluster[]> => Promise.all([attachCluster(), attachCluster('billing')])
    export async function use(): Promise<[TestRecord[], Buffer | null, Error]> {
      await using kafka = await startCluster({ nodes: 3, topics: { orders: 4 }, shared: true })
      const [first] = await kafka.records('orders', { encoding: 'buffer' })
      return [await kafka.records('orders'), first.value, await (await Chronik.start()).failed]
    }`
  for (const file of ['types/a.mts', 'types/b.cts']) write(file, code)
  const typeRoots = [join(ROOT, 'node_modules', '@types')]
  const compilerOptions = { module: 'Node16', target: 'ES2024', strict: true, noEmit: true, types: ['node'], typeRoots }
  write('types/tsconfig.json', JSON.stringify({ compilerOptions }))
  run(app, process.execPath, join(ROOT, 'node_modules/typescript/bin/tsc'), '-p', 'types')
})
