// A node's side of Iceberg tables over real HTTP: the REST catalog, its logins and ACLs, the status, dropping, and the metrics. The
// test plays the writer.

import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, before, test } from 'node:test'
import { CATALOG_TOKEN_SECONDS, issueCatalogToken, userOfCatalogToken } from '#node/admin/iceberg/catalog-tokens.ts'
import { reportedProblem } from '#node/admin/iceberg/status-texts.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import {
  EMPTY_ICEBERG_REPORT,
  icebergLocationOf,
  type IcebergTableState,
} from '#foundation/base/features/iceberg-table.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import * as iceberg from '#clients/client/admin/iceberg.ts'
import { createTopic, deleteRecordsBefore, deleteTopic } from '#clients/client/admin/topics.ts'
import { setPassword } from '#clients/client/admin/users.ts'
import { Cluster } from '#clients/client/cluster.ts'
import type { UserImage } from '#kafka/controller/metadata/metadata-image.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { AclOperation, type AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { Authorizer } from '#foundation/security/acls/authorizer.ts'
import { Chronik } from '#node/server/chronik.ts'

type Rule = (operation: AclOperation, resource: AclResource, name: string, user: string) => boolean

const RAW = { 'chronik.iceberg.mode': 'raw' }
const SNAPSHOT_ID = '9223372036854775807'
const env = nodeEnv()
let denies: Rule = () => false
const authorizer: Authorizer = {
  allows: ({ principal }, ...asked) => principal.type === 'Node' || !denies(...asked, principal.name),
  allowsAny: () => true,
}
let warehouse: string
let node: Chronik
let api: ApiCaller
let client: Cluster

before(async () => {
  warehouse = mkdtempSync(join(tmpdir(), 'chronik-warehouse-'))
  node = await Chronik.start({
    env: { ...env, log: new FakeLogger() },
    authorizer,
    http: { host: '127.0.0.1', port: 0 },
    config: { 'chronik.iceberg.warehouse': warehouse, 'connection.failed.authentication.delay.ms': '0' },
  })
  api = new ApiCaller(node.http)
  client = new Cluster(env, { bootstrap: [{ host: '127.0.0.1', port: node.listeners[0]!.advertisedPort }] })
})
after(async () => {
  client.close()
  await node.stop()
  rmSync(warehouse, { recursive: true })
})

async function denying(rule: Rule, act: () => Promise<void>): Promise<void> {
  denies = rule
  try {
    await act()
  } finally {
    denies = () => false
  }
}

async function ask(path: string, init?: RequestInit): Promise<{ readonly status: number; readonly text: string }> {
  const response = await fetch(
    `http://127.0.0.1:${node.http!.port}${path.startsWith('/') ? path : `/iceberg/v1/${path}`}`,
    init,
  )
  return { status: response.status, text: await response.text() }
}
const statusOf = async (path: string, init?: RequestInit): Promise<number> => (await ask(path, init)).status
const rowsOf = async (topic: string) => (await api.call('icebergStatus', { query: { topic } })).tables
const pathOf = (table: IcebergTableState, name: string): string => join(warehouse, table.folder, name)

/** Creates the topic unless `isNew` is false, and commits a first metadata file. */
async function tableOf(name: string, isNew = true): Promise<IcebergTableState> {
  if (isNew) await api.call('createTopic', { body: { name, configs: RAW } })
  await iceberg.renewIcebergLease(client, { writerId: 'w', leaseMs: 600_000 })
  const { topicId } = (await iceberg.describeIceberg(client)).topics.find((topic) => topic.name === name)!
  const table = (await iceberg.claimIcebergTable(client, { writerId: 'w', topicId, generation: 1, catalog: null }))!
  const metadata = 'metadata/1.metadata.json'
  mkdirSync(dirname(pathOf(table, metadata)), { recursive: true })
  writeFileSync(
    pathOf(table, metadata),
    `{"location":"${icebergLocationOf(table)}","current-snapshot-id":${SNAPSHOT_ID}}`,
  )
  const commit = { replaces: null, metadata, offsets: [{ partition: 0, offset: isNew ? 0 : 1 }] }
  assert.equal(await iceberg.commitIcebergTable(client, table, commit), 'committed')
  return { ...table, metadata }
}

