// The commands that write, read and administer transactions, against a simulated node.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { addAcls } from '#clients/client/admin/acls.ts'
import { type AclBinding, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SimulatedCliRunner } from '../testing/sim-commands.ts'

let cluster: SimCluster
let chronik: SimulatedCliRunner
const logged: string[] = []

before(async () => {
  const config = { 'transaction.state.log.num.partitions': '1', 'offsets.topic.num.partitions': '1' }
  cluster = await SimCluster.start({ nodes: 1, config, log: (line) => logged.push(line) })
  chronik = new SimulatedCliRunner(cluster)
})

const read = (topic: string): Promise<string> => chronik.out(`consume ${topic} --until-end`)

test('a committed input can be read at once, and markers count neither as lag nor as records', async () => {
  for (const input of ['a\nb\n', 'c\n', 'd\n']) await chronik.out('produce whole --transaction', { input })
  assert.equal(await read('whole'), 'a\nb\nc\nd\n')
  assert.equal(await chronik.out('consume whole --from -3 --until-end'), 'b\nc\nd\n')
  const progress = async (): Promise<unknown> => JSON.parse(await chronik.out('group describe readers --json')).progress
  const place = { topic: 'whole', partition: 0, end: 7 }
  await chronik.out('consume whole --group readers --max 1')
  assert.partialDeepStrictEqual(await progress(), [{ ...place, committed: 1, lag: 3 }])
  await chronik.out('consume whole --group readers --until-end')
  assert.partialDeepStrictEqual(await progress(), [{ ...place, committed: 7, lag: 0 }])
})

test('an invalid line, a refused record, Ctrl-C and a slow input each commit nothing', async () => {
  await cluster.create('none', { configs: { 'max.message.bytes': '1000' } })
  const line = '{"value":"x"}\n'
  const cases = [
    ['--json', { input: `${line}{"valeu":1}\n` }, /line 2/],
    ['--quiet', { input: `small\n${'x'.repeat(2000)}\n`, open: true }, /MESSAGE_TOO_LARGE/],
    ['--transaction-timeout 2', { input: line, open: true }, /longer than the transaction timeout/],
    ['--quiet', { input: line, open: true }, /stopped before the commit/],
  ] as const
  for (const [i, [option, setting, reason]] of cases.entries()) {
    const running = chronik.start(`produce none --transaction ${option}`, setting)
    await cluster.pass(1000)
    if (i === cases.length - 1) running.stop()
    const { code, said } = await running.result()
    assert.equal(code, 1)
    assert.match(said, reason)
    assert.match(said, /\nnothing was committed$/)
  }
  await chronik.out('produce none', { input: 'plain\n' })
  assert.equal(await read('none'), 'plain\n')
  assert.match(await chronik.out('consume none --until-end --uncommitted'), /small\n[^]*plain\n/)
})

test('the transaction of a killed producer is shown with what it holds back, and can be aborted', async () => {
  await chronik.out('produce held', { input: 'before\n' })
  const killed = chronik.start('produce held --transactional-id loader', { input: 'x\n', open: true })
  await cluster.pass(1000)
  killed.kill()
  assert.equal(await chronik.out('consume held --until-end'), 'before\n')
  await chronik.out('produce held', { input: 'after\n' })
  const stopped = await chronik.run('consume held --until-end --quiet --timeout 3')
  assert.deepEqual([stopped.code, stopped.out], [1, 'before\n'])
  assert.match(stopped.said, /open transaction in held-0 at offset 1.*\ntimed out/)
  await chronik.out('consume held --group waiting --until-end')
  await chronik.out('group reset-offsets passed --topic held --to-offset 2 --execute')
  assert.doesNotMatch(await chronik.out('group describe passed'), /open transaction/)
  const note = /\nan open transaction holds back .* in held-0 at offset 1 \("chronik transaction list/
  for (const line of ['topic describe held', 'group describe waiting']) {
    assert.match(await chronik.out(line), note)
    assert.deepEqual(JSON.parse(await chronik.out(`${line} --json`)).heldBack, [
      { topic: 'held', partition: 0, lastStableOffset: 1 },
    ])
  }
  assert.match(await chronik.out('transaction list'), /\nloader +Ongoing .* held-0 at 1\n$/)
  assert.equal(await chronik.out('transaction list --topic whole'), '')
  assert.deepEqual(JSON.parse(await chronik.out('transaction describe loader --json')).partitions, [
    { topic: 'held', partition: 0, firstOffset: 1, highWatermark: 3, holdsBack: true },
  ])
  assert.match((await chronik.run('transaction abort loader')).said, /nothing was aborted/)
  const patient = chronik.start('consume held --until-end')
  await cluster.pass(1000)
  await chronik.out('transaction abort loader --yes')
  const waited = await patient.result()
  assert.deepEqual([waited.code, waited.out], [0, 'before\nafter\n'])
  assert.equal(await chronik.out('consume held --from -2 --until-end'), 'before\nafter\n')
  for (const [count, out] of ['', 'after\n', 'x\nafter\n', 'before\nx\nafter\n'].entries())
    assert.equal(await chronik.out(`consume held --uncommitted --from -${count} --until-end`), out)
  assert.doesNotMatch(await chronik.out('topic describe held'), /open transaction/)
  assert.match((await chronik.run('transaction abort loader --yes')).said, /no open transaction/)
  assert.match((await chronik.run('transaction describe other')).said, /no transactional id other/)
})

test("the node's log names the producer that asked for too long a timeout", async () => {
  const line = 'produce whole --transactional-id flink-1 --transaction-timeout 3600'
  assert.match((await chronik.run(line, { input: 'x\n' })).said, /lower --transaction-timeout/)
  const refusal = logged.find((one) => one.includes('transaction.max.timeout.ms'))
  assert.match(refusal ?? '', /flink-1.*3600000/)
})

test('a principal without ACLs is not told that no transactions exist, and learns which ACL an abort needs', async () => {
  const config = {
    'transaction.state.log.num.partitions': '1',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  }
  const secured = await SimCluster.start({ nodes: 1, config })
  const shell = new SimulatedCliRunner(secured)
  for (const id of ['hidden', 'visible']) {
    shell.start(`produce ${id} --transactional-id ${id}`, { input: 'x\n', open: true })
  }
  await secured.pass(3000)
  const allow = (resource: number, name: string, user: string): AclBinding => ({
    resourceType: resource,
    resourceName: name,
    patternType: PatternType.literal,
    host: '*',
    principal: `User:${user}`,
    operation: AclOperation.describe,
    permission: Permission.allow,
  })
  await secured.settle(
    addAcls(secured.client(), [
      allow(AclResource.topic, 'hidden', 'ANONYMOUS'),
      allow(AclResource.transactionalId, 'hidden', 'other'),
      allow(AclResource.cluster, CLUSTER_RESOURCE_NAME, 'ANONYMOUS'),
    ]),
  )
  const { said } = await shell.run('transaction list --topic hidden')
  assert.match(said, /no open transactions among the ids that your principal may describe$/)
  const refused = await shell.run('transaction abort visible --yes')
  assert.match(refused.said, /needs the Alter ACL on the cluster/)
})
