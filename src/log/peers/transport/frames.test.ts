// Tests framing with arbitrary chunk boundaries, invalid lengths and bad checksums.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { FrameReader, frameHeader } from './frames.ts'

const frameOf = (payload: Uint8Array): Uint8Array => new Uint8Array(Buffer.concat([frameHeader([payload]), payload]))
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

test('a frame has exactly these bytes, however its payload is chunked', () => {
  const text = new TextEncoder().encode('123456789')
  // 0xe3069283 is the standard CRC-32C check value, the checksum of "123456789".
  assert.equal(hex(frameHeader([text])), '00000009e3069283')
  assert.equal(hex(frameHeader([text.subarray(0, 2), text.subarray(2)])), '00000009e3069283')
})

test('no payload refers to a borrowed chunk, whether it lies within the chunk or continues in the next', () => {
  const sent = [Uint8Array.of(1, 2, 3), Uint8Array.of(4, 5, 6, 7)]
  const stream = Buffer.concat(sent.map(frameOf))
  const reader = new FrameReader({ frameBytesMax: 100 })
  const got = [stream.subarray(0, -2), stream.subarray(-2)].flatMap((chunk) => {
    const payloads = reader.push(chunk, true)
    chunk.fill(0)
    return payloads
  })
  assert.deepEqual(got, sent)
})

test('payloads are returned complete and in order, however the stream is chunked', async () => {
  const payload = fc.oneof(
    fc.uint8Array({ maxLength: 40 }),
    fc.nat(5_000).map((size) => new Uint8Array(size).fill(size)),
  )
  await fc.assert(
    fc.property(
      fc.array(payload, { maxLength: 12 }),
      fc.iterator(fc.nat(3_000), { minLength: Infinity }),
      (sent, cuts) => {
        const stream = Buffer.concat(sent.map(frameOf))
        const reader = new FrameReader({ frameBytesMax: 5_000 })
        const got: string[] = []
        for (let at = 0; at < stream.byteLength;) {
          const size = 1 + (cuts.next().value ?? 0)
          got.push(...reader.push(stream.subarray(at, at + size)).map(hex))
          at += size
        }
        assert.deepEqual(got, sent.filter(({ byteLength }) => byteLength > 0).map(hex))
        assert.equal(reader.fault, undefined)
      },
    ),
  )
})

test('an oversized length fails as soon as the header is read, and earlier frames are still delivered', () => {
  const reader = new FrameReader({ frameBytesMax: 100 })
  const header = frameHeader([new Uint8Array(101)])
  const got = reader.push(Buffer.concat([frameOf(Uint8Array.of(1)), header]))
  assert.deepEqual(got.map(hex), ['01'])
  assert.match(reader.fault ?? '', /101 bytes, but at most 100/)
  assert.deepEqual(reader.push(frameOf(Uint8Array.of(2))), [], 'nothing after a fault')
})

test('every flipped bit of a frame is a fault or leaves it incomplete', () => {
  const frame = frameOf(new Uint8Array(50).map((_, i) => i))
  for (let bit = 0; bit < frame.byteLength * 8; bit++) {
    const flipped = frame.slice()
    flipped[bit >> 3]! ^= 1 << (bit & 7)
    const reader = new FrameReader({ frameBytesMax: 1_000 })
    assert.deepEqual(reader.push(flipped), [], `bit ${bit}`)
    if (bit >= 32) assert.match(reader.fault ?? '', /checksum/)
  }
})

test('arbitrary bytes never throw, and never make the reader buffer more than the limit', async () => {
  await fc.assert(
    fc.property(fc.array(fc.uint8Array({ maxLength: 60 }), { maxLength: 10 }), (chunks) => {
      const reader = new FrameReader({ frameBytesMax: 256 })
      for (const chunk of chunks) {
        for (const payload of reader.push(chunk)) assert.ok(payload.byteLength <= 256)
      }
    }),
  )
})

test('the rest of a payload can be read directly into its buffer, and is verified there', () => {
  const payload = new Uint8Array(100).map((_, i) => i)
  const frame = frameOf(payload)
  const reader = new FrameReader({ frameBytesMax: 100 })
  const withRest = (rest: Uint8Array): Uint8Array[] => {
    assert.equal(reader.lendRoom(1), undefined)
    reader.push(frame.subarray(0, -60))
    assert.equal(reader.lendRoom(61), undefined)
    const room = reader.lendRoom(60)!
    room.set(rest)
    return reader.push(room)
  }
  assert.deepEqual(withRest(frame.subarray(-60)), [payload])
  assert.deepEqual(withRest(new Uint8Array(60)), [])
  assert.match(reader.fault ?? '', /checksum/)
})
