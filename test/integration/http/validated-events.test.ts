// Tests that a payload which the topic refuses comes back through the events route with its line and field.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { callHttp } from '#foundation/env/node/http/http-client.ts'
import { eventually, HANG_MS } from '#foundation/env/node/testing/event-loop.ts'
import { REGISTRY_PATH } from '#node/admin/api-path.ts'
import { RECORD_ERRORS_MAX } from '#foundation/records/validate.ts'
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
