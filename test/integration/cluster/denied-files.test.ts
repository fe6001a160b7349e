// A node whose user may not write to one partition's files, as after a restore by root.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runClusterCommand } from '#commands/cli/testing/sim-cluster-command.ts'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { fetch } from '#foundation/protocol/messages/fetch.ts'
import { decodeRecordValues, fetchRequest } from '#kafka/broker/testing/requests.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const DEGRADED = /^degraded +node 1, permissions: this user may not write to \S+\/logs\/mine-0\S+; .* chown -R$/m

async function restartedWithDenied(path: RegExp) {
  const cluster = await SimCluster.start({ nodes: 1 })
  for (const topic of ['mine', 'other']) await cluster.create(topic)
  await cluster.writeEach('mine', ['a'])
  await cluster.stop(1)
  const chown = cluster.host(1).faults.add({ operation: 'open', path, code: 'EACCES' })
  const boot = async () => {
    await cluster.boot(1)
    await cluster.pass(3_000)
  }
  await boot()
  const operator = { cluster, env: cluster.simulation.host('user').boot(), may: () => true }
  const status = async () => (await runClusterCommand(operator, 'status')).out
  const read = async (topic: string) => {
    const { responses } = await cluster.settle((await cluster.connect(1)).send(fetch, 12, fetchRequest(topic, 0)))
    const { errorCode, records } = responses[0]!.partitions[0]!
    return errorCode === ErrorCode.NONE ? decodeRecordValues(records) : errorCode
  }
  return { cluster, chown, boot, status, read }
}

test('the status names a denied folder that nobody has used yet', async () => {
  assert.match(await (await restartedWithDenied(/mine-0\.\d+$/)).status(), DEGRADED)
})

test('a denied segment is named, is no damage, and is served again after chown', async () => {
  const { cluster, chown, status, read } = await restartedWithDenied(/mine-0.*\.log$/)
  assert.equal(await read('mine'), ErrorCode.KAFKA_STORAGE_ERROR)
  await cluster.writeEach('other', ['x'])
  await cluster.pass(60_000)
  assert.match(await status(), DEGRADED)
  assert.doesNotMatch(await status(), /damage/)
  assert.deepEqual(await read('other'), ['0:x'])
  chown()
  await cluster.pass(3_000)
  assert.doesNotMatch(await status(), /degraded/)
  assert.deepEqual(await read('mine'), ['0:a'])
})

test('a stop keeps the records of a denied partition in the journal', async () => {
  const { cluster, chown, boot, read } = await restartedWithDenied(/mine-0.*\.log$/)
  await cluster.writeEach('mine', ['b'])
  await cluster.stop(1)
  assert.deepEqual(cluster.host(1).fatals, [])
  chown()
  await boot()
  await cluster.stop(1)
  await boot()
  assert.deepEqual(await read('mine'), ['0:a', '1:b'])
})

test('a running node that can not write a segment exits with the remedy', async () => {
  const { cluster } = await restartedWithDenied(/mine-0.*\.log$/)
  await cluster.writeEach('mine', ['b'])
  await cluster.pass(30_000)
  assert.match(cluster.host(1).fatals.join(), /^a segment file could not be written: .* chown -R/)
})

test("a denied segment of a compacted topic stops neither the node nor the measurement of a group's lag", async () => {
  const cluster = await SimCluster.start({ nodes: 1, config: { 'offsets.topic.num.partitions': '1' } })
  const chronik = new SimulatedCliRunner(cluster)
  await cluster.create('mine', { configs: { 'cleanup.policy': 'compact', 'segment.ms': '1000' } })
  for (const topic of ['mine', 'mine', 'other']) {
    await chronik.out(`produce ${topic} --key k`, { input: 'x\n' })
    await cluster.pass(2_000)
  }
  await cluster.stop(1)
  await cluster.boot(1)
  // This loads the producer state, without which the partition's lag is unknown.
  await chronik.out('produce mine --key other', { input: 'x\n' })
  cluster.host(1).faults.add({ operation: 'read', path: /mine-0.*\/0{20}\.log$/, code: 'EACCES' })
  await chronik.out('group reset-offsets g --topic mine --topic other --to-earliest --execute')
  await cluster.pass(300_000)
  assert.deepEqual(cluster.host(1).fatals, [])
  assert.partialDeepStrictEqual(JSON.parse(await chronik.out('group describe g --json')).progress, [
    { topic: 'mine', status: 'stopped' },
    { topic: 'other', status: 'stopped' },
  ])
})
