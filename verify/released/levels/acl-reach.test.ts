// Opens clusters that began with 0.5.0, and checks which clients have access at every step (decision 0190). The fixtures have the
// topics `pay` and `dlq.pay`, an Allow for everybody, and `DENY`.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ACL_REACH, type AclReach } from '#foundation/base/features/acl-reach.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { alterConfig, describeConfig } from '#clients/client/admin/configs.ts'
import { openCopyWarnings } from '#clients/client/admin/open-copies.ts'
import { EXPECTED_TOKEN_CONFIGS, IdentityProvider } from '#foundation/env/node/testing/identity-provider.ts'
import { syncAcls } from '#side-processes/link/metadata/acls.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ACL_OPERATION_ALL, type AclBinding, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SIM_SASL_PORT, SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { clusterWithFixture, openLevelFixture } from './open.ts'

const OPTIONS = {
  nodes: 3,
  asksForLogin: true,
  config: {
    ...SMALL_INTERNAL_TOPICS,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    ...EXPECTED_TOKEN_CONFIGS,
    'sasl.oauthbearer.jwks.endpoint.url': 'https://id/keys',
    'chronik.oauth.groups.claim': 'groups',
    'chronik.metadata.snapshot.records': '1',
  },
}
const aclOf = (principal: string, permission: number, resourceName: string): AclBinding => ({
  resourceType: AclResource.topic,
  patternType: PatternType.literal,
  host: '*',
  operation: ACL_OPERATION_ALL,
  principal,
  permission,
  resourceName,
})
const DENY = aclOf('Group:guests', Permission.deny, 'pay')
const provider = new IdentityProvider()

let hostCount = 0
const newHost = ({ simulation }: SimCluster) => simulation.host(`client-${++hostCount}`).boot()
const clientOf = (cluster: SimCluster) => cluster.client(newHost(cluster))
const setReach = (cluster: SimCluster, reach: string | null, node = '') =>
  cluster.settle(alterConfig(clientOf(cluster), { type: 'broker', name: node }, { [ACL_REACH]: reach }))
const finalize = async (cluster: SimCluster, id = 1) =>
  assert.ok((await cluster.settle(cluster.node(id).admin.upgrade({ dryRun: false }))).ok)

const levelOf = (cluster: SimCluster): number => cluster.node(1).admin.view().level!.inForce

/** A cluster that is off. */
async function unpacked(name: string): Promise<SimCluster> {
  const cluster = await clusterWithFixture(name, OPTIONS)
  cluster.simulation.host('id').answerHttp(443, () => ({ status: 200, headers: {}, body: provider.published }))
  return cluster
}

async function migrated(name: string): Promise<SimCluster> {
  const cluster = await unpacked(name)
  await cluster.boot(...cluster.ids)
  return cluster
}

async function restart(cluster: SimCluster): Promise<void> {
  for (const id of cluster.ids) cluster.kill(id)
  await cluster.boot(...cluster.ids)
}

async function login(cluster: SimCluster, user: string, claims: Record<string, unknown> = {}, id = 1) {
  const { clock, network } = newHost(cluster)
  const client = await cluster.settle(RawClient.connect(network, SIM_SASL_PORT, { host: cluster.host(id).name }))
  const token = provider.tokenFor(user, clock.nowMs() + 600_000, { claims })
  await cluster.settle(client.send(APIS.SaslHandshake, 1, { mechanism: 'OAUTHBEARER' }))
  const authBytes = Buffer.from(`n,,\x01auth=Bearer ${token}\x01\x01`)
  await cluster.settle(client.send(APIS.SaslAuthenticate, 1, { authBytes }), 30_000)
  return client
}

async function describe(cluster: SimCluster, client: RawClient, resourceName: string) {
  const resources = [{ resourceType: 2, resourceName, configurationKeys: ['retention.ms'] }]
  return (await cluster.settle(client.send(APIS.DescribeConfigs, 4, { resources }))).results[0]!
}

async function assertReach(cluster: SimCluster, reach: AclReach): Promise<void> {
  for (const id of cluster.ids) {
    const guest = await login(cluster, 'carl', { groups: ['guests'] }, id)
    const service = await login(cluster, 'shop', {}, id)
    const may = async (client: RawClient, topic: string) =>
      (await describe(cluster, client, topic)).errorCode === ErrorCode.NONE
    const access = [await may(guest, 'pay'), await may(guest, 'dlq.pay'), await may(service, 'pay')]
    assert.deepEqual(access, [false, reach === 'direct', reach !== 'strict'], `node ${id}`)
    assert.equal(cluster.node(id).admin.view().acls?.reach ?? 'strict', reach)
  }
}

for (const [name, history, reach] of [
  ['level-22-reach-of-0.5', 'ran only 0.5.0', 'copies'],
  ['level-22-reach-of-0.6', 'ran 0.6.0, and was not finalized', 'copies'],
  ['level-26-reach-of-0.6', 'was finalized by 0.6.0', 'strict'],
  ['level-36-reach-of-0.5', 'went from 0.5.0 to 0.8.0', 'direct'],
] as const) {
  test(`a cluster that ${history} has the reach ${reach}, and only an operator extends its Deny`, async () => {
    const cluster = await unpacked(name)
    for (const id of cluster.ids) cluster.configs.set(id, { 'chronik.upgrade.delay.ms': '0' })
    await cluster.boot(...cluster.ids)
    await assertReach(cluster, reach)
    await restart(cluster)
    await cluster.pass(5_000)
    assert.equal(levelOf(cluster) >= FeatureLevel.SAFE_DEFAULTS, reach === 'strict')
    await assertReach(cluster, reach)
    await finalize(cluster)
    await restart(cluster)
    await assertReach(cluster, 'strict')
  })
}

