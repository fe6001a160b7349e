// Tests what a program from BullMQ expects of a Worker, and that no handler or queue name can harm other jobs.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { inspect } from 'node:util'
import { deleteTopic } from '#clients/client/admin/topics.ts'
import type { JobHandler } from '#clients/queue/types.ts'
import type { JobWorker } from '#clients/queue/worker.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG, numbers } from './app.ts'

let app: App
before(async () => {
  app = new App(await SimCluster.start({ nodes: 1, config: CONFIG }))
})

const DAY_MS = 86_400_000

function withEvents(worker: JobWorker): JobWorker {
  for (const event of ['ready', 'active', 'drained', 'paused', 'resumed', 'closing', 'closed'] as const)
    worker.on(event, () => app.events.push(event))
  return worker
}

test('concurrency can be lowered during a long poll, and raised again', async () => {
  let [running, most] = [0, 0]
  const handler = async (): Promise<void> => {
    most = Math.max(most, ++running)
    await app.sleep(1000)
    running--
  }
  const worker = withEvents(app.worker('imports', handler, { concurrency: 8 }))
  const queue = app.queue('imports')
  await app.settle(queue.waitUntilReady())
  await app.until(/^drained/)
  worker.concurrency = 1
  await app.settle(Promise.all(numbers(9).map((n) => queue.add(n))))
  await app.until(/^active/)
  await app.cluster.pass(300)
  assert.equal((await app.progress('imports')).inFlight, 1)
  await app.until(/^completed/, 2)
  assert.equal(most, 1)
  worker.concurrency = 3
  assert.throws(() => (worker.concurrency = 0), /concurrency must be/)
  await app.until(/^completed/, 9)
  assert.deepEqual([most, worker.concurrency], [3, 3])
  await app.settle(Promise.all([worker.close(), queue.close()]))
})

test('the events of a worker come in order, and a paused one holds no job', async () => {
  await app.add('steps', 1)
  const worker = withEvents(app.worker('steps', ({ attemptsMade }) => assert.equal(attemptsMade, 0)))
  await app.until(/^drained/)
  await app.settle(worker.pause())
  await app.add('steps', 2)
  await app.cluster.pass(60_000)
  assert.deepEqual([(await app.progress('steps')).inFlight, worker.isPaused()], [0, true])
  worker.resume()
  await app.until(/^drained/, 2)
  await app.cluster.pass(3000)
  await app.settle(Promise.all([worker.close(), worker.close()]))
  await app.settle(worker.pause())
  worker.resume()
  assert.equal(
    app.events.join(),
    'ready,active,completed 1,drained,paused,resumed,active,completed 2,drained,closing,closed',
  )
})

test('a queue whose jobs wait for the rate limit is not drained', async () => {
  await app.add('limited', 1, 2)
  const worker = withEvents(app.worker('limited', () => {}, { limiter: { max: 1, duration: 5000 } }))
  await app.until(/^drained/)
  assert.equal(app.count(/^completed/), 2)
  await app.settle(worker.close())
})

test("add refuses BullMQ's order of arguments", async () => {
  const add = (options: object, ...call: [unknown, object?]) => {
    const queue = app.queue('signups', { encoding: undefined, ...options })
    return app.settle(queue.add(...call).finally(() => queue.close()))
  }
  const refusal = { name: 'TypeError', message: /looks like BullMQ's add\(name, data\)/ }
  for (const data of [{ jobId: 'a' }, { key: 'k' }, {}]) await assert.rejects(add({}, 'welcome', data), refusal)
  await add({}, 'alone')
  for (const encoding of ['json', 'text']) await add({ encoding }, encoding, { key: 'k' })
  assert.deepEqual(await app.values('signups'), ['"alone"', '"json"', 'text'])
})

test('whatever a handler throws or does to its job, the job fails and the next one runs', async () => {
  const fail = (): never => {
    throw new Error('unreadable')
  }
  const revoked = Proxy.revocable({}, {})
  revoked.revoke()
  const odd = [undefined, null, Symbol('s'), 1n, Object.create(null), revoked.proxy, { [inspect.custom]: fail }]
  const errorsWith = (name: string): Error[] =>
    [{ get: fail }, ...odd.map((value) => ({ value }))].map((one) => Object.defineProperty(new Error(), name, one))
  const values = [
    ...odd,
    ...['message', 'name', 'cause', 'stack'].flatMap(errorsWith),
    ...errorsWith('message').map((cause) => new Error('outer', { cause })),
    new Proxy(new Error(), { get: fail }),
    '\uD800'.repeat(100_000),
  ]
  await app.add('odd', ...numbers(values.length + 1))
  const handler: JobHandler = (job) => {
    const index = job.data as number
    Object.freeze(Object.assign(job, { headers: null }))
    if (index < values.length) throw values[index]
  }
  const worker = app.worker('odd', handler, { attempts: 1 }).removeAllListeners('failed').removeAllListeners('error')
  worker.on('failed', ({ data }) => {
    app.events.push('dead')
    throw values[data as number]
  })
  await app.until(/^completed/)
  await app.until(/^dead/, values.length)
  await app.settle(worker.close())
  assert.equal((await app.values('dlq.odd')).length, values.length)
})

test("another queue's schedule topic is refused, even if it replaces the topic of a running worker", async () => {
  await app.cluster.create('reports-scheduled')
  const early = app.worker('reports-scheduled', () => {})
  await app.settle(early.waitUntilReady())
  const reports = app.queue('reports')
  await assert.rejects(app.settle(reports.add(1, { delay: DAY_MS })), /needs another name/)
  await app.settle(deleteTopic(app.admin, 'reports-scheduled'))
  await app.settle(reports.add(1, { delay: DAY_MS }))
  await app.configureGroup('reports-scheduled', { 'share.auto.offset.reset': 'earliest' })
  const refusal = /topic reports-scheduled holds the delayed and repeating jobs of reports/
  await app.until(refusal, 2)
  assert.equal(app.count(/^completed/), 0)
  const [late, queue] = [app.worker('reports-scheduled', () => {}), app.queue('reports-scheduled')]
  await assert.rejects(app.settle(late.waitUntilReady()), refusal)
  await assert.rejects(app.settle(queue.add(1, { key: 'k' })), refusal)
  await app.settle(Promise.all([early, late, queue, reports].map((one) => one.close())))
})

test("a redrive topic is refused, and so is a new queue with a companion's name", async () => {
  await app.add('mails', 1)
  const failing = app.worker('mails', () => assert.fail('no'))
  await app.until(/^dead/)
  const mails = app.queue('mails')
  await app.settle(failing.close())
  assert.equal(await app.settle(mails.retryJobs()), 1)
  await app.settle(mails.close())
  const eventsOf = async (name: string): Promise<string> => {
    const worker = app.worker(name, () => {})
    await app.settle(worker.waitUntilReady().catch((error: Error) => app.events.push(error.message)))
    await app.settle(worker.close())
    return app.events.join('\n')
  }
  assert.match(await eventsOf('dlq.mails-redriven'), /records which jobs of dlq.mails were redriven/)
  for (const name of ['mails-redriven', 'mails-scheduled']) assert.match(await eventsOf(name), /are reserved/)
  await app.cluster.create('mails-redriven')
  assert.match(await eventsOf('mails-redriven'), /choose another deadLetterTopic/)
  assert.doesNotMatch(await eventsOf('dlq.mails'), /^(warning|error)/m)
})
