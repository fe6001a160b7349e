// The last release leads while the other nodes already run this build, in simulated time. Its leaders send a follower
// only what the follower's reported feature levels allow.

import assert from 'node:assert/strict'
import path from 'node:path'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import {
  consumeAllValues,
  initTransactionalProducer,
  runScriptedTransaction,
  SMALL_INTERNAL_TOPICS,
} from '#node/server/testing/transaction-script.ts'
import { releasedSources, whyReleasesMissing } from '../../harness/released/checkout.ts'

const missing = whyReleasesMissing()
if (process.env['CI'] === 'true') assert.equal(missing, undefined)

test('a leader of the last release commits a transaction with upgraded followers', { skip: missing }, async () => {
  const file = pathToFileURL(path.join(releasedSources(), 'node/server/testing/sim-cluster.ts'))
  const released = (await import(file.href)) as { readonly SimCluster: typeof SimCluster }
  const options = {
    simulation: new Simulation(1),
    config: SMALL_INTERNAL_TOPICS,
    bounds: { storage: { journalFileBytes: 1 << 20 } },
  }
  // Both clusters share their hosts, so a node changes its build by stopping in one and starting in the other.
  const old = await released.SimCluster.start(options)
  await old.create('orders')
  const leader = old.leaderOf('orders')!
  const today = SimCluster.off(options)
  for (const id of old.ids.filter((id) => id !== leader)) {
    await old.stop(id)
    await today.boot(id)
  }

  const client = today.client()
  const producer = await today.settle(initTransactionalProducer(client, 'payments'), 30_000)
  await today.settle(runScriptedTransaction(producer, { topic: 'orders', values: ['first'], end: 'commit' }), 30_000)
  await today.pass(1_000)
  assert.deepEqual(await today.settle(consumeAllValues(client, 'orders')), ['first'])
  assert.equal(today.leaderOf('orders'), leader)
})
