// Ids that are checked where a job is appended (law R22), against a simulated node.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { deleteRecordsBefore, increasePartitionCount } from '#clients/client/admin/topics.ts'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { storedJobsIn, storedRangesOf } from '#clients/queue/job-search.ts'
import { topicExists } from '#clients/queue/topic-setup.ts'
import type { JobOptions, QueueOptions } from '#clients/queue/types.ts'
import { DEDUPLICATION_TTL_MS_MAX } from '#foundation/base/features/unique-job-terms.ts'
import { FeatureLevel, SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { BATCH_IDS_MAX } from '#kafka/deduplication/deduplication-service.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { lowerIndexLimits } from '../keys/keyed-topic.ts'
import { App, CONFIG, numbers } from './app.ts'

let app: App
before(async () => {
  const config = { ...CONFIG, 'transaction.state.log.num.partitions': '1', 'log.retention.check.interval.ms': '1000' }
  app = new App(await SimCluster.start({ nodes: 1, config }))
})

const timed = (id: string, ttl = 3_600_000): JobOptions => ({ deduplication: { id, ttl } })

async function valuesOf({ admin }: App, name: string): Promise<string> {
  const values: string[] = []
  for (const range of await storedRangesOf(admin, name))
    for await (const { value } of storedJobsIn(admin, range)) values.push(Buffer.from(value!).toString())
  return values.join(' ')
}

function open(name: string, options: Partial<QueueOptions> = {}) {
  const queue = app.queue(name, { encoding: 'text', ...options })
  return {
    queue,
    add: (data: string, given?: JobOptions) => app.settle(queue.add(data, given)),
    stored: () => app.settle(valuesOf(app, name)),
    close: () => app.settle(queue.close()),
  }
}

function recordOf(topic: string, value: string, texts: Record<string, string | number>) {
  const headers = Object.entries(texts).map(([name, text]) => ({
    key: Buffer.from(`chronik-${name}`),
    value: Buffer.from(`${text}`),
  }))
  return { topic, key: null, value: Buffer.from(value), headers, mayBeDuplicate: true }
}

test('jobs keep their order by key around duplicates, which take no offset and no schedule topic', async () => {
  const { queue, stored, close } = open('ordered', { ordering: 'key' })
  const adding = numbers(60).map(async (i) => {
    await app.sleep(i / 4)
    const options = i % 3 === 0 ? {} : i % 3 === 1 ? timed(`${i}`) : timed(`${i < 30 ? i - 1 : 1}`)
    return queue.add(`${i}`, { ...options, key: 'k' })
  })
  assert.equal((await app.settle(Promise.all(adding)))[2]!.id, '1')
  const expected = numbers(60).filter((i) => i % 3 !== 2)
  assert.equal(await stored(), expected.join(' '))
  assert.deepEqual(await app.settle(queue.getJobCounts('waiting')), { waiting: 40 })
  assert.equal(await app.settle(topicExists(app.admin, 'ordered-scheduled')), false)
  await close()
})

test('an id is taken in every partition, after partitions were added, for delayed jobs, and across a restart', async () => {
  const { queue, add, stored, close } = open('spread')
  await add('a', timed('a'))
  await add('b', { jobId: 'b' })
  await app.settle(increasePartitionCount(app.admin, 'spread', 4))
  await add('c', { ...timed('c'), delay: 1000 })
  await app.cluster.stop(1)
  await app.cluster.boot(1)
  const later = app.queue('spread', { encoding: 'text' })
  const duplicates = [timed('a'), { jobId: 'b' }, timed('c'), { ...timed('a'), delay: 5 }]
  const adding = [...'klmnop'].flatMap((key) => [
    ...duplicates.map((options) => later.add('x', { ...options, key })),
    later.add('d', { ...timed('d'), key }),
  ])
  await app.settle(Promise.all(adding).then(() => later.close()))
  await app.cluster.pass(2000)
  assert.deepEqual((await stored()).split(' ').toSorted(), [...'abcd'])
  assert.equal(await app.settle(queue.getJobState('d')), 'waiting')
  await close()
})

test('an id is free after its TTL or its release, and calls keep their order around a release', async () => {
  const { queue, add, stored, close } = open('released')
  await add('1', timed('short', 500))
  await add('x', timed('short', 500))
  await app.cluster.pass(500)
  await add('2', timed('short', 500))
  for (const options of [timed('long'), { deduplication: { id: 'unique' } }]) {
    const release = () => queue.removeDeduplicationKey(options.deduplication!.id)
    await app.settle(Promise.all([queue.add('3', options), release(), queue.add('4', options), release()]))
    await app.cluster.pass(70_000)
    for (const data of ['5', 'x']) await add(data, options)
  }
  assert.equal(await stored(), '1 2 3 4 5 3 4 5')
  await close()
})

test('clean and retention keep a job until the TTL of its id has ended, and DeleteRecords frees the id', async () => {
  const { queue, add, stored, close } = open('kept')
  for (const [data, ttl] of Object.entries({ a: 1, b: 30_000, c: 3_600_000 })) await add(data, timed(data, ttl))
  await app.runJobs('kept', 3, { encoding: 'text' })
  assert.equal(await app.settle(queue.clean(0)), 1)
  await app.settle(alterConfig(app.admin, { type: 'topic', name: 'kept' }, { 'retention.ms': '1' }))
  await app.cluster.pass(5000)
  await add('x', timed('b'))
  assert.equal(await stored(), 'b c')
  await app.cluster.pass(30_000)
  assert.match(await stored(), /c$/)
  await app.settle(deleteRecordsBefore(app.admin, [{ topic: 'kept', partition: 0, offset: 3 }]))
  await add('again', timed('c'))
  assert.equal(await stored(), 'again')
  await close()
})

test('retention and clean free a nearly full disk, which has stopped the index', async (context) => {
  lowerIndexLimits(context)
  const config = { ...CONFIG, 'log.retention.check.interval.ms': '1000' }
  const filling = new App(await SimCluster.start({ nodes: 1, config }))
  const { files } = filling.cluster.host(1)
  // The disk is large, and has a little less than two reserves left.
  files.usedBytes += 2 ** 32
  files.capacityBytes = files.usedBytes + 500 * 2 ** 20
  const queue = filling.queue('filling', { encoding: 'text' })
  const addAndRun = async (count: number): Promise<void> => {
    await filling.settle(Promise.all(numbers(count).map((i) => queue.add(`${i}`, { delay: 1 }))))
    await filling.runJobs('filling', count, { encoding: 'text' })
  }
  await addAndRun(40)
  await filling.settle(alterConfig(filling.admin, { type: 'topic', name: 'filling' }, { 'retention.ms': '1' }))
  await filling.cluster.pass(10_000)
  assert.equal(await filling.settle(valuesOf(filling, 'filling')), '')
  await filling.settle(alterConfig(filling.admin, { type: 'topic', name: 'filling' }, { 'retention.ms': '-1' }))
  await addAndRun(40)
  assert.equal(await filling.settle(queue.clean(0)), 40)
  await filling.settle(queue.close())
})

test('a redriven job takes no id, even without the header of its origin', async () => {
  const { add, stored, close } = open('redriven')
  await add('failed', timed('a'))
  const transactional = new TransactionalProducer(app.admin, { transactionalId: 'redrive' })
  await app.settle(transactional.init().then(() => transactional.begin()))
  const texts = { 'deduplication-id': 'a', 'deduplication-ttl': 3_600_000, 'redriven-from': 'dlq.redriven/0/0' }
  await app.settle(transactional.send(recordOf('redriven', 'again', texts)))
  await app.settle(transactional.commit())
  transactional.close()
  await add('x', timed('a'))
  assert.equal(await stored(), 'failed again')
  await close()
})

test("a finished job's id is free for another group, although the first never reads the queue", async () => {
  const [first, second] = [open('renamed', { group: 'old' }), open('renamed', { group: 'new' })]
  await first.add('1', { jobId: 'a' })
  await app.runJobs('renamed', 1, { group: 'new', encoding: 'text' })
  await first.add('x', { jobId: 'a' })
  await second.add('2', { jobId: 'a' })
  assert.equal(await first.stored(), '1 2')
  for (const { close } of [first, second]) await close()
})

test("remove does not guess whether an id is a program's own or a position", async () => {
  const { queue, add, close } = open('named')
  for (const data of ['plain 0', 'plain 1']) await add(data)
  await add('named', { jobId: '0:1' })
  await add('delayed', { jobId: '0:0', delay: 1 })
  await app.cluster.pass(100)
  const warnings: string[] = []
  queue.on('warning', (message) => void warnings.push(message))
  assert.equal(await app.settle(queue.remove('0:1')), false)
  assert.match(warnings.join(), /0:1 is ambiguous/)
  for (const removed of [true, false])
    for (const id of ['0:0', '0:1']) assert.equal(await app.settle(queue.remove(id, { by: 'id' })), removed)
  for (const id of ['0:0', '0:1']) await add(`late ${id}`, { jobId: id, delay: 1000 })
  assert.equal(await app.settle(queue.remove('0:0', { by: 'position' })), true)
  assert.equal(await app.settle(queue.remove('0:1')), true)
  assert.deepEqual(await app.runJobs('named', 2, { encoding: 'text' }), ['plain 1', 'late 0:0'])
  await close()
})

test('a topic without the queue property still deduplicates, through its schedule topic', async () => {
  const { add, stored, close } = open('ordinary', { topicConfig: { 'chronik.queue.enable': false } })
  for (const data of ['a', 'x']) await add(data, timed('a'))
  await app.cluster.pass(100)
  assert.equal(await stored(), 'a')
  await close()
})

test('the ids that were taken below feature level 39 stay taken, and a running Queue then adds directly', async () => {
  const cluster = SimCluster.off({ nodes: 1, config: CONFIG })
  cluster.levels.set(1, { ...SUPPORTED_FEATURE_LEVELS, max: FeatureLevel.JOB_ACTIONS - 1 })
  await cluster.boot(1)
  const early = new App(cluster)
  const queue = early.queue('early', { encoding: 'text', ordering: 'key' })
  const ids = [timed('a'), { jobId: 'b' }]
  for (const options of ids) await early.settle(queue.add('old', options))
  const addKeyed = (data: string, options: JobOptions) => early.settle(queue.add(data, { ...options, key: 'k' }))
  await assert.rejects(addKeyed('x', timed('c')), /a later job could overtake/)
  await cluster.stop(1)
  cluster.levels.delete(1)
  await cluster.boot(1)
  await cluster.settle(cluster.node(1).admin.upgrade({ dryRun: false }))
  await cluster.pass(15_000)
  await early.settle(queue.add('x', ids[0]))
  await cluster.pass(100)
  for (const options of ids) await addKeyed('x', options)
  await addKeyed('new', timed('c'))
  assert.equal(await early.settle(valuesOf(early, 'early')), 'old old new')
  assert.equal(await early.settle(queue.getJobState('b')), 'waiting')
  await early.settle(queue.close())
})

test('chronik produce --deduplicate adds directly, and shares its ids with the library', async () => {
  const { add, stored, close } = open('typed', { ordering: 'key' })
  await add('first', timed('a'))
  await new SimulatedCliRunner(app.cluster).run('produce typed --deduplicate 1h --key-as-id -k :', {
    input: 'a:x\nb:second\nb:x\nc:third\n',
  })
  assert.equal(await stored(), 'first second third')
  await close()
})

test('malformed ids and ids in a transaction are refused, and an open transaction delays no check', async () => {
  const { add, stored, close } = open('refused')
  await add('first')
  const transactional = new TransactionalProducer(app.admin, { transactionalId: 'refused' })
  await app.settle(transactional.init().then(() => transactional.begin()))
  await app.settle(transactional.send(recordOf('refused', 'aborted', {})))
  const producer = new Producer(app.admin, { isolatesRefusals: true, codec: 'gzip' })
  const cases: [Record<string, string | number>, RegExp][] = [
    [{ 'deduplication-id': 'a'.repeat(512), 'deduplication-ttl': DEDUPLICATION_TTL_MS_MAX }, /^stored/],
    [{ 'deduplication-id': 'a'.repeat(512) }, /^duplicate/],
    [{ 'deduplication-job-id': 'a'.repeat(512) }, /^stored/],
    [{ 'deduplication-id': 'a'.repeat(513) }, /1 to 512 bytes/],
    [{ 'deduplication-job-id': '' }, /1 to 1024 bytes/],
    [{ 'deduplication-ttl': 5 }, /deduplication-id must have/],
    [{ 'deduplication-id': 'b', 'deduplication-ttl': DEDUPLICATION_TTL_MS_MAX + 1 }, /must be an integer/],
    [{ 'deduplication-id': 'b', 'deduplication-ttl': '1e3' }, /must be an integer/],
    [{ 'deduplication-id': 'b', 'unique-group': 'g'.repeat(1001) }, /at most 1000 bytes/],
  ]
  const outcomes = await app.settle(producer.sendAll(cases.map(([texts], i) => recordOf('refused', `${i}`, texts))))
  for (const [i, outcome] of outcomes.entries()) {
    const text = outcome instanceof ProduceError ? outcome.message : outcome.isDuplicate ? 'duplicate' : 'stored'
    assert.match(text, cases[i]![1])
  }
  const copied = { ...recordOf('refused', 'x', cases[1]![0]), mayBeDuplicate: false }
  await assert.rejects(app.settle(producer.send(copied)), {
    outcome: 'refused',
    message: /another record holds its id/,
  })
  producer.abort()
  const inTransaction = transactional.send(recordOf('refused', 'x', { 'deduplication-id': 'c' }))
  await assert.rejects(app.settle(inTransaction), /a transaction can't deduplicate/)
  await app.settle(transactional.abort())
  transactional.close()
  assert.equal(await stored(), 'first 0 2')
  await close()
})

test('a batch has a limited number of records with ids', async () => {
  const { add, close } = open('crowded', { topicConfig: { 'max.message.bytes': 20_000_000 } })
  await add('first')
  const producer = new Producer(app.admin, { batchBytes: 20_000_000, bufferBytes: Infinity })
  const record = recordOf('crowded', '', { 'deduplication-id': 'a' })
  const [outcome] = await app.settle(producer.sendAll(numbers(BATCH_IDS_MAX + 1).map(() => record)))
  assert.match((outcome as ProduceError).message, /over 100000 records/)
  producer.abort()
  await close()
})
