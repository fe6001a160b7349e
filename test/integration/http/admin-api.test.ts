// Tests the admin API of a real node over HTTP. Topics, records, groups and configs are created and read as the console does.

import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import type { OperationName } from '#node/admin/api/operations.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { Chronik } from '#node/server/chronik.ts'

const reports = mkdtempSync(join(tmpdir(), 'chronik-reports-'))
let node: Chronik
let api: ApiCaller

before(async () => {
  node = await Chronik.start({
    http: { host: '127.0.0.1', port: 0 },
    chaosReportsDir: reports,
    config: { 'group.initial.rebalance.delay.ms': '0', 'offsets.topic.num.partitions': '3' },
  })
  api = new ApiCaller(node.http)
})
after(async () => {
  await node.stop()
  rmSync(reports, { recursive: true })
})

const produce = (name: string, body: object) => api.call('produce', { params: { name }, body: { value: 'v', ...body } })

test('a node whose HTTP listens on all addresses advertises a reachable one', async () => {
  const open = await Chronik.start({ http: { host: '0.0.0.0', port: 0 } })
  assert.equal(open.admin.view().nodes[0]?.http, `127.0.0.1:${open.http?.port}`)
  await open.stop()
})

test('a topic is created, described, expanded, truncated and deleted', async () => {
  const made = await api.call('createTopic', {
    body: { name: 'orders', partitions: 2, configs: { 'retention.ms': '3600000' } },
  })
  assert.equal(made.partitionsDetail.length, 2)
  assert.deepEqual(made.configs, { 'retention.ms': '3600000' })
  const params = { name: 'orders' }
  for (let i = 0; i < 5; i++) await produce('orders', { partition: 1 })
  const grown = await api.call('addPartitions', { params, body: { total: 3 } })
  assert.equal(grown.partitions, 3)
  const shorter = await api.call('deleteRecords', { params, body: { partition: 1, before: 3 } })
  assert.deepEqual(shorter, { partition: 1, logStart: 3, deleted: 3 })
  const topic = await api.call('topic', { params })
  assert.equal(topic.records, 2)
  assert.ok((topic.bytes ?? 0) > 0)
  const { logStart, highWatermark, leader } = topic.partitionsDetail[1]!
  assert.deepEqual([logStart, highWatermark, leader], [3, 5, 1])
  const { topics, total } = await api.call('topics', { query: { search: 'RDER' } })
  assert.equal(total, 1)
  assert.equal(topics[0]?.records, 2)
  await api.call('deleteTopic', { params })
  assert.equal((await api.refused('topic', { params })).status, 404)
  assert.equal((await api.call('topics')).total, 0)
})

test('an emptied topic continues at its previous offsets', async () => {
  const params = { name: 'full' }
  await api.call('createTopic', { body: { name: 'full', partitions: 2 } })
  for (let i = 0; i < 4; i++) await produce('full', { partition: i % 2 })
  await api.call('emptyTopic', { params })
  const topic = await api.call('topic', { params })
  assert.equal(topic.records, 0)
  assert.deepEqual(
    topic.partitionsDetail.map(({ logStart }) => logStart),
    [2, 2],
  )
  assert.equal((await produce('full', { partition: 0 })).offset, 2)
  assert.equal((await api.refused('emptyTopic', { params: { name: 'none' } })).status, 404)
  await api.call('deleteTopic', { params })
})

