// Upgrades simulated clusters of 0.5.0 and 0.6.0, and checks which clients have access at every step (decision 0190).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Release, RELEASE_0_5, RELEASE_0_6 } from '../../harness/released/releases.ts'
import { ACL_REACH, type AclReach } from '#foundation/base/features/acl-reach.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { openCopyWarnings } from '#clients/client/admin/open-copies.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { EXPECTED_TOKEN_CONFIGS, IdentityProvider } from '#foundation/env/node/testing/identity-provider.ts'
import { syncAcls } from '#side-processes/link/metadata/acls.ts'
import { aclReachProblem } from '#side-processes/link/metadata/source-acls.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ACL_OPERATION_ALL, type AclBinding, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { replaceDisks } from '#node/server/testing/lost-disks.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SIM_SASL_PORT, SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { simClusterOf } from './released-sim-cluster.ts'

const OPTIONS = {
  nodes: 1,
  asksForLogin: true,
  bounds: { storage: { journalFileBytes: 1 << 20 } },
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
const BEFORE_STRICT = { min: 1, max: FeatureLevel.SAFE_DEFAULTS - 1 }
const provider = new IdentityProvider()

let hostCount = 0
const newHost = ({ simulation }: SimCluster) => simulation.host(`client-${++hostCount}`).boot()
const clientOf = (cluster: SimCluster) => cluster.client(newHost(cluster))
const setReach = (cluster: SimCluster, reach: string | null, node = '') =>
  cluster.settle(alterConfig(clientOf(cluster), { type: 'broker', name: node }, { [ACL_REACH]: reach }))
const finalize = async (cluster: SimCluster, id = 1) =>
  assert.ok((await cluster.settle(cluster.node(id).admin.upgrade({ dryRun: false }))).ok)

/** Starts a cluster of 0.5.0. The other two have the same hosts, and are off. */
async function start(nodes = 1) {
  const today = SimCluster.off({ ...OPTIONS, nodes })
  const { simulation } = today
  const off = async (release: Release) => (await simClusterOf(release)).off({ ...OPTIONS, nodes, simulation })
  const [v05, v06] = [await off(RELEASE_0_5), await off(RELEASE_0_6)]
  simulation.host('id').answerHttp(443, () => ({ status: 200, headers: {}, body: provider.published }))
  await v05.boot(...v05.ids)
  const client = clientOf(today)
  const topics = { pay: {}, 'dlq.pay': { 'errors.deadletterqueue.group.enable': 'true' } }
  for (const [name, configs] of Object.entries(topics))
    await today.settle(createTopic(client, { name, partitions: 1, configs }))
  await today.settle(addAcls(client, [aclOf('User:*', Permission.allow, '*'), DENY]))
  return { v05, v06, today }
}

async function replace(from: SimCluster, to: SimCluster, ids = from.ids): Promise<void> {
  for (const id of ids) {
    from.kill(id)
    await to.boot(id)
    await to.pass(1_500)
  }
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

/** Checks every node, whichever version it runs. */
async function assertReach(cluster: SimCluster, reach: AclReach): Promise<void> {
  for (const id of cluster.ids) {
    const guest = await login(cluster, 'carl', { groups: ['guests'] }, id)
    const service = await login(cluster, 'shop', {}, id)
    const may = async (client: RawClient, topic: string) =>
      (await describe(cluster, client, topic)).errorCode === ErrorCode.NONE
    const access = [await may(guest, 'pay'), await may(guest, 'dlq.pay'), await may(service, 'pay')]
    assert.deepEqual(access, [false, reach === 'direct', reach !== 'strict'], `node ${id}`)
    if (cluster.up.includes(id)) assert.equal(cluster.node(id).admin.view().acls?.reach ?? 'strict', reach)
  }
}

for (const reach of ['direct', 'copies', 'strict'] as const) {
  test(`the reach ${reach} outlasts a rolling upgrade, and only an operator's finalization extends its Deny`, async () => {
    const { v05, v06, today } = await start(3)
    if (reach !== 'direct') await replace(v05, v06)
    if (reach === 'strict') await finalize(v06)
    for (const id of today.ids) {
      await assertReach(today, reach)
      today.configs.set(id, { 'chronik.upgrade.delay.ms': '0' })
      await replace(reach === 'direct' ? v05 : v06, today, [id])
    }
    const level = () => today.node(1).admin.view().level!.inForce
    await today.until('the level is raised', () => level() >= BEFORE_STRICT.max)
    await today.pass(3_000)
    assert.equal(level() >= FeatureLevel.SAFE_DEFAULTS, reach === 'strict')
    await assertReach(today, reach)
    await finalize(today)
    await replace(today, today)
    await assertReach(today, 'strict')
  })
}

test('a node that is alone knows whether 0.6.0 ran last, and what 0.6.0 finalizes after a rollback is strict', async () => {
  const { v05, v06, today } = await start()
  await replace(v05, v06)
  await replace(v06, v05)
  await replace(v05, today)
  await assertReach(today, 'direct')
  await replace(today, v06)
  await replace(v06, today)
  await assertReach(today, 'copies')
  await replace(today, v06)
  await finalize(v06)
  await replace(v06, today)
  await assertReach(today, 'strict')
})

test('the evidence of 0.6.0 outlasts starts of both versions that find no majority', async () => {
  const { v05, v06, today } = await start(3)
  await replace(v05, v06)
  for (const id of today.ids) v06.kill(id)
  for (const id of today.ids) {
    for (const version of [v06, today]) {
      void version.begin(id)
      await version.pass(version === v06 ? 120_000 : 1_000)
      version.kill(id)
    }
  }
  await today.boot(...today.ids)
  await assertReach(today, 'copies')
})

test('an idle cluster that went back to 0.5.0 stays direct', async () => {
  const { v05, v06, today } = await start(3)
  await replace(v05, v06)
  await replace(v06, v05)
  for (const id of today.ids) v05.kill(id)
  await today.boot(...today.ids)
  await assertReach(today, 'direct')
})

test('a node that alone tried 0.6.0 is direct again once it has written under 0.5.0', async () => {
  const { v05, v06, today } = await start(3)
  await replace(v05, v06, [1])
  await replace(v06, v05, [1])
  await today.settle(createTopic(clientOf(today), { name: 'written' }))
  await replace(v05, today, [1])
  await assertReach(today, 'direct')
})

test('a controller without the evidence of 0.6.0 learns it from a follower', async () => {
  const { v05, v06, today } = await start(3)
  await replace(v05, v06, [3])
  v06.kill(3)
  for (const id of [1, 2]) v05.kill(id)
  for (const id of today.ids) today.levels.set(id, BEFORE_STRICT)
  await today.boot(1, 2)
  await today.boot(3)
  await finalize(today)
  await assertReach(today, 'copies')
})

test('a node with a replaced disk covers copies from its first request, under a controller of 0.6.0', async () => {
  const { v05, v06, today } = await start(3)
  await replace(v05, v06)
  v06.kill(3)
  await replaceDisks(today, 3)
  await today.boot(3)
  assert.equal(today.node(3).admin.view().acls?.reach, 'copies')
  await assertReach(today, 'copies')
})

test('the automatic upgrade waits for the last node of 0.6.0 while a group has a Deny', async () => {
  const { v05, v06, today } = await start(3)
  for (const id of today.ids) {
    v05.kill(id)
    today.configs.set(id, { 'chronik.upgrade.delay.ms': '0' })
  }
  await today.boot(1, 2)
  await v06.boot(3)
  await today.pass(5_000)
  const view = () => today.node(1).admin.view()
  assert.deepEqual([view().controller.leader === 3, view().level!.inForce], [false, 22])
  await replace(v06, today, [3])
  await today.until('the level is raised', () => view().level!.inForce === BEFORE_STRICT.max)
  await assertReach(today, 'copies')
  await setReach(today, 'copies')
  await today.until('it is finalized', () => view().level!.inForce >= FeatureLevel.SAFE_DEFAULTS)
})

test('a reach that was set outlasts the upgrade, and setting it needs Alter on the cluster', async () => {
  const { v05, today } = await start()
  today.levels.set(1, BEFORE_STRICT)
  await replace(v05, today)
  await assert.rejects(setReach(today, 'strict'), /chronik cluster upgrade/)
  await finalize(today)
  await setReach(today, 'direct')
  today.levels.clear()
  await replace(today, today)
  await finalize(today)
  assert.match(today.node(1).admin.view().acls!.warning, /chronik\.acl\.reach=strict/)
  assert.match((await today.settle(openCopyWarnings(clientOf(today), [DENY]))).join(), /^dlq\.pay .* stay readable/)
  await assert.rejects(setReach(today, 'strict', '1'), /whole cluster/)
  const onCluster = { resourceType: AclResource.cluster, operation: AclOperation.alterConfigs }
  await today.settle(
    addAcls(clientOf(today), [{ ...aclOf('User:tool', Permission.allow, CLUSTER_RESOURCE_NAME), ...onCluster }]),
  )
  const tool = await login(today, 'tool')
  const replaceConfigs = async (configs: { name: string; value: string }[]) => {
    const request = { resources: [{ resourceType: 4, resourceName: '', configs }], validateOnly: false }
    return (await today.settle(tool.send(APIS.AlterConfigs, 2, request))).responses[0]!.errorCode
  }
  for (const reach of ['copies', 'direct', 'strict'] as const) {
    await setReach(today, reach)
    assert.equal(await replaceConfigs([{ name: ACL_REACH, value: 'direct' }]), ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    assert.equal(await replaceConfigs([]), ErrorCode.NONE)
    await assertReach(today, reach)
  }
  assert.match((await describe(today, tool, 'dlq.pay')).errorMessage!, /"Group:\(hidden\) deny all topic pay"/)
})

test('a reach that an earlier upgrade has only kept ends with the next one', async () => {
  const { v05, today } = await start()
  today.levels.set(1, BEFORE_STRICT)
  await replace(v05, today)
  await finalize(today)
  today.levels.clear()
  await replace(today, today)
  await assertReach(today, 'direct')
  await finalize(today)
  await assertReach(today, 'strict')
})

test("a node's own configuration can only make the cluster strict", async () => {
  const { v05, today } = await start()
  v05.kill(1)
  today.configs.set(1, { [ACL_REACH]: 'direct' })
  assert.match(await today.refusal(1), /can only make it strict/)
  today.configs.set(1, { [ACL_REACH]: 'strict' })
  await replace(today, today)
  await assertReach(today, 'copies')
  await finalize(today)
  await assert.rejects(setReach(today, 'direct'), /remove it from every node/)
  today.configs.clear()
  await replace(today, today)
  await assertReach(today, 'strict')
})

test("a restore and a link report a narrower reach, and don't apply it", async () => {
  const { v05, today } = await start()
  await replace(v05, today)
  const source = await BackedUpCluster.of(today)
  await today.settle(source.backup().once(), 60_000)
  const backup = await copyBackupStore(source)
  for (const isChosen of [false, true]) {
    const target = await SimCluster.start({ ...OPTIONS, seed: 2 })
    if (isChosen) await setReach(target, 'direct')
    const run = await newRestoreRun(target, backup)
    const { leftOut } = await target.settle(run.run(await target.settle(run.plan())), 60_000)
    assert.equal(target.node(1).admin.view().acls?.reach, isChosen ? 'direct' : undefined)
    assert.equal(leftOut.join().includes(`${ACL_REACH}=direct`), !isChosen)
  }
  const destination = await SimCluster.start({ ...OPTIONS, simulation: today.simulation, hostPrefix: 'new' })
  const clusters = { source: clientOf(today), destination: clientOf(destination) }
  const scope = { ...clusters, sourceClusterId: 's', includesTopic: () => true, includesGroup: () => true }
  const { problems } = await today.settle(syncAcls(scope, { promoted: [], dryRun: false }))
  assert.match(problems.map(({ message }) => message).join(), /direct in the source and strict in this cluster/)
})

test('a link from 0.6.0 below level 24 does not advise the direct reach', async () => {
  const { v05, v06, today } = await start()
  await replace(v05, v06)
  const destination = await SimCluster.start({ ...OPTIONS, simulation: today.simulation, hostPrefix: 'new' })
  const problem = await today.settle(aclReachProblem({ source: clientOf(today), destination: clientOf(destination) }))
  assert.match(problem!.message, /chronik\.acl\.reach=copies/)
})
