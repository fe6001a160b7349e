import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { queryAnswer, skipWithoutDuckDb } from '#side-processes/query/testing/query-answer.ts'
import { Chronik } from '#node/server/chronik.ts'

// Each query starts a process, so the other tests of whole queries are in verify/query.
test('a query reads a topic through an engine process', { skip: await skipWithoutDuckDb() }, async (t) => {
  const node = await Chronik.start()
  const bootstrap = [{ host: '127.0.0.1', port: Number(node.bootstrap.split(':')[1]) }]
  const cluster = new Cluster(nodeEnv({ log: { level: 'warn' } }), { bootstrap })
  t.after(async () => {
    cluster.close()
    await node.stop()
  })
  await createTopic(cluster, { name: 'orders', partitions: 2 })
  const producer = new Producer(cluster)
  const values = ['{"id":1}', '{"id":9007199254740993}', '{"id":', null, '{"id":2}', '{"id":3}']
  for (const value of values) {
    await producer.send({ topic: 'orders', partition: 1, key: null, value: value === null ? null : Buffer.from(value) })
  }

  const where = '_kafka_partition = 1 AND _kafka_offset BETWEEN 1 AND 4'
  const sql = `SELECT id, _kafka_error IS NOT NULL FROM orders WHERE ${where}`
  const answer = await queryAnswer({ cluster }, { sql, limits: { rows: 3 } })
  assert.deepEqual(answer.rows, [
    ['9007199254740993', 'false'],
    [null, 'true'],
    [null, 'false'],
  ])
  assert.deepEqual(answer.ranges, [{ topic: 'orders', partition: 1, start: 1, end: 5 }])
  assert.deepEqual([answer.truncated, answer.scannedRecords, answer.undecodableRecords], [true, 4, 1])

  const hits = await queryAnswer(
    { cluster },
    { search: { topic: 'orders', terms: ['"ID":'], partitions: [1], limit: 3 } },
  )
  assert.deepEqual(
    hits.rows.map((row) => row[4]),
    values.slice(0, 3),
  )

  // Every committed record counts, also behind an open transaction, and also if the scan begins there.
  const record = (id: number) => ({ topic: 'orders', partition: 0, key: null, value: Buffer.from(`{"id":${id}}`) })
  const [open, other] = ['open', 'other'].map((id) => new TransactionalProducer(cluster, { transactionalId: id }))
  for (const [id, writer] of [other!, open!].entries()) {
    t.after(() => writer.close())
    await writer.init()
    await writer.begin()
    await writer.send(record(id))
  }
  for (const [id, end] of (['commit', 'abort', 'commit'] as const).entries()) {
    await other!.send(record(10 + id))
    await other![end]()
    await other!.begin()
  }
  const laterMs = cluster.env.clock.nowMs() + 1_800_000
  // The broker takes this record only after the last marker.
  await other!.send(record(20))
  await producer.send({ ...record(30), timestampMs: laterMs })
  await producer.close()
  const ids = 'SELECT list(id ORDER BY id) FROM orders WHERE _kafka_partition = 0'
  const all = await queryAnswer({ cluster }, ids)
  assert.deepEqual(all.rows, [['[0,10,12,30]']])
  assert.deepEqual(all.heldBack, [{ topic: 'orders', partition: 0, lastStableOffset: 1, highWatermark: 10 }])
  assert.deepEqual(
    (await queryAnswer({ cluster }, `${ids} AND _kafka_timestamp >= to_timestamp(${laterMs / 1000 - 1})`)).rows,
    [['[30]']],
  )
})