test('the status and the metrics follow a table from waiting to stopped', async () => {
  await api.call('createTopic', { body: { name: 'orders', configs: RAW } })
  for (const value of 'abc') await api.call('produce', { params: { name: 'orders' }, body: { value } })
  const summary = async () => (await rowsOf('orders')).map(({ state, problem, lag }) => [state, problem?.kind, lag])
  assert.deepEqual(await summary(), [['waiting', 'no-writer', 3]])
  assert.match((await ask('/metrics')).text, /chronik_iceberg_table_unattended\{topic="orders"\} 1/)
  const table = await tableOf('orders', false)
  assert.deepEqual(await summary(), [['running', undefined, 2]])
  const problem = { isStopped: true, kind: 'diverged', message: 'x'.repeat(5000), remedy: 'drop it' }
  const gaps = Array.from({ length: 300 }, (_, from) => ({ partition: 0, from, to: from + 1 }))
  assert.ok(await iceberg.reportIcebergTable(client, table, { ...EMPTY_ICEBERG_REPORT, problem, gaps }))
  const [row] = await rowsOf('orders')
  assert.deepEqual([row?.state, row?.gapCount, row?.gaps.length, row?.gaps.at(-1)?.to], ['stopped', 300, 256, 300])
  const { text } = await ask('/metrics')
  assert.match(text, /chronik_iceberg_table_stopped\{topic="orders"\} 1/)
  assert.match(text, /chronik_iceberg_lag_offsets\{topic="orders"\} 2/)
})

test('the status names a gap while no writer is there to record it', async () => {
  const table = await tableOf('behind')
  for (const value of 'ab') await api.call('produce', { params: { name: 'behind' }, body: { value } })
  await deleteRecordsBefore(client, [{ topic: 'behind', partition: 0, offset: 2 }])
  const gapsOf = async () => (await rowsOf('behind')).map((row) => [row.gapCount, row.missedOffsets, row.gaps])
  assert.deepEqual(await gapsOf(), [[0, 0, []]])
  await iceberg.releaseIcebergTable(client, table)
  assert.deepEqual(await gapsOf(), [[1, 2, [{ partition: 0, from: 0, to: 2 }]]])
})

test('the status says where a table begins and ends, and both it and the catalog name an external catalog', async () => {
  const [params, catalog] = [{ name: 'late' }, 'https://catalog.test']
  await api.call('createTopic', { body: { ...params, configs: RAW } })
  await api.call('produce', { params, body: { value: 'a' } })
  await deleteRecordsBefore(client, [{ topic: 'late', partition: 0, offset: 1 }])
  const row = async () => (await rowsOf('late'))[0]!
  assert.match((await row()).notes[0]!.message, /will begin at offset 1 of partition 0/)
  const { topicId } = await row()
  const table = (await iceberg.claimIcebergTable(client, { writerId: 'w', topicId, generation: 1, catalog }))!
  await iceberg.recordIcebergOffsets(client, table, [{ partition: 0, offset: 1 }])
  const gaps = [{ partition: 0, from: -1, to: 1 }]
  await iceberg.reportIcebergTable(client, table, { ...EMPTY_ICEBERG_REPORT, gaps })
  await iceberg.releaseIcebergTable(client, table)
  assert.match((await row()).problem!.remedy, /--allow read --topic late.*--catalog https:..catalog\.test/)
  assert.match((await ask('namespaces/chronik/tables/late')).text, /is in the catalog https:..catalog\.test/)
  await api.call('deleteTopic', { params })
  const deleted = await row()
  assert.deepEqual([deleted.gapCount, deleted.gaps], [0, []])
  assert.match(deleted.notes.map(({ message }) => message).join(), /begins at offset 1 .* ends before offset 1 /)
  await iceberg.dropIcebergTable(client, table)
})

test('the remedy for a table in an earlier warehouse names both', async () => {
  const table = await tableOf('moved')
  const problem = { isStopped: false, kind: 'warehouse', message: 'there is no directory', remedy: 'check it' }
  const remedyIn = (configured: string) =>
    reportedProblem({ ...table, report: { ...table.report, problem } }, configured)!.remedy
  assert.equal(remedyIn(table.warehouse), 'check it')
  assert.match(remedyIn('file:///new'), /stays in file:.*now file:...new.*symbolic link/)
})

