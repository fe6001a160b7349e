import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addAcls, removeAcls } from '#clients/client/admin/acls.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SimulatedCliRunner } from '../testing/sim-commands.ts'

const LITERAL = 3
const ALLOW = 3

test('a dry run of reset-offsets fails where the ACLs refuse the real run', async () => {
  const config = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  }
  const cluster = await SimCluster.start({ nodes: 1, config })
  const [shell, client] = [new SimulatedCliRunner(cluster), cluster.client()]
  await cluster.create('orders')
  for (const group of ['billing', 'workers --share']) {
    const reset = `group reset-offsets ${group} --topic orders --to-earliest`
    for (const [resourceType, resourceName, error] of [
      [AclResource.group, '*', /GROUP_AUTHORIZATION_FAILED/],
      [AclResource.topic, 'orders', /TOPIC_AUTHORIZATION_FAILED/],
    ] as const) {
      const onlyDescribe = {
        resourceType,
        resourceName,
        patternType: LITERAL,
        principal: 'User:ANONYMOUS',
        host: '*',
        operation: AclOperation.describe,
        permission: ALLOW,
      }
      await cluster.settle(addAcls(client, [onlyDescribe]))
      const [dry, real] = [await shell.run(reset), await shell.run(`${reset} --execute`)]
      assert.deepEqual([dry.code, real.code], [1, 1], dry.said)
      for (const { said } of [dry, real]) assert.match(said, error)
      assert.match(dry.out, /orders/)
      await cluster.settle(removeAcls(client, [onlyDescribe]))
      await shell.out(reset)
      await shell.out(`${reset} --execute`)
    }
  }
})
