// Tests how the pages of a tail divide a batch that is larger than one of them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LogHistory } from '#clients/client/reader/log-history.ts'
import { JsonWriter } from '#foundation/base/text/json-writer.ts'
import { Condition } from '#foundation/env/condition.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { Turns } from '#foundation/env/turns.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { CursorFormat } from '../api/cursor-stamp.ts'
import { PageDraft, type TailView } from './page.ts'
import { PartitionFeed, SliceCache } from './partition-feed.ts'
import type { TailPosition } from './position.ts'

const COUNT = 1000
const LIMIT = { bytes: 50_000, firstRecordBytes: Infinity }
const VIEW: TailView = {
  topic: 't',
  isolation: 'read_committed',
  key: '',
  filters: {},
  isBatched: true,
  newDecoder: undefined,
}
const values = Array.from({ length: COUNT }, (_, i) => String(i).padEnd(1000))

/** A feed with one compressed batch of a megabyte, and a function that makes the page at an offset. */
function feedWithBatch(cacheBytes: number) {
  const simulation = new Simulation(1)
  const { clock, timers } = simulation.host('node').boot()
  const cache = new SliceCache(clock, cacheBytes)
  const place = { topic: 't', topicId: 'id', partition: 0, leaderEpoch: 0 }
  const feed = new PartitionFeed(place, 'read_committed', new Condition())
  const bytes = buildBatch(
    values.map((value) => ({ key: null, value: Buffer.from(value), timestampMs: 1 })),
    { codec: 'gzip' },
  )
  cache.add(feed, { from: 0, to: COUNT, bytes, aborted: [], isLast: true })
  const stamp = {
    scope: 'topic',
    isAhead: false,
    cluster: 1,
    topic: 1,
    histories: new Map([[0, LogHistory.INTACT]]),
    referenceEpoch: 0,
  } as const
  async function pageAt(offset: number, limit = LIMIT) {
    const from: TailPosition = {
      id: '',
      offsets: new Map([[0, offset]]),
      stamp,
      format: new CursorFormat('t', [0], stamp),
      topicId: 'id',
      epochs: new Map(),
      layout: '',
    }
    const draft = new PageDraft(VIEW, from, limit, { turns: new Turns(timers), cache, out: new JsonWriter() })
    const page = await simulation.settle(draft.read(feed).then(() => draft.finish(0)))
    const data = /^data: (.*)$/m.exec(Buffer.from(page?.bytes ?? []).toString())?.[1] ?? '{"records": []}'
    const texts = (JSON.parse(data) as { records: { value: { text: string } }[] }).records.map(
      ({ value }) => value.text,
    )
    return { texts, next: page?.next?.offsets.get(0) ?? offset, refusedBytes: draft.refusedBytes }
  }
  return { cache, bytes, pageAt }
}

test('a page goes on where the last one has paused, without decompressing the batch again', async () => {
  const { cache, bytes, pageAt } = feedWithBatch(10_000_000)
  let page = await pageAt(0)
  assert.ok(cache.bytes > 1_000_000)
  // Another decompression would now fail.
  bytes.fill(0, 100)
  const texts = page.texts
  while (page.next < COUNT) texts.push(...(page = await pageAt(page.next)).texts)
  assert.deepEqual(texts, values)
  assert.ok(cache.bytes < 100_000)
})

test('tails at other offsets, and without room for a paused batch, get their own records', async () => {
  for (const cacheBytes of [10_000_000, 500_000]) {
    const { cache, pageAt } = feedWithBatch(cacheBytes)
    for (const offset of [500, 3, 990, 0]) {
      const { texts, next } = await pageAt(offset)
      assert.ok(next > offset && cache.bytes < cacheBytes / 2)
      assert.deepEqual(texts, values.slice(offset, next))
    }
  }
})

test('a first record beyond the limit waits, and its size is what admits it', async () => {
  const { pageAt } = feedWithBatch(10_000_000)
  const { texts, refusedBytes } = await pageAt(7, { bytes: 100, firstRecordBytes: 0 })
  assert.deepEqual(texts, [])
  assert.deepEqual((await pageAt(7, { bytes: 100, firstRecordBytes: refusedBytes! })).texts, [values[7]])
})
