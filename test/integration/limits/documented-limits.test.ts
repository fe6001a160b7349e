// Takes the documented limits to their maximum, and one step past it. What was stored at the maximum must then survive a restart, a
// backup with a restore, and a link. With `EXHAUSTIVE_TESTS`, the cluster has three nodes, and the expensive limits run too.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findAcls } from '#clients/client/admin/acls.ts'
import { listAllGroups } from '#clients/client/admin/groups.ts'
import { listQuotas } from '#clients/client/admin/quotas.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { syncAcls } from '#side-processes/link/metadata/acls.ts'
import { syncQuotas } from '#side-processes/link/metadata/quotas.ts'
import { promote } from '#side-processes/link/promotion.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { fetchGroupOffset, LinkedClusters } from '#node/server/testing/linked.ts'
import { RegistryClient } from '#node/server/testing/registry-client.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { consumeAllValues, SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { LIMIT_CONFIGS, LIMITS, PLACE, STRING_MAX, text } from './limit-table.ts'

const IS_EXHAUSTIVE = process.env['EXHAUSTIVE_TESTS'] !== undefined
const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}
const LONGEST = { topic: text(249), partition: 0 }

/** What the limits have stored, and a copy of the cluster must have too. */
async function storedIn(client: Cluster) {
  const sorted = (items: readonly unknown[]): string[] => items.map((item) => JSON.stringify(item)).toSorted()
  return {
    values: await consumeAllValues(client, LONGEST.topic),
    offsets: [
      await fetchGroupOffset(client, text(STRING_MAX), PLACE),
      await fetchGroupOffset(client, text(STRING_MAX, 'g'), LONGEST),
    ],
    acls: sorted(await findAcls(client, MATCH_ALL_ACL_FILTER)),
    quotas: sorted(await listQuotas(client)),
  }
}

test('the documented limits', async (t) => {
  const errors: string[] = []
  const log = (line: string): void => void (/ ERROR /.test(line) && errors.push(line.slice(0, 500)))
  const pair = await LinkedClusters.start(
    { nodes: IS_EXHAUSTIVE ? 3 : 1, config: { ...AUTHORIZER, ...LIMIT_CONFIGS }, log },
    { config: AUTHORIZER },
  )
  const { source, from: client, settle } = pair
  const registry = new RegistryClient(source)
  await source.create(PLACE.topic)
  const assertHealthy = (): void => {
    assert.deepEqual(errors.splice(0), [])
    assert.ok(source.ids.every((id) => source.host(id).alive))
  }
  /** Changes with anything that a refused operation could leave behind. */
  const fingerprint = async (): Promise<unknown> => {
    await source.pass(200)
    const copy = source.node(1).admin.metadataCopy({ secrets: true })
    assert.ok(copy.ok)
    return {
      metadata: [copy.value.open(), copy.value.secret!()],
      end: (await settle(findOffsets(client, [{ ...PLACE, at: 'end' }])))[0]!.offset,
      groups: (await settle(listAllGroups(client))).map(({ groupId }) => groupId).toSorted(),
      subjects: IS_EXHAUSTIVE && (await registry.ok('GET /subjects?subjectPrefix=:*:')),
    }
  }

  for (const { what, max, attempt, refusal, isExpensive = false } of LIMITS) {
    await t.test(`${what}: ${max}, and no more`, { skip: isExpensive && !IS_EXHAUSTIVE }, async () => {
      await settle(attempt({ client, registry }, max))
      const before = await fingerprint()
      await assert.rejects(settle(attempt({ client, registry }, max + 1)), refusal)
      assert.deepEqual(await fingerprint(), before)
      assertHealthy()
    })
  }

  const stored = await settle(storedIn(client))
  assert.deepEqual(
    [stored.values, stored.offsets],
    [
      ['a', 'b'],
      [1, 1],
    ],
  )

  await t.test('everything survives a kill, and a clean restart', { skip: !IS_EXHAUSTIVE }, async () => {
    for (const end of ['kill', 'stop'] as const) {
      for (const id of source.ids) await source[end](id)
      await source.boot(...source.ids)
      assert.deepEqual(await settle(storedIn(client)), stored)
    }
    assertHealthy()
  })

  await t.test('everything is backed up and restored', async () => {
    const backedUp = await BackedUpCluster.of(source)
    await settle(backedUp.backup().once())
    const target = await SimCluster.start({
      nodes: 1,
      config: { ...SMALL_INTERNAL_TOPICS, ...AUTHORIZER, ...LIMIT_CONFIGS },
    })
    const run = await newRestoreRun(target, await copyBackupStore(backedUp))
    await target.settle(run.run(await target.settle(run.plan())), 90_000)
    assert.deepEqual(await target.settle(storedIn(target.client())), stored)
    assertHealthy()
  })

  await t.test('everything is linked and promoted', async () => {
    await pair.linkFor(3_000)
    const scope = { ...pair.process(), sourceClusterId: 'source' }
    for (const sync of [syncAcls, syncQuotas]) await settle(sync(scope, { promoted: [], dryRun: false }))
    await settle(promote(pair.process()))
    assert.deepEqual(await settle(storedIn(pair.to)), stored)
    assertHealthy()
  })
})