test('the groups of a topic are listed with their lag on it', async () => {
  for (const name of ['read', 'other']) await api.call('createTopic', { body: { name } })
  for (let i = 0; i < 3; i++) await produce('read', {})
  await produce('other', {})
  const reset = (id: string, topic: string) =>
    api.call('resetOffsets', { params: { id }, body: { topic, to: 'earliest' } })
  await reset('b', 'read')
  await reset('a', 'read')
  await reset('a', 'other')
  await reset('c', 'other')
  const page = await api.call('groups', { query: { topic: 'read', limit: 1 } })
  assert.deepEqual(
    page.groups.map(({ id, lag }) => [id, lag]),
    [['a', 3]],
  )
  assert.deepEqual([page.total, page.next], [2, 'a'])
  const next = await api.call('groups', { query: { topic: 'read', limit: 1, after: 'a' } })
  assert.deepEqual([next.groups[0]?.id, next.total, next.next], ['b', 2, null])
  assert.equal((await api.call('groups', { query: { topic: 'nothing' } })).total, 0)
  for (const id of ['a', 'b', 'c']) await api.call('deleteGroup', { params: { id } })
  for (const name of ['read', 'other']) await api.call('deleteTopic', { params: { name } })
})

test('a group reports the partitions that its lag leaves out', async () => {
  await api.call('createTopic', { body: { name: 'partly', partitions: 3 } })
  for (const partition of [0, 1, 1]) await produce('partly', { partition })
  const params = { id: 'partial' }
  await api.call('resetOffsets', { params, body: { topic: 'partly', to: 'earliest', partitions: [0] } })
  const wanted = { lag: 1, uncommitted: { partitions: 2, records: 2 } }
  const offsets = [{ lag: 1 }, { committed: null, end: 2, lag: null }, { committed: null, end: 0 }]
  assert.partialDeepStrictEqual(await api.call('group', { params }), { ...wanted, offsets })
  assert.partialDeepStrictEqual((await api.call('groups')).groups, [wanted])
  await api.call('resetOffsets', { params, body: { topic: 'partly', to: 'latest' } })
  assert.equal((await api.call('group', { params })).uncommitted, undefined)
  await api.call('deleteGroup', { params })
  await api.call('deleteTopic', { params: { name: 'partly' } })
})

describe('records', () => {
  const params = { name: 'log' }
  const read = async (query: Record<string, string | number>) => {
    const answer = await api.call('records', { params, query })
    const texts = answer.records.map(({ value }) => (value !== null && 'text' in value ? value.text : value))
    return { ...answer, texts }
  }

  before(async () => {
    await api.call('createTopic', { body: { name: 'log', partitions: 3 } })
    for (let i = 0; i < 12; i++) {
      await produce('log', { partition: i % 3, key: `k${i % 2}`, value: `value ${i}` })
    }
  })

  test('the newest records are merged by time, and `from` returns the following ones', async () => {
    const newest = await read({ latest: 4 })
    assert.deepEqual(newest.texts, ['value 8', 'value 9', 'value 10', 'value 11'])
    assert.equal(newest.atEnd, true)
    assert.deepEqual((await read({ from: newest.next })).texts, [])
    await produce('log', { partition: 2, key: 'late', value: 'value 12' })
    const later = await read({ from: newest.next })
    assert.deepEqual(later.texts, ['value 12'])
  })

  test('every record is returned once, for any page size', async () => {
    for (const limit of [1, 4, 5, 100]) {
      const seen: unknown[] = []
      let answer = await read({ offset: 0, limit })
      for (;;) {
        seen.push(...answer.texts)
        if (answer.atEnd) break
        answer = await read({ from: answer.next, limit })
      }
      assert.deepEqual(
        seen,
        Array.from({ length: 13 }, (_, i) => `value ${i}`),
      )
    }
  })

  test('records are filtered by key, content, time and partition', async () => {
    assert.equal((await read({ offset: 0, key: 'k1' })).texts.length, 6)
    assert.deepEqual((await read({ offset: 0, contains: 'lue 7' })).texts, ['value 7'])
    assert.deepEqual((await read({ partition: 0, offset: 2 })).texts, ['value 6', 'value 9'])
    const { records } = await read({ latest: 1 })
    const time = records[0]!.timestampMs
    assert.equal((await read({ time })).texts.at(-1), 'value 12')
    assert.deepEqual((await read({ offset: 0, until: 1 })).texts, [])
    assert.deepEqual((await read({ time: '2999-01-01T00:00:00Z' })).texts, [])
  })

  test('binary data is base64 in both directions', async () => {
    const bytes = Buffer.from([0, 255, 1]).toString('base64')
    const headers = [{ key: 'h', value: bytes }]
    const at = await produce('log', { partition: 0, value: bytes, headers, base64: true })
    const { records } = await read({ partition: 0, offset: at.offset })
    assert.deepEqual(records[0]?.value, { base64: bytes })
    assert.deepEqual(records[0]?.headers, [{ key: 'h', value: { base64: bytes } }])
    assert.equal(records[0]?.key, null)
  })
})

