// Cases of the Iceberg writer that random seeds reach rarely or never. `npm run verify iceberg-simulation` runs this file.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addAcls, removeAcls } from '#clients/client/admin/acls.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { describeIceberg, dropIcebergTable } from '#clients/client/admin/iceberg.ts'
import { alterQuotas } from '#clients/client/admin/quotas.ts'
import { deleteTopic } from '#clients/client/admin/topics.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import type { Env } from '#foundation/env/env.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { RestCatalogClient } from '#side-processes/iceberg/catalog/rest/rest-client.ts'
import { answerOf, FAKE_CATALOG_URL, FakeRestCatalog } from '#side-processes/iceberg/testing/fake-rest-catalog.ts'
import { MemoryConverter } from '#side-processes/iceberg/testing/memory-converter.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import { SIM_S3_CONFIGS, SimS3 } from '#foundation/objects/testing/sim-s3.ts'
import { fetch } from '#foundation/protocol/messages/fetch.ts'
import { type AclBinding, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { IcebergCluster } from '#node/server/testing/iceberg-writers.ts'
import { rewriteResponses, writeBatch } from '#node/server/testing/linked.ts'
import './takeover-cases.suite.ts'
import './warning-cases.suite.ts'

const A = { topic: 'a', partition: 0 }
const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}

/** Writes each value as a batch of its own, and returns the values. */
async function fill({ client, settle }: IcebergCluster, place: typeof A, count: number, bytes = 0): Promise<string[]> {
  const values = Array.from({ length: count }, (_, i) => String(i))
  for (const value of values) await settle(writeBatch(client, place, [value.padEnd(bytes)]))
  return values
}

const problemOf = async (lake: IcebergCluster, topic: string) => (await lake.stateOf(topic)).report.problem

async function tablesPerWriter({ client, settle }: IcebergCluster): Promise<number[]> {
  const { tables, writers } = await settle(describeIceberg(client))
  return writers.map((id) => tables.filter(({ writerId }) => writerId === id).length).toSorted((a, b) => a - b)
}

function catalogOf({ clock }: Pick<Env, 'clock'>, outgoingHttp: FakeRestCatalog) {
  const url = FAKE_CATALOG_URL
  return { url, client: new RestCatalogClient({ env: { clock, outgoingHttp }, url, properties: {} }) }
}

/** A converter that takes this long for each chunk. */
function slowConverter({ timers }: Env, delayMs: number): MemoryConverter {
  const converter = new MemoryConverter()
  const convert = converter.convert.bind(converter)
  converter.convert = (request) => sleepFor(timers, delayMs).then(() => convert(request))
  return converter
}

test('writers share the tables, and take over at once from one that stops', async () => {
  const lake = await IcebergCluster.start()
  for (const name of 'abcde') await lake.create(name)
  const first = lake.startWriter()
  await lake.nodes.pass(3_000)
  lake.startWriter()
  await lake.nodes.pass(10_000)
  assert.deepEqual(await tablesPerWriter(lake), [2, 3])
  await first.stop()
  await lake.nodes.pass(2_500)
  assert.deepEqual(await tablesPerWriter(lake), [5])
})

test('a writer keeps, without flapping, the tables that another writer cannot take', async () => {
  const lake = await IcebergCluster.start()
  const names = ['a', 'b', 'c', 'd']
  for (const name of names) await lake.create(name)
  lake.startWriter()
  await lake.nodes.pass(3_000)
  // The tables belong to the built-in catalog, so the cluster refuses them to this writer.
  const other = lake.startWriter((env) => ({ externalCatalog: catalogOf(env, new FakeRestCatalog()) }))
  await lake.nodes.pass(25_000)
  const generations = async () =>
    (await lake.settle(describeIceberg(lake.client))).tables.map(({ generation }) => generation)
  const before = await generations()
  await lake.nodes.pass(40_000)
  assert.deepEqual(
    [await tablesPerWriter(lake), await generations(), other.writer.progress.commits],
    [[0, 4], before, 0],
  )
})

