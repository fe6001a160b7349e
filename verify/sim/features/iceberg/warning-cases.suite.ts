// What the Iceberg writer reports about a table that keeps running, and when it stops for the settings of the table's owner.
// `cases.suite.ts` runs this file.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { describeIceberg } from '#clients/client/admin/iceberg.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { RestCatalogClient } from '#side-processes/iceberg/catalog/rest/rest-client.ts'
import { SharedTable } from '#side-processes/iceberg/rewrite/shared-table.ts'
import { type RewriteCounts, type RewriteOptions, TableRewrite } from '#side-processes/iceberg/rewrite/table-rewrite.ts'
import { FAKE_CATALOG_URL, FakeRestCatalog } from '#side-processes/iceberg/testing/fake-rest-catalog.ts'
import { MemoryConverter } from '#side-processes/iceberg/testing/memory-converter.ts'
import { TestRegistry } from '#side-processes/iceberg/testing/test-records.ts'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import type { RecordSchema } from '#foundation/schemas/records/record-schema.ts'
import { IcebergCluster } from '#node/server/testing/iceberg-writers.ts'
import { writeBatch } from '#node/server/testing/linked.ts'

const A = { topic: 'a', partition: 0 }
const SHORT_HISTORY = { 'chronik.iceberg.snapshot.retention.ms': '1000' }

async function warningsOf(lake: IcebergCluster, topic = 'a'): Promise<string[]> {
  const { warnings } = (await lake.stateOf(topic)).report
  return warnings.map(({ isNote, kind, message }) => `${isNote ? 'note' : 'warning'} ${kind}: ${message}`)
}

async function commit({ client, settle, nodes }: IcebergCluster, value: string): Promise<void> {
  await settle(writeBatch(client, A, [value]))
  await nodes.pass(1_500)
}

test('the status names diverted, renamed and omitted fields', async () => {
  const lake = await IcebergCluster.start()
  await lake.create('a', { configs: { ...SHORT_HISTORY, 'chronik.iceberg.mode': 'schema' } })
  const registry = new TestRegistry()
  lake.startWriter(() => ({ registry }))
  for (const type of ['integer', 'number']) {
    const items = { type: 'array', items: { properties: { amount: { type } } } }
    registry.add('JSON', { properties: { items, _file: { type: 'string' } } })
    await commit(lake, '{"items":[{"amount":1,"extra":2}]}')
  }
  const expected = [
    /^note diverted-columns: .*: items\.amount_v1 \(long\) and items\.amount_v2 \(double\)$/,
    /^note renamed-columns: .*"_file" is in _file_1$/,
    /^note omitted-fields: .* "items\.extra"$/,
  ]
  const warnings = await warningsOf(lake)
  assert.equal(warnings.length, expected.length)
  for (const [i, pattern] of expected.entries()) assert.match(warnings[i]!, pattern)
})

async function rewrite(lake: IcebergCluster, options: Pick<RewriteOptions, 'change'> & Partial<RewriteOptions>) {
  const run = async (): Promise<void> => {
    const { clusterId, tables } = await describeIceberg(lake.client)
    const { signal } = new AbortController()
    const openWarehouse = () => store
    const shared = await SharedTable.open({ cluster: lake.client, state: tables[0]!, clusterId, openWarehouse, signal })
    await new TableRewrite(shared, { converter: new MemoryConverter(), onProgress: () => {}, ...options }).run()
  }
  const { store } = (await lake.tableOf('a')).context.warehouse
  await lake.settle(run())
  await lake.nodes.pass(5_000)
}

test('the status names missing defaults, and an unproven schema until it is registered and the table rewritten', async () => {
  const lake = await IcebergCluster.start()
  await lake.create('a', { configs: { ...SHORT_HISTORY, 'chronik.iceberg.mode': 'schema' } })
  const registry = new TestRegistry()
  const { byId } = registry
  registry.byId = async (id, subject) => ({ ...((await byId(id, subject)) as RecordSchema), warning: 'in doubt' })
  lake.startWriter(() => ({ registry }))
  const fields = [
    { name: 'n', type: 'int' },
    { name: 'tier', type: 'int', default: 1 },
  ]
  const valueOf = (id: number): string => Buffer.from(frameWithSchemaId(id, Buffer.alloc(id))).toString()
  for (const count of [1, 2]) {
    await commit(lake, valueOf(registry.add('AVRO', { type: 'record', name: 'Row', fields: fields.slice(0, count) })))
  }
  assert.match(
    (await warningsOf(lake)).join('\n'),
    /^warning unproven-schemas: .*: id 1, id 2\nnote missing-defaults: .*: tier$/,
  )
  registry.byId = byId
  await lake.nodes.pass(10_000)
  await rewrite(lake, { change: { kind: 'decode', topic: 'a', mode: 'schema', registry } })
  await commit(lake, valueOf(2))
  assert.match((await warningsOf(lake)).join('\n'), /^note missing-defaults: .*: tier$/)
})

