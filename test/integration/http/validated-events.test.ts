// Tests that a payload which the topic refuses comes back through the events route with its line and field.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { createCommandRunner } from '#commands/cli/testing/run-command.ts'
import { DEAD_LETTER_TOPICS_CONFIG, TAKES_DEAD_LETTERS_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { callHttp } from '#foundation/env/node/http/http-client.ts'
import { eventually, HANG_MS } from '#foundation/env/node/testing/event-loop.ts'
import { REGISTRY_PATH } from '#node/admin/api-path.ts'
import { RECORD_ERRORS_MAX } from '#foundation/records/validate.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { type EventsNode, startEventsNode } from './events-node.ts'

const headers = { 'content-type': 'application/x-ndjson' }
const configs = { 'chronik.value.schema.subject': 'amounts', 'chronik.value.payload.validation': 'reject' }
let node: EventsNode

before(async () => {
  node = await startEventsNode()
  const body = { schemaType: 'JSON', schema: '{"type":"object","properties":{"amount":{"type":"number"}}}' }
  await callHttp(node.http, {
    method: 'POST',
    path: `${REGISTRY_PATH}/subjects/amounts/versions`,
    body,
    timeoutMs: HANG_MS,
  })
  // A post has five seconds, in which a busy machine may not start the validating thread.
  await node.create('first', { configs })
  await eventually(async () => (await node.post({ topic: 'first', body: '{}' })).status === 201)
})
after(() => node.stop())

test("the broker applies its rules to an HTTP caller, who has none of a node's exemptions", async () => {
  await node.create('pay', { configs })
  await node.create('dlq.pay', { configs: { [TAKES_DEAD_LETTERS_CONFIG]: 'true' } })
  await node.api.call('createUser', { body: { name: 'eve', password: 'password' } })
  const grant = (permission: string, operation: string, name: string) => {
    const acl = { principal: 'User:eve', host: '127.0.0.1', permission, operation, resource: 'topic', name }
    return node.api.call('createAcl', { body: { acl: { ...acl, prefix: false } } })
  }
  await grant('allow', 'all', '*')
  const eve = new ApiCaller(node.http, { authorization: `Basic ${btoa('eve:password')}` })
  const params = { name: 'pay' }
  const schedule = { delayMs: 1e9, value: '{"amount":1}' }
  await eve.call('schedule', { params, body: schedule })
  const exempt = { ...schedule, value: 'garbage', headers: [{ key: 'chronik-redelivery', value: '' }] }
  assert.equal((await eve.refused('schedule', { params, body: exempt })).code, 'INVALID_RECORD')
  await node.api.call('schedule', { params, body: exempt })
  await eve.call('changeTopicConfigs', { params, body: { set: { 'retention.ms': '86400000' } } })
  const tie = { set: { [DEAD_LETTER_TOPICS_CONFIG]: 'pay:dlq.pay' } }
  await node.api.call('changeGroupConfigs', { params: { id: 'workers' }, body: tie })
  await grant('deny', 'read', 'pay')
  const untie = { params: { name: 'dlq.pay' }, body: { unset: [TAKES_DEAD_LETTERS_CONFIG] } }
  assert.match((await eve.refused('changeTopicConfigs', untie)).message, /needs the Read ACL on dlq\.pay/)
})

test('a refused line is named with its field, and fails no other line or request', async () => {
  const topic = 'mixed'
  await node.create(topic, { configs })
  const [lines, single, good] = await Promise.all([
    node.post({ topic, headers, body: '{"amount":1}\n\n{"amount":"x"}\n<html>\n{"amount":2}' }),
    node.post({ topic, body: '{"amount":null}' }),
    node.post({ topic, body: '{"amount":3}' }),
  ])
  assert.deepEqual([lines.status, single.status, good.status], [400, 400, 201])
  assert.match(lines.error!.message, /^line 3: .*amount.*; 2 of 4 events were stored$/)
  assert.partialDeepStrictEqual(lines.error, { code: 'INVALID_RECORD', failures: [{ line: 3 }, { line: 4 }] })
  assert.match(single.error!.message, /amount/)
  const values = (await node.read(topic)).map(({ value }) => value!)
  assert.deepEqual(values.toSorted(), ['{"amount":1}', '{"amount":2}', '{"amount":3}'])
})

test('more refused lines than one response of the broker names stop none of the others', async () => {
  const topic = 'mostly-bad'
  await node.create(topic, { configs })
  const lines = Array.from({ length: 2 * RECORD_ERRORS_MAX }, (_, i) =>
    i % 10 === 9 ? `{"amount":${i}}` : '{"amount":"x"}',
  )
  const { status, error } = await node.post({ topic, headers, body: lines.join('\n') })
  assert.deepEqual([status, error?.['stored']], [400, lines.length / 10], error?.message)
  const values = (await node.read(topic)).map(({ value }) => value)
  assert.deepEqual(
    values,
    lines.filter((_, i) => i % 10 === 9),
  )
})

const cli = (line: string) => createCommandRunner(node.bootstrap)(line)
const status = async (): Promise<string> => (await cli(`cluster status --http 127.0.0.1:${node.http.port}`)).out

test('the reason of the latest rejection is in the description and the status', async () => {
  await node.create('rejecting', { configs })
  for (const body of ['<html>', '{"amount":"x"}']) await node.post({ topic: 'rejecting', body })
  assert.match((await cli('topic describe rejecting')).out, /2 batches were rejected; the latest .*field amount/)
  assert.match(await status(), /topic rejecting: 2 batches were rejected; the latest .*field amount/)
})

test('a subject that is mistyped, not JSON or deleted gets a warning', async () => {
  const subject = `${REGISTRY_PATH}/subjects/other`
  const body = { schema: '"int"' }
  await callHttp(node.http, { method: 'POST', path: `${subject}/versions`, body, timeoutMs: HANG_MS })
  const option = '-c chronik.value.schema.subject'
  const created = await cli(`topic create typo -c chronik.value.payload.validation=warn ${option}=amonts`)
  assert.match(created.said, /warning: .* topic typo is invalid: .*subject amonts .* has no version/)
  assert.equal((await cli(`topic alter typo ${option}=amounts`)).said, 'altered typo')
  assert.match((await cli(`topic alter typo ${option}=other`)).said, /subject other .* has no JSON Schema/)
  await callHttp(node.http, { method: 'DELETE', path: subject, timeoutMs: HANG_MS })
  await eventually(async () => /subject other .* has no version/.test((await cli('topic describe typo')).out))
  await eventually(async () => /topic typo is invalid: .* has no version/.test(await status()))
})

test('a mistyped subject gets a warning over HTTP too, beforehand, and while validation is off', async () => {
  const config = 'chronik.value.schema.subject'
  const later = /will be invalid once payload validation is on: .*subject amonts .* has no version/
  const created = await node.api.call('createTopic', { body: { name: 'unchecked', configs: { [config]: 'amonts' } } })
  assert.match(created.warnings?.join() ?? '', later)
  assert.match((await cli(`topic alter unchecked -c ${config}=amonts`)).said, later)
  const change = (body: object) => node.api.call('changeTopicConfigs', { params: { name: 'unchecked' }, body })
  const preview = await change({ set: { 'chronik.value.payload.validation': 'warn' }, dryRun: true })
  assert.deepEqual([preview.needsConsent, /unchecked is invalid/.test(preview.warnings?.join() ?? '')], [true, true])
  assert.equal((await change({ set: { [config]: 'amounts' } })).warnings, undefined)
  assert.match((await change({ set: { [config]: 'amonts' }, dryRun: true })).warnings?.join() ?? '', later)
  assert.equal((await change({ unset: [config] })).warnings, undefined)
})
