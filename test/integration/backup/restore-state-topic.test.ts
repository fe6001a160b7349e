// Tests that the topic in which a restore records users, ACLs and quotas stops no restore without need.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RESTORE_STATE_TOPIC } from '#foundation/base/features/link-status.ts'
import { alterQuotas } from '#clients/client/admin/quotas.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { metadata } from '#foundation/protocol/messages/metadata.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { rewriteResponses } from '#node/server/testing/linked.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

test('a state topic that the user may not read stops only a restore that could bring removed items back', async () => {
  const old = await SimCluster.start({ nodes: 1 })
  const world = await BackedUpCluster.of(old)
  await old.create('orders')
  await old.settle(alterQuotas(world.client(), { user: 'bob' }, { producer_byte_rate: 1000 }))
  await old.settle(world.backup().once())
  const store = await copyBackupStore(world)

  const target = await SimCluster.start({ nodes: 1, seed: 2 })
  const cluster = target.client(target.simulation.host('operator').boot())
  rewriteResponses(cluster, metadata, (response) => ({
    ...response,
    topics: response.topics.map((topic) =>
      topic.name === RESTORE_STATE_TOPIC ? { ...topic, errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED } : topic,
    ),
  }))
  const plan = async (restoresRemoved = false) =>
    target.settle((await newRestoreRun(target, store, { cluster, restoresRemoved })).plan())
  assert.equal((await plan()).access.added.length, 1)
  await target.create('own')
  await assert.rejects(plan(), /__chronik_restore can't be read.*--restore-removed/)
  assert.equal((await plan(true)).access.added.length, 1)
})
