// Tests the warnings about requests that succeed, as in Kafka, although their result is probably not the intended one.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { deleteRecordsBefore } from '#clients/client/admin/topics.ts'
import { ShareConsumer } from '#clients/client/share/share-consumer.ts'
import { Permission, PatternType } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { commitGroupOffset } from '#node/server/testing/linked.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import {
  initTransactionalProducer,
  runScriptedTransaction,
  SMALL_INTERNAL_TOPICS,
} from '#node/server/testing/transaction-script.ts'

const A = { topic: 'a', partition: 0 }

async function start(warning: RegExp, config: Record<string, string> = {}) {
  const warnings: string[] = []
  const log = (line: string): void => void (warning.test(line) && warnings.push(line))
  const cluster = await SimCluster.start({ nodes: 1, config: { ...SMALL_INTERNAL_TOPICS, ...config }, log })
  await cluster.create('a')
  const client = cluster.client()
  const trim = (offset: number) => cluster.settle(deleteRecordsBefore(client, [{ ...A, offset }]))
  return { cluster, client, warnings, trim, shell: new SimulatedCliRunner(cluster) }
}

test('records of an open transaction are deleted', async () => {
  const { cluster, client, warnings, trim } = await start(/open transaction were deleted/)
  await cluster.writeEach('a', ['plain'])
  const producer = await cluster.settle(initTransactionalProducer(client, 'id'))
  await cluster.settle(runScriptedTransaction(producer, { topic: 'a', values: ['x', 'y'], end: 'open' }))
  await trim(1)
  assert.equal(warnings.length, 0)
  await trim(2)
  assert.equal(warnings.length, 1)
})

test('a share group skips deleted records', async () => {
  const { cluster, warnings, trim, shell } = await start(/share group skips/)
  const consume = () => shell.out('consume a --share g --until-end')
  await shell.out('group alter g --config share.auto.offset.reset=earliest')
  for (const offset of [1, 2]) {
    await cluster.writeEach('a', ['done'])
    assert.equal(await consume(), 'done\n')
    await trim(offset)
  }
  assert.equal(warnings.length, 0)
  await cluster.writeEach('a', ['x', 'y', 'z'])
  await trim(4)
  assert.equal(await consume(), 'z\n')
  assert.match(warnings.join(), /offsets\W+2/)
})

test('a record is too large for its dead letter', async () => {
  const { cluster, client, warnings, shell } = await start(/dead letters lack/)
  await shell.out('topic create dlq.a -c errors.deadletterqueue.group.enable=true -c max.message.bytes=2000')
  const configs = [
    'share.auto.offset.reset=earliest',
    'errors.deadletterqueue.topic.name=dlq.a',
    'errors.deadletterqueue.copy.record.enable=true',
  ]
  await shell.out(`group alter g --config ${configs.join(' --config ')}`)
  await cluster.writeEach('a', ['small', 'x'.repeat(3_000)])
  const consumer = new ShareConsumer(client, { groupId: 'g', topics: ['a'] })
  for (let polls = 0; polls < 10; polls++) {
    for (const record of await cluster.settle(consumer.poll(500)))
      await cluster.settle(consumer.acknowledge(record, 'reject'))
  }
  assert.match(warnings.join(), /firstOffset\W+1\W+count\W+1/)
})

test('an ACL matches nothing', async () => {
  const { cluster, client, warnings } = await start(/neither allows nor denies/, {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  })
  const acls = ['orders', 'orders-*'].map((resourceName) => ({
    resourceType: AclResource.topic,
    resourceName,
    patternType: PatternType.literal,
    principal: 'User:alice',
    host: '*',
    operation: AclOperation.read,
    permission: Permission.deny,
  }))
  await cluster.settle(addAcls(client, acls))
  assert.equal(warnings.length, 1)
  assert.match(warnings[0]!, /would match no topic/)
})

test('a committed offset is limited', async () => {
  const { cluster, client, warnings } = await start(/committed offset is limited/)
  await cluster.settle(commitGroupOffset(client, 'g', A, Number.MAX_SAFE_INTEGER - 1))
  assert.equal(warnings.length, 0)
  await cluster.settle(commitGroupOffset(client, 'g', A, Number.MAX_SAFE_INTEGER))
  assert.equal(warnings.length, 1)
})
