// Tests the cluster event stream: what readers receive, and what happens to slow readers.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createLogger } from '#foundation/env/node/logger.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import type { Event } from './cluster-monitor.ts'
import { ClusterEventStream } from './feed.ts'

const TICK_MS = 1_000

function setUp(cluster: () => string, events: readonly Event[] = []) {
  const timers = new FakeClock()
  let asked = 0
  const feed = new ClusterEventStream({
    timers,
    nodeCount: () => 3,
    log: createLogger({ write: assert.fail }),
    watch: {
      stats: () => {
        asked++
        return Promise.resolve([])
      },
      events: () => Promise.resolve({ events, next: '' }),
    },
    cluster: () => Promise.resolve(cluster()),
  })
  return { feed, timers, asked: () => asked }
}

test('readers get the current state and then changes, and nothing runs without readers', async () => {
  let state = '{"n":1}'
  const { feed, timers, asked } = setUp(() => state)
  const stream = feed.open()
  assert.equal(timers.timerCount, 0, 'nobody reads yet')
  const one = stream[Symbol.asyncIterator]()
  await timers.advance(TICK_MS)
  assert.match(String((await one.next()).value), /^event: cluster\ndata: \{"n":1\}\n\nevent: stats\n/)
  state = '{"n":2}'
  await timers.advance(TICK_MS)
  assert.match(String((await one.next()).value), /event: cluster\ndata: \{"n":2\}\n\n/)
  await one.return?.()
  const before = asked()
  assert.equal(timers.timerCount, 0)
  assert.equal(asked(), before)
})

test('a reader that falls behind is disconnected, and the others continue', async () => {
  let n = 0
  const { feed, timers } = setUp(() => `"${'x'.repeat(300_000)}${n++}"`)
  const lazy = feed.open()[Symbol.asyncIterator]()
  const keen = feed.open()[Symbol.asyncIterator]()
  for (let i = 0; i < 8; i++) {
    await timers.advance(TICK_MS)
    assert.equal((await keen.next()).done, false)
  }
  assert.equal((await lazy.next()).done, true)
  feed.close()
  assert.equal((await keen.next()).done, true)
  assert.equal(timers.timerCount, 0)
})

test('the number of readers is limited', () => {
  const { feed } = setUp(() => '{}')
  const readers = Array.from({ length: 64 }, () => feed.open()[Symbol.asyncIterator]())
  assert.throws(() => feed.open(), { code: 'TOO_MANY_STREAMS', status: 503 })
  void readers[0]?.return?.()
  feed.open()
  feed.close()
})

test('each reader gets the events that its filter shows at the time', async () => {
  const events = ['first', 'second'].map((message) => ({ message }) as Event)
  const { feed, timers } = setUp(() => '{}', events)
  let shown = 'first'
  const reader = feed.open(() => (event) => event.message === shown)[Symbol.asyncIterator]()
  await new Promise((resolve) => setImmediate(resolve))
  for (shown of ['first', 'second']) {
    await timers.advance(TICK_MS)
    assert.deepEqual(String((await reader.next()).value).match(/first|second/g), [shown])
  }
  await reader.return?.()
})
