// An accepted loss takes the state of a coordinator: no transaction hangs, and producers and workers continue.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { acceptAll, replaceDisks } from './testing/lost-disks.ts'
import { SimCluster } from './testing/sim-cluster.ts'
import {
  initialized,
  SMALL_INTERNAL_TOPICS,
  transact,
  valuesOf,
} from './testing/transaction-script.ts'

/** Replaces the disk with the only replica of an internal topic. */
async function lose(cluster: SimCluster, topic: string): Promise<void> {
  const id = cluster.leaderOf(topic)!
  await replaceDisks(cluster, id)
  await cluster.boot(id)
  assert.deepEqual(await acceptAll(cluster, id), [`${topic}-0`])
}

test('a transaction that its coordinator has lost is aborted at once', async () => {
  const config = { ...SMALL_INTERNAL_TOPICS, 'transaction.state.log.replication.factor': '1' }
  const cluster = await SimCluster.start({ config })
  await cluster.create('t', { replicas: 3 })
  const client = cluster.client()
  const before = await cluster.settle(initialized(client, 'p'))
  await cluster.settle(transact(before, { topic: 't', values: ['a'], end: 'commit' }))
  await cluster.settle(transact(before, { topic: 't', values: ['orphaned'], end: 'open' }))
  await lose(cluster, '__transaction_state')
  await cluster.pass(3000)
  await assert.rejects(cluster.settle(before.commit()), { name: 'TransactionError' })
  const after = await cluster.settle(initialized(client, 'p'))
  await cluster.settle(transact(after, { topic: 't', values: ['b'], end: 'commit' }))
  await cluster.pass(100)
  assert.deepEqual(await cluster.settle(valuesOf(client, 't')), ['a', 'b'])
})