test('a writer without Read on a topic says so, writes the others, and continues once it has the ACL', async () => {
  const lake = await IcebergCluster.start({ config: AUTHORIZER })
  const { client, settle, nodes } = lake
  for (const name of 'ab') await lake.create(name)
  const anyone = {
    resourceType: AclResource.topic,
    resourceName: 'a',
    patternType: PatternType.literal,
    principal: 'User:*',
    host: '*',
  }
  const acls: AclBinding[] = [{ ...anyone, operation: AclOperation.write, permission: Permission.allow }]
  await settle(addAcls(client, acls))
  const { writer } = lake.startWriter()
  for (const topic of 'ab') await fill(lake, { topic, partition: 0 }, 1)
  await nodes.pass(3_000)
  assert.match(writer.progress.tables.find(({ topic }) => topic === 'a')!.problem!, /acl add .* --allow read --topic a/)
  assert.deepEqual(await lake.valuesOf('b'), ['0'])
  await settle(removeAcls(client, acls))
  await nodes.pass(35_000)
  assert.deepEqual(await lake.valuesOf('a'), ['0'])

  await settle(addAcls(client, acls))
  await nodes.pass(3_000)
  assert.equal((await problemOf(lake, 'a'))?.kind, 'not-authorized')
  await settle(removeAcls(client, acls))
  await nodes.pass(10_000)
  assert.equal(await problemOf(lake, 'a'), null)
})

test('a writer without Alter on the cluster exits', async () => {
  const lake = await IcebergCluster.start({ config: AUTHORIZER })
  await lake.create('a')
  const onCluster = {
    resourceType: AclResource.cluster,
    resourceName: 'kafka-cluster',
    patternType: PatternType.literal,
  }
  const acl = {
    ...onCluster,
    principal: 'User:*',
    host: '*',
    operation: AclOperation.describe,
    permission: Permission.allow,
  }
  await lake.settle(addAcls(lake.client, [acl]))
  await assert.rejects(lake.settle(lake.startWriter().ended), /Alter ACL on the cluster.*no ACL allows it/)
})

test('a re-created topic gets a new table', async () => {
  const lake = await IcebergCluster.start()
  await lake.create('a')
  lake.startWriter()
  await fill(lake, A, 3)
  await lake.nodes.pass(3_000)
  const old = await lake.tableOf('a')
  await lake.settle(deleteTopic(lake.client, 'a'))
  await lake.create('a')
  await lake.settle(writeBatch(lake.client, A, ['new']))
  await lake.nodes.pass(6_000)
  assert.deepEqual(await lake.valuesOf('a'), ['new'])
  assert.equal((await lake.rowsOf((await lake.settle(old.reload()))!)).length, 3)
})

test('tables that wait for a registry that hangs do not delay another', async () => {
  const lake = await IcebergCluster.start()
  for (const topic of 'bcdefghi') {
    await lake.create(topic, { configs: { 'chronik.iceberg.mode': 'schema' } })
    await fill(lake, { topic, partition: 0 }, 1)
  }
  await lake.create('a')
  lake.startWriter(({ timers }) => {
    const hang = () => sleepFor(timers, 20_000).then(() => Promise.reject(new Error('timed out')))
    return { registry: { byId: hang, versions: hang } }
  })
  await lake.nodes.pass(90_000)
  const values = await fill(lake, A, 2)
  await lake.nodes.pass(1_500)
  assert.deepEqual([await lake.valuesOf('a'), await lake.valuesOf('b')], [values, []])
  assert.equal((await problemOf(lake, 'b'))?.kind, 'registry')
})

test('a partition without a leader is reported, and the others are still committed', async () => {
  const lake = await IcebergCluster.start({ nodes: 3 })
  await lake.create('a', { assignments: [[1], [2]] })
  lake.startWriter()
  await lake.nodes.pass(3_000)
  lake.nodes.kill(2)
  await lake.nodes.pass(20_000)
  const values = await fill(lake, A, 2)
  await lake.nodes.pass(70_000)
  assert.deepEqual(
    [await lake.valuesOf('a'), (await problemOf(lake, 'a'))?.message],
    [values, 'partition 1 cannot be fetched'],
  )
})

