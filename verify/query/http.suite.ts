// Tests POST /api/v1/sql with the real engine, on a node with TLS, SASL and ACLs, and on a machine with shards.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { createTestMachines } from '../../harness/machines.ts'
import { waitFor } from '../../harness/wait.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import type { LogFields } from '#foundation/env/env.ts'
import { callHttp } from '#foundation/env/node/http/http-client.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { TestAuthority } from '#foundation/env/node/testing/certificates.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { Chronik } from '#node/server/chronik.ts'

const asking = (query: string) => ({ body: { query } })

describe('on a secured node', () => {
  const authority = new TestAuthority('authority')
  const tls = { authorities: authority.certificate }
  const directory = mkdtempSync(join(tmpdir(), 'chronik-sql-http-'))
  const log = new FakeLogger('info')
  let node: Chronik
  const loginOf = (user: string) => ({ authorization: `Basic ${Buffer.from(`${user}:secret`).toString('base64')}` })
  const as = (user: string) => new ApiCaller(node.http, loginOf(user), tls)
  const reads = (user: string, name: string) => {
    const acl = { principal: `User:${user}`, host: '*', permission: 'allow', operation: 'read', resource: 'topic' }
    return { body: { acl: { ...acl, name, prefix: false } } }
  }
  const audited = (action: string): LogFields[] =>
    log.lines.map(({ fields }) => fields).filter((fields) => fields['action'] === action)

  async function register(subject: string, fields: readonly object[]): Promise<void> {
    const body = { schema: JSON.stringify({ type: 'record', name: 'Payment', fields }) }
    const path = `/schema-registry/subjects/${subject}/versions`
    const call = { method: 'POST', path, body, headers: loginOf('admin'), tls, timeoutMs: 30_000 } as const
    assert.equal((await callHttp(node.http!, call)).status, 200)
  }

  before(async () => {
    const { certificates, key } = authority.identity('node', [])
    writeFileSync(join(directory, 'node.pem'), Buffer.concat([certificates, key]))
    node = await Chronik.start({
      env: { ...nodeEnv(), log },
      listeners: [{ name: 'SASL_SSL', securityProtocol: 'SASL_SSL', host: '127.0.0.1', port: 0 }],
      http: { host: '127.0.0.1', port: 0 },
      firstUser: { name: 'admin', password: 'secret' },
      config: {
        'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'super.users': 'User:admin',
        'ssl.keystore.location': join(directory, 'node.pem'),
        'chronik.sql.enable': 'true',
      },
    })
    const admin = as('admin')
    const produce = (name: string, body: object) => admin.call('produce', { params: { name }, body })
    for (const name of ['orders', 'payments', 'salaries', 'bulk']) await admin.call('createTopic', { body: { name } })
    await produce('orders', { value: '{"id":9007199254740993}' })
    await produce('salaries', { value: '{"bonus":1}' })
    for (let i = 0; i < 4; i++) await produce('bulk', { value: JSON.stringify({ text: 'x'.repeat(50_000) }) })
    await register('payments-value', [{ name: 'cents', type: 'long' }])
    await register('payments-value', [
      { name: 'cents', type: 'long' },
      { name: 'iban', type: 'string', default: '' },
    ])
    // Schema id 1, and 21 in Avro's zigzag encoding.
    await produce('payments', { value: Buffer.from([0, 0, 0, 0, 1, 42]).toString('base64'), base64: true })
    for (const name of ['alice', 'bob']) await admin.call('createUser', { body: { name, password: 'secret' } })
    for (const name of ['orders', 'payments']) await admin.call('createAcl', reads('alice', name))
    await admin.call('createAcl', reads('bob', 'bulk'))
  })
  after(async () => {
    await node.stop()
    rmSync(directory, { recursive: true })
  })

  test('64-bit integers and decimals are exact, and the audit log has the topic but not the text', async () => {
    const query = "SELECT id, 12345678901234567890.123456789 AS exact FROM orders WHERE 'personal' <> ''"
    const { rows, columns, ranges, scannedRecords } = await as('alice').call('sql', asking(query))
    assert.deepEqual(rows, [['9007199254740993', '12345678901234567890.123456789']])
    assert.deepEqual(
      columns.map(({ kind }) => kind),
      ['number', 'number'],
    )
    assert.deepEqual([ranges, scannedRecords], [[{ topic: 'orders', partition: 0, start: 0, end: 1 }], 1])
    assert.partialDeepStrictEqual(audited('sql.query'), [{ by: 'User:alice', topics: 'orders', outcome: 'done' }])
    assert.doesNotMatch(JSON.stringify(log.lines), /personal/)
  })

  test('a forbidden topic looks the same whether or not it exists, and is never suggested or listed', async () => {
    const refusalOf = async (query: string, topic: string) => {
      const { status, code, message } = await as('alice').refused('sql', asking(query))
      return [status, code, message.replaceAll(topic, 'TOPIC')]
    }
    const absent = await refusalOf('SELECT * FROM salariez', 'salariez')
    assert.deepEqual(absent.slice(0, 2), [403, 'TOPIC_AUTHORIZATION_FAILED'])
    assert.doesNotMatch(String(absent[2]), /salaries/)
    for (const query of [
      'SELECT bonuz FROM salaries',
      'DESCRIBE salaries',
      'FROM orders WHERE id IN (FROM salaries)',
    ]) {
      assert.deepEqual(await refusalOf(query, 'salaries'), absent, query)
    }
    assert.ok(audited('authorize').some(({ name, by }) => name === 'salaries' && by === 'User:alice'))
    assert.deepEqual((await as('alice').call('sql', asking('SHOW TABLES'))).rows, [['orders'], ['payments']])

    await as('admin').call('createAcl', reads('alice', 'salariez'))
    const unknown = await as('alice').refused('sql', asking('FROM salariez'))
    assert.equal(unknown.status, 404)
    assert.doesNotMatch(unknown.message, /salaries/)
    assert.match((await as('admin').refused('sql', asking('FROM salariez'))).message, /salaries/)
  })

  test('a search has the ACLs of a query, and refuses what would look like no hits', async () => {
    const searching = (topic: string, words: string, more = {}) => ({ body: { topic, words, ...more } })
    const { rows } = await as('alice').call('searchTopic', searching('orders', '"ID":9007 993'))
    assert.deepEqual(
      rows.map((row) => row[4]),
      ['{"id":9007199254740993}'],
    )
    assert.equal((await as('alice').refused('searchTopic', searching('salaries', 'bonus'))).status, 403)
    const hidden = await as('alice').call('searchTopic', searching('payments', 'cents'))
    assert.deepEqual([hidden.rows, hidden.undecodableRecords], [[], 1])
    assert.equal((await as('admin').call('searchTopic', searching('payments', '"cents":21'))).rows.length, 1)
    assert.equal((await as('admin').call('searchTopic', searching('bulk', 'xx', { limit: 1 }))).truncated, true)
    for (const more of [{ words: '""' }, { partitions: [1] }, { sinceMs: 2, untilMs: 2 }]) {
      assert.equal((await as('alice').refused('searchTopic', searching('orders', 'id', more))).status, 400)
    }
  })

  test("a schema's fields need Read on its subject", async () => {
    const described = await as('alice').call('sql', asking('DESCRIBE payments'))
    assert.doesNotMatch(JSON.stringify(described), /cents|iban/)
    const { message } = await as('alice').refused('sql', asking('SELECT cent FROM payments'))
    assert.match(message, /a schema that you may not read/)
    assert.doesNotMatch(message, /cents/)
    const hidden = await as('alice').call('sql', asking('SELECT _kafka_error FROM payments'))
    assert.equal(hidden.undecodableRecords, 1)
    assert.match(String(hidden.rows), /Not authorized/)

    await as('admin').call('createAcl', reads('alice', '/subjects/payments-value'))
    const { rows, columns } = await as('alice').call('sql', asking('SELECT cents, iban FROM payments'))
    assert.deepEqual([rows[0]?.[0], columns.length], ['21', 2])
  })

  test('the quota throttles a scan, an ACL revoked meanwhile ends it, and a quota that is far exceeded refuses it', async () => {
    const setQuota = (rate: number) =>
      as('admin').call('changeQuotas', { body: { entity: { user: 'bob' }, values: { consumer_byte_rate: rate } } })
    const fetchedBytes = (): number => node.metrics.sum('chronik_sql_fetched_bytes_total')
    const scan = asking('SELECT count(*) FROM bulk')
    await setQuota(14_000)
    const earlierBytes = fetchedBytes()
    const revoked = as('bob').refused('sql', scan)
    await waitFor('the first fetch', 30_000, () => fetchedBytes() > earlierBytes)
    await as('admin').call('deleteAcl', reads('bob', 'bulk'))
    assert.equal((await revoked).code, 'TOPIC_AUTHORIZATION_FAILED')

    await as('admin').call('createAcl', reads('bob', 'bulk'))
    await setQuota(100)
    assert.equal((await as('bob').refused('sql', scan)).code, 'THROTTLING_QUOTA_EXCEEDED')
  })
})

test('a query reads the partitions of all shards', async (t) => {
  const { start, ports } = await createTestMachines(t, '--shards 2 --set chronik.sql.enable=true')
  await start(1).ready()
  const api = new ApiCaller({ host: '127.0.0.1', port: ports(1).http })
  await api.call('createTopic', { body: { name: 'spread', partitions: 4 } })
  for (const partition of [0, 1, 2, 3]) {
    await api.call('produce', { params: { name: 'spread' }, body: { partition, value: `{"n":${10 ** partition}}` } })
  }
  const { nodes } = await api.call('cluster')
  assert.deepEqual(
    nodes.map(({ leaders }) => leaders > 0),
    [true, true],
  )
  assert.deepEqual((await api.call('sql', asking('SELECT sum(n) FROM spread'))).rows, [['1111']])
})
