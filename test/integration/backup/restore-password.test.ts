// Tests that a restore does not let a replaced password of the first user work again.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setPassword } from '#clients/client/admin/users.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { SecretSealer } from '#foundation/security/crypto/sealed.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { copyBackupStore, newClient, newRestoreRun } from '#node/server/testing/restored.ts'
import { LOGIN_LISTENER, SimCluster } from '#node/server/testing/sim-cluster.ts'

test("rebuilt nodes get no records while the first user's replaced password works", async () => {
  const setup = { nodes: 1, asksForLogin: true, firstUser: { name: 'admin', password: 'leaked' } }
  const sealer = new SecretSealer('a key')
  const old = await SimCluster.start(setup)
  await old.create('orders')
  const world = await BackedUpCluster.of(old)
  await old.settle(setPassword(world.client(), 'admin', 'changed'))
  await old.settle(world.backup({ sealer }).once())
  const store = await copyBackupStore(world)
  const restoreAs = async (target: SimCluster, password: string, keepsPassword = false) => {
    const cluster = new Cluster(target.simulation.host('operator').boot(), {
      bootstrap: [{ host: `${target.hostPrefix}-1`, port: LOGIN_LISTENER.port }],
      login: { mechanism: 'SCRAM-SHA-256', user: 'admin', password },
    })
    const run = await newRestoreRun(target, store, { cluster, sealer, keepsPassword, skipsExisting: true })
    const plan = await target.settle(run.plan()).catch((error: unknown) => error as Error)
    if (!(plan instanceof Error)) await target.settle(run.run(plan))
    target.simulation.host('operator').kill()
    return plan instanceof Error ? plan.message : 'restored'
  }

  const rebuilt = await SimCluster.start({ ...setup, seed: 2 })
  assert.match(await restoreAs(rebuilt, 'leaked'), /user admin has another password than in the backup/)
  // A later change does not stop a repeated restore.
  for (const password of ['changed', 'changed again']) {
    await rebuilt.settle(setPassword(newClient(rebuilt), 'admin', password))
    assert.equal(await restoreAs(rebuilt, password), 'restored')
  }
  const renewed = { ...setup, firstUser: { name: 'admin', password: 'new' } }
  assert.equal(await restoreAs(await SimCluster.start({ ...renewed, seed: 3 }), 'new', true), 'restored')
  assert.equal(await restoreAs(await SimCluster.start({ ...renewed, seed: 4, hostPrefix: 'other' }), 'new'), 'restored')
})
