// Fetching from the nearest replica (KIP-392) in a simulated cluster with one node in each of the racks a, b and c.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchOf, fetchRequest, produce, decodeRecordValues } from '#kafka/broker/testing/requests.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { initTransactionalProducer, runScriptedTransaction } from '#node/server/testing/transaction-script.ts'

async function start({ config = {} } = {}) {
  const cluster = SimCluster.off({ config })
  for (const id of cluster.ids) cluster.racks.set(id, 'abc'[id - 1]!)
  await cluster.boot(...cluster.ids)
  await cluster.create('t', { assignments: [[1, 2, 3]] })
  const leader = await cluster.connect(1)
  const append = (value: string) => cluster.settle(produce(leader, 't', batchOf([value])))
  await append('x')
  await cluster.pass(300)
  const fetch = async (node: number, rackId: string, offset: number, options = {}) => {
    const client = await cluster.connect(node)
    const request = { ...fetchRequest('t', offset, options), rackId }
    const answered = client.send(APIS.Fetch, 12, request).then(({ responses }) => {
      const one = responses[0]!.partitions[0]!
      client.close()
      return {
        error: errorName(one.errorCode),
        preferred: one.preferredReadReplica,
        values: decodeRecordValues(one.records),
        aborted: (one.abortedTransactions ?? []).map(({ firstOffset }) => firstOffset),
      }
    })
    return { answered }
  }
  const read = async (...args: Parameters<typeof fetch>) => cluster.settle((await fetch(...args)).answered)
  return { cluster, append, fetch, read }
}

const served = (...values: string[]) => ({ error: 'NONE', preferred: -1, values, aborted: [] })
const REFUSED = { ...served(), error: 'NOT_LEADER_OR_FOLLOWER' }

test('a consumer is redirected to the follower in its rack, which serves committed records at once', async () => {
  const { cluster, append, fetch, read } = await start()
  assert.deepEqual(await read(1, 'b', 0, { maxWaitMs: 60_000 }), { ...served(), preferred: 2 })
  assert.deepEqual(await read(2, 'b', 0), served('0:x'))
  for (const rack of ['', 'a', 'elsewhere']) assert.deepEqual(await read(1, rack, 0), served('0:x'))
  for (const rack of ['', 'c']) assert.deepEqual(await read(2, rack, 0), REFUSED)

  const { answered } = await fetch(2, 'b', 1, { maxWaitMs: 60_000 })
  await append('y')
  // The fetch must complete within 50 ms. Without a waiting consumer, the follower would learn of the commit only after 100 ms.
  assert.deepEqual(await cluster.settle(answered, 50), served('1:y'))

  assert.deepEqual(await read(2, 'b', 99), REFUSED)
  assert.equal((await read(1, 'b', 99)).error, 'OFFSET_OUT_OF_RANGE')

  const producer = await cluster.settle(initTransactionalProducer(cluster.client(), 'id'))
  await cluster.settle(runScriptedTransaction(producer, { topic: 't', values: ['aborted'], end: 'abort' }))
  await cluster.settle(runScriptedTransaction(producer, { topic: 't', values: ['open'], end: 'open' }))
  await cluster.pass(50)
  const committed = await read(2, 'b', 2, { isolationLevel: 1 })
  assert.deepEqual(committed, { ...served('2:aborted'), aborted: [2] })
})

test('a follower that is cut off sends its consumers back, and the leader keeps them', async () => {
  const { cluster, append, fetch, read } = await start()
  const { answered } = await fetch(2, 'b', 1, { maxWaitMs: 60_000 })
  for (const other of ['node-1', 'node-3']) {
    cluster.simulation.network.block('node-2', other)
    cluster.simulation.network.block(other, 'node-2')
  }
  await append('y')
  await append('z')
  assert.deepEqual(await read(1, 'b', 2), served('2:z'), 'the follower lacks the offset')
  assert.deepEqual(await cluster.settle(answered, 3_000), REFUSED)
  await cluster.pass(1_000)
  assert.deepEqual(await read(1, 'b', 1), served('1:y', '2:z'), 'the follower is down')
})

test('only leaders serve without a selector', async () => {
  const { read } = await start({ config: { 'replica.selector.class': '' } })
  assert.deepEqual(await read(1, 'b', 0), served('0:x'))
  assert.deepEqual(await read(2, 'b', 0), REFUSED)
})
