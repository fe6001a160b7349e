// Runs `chronik/queue` from the packed package: the guide's examples, TLS and SASL, the types, and Apache Kafka. CI runs the
// guide's examples.
//
//   node --test [--test-name-pattern=guide] test/package/jobs.suite.ts

import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test, type TestContext } from 'node:test'
import { build } from 'esbuild'
import { install } from '../../harness/install/provide.ts'
import { createServerOfKind } from '../../harness/kafka/kafka-server.ts'
import { ROOT } from '../../harness/paths.ts'
import { childProcessEnvironment, killAll, Program } from '../../harness/program.ts'
import type { Server } from '#commands/testbed/processes/server.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { SecuredNode } from '../compat/logins/secured-node.ts'
import { run, unpackPackage } from './packed.ts'

const RUN_MS_MAX = 120_000

const folder = realpathSync(mkdtempSync(join(tmpdir(), 'chronik-jobs-')))
const app = join(folder, 'app')

before(() => unpackPackage(app))

after(() => {
  killAll()
  rmSync(folder, { recursive: true, force: true })
})

async function startServer(t: TestContext, kind: string, settings: readonly string[] = []): Promise<Server> {
  const server = createServerOfKind(kind, {
    directory: mkdtempSync(join(folder, kind)),
    port: await freePorts(2),
    settings,
  })
  t.after(() => server.kill())
  await server.start()
  return server
}

function start(file: string, code: string, command = process.execPath): Program {
  writeFileSync(join(app, file), code)
  const env = childProcessEnvironment()
  env['PATH'] = `${join(app, 'node_modules/chronik/bin')}:${env['PATH']}`
  return new Program(command, [file], { cwd: app, env, timeout: RUN_MS_MAX })
}

/** Waits until the program exits, which it must do without help, and returns its output. */
async function outputOf(program: Program): Promise<string> {
  assert.deepEqual(await program.ended, { code: 0, signal: null }, program.output)
  assert.doesNotMatch(program.stderr, /Warning/)
  return program.stdout
}

test("the guide's examples run, and their processes exit", async (t) => {
  const { bootstrap } = await startServer(t, 'chronik')
  const guide = readFileSync(join(ROOT, 'docs/guides/jobs.md'), 'utf8').replaceAll('localhost:9092', bootstrap)
  const files = new Map(
    [...guide.matchAll(/^```js\n(\/\/ (\S+)\n[^]*?)^```/gm)].map(([, code, file]) => [file!, code!]),
  )
  const example = (file: string): Program => start(file, files.get(file)!)
  assert.deepEqual(
    [...files.keys()],
    ['add.mjs', 'work.cjs', 'book.mjs', 'retry.mjs', 'schedule.mjs', 'repeat.mjs', 'unique.mjs', 'clean.mjs'],
  )
  await outputOf(example('add.mjs'))
  const worker = example('work.cjs')
  await worker.says(/sending to ada@example.com/)
  await worker.says(/gave up: no address/)
  await outputOf(example('schedule.mjs'))
  await worker.says(/sending to grace@example.com/)
  for (const file of ['retry.mjs', 'repeat.mjs']) await outputOf(example(file))
  for (const name of ['barbara', 'ops']) await worker.says(new RegExp(`sending to ${name}@`))
  worker.signal('SIGTERM')
  assert.doesNotMatch(await outputOf(worker), /alan@/)
  const shell = [...guide.matchAll(/^```sh\n([^]*?)^```/gm)].map(([, code]) => code).join('')
  const said = await outputOf(
    start('guide.sh', `set -euo pipefail\nexport CHRONIK_BOOTSTRAP=${bootstrap}\n${shell}`, 'bash'),
  )
  assert.match(said, /"to":null/)
  assert.equal(await outputOf(example('unique.mjs')), 'waiting\nindexing 7\ncompleted\nindexing 7\n')
  assert.match(await outputOf(example('clean.mjs')), /^deleted 0 jobs/)
})

test("the guide's worker over HTTP finishes its job", async (t) => {
  const { port } = await startServer(t, 'chronik')
  const guide = readFileSync(join(ROOT, 'docs/guides/queues.md'), 'utf8')
  const shell = /^```sh\n(api\(\)[^]*?)^```/m.exec(guide)![1]!.replace('localhost:6092', `127.0.0.1:${port + 1}`)
  assert.match(await outputOf(start('http.sh', `set -euo pipefail\n${shell}`, 'bash')), /"status":"done"/)
})

