// ACLs for user groups that version 0.4.0 stored and ignored: through a migration, a backup and a link. The directory of level 22 is
// that of level 21 after an upgrade, with one more Allow.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { batchOf, produce } from '#kafka/broker/testing/requests.ts'
import { addAcls, findAcls } from '#clients/client/admin/acls.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { EXPECTED_TOKEN_CONFIGS, IdentityProvider } from '#foundation/env/node/testing/identity-provider.ts'
import { syncAcls } from '#side-processes/link/metadata/acls.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { apiVersions } from '#foundation/protocol/messages/api-versions.ts'
import { type AclBinding, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { rewriteResponses } from '#node/server/testing/linked.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SIM_SASL_PORT, SimCluster, type SimClusterOptions } from '#node/server/testing/sim-cluster.ts'
import { SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { openLevelFixture } from './open.ts'

const NODE = {
  config: {
    ...SMALL_INTERNAL_TOPICS,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  },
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

const NEW_ALLOW: AclBinding = {
  resourceType: AclResource.topic,
  resourceName: 'pay',
  patternType: PatternType.literal,
  principal: 'Group:new',
  host: '*',
  operation: AclOperation.write,
  permission: Permission.allow,
}
const INHERITED = ['Group:denied *', 'Group:old inactive-*']
const WITH_NEW = [...INHERITED, 'Group:new *'].toSorted()

let clients = 0
const newHost = (cluster: SimCluster) => cluster.simulation.host(`client-${++clients}`).boot()
const clientOf = (cluster: SimCluster): Cluster => cluster.client(newHost(cluster))
const opened = (level: 21 | 22, options: SimClusterOptions = {}) =>
  openLevelFixture(`level-${level}-user-group-acls`, { ...NODE, ...options, seed: level, startMs: 120_000 })
const started = (options: SimClusterOptions) => SimCluster.start({ ...NODE, nodes: 1, ...options })

async function aclsOf(cluster: SimCluster): Promise<string[]> {
  const acls = await cluster.settle(findAcls(clientOf(cluster), MATCH_ALL_ACL_FILTER))
  return acls.map(({ principal, host }) => `${principal} ${host}`).toSorted()
}

test('an earlier Allow stays without effect, and re-authentication replaces the groups', async () => {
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
  await cluster.settle(addAcls(clientOf(cluster), [NEW_ALLOW]))
  assert.deepEqual(await aclsOf(cluster), WITH_NEW)
  for (const groups of [['old'], ['new'], ['new', 'denied'], ['new'], []]) {
    assert.equal(await mayWrite(client, ...groups), groups.join() === 'new', groups.join())
  }
})

test('a restore grants a group only what the backed-up cluster granted', async () => {
  for (const level of [21, 22] as const) {
    const source = await BackedUpCluster.of(await opened(level))
    await source.cluster.settle(source.backup().once(), 60_000)
    const backup = await copyBackupStore(source)
    const target = await started({ seed: 2 })
    const run = await newRestoreRun(target, backup)
    const { settings } = await target.settle(run.run(await target.settle(run.plan())), 60_000)
    assert.match(settings!.leftOut.join(), /Group:denied matches nobody/)
    assert.deepEqual(await aclsOf(target), level === 22 ? WITH_NEW : INHERITED)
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
  const config = { ...WITH_OAUTH.config, 'chronik.oauth.principal.prefix': 'other:' }
  const prefixed = await started({ ...WITH_OAUTH, config, simulation, hostPrefix: 'prefixed' })
  assert.match(await sync(prefixed), /can't be enforced here: every group begins with Group:other:/)
  const destination = await started({ simulation, hostPrefix: 'new' })
  assert.deepEqual([await sync(destination), await aclsOf(destination)], ['', INHERITED])
  await source.settle(addAcls(from, [NEW_ALLOW]))
  assert.deepEqual([await sync(destination), await aclsOf(destination)], ['', WITH_NEW])
  rewriteResponses(from, apiVersions, (response) => ({ ...response, finalizedFeatures: [] }))
  assert.match(await sync(destination), /members of the source's user groups are not known/)
  assert.deepEqual(await aclsOf(destination), INHERITED)
})