test('a group is described, has its offsets reset, and is deleted', async () => {
  await api.call('createTopic', { body: { name: 'jobs', partitions: 2 } })
  for (let i = 0; i < 6; i++) await produce('jobs', { partition: i % 2 })
  const params = { id: 'workers/α' }
  const reset = (body: object) => api.call('resetOffsets', { params, body: { topic: 'jobs', ...body } })
  const dry = await reset({ to: 'latest', dryRun: true })
  assert.deepEqual(
    dry.offsets.map(({ from, to }) => [from, to]),
    [
      [null, 3],
      [null, 3],
    ],
  )
  assert.equal((await api.refused('group', { params })).status, 404)
  await reset({ to: 'latest' })
  const back = await reset({ to: { offset: 1 }, partitions: [1] })
  assert.deepEqual(back.offsets, [{ topic: 'jobs', partition: 1, from: 3, to: 1 }])
  const group = await api.call('group', { params })
  assert.deepEqual([group.state, group.lag, group.coordinator], ['Empty', 2, 1])
  const { groups } = await api.call('groups')
  assert.deepEqual(
    groups.map(({ id, lag }) => [id, lag]),
    [['workers/α', 2]],
  )
  await api.call('deleteGroup', { params })
  assert.equal((await api.call('groups')).total, 0)
})

test('configs are described with their documentation, and can be changed', async () => {
  const { configs } = await api.call('configs')
  const threads = configs.find(({ name }) => name === 'log.retention.ms')
  assert.equal(threads?.unit, 'ms')
  assert.ok(configs.every(({ documentation }) => documentation !== ''))
  await api.call('createTopic', { body: { name: 'kept' } })
  const params = { name: 'kept' }
  const changed = await api.call('changeTopicConfigs', { params, body: { set: { 'retention.ms': '5000' } } })
  const retention = changed.configs.find(({ name }) => name === 'retention.ms')
  assert.deepEqual([retention?.value, retention?.default, retention?.source], ['5000', '604800000', 'topic'])
  const refused = await api.refused('changeTopicConfigs', { params, body: { set: { 'retention.ms': 'soon' } } })
  assert.deepEqual([refused.status, refused.code], [400, 'INVALID_CONFIG'])
})