test('a backlog is committed in steps that reach every partition, while the lease is kept and no fetch session is left', async () => {
  const lake = await IcebergCluster.start()
  const partitions = 12
  await lake.create('a', { partitions })
  for (let partition = 0; partition < partitions; partition++) await fill(lake, { topic: 'a', partition }, 20, 500)
  const { cluster, stop, writer } = lake.startWriter((env) => ({
    converter: slowConverter(env, 4_000),
    limits: { chunkBytes: 12_000, leaseMs: 2_000 },
  }))
  const sessionIds = new Set<number>()
  rewriteResponses(cluster, fetch, (response) => (sessionIds.add(response.sessionId), response))
  await lake.nodes.pass(18_000)
  const { offsets } = await lake.stateOf('a')
  assert.ok(
    [...offsets.values()].every((offset) => offset > 0 && offset < 20),
    JSON.stringify([...offsets]),
  )
  assert.deepEqual([await tablesPerWriter(lake), [...sessionIds]], [[1], [0]])
  const { records } = writer.progress
  await stop()
  assert.ok(writer.progress.records > records, 'a stop commits the conversion that is under way')
  lake.startWriter()
  await lake.nodes.pass(2_000)
  assert.equal((await lake.valuesOf('a')).length, partitions * 20)
})

test('a writer whose fetches are throttled for longer than a stall still catches up', async () => {
  const lake = await IcebergCluster.start()
  await lake.create('a')
  const values = await fill(lake, A, 40, 1_000)
  await lake.settle(alterQuotas(lake.client, { user: null }, { consumer_byte_rate: 500 }))
  lake.startWriter(() => ({ limits: { stallMs: 500 } }))
  await lake.nodes.pass(240_000)
  assert.deepEqual(await lake.valuesOf('a'), values)
})

test('a new table is filled from tiered storage, even if that is slow, and says if it hangs', async () => {
  const lake = await IcebergCluster.start({
    config: { ...SIM_S3_CONFIGS, 'log.segment.bytes': '4096', 'log.retention.check.interval.ms': '500' },
    bounds: { storage: { directBytesMin: 1 } },
  })
  const { client, settle, nodes } = lake
  const s3 = new SimS3(nodes.simulation)
  await nodes.create('a', { configs: { 'remote.storage.enable': 'true', 'local.retention.ms': '1' } })
  const values = await fill(lake, A, 30, 430)
  await nodes.pass(120_000)
  assert.ok((await settle(findOffsets(client, [{ ...A, at: 'local' }])))[0]!.offset > 0)
  s3.faults.isDown = true
  await settle(alterConfig(client, { type: 'topic', name: 'a' }, { 'chronik.iceberg.mode': 'raw' }))
  lake.startWriter(() => ({ limits: { standstillMs: 10_000 } }))
  await nodes.pass(40_000)
  assert.match((await problemOf(lake, 'a'))!.remedy, /chronik tier check/)
  Object.assign(s3.faults, { isDown: false, slowMs: 8_000 })
  await nodes.pass(240_000)
  assert.deepEqual(await lake.valuesOf('a'), values)
})

test('a table in an external catalog survives a lost response and a drop, and stops for a new topic or if it vanishes', async () => {
  const lake = await IcebergCluster.start()
  const { client, settle, nodes } = lake
  const catalog = new FakeRestCatalog()
  const start = () => lake.startWriter((env) => ({ externalCatalog: catalogOf(env, catalog) }))
  const progress = async () => {
    const rows = await lake.rowsOf(await lake.tableOf('a', catalogOf(client.env, catalog)))
    return [rows.map(({ offset }) => offset), (await lake.stateOf('a')).offsets.get(0)]
  }
  await lake.create('a')
  const first = start()
  await nodes.pass(2_000)
  await first.stop()
  const second = start()
  await nodes.pass(2_000)
  catalog.nextResponse = answerOf(504, {})
  await fill(lake, A, 2)
  await nodes.pass(3_000)
  assert.deepEqual(await progress(), [[0, 1], 2])

  // The controller forgets the generation, which the table still has.
  await settle(dropIcebergTable(client, await lake.stateOf('a')))
  await nodes.pass(8_000)
  await fill(lake, A, 1)
  await nodes.pass(3_000)
  assert.deepEqual(await progress(), [[0, 1, 2], 3])

  await second.stop()
  const { metadata } = catalog
  catalog.apply({ action: 'set-properties', updates: { 'chronik.generation': String(2 ** 40) } })
  start()
  await nodes.pass(8_000)
  assert.equal((await problemOf(lake, 'a'))?.kind, 'invalid')
  catalog.metadata = undefined
  await nodes.pass(30_000)
  assert.equal((await problemOf(lake, 'a'))?.kind, 'table-missing')
  catalog.metadata = metadata
  await settle(deleteTopic(client, 'a'))
  await lake.create('a')
  await fill(lake, A, 5)
  await nodes.pass(8_000)
  assert.deepEqual([(await problemOf(lake, 'a'))?.kind, catalog.metadata], ['other-topic', metadata])
})

