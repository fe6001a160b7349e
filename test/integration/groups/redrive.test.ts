// Tests `chronik group redrive` on a simulated cluster: with real dead letters, and with records that have their headers.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import { deleteRecordsBefore, describeTopics } from '#clients/client/admin/topics.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { ShareConsumer } from '#clients/client/share/share-consumer.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { declareRollback, snapshotDisk } from '#node/server/testing/rollbacks.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const OPTED_IN = { 'errors.deadletterqueue.group.enable': 'true' }

interface Row {
  readonly key: string | null
  readonly value: string
  readonly partition: number
  readonly headers?: Readonly<Record<string, string>>
}

async function start(nodes = 1) {
  const config = { 'share.coordinator.state.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' }
  const cluster = await SimCluster.start({ nodes, config })
  const cli = new SimulatedCliRunner(cluster)
  await cluster.create('jobs', { partitions: 2 })
  await cluster.create('dlq.jobs', { configs: OPTED_IN })
  await cli.out('group alter g -c errors.deadletterqueue.topic.name=dlq.jobs -c share.auto.offset.reset=earliest')
  const client = cluster.client()
  const producer = new Producer(client)
  const send = (topic: string, records: readonly (Partial<Omit<Row, 'value'>> & { value: string | null })[]) =>
    cluster.settle(
      Promise.all(
        records.map(({ key, value, partition = 0, headers = {} }) =>
          producer.send({
            topic,
            partition,
            key: key ? Buffer.from(key) : null,
            value: value === null ? null : Buffer.from(value),
            headers: Object.entries(headers).map(([name, text]) => ({
              key: Buffer.from(name),
              value: Buffer.from(text),
            })),
          }),
        ),
      ),
    )
  const read = async (topic: string): Promise<Row[]> =>
    (await cli.out(`consume ${topic} --json --until-end`))
      .split('\n')
      .flatMap((line) => (line ? [JSON.parse(line) as Row] : []))
  const redriven = async (topic = 'jobs') => (await read(topic)).filter((row) => row.headers?.['chronik-redriven-from'])
  /** Writes `count` jobs and their dead letters. */
  const fail = async (count: number) => {
    const sent = await send(
      'jobs',
      Array.from({ length: count }, (_, n) => ({ value: JSON.stringify({ n, odd: n % 2 }) })),
    )
    await send(
      'dlq.jobs',
      sent.map(({ offset }) => letter(offset)),
    )
  }
  return { cluster, cli, client, send, redriven, fail }
}

const letter = (offset: number, value: string | null = null, group = 'g', topic = 'jobs') => ({
  value,
  headers: {
    '__dlq.errors.topic': topic,
    '__dlq.errors.partition': '0',
    '__dlq.errors.offset': String(offset),
    '__dlq.errors.group': group,
  },
})