test('reports of chaos runs are listed and read, and nothing else is', async () => {
  const verdict = { ok: true, outcome: 'passed', headline: 'Nothing was lost.', sentences: [] }
  const report = { scenario: 'cascade', startedMs: 5, durationMs: 7, verdict, anomalies: [] }
  for (const [id, content] of [
    ['run-1', JSON.stringify({ ...report, totals: { acknowledged: 9 } })],
    ['half-written', '{"scenario":'],
  ] as const) {
    mkdirSync(join(reports, id))
    writeFileSync(join(reports, id, 'report.json'), content)
    writeFileSync(join(reports, id, 'report.html'), '<h1>run</h1>')
  }
  writeFileSync(join(reports, 'report.json'), 'not for you')
  const listed = await api.call('chaosReports')
  assert.equal(listed.directory, reports)
  assert.deepEqual(
    listed.reports.map(({ id, anomalies, acknowledged }) => [id, anomalies, acknowledged]),
    [['run-1', 0, 9]],
  )
  assert.match(await text('chaosReport', 'run-1'), /^\{"scenario":"cascade"/)
  assert.equal(await text('chaosPage', 'run-1'), '<h1>run</h1>')
  for (const id of ['..', '.', '../run-1', 'run-1/../run-1', 'report.json', '%2e%2e', '\0', 'none']) {
    const refused = await api.refused('chaosReport', { params: { id } })
    assert.deepEqual([id, refused.status], [id, 404])
  }
})

const text = async (name: 'chaosReport' | 'chaosPage', id: string): Promise<string> =>
  String(await api.call(name, { params: { id } }))

test('the API serves its OpenAPI description', async () => {
  const { openapi, paths } = await api.call('openApi')
  assert.equal(openapi, '3.1.0')
  assert.ok(Object.keys(paths as object).includes('/topics/{name}/records'))
})

describe('impossible requests are rejected with the reason', () => {
  type Asked = Parameters<ApiCaller['refused']>[1]
  const a = { name: 'refusals' }
  const cases: readonly (readonly [OperationName, Asked, number, string, RegExp])[] = [
    ['createTopic', { body: { name: 'ä' } }, 400, 'INVALID_TOPIC_EXCEPTION', /ASCII letters/],
    ['createTopic', { body: { name: 'x'.repeat(250) } }, 400, 'BAD_REQUEST', /1 to 249/],
    ['createTopic', { body: { name: 'b', partitions: '3' } }, 400, 'BAD_REQUEST', /whole number/],
    ['createTopic', { body: { name: 'b', foo: 1 } }, 400, 'BAD_REQUEST', /no field foo, but name/],
    ['createTopic', { body: { name: 'b', configs: { a: 1 } } }, 400, 'BAD_REQUEST', /configs\.a: /],
    ['createTopic', { body: { name: '__consumer_offsets' } }, 400, 'INVALID_TOPIC_EXCEPTION', /internal topic/],
    ['createTopic', { body: a }, 409, 'TOPIC_ALREADY_EXISTS', /already exists/],
    ['topic', { params: { name: '../x' } }, 404, 'UNKNOWN_TOPIC_OR_PARTITION', /no topic \.\.\/x/],
    ['topics', { query: { limit: '1e3' } }, 400, 'BAD_REQUEST', /1 to 1000/],
    ['topics', { query: { constructor: 1 } }, 400, 'BAD_REQUEST', /no parameter constructor/],
    ['addPartitions', { params: a, body: { total: 1 } }, 400, 'INVALID_PARTITIONS', /not an increase/],
    ['deleteRecords', { params: a, body: { partition: 0, before: 9 } }, 400, 'OFFSET_OUT_OF_RANGE', /0/],
    ['produce', { params: a, body: { value: '\ud800' } }, 400, 'BAD_REQUEST', /well-formed/],
    ['produce', { params: a, body: { value: '*', base64: true } }, 400, 'BAD_REQUEST', /base64/],
    ['produce', { params: a, body: { value: '', partition: 7 } }, 404, 'UNKNOWN_TOPIC_OR_PARTITION', /0/],
    ['produce', { params: a, body: { value: 'x'.repeat(1_100_000) } }, 413, 'MESSAGE_TOO_LARGE', /max.message.bytes/],
    ['records', { params: a, query: { time: 'soon' } }, 400, 'BAD_REQUEST', /give a time as/],
    ['records', { params: a, query: { time: '-1' } }, 400, 'BAD_REQUEST', /give a time as/],
    ['records', { params: a, query: { offset: 1, latest: 1 } }, 400, 'BAD_REQUEST', /exclude/],
    ['records', { params: a, query: { from: '0' } }, 400, 'BAD_REQUEST', /has the wrong format/],
    ['deleteGroup', { params: { id: 'nobody' } }, 404, 'GROUP_ID_NOT_FOUND', /no such group/i],
    [
      'resetOffsets',
      { params: { id: 'g' }, body: { topic: 'refusals', to: {} } },
      400,
      'BAD_REQUEST',
      /earliest or latest/,
    ],
    ['configs', { query: { node: 9 } }, 404, 'UNKNOWN_NODE', /the cluster has 1/],
    ['changeConfigs', { body: {} }, 400, 'BAD_REQUEST', /"set" or "unset"/],
    ['changeConfigs', { body: { set: { 'node.id': '2' } } }, 400, 'INVALID_CONFIG', /at startup/],
  ]
  before(() => api.call('createTopic', { body: a }))

  for (const [name, asked, status, code, message] of cases) {
    test(`${name} ${JSON.stringify(asked).slice(0, 80)}`, async () => {
      const refused = await api.refused(name, asked)
      assert.deepEqual([refused.status, refused.code], [status, code], refused.message)
      assert.match(refused.message, message)
    })
  }
})

test('a change of configs says what it deletes, and a protected topic refuses every deletion', async () => {
  const params = { name: 'ledger' }
  await api.call('createTopic', { body: { ...params, configs: { 'retention.ms': '-1' } } })
  await produce('ledger', {})
  const shorter = { set: { 'retention.ms': '30' } }
  const { warnings, configs } = await api.call('changeTopicConfigs', { params, body: { ...shorter, dryRun: true } })
  assert.match(warnings?.join() ?? '', /deletes records sooner; .* its 1 record/)
  assert.equal(configs.find(({ name }) => name === 'retention.ms')?.value, '-1')
  assert.equal(configs.find(({ name }) => name === 'chronik.deletion.protection')?.value, 'false')
  const compacting = { set: { 'log.cleanup.policy': 'compact' }, dryRun: true }
  assert.match((await api.call('changeConfigs', { body: compacting })).warnings?.join() ?? '', /compaction will keep/)
  await api.call('createTopic', { body: { name: 'state', configs: { 'cleanup.policy': 'compact' } } })
  const grow = (body: object) => ({ params: { name: 'state' }, body: { total: 3, ...body } })
  await api.call('addPartitions', grow({ total: 2 }))
  await produce('state', { key: 'k' })
  for (const { status, code } of [
    await api.refused('changeTopicConfigs', { params, body: shorter }),
    await api.refused('changeConfigs', { body: { ...compacting, dryRun: false } }),
    await api.refused('addPartitions', grow({})),
  ])
    assert.deepEqual([status, code], [409, 'CONSENT_REQUIRED'])
  assert.equal((await api.call('addPartitions', grow({ consent: true }))).partitions, 3)
  await api.call('changeTopicConfigs', { params, body: { set: { 'retention.ms': '86400000' } } })
  await api.call('changeTopicConfigs', { params, body: { set: { 'retention.ms': '60000' }, consent: true } })
  await api.call('changeTopicConfigs', { params, body: { set: { 'chronik.deletion.protection': 'true' } } })
  for (const { code, message } of [
    await api.refused('changeTopicConfigs', { params, body: shorter }),
    await api.refused('changeConfigs', { body: { ...compacting, dryRun: false } }),
    await api.refused('deleteTopic', { params }),
    await api.refused('emptyTopic', { params }),
    await api.refused('deleteRecords', { params, body: { partition: 0, before: 1 } }),
  ]) {
    assert.equal(code, 'POLICY_VIOLATION')
    assert.match(message, /chronik.deletion.protection/)
    assert.doesNotMatch(message, /cluster link/)
  }
  const unset = { unset: ['chronik.deletion.protection'] }
  assert.match((await api.call('changeTopicConfigs', { params, body: unset })).warnings?.join() ?? '', /can be deleted/)
  await api.call('emptyTopic', { params })
  const group = { params: { id: 'ledger-workers' } }
  const config = 'errors.deadletterqueue.copy.record.enable'
  await api.call('changeGroupConfigs', { ...group, body: { set: { [config]: 'true' } } })
  const told = await api.call('changeGroupConfigs', { ...group, body: { unset: [config], dryRun: true } })
  assert.match(told.warnings?.join() ?? '', /may no longer be copied to a dead-letter topic/)
  assert.equal(told.configs.find(({ name }) => name === config)?.value, 'true')
})
