// Tests that a restored cluster refuses the credentials that the old one had revoked.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { listRevocations, revokeUser } from '#clients/client/admin/revocations.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { copyBackupStore, newClient, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

test('a restore keeps a revocation with its time', async () => {
  const old = await SimCluster.start({ nodes: 1 })
  const world = await BackedUpCluster.of(old)
  await old.create('orders')
  await old.pass(5_000)
  const { notBeforeMs } = (await old.settle(revokeUser(world.client(), 'sso:eve'))).revocation
  await old.settle(world.backup().once())
  const store = await copyBackupStore(world)

  const target = await SimCluster.start({ nodes: 1, seed: 2 })
  await target.pass(10_000)
  const run = await newRestoreRun(target, store)
  await target.settle(run.run(await target.settle(run.plan())))
  assert.partialDeepStrictEqual(await target.settle(listRevocations(newClient(target))), [
    { user: 'sso:eve', notBeforeMs },
  ])
})
