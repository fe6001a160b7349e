// Compares the decoders that reuse memory with the portable ones and with other libraries, on valid, corrupt and oversized input.

import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { test } from 'node:test'
import { constants, gzipSync, zstdCompressSync } from 'node:zlib'
import * as fc from 'fast-check'
import { compressFrameSync, compressSync, decompressFrameSync } from 'lz4-napi'
import { type Codec, compress, decompress, decompressUsing, inspectDecompressed } from '../codecs.ts'
import { large, xerial } from '../testing/codec-samples.ts'
import { xxhash32 } from '../xxhash32.ts'
import { SCRATCH_INPUT_BYTES, SCRATCH_OUTPUT_BYTES } from './block-decoders.ts'
import { DecompressionScratch } from './scratch.ts'

const snappyjs: { compress(input: Uint8Array): Uint8Array; uncompress(input: Uint8Array): Uint8Array } = createRequire(
  import.meta.url,
)('snappyjs')

const COMPRESSED = ['gzip', 'snappy', 'lz4', 'zstd'] as const
const MAX = 1 << 25
const RUNS = { numRuns: process.env['EXHAUSTIVE_TESTS'] === undefined ? 300 : 5_000 }
const scratch = new DecompressionScratch()

/** Returns the portable decoder's output, after checking that the scratch gives the same result, whatever its memory holds. */
function agreed(codec: Codec, input: Uint8Array, maxBytes = MAX, reused = scratch): Uint8Array | undefined {
  const expected = decompressUsing(undefined, codec, input, maxBytes, 'strict')
  for (const stale of [0xa5, 0x00]) {
    reused.output.fill(stale, 0, 1 << 16)
    const actual = decompressUsing(reused, codec, input, maxBytes, 'strict')
    if (expected.kind !== 'ok' || actual.kind !== 'ok') assert.deepEqual(actual, expected)
    else assert.equal(Buffer.compare(actual.bytes, expected.bytes), 0)
  }
  return expected.kind === 'ok' ? expected.bytes : undefined
}

const same = (actual: Uint8Array | undefined, expected: Uint8Array): void =>
  assert.ok(actual !== undefined && Buffer.compare(actual, expected) === 0)

/** Text with repetitions at many distances and of many lengths. */
const content = fc
  .array(fc.tuple(fc.string({ maxLength: 40 }), fc.nat(12)), { maxLength: 30, size: 'max' })
  .map((parts) => Buffer.from(parts.map(([text, times]) => text.repeat(times)).join('')))

/** Overwrites a few bytes, and sometimes cuts off the end or appends bytes. */
const damage = fc
  .record({
    edits: fc.array(fc.tuple(fc.nat(), fc.oneof(fc.nat(255), fc.constantFrom(0, 1, 0x0f, 0xf0, 0xff))), {
      maxLength: 2,
    }),
    cut: fc.oneof({ arbitrary: fc.constant(0), weight: 3 }, fc.nat(9)),
    extra: fc.oneof({ arbitrary: fc.constant(new Uint8Array(0)), weight: 5 }, fc.uint8Array({ maxLength: 4 })),
  })
  .map(({ edits, cut, extra }) => (bytes: Uint8Array): Uint8Array => {
    const copy = Buffer.concat([bytes.subarray(0, Math.max(0, bytes.length - cut)), extra])
    if (copy.length > 0) for (const [at, byte] of edits) copy[at % copy.length] = byte
    return copy
  })

/** A frame as Java's producer writes it, without a content size. */
const streamedZstd = (bytes: Uint8Array): Uint8Array =>
  zstdCompressSync(bytes, { params: { [constants.ZSTD_c_contentSizeFlag]: 0, [constants.ZSTD_c_checksumFlag]: 1 } })

const WRITERS: Readonly<Record<(typeof COMPRESSED)[number], readonly ((bytes: Uint8Array) => Uint8Array)[]>> = {
  gzip: [(bytes) => gzipSync(bytes), (bytes) => gzipSync(bytes, { level: 0 })],
  zstd: [(bytes) => zstdCompressSync(bytes), streamedZstd],
  lz4: [
    (bytes) => compress('lz4', bytes),
    (bytes) => compressFrameSync(Buffer.from(bytes), { contentChecksum: true, blockChecksums: true }),
  ],
  snappy: [(bytes) => compress('snappy', bytes), (bytes) => snappyjs.compress(bytes)],
}

for (const codec of COMPRESSED) {
  test(`${codec}: corrupt and oversized input gets the same verdict, and does not affect the next batch`, async () => {
    const limit = fc.option(fc.integer({ min: -20, max: 1 }), { freq: 2 })
    await fc.assert(
      fc.property(content, fc.constantFrom(...WRITERS[codec]), damage, limit, (bytes, write, damaged, slack) => {
        const packed = write(bytes)
        agreed(codec, damaged(packed), slack === null ? MAX : Math.max(0, bytes.length + slack))
        const next = decompressUsing(scratch, codec, packed, MAX, 'strict')
        assert.ok(next.kind === 'ok' && scratch.holds(next.bytes), 'valid input takes the fast path')
        same(next.bytes, bytes)
      }),
      { numRuns: codec === 'gzip' || codec === 'zstd' ? Math.ceil(RUNS.numRuns / 3) : RUNS.numRuns },
    )
    for (const write of WRITERS[codec]) same(agreed(codec, write(large())), large())
  })
}