test('the status does not call an interrupted erasure pending or complete, also after other erasures', async () => {
  const lake = await IcebergCluster.start()
  await lake.create('a', { configs: SHORT_HISTORY })
  lake.startWriter()
  const producer = new Producer(lake.client)
  for (const key of ['other', 'erased', 'erased']) {
    await lake.settle(producer.send({ topic: 'a', key: Buffer.from(key), value: Buffer.of(1) }))
    await lake.nodes.pass(1_500)
  }
  const change = { kind: 'erase', keys: new Set([Buffer.from('erased').toString('hex')]) } as const
  const onProgress = ({ rewrittenFiles }: RewriteCounts): void => assert.equal(rewrittenFiles, 0, 'interrupted')
  await assert.rejects(rewrite(lake, { change, onProgress, filesPerCommitMax: 1 }), /interrupted/)
  await lake.nodes.pass(5_000)
  assert.match((await warningsOf(lake)).join(), /^warning erasure-unfinished/)
  for (const key of ['other', 'absent']) {
    await rewrite(lake, { change: { kind: 'erase', keys: new Set([Buffer.from(key).toString('hex')]) } })
    assert.match((await warningsOf(lake)).join(), /^warning erasure-unfinished: .*: one of 1 key$/)
  }
  await rewrite(lake, { change, filesPerCommitMax: 1 })
  assert.match((await warningsOf(lake)).join(), /^note erasure-pending/)
})

test("the status warns of rows of mode raw until a rewrite, and of Debezium's placeholder for good", async () => {
  const lake = await IcebergCluster.start()
  await lake.create('a', { configs: SHORT_HISTORY })
  const registry = new TestRegistry()
  const id = registry.add('AVRO', { type: 'record', name: 'Row', fields: [{ name: 'body', type: 'string' }] })
  const valueOf = (text: string): string =>
    Buffer.from(frameWithSchemaId(id, Buffer.of(2 * text.length))).toString() + text
  lake.startWriter(() => ({ registry }))
  await commit(lake, valueOf('raw'))
  assert.deepEqual(await warningsOf(lake), [])
  await lake.settle(alterConfig(lake.client, { type: 'topic', name: 'a' }, { 'chronik.iceberg.mode': 'schema' }))
  await lake.nodes.pass(5_000)
  await commit(lake, valueOf('__debezium_unavailable_value'))
  assert.match((await warningsOf(lake)).join('\n'), /^warning unavailable-values: .*: body\nwarning raw-rows: .*$/)
  await rewrite(lake, { change: { kind: 'decode', topic: 'a', mode: 'schema', registry } })
  assert.match((await warningsOf(lake)).join('\n'), /^warning unavailable-values: .*: body$/)
})

test('the status names the day of records that arrive beyond the retention', async () => {
  const lake = await IcebergCluster.start()
  await lake.create('a', { configs: { ...SHORT_HISTORY, 'chronik.iceberg.retention.ms': '86400000' } })
  lake.startWriter()
  await commit(lake, 'today')
  await lake.settle(
    new Producer(lake.client).send({ topic: 'a', key: null, value: Buffer.of(1), timestampMs: 1_800_000_000 }),
  )
  await lake.nodes.pass(3_000)
  assert.match((await warningsOf(lake)).join(), /^note expired-rows: .*: 1970-01-21$/)
})

test('the status says when the cap may shorten the snapshot retention, and when it has', async () => {
  const lake = await IcebergCluster.start()
  await lake.create('a')
  lake.startWriter(() => ({ maintenanceLimits: { snapshotsMax: 5 } }))
  await commit(lake, 'first')
  assert.match((await warningsOf(lake)).join(), /^note snapshot-cap: the table keeps at most 5 snapshots/)
  for (let i = 0; i < 5; i++) await commit(lake, 'more')
  assert.match((await warningsOf(lake)).join(), /^warning snapshot-cap/)
})

