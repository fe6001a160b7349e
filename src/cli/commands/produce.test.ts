// Tests what `chronik produce` reports when the cluster cannot acknowledge a record.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimCluster } from '../../server/testing/sim-cluster.ts'
import { SimulatedCliRunner } from '../testing/sim-commands.ts'

test('a timeout suggests checking for a majority, and other failures do not', async () => {
  const cluster = await SimCluster.start()
  const chronik = new SimulatedCliRunner(cluster)
  await cluster.create('orders')
  const tooLarge = await chronik.run('produce orders', { input: `${'x'.repeat(2_000_000)}\n` })
  assert.equal(tooLarge.code, 1)
  assert.doesNotMatch(tooLarge.said, /majority/)
  for (const id of [2, 3]) cluster.kill(id)
  await cluster.pass(5000)
  const { code, out, said } = await chronik.run('produce orders --timeout 5 --http node-1:6092', { input: 'a\n' })
  assert.deepEqual([code, out], [1, ''])
  assert.match(
    said,
    /^not acknowledged in 5000 ms.*\n.*needs a majority.*"chronik cluster status --http node-1:6092"\n/,
  )
  assert.match(said, /\n0 records written, 1 not written, 0 may have been written$/)
})
