// Tests batch produce, receive and acknowledge over real HTTP: exact bytes, limits, ACLs, quotas and disconnects.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { API_PATH } from '#node/admin/api-path.ts'
import { BODY_VALUES_MAX, PRODUCE_BODY_BYTES_MAX, PRODUCE_RECORDS_MAX } from '#node/admin/api/record-limits.ts'
import { JOB_WAITS_MAX } from '#node/admin/queues/limits.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { eventually } from '#foundation/env/node/testing/event-loop.ts'
import { Deadline } from '#foundation/env/retry.ts'
import type { Authorizer } from '#foundation/security/acls/authorizer.ts'
import { LagMonitor } from '#kafka/lag/lag-monitor.ts'
import { Chronik } from '#node/server/chronik.ts'

let node: Chronik
let api: ApiCaller
let denied = ''
const checked: string[] = []
const authorizer: Authorizer = {
  allows: ({ principal }, _operation, _resource, name) =>
    principal.type === 'Node' || (checked.push(name) > 0 && name !== denied),
  allowsAny: () => true,
}

before(async () => {
  node = await Chronik.start({
    authorizer,
    http: { host: '127.0.0.1', port: 0 },
    config: {
      'offsets.topic.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
      'transaction.state.log.num.partitions': '1',
    },
  })
  api = new ApiCaller(node.http)
})
after(() => node.stop())

