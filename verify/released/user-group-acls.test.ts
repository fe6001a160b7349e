// ACLs for user groups that version 0.4.0 stored and ignored: through an upgrade, a backup and a link, in simulated clusters.
// `CHRONIK_WRITE_FIXTURE=1` writes the fixtures if they are missing.

import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { releasedSources } from '../../harness/released/checkout.ts'
import { RELEASE_0_4 } from '../../harness/released/releases.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { batchOf, produce } from '#kafka/broker/testing/requests.ts'
import { addAcls, findAcls, toAclCreation } from '#clients/client/admin/acls.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { EXPECTED_TOKEN_CONFIGS, IdentityProvider } from '#foundation/env/node/testing/identity-provider.ts'
import { syncAcls } from '#side-processes/link/metadata/acls.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { apiVersions } from '#foundation/protocol/messages/api-versions.ts'
import { createAcls } from '#foundation/protocol/messages/create-acls.ts'
import { type AclBinding, ACL_OPERATION_ALL, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { rewriteResponses } from '#node/server/testing/linked.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SIM_SASL_PORT, SimCluster, type SimClusterOptions } from '#node/server/testing/sim-cluster.ts'
import { SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { packSimHostDisk, unpackSimHostDisk } from './host-files.ts'

const NODE = {
  nodes: 1,
  config: {
    ...SMALL_INTERNAL_TOPICS,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  },
  bounds: { storage: { journalFileBytes: 1 << 20 } },
}
const WITH_OAUTH: SimClusterOptions = {
  config: {
    ...NODE.config,
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    ...EXPECTED_TOKEN_CONFIGS,
    'sasl.oauthbearer.jwks.endpoint.url': 'https://id/keys',
    'chronik.oauth.groups.claim': 'groups',
  },
  asksForLogin: true,
}
/** An upper bound on the simulated time that writing a fixture takes. */
const WRITING_MS = 60_000

const acl = (group: string, operation: number, permission: number): AclBinding => ({
  resourceType: AclResource.topic,
  resourceName: 'pay',
  patternType: PatternType.literal,
  principal: `Group:${group}`,
  host: '*',
  operation,
  permission,
})
const OLD_ALLOW = acl('old', AclOperation.write, Permission.allow)
const NEW_ALLOW = acl('new', AclOperation.write, Permission.allow)
const DENY = acl('denied', ACL_OPERATION_ALL, Permission.deny)
const INHERITED = ['Group:denied *', 'Group:old inactive-*']
const WITH_NEW = [...INHERITED, 'Group:new *'].toSorted()

let clients = 0
const newHost = (cluster: SimCluster) => cluster.simulation.host(`client-${++clients}`).boot()
const clientOf = (cluster: SimCluster): Cluster => cluster.client(newHost(cluster))
const fixtureOf = (level: number): string =>
  path.join(import.meta.dirname, 'level-fixtures', `level-${level}-user-group-acls`)

async function writeFixtures(): Promise<void> {
  const url = pathToFileURL(path.join(releasedSources(RELEASE_0_4), 'server/testing/sim-cluster.ts'))
  const old = await ((await import(url.href)) as { SimCluster: typeof SimCluster }).SimCluster.start(NODE)
  await old.create('pay')
  await old.settle(addAcls(SimCluster.off({ ...NODE, simulation: old.simulation }).client(), [OLD_ALLOW, DENY]))
  old.kill(1)
  writeFileSync(fixtureOf(21), packSimHostDisk(old.host(1)))
  const upgraded = await opened(21)
  await upgradeAndAllow(upgraded)
  upgraded.kill(1)
  writeFileSync(fixtureOf(22), packSimHostDisk(upgraded.host(1)))
}

async function opened(level: 21 | 22, options: SimClusterOptions = {}): Promise<SimCluster> {
  if (!existsSync(fixtureOf(level)) && process.env['CHRONIK_WRITE_FIXTURE'] !== undefined) await writeFixtures()
  const cluster = SimCluster.off({ ...NODE, ...options, seed: level })
  await cluster.pass((level - 20) * WRITING_MS)
  unpackSimHostDisk(cluster.host(1), readFileSync(fixtureOf(level)))
  // A fixture holds no empty folders.
  cluster.host(1).files.makeDirectory('/data/logs')
  await cluster.boot(1)
  return cluster
}

async function upgradeAndAllow(cluster: SimCluster): Promise<void> {
  assert.ok((await cluster.settle(cluster.node(1).admin.upgrade({ dryRun: false }))).ok)
  await cluster.settle(addAcls(clientOf(cluster), [NEW_ALLOW]))
}

async function startedAt(level: 21 | 22, options: SimClusterOptions = {}): Promise<SimCluster> {
  const cluster = SimCluster.off({ ...NODE, ...options })
  cluster.levels.set(1, { min: FeatureLevel.FIRST, max: level })
  await cluster.boot(1)
  return cluster
}

async function aclsOf(cluster: SimCluster): Promise<string[]> {
  const acls = await cluster.settle(findAcls(clientOf(cluster), MATCH_ALL_ACL_FILTER))
  return acls.map(({ principal, host }) => `${principal} ${host}`).toSorted()
}

test('groups need level 22, an earlier Allow stays without effect, and re-authentication replaces the groups', async () => {
  const cluster = await opened(21, WITH_OAUTH)
  const provider = new IdentityProvider()
  cluster.simulation.host('id').answerHttp(443, () => ({ status: 200, headers: {}, body: provider.published }))
  const { clock, network } = newHost(cluster)
  const connect = () => cluster.settle(RawClient.connect(network, SIM_SASL_PORT, { host: cluster.host(1).name }))
  const mayWrite = async (client: RawClient, ...groups: string[]): Promise<boolean> => {
    const token = provider.tokenFor('alice', clock.nowMs() + 60_000, { claims: { groups } })
    await cluster.settle(client.send(APIS.SaslHandshake, 1, { mechanism: 'OAUTHBEARER' }))
    await cluster.settle(
      client.send(APIS.SaslAuthenticate, 1, { authBytes: Buffer.from(`n,,\x01auth=Bearer ${token}\x01\x01`) }),
      30_000,
    )
    return (await cluster.settle(produce(client, 'pay', batchOf(['x'])))).errorCode === ErrorCode.NONE
  }
  const client = await connect()
  assert.equal(await mayWrite(client), false)
  await assert.rejects(mayWrite(await connect(), 'old'), /closed/)
  for (const one of [NEW_ALLOW, DENY])
    await assert.rejects(cluster.settle(addAcls(clientOf(cluster), [one])), /need chronik\.version 22/)
  await upgradeAndAllow(cluster)
  assert.deepEqual(await aclsOf(cluster), WITH_NEW)
  for (const groups of [['old'], ['new'], ['new', 'denied'], ['new'], []]) {
    assert.equal(await mayWrite(client, ...groups), groups.join() === 'new', groups.join())
  }
})

test('a restore grants a group only what the backed-up cluster granted, and needs level 22', async () => {
  for (const level of [21, 22] as const) {
    const source = await BackedUpCluster.of(await opened(level))
    await source.cluster.settle(source.backup().once(), 60_000)
    const backup = await copyBackupStore(source)
    const restoreAt = async (targetLevel: 21 | 22) => {
      const target = await startedAt(targetLevel, { seed: 2 })
      const run = await newRestoreRun(target, backup)
      const { settings } = await target.settle(run.run(await target.settle(run.plan())), 60_000)
      assert.match(settings!.leftOut.join(), /Group:denied matches nobody/)
      return aclsOf(target)
    }
    await assert.rejects(restoreAt(21), /ACLs for user groups need feature level 22/)
    assert.deepEqual(await restoreAt(22), level === 22 ? WITH_NEW : INHERITED)
  }
})

test('a link grants a group only what both clusters enforce', async () => {
  const source = await opened(21)
  const { simulation } = source
  const from = clientOf(source)
  const sync = async (to: SimCluster) => {
    const scope = {
      source: from,
      destination: clientOf(to),
      sourceClusterId: 's',
      includesTopic: () => true,
      includesGroup: () => true,
    }
    return (await source.settle(syncAcls(scope, { promoted: [], dryRun: false }))).refusal ?? ''
  }
  assert.match(await sync(await startedAt(21, { simulation, hostPrefix: 'old' })), /deny .* need chronik\.version 22/)
  const config = { ...WITH_OAUTH.config, 'chronik.oauth.principal.prefix': 'other:' }
  const prefixed = await startedAt(22, { ...WITH_OAUTH, config, simulation, hostPrefix: 'prefixed' })
  assert.match(await sync(prefixed), /can't be enforced here: every group begins with Group:other:/)
  const destination = await startedAt(22, { simulation, hostPrefix: 'new' })
  assert.deepEqual([await sync(destination), await aclsOf(destination)], ['', INHERITED])
  await upgradeAndAllow(source)
  assert.match(await sync(destination), /strict in the source and direct in this cluster/)
  assert.deepEqual(await aclsOf(destination), WITH_NEW)
  rewriteResponses(from, apiVersions, (response) => ({ ...response, finalizedFeatures: [] }))
  assert.match(await sync(destination), /members of the source's user groups are not known/)
  assert.deepEqual(await aclsOf(destination), INHERITED)
})

test("the Allow that an earlier version's link or restore sends is stored as inactive", async () => {
  const cluster = await startedAt(22)
  for (const [clientId, acls] of Object.entries({ 'chronik-cli': [OLD_ALLOW, DENY], 'adminclient-1': [NEW_ALLOW] })) {
    const creations = acls.map((one) => ({ ...toAclCreation(one), knowsUserGroups: false }))
    await cluster.settle((await cluster.connect(1, clientId)).send(createAcls, 3, { creations }))
  }
  assert.deepEqual(await aclsOf(cluster), WITH_NEW)
})
