// Cuts of a whole cluster (law R13), through TakeCut.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { takeCut } from '#clients/client/transactions/take-cut.ts'
import { type Cut, cutFollows, isInCut } from '#foundation/records/cut.ts'
import { readStamps } from '#node/server/testing/linked.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import {
  initTransactionalProducer,
  runScriptedTransaction,
  SMALL_INTERNAL_TOPICS,
} from '#node/server/testing/transaction-script.ts'

const config = { ...SMALL_INTERNAL_TOPICS, 'transaction.state.log.num.partitions': '3' }

test('cuts divide the transactions, and name the partition that blocks them', async () => {
  const cluster = SimCluster.off({ config })
  await cluster.boot(1, 2, 3)
  await cluster.create('t', { assignments: [[3]] })
  const client = cluster.client()
  const take = () => cluster.settle(takeCut(client))
  const closedCut = async (): Promise<Cut> => {
    const outcome = await take()
    assert.ok(outcome.kind === 'closed', JSON.stringify(outcome))
    return outcome.cut
  }
  const producer = await cluster.settle(initTransactionalProducer(client, 'p'))
  const write = (end: 'commit' | 'open') =>
    cluster.settle(runScriptedTransaction(producer, { topic: 't', values: ['v'], end }))
  await write('commit')
  const first = await closedCut()
  await write('commit')
  const second = await closedCut()
  const stamps = await cluster.settle(readStamps(client, 't'))
  const held = (cut: Cut): boolean[] => stamps.map((stamp) => isInCut(stamp!, cut))
  assert.deepEqual([...held(first), ...held(second)], [true, false, true, true])
  assert.ok(cutFollows(second, first))

  await write('open')
  await cluster.stop(3)
  await cluster.settle(producer.commit())
  assert.deepEqual(await take(), { kind: 'failed', reason: 'a committed transaction waits for its marker in t-0' })
  await cluster.boot(3)
  await cluster.pass(2_000)
  assert.ok(cutFollows(await closedCut(), second))
})