// The first has the reach in its metadata. The second came from 0.6.0 below level 24.
for (const [name, reach] of [
  ['level-28-acl-reach', 'direct'],
  ['level-22-covered-copies', 'copies'],
] as const) {
  test(`the single node of ${name} opens with the reach ${reach}`, async () => {
    const authorizer = OPTIONS.config['authorizer.class.name']
    const config = { 'authorizer.class.name': authorizer, 'allow.everyone.if.no.acl.found': 'true' }
    const cluster = await openLevelFixture(name, { config })
    assert.equal(cluster.node(1).admin.view().acls?.reach, reach)
    const client = cluster.client()
    const describeTopic = (topic: string) => cluster.settle(describeConfig(client, { type: 'topic', name: topic }))
    await assert.rejects(describeTopic('pay'), /TOPIC_AUTHORIZATION_FAILED/)
    if (reach === 'direct') await describeTopic('dlq.pay')
    else await assert.rejects(describeTopic('dlq.pay'), /covers the copies/)
  })
}

test('a reach that was set outlasts the upgrade, and setting it needs Alter on the cluster', async () => {
  const cluster = await migrated('level-22-reach-of-0.5')
  await setReach(cluster, 'direct')
  await finalize(cluster)
  assert.match(cluster.node(1).admin.view().acls!.warning, /chronik\.acl\.reach=strict/)
  assert.match((await cluster.settle(openCopyWarnings(clientOf(cluster), [DENY]))).join(), /^dlq\.pay .* stay readable/)
  await assert.rejects(setReach(cluster, 'strict', '1'), /whole cluster/)
  const onCluster = { resourceType: AclResource.cluster, operation: AclOperation.alterConfigs }
  await cluster.settle(
    addAcls(clientOf(cluster), [{ ...aclOf('User:tool', Permission.allow, CLUSTER_RESOURCE_NAME), ...onCluster }]),
  )
  const tool = await login(cluster, 'tool')
  const replaceConfigs = async (configs: { name: string; value: string }[]) => {
    const request = { resources: [{ resourceType: 4, resourceName: '', configs }], validateOnly: false }
    return (await cluster.settle(tool.send(APIS.AlterConfigs, 2, request))).responses[0]!.errorCode
  }
  for (const reach of ['copies', 'direct', 'strict'] as const) {
    await setReach(cluster, reach)
    assert.equal(await replaceConfigs([{ name: ACL_REACH, value: 'direct' }]), ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    assert.equal(await replaceConfigs([]), ErrorCode.NONE)
    await assertReach(cluster, reach)
  }
  assert.match((await describe(cluster, tool, 'dlq.pay')).errorMessage!, /"Group:\(hidden\) deny all topic pay"/)
})

test("a node's own configuration can only make the cluster strict", async () => {
  const cluster = await unpacked('level-22-reach-of-0.5')
  cluster.configs.set(1, { [ACL_REACH]: 'direct' })
  assert.match(await cluster.refusal(1), /can only make it strict/)
  for (const id of cluster.ids) cluster.configs.set(id, { [ACL_REACH]: 'strict' })
  await restart(cluster)
  await assertReach(cluster, 'strict')
  await assert.rejects(setReach(cluster, 'direct'), /remove it from every node/)
  cluster.configs.clear()
  await restart(cluster)
  await assertReach(cluster, 'strict')
})

test("a restore and a link report a narrower reach, and don't apply it", async () => {
  const cluster = await migrated('level-36-reach-of-0.5')
  const source = await BackedUpCluster.of(cluster)
  await cluster.settle(source.backup().once(), 60_000)
  const backup = await copyBackupStore(source)
  for (const isChosen of [false, true]) {
    const target = await SimCluster.start({ ...OPTIONS, nodes: 1, seed: 3 })
    if (isChosen) await setReach(target, 'direct')
    const run = await newRestoreRun(target, backup)
    const { leftOut } = await target.settle(run.run(await target.settle(run.plan())), 60_000)
    assert.equal(target.node(1).admin.view().acls?.reach, isChosen ? 'direct' : undefined)
    assert.equal(leftOut.join().includes(`${ACL_REACH}=direct`), !isChosen)
  }
  const destination = await SimCluster.start({
    ...OPTIONS,
    nodes: 1,
    simulation: cluster.simulation,
    hostPrefix: 'new',
  })
  const clusters = { source: clientOf(cluster), destination: clientOf(destination) }
  const scope = { ...clusters, sourceClusterId: 's', includesTopic: () => true, includesGroup: () => true }
  const { problems } = await cluster.settle(syncAcls(scope, { promoted: [], dryRun: false }))
  assert.match(problems.map(({ message }) => message).join(), /direct in the source and strict in this cluster/)
})
