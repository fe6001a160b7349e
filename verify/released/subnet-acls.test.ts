// ACLs for subnets that version 0.3.0 stored and ignored: through an upgrade, a backup, a link, and beside old nodes and old clients.
// `CHRONIK_WRITE_FIXTURE=1` writes the fixtures if they are missing.

import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { test } from 'node:test'
import { asOffset } from '#foundation/base/brand.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { batchOf, produce } from '#kafka/broker/testing/requests.ts'
import { addAcls, findAcls, removeAcls, toAclCreation } from '#clients/client/admin/acls.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { metadataImageForBackup } from '#kafka/controller/metadata/backup-image.ts'
import { activeFeatureLevelOf } from '#kafka/controller/metadata/metadata-image.ts'
import { applyMetadata, EMPTY_METADATA } from '#kafka/controller/metadata/metadata-state.ts'
import { syncAcls } from '#side-processes/link/metadata/acls.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { apiVersions } from '#foundation/protocol/messages/api-versions.ts'
import { createAcls } from '#foundation/protocol/messages/create-acls.ts'
import { type AclBinding, ACL_OPERATION_ALL, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { rewriteResponses } from '#node/server/testing/linked.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster, type SimClusterOptions } from '#node/server/testing/sim-cluster.ts'
import { SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { packSimHostDisk, unpackSimHostDisk } from './host-files.ts'
import { simClusterOf03 } from './released-sim-cluster.ts'

const NODE = {
  nodes: 1,
  config: {
    ...SMALL_INTERNAL_TOPICS,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  },
  bounds: { storage: { journalFileBytes: 1 << 20 } },
}
/** An upper bound on the simulated time that writing a fixture takes. */
const WRITING_MS = 60_000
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
/** What a backup and a restore need. */
const OTHERS = [
  acl('deny', '*', ACL_OPERATION_ALL),
  ...(['read', 'alterConfigs', 'delete'] as const).map((name) => acl('allow', '*', AclOperation[name])),
]

let clients = 0
const clientOf = (cluster: SimCluster): Cluster => cluster.client(cluster.simulation.host(`admin-${++clients}`).boot())

const fixtureOf = (level: number): string =>
  path.join(import.meta.dirname, 'level-fixtures', `level-${level}-subnet-acls`)

async function writeFixtures(): Promise<void> {
  const old = await (await simClusterOf03()).start(NODE)
  for (const topic of ['allow', 'deny']) await old.create(topic)
  const client = SimCluster.off({ ...NODE, simulation: old.simulation }).client()
  await old.settle(addAcls(client, [ALLOW, DENY, IPV6_DENY, MALFORMED, ...OTHERS]))
  old.kill(1)
  writeFileSync(fixtureOf(16), packSimHostDisk(old.host(1)))
  const upgraded = await opened(16)
  await upgrade(upgraded)
  await upgraded.settle(addAcls(clientOf(upgraded), [acl('later', SUBNET, ACL_OPERATION_ALL)]))
  upgraded.kill(1)
  writeFileSync(fixtureOf(17), packSimHostDisk(upgraded.host(1)))
}

async function opened(level: 16 | 17): Promise<SimCluster> {
  if (!existsSync(fixtureOf(level)) && process.env['CHRONIK_WRITE_FIXTURE'] !== undefined) await writeFixtures()
  const cluster = SimCluster.off({ ...NODE, seed: level })
  await cluster.pass((level - 15) * WRITING_MS)
  unpackSimHostDisk(cluster.host(1), readFileSync(fixtureOf(level)))
  // A fixture holds no empty folders.
  cluster.host(1).files.makeDirectory('/data/logs')
  await cluster.boot(1)
  return cluster
}

async function upgrade(cluster: SimCluster): Promise<void> {
  assert.ok((await cluster.settle(cluster.node(1).admin.upgrade({ dryRun: false }))).ok)
}

/** A new cluster. With `isOld`, it stays at level 16. */
async function started(isOld: boolean, options: SimClusterOptions = {}): Promise<SimCluster> {
  const cluster = SimCluster.off({ ...NODE, ...options })
  if (isOld) cluster.levels.set(1, { min: FeatureLevel.FIRST, max: FeatureLevel.ICEBERG })
  await cluster.boot(1)
  return cluster
}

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

test('a stored Deny is enforced at once, and a stored Allow only when it is added again after the upgrade', async () => {
  const cluster = await opened(16)
  assert.deepEqual(await writable(cluster, 'allow', 'deny'), [])
  for (const one of [ALLOW, DENY]) {
    await assert.rejects(cluster.settle(addAcls(clientOf(cluster), [one])), /needs chronik\.version 17/)
  }
  await upgrade(cluster)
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

test('a restore grants a subnet only what the backed-up cluster granted, and needs level 17 for a Deny', async () => {
  for (const level of [16, 17] as const) {
    const source = await BackedUpCluster.of(await opened(level))
    await source.cluster.settle(source.backup().once(), 60_000)
    const backup = await copyBackupStore(source)
    const restore = async (target: SimCluster) => {
      const run = await newRestoreRun(target, backup)
      return target.settle(run.run(await target.settle(run.plan())), 60_000)
    }
    const old = await started(true, { seed: 2 })
    await assert.rejects(restore(old), /ACLs for subnets need feature level 17/)
    assert.deepEqual(await subnetsOf(old), [])
    // Another seed gives the target a cluster id of its own.
    const target = await started(false, { seed: 2 })
    const { settings } = await restore(target)
    const later = level === 17 ? [`later ${SUBNET}`] : []
    assert.deepEqual(await subnetsOf(target), [...INACTIVE_ALLOWS, ...DENIES, ...later])
    assert.deepEqual(await writable(target, 'allow', 'deny'), [])
    assert.equal(settings!.leftOut.filter((text) => text.includes('restored as inactive')).length, level === 17 ? 0 : 2)
  }
})

test('only an ACL for a subnet that is enforced keeps an earlier version from reading a backup', () => {
  const levelWith = (stored: AclBinding): number => {
    const records = [
      { type: 'accessRule', isThere: true, ...stored },
      { type: 'level', level: FeatureLevel.SUBNET_ACLS },
    ] as const
    return activeFeatureLevelOf(metadataImageForBackup(applyMetadata(EMPTY_METADATA, records, asOffset(0))))
  }
  assert.deepEqual([ALLOW, { ...DENY, host: MALFORMED.host }, DENY].map(levelWith), [6, 6, 17])
})

test('a link grants a subnet only what both clusters enforce, and refuses a Deny below level 17', async () => {
  const source = await opened(16)
  const { simulation } = source
  const destination = await started(true, { simulation, hostPrefix: 'destination' })
  const env = simulation.host('link').boot()
  const sides = { source: source.client(env), destination: destination.client(env) }
  const scope = { ...sides, sourceClusterId: 's', includesTopic: () => true, includesGroup: () => true }
  const sync = () => source.settle(syncAcls(scope, { promoted: [], dryRun: false }))
  assert.match((await sync()).refusal!, /deny .* can't be enforced here: .* needs chronik\.version 17/)
  assert.deepEqual(await subnetsOf(destination), INACTIVE_ALLOWS)

  await destination.stop(1)
  destination.levels.clear()
  await destination.boot(1)
  await upgrade(destination)
  assert.equal((await sync()).refusal, undefined)
  assert.deepEqual(await subnetsOf(destination), [...INACTIVE_ALLOWS, ...DENIES])
  assert.deepEqual(await writable(destination, 'allow', 'deny'), [])

  await upgrade(source)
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

test("an earlier version's link or restore succeeds, but its Allow for a subnet is inactive", async () => {
  const add = async (cluster: SimCluster, clientId: string, acls: readonly AclBinding[]): Promise<number[]> => {
    const creations = acls.map((one) => ({ ...toAclCreation(one), knowsSubnets: false }))
    const { results } = await cluster.settle((await cluster.connect(1, clientId)).send(createAcls, 3, { creations }))
    return results.map(({ errorCode }) => errorCode)
  }
  const old = await started(true)
  assert.deepEqual(await add(old, 'chronik-cli', [DENY, ALLOW, MALFORMED]), [ErrorCode.UNSUPPORTED_VERSION, 0, 0])
  assert.deepEqual(await subnetsOf(old), INACTIVE_ALLOWS)

  const cluster = await started(false)
  assert.deepEqual(await add(cluster, 'chronik-cli', [DENY, ALLOW, MALFORMED]), [0, 0, 0])
  assert.deepEqual(await subnetsOf(cluster), [...INACTIVE_ALLOWS, DENIES[0]])
  assert.deepEqual(await add(cluster, 'adminclient-1', [ALLOW, MALFORMED]), [0, ErrorCode.INVALID_REQUEST])
  assert.deepEqual(await subnetsOf(cluster), [`allow ${SUBNET}`, ...INACTIVE_ALLOWS, DENIES[0]])
})
