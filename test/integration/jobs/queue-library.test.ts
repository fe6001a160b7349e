// Tests `chronik/queue` against simulated nodes.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { createTopic, deleteTopic } from '#clients/client/admin/topics.ts'
import { alterQuotas } from '#clients/client/admin/quotas.ts'
import { commitOffsets, NON_MEMBER_COMMITTER } from '#clients/client/consumer/group-offsets.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { UnrecoverableError } from '#clients/queue/errors.ts'
import type { Job, JobHandler } from '#clients/queue/types.ts'
import { ACL_OPERATIONS, ACL_RESOURCES, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { SIM_SASL_PORT, SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG, numbers } from './app.ts'

let app: App
before(async () => {
  app = new App(await SimCluster.start({ nodes: 1, config: CONFIG, asksForLogin: true }))
})

test('a job that was added before the first worker runs, with its key and headers', async () => {
  const queue = app.queue('emails')
  const added = await app.settle(queue.add({ to: 'a' }, { key: 'k', headers: { trace: 'ü' } }))
  const jobs: Job[] = []
  const worker = app.worker('emails', (job) => jobs.push(job), { group: 'mailers' })
  await app.until(/^completed/)
  const { id, data, key, headers, attemptsMade } = jobs[0]!
  assert.deepEqual(
    { id, data, key, headers, attemptsMade },
    { ...added, key: 'k', headers: { trace: 'ü' }, attemptsMade: 0 },
  )
  await app.settle(Promise.all([queue.close(), worker.close()]))
  assert.equal(app.events.length, 1)
  await assert.rejects(queue.add(1), { code: 'closed' })
})

test('failing, unrecoverable and undecodable jobs become dead letters, and hold up no other', async () => {
  await app.add('failing', 'slow', 'always', 'once', 'never again')
  const raw = app.queue('failing', { encoding: 'text' })
  await app.settle(Promise.all([raw.add('not JSON'), raw.close()]))
  const handler: JobHandler = ({ data, attemptsMade }) => {
    if (data === 'never again') throw new UnrecoverableError('no')
    if (data === 'always' || (data === 'once' && attemptsMade === 0)) throw 'text'
    return data === 'slow' ? app.sleep(40_000) : undefined
  }
  const worker = app.worker('failing', handler, { concurrency: 2 })
  worker.once('failed', () => assert.fail('a listener throws'))
  assert.ok((await app.until(/^dead/, 3)) < 10_000)
  await app.until(/^completed slow/)
  const counts = [
    /^retried always: text/,
    /^dead undefined: .*not JSON/,
    /^completed once/,
    /^error.*a listener throws/,
    /./,
  ]
  assert.deepEqual(
    counts.map((pattern) => app.count(pattern)),
    [4, 1, 1, 1, 11],
  )
  assert.deepEqual((await app.values('dlq.failing')).toSorted(), ['"always"', '"never again"', 'not JSON'])
  await app.settle(worker.close())
})

test('a worker acquires only as many jobs as it has free slots, and close waits up to its timeout', async () => {
  await app.add('slots', 1000, 99_000, 99_000, 10, 10)
  const reasons: string[] = []
  const handler: JobHandler = async ({ data }, signal) => {
    await app.sleep(data as number, signal)
    if (signal.aborted) reasons.push(signal.reason.code)
  }
  const worker = app.worker('slots', handler, { concurrency: 3 })
  await app.settle(worker.waitUntilReady())
  await app.cluster.pass(900)
  assert.equal((await app.progress('slots')).inFlight, 3)
  await app.settle(worker.close({ timeout: 2000 }))
  assert.deepEqual([app.events, reasons], [['completed 1000'], ['closed', 'closed']])
  const { inFlight, lag } = await app.progress('slots')
  assert.deepEqual({ inFlight, lag }, { inFlight: 0, lag: 4 })
})

test("a completion does not wait for the worker's long poll", async () => {
  await app.add('prompt', 1)
  let finishedMs = 0
  const handler = () => app.sleep(30).then(() => (finishedMs = app.cluster.simulation.nowMs))
  const worker = app.worker('prompt', handler, { concurrency: 2 })
  await app.until(/^completed/)
  assert.ok(app.cluster.simulation.nowMs - finishedMs < 100)
  await app.settle(worker.close())
})

test('an expired lock aborts its job, and fails no acknowledgement of another', async () => {
  const configs = { 'share.record.lock.duration.ms': '1000', 'share.renew.acknowledge.enable': 'false' }
  await app.configureGroup('expiring', configs)
  await app.add('expiring', 'old')
  const together = Promise.withResolvers<void>()
  const handler: JobHandler = async ({ data, attemptsMade, signal }) => {
    if (data === 'new') together.resolve()
    else if (attemptsMade === 0)
      signal.addEventListener('abort', () => app.events.push(`aborted ${signal.reason.code}`))
    await together.promise
  }
  const worker = app.worker('expiring', handler, { concurrency: 2, backoff: 5000 })
  await app.until(/^aborted lock-lost/)
  await app.add('expiring', 'new')
  await app.until(/^completed old/)
  assert.deepEqual(app.events.map((event) => event.split(' ', 2).join(' ')).toSorted(), [
    'aborted lock-lost',
    'completed new',
    'completed old',
    'error lock-lost',
    'retried old:',
    'warning group',
  ])
  assert.equal((await app.progress('expiring')).redelivered, 1)
  await app.settle(worker.close())
})

test('add bounds its memory, refuses only the job that is too large, and survives the deletion of its topic', async () => {
  const queue = app.queue('bounded', { bufferBytes: 4000, timeout: 2000, topicConfig: { 'max.message.bytes': 1000 } })
  const outcomes = await app.settle(
    Promise.allSettled([1, 'x'.repeat(1000), 2, 3, 4, 5].map((data) => queue.add(data))),
  )
  const codes = outcomes.map((one) => (one.status === 'fulfilled' ? 'added' : one.reason.code))
  assert.deepEqual(codes, ['added', 'refused', 'added', 'added', 'added', 'buffer-full'])
  await app.settle(deleteTopic(app.admin, 'bounded'))
  await assert.rejects(app.settle(queue.add(6)), { code: 'unavailable', message: /bounded was deleted/ })
  await app.settle(Promise.all([queue.add(7), queue.close()]))
  assert.deepEqual(await app.values('bounded'), ['7'])
})

test('configs that the operator has chosen stay, and those that hold up jobs cause warnings', async () => {
  await app.cluster.create('risky', { configs: { 'chronik.queue.enable': 'false' } })
  await app.configureGroup('risky', { 'share.auto.offset.reset': 'latest' })
  const worker = app.worker('risky', () => undefined, { concurrency: 2001 })
  await app.settle(worker.waitUntilReady().then(() => worker.close()))
  await app.add('risky', 1)
  assert.match(app.events.join('\n'), /^warning .*reset=latest.*\nwarning .*at most 2000 jobs.*$/)
})

test('a scheduled job runs when it is due, unless it is replaced or removed', async () => {
  const queue = app.queue('later')
  // A delay counts from the wall clock, which has whole milliseconds.
  const startMs = Math.floor(app.cluster.simulation.nowMs)
  const runs: unknown[] = []
  const handler: JobHandler = ({ id, data, key }) =>
    runs.push([id, data, key, Math.floor((app.cluster.simulation.nowMs - startMs) / 1000)])
  const worker = app.worker('later', handler)
  const outcomes = await app.settle(
    Promise.allSettled([
      queue.add('removed', { delay: 4000, jobId: 'a' }),
      queue.add('replaced', { delay: 4000, jobId: 'b' }),
      queue.add('too late', { delay: 400 * 24 * 3600_000 }),
      queue.add('kept', { delay: 6000, jobId: 'b', key: 'k' }),
      queue.remove('a'),
      queue.remove('unknown'),
    ]),
  )
  assert.deepEqual(
    outcomes.flatMap((one, i) => (one.status === 'rejected' ? [i, one.reason.code] : [])),
    [2, 'refused'],
  )
  assert.deepEqual(
    outcomes.slice(4),
    [true, false].map((value) => ({ status: 'fulfilled', value })),
  )
  await app.until(/^completed kept/)
  assert.deepEqual(runs, [['b', 'kept', 'k', 6]])
  await app.settle(worker.close())
  await app.settle(queue.add('waiting', { jobId: 'c' }))
  assert.equal(await app.settle(queue.remove('c')), true)
  await app.settle(queue.close())
})

test("BullMQ's further arguments are refused, not ignored", async () => {
  const queue = app.queue('arguments')
  await assert.rejects(queue.add('name', {}, { delay: 1000 } as never), /third argument/)
  await assert.rejects(queue.clean(0, 100 as never, 'failed' as never), /the call is clean\(grace\)/)
})

test('a scheduled job is refused if an ordinary topic has replaced the schedule topic, and a pause causes a warning', async () => {
  const queue = app.queue('replaced')
  const name = 'replaced-scheduled'
  const schedule = () => app.settle(queue.add(1, { delay: 1000 }))
  await schedule()
  await app.settle(deleteTopic(app.admin, name))
  await app.settle(createTopic(app.admin, { name, partitions: 1 }))
  for (const _ of numbers(2)) await assert.rejects(schedule(), { code: 'refused', message: /not a schedule topic/ })
  await app.settle(deleteTopic(app.admin, name))
  const configs = {
    'cleanup.policy': 'compact',
    'chronik.schedule.target.topic': 'replaced',
    'chronik.schedule.paused': 'true',
  }
  await app.settle(createTopic(app.admin, { name, partitions: 1, configs }))
  await schedule()
  assert.equal(app.count(/^unheard .*replaced-scheduled does not deliver/), 1)
  await app.settle(queue.close())
})

test('a queue refuses a due time, and a worker reports a deleted topic, also with the longest name', async () => {
  const topic = 'x'.repeat(249)
  const worker = app.worker(topic, () => undefined)
  await app.settle(worker.waitUntilReady())
  const producer = new Producer(app.admin)
  const headers = [{ key: Buffer.from('chronik-deliver-at'), value: Buffer.from('2100-01-01T00:00:00Z') }]
  const sending = producer.send({ topic, key: null, value: Buffer.from('1'), headers })
  await assert.rejects(app.settle(sending), /chronik-deliver-at would have no effect/)
  producer.abort()
  await app.settle(deleteTopic(app.admin, topic))
  await app.until(/^error unavailable topic x+ was deleted/)
  await app.add(topic, 2)
  await app.until(/^completed 2/)
  await app.settle(worker.close())
})

test('clean deletes only old jobs that every group has finished', async () => {
  await app.add('tidy', ...numbers(5))
  const queue = app.queue('tidy')
  const archiver = new Coordinator(app.admin, 'archiver')
  await app.settle(
    commitOffsets(archiver, 'archiver', [{ topic: 'tidy', partition: 0, offset: 5 }], NON_MEMBER_COMMITTER, 10_000),
  )
  assert.equal(await app.settle(queue.clean(0)), 0)
  const fast = app.worker('tidy', () => undefined)
  const slow = app.worker('tidy', ({ data }, signal) => data === 3 && app.sleep(99_000, signal), {
    group: 'slow',
    concurrency: 2,
  })
  await app.until(/^completed/, 9)
  assert.equal(await app.settle(queue.clean(60_000)), 0)
  assert.equal(await app.settle(queue.clean(0)), 3)
  assert.deepEqual(await app.values('tidy'), ['3', '4'])
  await app.settle(Promise.all([fast.close(), slow.close(true), queue.close()]))
})

test('clean keeps a dead job only if its dead letter has no copy', async () => {
  await app.cluster.create('dlq.copies', { configs: { 'errors.deadletterqueue.group.enable': 'true' } })
  const queue = app.queue('copies', { topicConfig: { 'max.message.bytes': 2_000_000 } })
  await app.settle(Promise.all(['small', 'x'.repeat(1_500_000), 'small'].map((data) => queue.add(data))))
  const worker = app.worker('copies', () => Promise.reject(new Error('no')), { attempts: 1 })
  await app.until(/^dead/, 3)
  await app.cluster.pass(1000)
  assert.equal((await app.progress('copies')).lag, 0)
  assert.equal(await app.settle(queue.clean(0)), 1)
  await app.settle(Promise.all([worker.close(), queue.close()]))
})

test("a job counts against its worker's quota without the rest of its batch", async () => {
  await app.add('metered', ...numbers(40).map(() => 'x'.repeat(1000)))
  await app.settle(alterQuotas(app.admin, { 'client-id': 'metered' }, { consumer_byte_rate: 10_000 }))
  const worker = app.worker('metered', () => undefined, { clientId: 'metered' })
  assert.ok((await app.until(/^completed/, 40)) < 5000)
  await app.settle(worker.close())
})

test('a client without credentials is told which options it may lack', async () => {
  const queue = app.queue('q', { bootstrap: `node-1:${SIM_SASL_PORT}`, timeout: 500 })
  await assert.rejects(app.settle(queue.add(1)), {
    code: 'unavailable',
    message: /may require the option tls or sasl$/,
  })
  await app.settle(queue.close())
})

test('a missing ACL is named, and the worker starts once it is granted', async () => {
  const config = { ...CONFIG, 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' }
  const secured = new App(await SimCluster.start({ nodes: 1, config }))
  const allow = (resource: string, operation: string, principal = 'User:ANONYMOUS') => {
    const pattern = { resourceType: ACL_RESOURCES[resource]!, resourceName: 'q', patternType: PatternType.literal }
    const rule = { principal, host: '*', operation: ACL_OPERATIONS[operation]!, permission: Permission.allow }
    return secured.settle(addAcls(secured.admin, [{ ...pattern, ...rule }]))
  }
  await secured.add('q', 'waiting')
  for (const resource of ['topic', 'group']) await allow(resource, 'all', 'User:other')
  await assert.rejects(secured.add('q', 1), { code: 'unauthorized', message: /ACL Write on topic q$/ })
  const worker = secured.worker('q', () => undefined)
  await assert.rejects(secured.settle(worker.waitUntilReady()), {
    code: 'unauthorized',
    message: /ACL Read on topic q$/,
  })
  await allow('topic', 'read')
  await secured.until(/^error unauthorized .*ACL Read on group q/)
  await allow('group', 'read')
  await secured.until(/^completed waiting/)
  await secured.settle(worker.close())
})

test('a user who may only read is told which ACL its calls lack', async () => {
  const config = { ...CONFIG, 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' }
  const secured = new App(await SimCluster.start({ nodes: 1, config }))
  const writer = secured.queue('q')
  await secured.settle(writer.add(1, { delay: 99_000 }).then(() => writer.close()))
  const rule = {
    principal: 'User:ANONYMOUS',
    host: '*',
    permission: Permission.allow,
    patternType: PatternType.literal,
  }
  const acls = Object.entries({ topic: '*', cluster: 'kafka-cluster' }).map(([type, resourceName]) => ({
    ...rule,
    resourceType: ACL_RESOURCES[type]!,
    resourceName,
    operation: ACL_OPERATIONS[type === 'topic' ? 'read' : 'describe']!,
  }))
  await secured.settle(addAcls(secured.admin, acls))
  const queue = secured.queue('q')
  for (const call of [() => queue.add(1), () => queue.add(1, { delay: 1 }), () => queue.remove('a')])
    await assert.rejects(secured.settle<unknown>(call()), {
      code: 'unauthorized',
      message: /needs the ACL Write on topic q/,
    })
  await secured.settle(queue.close())
})

test('a worker reports an outage of the whole cluster, loses its locks, and goes on afterwards', async () => {
  const three = new App(await SimCluster.start({ config: CONFIG }))
  const { cluster } = three
  await cluster.create('spread', { partitions: 3, configs: { 'retention.ms': '-1' } })
  const queue = three.queue('spread')
  await three.settle(Promise.all(numbers(30).map((i) => queue.add(i, { key: `${i}` }))))
  const runs = new Set<unknown>()
  const handler: JobHandler = async ({ data }, signal) => {
    await three.sleep(runs.size < 4 && !runs.has(data) && runs.add(data) ? 99_000 : 10, signal)
    signal.throwIfAborted()
  }
  const worker = three.worker('spread', handler, { concurrency: 5 })
  await three.until(/^completed/, 26)
  for (const id of cluster.ids) cluster.kill(id)
  // A lock outlives its leader, so the worker gives it up only when it has expired. It notices that at the next renewal.
  const [lockMs, renewalMs] = [30_000, 3000]
  const lostAfterMs = await three.until(/^retried .*lock is lost/, 4)
  assert.ok(lostAfterMs >= lockMs - renewalMs && lostAfterMs <= lockMs + renewalMs, `lost after ${lostAfterMs} ms`)
  // Until the queue's own connections are reset, the outcome would be unknown.
  await cluster.pass(100)
  await assert.rejects(three.settle(queue.add('refused')), { code: 'unavailable' })
  await cluster.pass(30_000)
  assert.ok(three.count(/^error unavailable/) >= 2 && three.count(/^error unavailable/) < 13)
  await cluster.boot(...cluster.ids)
  await three.settle(queue.add('later'))
  await three.until(/^completed/, 31)
  for (const id of cluster.ids) cluster.kill(id)
  await cluster.settle(Promise.all([worker.close(), queue.close()]), 5000)
})

test('a completed job never runs again, although nodes fail during a stream of jobs', async () => {
  const three = new App(await SimCluster.start({ config: CONFIG }))
  const { cluster } = three
  await three.add('stream', ...numbers(200))
  const completed = new Set<unknown>()
  const repeated: unknown[] = []
  let runs = 0
  const worker = three.worker('stream', ({ data }) => void (runs++, completed.has(data) && repeated.push(data)))
  worker.on('completed', ({ data }) => completed.add(data))
  for (const count of [33, 67, 101]) {
    await cluster.until(`${count} runs`, () => runs >= count, 60_000)
    const leader = cluster.leaderOf('stream') ?? 1
    cluster.kill(leader)
    await cluster.boot(leader)
  }
  await three.until(/^completed 199/)
  await three.settle(worker.close())
  assert.deepEqual([repeated, (await three.progress('stream')).lag], [[], 0])
  assert.ok(three.count(/^error unknown-outcome/) > 0)
})