test('a preview changes nothing, and a redrive sends the originals once, with their headers', async () => {
  const { cluster, cli, client, send, redriven } = await start()
  await send('jobs', [{ key: 'k', value: 'a', partition: 1, headers: { h: '1' } }, { value: '\u001b[2J' }])
  const worker = new ShareConsumer(client, { groupId: 'g', topics: ['jobs'] })
  for (let rejected = 0; rejected < 2;) {
    for (const record of await cluster.settle(worker.poll(1_000))) {
      await cluster.settle(worker.acknowledge(record, 'reject'))
      rejected++
    }
  }
  await cluster.settle(worker.close())
  await cluster.pass(1_000)
  const preview = await cli.run('group redrive g')
  assert.match(preview.said, /read_committed.*would send 2 records.*nothing was changed/s)
  assert.match(preview.out, /jobs-0@0 +\\u001b\[2J +original/)
  assert.doesNotMatch(await cli.out('topic list'), /redriven/)
  await cli.out('group redrive g --execute')
  assert.match((await cli.run('group redrive g --execute')).said, /^sent 0 records/m)
  const rows = await redriven()
  assert.equal(rows.length, 2)
  const { key, partition, headers } = rows.find(({ value }) => value === 'a')!
  assert.deepEqual([key, partition, headers?.['h']], ['k', 1, '1'])
})

test('a record goes back to a topic that another group reads only with --all-groups', async () => {
  const { cli, redriven, fail } = await start()
  await fail(1)
  await cli.out('consume jobs --group billing --from-beginning --until-end')
  for (const options of ['', ' --to jobs']) {
    const { code, out } = await cli.run(`group redrive g --execute${options}`)
    assert.equal(code, 1)
    assert.match(out, /group billing would also process it again/)
  }
  assert.deepEqual(await redriven(), [])
  await cli.out('group redrive g --execute --all-groups')
  assert.equal((await redriven()).length, 1)
})

test('filtered, killed and concurrent redrives neither lose nor repeat a dead letter', async () => {
  const { cluster, cli, redriven, fail } = await start()
  const COUNT = 2_300
  await fail(COUNT)
  await cli.out('group redrive g --where n=7 --execute')
  for (const results of [1, 150, 201]) {
    const run = cli.start('group redrive g --where odd=1 --execute --json')
    await cluster.until('some results', () => run.out.length >= results)
    await cluster.pass(results / 50)
    run.kill()
  }
  const stopped = cli.start('group redrive g --where n<1000 --execute --json')
  await cluster.until('some results', () => stopped.out.length > 0)
  stopped.stop()
  assert.match((await stopped.result()).said, /stopped before the last/)
  const fenced = cli.start('group redrive g --execute --json')
  await cluster.until('some results', () => fenced.out.length > 0)
  await cli.out('group redrive g --where n<2000 --execute')
  assert.match((await fenced.result()).said, /another redrive/)
  await cli.out('group redrive g --execute')
  const numbers = (await redriven()).map(({ value }) => (JSON.parse(value) as { n: number }).n)
  assert.deepEqual(
    numbers.toSorted((a, b) => a - b),
    Array.from({ length: COUNT }, (_, n) => n),
  )
})

test('a preview right after a redrive shows nothing, although the commit marker is slow', async () => {
  const { cluster, cli, fail } = await start(3)
  await fail(2)
  await cli.out('group redrive g --where n=0 --execute')
  const far = cluster.ids.find((id) => id !== cluster.leaderOf('__transaction_state'))!
  await cli.out('topic delete dlq.jobs-redriven --yes')
  await cluster.create('dlq.jobs-redriven', { assignments: [[far]] })
  cluster.sicken(far, 'slow-links')
  assert.match((await cli.run('group redrive g --execute')).said, /^sent 2 records/m)
  assert.match((await cli.run('group redrive g')).said, /would send 0 records/)
})

test('a redrive whose target goes offline before the marker says that it is committed', async (t) => {
  const { cluster, cli, fail, redriven } = await start(3)
  await fail(2)
  await cli.out('group redrive g --where n=0 --execute')
  const far = cluster.ids.find((id) => id !== cluster.leaderOf('__transaction_state'))!
  await cluster.create('retry', { assignments: [[far]] })
  const { mock } = t.mock.method(
    TransactionalProducer.prototype,
    'commit',
    async function (this: TransactionalProducer) {
      mock.restore()
      await this.flush()
      cluster.kill(far)
      await this.commit()
    },
  )
  const redrive = async () => (await cli.run('group redrive g --to retry --execute')).said
  assert.match(await redrive(), /the redrive is committed, and repeating it sends nothing twice/)
  await cluster.boot(far)
  assert.match(await redrive(), /^sent 0 records/m)
  assert.equal((await redriven('retry')).length, 1)
})

test('each dead letter has its own outcome, and those that fail stay', async () => {
  const { cluster, cli, client, send, redriven } = await start()
  await cluster.create('retry', { configs: { 'max.message.bytes': '2000' } })
  await send(
    'jobs',
    ['trimmed', 'trimmed', 'kept', 'x'.repeat(3_000), 'replaced'].map((value) => ({ value })),
  )
  await cluster.settle(deleteRecordsBefore(client, [{ topic: 'jobs', partition: 0, offset: 2 }]))
  const letters = [
    letter(0, 'copy'),
    letter(1),
    letter(2),
    letter(2),
    letter(3),
    letter(4, 'older'),
    letter(2, null, 'other'),
    { value: 'stray' },
    letter(0, 'orphan', 'g', 'deleted'),
    letter(5),
  ]
  await send('dlq.jobs', letters)
  await cluster.pass(5_000)
  await send('jobs', [{ value: 'newer than its dead letter' }])
  const outcomes = async (options: string): Promise<string[]> => {
    const { code, out } = await cli.run(`group redrive g --json --execute ${options}`.trim())
    assert.equal(code, 1)
    const rows = out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { offset: number; outcome: string })
    return rows.map(({ offset, outcome }) => `${offset} ${outcome}`).toSorted()
  }
  assert.deepEqual(await outcomes('--to retry'), [
    '0 copy',
    '1 failed',
    '2 original',
    '3 duplicate',
    '4 failed',
    '5 copy',
    '7 failed',
    '8 copy',
    '9 failed',
  ])
  assert.deepEqual(
    (await redriven('retry')).map(({ value }) => value),
    ['copy', 'kept', 'older', 'orphan'],
  )
  await send('dlq.jobs', [letter(2)])
  assert.deepEqual(await outcomes('--ignore-timestamps'), [
    '1 failed',
    '10 original',
    '4 original',
    '7 failed',
    '9 original',
  ])
  assert.match((await cli.run('group redrive other --from dlq.jobs')).said, /would send 1 record/)
  assert.match((await cli.run('group redrive other')).said, /there is no group other/)
})