test('a merge that keeps failing is reported, while rows are still added', async () => {
  const lake = await IcebergCluster.start()
  await lake.create('a')
  const converter = new MemoryConverter()
  converter.merge = () => Promise.reject(new Error('the checksums differ'))
  lake.startWriter(() => ({ converter, maintenanceLimits: { smallFilesMax: 2, retryMs: 1_000 } }))
  for (let i = 0; i < 6; i++) {
    await fill(lake, A, 1)
    await lake.nodes.pass(1_500)
  }
  const { kind, message } = (await problemOf(lake, 'a'))!
  assert.deepEqual(
    [kind, message, (await lake.valuesOf('a')).length],
    ['maintenance', 'maintenance fails: the checksums differ', 6],
  )
})

for (const suffix of ['.metadata.json', '.list.avro']) {
  test(`nothing is committed on top of a deleted ${suffix}, and an idle table reports it too`, async () => {
    const lake = await IcebergCluster.start()
    for (const topic of 'ab') await lake.create(topic)
    lake.startWriter(() => ({ limits: { maintenanceMs: 10_000, retryMsMax: 1_000 } }))
    for (const topic of 'ab') await fill(lake, { topic, partition: 0 }, 1)
    await lake.nodes.pass(3_000)
    const { objects } = lake.store
    const lost = [...objects].filter(([name]) => name.endsWith(suffix))
    for (const [name] of lost) objects.delete(name)
    await fill(lake, A, 1)
    await lake.nodes.pass(2_000)
    const { offsets, report } = await lake.stateOf('a')
    assert.deepEqual([offsets.get(0), report.problem?.kind], [1, 'warehouse'])
    await lake.nodes.pass(10_000)
    assert.match((await problemOf(lake, 'b'))!.remedy, /restore the file/)
    for (const [name, object] of lost) objects.set(name, object)
    await lake.nodes.pass(3_000)
    assert.deepEqual(
      [await lake.valuesOf('a'), await problemOf(lake, 'a'), await problemOf(lake, 'b')],
      [['0', '0'], null, null],
    )
  })
}

test('a failure of the warehouse or the registry shows at once', async () => {
  const lake = await IcebergCluster.start()
  await lake.create('a', { configs: { 'chronik.iceberg.mode': 'schema' } })
  await fill(lake, A, 1)
  const list = lake.store.list.bind(lake.store)
  lake.store.list = () => Promise.reject(new ObjectStoreError('unavailable', 'there is no directory'))
  const deny = () => Promise.reject(new Error('denied'))
  lake.startWriter(() => ({ registry: { byId: deny, versions: deny } }))
  await lake.nodes.pass(1_000)
  assert.equal((await problemOf(lake, 'a'))?.kind, 'warehouse')
  lake.store.list = list
  await lake.nodes.pass(4_000)
  assert.equal((await problemOf(lake, 'a'))?.kind, 'registry')
})

test('a writer with a mistyped catalog says why it fails, and leaves the table to a corrected one', async () => {
  const lake = await IcebergCluster.start()
  await lake.create('a')
  const values = await fill(lake, A, 1)
  const wrong = new FakeRestCatalog()
  wrong.send = () => Promise.resolve(answerOf(400, {}))
  const { stop } = lake.startWriter((env) => ({ externalCatalog: catalogOf(env, wrong) }))
  await lake.nodes.pass(1_000)
  assert.match((await problemOf(lake, 'a'))!.message, /catalog\.test.*HTTP 400/)
  await stop()
  lake.startWriter()
  await lake.nodes.pass(2_000)
  assert.deepEqual([await lake.valuesOf('a'), await problemOf(lake, 'a')], [values, null])
})
