// What a cluster refuses while it has a node of version 0.3.0, which would ignore it or exit.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { whyReleasesMissing } from '../../harness/released/checkout.ts'
import { toAclCreation } from '#clients/client/admin/acls.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { createAcls } from '#foundation/protocol/messages/create-acls.ts'
import { PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { dumpLog, writeBatch } from '#node/server/testing/linked.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { simClusterOf03 } from './released-sim-cluster.ts'

const skip = process.env['EXHAUSTIVE_TESTS'] === undefined || (whyReleasesMissing() ?? false)
const config = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}
const DENY = toAclCreation({
  resourceType: AclResource.topic,
  resourceName: 't',
  patternType: PatternType.literal,
  principal: 'User:*',
  host: '10.0.0.0/8',
  operation: AclOperation.write,
  permission: Permission.deny,
})

test('subnets and the longest topic names are refused during a rolling upgrade', { skip }, async () => {
  const old = await (await simClusterOf03()).start({ config })
  const today = SimCluster.off({ config, simulation: old.simulation })
  const client = today.client()
  const controller = async (): Promise<number> => {
    await today.pass(3_000)
    return (await today.settle(client.refresh([]))).controllerId
  }
  const upgrade = async (id: number): Promise<void> => {
    await old.stop(id)
    await today.boot(id)
  }
  const addDeny = async (id: number): Promise<number> =>
    (await today.settle((await today.connect(id)).send(createAcls, 3, { creations: [DENY] }))).results[0]!.errorCode
  const create = (length: number) => today.settle(createTopic(client, { name: 'n'.repeat(length), partitions: 1 }))

  const first = await controller()
  const [second, third] = old.ids.filter((id) => id !== first) as [number, number]
  await upgrade(second)
  assert.deepEqual([await controller(), await addDeny(second)], [first, ErrorCode.UNSUPPORTED_VERSION])

  await upgrade(first)
  while ((await controller()) === third) {
    await old.stop(third)
    await today.pass(3_000)
    await old.boot(third)
  }
  assert.equal(await addDeny(third), ErrorCode.UNSUPPORTED_VERSION)
  await create(238)
  await assert.rejects(create(239), new RegExp(`more than 238 characters .* node ${third} runs`))

  await upgrade(third)
  await controller()
  const place = { topic: 'n'.repeat(249), partition: 100 }
  await today.create(place.topic, { partitions: 101 })
  await today.settle(writeBatch(client, place, ['kept']))
  // The level has not risen, so a downgrade must still work.
  for (const id of today.ids) {
    await today.stop(id)
    await old.boot(id)
  }
  await today.pass(25_000)
  assert.equal((await today.settle(dumpLog(client, place))).records[0]?.value, 'kept')
  assert.deepEqual(
    old.ids.flatMap((id) => old.host(id).fatals),
    [],
  )
})
