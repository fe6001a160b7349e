// Tests that the frame splitter yields the same frames however the stream is chunked, and rejects a bad size before allocating.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { ProtocolError } from './errors.ts'
import { FrameSplitter } from './frames.ts'

function framed(payload: Uint8Array): Buffer {
  const size = Buffer.alloc(4)
  size.writeInt32BE(payload.length)
  return Buffer.concat([size, payload])
}

test('frames come out complete and in order, however the stream is chunked', async () => {
  const frames = fc.array(fc.uint8Array({ maxLength: 300 }), { maxLength: 12 })
  const cuts = fc.array(fc.integer({ min: 1, max: 200 }), { minLength: 1, maxLength: 20 })
  await fc.assert(
    fc.property(frames, cuts, (payloads, sizes) => {
      const stream = Buffer.concat(payloads.map(framed))
      const splitter = new FrameSplitter({ frameBytesMax: 300 })
      const out: Uint8Array[] = []
      for (let at = 0, i = 0; at < stream.length; i++) {
        const size = sizes[i % sizes.length]!
        out.push(...splitter.push(new Uint8Array(stream.subarray(at, at + size))))
        at += size
      }
      assert.deepEqual(out.map(hex), payloads.map(hex))
      assert.equal(splitter.bufferedBytes, 0)
    }),
  )
})

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

test('a frame within one chunk is not copied', () => {
  const chunk = framed(new Uint8Array([1, 2, 3]))
  const [frame] = new FrameSplitter({ frameBytesMax: 10 }).push(chunk)
  assert.equal(frame?.buffer, chunk.buffer)
})

test('sizes that are negative or too large are refused before anything is allocated', () => {
  for (const size of [-1, -0x80000000, 101, 0x7fffffff]) {
    const chunk = Buffer.alloc(4)
    chunk.writeInt32BE(size)
    const splitter = new FrameSplitter({ frameBytesMax: 100 })
    assert.throws(() => splitter.push(chunk), ProtocolError)
  }
})

test('a TLS handshake is named as the likely cause of an oversized frame', () => {
  const push = (...bytes: number[]) => new FrameSplitter({ frameBytesMax: 100 }).push(Uint8Array.from(bytes))
  assert.throws(() => push(0x16, 0x03, 0x01, 0x02), /began a TLS handshake/)
  assert.throws(() => push(0x47, 0x45, 0x54, 0x20), /are allowed$/)
})

test("a large frame's buffer stays small at first, and gets its full size once much has arrived", () => {
  const announced = 100_000_000
  const splitter = new FrameSplitter({ frameBytesMax: announced })
  const head = Buffer.alloc(4)
  head.writeInt32BE(announced)
  splitter.push(head)
  assert.ok(splitter.allocatedBytes <= 20_480, `${splitter.allocatedBytes} bytes for nothing`)
  const chunk = new Uint8Array(65_536)
  const rooms: number[] = []
  while (splitter.bufferedBytes < 2_000_000) {
    splitter.push(chunk)
    rooms.push(splitter.allocatedBytes)
    if (splitter.bufferedBytes <= 98_304) assert.ok(splitter.allocatedBytes <= 98_304)
  }
  assert.ok(new Set(rooms).size <= 4, `room was ${[...new Set(rooms)].join(', ')}`)
  assert.equal(splitter.allocatedBytes, announced)
})

test('an ended stream frees the buffer of its incomplete frame immediately', () => {
  const splitter = new FrameSplitter({ frameBytesMax: 50_000_000 })
  const stream = framed(new Uint8Array(50_000_000))
  splitter.push(stream.subarray(0, 1_000_000))
  splitter.push(stream.subarray(1_000_000, 2_000_000))
  const before = process.memoryUsage().arrayBuffers
  splitter.discard()
  assert.ok(process.memoryUsage().arrayBuffers <= before - 50_000_000)
  assert.equal(splitter.announcedBytes + splitter.bufferedBytes, 0)
})