test("a writer's message needs Read, because it may name a column", async () => {
  const table = await tableOf('quoting')
  const problem = { isStopped: true, kind: 'unusable-schema', message: 'the column salary', remedy: 'drop it' }
  await iceberg.reportIcebergTable(client, table, { ...EMPTY_ICEBERG_REPORT, problem })
  const shown = async () =>
    [await rowsOf('quoting'), await iceberg.describeIceberg(client, table)]
      .map((response) => JSON.stringify(response))
      .flatMap((text) => [text.includes('unusable-schema'), text.includes('salary')])
  assert.deepEqual(await shown(), [true, true, true, true])
  await denying(
    (operation) => operation === AclOperation.read,
    async () => assert.deepEqual(await shown(), [true, false, true, false]),
  )
})

test('the catalog passes metadata on unparsed, finds SQL spellings, and refuses writes', async () => {
  const table = await tableOf('Shop.line-items')
  const tables = 'namespaces/chronik/tables'
  assert.match((await ask('config')).text, /"endpoints":\["GET /)
  assert.equal((await ask('namespaces')).text, '{"namespaces":[["chronik"]]}\n')
  assert.match((await ask(tables)).text, /\{"namespace":\["chronik"\],"name":"Shop\.line-items"\}/)
  for (const name of ['Shop.line-items', 'shop_line_items']) {
    const { text } = await ask(`${tables}/${name}`)
    assert.equal(
      (JSON.parse(text) as Record<string, unknown>)['metadata-location'],
      `${icebergLocationOf(table)}/${table.metadata}`,
    )
    assert.ok(text.includes(SNAPSHOT_ID))
  }
  assert.equal(await statusOf(`${tables}/shop_line_items`, { method: 'HEAD' }), 204)
  await api.call('createTopic', { body: { name: 'shop-line-items' } })
  assert.match((await ask(`${tables}/shop-line-items`)).text, /NoSuchTableException/)
  assert.match((await ask('namespaces/other/tables')).text, /NoSuchNamespaceException/)
  assert.equal(await statusOf(`${tables}/Shop.line-items?snapshots=some`), 400)
  assert.equal(await statusOf(`${tables}/%ff`), 400)
  assert.equal(await statusOf(`${tables}/shop_line_items`, { method: 'DELETE' }), 406)
  assert.equal(await statusOf(tables, { headers: { origin: 'http://localhost:3000' } }), 403)
})

test("a table's name never means another table, also after its topic was deleted and it was dropped", async () => {
  const gone = await tableOf('sales_eu')
  await tableOf('sales-eu')
  const statuses = () =>
    Promise.all(['sales_eu', 'SALES_EU', 'sales-eu'].map((name) => statusOf(`namespaces/chronik/tables/${name}`)))
  assert.deepEqual(await statuses(), [200, 404, 200])
  await deleteTopic(client, 'sales_eu')
  assert.deepEqual(await statuses(), [404, 404, 200])
  await iceberg.dropIcebergTable(client, gone)
  assert.deepEqual(await statuses(), [404, 404, 200])
})

test("the catalog serves nothing but a table's own metadata, and explains a file that the node cannot see", async () => {
  const table = await tableOf('linked')
  const metadata = 'metadata/2.metadata.json'
  await iceberg.commitIcebergTable(client, table, { replaces: table.metadata, metadata, offsets: [] })
  assert.match((await ask('namespaces/chronik/tables/linked')).text, /must be shared by all nodes/)
  writeFileSync(join(warehouse, 'other.json'), '{"password":"sesame"}')
  symlinkSync(join(warehouse, 'other.json'), pathOf(table, metadata))
  const { status, text } = await ask('namespaces/chronik/tables/linked')
  assert.deepEqual([status, text.includes('sesame'), text.includes("not this table's metadata")], [503, false, true])
})

test('loading needs Read on the topic and its subject, and a hidden table looks like none', async () => {
  const table = await tableOf('secret')
  const path = 'namespaces/chronik/tables/secret'
  for (const resource of ['secret', '/subjects/secret-value']) {
    await denying(
      (operation, _type, name) => operation === AclOperation.read && name === resource,
      async () => assert.deepEqual([await statusOf(path), await statusOf(path, { method: 'HEAD' })], [403, 204]),
    )
  }
  await denying(
    (_operation, _type, name) => name === 'secret',
    async () => {
      assert.deepEqual([await statusOf(path), await rowsOf('secret')], [404, []])
      assert.doesNotMatch((await ask('namespaces/chronik/tables')).text, /secret/)
      assert.doesNotMatch(JSON.stringify(await iceberg.describeIceberg(client)), /secret/)
      assert.equal((await api.refused('dropIcebergTable', { params: { tableId: table.tableId } })).status, 404)
      await assert.rejects(iceberg.recordIcebergOffsets(client, table, []), /needs the Read ACL/)
      assert.ok(await iceberg.reportIcebergTable(client, table, EMPTY_ICEBERG_REPORT))
    },
  )
  await denying(
    (operation) => operation === AclOperation.alter,
    () => assert.rejects(iceberg.releaseIcebergTable(client, table), /needs the Alter ACL on the cluster/),
  )
})

test('turning the mode on needs Read, over HTTP and over the Kafka protocol', async () => {
  await api.call('createTopic', { body: { name: 'plain' } })
  await denying(
    (operation) => operation === AclOperation.read,
    async () => {
      assert.equal((await api.refused('createTopic', { body: { name: 'new', configs: RAW } })).status, 403)
      const params = { name: 'plain' }
      assert.equal((await api.refused('changeTopicConfigs', { params, body: { set: RAW } })).status, 403)
      await assert.rejects(createTopic(client, { name: 'new', configs: RAW }), /needs the Read ACL/)
      await assert.rejects(alterConfig(client, { type: 'topic', ...params }, RAW), /needs the Read ACL/)
      await alterConfig(client, { type: 'topic', ...params }, { 'chronik.iceberg.mode': 'off' })
    },
  )
})

test("a new topic's readers do not inherit the table of a deleted one, and dropping leaves the files", async () => {
  const old = await tableOf('reused')
  await api.call('deleteTopic', { params: { name: 'reused' } })
  const { tableId } = await tableOf('reused')
  const deleted = (await rowsOf('reused')).find(({ state }) => state === 'topic-deleted')!
  const path = `namespaces/chronik_deleted/tables/${deleted.name}`
  assert.equal(await statusOf(path), 200)
  await denying(
    (operation) => operation === AclOperation.alter || operation === AclOperation.delete,
    async () => {
      assert.deepEqual([await statusOf(path), (await rowsOf('reused')).length], [404, 1])
      assert.equal((await api.refused('dropIcebergTable', { params: { tableId: old.tableId } })).status, 404)
      assert.equal((await api.refused('dropIcebergTable', { params: { tableId } })).status, 403)
    },
  )
  const dropped = await api.call('dropIcebergTable', { params: { tableId: old.tableId } })
  assert.deepEqual(dropped, { topic: 'reused', location: icebergLocationOf(old), isRestarting: false })
  assert.equal(await statusOf(path), 404)
  rmSync(pathOf(old, old.metadata!))
})

test('a password buys a token that is good for the catalog only, until the password changes', async () => {
  const logIn = (secret: string) =>
    ask('oauth/tokens', {
      method: 'POST',
      body: new URLSearchParams({ grant_type: 'client_credentials', client_id: 'ana', client_secret: secret }),
    })
  await tableOf('guarded')
  assert.match((await logIn('any')).text, /"access_token":"anonymous"/)
  await setPassword(client, 'ana', 'a: b&c')
  assert.match((await logIn('wrong')).text, /"error":"invalid_client"/)
  const token = (JSON.parse((await logIn('a: b&c')).text) as { access_token: string }).access_token
  const as = (authorization: string) => ({ headers: { authorization } })
  const path = 'namespaces/chronik/tables/guarded'
  await denying(
    (_operation, _type, _name, user) => user !== 'ana',
    async () => {
      assert.equal(await statusOf(path), 404)
      assert.equal(await statusOf(path, as(`Bearer ${token}`)), 200)
      assert.equal(await statusOf(path, as(`Basic ${btoa('ana:a: b&c')}`)), 200)
      assert.equal(await statusOf(path, as(`Bearer ${token.replace(/\.(\d+)\./, '.9$1.')}`)), 401)
      assert.equal(await statusOf('/api/v1/topics/guarded', as(`Bearer ${token}`)), 403)
    },
  )
  await setPassword(client, 'ana', 'another')
  assert.equal(await statusOf(path, as(`Bearer ${token}`)), 401)
})

test('a token expires', () => {
  const user = new Map([['SCRAM-SHA-256', { storedKey: new Uint8Array(32) }]]) as unknown as UserImage
  const secrets = { users: new Map([['ana', user]]), decoySeed: new Uint8Array(32) }
  const token = issueCatalogToken(secrets, 'ana', 0)!
  const userAt = (ms: number) => userOfCatalogToken(secrets, token, CATALOG_TOKEN_SECONDS * 1000 + ms)
  assert.deepEqual([userAt(-1), userAt(0)], ['ana', undefined])
})