function lz4Frame(block: Uint8Array): Uint8Array {
  const frame = Buffer.concat([Buffer.from('04224d18604000' + '00000000', 'hex'), block, new Uint8Array(4)])
  if (block.length > 1 << 16) frame[5] = 0x70
  frame[6] = xxhash32(frame, 4, 6) >>> 8
  frame.writeUInt32LE(block.length, 7)
  return frame
}

const littleEndian = (value: number, bytes: number): number[] =>
  Array.from({ length: bytes }, (_, i) => (value >>> (8 * i)) & 0xff)
const varint = (value: number): number[] => (value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varint(value >>> 7)])
const lz4Length = (rest: number): number[] => (rest < 0 ? [] : rest < 255 ? [rest] : [255, ...lz4Length(rest - 255)])

/** Literals and matches that no compressor would choose. Now and then, a match begins just outside the output. */
const sequences = fc
  .array(
    fc.record({
      literals: fc.oneof(
        fc.uint8Array({ minLength: 1, maxLength: 18, size: 'max' }),
        fc.uint8Array({ minLength: 1, maxLength: 300, size: 'max' }),
      ),
      length: fc.oneof(fc.nat(40), fc.nat(600)),
      reach: fc.oneof(
        { arbitrary: fc.nat(34), weight: 8 },
        { arbitrary: fc.nat(), weight: 8 },
        fc.constantFrom(-1, -2, -3),
      ),
      form: fc.nat(3),
    }),
    { minLength: 1, maxLength: 6 },
  )
  .map((all) => (lengthOf: (length: number, form: number) => number) => {
    let written = 0
    const placed = all.map(({ literals, length, reach, form }) => {
      written += literals.length
      const distance = reach >= 0 ? 1 + (reach % written) : [0, written, written + 1][-reach - 1]!
      written += lengthOf(length, form)
      return { literals, length: lengthOf(length, form), distance, form }
    })
    return { placed, written }
  })

/** What the WebAssembly loop alone makes of a block. It writes behind stale bytes, which no match may reach. */
function decodedByLoop(format: 'lz4' | 'snappy', block: Uint8Array, room: number): Uint8Array | undefined {
  const start = 100
  const end = scratch.blockDecoders!.decode(format, block, scratch.output.fill(0xa5, 0, 1 << 16), start, start + room)
  return end === undefined ? undefined : scratch.output.slice(start, end)
}

function assertSameOutcome(actual: Uint8Array | undefined, expected: Uint8Array | undefined): void {
  if (expected === undefined) assert.equal(actual, undefined)
  else same(actual, expected)
}

test('lz4: the WebAssembly loop accepts exactly the blocks that the portable decoder accepts', async () => {
  await fc.assert(
    fc.property(sequences, fc.option(damage, { freq: 2 }), fc.nat(20), fc.nat(12), (place, damaged, missing, last) => {
      const { placed, written } = place((length) => length + 4)
      const elements = placed.flatMap(({ literals, length, distance }) => [
        (Math.min(literals.length, 15) << 4) | Math.min(length - 4, 15),
        ...lz4Length(literals.length - 15),
        ...literals,
        ...littleEndian(distance, 2),
        ...lz4Length(length - 19),
      ])
      const whole = Uint8Array.from([...elements, last << 4, ...Buffer.from('twelve bytes').subarray(0, last)])
      const block = damaged?.(whole) ?? whole
      if (block.length === 0) return
      for (const room of [1 << 16, written + last, Math.max(0, written + last - 1 - missing)]) {
        const expected = agreed('lz4', lz4Frame(block), room)
        assertSameOutcome(decodedByLoop('lz4', block, room), expected)
        if (expected !== undefined) same(decompressFrameSync(Buffer.from(lz4Frame(block))), expected)
      }
    }),
    RUNS,
  )
})

