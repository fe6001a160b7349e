// Tests the cursor against a naive reference parser, on valid and corrupt records of all sizes. Its fast path for short varints must
// give the same results.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { RecordCursor } from './record-cursor.ts'
import { putVarint, putVarlong } from './varint.ts'

interface Sample {
  readonly timestampDelta: number
  readonly offsetDelta: number
  readonly keyBytes: number
  readonly valueBytes: number
  readonly headers: number
}

/** Sizes around the points where a zigzag varint needs another byte. */
const sizes = fc.constantFrom(0, 1, 2, 62, 63, 64, 65, 300, 8190, 8191, 8192, 9000)
const samples = fc.array(
  fc.record<Sample>({
    timestampDelta: fc.oneof(sizes, fc.integer({ min: -9000, max: 9000 }), fc.maxSafeInteger()),
    offsetDelta: fc.oneof(sizes, fc.integer()),
    keyBytes: fc.oneof(fc.constant(-1), sizes),
    valueBytes: fc.oneof(fc.constant(-1), sizes),
    headers: fc.constantFrom(0, 0, 0, 1, 2),
  }),
  { minLength: 1, maxLength: 5 },
)

function written(records: readonly Sample[]): Uint8Array {
  const out = new Uint8Array(200_000)
  let at = 0
  for (const { timestampDelta, offsetDelta, keyBytes, valueBytes, headers } of records) {
    const body = new Uint8Array(30_000)
    let end = putVarint(body, putVarlong(body, 1, timestampDelta), offsetDelta)
    end = putVarint(body, end, keyBytes) + Math.max(0, keyBytes)
    end = putVarint(body, end, valueBytes) + Math.max(0, valueBytes)
    end = putVarint(body, end, headers)
    for (let i = 0; i < headers; i++) end = putVarint(body, putVarint(body, end, 3) + 3, -1)
    at = putVarint(out, at, end)
    out.set(body.subarray(0, end), at)
    at += end
  }
  return out.subarray(0, at)
}

class Wrong extends Error {}

/** The reference parser. It reads records until the end or the first malformed one. */
function plainly(bytes: Uint8Array): string[] {
  let at = 0
  let end = 0
  const number = (bits: 32 | 64): number => {
    let value = 0n
    for (let shift = 0; ; shift += 7) {
      if (at >= end || shift >= bits) throw new Wrong()
      const byte = BigInt(bytes[at++]!)
      value |= (byte & 127n) << BigInt(shift)
      if (byte < 128n) break
    }
    const signed = Number((value >> 1n) ^ -(value & 1n))
    if (value >> BigInt(bits) !== 0n) throw new Wrong()
    return signed
  }
  const field = (lengthMin: number): string => {
    const length = number(32)
    if (length < lengthMin || length > end - at) throw new Wrong()
    const from = at
    at += Math.max(0, length)
    return `${from}+${length}`
  }
  const record = (): string => {
    end = bytes.length
    const length = number(32)
    if (length < 0 || length > end - at) throw new Wrong()
    end = at + length
    at++
    const head = `${number(64)} ${number(32)} ${field(-1)} ${field(-1)}`
    const headers = number(32)
    const headersAt = at
    if (headers < 0) throw new Wrong()
    for (let i = 0; i < headers; i++) {
      field(0)
      field(-1)
    }
    if (at !== end) throw new Wrong()
    return `${head} ${headers}@${headersAt}`
  }
  const found: string[] = []
  try {
    while (at < bytes.length) found.push(record())
  } catch (error) {
    if (!(error instanceof Wrong)) throw error
    found.push('wrong')
  }
  return found
}

function byCursor(bytes: Uint8Array): string[] {
  const found: string[] = []
  const cursor = new RecordCursor(bytes, 0, bytes.length)
  while (cursor.next()) {
    const { timestampDelta, offsetDelta, keyAt, keyBytes, valueAt, valueBytes } = cursor
    const head = `${timestampDelta} ${offsetDelta} ${keyAt}+${keyBytes} ${valueAt}+${valueBytes}`
    found.push(`${head} ${cursor.headerCount}@${cursor.headersAt}`)
  }
  if (cursor.fault !== undefined) found.push('wrong')
  return found
}

test('records are read correctly for every varint length', async () => {
  await fc.assert(
    fc.property(samples, (records) => {
      const bytes = written(records)
      const found = byCursor(bytes)
      assert.deepEqual(found, plainly(bytes))
      assert.equal(found.length, records.length)
      assert.ok(!found.includes('wrong'))
    }),
    { numRuns: 500 },
  )
})

test('in corrupt or truncated input, exactly the records before the first bad one are read', async () => {
  const harm = fc.record({ at: fc.nat(40), byte: fc.nat(255) })
  await fc.assert(
    fc.property(samples, fc.array(harm, { maxLength: 3 }), fc.nat(60), (records, harms, cut) => {
      const whole = written(records)
      for (const { at, byte } of harms) whole[Math.min(at, whole.length - 1)] = byte
      const bytes = whole.subarray(0, Math.max(1, whole.length - cut))
      assert.deepEqual(byCursor(bytes), plainly(bytes))
    }),
    { numRuns: 3000 },
  )
})
