import assert from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import type { ServerResponse } from 'node:http'
import { Socket } from 'node:net'
import { test } from 'node:test'
import { EVICTED_AFTER_MS, IdleConnections } from './idle-connections.ts'

test('only connections without a request give way, the longest idle first, and none that was just used', () => {
  let nowMs = 0
  const idle = new IdleConnections(() => nowMs)
  const request = (socket: Socket) => {
    const response = new EventEmitter() as ServerResponse
    idle.serve(socket, response)
    return () => response.emit('finish')
  }
  const [reused, early, pipelining, closed, busy] = [
    new Socket(),
    new Socket(),
    new Socket(),
    new Socket(),
    new Socket(),
  ]
  for (const socket of [reused, closed, early, busy]) request(socket)()
  request(busy)
  request(pipelining)
  request(pipelining)()
  closed.emit('close')
  nowMs = 1
  request(reused)()
  assert.equal(idle.takeEvictable(), undefined)
  nowMs = EVICTED_AFTER_MS
  assert.equal(idle.takeEvictable(), early)
  assert.equal(idle.takeEvictable(), undefined)
  nowMs++
  assert.equal(idle.takeEvictable(), reused)
  assert.equal(idle.takeEvictable(), undefined)
})