test('a dead letter whose record is refused stays pending, also if it was written twice', async () => {
  const { cluster, cli, send, redriven } = await start()
  await cluster.create('retry', { configs: { 'max.message.bytes': '200' } })
  await send('jobs', [{ value: 'x'.repeat(300) }])
  await send('dlq.jobs', [letter(0), letter(0)])
  assert.match((await cli.run('group redrive g --to retry --execute')).said, /2 dead letters cannot be redriven/)
  await cli.out('topic alter retry -c max.message.bytes=1000')
  await cli.out('group redrive g --to retry --execute')
  assert.equal((await redriven('retry')).length, 1)
})

test('progress outlasts a new topic id if the records are the same, but not a new log', async () => {
  const { cluster, cli, fail, send } = await start()
  await fail(3)
  await cli.out('group redrive g --where n=1 --execute')
  const input = await cli.out('consume dlq.jobs --json --until-end')
  const recreate = async (): Promise<void> => {
    await cli.out('topic delete dlq.jobs --yes')
    await cluster.create('dlq.jobs')
  }
  await recreate()
  await cli.out('produce dlq.jobs --json', { input })
  assert.match((await cli.run('group redrive g')).said, /would send 2 records/)
  await recreate()
  await send('dlq.jobs', [letter(0), letter(1), letter(2)])
  assert.match((await cli.run('group redrive g')).said, /would send 3 records/)
})

// Stored progress must always be read, so this record never changes.
test('version 1 of the stored progress skips the dead letters that it lists', async () => {
  const { cluster, cli, client, send, redriven, fail } = await start()
  await fail(4)
  await cluster.create('dlq.jobs-redriven', { configs: { 'cleanup.policy': 'compact' } })
  const { topicId } = client.topic('dlq.jobs')!
  const value = `{"version":1,"topicId":"${topicId}","done":[0,1,2,3],"lastTimestampMs":0,"end":3}`
  await send('dlq.jobs-redriven', [{ key: '["g",0,0]', value }])
  await cli.out('group redrive g --execute')
  assert.deepEqual(
    (await redriven()).map((row) => (JSON.parse(row.value) as { n: number }).n),
    [1, 3],
  )
})

