// Runs Bull Board over a BullMQ queue on a real node, and makes the requests of its pages and buttons.
//   node verify/jobs/bullmq/bull-board.ts

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { loadBuiltLibrary } from '../../../harness/built-library.ts'
import { parseProgramArguments } from '../../../harness/command-line.ts'
import { type Foreign, installBullMq } from '../../../harness/install/bullmq.ts'

const PACKAGES = ['@bull-board/api@9.16.0', '@bull-board/express@9.16.0', 'express@5.3.0']
const HOUR_MS = 3_600_000

parseProgramArguments(import.meta.filename, { options: {} })
const load = await installBullMq('bull-board', PACKAGES)
const { Queue, Worker, setDefaultBackendFactory } = load('bullmq')
await using cluster = await (await loadBuiltLibrary('testing')).startCluster()
setDefaultBackendFactory((await loadBuiltLibrary('bullmq')).createChronikBackend)
const connection = { bootstrap: cluster.bootstrap }
const queue = new Queue('emails', { connection })
const adapter = new (load('@bull-board/express').ExpressAdapter)()
const { BullMQAdapter } = load('@bull-board/api/bullMQAdapter')
load('@bull-board/api').createBullBoard({ queues: [new BullMQAdapter(queue)], serverAdapter: adapter })
const server = load('express')().use(adapter.getRouter()).listen(0, '127.0.0.1')
await once(server, 'listening')

async function api(method: string, route: string, body?: object): Promise<Foreign> {
  const request = {
    method,
    ...(body && { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } }),
  }
  const response = await fetch(`http://127.0.0.1:${server.address().port}/api/${route}`, request)
  const text = await response.text()
  assert.ok(response.ok, `${method} ${route}: ${response.status} ${text}`)
  return text === '' ? undefined : JSON.parse(text)
}

const page = async (status: string): Promise<Foreign> =>
  (await api('GET', `queues?activeQueue=emails&status=${status}&page=1&jobsPerPage=10`)).queues[0]
const namesIn = async (status: string): Promise<string[]> => (await page(status)).jobs.map(({ name }: Foreign) => name)
const counts = async (): Promise<object> =>
  Object.fromEntries(Object.entries((await page('latest')).counts).filter(([, count]) => count !== 0))
const add = async (name: string, data: object, options = {}): Promise<string> =>
  (await api('POST', 'queues/emails/add', { name, data, options })).job.id

async function send(job: Foreign): Promise<string> {
  await job.log(`sending to ${job.data.to}`)
  if (job.data.to === undefined) throw new Error('no address')
  return 'sent'
}

/** Runs that many jobs. */
async function work(count: number): Promise<void> {
  const worker = new Worker('emails', send, { connection, name: 'sender' })
  await new Promise((resolve, reject) => {
    const onEnd = (): unknown => --count === 0 && resolve(undefined)
    worker.on('completed', onEnd).on('failed', onEnd).on('error', reject)
  })
  assert.match(JSON.stringify(await api('GET', 'queues/emails/workers')), /sender/)
  await worker.close()
}

const [good, bad] = [await add('good', { to: 'ada' }), await add('bad', {})]
const later = await add('later', { to: 'alan' }, { delay: HOUR_MS })
const urgent = await add('urgent', { to: 'grace' }, { priority: 5 })
assert.deepEqual(await counts(), { waiting: 2, prioritized: 1, delayed: 1 })
await api('PATCH', `queues/emails/${urgent}/priority`, { priority: 1 })
assert.deepEqual(
  (await page('prioritized')).jobs.map(({ id, priority }: Foreign) => [id, priority]),
  [[urgent, 1]],
)
await work(3)
assert.deepEqual(await counts(), { completed: 2, failed: 1, delayed: 1 })
assert.deepEqual(await namesIn('completed'), ['urgent', 'good'])
assert.partialDeepStrictEqual(await api('GET', `queues/emails/${good}`), {
  status: 'completed',
  job: { returnValue: 'sent', attempts: 1 },
})
assert.deepEqual(await api('GET', `queues/emails/${good}/logs`), ['sending to ada'])
assert.equal((await api('GET', `queues/emails/${good}/flow`)).isFlowNode, false)
const [failed] = (await page('failed')).jobs
assert.deepEqual([failed.id, failed.failedReason], [bad, 'no address'])
assert.match(failed.stacktrace[0], /^Error: no address\n +at /)

await api('PATCH', `queues/emails/${bad}/update-data`, { jobData: { to: 'edsger' } })
await api('PUT', `queues/emails/${bad}/retry`)
await api('PUT', `queues/emails/${later}/promote`)
assert.deepEqual(await counts(), { completed: 2, waiting: 2 })
await work(2)
assert.deepEqual(await api('GET', `queues/emails/${bad}/logs`), ['sending to undefined', 'sending to edsger'])
await api('PUT', `queues/emails/${good}/clean`)
assert.deepEqual(await namesIn('completed'), ['later', 'bad', 'urgent'])

await api('PUT', 'queues/emails/pause')
assert.equal((await page('latest')).isPaused, true)
await api('PUT', 'queues/emails/resume')
await api('PUT', 'queues/emails/concurrency', { concurrency: 3 })
assert.partialDeepStrictEqual(await page('latest'), { isPaused: false, globalConcurrency: 3 })
await add('unwanted', {})
await api('PUT', 'queues/emails/empty')
await queue.upsertJobScheduler('digest', { pattern: '0 9 29 2 *' })
assert.match(JSON.stringify(await api('GET', 'job-schedulers')), /"digest".*0 9 29 2 \*/)
assert.deepEqual(await counts(), { completed: 3, delayed: 1 })
await api('PUT', 'queues/emails/job-schedulers/digest/remove')
await api('PUT', 'queues/emails/pause')
await api('PUT', 'queues/emails/obliterate')
assert.deepEqual(await counts(), {})
server.close()
await queue.close()
console.log(`the pages and buttons of ${PACKAGES[0]} work`)
