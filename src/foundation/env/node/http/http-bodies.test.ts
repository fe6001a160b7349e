import assert from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { test } from 'node:test'
import { HTTP_BODY_BYTES_MAX } from '../../http.ts'
import { RequestBodies } from './http-bodies.ts'

const MIB = 1024 * 1024
const newBodies = (): RequestBodies => new RequestBodies(() => ({ bytesMax: MIB, isBinary: true }), 2 * MIB)
const newRequest = (headers = {}): IncomingMessage => Object.assign(new EventEmitter(), { headers }) as IncomingMessage

test('a binary body that arrives byte by byte stays whole', async () => {
  const request = newRequest()
  const reading = newBodies().read(request, '/')
  const bytes = Buffer.from(Array.from({ length: 1_000 }, (_, i) => (i * 7) % 251))
  for (const byte of bytes) request.emit('data', Buffer.of(byte))
  request.emit('end')
  assert.deepEqual(await reading, { text: '', bytes })
})

test('a body whose declared size will not fit is refused early', async () => {
  const bodies = newBodies()
  const request = newRequest({ 'content-length': String(MIB) })
  bodies.hold(newRequest(), '/', 1.5 * MIB)
  const reading = bodies.read(request, '/')
  request.emit('data', Buffer.alloc(HTTP_BODY_BYTES_MAX + 1))
  request.emit('end')
  assert.partialDeepStrictEqual(await reading, { status: 503 })
})

test('what a handler holds shares one limit with the bodies that are arriving', async () => {
  const bodies = newBodies()
  const [first, second, third] = [newRequest(), newRequest(), newRequest()]
  assert.ok(bodies.hold(first, '/', 3 * MIB), 'a request that is alone')
  assert.ok(bodies.hold(second, '/', HTTP_BODY_BYTES_MAX))
  assert.ok(!bodies.hold(second, '/', MIB))
  const reading = bodies.read(third, '/')
  third.emit('data', Buffer.alloc(MIB))
  assert.partialDeepStrictEqual(await reading, { status: 503 })
  for (const request of [first, second, third]) bodies.release(request)
  assert.equal(bodies.bytes, 0)
})