// As above, for the record with the history of the log.
test('stored progress with eras counts only below the loss that it has not seen', async () => {
  const { cluster, cli, client, fail } = await start()
  await fail(2)
  snapshotDisk(cluster, 1)()
  declareRollback(cluster, 1)
  await cluster.boot(1)
  await cluster.create('dlq.jobs-redriven', { configs: { 'cleanup.policy': 'compact' } })
  const input = [2, 3].map((offset) => JSON.stringify(letter(offset, 'copy'))).join('\n')
  await cli.out('produce dlq.jobs --json', { input })
  const { topicId } = client.topic('dlq.jobs')!
  const store = async (progress: string): Promise<string> => {
    const record = { key: '["g",0,0]', value: `{"version":1,"topicId":"${topicId}","done":[0,4],"end":4,${progress}}` }
    await cli.out('produce dlq.jobs-redriven --json', { input: JSON.stringify(record) })
    return (await cli.run('group redrive g --to jobs')).said
  }
  const last = JSON.parse(await cli.out('consume dlq.jobs --json --from 3 --until-end')) as { timestamp: number }
  const firstEra = '"eras":[{"firstEpoch":0,"lastEpoch":999999,"startOffset":0}]'
  assert.match(await store(`"lastTimestampMs":${last.timestamp},${firstEra}`), /would send 2 records/)
  // Without eras, only the last record tells whether the progress is from before the loss.
  assert.match(await store('"lastTimestampMs":0'), /would send 2 records/)
  assert.doesNotMatch(await store(`"lastTimestampMs":${last.timestamp}`), /would send [1-9]/)
})

test('the dead letters of a queue that was restored under a new name do not go to the old name unasked', async () => {
  const { cluster, cli, client, send, redriven } = await start()
  await cluster.create('copy', { configs: { 'chronik.queue.enable': 'true' } })
  await cluster.create('dlq.copy', { configs: OPTED_IN })
  for (const topic of ['jobs', 'copy']) await send(topic, [{ value: 'a' }])
  await send('dlq.copy', [letter(0, 'a')])
  const line = 'group redrive g --from dlq.copy --execute'
  for (const offset of [0, 1]) {
    await cluster.settle(deleteRecordsBefore(client, [{ topic: 'copy', partition: 0, offset }]))
    const refused = await cli.run(line)
    assert.equal(refused.code, 1)
    assert.match(JSON.stringify(refused), /choose with --to copy or --to jobs/)
  }
  await cli.out(`${line} --to copy`)
  assert.deepEqual([(await redriven()).length, (await redriven('copy')).length], [0, 1])
  // Another topic's job, in a dead-letter topic that the two once shared.
  await send('jobs', [{ value: 'b' }])
  await send('dlq.copy', [letter(1, 'b')])
  await cli.out(line)
  assert.equal((await redriven()).length, 1)
})

test('the dead letters of a deleted topic do not go to a new topic of its name unasked, but those of a copy do', async () => {
  const { cluster, cli, client, send } = await start()
  await send('jobs', [{ value: 'trimmed' }, { value: 'same' }, { value: 'new' }])
  await cluster.settle(deleteRecordsBefore(client, [{ topic: 'jobs', partition: 0, offset: 1 }]))
  await cluster.pass(10)
  const [jobs, letters] = (await cluster.settle(describeTopics(client, ['jobs', 'dlq.jobs']))).map(
    ({ topicId }) => topicId,
  )
  const cases = [
    ['copy', 0, `${jobs}:${letters}`],
    ['copy', 9, `${jobs}:${letters}`],
    ['failed', 0, `old:${letters}`],
    ['original', 1, `old:${letters}`],
    ['failed', 3, `old:${letters}`],
    ['copy', 0, 'old:old'],
    ['failed', 2, 'old:old'],
    ['failed', 9, ''],
  ] as const
  const sent = cases.map(([, offset, ids], i) => {
    const { value, headers } = letter(offset, 'same')
    return { value, headers: { ...headers, '__dlq.errors.delivery.count': `${i}`, '__dlq.errors.topic.ids': ids } }
  })
  await send('dlq.jobs', sent)
  await cluster.pass(10)
  await send('jobs', [{ value: 'same' }])
  const { out } = await cli.run('group redrive g --json')
  const rows = out
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { offset: number; outcome: string })
  assert.deepEqual(
    rows.toSorted((a, b) => a.offset - b.offset).map(({ outcome }) => outcome),
    cases.map(([outcome]) => outcome),
  )
  assert.match((await cli.run('group redrive g --to jobs')).said, /would send 8 records/)
})