test("the guide's example of limits runs", async (t) => {
  const { bootstrap } = await startServer(t, 'chronik')
  const guide = readFileSync(join(ROOT, 'docs/guides/job-controls.md'), 'utf8').replaceAll('localhost:9092', bootstrap)
  const said = await outputOf(start('limits.mjs', /^```js\n(\/\/ limits\.mjs[^]*?)^```/m.exec(guide)![1]!))
  assert.match(said, /^5 { max: 50, duration: 1000 }\n(calling \d\n){3}$/)
  const shell = /^```sh\n([^]*?)^```/m.exec(guide)![1]!
  await outputOf(start('limits.sh', `set -euo pipefail\nexport CHRONIK_BOOTSTRAP=${bootstrap}\n${shell}`, 'bash'))
})

test('in an ESM bundle, handlers that block back to back, or for longer than a request may take, run once', async (t) => {
  const { bootstrap } = await startServer(t, 'chronik', ['group.share.record.lock.duration.ms=15000'])
  const code = `import { stat } from 'node:fs/promises'
    import { Queue, Worker } from 'chronik/queue'
    const queue = new Queue('busy', { bootstrap: '${bootstrap}', topicConfig: { 'retention.ms': -1 } })
    await Promise.all([11_000, 3000, 3000, 3000].map((ms) => queue.add(ms)))
    let [together, completed] = [undefined, 0]
    const worker = new Worker('busy', async ({ data }) => {
      await (together ??= new Promise((resolve) => setTimeout(resolve, 100)).then(() => stat('.')))
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, data)
      await stat('.')
      console.log('ran')
    }, { bootstrap: '${bootstrap}', concurrency: 8, attempts: 1 })
    worker.on('completed', () => ++completed === 4 && Promise.all([worker.close(), queue.close()]))`
  const { outputFiles } = await build({
    stdin: { contents: code, resolveDir: app },
    bundle: true,
    platform: 'node',
    format: 'esm',
    write: false,
  })
  assert.equal(await outputOf(start('bundle.mjs', outputFiles[0]!.text)), 'ran\n'.repeat(4))
})

