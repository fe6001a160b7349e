// ACLs for subnets that version 0.3.0 stored and ignored: through a migration, a backup and a link. The directory of level 17 is that
// of level 16 after an upgrade, with one more Allow.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { batchOf, produce } from '#kafka/broker/testing/requests.ts'
import { addAcls, findAcls, removeAcls } from '#clients/client/admin/acls.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { syncAcls } from '#side-processes/link/metadata/acls.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { apiVersions } from '#foundation/protocol/messages/api-versions.ts'
import { type AclBinding, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { rewriteResponses } from '#node/server/testing/linked.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { openLevelFixture } from './open.ts'

const NODE = {
  config: {
    ...SMALL_INTERNAL_TOPICS,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  },
}
/** The simulated network reports a host's name as its address, so `writable` connects from a host named `10.9.9.9`. */
const SUBNET = '10.0.0.0/8'

const acl = (topic: string, host: string, operation: number, permission: number = Permission.allow): AclBinding => ({
  resourceType: AclResource.topic,
  resourceName: topic,
  patternType: PatternType.literal,
  principal: 'User:*',
  host,
  operation,
  permission,
})
const ALLOW = acl('allow', SUBNET, AclOperation.write)
const DENY = acl('deny', SUBNET, AclOperation.write, Permission.deny)
const IPV6_DENY = { ...DENY, host: 'fd00::/8' }
const MALFORMED = acl('allow', '10.0.0.0/33', AclOperation.write)

let clients = 0
const clientOf = (cluster: SimCluster): Cluster => cluster.client(cluster.simulation.host(`admin-${++clients}`).boot())

const opened = (level: 16 | 17) =>
  openLevelFixture(`level-${level}-subnet-acls`, { ...NODE, seed: level, startMs: 120_000 })

/** The topics among `topics` to which a client is authorized to write. */
async function writable(cluster: SimCluster, ...topics: readonly string[]): Promise<string[]> {
  const host = cluster.simulation.host('10.9.9.9')
  const client = await cluster.settle(RawClient.connect(host.boot().network, 9092, { host: cluster.host(1).name }))
  const found: string[] = []
  for (const topic of topics) {
    const { errorCode } = await cluster.settle(produce(client, topic, batchOf(['x'])))
    if (errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED) found.push(topic)
  }
  host.kill()
  return found
}

async function subnetsOf(cluster: SimCluster): Promise<string[]> {
  const acls = await cluster.settle(findAcls(clientOf(cluster), MATCH_ALL_ACL_FILTER))
  return acls.flatMap(({ resourceName, host }) => (host === '*' ? [] : [`${resourceName} ${host}`])).toSorted()
}

const INACTIVE_ALLOWS = ['allow inactive-10.0.0.0/33', 'allow inactive-10.0.0.0/8']
const DENIES = ['deny 10.0.0.0/8', 'deny fd00:0:0:0:0:0:0:/8']

test('a stored Deny is enforced, and a stored Allow only when it is added again', async () => {
  const cluster = await opened(16)
  assert.deepEqual(await writable(cluster, 'allow', 'deny'), [])
  assert.deepEqual(await subnetsOf(cluster), [...INACTIVE_ALLOWS, ...DENIES])
  await assert.rejects(cluster.settle(addAcls(clientOf(cluster), [MALFORMED])), /is not a subnet/)
  await cluster.settle(addAcls(clientOf(cluster), [ALLOW]))
  await cluster.settle(removeAcls(clientOf(cluster), [DENY, IPV6_DENY, { ...ALLOW, host: `inactive-${SUBNET}` }]))
  assert.deepEqual(await subnetsOf(cluster), [`allow ${SUBNET}`, INACTIVE_ALLOWS[0]])
  assert.deepEqual(await writable(cluster, 'allow', 'deny'), ['allow', 'deny'])
})

test('a directory of level 17 keeps its active and inactive ACLs', async () => {
  const cluster = await opened(17)
  for (const round of ['as it is', 'after a clean stop']) {
    assert.deepEqual(await writable(cluster, 'allow', 'deny', 'later'), ['later'], round)
    await cluster.stop(1)
    await cluster.boot(1)
  }
})

test('a restore grants a subnet only what the backed-up cluster granted', async () => {
  for (const level of [16, 17] as const) {
    const source = await BackedUpCluster.of(await opened(level))
    await source.cluster.settle(source.backup().once(), 60_000)
    const backup = await copyBackupStore(source)
    // Another seed gives the target a cluster id of its own.
    const target = await SimCluster.start({ ...NODE, nodes: 1, seed: 2 })
    const run = await newRestoreRun(target, backup)
    await target.settle(run.run(await target.settle(run.plan())), 60_000)
    const later = level === 17 ? [`later ${SUBNET}`] : []
    assert.deepEqual(await subnetsOf(target), [...INACTIVE_ALLOWS, ...DENIES, ...later])
    assert.deepEqual(await writable(target, 'allow', 'deny'), [])
  }
})

test('a link grants a subnet only what both clusters enforce', async () => {
  const source = await opened(16)
  const { simulation } = source
  const destination = await SimCluster.start({ ...NODE, nodes: 1, simulation, hostPrefix: 'destination' })
  const env = simulation.host('link').boot()
  const sides = { source: source.client(env), destination: destination.client(env) }
  const scope = { ...sides, sourceClusterId: 's', includesTopic: () => true, includesGroup: () => true }
  const sync = () => source.settle(syncAcls(scope, { promoted: [], dryRun: false }))
  assert.equal((await sync()).refusal, undefined)
  assert.deepEqual(await subnetsOf(destination), [...INACTIVE_ALLOWS, ...DENIES])
  assert.deepEqual(await writable(destination, 'allow', 'deny'), [])

  await source.settle(addAcls(sides.source, [ALLOW]))
  await sync()
  assert.deepEqual(await writable(destination, 'allow', 'deny'), ['allow'])

  let maxVersionLevel = 0
  rewriteResponses(sides.source, apiVersions, (response) => ({
    ...response,
    finalizedFeatures: [{ name: 'metadata.version', minVersionLevel: 1, maxVersionLevel }],
  }))
  for (const [version, expected] of [
    [30, []],
    [32, ['allow']],
  ] as const) {
    maxVersionLevel = version
    await sync()
    assert.deepEqual(await writable(destination, 'allow', 'deny'), expected, `Kafka's metadata.version ${version}`)
  }
})
