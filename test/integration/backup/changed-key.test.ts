// Tests that a backup warns when a run drops the credentials of a copy or changes their key.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SecretSealer } from '#foundation/security/crypto/sealed.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

test('only a run with another key or without one warns', async (t) => {
  const cluster = await SimCluster.start({ nodes: 1 })
  const world = await BackedUpCluster.of(cluster)
  const env = cluster.simulation.host('job').boot()
  const { mock } = t.mock.method(env.log, 'warn')
  const warningsWith = async (sealer?: SecretSealer) => {
    mock.resetCalls()
    await cluster.settle(world.backup({ env, cluster: cluster.client(env), sealer }).once(), 60_000)
    return mock.calls.map((call) => call.arguments[0]).join()
  }
  const sealer = new SecretSealer('a key')
  assert.deepEqual([await warningsWith(sealer), await warningsWith(sealer)], ['', ''])
  assert.match(await warningsWith(new SecretSealer('another key')), /--key-file differs/)
  assert.match(await warningsWith(), /lacks them until/)
})
