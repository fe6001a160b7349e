// The saved progress is a stored format, so the record in `fixtures/` must be understood for ever, and never changes.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { decodeOffsetsTopicRecord, encodeOffsetsTopicRecord } from '#kafka/groups/stored-groups.ts'
import { LAG_PROBE_RPC } from './probe-rpc.ts'
import { decodeSavedGroup, encodeSavedGroup } from './saved-progress.ts'
import { TopicTracker } from './topic-tracker.ts'

const text = readFileSync(new URL('fixtures/level-32-progress.json', import.meta.url), 'utf8')
const fixture = JSON.parse(text) as { key: string; saved: unknown; probeResponse: unknown }
const bytes = Buffer.from(JSON.stringify(fixture.saved))

test('a record of feature level 32 is read and written again unchanged', () => {
  const stored = { key: Buffer.from(fixture.key, 'hex'), value: Buffer.concat([Uint8Array.of(0, 0), bytes]) }
  const record = decodeOffsetsTopicRecord(stored)
  assert.ok(record?.type === 'progress' && record.group === 'billing')
  assert.deepEqual(encodeOffsetsTopicRecord(record), stored)
  const { group, topics, atMs, unixMs } = decodeSavedGroup(record.saved!)!
  const trackers = new Map(topics.map((topic) => [topic.id, TopicTracker.restore(topic, atMs, atMs)]))
  assert.equal(trackers.get('id')?.partitions[1]?.verdict.status, 'stuck')
  assert.deepEqual(decodeSavedGroup(encodeSavedGroup(group, trackers, { nowMs: atMs, unixMs })), fixture.saved)
  const response = Buffer.from(JSON.stringify(fixture.probeResponse))
  assert.deepEqual(LAG_PROBE_RPC.response.decode(response, []), fixture.probeResponse)
})

test('a damaged record is ignored', () => {
  assert.equal(decodeSavedGroup(bytes.subarray(0, 100)), undefined)
  assert.equal(decodeSavedGroup(Buffer.from('{"topics":[]}')), undefined)
})

test('the record of a huge group stays below 400 kB', () => {
  const { group, topics, atMs, unixMs } = decodeSavedGroup(bytes)!
  const [[, state]] = topics[0]!.partitions as [(typeof topics)[0]['partitions'][0]]
  const marks = Array.from({ length: 16 }, () => [2 ** 52, 2 ** 40] as const)
  const topic = {
    ...topics[0]!,
    name: 'n'.repeat(249),
    lags: Array.from({ length: 120 }, () => 2 ** 52),
    partitions: [[1, { ...state, marks }] as const],
  }
  const trackers = new Map(
    Array.from({ length: 1_000 }, (_, id) => [`${id}`.padEnd(22), TopicTracker.restore(topic, atMs, atMs)]),
  )
  const { length } = encodeSavedGroup(group, trackers, { nowMs: atMs, unixMs })
  assert.ok(length < 400_000, `${length} bytes`)
})
