import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { ClusterEventStream } from '../watch/feed.ts'
import { monitoringHandlers } from './handlers/watch.ts'
import type { IsAuthorized } from './operation.ts'
import { eventFilter } from './visible.ts'

test('the stream names only the damaged topics that its reader may describe', async () => {
  const status = (topics: readonly (string | null)[]): string =>
    JSON.stringify({ nodes: [{ damage: { ranges: topics.map((topic) => ({ topic })) } }] })
  const feed = new ClusterEventStream({
    timers: new FakeClock(),
    nodeCount: () => 3,
    log: new FakeLogger(),
    watch: { stats: () => Promise.resolve([]), events: () => Promise.resolve({ events: [], next: '' }) },
    cluster: () => Promise.resolve(status(['open', 'secret'])),
  })
  const may: IsAuthorized = (_operation, _type, name) => name === 'open'
  const stream = (await monitoringHandlers.stream(
    {} as never,
    { feed } as never,
    may,
    {} as never,
    {} as never,
  )) as AsyncIterable<string>
  const { value } = await stream[Symbol.asyncIterator]().next()
  feed.close()
  assert.ok(String(value).includes(status(['open', null])), String(value))
})

test('a caller who may describe no topic sees that a frozen node has lost a peer', () => {
  const isVisible = eventFilter(() => false, { topics: () => assert.fail('no topic is checked') })
  assert.ok(isVisible({ kind: 'node', fields: { node: 2, reason: 'lost', frozenMs: 900 } } as never))
  assert.ok(!isVisible({ kind: 'node', fields: { node: 2, log: 'secret-0' } } as never))
})
