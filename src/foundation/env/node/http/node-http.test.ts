// Tests streamed responses over real HTTP: chunks arrive as they are produced, streaming stops when the client disconnects, and a
// truncated body never looks complete. Also tests the limits on requests and unread responses.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:net'
import { afterEach, test } from 'node:test'
import { HTTP_BODY_BYTES_MAX } from '../../http.ts'
import type { NetListener } from '../../network.ts'
import { eventually } from '../testing/event-loop.ts'
import { NodeHttp } from './node-http.ts'
import { realTime } from '../real-time.ts'

let listener: NetListener | undefined
afterEach(() => listener?.close())

async function serve(body: () => AsyncIterable<string | Uint8Array>): Promise<string> {
  listener = await new NodeHttp().listen({ host: '127.0.0.1', port: 0 }, () => ({
    status: 200,
    contentType: 'text/plain',
    body: body(),
  }))
  return `http://127.0.0.1:${listener.address.port}/`
}

test('a chunk arrives before the next one is produced', async () => {
  const next = Promise.withResolvers<void>()
  const url = await serve(async function* () {
    yield 'one '
    await next.promise
    yield 'two'
  })
  const response = await fetch(url)
  assert.equal(response.headers.get('content-length'), null)
  let received = ''
  const decoder = new TextDecoder()
  for await (const chunk of response.body!) {
    received += decoder.decode(chunk)
    if (received === 'one ') next.resolve()
  }
  assert.equal(received, 'one two')
})

test('streaming waits for a client that is not reading, and stops when it disconnects', async () => {
  const ended = Promise.withResolvers<number>()
  const url = await serve(async function* () {
    let made = 0
    try {
      while (true) {
        made++
        yield 'x'.repeat(1 << 20)
      }
    } finally {
      ended.resolve(made)
    }
  })
  const abort = new AbortController()
  await fetch(url, { signal: abort.signal })
  abort.abort()
  assert.ok((await ended.promise) < 100)
})

test('small pieces of bytes wait for a client that is not reading, and keep their place among others', async () => {
  const sizes = [1, 4000, 15, 0, 16, 3999, 4001, 256, 3000, 3001, 3002, 3003]
  const pieceOf = (i: number): string => String(i % 10).repeat(sizes[i % sizes.length]!)
  const count = 20_000
  let produced = 0
  const url = await serve(async function* () {
    for (; produced < count; produced++) yield produced % 50 === 49 ? pieceOf(produced) : Buffer.from(pieceOf(produced))
  })
  const response = await fetch(url)
  assert.ok(produced < count)
  assert.ok((await response.text()) === Array.from({ length: count }, (_, i) => pieceOf(i)).join(''))
})

test('a body iterator that throws closes the connection', async () => {
  const url = await serve(async function* () {
    yield 'part'
    await Promise.reject(new Error('planned'))
  })
  await assert.rejects(fetch(url).then((response) => response.text()))
})

test('a proxy that speaks HTTP/1.0 is told not to buffer a stream, and gets a reset if the stream fails', async () => {
  const received = Promise.withResolvers<void>()
  await serve(async function* () {
    yield 'part'
    await received.promise
    throw new Error('planned')
  })
  const socket = connect(listener!.address.port, '127.0.0.1')
  socket.write('GET / HTTP/1.0\r\n\r\n')
  assert.match(String(await once(socket, 'data')), /^x-accel-buffering: no\r$/m)
  received.resolve()
  await assert.rejects(once(socket, 'end'), { code: 'ECONNRESET' })
})

test('a watched exchange is over when its response is sent, or when the client disconnects, also if it was pipelined', async () => {
  const signals: AbortSignal[] = []
  const allArrived = Promise.withResolvers<void>()
  listener = await new NodeHttp().listen({ host: '127.0.0.1', port: 0 }, async ({ path, watchExchange }) => {
    const signal = watchExchange!()
    if (signals.push(signal) === 3) allArrived.resolve()
    if (path === '/wait') await once(signal, 'abort')
    return { status: 200, contentType: 'text/plain', body: '' }
  })
  const socket = connect(listener.address.port, '127.0.0.1')
  socket.write(['/now', '/wait', '/wait'].map((path) => `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`).join(''))
  await Promise.all([allArrived.promise, once(socket, 'data')])
  assert.deepEqual(
    signals.map(({ aborted }) => aborted),
    [true, false, false],
  )
  socket.destroy()
  await Promise.all(signals.slice(1).map((signal) => once(signal, 'abort')))
})

