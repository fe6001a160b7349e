// The Iceberg writer against a simulated cluster. `verify/sim/features/iceberg` has the longer cases, and the simulation with faults.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { describeIceberg } from '#clients/client/admin/iceberg.ts'
import { deleteRecordsBefore } from '#clients/client/admin/topics.ts'
import { partitionWithPendingKey } from '#side-processes/iceberg/rewrite/pending-keys.ts'
import { IcebergCluster } from '#node/server/testing/iceberg-writers.ts'
import { writeBatch } from '#node/server/testing/linked.ts'
import { declareRollback, snapshotDisk } from '#node/server/testing/rollbacks.ts'
import { initTransactionalProducer, runScriptedTransaction } from '#node/server/testing/transaction-script.ts'

const A = { topic: 'a', partition: 0 }

test('a table gets committed records only, passes markers, reports an open transaction, and rests when idle', async () => {
  const lake = await IcebergCluster.start()
  const { client, settle, nodes } = lake
  await lake.create('a')
  const { stop } = lake.startWriter(() => ({ limits: { standstillMs: 2_000 } }))
  const producer = await settle(initTransactionalProducer(client, 'p'))
  await settle(runScriptedTransaction(producer, { topic: 'a', values: ['kept'], end: 'commit' }))
  await settle(runScriptedTransaction(producer, { topic: 'a', values: ['aborted'], end: 'open' }))
  await nodes.pass(5_000)
  assert.match((await lake.stateOf('a')).report.problem!.message, /still open holds partition 0 at offset 2/)

  await settle(producer.abort())
  await nodes.pass(2_000)
  const { offsets, report, metadata } = await lake.stateOf('a')
  assert.deepEqual([await lake.valuesOf('a'), offsets.get(0), report.problem], [['kept'], 4, null])
  await nodes.pass(3_000)
  assert.equal((await lake.stateOf('a')).metadata, metadata)
  await stop()
  assert.deepEqual((await settle(describeIceberg(client))).writers, [])
})

test('a table begins late inside a batch, and records what was deleted while the mode was off', async () => {
  const lake = await IcebergCluster.start()
  const { client, settle, nodes } = lake
  const setMode = (mode: string) =>
    settle(alterConfig(client, { type: 'topic', name: 'a' }, { 'chronik.iceberg.mode': mode }))
  await lake.create('a')
  await settle(writeBatch(client, A, ['0', '1', '2']))
  await settle(deleteRecordsBefore(client, [{ ...A, offset: 1 }]))
  lake.startWriter()
  await nodes.pass(1_000)
  await setMode('off')
  await nodes.pass(4_500)
  await settle(writeBatch(client, A, ['3', '4', '5']))
  await settle(deleteRecordsBefore(client, [{ ...A, offset: 5 }]))
  const lateStart = { partition: 0, from: -1, to: 1 }
  const { topicId, offsets, report } = await lake.stateOf('a')
  const { gaps, gapCount } = report
  // Of these keys, an erasure now would miss only the one that the table has yet to read.
  const unread = [{ ...A, topicId, start: offsets.get(0)! }]
  const pending = (hex: string) => settle(partitionWithPendingKey(client, unread, new Set([hex])))
  assert.deepEqual([await pending('32'), await pending('34'), await pending('35')], [undefined, undefined, 0])
  assert.deepEqual([await lake.valuesOf('a'), gaps, gapCount], [['1', '2'], [lateStart], 0])

  await setMode('raw')
  await nodes.pass(3_000)
  assert.deepEqual(await lake.valuesOf('a'), ['1', '2', '5'])
  assert.deepEqual((await lake.stateOf('a')).report.gaps, [lateStart, { partition: 0, from: 3, to: 5 }])
})

test('a stopped table is reported again after a second rollback has taken its report from the metadata', async () => {
  const lake = await IcebergCluster.start()
  const { client, settle, nodes } = lake
  await lake.create('a')
  const { stop } = lake.startWriter()
  await nodes.pass(1_500)
  let revert = snapshotDisk(nodes, 1)
  await settle(writeBatch(client, A, ['lost']))
  await nodes.pass(2_000)
  for (const rollback of ['first', 'second']) {
    revert()
    revert = snapshotDisk(nodes, 1)
    declareRollback(nodes, 1)
    await nodes.boot(1)
    await nodes.pass(8_000)
    assert.equal((await lake.stateOf('a')).report.problem?.isStopped, true, `after the ${rollback} rollback`)
  }
  await stop()
})
