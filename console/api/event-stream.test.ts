// Tests that events are parsed intact, wherever the network splits the stream.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { EventStreamParser } from './event-stream.ts'

test('any split of the stream gives the same events', () => {
  const text = ': hello\n\nevent: stats\ndata: {"a":1}\n\ndata: one\ndata: two\nid: 7\n\nevent: cut'
  for (let cut = 0; cut <= text.length; cut++) {
    const parser = new EventStreamParser()
    const events = [...parser.push(text.slice(0, cut)), ...parser.push(text.slice(cut))]
    assert.deepEqual(events, [
      { event: 'stats', data: '{"a":1}' },
      { event: 'message', data: 'one\ntwo', id: '7' },
    ])
  }
})