const post = (path: string, body: string | Uint8Array<ArrayBuffer>, signal?: AbortSignal) =>
  fetch(`http://127.0.0.1:${node.http!.port}${API_PATH}${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body,
    signal: signal ?? null,
  })
const add = (name: string, records: readonly object[]) =>
  api.call('produceBatch', { params: { name }, body: { records } })
const asGroup = (topic: string, body: object) => ({ params: { id: `${topic}-workers` }, body })
const receive = async (topic: string, more: object = {}) =>
  (await api.call('receive', asGroup(topic, { topic, limit: 100, ...more }))).records

test('bytes survive exactly, and a stale receipt gets 409 without failing the others', async () => {
  await api.call('createTopic', { body: { name: 'exact' } })
  const records = [
    { key: { base64: '/wA=' }, value: { text: '\ufeff{"id": 9007199254740993}' }, headers: [] },
    {
      key: null,
      value: { base64: 'gICA' },
      headers: [{ key: '\ufffd', keyBase64: '/w==', value: { base64: 'AAAAAAAAAAE=' } }],
    },
    {
      key: { text: '' },
      value: null,
      headers: [
        { key: 'a', value: null },
        { key: 'a', value: { text: '"\\' } },
      ],
    },
  ]
  await api.call('changeGroupConfigs', asGroup('exact', { set: { 'chronik.share.dead.letter.topics': 'exact:' } }))
  assert.equal((await add('exact', records)).stored, 3)
  const received = await receive('exact')
  assert.deepEqual(
    received.map(({ key, value, headers }) => ({ key, value, headers })),
    records,
  )
  const [a, b, c] = received.map(({ receipt }) => receipt)
  await api.call('acknowledge', asGroup('exact', { accept: [a], renew: [b] }))
  const refused = await api.refused('acknowledge', asGroup('exact', { accept: [a], release: [b], reject: [c] }))
  const { results } = refused as unknown as { results: { status: string }[] }
  assert.deepEqual([refused.status, results.map(({ status }) => status)], [409, ['stale', 'done', 'done']])
  const [again, ...others] = await receive('exact')
  assert.deepEqual([again?.offset, again?.deliveryCount, others], [1, 2, []])
  for (const body of [{ accept: ['x'] }, { accept: [a], renew: [a] }]) {
    assert.equal((await api.refused('acknowledge', asGroup('exact', body))).status, 400)
  }
  await api.call('deleteTopic', { params: { name: 'exact' } })
  assert.equal((await api.refused('acknowledge', asGroup('exact', { accept: [again!.receipt] }))).status, 409)
})

test('a redrive stops at its preview, and reads and writes only what its caller may', async () => {
  for (const name of ['failing', 'dlq.failing', 'secret']) await api.call('createTopic', { body: { name } })
  await add('failing', [{ value: '{"n":1}' }, { value: '{"n":2}' }, { value: `x${'é'.repeat(600)}` }])
  await add('secret', [{ value: 'hidden' }])
  const letter = (topic: string, offset: number) => ({
    value: null,
    headers: Object.entries({ topic, partition: 0, offset }).map(([key, value]) => ({
      key: `__dlq.errors.${key}`,
      value: String(value),
    })),
  })
  await add('dlq.failing', [letter('failing', 0), letter('secret', 0), letter('failing', 1)])
  const asked = (body: object) => asGroup('failing', { from: 'dlq.failing', ...body })
  denied = 'secret'
  const { until, original, failed } = await api.call('redrive', asked({}))
  assert.deepEqual([until, original, failed], ['0:3', 2, 1])
  assert.equal((await api.refused('redrive', asked({ to: 'secret' }))).status, 403)
  for (denied of ['failing-workers', 'dlq.failing', 'dlq.failing-redriven', 'chronik-redrive-dlq.failing']) {
    assert.equal((await api.refused('redrive', asked({ execute: true }))).status, 403, denied)
  }
  denied = 'secret'
  await add('dlq.failing', [letter('failing', 2)])
  const first = await api.partlyFailed('redrive', asked({ until, where: ['n=2'], execute: true }))
  assert.deepEqual([first.status, first.code, first.result.original], [409, 'INCOMPLETE', 1])
  const { result: rest } = await api.partlyFailed('redrive', asked({ until, to: 'failing', execute: true }))
  assert.deepEqual(
    rest.letters.map(({ value, outcome }) => [value, outcome]),
    [
      [{ text: '{"n":1}' }, 'original'],
      [null, 'failed'],
    ],
  )
  const pending = await api.call('deadLetters', { params: { id: 'failing-workers' }, query: { from: 'dlq.failing' } })
  assert.deepEqual([pending.count, pending.letters.map(({ offset }) => offset)], [2, [1, 3]])
  assert.deepEqual((await api.call('redrive', asked({}))).letters[0]?.value, { text: `x${'é'.repeat(511)}` })
  denied = ''
})

test('one bad record stops no other, and the others keep their order', async () => {
  const configs = { 'cleanup.policy': 'compact', 'max.message.bytes': '200000' }
  await api.call('createTopic', { body: { name: 'mixed', configs } })
  const bad = [
    { value: 'no key' },
    { key: 'k', value: 'x'.repeat(200_000) },
    { key: { base64: '?' }, value: '' },
    { key: 'k', value: '', partition: 1 },
  ]
  const good = (i: number) => ({ key: `k${i}`, value: 'x'.repeat(i === 0 ? 150_000 : 1) })
  const addSome = (records: readonly object[]) =>
    api.partlyFailed('produceBatch', { params: { name: 'mixed' }, body: { records } })
  const { status, code, result } = await addSome([...bad, bad[0]!].flatMap((record, i) => [record, good(i)]))
  const { results, stored, refused } = result
  assert.deepEqual([status, code, stored, refused], [400, 'INVALID_RECORD', 5, 5])
  assert.deepEqual(
    results.map(({ code, offset }) => code ?? offset),
    [
      'INVALID_RECORD',
      0,
      'MESSAGE_TOO_LARGE',
      1,
      'BAD_REQUEST',
      2,
      'UNKNOWN_TOPIC_OR_PARTITION',
      3,
      'INVALID_RECORD',
      4,
    ],
  )
  await api.call('produce', { params: { name: 'mixed' }, body: good(0) })
  // These fill several batches, which are in flight together.
  const many = Array.from({ length: 900 }, (_, i) => ({ key: i % 3 === 0 ? null : 'k', value: 'x'.repeat(1_000) }))
  const offsets = (await addSome(many)).result.results.flatMap(({ offset }) => offset ?? [])
  assert.deepEqual(
    offsets,
    Array.from({ length: 600 }, (_, i) => 6 + i),
  )
})

test('a produce request is limited in bytes, records and JSON values, and must be UTF-8', async () => {
  await api.call('createTopic', { body: { name: 'limits' } })
  const path = '/topics/limits/records/batch'
  const many = (count: number) =>
    JSON.stringify({ records: Array.from({ length: count }, () => ({ value: '\\",[{'.repeat(30) })) })
  const headers = Array.from({ length: BODY_VALUES_MAX / 3 + 1 }, () => ({ key: '', value: '' }))
  const bodies = [
    many(PRODUCE_RECORDS_MAX),
    many(PRODUCE_RECORDS_MAX + 1),
    JSON.stringify({ records: [{ value: '', headers }] }),
    Buffer.from('{"records":[{"value":"\xe9"}]}', 'latin1'),
    many(1).padEnd(PRODUCE_BODY_BYTES_MAX),
    many(1).padEnd(PRODUCE_BODY_BYTES_MAX + 1),
  ]
  const statuses: number[] = []
  for (const body of bodies) statuses.push((await post(path, body)).status)
  assert.deepEqual(statuses, [200, 400, 400, 400, 200, 413])
})

test("a queue lists its jobs, takes a job back, and stores a job's error and headers in its dead letter", async () => {
  const [topic, params] = ['mails', { id: 'mails-workers' }]
  await api.call('createTopic', { body: { name: topic, configs: { 'chronik.queue.enable': 'true' } } })
  const job = (key: string, value: string) => ({ value: 'job', headers: [{ key, value }] })
  await add(topic, [
    job('chronik-attempts', '1'),
    job('chronik-backoff', 'fixed:86400000'),
    { value: 'c' },
    { value: 'd' },
  ])
  const received = await receive(topic)
  assert.equal(new Set(received.map(({ idempotencyKey }) => idempotencyKey)).size, received.length)
  const [dead, later, untried] = received.map(({ receipt }) => receipt)
  assert.equal((await api.refused('acknowledge', asGroup(topic, { errors: { [dead!]: 'x' } }))).status, 400)
  await api.call(
    'acknowledge',
    asGroup(topic, { release: [dead, later], handBack: [untried], errors: { [dead!]: 'no address' } }),
  )
  await eventually(() => node.metrics.sum('chronik_share_dead_lettered_records_total') === 1)
  assert.partialDeepStrictEqual((await api.call('listQueues', {})).queues, [
    { topic, records: 4, groups: [{ waiting: 1, active: 1, retrying: 1, deadLettered: 1 }] },
  ])
  for (const [state, offset] of [
    ['retrying', 1],
    ['active', 3],
  ] as const) {
    assert.partialDeepStrictEqual(await api.call('listJobs', { params, query: { topic, state } }), {
      count: 1,
      jobs: [{ offset, deliveryCount: 1 }],
    })
  }
  assert.partialDeepStrictEqual(await api.call('deadLetters', { params }), {
    topic: 'dlq.mails',
    letters: [{ reason: 'no address' }],
  })
  assert.equal((await receive('dlq.mails'))[0]?.headers[0]?.key, 'chronik-attempts')
  assert.partialDeepStrictEqual(await receive(topic), [
    { offset: 2, deliveryCount: 1, idempotencyKey: received[2]!.idempotencyKey },
  ])

  denied = params.id
  assert.deepEqual((await api.call('listQueues', {})).queues[0]?.groups, [])
  denied = topic
  assert.deepEqual((await api.call('listQueues', {})).queues, [])
  await api.call('createTopic', { body: { name: 'dlq.other' } })
  denied = 'dlq.other'
  const refusals = await Promise.all([
    api.refused('createTopic', { body: { name: 'other', configs: { 'chronik.queue.enable': 'true' } } }),
    api.refused('changeTopicConfigs', {
      params: { name: topic },
      body: { set: { 'chronik.queue.dead.letter.topic': denied } },
    }),
    api.refused('changeGroupConfigs', { params, body: { set: { 'errors.deadletterqueue.topic.name': denied } } }),
    api.refused('changeGroupConfigs', {
      params,
      body: { set: { 'chronik.share.dead.letter.topics': `a:,b:${denied}` } },
    }),
  ])
  denied = ''
  assert.deepEqual(
    refusals.map(({ status }) => status),
    [403, 403, 403, 403],
  )
})

test("on an ordinary topic, the first receive gives the group a dead-letter topic, with the caller's ACLs", async () => {
  await api.call('createTopic', { body: { name: 'plain' } })
  await add('plain', [{ value: 'a' }])
  denied = 'dlq.plain'
  const { status, message } = await api.refused('receive', asGroup('plain', { topic: 'plain' }))
  denied = ''
  assert.equal(status, 403)
  assert.match(message, /^topic plain is not a queue/)
  const [record] = await receive('plain')
  await api.call('acknowledge', asGroup('plain', { reject: [record!.receipt] }))
  assert.deepEqual((await receive('dlq.plain', { waitMs: 20_000 }))[0]?.value, { text: 'a' })
})

test('ACLs apply to both calls, also if they end during a long poll; a disconnect costs no attempt', async () => {
  await api.call('createTopic', { body: { name: 'guarded' } })
  await add('guarded', [{ value: 'a' }])
  const [first] = await receive('guarded')
  for (denied of ['guarded', 'guarded-workers']) {
    assert.equal((await api.refused('receive', asGroup('guarded', { topic: 'guarded' }))).status, 403)
    assert.equal((await api.refused('acknowledge', asGroup('guarded', { accept: [first!.receipt] }))).status, 403)
  }
  denied = ''
  const poll = async (signal?: AbortSignal) => {
    checked.length = 0
    const response = post('/groups/guarded-workers/receive', '{"topic":"guarded","waitMs":20000}', signal)
    await eventually(() => checked.filter((name) => name === 'guarded').length >= 3)
    return { response }
  }
  const revoked = await poll()
  denied = 'guarded'
  assert.equal((await revoked.response).status, 403)
  denied = ''
  const caller = new AbortController()
  const abandoned = await poll(caller.signal)
  caller.abort()
  await assert.rejects(abandoned.response)
  await api.call('topics')
  await add('guarded', [{ value: 'b' }])
  const records = await receive('guarded', { waitMs: 20_000 })
  assert.deepEqual(
    records.map(({ offset, deliveryCount }) => [offset, deliveryCount]),
    [[1, 1]],
  )
})

test('naming a target, and producing to its schedule topic, need the Write ACL on the target', async () => {
  const configs = { 'cleanup.policy': 'compact', 'chronik.schedule.target.topic': 'mails' }
  const params = { name: 'timed' }
  const cancellation = { key: 'a', value: null }
  await api.call('createTopic', { body: { name: 'timed', configs } })
  assert.equal((await add('timed', [cancellation])).stored, 1)
  assert.match((await api.refused('receive', asGroup('timed', { topic: 'timed' }))).message, /not due yet.*from mails/)
  denied = 'mails'
  const refusals = [
    await api.refused('createTopic', { body: { name: 'other', configs } }),
    await api.refused('changeTopicConfigs', { params, body: { set: configs } }),
    await api.refused('produce', { params, body: cancellation }),
    await api.refused('produceBatch', { params, body: { records: [cancellation] } }),
  ]
  denied = ''
  assert.deepEqual(
    refusals.map(({ status }) => status),
    [403, 403, 403, 403],
  )
})

test('a group is described and listed although its progress never arrives', async (t) => {
  await api.call('createTopic', { body: { name: 'unmeasured' } })
  await add('unmeasured', [{ value: 'v' }])
  await receive('unmeasured')
  const late = Promise.withResolvers()
  t.mock.method(LagMonitor.prototype, 'describe', () => late.promise)
  t.after(() => late.resolve(new Map()))
  const [group, { groups }] = await Promise.all([
    api.call('group', { params: { id: 'unmeasured-workers' } }),
    api.call('groups', { query: { topic: 'unmeasured' } }),
  ])
  for (const row of [group, groups[0]]) assert.partialDeepStrictEqual(row, { lag: 1, status: 'unknown' })
})

test('a receive gets only the heads of an ordered topic, and the group and the redrive tell of the order', async () => {
  const configs = { 'chronik.queue.enable': 'true', 'chronik.share.ordering': 'key' }
  await api.call('createTopic', { body: { name: 'ordered', configs } })
  await add(
    'ordered',
    Array.from('aab', (text) => ({ key: { text }, value: { text } })),
  )
  const [head, ...others] = await receive('ordered', { waitMs: 10_000 })
  assert.deepEqual([head!.offset, others.map(({ offset }) => offset)], [0, [2]])
  const params = { id: 'ordered-workers' }
  const { orderBlock } = (await api.call('group', { params })).offsets[0]!.queue!
  assert.partialDeepStrictEqual(orderBlock, { offset: 0, reason: 'locked', behind: 1, stopsPartition: false })
  assert.match(orderBlock!.message, /^offset 0 is being processed, and 1 record waits behind it: /)
  await api.call('acknowledge', asGroup('ordered', { reject: [head!.receipt] }))
  assert.deepEqual(
    (await receive('ordered', { waitMs: 10_000 })).map(({ offset }) => offset),
    [1],
  )
  assert.match((await api.call('redrive', { params, body: {} })).warnings.join(), /ordered by key/)
})

test("a queue's status leaves out what the caller may not read, and a search for jobs has a time limit", async (t) => {
  const [name, topic, group] = ['shown', 'shown', 'shown-workers']
  const configs = { 'chronik.queue.enable': 'true', 'chronik.queue.backoff.ms': '600000' }
  await api.call('createTopic', { body: { name, partitions: 1, configs } })
  await add(name, [{ value: 'secret' }])
  const { receipt } = (await receive(name, { waitMs: 10_000 }))[0]!
  const job = asGroup(topic, { topic, partition: 0, offset: 0 })
  assert.equal((await api.call('retryJob', job)).result, 'active')
  await api.call('acknowledge', asGroup(topic, { release: [receipt] }))
  assert.equal((await api.call('giveUpJob', job)).result, 'done')
  const status = () => api.call('queueStatus', { params: { name }, query: { group, jobs: 'dead' } })
  await eventually(async () => (await status()).counts.dead === 1)
  denied = 'dlq.shown'
  const partial = await status()
  denied = ''
  assert.deepEqual([partial.counts.dead, partial.counts.retrying, partial.jobs], [null, 0, null])
  assert.match(partial.warnings.join(), /^The dead jobs are unknown: /)

  await add(name, [{ value: 'waits' }])
  const search = { params: { name }, query: { group, state: 'waiting' } }
  assert.equal((await api.call('getJobs', search)).jobs.length, 1)
  t.mock.getter(Deadline.prototype, 'isExpired', () => true)
  assert.equal((await api.refused('getJobs', search)).status, 504)
})

test('priorities, the pause and cancellations bind HTTP workers', async () => {
  const [name, topic] = ['steered', 'steered']
  await api.call('createTopic', { body: { name, partitions: 1, configs: { 'chronik.queue.enable': 'true' } } })
  const job = (priority: string) => ({ value: priority, headers: [{ key: 'chronik-priority', value: priority }] })
  await assert.rejects(add(name, [job('high')]), /chronik-priority must be a whole number/)
  await add(name, ['3', '2', '1', '4'].map(job))
  const cancel = async (offset: number, includeActive?: boolean) =>
    (await api.call('cancelJob', asGroup(topic, { topic, partition: 0, offset, includeActive }))).result
  assert.deepEqual([await cancel(1), await cancel(4)], ['cancelled', 'not-found'])
  await api.call('pauseQueue', { params: { name }, body: {} })
  const { queues } = await api.call('listQueues', {})
  assert.deepEqual([queues.find((queue) => queue.topic === name)?.paused, await receive(name)], [true, []])
  await api.call('resumeQueue', { params: { name }, body: {} })
  const received = [...(await receive(name, { waitMs: 10_000 })), ...(await receive(name))]
  assert.deepEqual(
    received.map(({ offset }) => offset),
    [2, 0, 3],
  )
  assert.deepEqual([await cancel(2, false), await cancel(2)], ['active', 'cancelled'])
  await assert.rejects(api.call('acknowledge', asGroup(name, { accept: [received[0]!.receipt] })), /cancelled/)
  await api.call('acknowledge', asGroup(name, { accept: [received[1]!.receipt] }))
  assert.equal(await cancel(0), 'finished')
  denied = name
  await assert.rejects(cancel(3), /authoriz|ACL/i)
  await assert.rejects(api.call('pauseQueue', { params: { name }, body: {} }), /authoriz|ACL/i)
  denied = ''
})

test('an HTTP worker stores progress and results, which a caller can list and wait for', async () => {
  const [name, topic, group] = ['reported', 'reported', 'reported-workers']
  const configs = { 'chronik.queue.enable': 'true', 'chronik.queue.results': 'true' }
  await api.call('createTopic', { body: { name, partitions: 1, configs } })
  await add(name, [{ value: { text: '{"n":1}' } }, { value: 'b' }, { value: 'c' }])
  const [small, large, failed] = (await receive(name, { waitMs: 10_000 })).map(({ receipt }) => receipt) as [
    string,
    string,
    string,
  ]
  const getJob = (job: string, waitMs = 0) => api.call('getJob', { params: { name, job }, query: { group, waitMs } })
  await api.call('updateJobProgress', asGroup(name, { topic, partition: 0, offset: 0, progress: { page: 2 } }))
  const { state, data, progress } = await getJob('0:0')
  assert.deepEqual([state, data, progress], ['active', { n: 1 }, { page: 2 }])
  const waits = Array.from({ length: JOB_WAITS_MAX + 1 }, () => getJob('0:0', 30_000))
  assert.equal((await Promise.race(waits)).state, 'active')
  const results = { [small]: { rows: 3 }, [large]: 'é'.repeat(5000) }
  await assert.rejects(
    api.call('acknowledge', asGroup(name, { accept: [small], results })),
    /must be a receipt in accept/,
  )
  await api.call(
    'acknowledge',
    asGroup(name, { accept: [small, large], reject: [failed], results, errors: { [failed]: 'no' } }),
  )
  const ended = (await Promise.all(waits)).filter((job) => job.state === 'completed')
  assert.equal(ended.length, JOB_WAITS_MAX)
  assert.deepEqual([ended[0]!.returnvalue, (await getJob('0:1')).returnvalue], Object.values(results))
  assert.equal((await getJob('0:2')).failedReason, 'no')
  const { jobs } = await api.call('getJobs', { params: { name }, query: { group, state: 'completed' } })
  assert.deepEqual(jobs.map(({ id }) => id).sort(), ['0:0', '0:1'])
  await assert.rejects(getJob('0:3'), /no such job/)
  const typo = { params: { name, job: '0:0' }, query: { group: 'typo' } }
  await assert.rejects(api.call('getJob', typo), /has no group typo; it is read by reported-workers/)
  assert.equal(
    (await api.refused('getJobs', { params: { name }, query: { group: 'typo', state: 'waiting' } })).status,
    404,
  )
  await assert.rejects(api.call('getJob', { params: { name, job: '0:0' }, query: { group, by: 'id' } }), /no such job/)
  await api.call('createTopic', { body: { name: 'bare' } })
  await assert.rejects(
    api.call('updateJobProgress', asGroup('bare', { topic: 'bare', partition: 0, offset: 0, progress: 1 })),
    /chronik.queue.results=true/,
  )
  for (denied of [name, group, `${name}-job-events`]) await assert.rejects(getJob('0:0'), /authoriz|ACL/i)
  denied = ''
})
