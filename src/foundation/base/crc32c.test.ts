// Tests CRC-32C against known vectors, and the native and table-driven implementations against each other.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { crc32c, crc32cTableDriven, crc32cCombine } from './crc32c.ts'

const ascii = (text: string): Uint8Array => new TextEncoder().encode(text)

/** A reference implementation that computes CRC-32C one bit at a time. */
function reference(bytes: Uint8Array): number {
  let crc = 0xffffffff
  for (const byte of bytes) {
    crc ^= byte
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1
  }
  return ~crc >>> 0
}

test('gives the known check values (RFC 3720, B.4)', () => {
  assert.equal(crc32c(ascii('123456789')), 0xe3069283)
  assert.equal(crc32c(new Uint8Array(32)), 0x8a9136aa)
  assert.equal(crc32c(new Uint8Array(32).fill(0xff)), 0x62a8ab43)
  assert.equal(crc32c(new Uint8Array(0)), 0)
})

test('both implementations match the bitwise reference at every length and alignment', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 1200 }), fc.nat(7), (bytes, skip) => {
      const view = bytes.subarray(Math.min(skip, bytes.length))
      assert.equal(crc32c(view), reference(view))
      assert.equal(crc32cTableDriven(view), reference(view))
    }),
    { numRuns: 300 },
  )
})

test('a CRC can be continued by passing the CRC of the preceding bytes as the seed', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 900 }), fc.nat(900), (bytes, at) => {
      const head = bytes.subarray(0, at)
      const tail = bytes.subarray(at)
      assert.equal(crc32c(tail, crc32c(head)), reference(bytes))
      assert.equal(crc32cTableDriven(tail, crc32cTableDriven(head)), reference(bytes))
    }),
    { numRuns: 300 },
  )
})

test('combining two CRCs gives the CRC of the concatenation', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 900 }), fc.nat(900), (bytes, at) => {
      const [head, tail] = [bytes.subarray(0, at), bytes.subarray(at)]
      assert.equal(crc32cCombine(crc32c(head), crc32c(tail), tail.length), crc32c(bytes))
    }),
    { numRuns: 300 },
  )
  const head = ascii('head')
  // These sizes collide in the same slot of the power cache.
  for (const bytes of [256, 512, 256, 0, 1024, 512]) {
    const tail = new Uint8Array(bytes).fill(bytes % 251)
    assert.equal(crc32cCombine(crc32c(head), crc32c(tail), bytes), crc32c(tail, crc32c(head)))
  }
  const large = new Uint8Array(3_000_001).fill(5)
  assert.equal(crc32cCombine(crc32c(head), crc32c(large), large.length), crc32c(large, crc32c(head)))
})