test('the status names a missed tombstone, but not superseded values, nor a log that was compacted before its table began', async () => {
  const lake = await IcebergCluster.start({
    config: { 'log.cleaner.backoff.ms': '500', 'log.retention.check.interval.ms': '500' },
  })
  const compacted = {
    ...SHORT_HISTORY,
    'cleanup.policy': 'compact',
    'segment.ms': '1000',
    'min.cleanable.dirty.ratio': '0',
  }
  const create = (topic: string, deleteRetentionMs: number) =>
    lake.create(topic, {
      configs: { ...compacted, 'chronik.iceberg.hold.ms': '0', 'delete.retention.ms': `${deleteRetentionMs}` },
    })
  const topics = ['missed', 'kept', 'empty']
  for (const topic of topics) await create(topic, topic === 'kept' ? 600_000 : 2_000)
  const producer = new Producer(lake.client)
  const send = async (to: readonly string[], key: string, value: Uint8Array | null): Promise<void> => {
    for (const topic of to) await lake.settle(producer.send({ topic, key: Buffer.from(key), value }))
    await lake.nodes.pass(1_500)
  }
  const first = lake.startWriter()
  await send(['missed', 'kept'], 'leaves', Buffer.of(1))
  await lake.nodes.pass(2_000)
  await first.stop()
  await send(topics, 'leaves', null)
  for (let i = 0; i < 8; i++) await send(topics, 'stays', Buffer.of(i))
  lake.startWriter()
  await lake.nodes.pass(4_000)
  const hasTombstone = async (topic: string) =>
    (await lake.rowsOf(await lake.tableOf(topic))).some(({ value }) => value === null)
  assert.deepEqual([await hasTombstone('missed'), await hasTombstone('kept')], [false, true])
  assert.match((await warningsOf(lake, 'missed')).join(), /^warning missed-tombstones: .* of partition 0,/)
  assert.deepEqual([await warningsOf(lake, 'kept'), await warningsOf(lake, 'empty')], [[], []])
})

test("a running writer follows the owner's retention and metrics, warns of tuning, and stops for another partition spec", async () => {
  const lake = await IcebergCluster.start()
  await lake.create('a', { configs: SHORT_HISTORY })
  const catalog = new FakeRestCatalog()
  const env = { clock: lake.client.env.clock, outgoingHttp: catalog }
  const externalCatalog = {
    url: FAKE_CATALOG_URL,
    client: new RestCatalogClient({ env, url: FAKE_CATALOG_URL, properties: {} }),
  }
  lake.startWriter(() => ({ externalCatalog, limits: { retryMsMax: 500 } }))
  await commit(lake, 'first')
  const set = (updates: Record<string, string>) => catalog.apply({ action: 'set-properties', updates })
  const main = { action: 'set-snapshot-ref', 'ref-name': 'main', type: 'branch' } as const
  catalog.apply({ ...main, 'snapshot-id': catalog.metadata!['current-snapshot-id']!, 'min-snapshots-to-keep': 4 })
  set({ 'write.parquet.compression-codec': 'gzip', 'write.metadata.metrics.default': 'counts' })
  for (let i = 0; i < 6; i++) await commit(lake, 'more')
  assert.equal(catalog.metadata!.snapshots!.length, 5)
  const table = await lake.tableOf('a', externalCatalog)
  const added = (await table.manifests()).find((manifest) => manifest.added_files_count > 0)!
  assert.deepEqual((await table.manifestStore.readEntries(added))[0]!.data_file.lower_bounds, [])
  assert.match((await warningsOf(lake)).join(), /^warning ignored-settings: .*compression-codec .* uses zstd$/)

  set({ 'history.expire.max-snapshot-age-ms': '3600000' })
  for (let i = 0; i < 2; i++) await commit(lake, 'kept')
  assert.equal(catalog.metadata!.snapshots!.length, 7)

  catalog.metadata = { ...catalog.metadata!, 'default-spec-id': 1 }
  await commit(lake, 'waits')
  const { report, offsets } = await lake.stateOf('a')
  assert.deepEqual([report.problem?.kind, report.problem?.isStopped, offsets.get(0)], ['unsupported-setting', true, 9])
  set({ 'chronik.ignored-settings': 'partition-spec, write.parquet.compression-codec' })
  await lake.nodes.pass(2_000)
  const resumed = await lake.stateOf('a')
  assert.deepEqual([resumed.report.problem, resumed.report.warnings, resumed.offsets.get(0)], [null, [], 10])
})