test('the first bytes of an incomplete frame can be inspected', () => {
  const splitter = new FrameSplitter({ frameBytesMax: 100 })
  const stream = framed(new Uint8Array([1, 2, 3, 4, 5, 6]))
  splitter.push(stream.subarray(0, 7))
  assert.equal(splitter.receivedPrefix(4), undefined)
  splitter.push(stream.subarray(7, 8))
  assert.deepEqual([...(splitter.receivedPrefix(4) ?? [])], [1, 2, 3, 4])
  splitter.push(stream.subarray(8))
  assert.equal(splitter.receivedPrefix(4), undefined, 'it is whole and was given out')
})

test('a large frame grows with what has arrived', () => {
  const payload = new Uint8Array(5_000_000).map((_, i) => i % 251)
  const stream = framed(payload)
  const splitter = new FrameSplitter({ frameBytesMax: 100_000_000 })
  const out: Uint8Array[] = []
  for (let at = 0; at < stream.length; at += 65_536) {
    out.push(...splitter.push(stream.subarray(at, at + 65_536)))
  }
  assert.equal(out.length, 1)
  assert.ok(Buffer.from(out[0]!).equals(payload))
})

test('bytes received into a lent buffer yield the same frames, even when the buffer grows', () => {
  const payloads = [2_500_000, 7, 150_000].map((size) => new Uint8Array(size).map((_, i) => i % 251))
  const stream = Buffer.concat(payloads.map(framed))
  const splitter = new FrameSplitter({ frameBytesMax: 100_000_000 })
  const out: Uint8Array[] = []
  let lentBytes = 0
  for (let at = 0; at < stream.length;) {
    const room = splitter.lendFrameBuffer(100)
    const target = (room ?? new Uint8Array(1000)).subarray(0, 70_000)
    const bytes = stream.copy(target, 0, at)
    out.push(...splitter.push(target.subarray(0, bytes)))
    at += bytes
    if (room !== undefined) lentBytes += bytes
  }
  assert.ok(Buffer.concat(out.map(framed)).equals(stream))
  assert.ok(lentBytes > 0.99 * stream.length)
})

test('a lent buffer is not freed, because the OS may still write to it', () => {
  const splitter = new FrameSplitter({ frameBytesMax: 1000 })
  splitter.push(framed(new Uint8Array(1000)).subarray(0, 104))
  assert.equal(splitter.lendFrameBuffer(901), undefined)
  const room = splitter.lendFrameBuffer(900)
  splitter.discard()
  assert.equal(room?.length, 900)
})

test('no frame refers to a borrowed chunk, and a supplied buffer is filled completely', async () => {
  const frames = fc.array(fc.uint8Array({ maxLength: 300, size: 'max' }), { maxLength: 12 })
  const cuts = fc.array(fc.tuple(fc.integer({ min: 1, max: 900 }), fc.boolean()), { minLength: 1, maxLength: 20 })
  await fc.assert(
    fc.property(frames, cuts, (payloads, chunks) => {
      const stream = Buffer.concat(payloads.map(framed))
      const supplied: Uint8Array[] = []
      const bufferFor = (apiKey: number, size: number): Uint8Array | undefined =>
        apiKey % 2 === 0 ? supplied[supplied.push(new Uint8Array(size).fill(0xa5)) - 1] : undefined
      const splitter = new FrameSplitter({ frameBytesMax: 300, bufferFor })
      const out: Uint8Array[] = []
      for (let at = 0, i = 0; at < stream.length; i++) {
        const [size, isBorrowed] = chunks[i % chunks.length]!
        const chunk = new Uint8Array(stream.subarray(at, at + size))
        out.push(...splitter.push(chunk, isBorrowed))
        if (isBorrowed) chunk.fill(0xdb)
        at += size
      }
      assert.deepEqual(out.map(hex), payloads.map(hex))
      assert.ok(supplied.every((buffer) => out.includes(buffer) && buffer[1]! % 2 === 0))
    }),
  )
})

test('discarding an incomplete frame does not free a supplied buffer', () => {
  const supplied = new Uint8Array(100)
  const splitter = new FrameSplitter({ frameBytesMax: 100, bufferFor: () => supplied })
  splitter.push(framed(new Uint8Array(100)).subarray(0, 50))
  splitter.discard()
  assert.equal(supplied.length, 100)
})
