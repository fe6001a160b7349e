// Tests scheduling, listing and cancelling over HTTP, and their ACLs.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { eventually } from '#foundation/env/node/testing/event-loop.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { Chronik } from '#node/server/chronik.ts'

let node: Chronik
let api: ApiCaller
let denied: readonly [AclOperation, string] | undefined
const params = { name: 'mail' }

before(async () => {
  node = await Chronik.start({
    authorizer: {
      allows: ({ principal }, operation, _resource, name) =>
        principal.type === 'Node' || operation !== denied?.[0] || !new RegExp(denied[1]).test(name),
      allowsAny: () => true,
    },
    http: { host: '127.0.0.1', port: 0 },
  })
  api = new ApiCaller(node.http)
  await api.call('createTopic', { body: params })
})
after(() => node.stop())

test('a schedule is refused without its ACLs or with a wrong time, and creates nothing', async () => {
  const body = { delayMs: 1, value: 'x' }
  const { write, read, create } = AclOperation
  for (denied of [
    [write, '^mail$'],
    [write, 'scheduled'],
    [read, 'scheduled'],
    [create, ''],
  ] as const) {
    assert.equal((await api.refused('schedule', { params, body })).status, 403, String(denied))
  }
  denied = undefined
  const wrong = [
    { value: 'x' },
    { ...body, at: 2e12 },
    { at: 1_800_000_000, value: 'x' },
    { at: '2030-01-01 10:00', value: 'x' },
    { ...body, value: null },
    { ...body, id: '' },
  ]
  for (const one of wrong)
    assert.equal((await api.refused('schedule', { params, body: one })).status, 400, JSON.stringify(one))
  assert.equal((await api.call('schedules', { params })).topic, null)
  assert.equal((await api.call('cancelSchedule', { params, body: { id: 'a' } })).result, 'not-pending')
})

test('a full schedule topic refuses the new ids of a list, but not its cancellations', async () => {
  const configs = {
    'cleanup.policy': 'compact',
    'chronik.schedule.target.topic': 'other',
    'chronik.schedule.pending.max': '1',
  }
  await api.call('createTopic', { body: { name: 'full', partitions: 1, configs } })
  const headers = [{ key: 'chronik-deliver-at', value: String(Date.now() + 9e6) }]
  const batchOf = (records: readonly object[]) => ({ params: { name: 'full' }, body: { records } })
  await api.call('produceBatch', batchOf([{ key: 'a', value: 'x', headers }]))
  const added = ['b', 'c'].map((key) => ({ key, value: 'x', headers }))
  const records = [...added, { key: 'bad', value: 'x' }, { key: 'a', value: null }]
  const { status, message, result } = await api.partlyFailed('produceBatch', batchOf(records))
  assert.equal(status, 400)
  assert.match(message, /^record 0: .*; 1 of 4 records were stored$/)
  assert.deepEqual(
    result.results.map(({ code }) => code),
    ['POLICY_VIOLATION', 'POLICY_VIOLATION', 'INVALID_RECORD', undefined],
  )
})

test('schedules are delivered, listed in pages, replaced and cancelled', async () => {
  for (const [id, delayMs] of [
    ['a', 9e6],
    ['b', 8e6],
    [{ base64: '/w==' }, 7e6],
    ['a', 6e6],
  ] as const) {
    await api.call('schedule', { params, body: { id, delayMs, value: 'later' } })
  }
  await api.call('schedule', { params, body: { delayMs: 0, key: 'k', value: { base64: 'gA==' } } })
  await eventually(async () => (await api.call('schedules', { params })).pending === 3)
  const { records } = await api.call('records', { params })
  assert.deepEqual(
    records.map(({ key, value }) => [key, value]),
    [[{ text: 'k' }, { base64: 'gA==' }]],
  )
  const first = await api.call('schedules', { params, query: { limit: 2 } })
  const rest = await api.call('schedules', { params: { name: 'mail-scheduled' }, query: { after: first.next! } })
  assert.deepEqual(
    [...first.schedules, ...rest.schedules].map(({ id }) => id),
    [{ text: 'a' }, { base64: '/w==' }, { text: 'b' }],
  )
  const cancel = async (id: unknown) => (await api.call('cancelSchedule', { params, body: { id } })).result
  assert.deepEqual([await cancel({ base64: '/w==' }), await cancel({ base64: '/w==' })], ['cancelled', 'not-pending'])
  denied = [AclOperation.read, 'scheduled']
  assert.equal(await cancel('a'), 'unknown')
  assert.equal((await api.refused('schedules', { params })).status, 403)
  assert.equal((await api.call('schedules', { params, query: { limit: 0 } })).pending, 1)
  denied = [AclOperation.write, '^mail$']
  const direct = { params: { name: 'mail-scheduled' } }
  assert.equal((await api.refused('cancelSchedule', { ...direct, body: { id: 'b' } })).status, 403)
  assert.equal((await api.refused('schedule', { ...direct, body: { delayMs: 0, value: 'x' } })).status, 403)
})

test('the response warns if the schedule topic is paused', async () => {
  denied = undefined
  const warnings = async () => (await api.call('schedule', { params, body: { delayMs: 9e6, value: 'x' } })).warnings
  assert.equal(await warnings(), undefined)
  const set = { 'chronik.schedule.paused': 'true' }
  await api.call('changeTopicConfigs', { params: { name: 'mail-scheduled' }, body: { set } })
  assert.match(String(await warnings()), /mail-scheduled does not deliver/)
})
