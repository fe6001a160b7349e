// Tests that the guards of the commands also hold for a user with few ACLs, and that a copy escapes no Deny.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addAcls } from '#clients/client/admin/acls.ts'
import { describeConfig } from '#clients/client/admin/configs.ts'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { ACL_OPERATIONS, ACL_RESOURCES, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { newClient } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

async function start() {
  const config = {
    'authorizer.class.name': STANDARD_AUTHORIZER,
    'allow.everyone.if.no.acl.found': 'true',
    'share.coordinator.state.topic.num.partitions': '1',
  }
  const cluster = await SimCluster.start({ nodes: 1, config })
  const client = newClient(cluster)
  /** A resource's first ACL closes it to everything else. Each rule is `PERMISSION OPERATION TYPE NAME`. */
  const restrict = (...rules: string[]) => {
    const acls = rules.map((rule) => {
      const [permission, operation, type, resourceName] = rule.split(' ') as ['allow' | 'deny', string, string, string]
      const what = { resourceType: ACL_RESOURCES[type]!, resourceName, patternType: PatternType.literal }
      const who = { principal: permission === 'allow' ? 'User:ANONYMOUS' : 'User:bob', host: '*' }
      return { ...what, ...who, operation: ACL_OPERATIONS[operation]!, permission: Permission[permission] }
    })
    return cluster.settle(addAcls(client, acls))
  }
  return { cluster, cli: new SimulatedCliRunner(cluster), restrict }
}

test('a trim needs consent for unfinished jobs without DescribeConfigs, and if their group is hidden', async () => {
  const { cluster, cli, restrict } = await start()
  await cluster.create('mails', { configs: { 'chronik.queue.enable': 'true' } })
  await cluster.create('events')
  for (const topic of ['mails', 'events']) await cli.out(`produce ${topic}`, { input: '1\n2\n3\n4\n' })
  await cli.out('consume mails --share fast --max 3')
  await cli.out('consume mails --share slow --max 1')
  await restrict('allow delete topic mails', 'allow delete topic events')
  await cli.out('topic trim events --before end --yes')
  await cli.out('topic trim mails --before 1 --yes')
  assert.match((await cli.run('topic trim mails --before 3 --yes')).said, /2 unfinished jobs of mails\./)
  await restrict('deny all group slow', 'allow create cluster kafka-cluster')
  assert.match((await cli.run('topic trim mails --before 3 --yes')).said, /2 unfinished jobs .* you may describe/)
  const asked = describeConfig(newClient(cluster), { type: 'topic', name: 'mails' }, 'retention.ms')
  await assert.rejects(cluster.settle(asked), /AUTHORIZATION_FAILED/)
  await cli.out('topic trim mails --before 3 --yes --allow-unfinished')
})

test('a redrive is refused if a hidden group reads the topic, and only then', async () => {
  const { cluster, cli, restrict } = await start()
  await cluster.create('jobs', { configs: { 'chronik.queue.enable': 'true' } })
  await cluster.create('dlq.jobs', { configs: { 'errors.deadletterqueue.group.enable': 'true' } })
  await cluster.create('other')
  await cli.out('group alter g -c errors.deadletterqueue.topic.name=dlq.jobs')
  for (const topic of ['jobs', 'other']) await cli.out(`produce ${topic}`, { input: 'a\n' })
  await cli.out('consume jobs --share g --max 1')
  await cli.out('consume other --group unrelated --from-beginning --until-end')
  const origin = Object.entries({ topic: 'jobs', partition: '0', offset: '0', group: 'g' })
  const headers = Object.fromEntries(origin.map(([name, value]) => [`__dlq.errors.${name}`, value]))
  await cli.out('produce dlq.jobs --json', { input: JSON.stringify({ value: 'a', headers }) })
  await restrict('allow describeConfigs group g', 'deny all group unrelated')
  assert.match((await cli.run('group redrive g')).said, /would send 1 record/)
  await cli.out('consume jobs --group billing --from-beginning --until-end')
  await restrict('deny all group billing')
  const { code, out } = await cli.run('group redrive g --execute')
  assert.equal(code, 1)
  assert.match(out, /a group that you may not describe would also process it again/)
  assert.match((await cli.run('group redrive g --execute --all-groups')).said, /sent 1 record/)
})

test("a copy is refused until its source's Deny covers it", async () => {
  const { cli, restrict } = await start()
  await cli.out('produce payroll', { input: 'secret\n' })
  const input = await cli.out('consume payroll --json --until-end')
  await restrict('allow all topic payroll', 'deny read topic payroll', 'deny write topic payroll')
  const { code, said } = await cli.run('produce payroll-v2 --json', { input })
  assert.equal(code, 1)
  assert.match(said, /the ACL ".*bob.*" would not cover the copy in payroll-v2/)
  await restrict('allow all topic payroll-v2', 'deny read topic payroll-v2')
  await cli.out('produce payroll-v2 --json', { input })
  await cli.out('produce public --json --skip-acl-check', { input })
})
