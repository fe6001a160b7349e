// A data directory keeps the reach of its ACLs for ever (decision 0190). At level 28, the reach is in the metadata. In
// a directory that came from 0.6.0 below level 24, and whose node has not served yet, it is only in `level-age.json`.
// `CHRONIK_WRITE_FIXTURE=1` writes the fixtures that are missing.

import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { test } from 'node:test'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { alterConfig, describeConfig } from '#clients/client/admin/configs.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { ACL_OPERATION_ALL, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclResource } from '#foundation/security/acls/acl-operations.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { openStore } from '#log/storage/open-store.ts'
import { packSimHostDisk, unpackSimHostDisk } from './host-files.ts'

const NODE = {
  nodes: 1,
  config: { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' },
  bounds: { storage: { journalFileBytes: 1 << 20 } },
}

async function startWithDeniedQueue(level: number): Promise<SimCluster> {
  const cluster = SimCluster.off(NODE)
  cluster.levels.set(1, { min: 1, max: level })
  await cluster.boot(1)
  const client = cluster.client(cluster.simulation.host('setup').boot())
  const topics = { pay: {}, 'dlq.pay': { 'errors.deadletterqueue.group.enable': 'true' } }
  for (const [name, configs] of Object.entries(topics)) await cluster.settle(createTopic(client, { name, configs }))
  const pattern = { resourceType: AclResource.topic, patternType: PatternType.literal, resourceName: 'pay' }
  const entry = { principal: 'User:*', host: '*', operation: ACL_OPERATION_ALL, permission: Permission.deny }
  await cluster.settle(addAcls(client, [{ ...pattern, ...entry }]))
  return cluster
}

async function withStoredReach(): Promise<SimCluster> {
  const cluster = await startWithDeniedQueue(28)
  await cluster.settle(alterConfig(cluster.client(), { type: 'broker', name: '' }, { 'chronik.acl.reach': 'direct' }))
  await cluster.stop(1)
  return cluster
}

async function withEvidenceOnly(): Promise<SimCluster> {
  const cluster = await startWithDeniedQueue(22)
  await cluster.stop(1)
  for (const max of [26, 28]) {
    cluster.kill(1)
    const options = { ...NODE.bounds.storage, directory: '/data', levels: { min: 1, max } }
    const store = await cluster.settle(openStore(cluster.host(1).boot(), options))
    await cluster.settle(store.levelAge.persistIfDue())
  }
  return cluster
}

for (const { name, write, level, reach } of [
  { name: 'level-28-acl-reach', write: withStoredReach, level: 28, reach: 'direct' },
  { name: 'level-22-covered-copies', write: withEvidenceOnly, level: 22, reach: 'copies' },
]) {
  test(`the directory ${name} opens with the reach ${reach}`, async () => {
    const fixture = path.join(import.meta.dirname, 'level-fixtures', name)
    if (!existsSync(fixture) && process.env['CHRONIK_WRITE_FIXTURE'] !== undefined) {
      writeFileSync(fixture, packSimHostDisk((await write()).host(1)))
    }
    const cluster = SimCluster.off({ ...NODE, seed: 2 })
    unpackSimHostDisk(cluster.host(1), readFileSync(fixture))
    await cluster.boot(1)
    const view = cluster.node(1).admin.view()
    assert.deepEqual([view.level?.inForce, view.acls?.reach], [level, reach])
    const client = cluster.client()
    const describe = (topic: string) => cluster.settle(describeConfig(client, { type: 'topic', name: topic }))
    await assert.rejects(describe('pay'), /TOPIC_AUTHORIZATION_FAILED/)
    if (reach === 'direct') await describe('dlq.pay')
    else await assert.rejects(describe('dlq.pay'), /covers the copies/)
  })
}