test('snappy: the WebAssembly loop accepts exactly the blocks that the portable decoder accepts', async () => {
  await fc.assert(
    fc.property(sequences, fc.option(damage, { freq: 2 }), fc.constantFrom(0, 0, 0, -1, 1), (place, damaged, error) => {
      const { placed, written } = place((length, form) => (form === 0 ? 4 + (length % 8) : 1 + (length % 64)))
      const elements = placed.flatMap(({ literals, length, distance, form }) => {
        const less = literals.length - 1
        const lengthBytes = Math.max(form + 1, less < 256 ? 1 : 2)
        const tag =
          less < 60 && length % 2 === 0 ? [less << 2] : [(59 + lengthBytes) << 2, ...littleEndian(less, lengthBytes)]
        if (form === 0 && distance < 2048)
          return [...tag, ...literals, 1 | ((length - 4) << 2) | ((distance >>> 8) << 5), distance]
        return [
          ...tag,
          ...literals,
          (form === 3 ? 3 : 2) | ((length - 1) << 2),
          ...littleEndian(distance, form === 3 ? 4 : 2),
        ]
      })
      const block = damaged?.(Uint8Array.from(elements)) ?? Uint8Array.from(elements)
      const raw = Uint8Array.from([...varint(written + error), ...block])
      const expected = agreed('snappy', raw)
      assertSameOutcome(decodedByLoop('snappy', block, written + error), expected)
      if (expected !== undefined) same(snappyjs.uncompress(raw), expected)
      // A chunk may not refer to the chunk before it.
      assert.equal(agreed('snappy', xerial([snappyjs.compress(raw), raw])) === undefined, expected === undefined)
    }),
    RUNS,
  )
})

test('lengths and distances near 2^32 do not wrap around', () => {
  const blocks = [
    [0xfc, 0xff, 0xff, 0xff, 0xff, 0x00, 7],
    [0xfc, 0xfe, 0xff, 0xff, 0xff, 7],
    [0x00, 7, 0x03, 0xff, 0xff, 0xff, 0xff],
    [0x00, 7, 0x03, 0x01, 0x00, 0x00, 0x80],
  ]
  for (const block of blocks) {
    for (const room of [0, 1, 2]) assert.equal(decodedByLoop('snappy', Uint8Array.from(block), room), undefined)
  }
  const endless = new Uint8Array(SCRATCH_INPUT_BYTES).fill(0xff)
  endless[endless.length - 2] = 0
  assert.equal(decodedByLoop('lz4', endless, 1000), undefined)
  endless.set([0x1f, 7, 1, 0])
  assert.equal(decodedByLoop('lz4', endless, 1000), undefined)
})

test('zstd frames that its streaming and one-shot decoders judge differently get the same verdict', () => {
  const frames = {
    'a wrong content size and an empty last block': '28b52ffd 2005 180000 616263 010000',
    'an empty compressed block': '28b52ffd 2003 180000 616263 050000',
    'a window of 1 GiB': '28b52ffd 80a0 20000300 020010 61 030108 61',
    'a block larger than 128 KiB': '28b52ffd a0 00000300 030018 61',
    'no last block': '28b52ffd 0058 180000 616263',
  }
  for (const hex of Object.values(frames)) {
    agreed('zstd', Buffer.from(hex.replaceAll(' ', ''), 'hex'))
    same(agreed('zstd', streamedZstd(Buffer.from('next'))), Buffer.from('next'))
  }
  const beyondWindow = zstdCompressSync(large(), { params: { [constants.ZSTD_c_windowLog]: 10 } })
  same(agreed('zstd', beyondWindow), large())
})

test('output may fill the reused memory to the last byte, or exceed it', () => {
  const bytes = Buffer.alloc(SCRATCH_OUTPUT_BYTES + 1, 'a short pattern')
  for (const codec of COMPRESSED) {
    for (const part of [bytes.subarray(1), bytes]) {
      const result = decompressUsing(scratch, codec, compress(codec, part, 1), MAX, 'strict')
      assert.ok(result.kind === 'ok')
      same(result.bytes, part)
    }
  }
})

test('a block may fill the input memory to the last byte, or exceed it', () => {
  for (const blockBytes of [SCRATCH_INPUT_BYTES, SCRATCH_INPUT_BYTES + 1]) {
    const literals = Buffer.alloc(blockBytes - 4, 'literals')
    const head = Uint8Array.from([...varint(literals.length), 62 << 2, ...littleEndian(literals.length - 1, 3)])
    same(agreed('snappy', Buffer.concat([head, literals])), literals)
  }
  // lz4-napi writes the size before the block.
  same(agreed('lz4', lz4Frame(compressSync(Buffer.from(large())).subarray(4))), large())
})

test('without WebAssembly, the portable decoders write into the reused memory', (t) => {
  const original = Object.getOwnPropertyDescriptor(globalThis, 'WebAssembly')!
  t.after(() => Object.defineProperty(globalThis, 'WebAssembly', original))
  Reflect.deleteProperty(globalThis, 'WebAssembly')
  const portable = new DecompressionScratch()
  assert.equal(portable.blockDecoders, undefined)
  for (const codec of COMPRESSED) same(agreed(codec, compress(codec, large()), MAX, portable), large())
})

test('the result of decompress survives later calls, and an inspection cannot be nested', () => {
  for (const codec of COMPRESSED) {
    const first = decompress(codec, compress(codec, Buffer.from('first')), MAX)
    const other = compress(codec, Buffer.from('other'))
    decompress(codec, other, MAX)
    assert.deepEqual(first, { kind: 'ok', bytes: Buffer.from('first') })
    assert.throws(
      () => inspectDecompressed(codec, other, MAX, () => decompress(codec, other, MAX)),
      /one batch at a time/,
    )
  }
})