const LOCAL = { host: '127.0.0.1', port: 0 }
const GET = 'GET / HTTP/1.1\r\nhost: a\r\n\r\n'
const textResponse = (body: string | Uint8Array) => ({ status: 200, contentType: 'text/plain', body })

test('a request body may have 64 KiB', async () => {
  listener = await new NodeHttp().listen(LOCAL, () => textResponse(''))
  const url = `http://127.0.0.1:${listener.address.port}/`
  const post = async (bytes: number) => (await fetch(url, { method: 'POST', body: 'x'.repeat(bytes) })).status
  assert.deepEqual([await post(HTTP_BODY_BYTES_MAX), await post(HTTP_BODY_BYTES_MAX + 1)], [200, 413])
})

test('a connection may have 32 pipelined requests', async () => {
  const released = Promise.withResolvers<void>()
  let started = 0
  listener = await new NodeHttp().listen(LOCAL, () => {
    started++
    return released.promise.then(() => textResponse(''))
  })
  const socket = connect(listener.address).resume()
  socket.write(GET.repeat(32))
  await eventually(() => started === 32)
  socket.write(GET)
  await once(socket, 'close')
  released.resolve()
  assert.equal(started, 32)
})

test('pipelined requests share a limit of bytes, which their connection gives back when it closes', async () => {
  let started = 0
  let usedBytes = (): number => 0
  const memory = { bytesMax: Infinity, track: (used: () => number) => (usedBytes = used), onEvicted: () => {} }
  listener = await new NodeHttp().listen(LOCAL, () => new Promise(() => started++), { memory })
  const large = `GET / HTTP/1.1\r\nhost: a\r\nx: ${'x'.repeat(100_000)}\r\n\r\n`.repeat(30)
  const [first, second] = [connect(listener.address), connect(listener.address)]
  first.write(large)
  await eventually(() => started === 30)
  await new Promise((resolve) =>
    second
      .on('error', () => {})
      .on('close', resolve)
      .resume()
      .write(large),
  )
  assert.equal(started, 43)
  first.destroy()
  await eventually(() => usedBytes() === 0)
})

test('an unread response that fills the memory gets others refused, until it has stalled and is closed', async (t) => {
  // Larger than the socket buffers.
  const body = new Uint8Array(32 * 1024 * 1024)
  let usedBytes = (): number => 0
  let evicted = 0
  const memory = {
    bytesMax: body.length,
    track: (used: () => number) => (usedBytes = used),
    onEvicted: () => evicted++,
  }
  listener = await new NodeHttp().listen(
    LOCAL,
    ({ path }) => textResponse(body.subarray(0, Number(path.slice(1)) || Infinity)),
    { memory },
  )
  const url = `http://127.0.0.1:${listener.address.port}/`
  const get = async (bytes: number): Promise<number> => {
    const response = await fetch(`${url}${bytes}`)
    await response.arrayBuffer()
    return response.status
  }
  let nowMs = 0
  const clock = t.mock.method(realTime, 'monotonicMs', () => nowMs)
  const stuck = connect(listener.address).pause()
  t.after(() => stuck.destroy())
  stuck.write(GET)
  await once(stuck, 'readable')
  assert.equal(usedBytes(), body.length)
  assert.deepEqual([await get(65_535), await get(65_536), evicted], [200, 503, 0])
  // The OS may take more of the body for a while, which counts as progress.
  for (let i = 0; i < 100 && (await get(65_536)) === 503; i++) nowMs += 5_001
  clock.mock.restore()
  assert.equal(evicted, 1)
  await eventually(() => usedBytes() === 0)
})