test('the library contains nothing of the broker, and loads no package but the checksum', () => {
  const code = readFileSync(join(app, 'node_modules/chronik/dist/lib/queue.cjs'), 'utf8')
  const modules = new Set([...code.matchAll(/^\/\/ src\/[^/]+\/([^/]+)\//gm)].map(([, name]) => name))
  assert.deepEqual([...modules].toSorted(), [
    'base',
    'bullmq',
    'client',
    'env',
    'protocol',
    'queue',
    'records',
    'schemas',
    'security',
  ])
  assert.deepEqual(
    new Set(code.match(/^\/\/ src\/foundation\/schemas\/.*/gm)),
    new Set(['// src/foundation/schemas/records/framing.ts']),
  )
  const list = `require('chronik/queue'); console.log(Object.keys(require.cache).join('\\n'))`
  const files = run(app, process.execPath, '--input-type=commonjs', '--eval', list).trim().split('\n')
  assert.deepEqual(
    files.filter((file) => !/queue\.cjs$|@node-rs\/crc32/.test(file)),
    [],
  )
})

test('the types serve ES modules and CommonJS', () => {
  const code = `import { type Job, Queue, QueueError, UnrecoverableError, Worker } from 'chronik/queue'
    const bootstrap = 'localhost:9092'
    export async function use(queue: Queue<{ to: string }>): Promise<string> {
      await using worker = new Worker('emails', async (job: Job<{ to: string }>) => job.data.to.length, { bootstrap })
      worker.on('completed', (job, length) => job.data.to.repeat(length))
      worker.on('error', (error) => error instanceof QueueError && error.code === 'unavailable')
      new Worker('untyped', (job, signal) => { throw new UnrecoverableError(job.data.to + signal.aborted) }, { bootstrap, tls: true })
      return (await queue.add({ to: 'a' }, { delay: 1, jobId: 'b' })).data.to
    }`
  for (const file of ['a.mts', 'b.cts']) writeFileSync(join(app, file), code)
  const typeRoots = [join(ROOT, 'node_modules', '@types')]
  const compilerOptions = { module: 'Node16', target: 'ES2022', strict: true, noEmit: true, types: ['node'], typeRoots }
  writeFileSync(join(app, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['a.mts', 'b.cts'] }))
  run(app, process.execPath, join(ROOT, 'node_modules/typescript/bin/tsc'), '-p', '.')
})

test('TLS works with every SASL mechanism and with a client certificate', async (t) => {
  const node = new SecuredNode(join(folder, 'secured'), await freePorts(SecuredNode.portCount))
  t.after(() => node.stop())
  await node.prepare(['app'])
  const ways = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER', 'certificate'] as const
  const code = `import assert from 'node:assert/strict'
    import { once } from 'node:events'
    import { readFileSync } from 'node:fs'
    import { Queue, Worker } from 'chronik/queue'
    function optionsOf({ bootstrap, authorities, certificate, mechanism, user: username, password, token }) {
      const cert = certificate && readFileSync(certificate, 'utf8')
      const sasl = token ? { mechanism, token: () => token } : mechanism && { mechanism, username, password }
      return { bootstrap, tls: { ca: readFileSync(authorities), cert, key: cert }, sasl }
    }
    const admin = optionsOf(${JSON.stringify(node.accessOf('admin', 'SCRAM-SHA-512'))})
    const worker = new Worker('app', () => {}, { ...admin, topicConfig: { 'retention.ms': -1 } })
    await worker.waitUntilReady()
    for (const access of ${JSON.stringify(ways.map((way) => node.accessOf('app', way)))}) {
      const queue = new Queue('app', optionsOf(access)).on('warning', () => {})
      const [[job]] = await Promise.all([once(worker, 'completed'), queue.add(access.mechanism ?? 'certificate')])
      console.log(job.data)
      await queue.close()
    }
    await worker.close()
    const wrongPassword = new Queue('app', { ...admin, sasl: { ...admin.sasl, password: 'wrong' } })
    await assert.rejects(wrongPassword.add(1), { code: 'unauthorized' })
    const unknownCa = new Queue('app', { ...admin, tls: true, timeout: 500 })
    await assert.rejects(unknownCa.add(1), /certificate/)
    await Promise.all([wrongPassword.close(), unknownCa.close()])`
  assert.equal(await outputOf(start('secured.mjs', code)), `${ways.join('\n')}\n`)
})

for (const kind of ['chronik', 'kafka']) {
  test(`${kind}: jobs run, retry, outlast their lock, and become dead letters`, async (t) => {
    if (kind === 'kafka') await install('java')
    const locks = ['group.share.min.record.lock.duration.ms=3000', 'group.share.record.lock.duration.ms=3000']
    const stateTopic = ['share.coordinator.state.topic.num.partitions=1', 'offsets.topic.num.partitions=1']
    const alone = kind === 'kafka' ? ['share.coordinator.state.topic.min.isr=1'] : []
    const { bootstrap } = await startServer(t, kind, [...locks, ...stateTopic, ...alone])
    const code = `import assert from 'node:assert/strict'
      import { setTimeout } from 'node:timers/promises'
      import { Queue, UnrecoverableError, Worker } from 'chronik/queue'
      const bootstrap = '${bootstrap}'
      const queue = new Queue('work', { bootstrap, topicConfig: { 'retention.ms': -1 } })
      await Promise.all(['slow', 'failing', 'bad', ...Array(500).keys()].map((data) => queue.add(data)))
      const runs = []
      let [running, runningMax, completed] = [0, 0, 0]
      const worker = new Worker('work', async ({ data, signal }) => {
        runs.push(data)
        runningMax = Math.max(runningMax, ++running)
        await setTimeout(data === 'slow' ? 7000 : 1, undefined, { signal }).finally(() => running--)
        if (data === 'failing') throw new Error('again')
        if (data === 'bad') throw new UnrecoverableError('never')
      }, { bootstrap, concurrency: 8, attempts: 3 }).on('completed', () => completed++)
      await worker.waitUntilReady()
      const letters = []
      const reader = new Worker('dlq.work', (job) => letters.push(job.data), { bootstrap, deadLetterTopic: null })
      while (completed < 501 || letters.length < 2) await setTimeout(50)
      assert.deepEqual([runs.length, runningMax, letters.sort()], [505, 8, ['bad', 'failing']])
      await Promise.all([worker.close(), reader.close()])
      // Kafka stores a group's start offset only with its next acknowledgement.
      const deleted = await queue.clean(0)
      assert.ok(deleted === 503 || (${kind === 'kafka'} && deleted < 503), deleted + ' jobs were deleted')
      console.log(await queue.add(1, { delay: 1000, jobId: 'later' }).then(({ id }) => id, ({ code, message }) => code + ': ' + message))
      await queue.close()`
    const expected = kind === 'kafka' ? /^unsupported: delay, at and remove need Chronik/ : /^later\n$/
    assert.match(await outputOf(start(`${kind}.mjs`, code)), expected)
  })
}
