// `waiting` leaves out transaction markers and aborted records, against a simulated node.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { LAG_EXACT_OFFSETS_MAX } from '#foundation/protocol/messages/list-offsets.ts'
import type { Job } from '#clients/queue/types.ts'
import { ACL_OPERATIONS, ACL_RESOURCES, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG, numbers } from './app.ts'

let app: App
before(async () => {
  const acls = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' }
  const config = { ...CONFIG, ...acls, 'transaction.state.log.num.partitions': '1' }
  app = new App(await SimCluster.start({ nodes: 1, config }))
})

async function open(name: string) {
  const warnings: string[] = []
  const queue = app.queue(name).on('warning', (message) => warnings.push(message))
  await app.settle(queue.waitUntilReady())
  const add = (count: number) => app.settle(Promise.all(numbers(count).map((i) => queue.add(i))))
  const waiting = async () => (await app.settle(queue.getJobCounts('waiting'))).waiting
  return { queue, warnings, add, waiting }
}

async function transact(topic: string, count: number, end: 'commit' | 'abort'): Promise<void> {
  const producer = new TransactionalProducer(app.admin, { transactionalId: topic })
  await app.settle(producer.init().then(() => producer.begin()))
  await app.settle(Promise.all(numbers(count).map(() => producer.send({ topic, key: null, value: Buffer.from('1') }))))
  await app.settle(producer[end]())
  producer.close()
  await app.cluster.pass(200)
}

/** Takes all other ACLs on the resource from the client. */
function allowOnlyDescribe(type: 'topic' | 'group', resourceName: string) {
  const pattern = { resourceType: ACL_RESOURCES[type]!, resourceName, patternType: PatternType.literal }
  const rule = { principal: 'User:ANONYMOUS', host: '*', operation: ACL_OPERATIONS['describe']! }
  return app.settle(addAcls(app.admin, [{ ...pattern, ...rule, permission: Permission.allow }]))
}

test('before the first worker, only committed jobs wait', async () => {
  const { queue, warnings, add, waiting } = await open('new')
  await transact('new', 2, 'commit')
  assert.equal(await waiting(), 2)
  await transact('new', 3, 'abort')
  await add(1)
  assert.deepEqual([await waiting(), warnings], [3, []])
  await app.configureGroup('new', { 'share.isolation.level': 'read_uncommitted' })
  assert.equal(await waiting(), 8)
  assert.match(warnings.join(), /group new is read_uncommitted/)
  await app.settle(queue.close())
})

for (const completed of [0, LAG_EXACT_OFFSETS_MAX]) {
  test(`retried jobs wait without their markers, behind a back-off and ${completed} completed jobs`, async () => {
    const name = `retried-${completed}`
    const { queue, warnings, add } = await open(name)
    const expect = async (waiting: number, failed: number) =>
      assert.deepEqual(await app.settle(queue.getJobCounts()), { waiting, active: 0, delayed: 1, failed })
    const work = async (deaths: number, completions = 0) => {
      const handler = ({ data }: Job) => typeof data === 'number' || Promise.reject(new Error('no'))
      const worker = app.worker(name, handler, { attempts: 1, concurrency: 500 })
      await app.until(/^dead/, deaths)
      await app.until(/^completed/, completions)
      await app.cluster.pass(500)
      await app.settle(worker.close())
    }
    await app.settle(queue.add(['holds the start offset'], { attempts: 2, backoff: 9e6 }))
    await add(completed)
    await app.settle(Promise.all([queue.add('fails'), queue.add(['fails later'], { delay: 100 })]))
    await work(2, completed)
    await expect(0, 2)
    assert.equal(await app.settle(queue.retryJobs()), 2)
    await expect(2, 0)
    // The group passes the first marker, which must not be subtracted twice.
    await work(2)
    assert.equal(await app.settle(queue.retryJobs()), 2)
    await expect(2, 0)
    await transact(name, 9, 'abort')
    await add(1)
    await expect(3, 0)
    assert.deepEqual(warnings, [])
    await app.settle(queue.close())
  })
}

test('jobs that a worker has handed back wait, with a marker between them', async () => {
  const { queue, add, waiting } = await open('back')
  await transact('back', 2, 'commit')
  await add(1)
  let running = 0
  const worker = app.worker('back', ({ signal }) => (running++, app.sleep(9e6, signal)), { concurrency: 3 })
  await app.cluster.until('running jobs', () => running === 3)
  await app.settle(worker.close(true))
  await transact('back', 1, 'commit')
  assert.equal(await waiting(), 4)
  await app.settle(queue.close())
})

test('a backlog beyond the limit counts too high, with one warning', async () => {
  const { queue, warnings, add, waiting } = await open('long')
  await transact('long', 1, 'commit')
  await add(LAG_EXACT_OFFSETS_MAX - 2)
  assert.deepEqual([await waiting(), warnings], [LAG_EXACT_OFFSETS_MAX - 1, []])
  await add(1)
  assert.deepEqual([await waiting(), await waiting()], [LAG_EXACT_OFFSETS_MAX + 1, LAG_EXACT_OFFSETS_MAX + 1])
  assert.equal(warnings.length, 1)
  assert.match(warnings[0]!, /more than 1000 unfinished jobs/)
  await app.settle(queue.close())
})

test('a missing ACL matters only with transactions, and fails no call', async () => {
  const [plain, blind] = [await open('plain'), await open('blind')]
  await plain.add(LAG_EXACT_OFFSETS_MAX + 1)
  await transact('blind', 2, 'commit')
  for (const name of ['plain', 'blind'])
    for (const type of ['topic', 'group'] as const) await allowOnlyDescribe(type, name)
  assert.deepEqual([await plain.waiting(), plain.warnings], [LAG_EXACT_OFFSETS_MAX + 1, []])
  assert.deepEqual([await blind.waiting(), await blind.waiting(), blind.warnings.length], [3, 3, 1])
  assert.match(blind.warnings[0]!, /ACL DescribeConfigs on group blind/)
  await app.settle(Promise.all([plain.queue.close(), blind.queue.close()]))
})
