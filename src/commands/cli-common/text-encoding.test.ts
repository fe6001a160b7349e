// Tests that text decodes the same in every encoding and at any chunk boundaries, and that invalid text is reported.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { invalidTextMessage, TextConverter, decodeValidUtf8, textOfFile } from './text-encoding.ts'

/** Converts the chunks to UTF-8. Invalid input becomes a byte that never occurs in UTF-8. */
function convert(chunks: readonly Uint8Array[], encoding?: string): Buffer {
  const converter = new TextConverter(encoding)
  const parts = chunks.map((chunk) => converter.push(chunk))
  return Buffer.concat([...parts, converter.end()])
}

const utf16be = (text: string): Buffer => Buffer.from(text, 'utf16le').swap16()
const savedAs: Readonly<Record<string, (text: string) => Buffer>> = {
  'UTF-8': (text) => Buffer.from(text),
  'UTF-8 with a byte order mark': (text) => Buffer.from(`\uFEFF${text}`),
  'UTF-16': (text) => Buffer.from(`\uFEFF${text}`, 'utf16le'),
  'UTF-16, the other way round': (text) => utf16be(`\uFEFF${text}`),
  'UTF-16 without a byte order mark': (text) => Buffer.from(text, 'utf16le'),
  'both of it': utf16be,
}

/** Splits `bytes` into chunks at the given positions. */
export function cutAt(bytes: Uint8Array, places: readonly number[]): Uint8Array[] {
  const ends = places.map((place) => place % (bytes.length + 1)).toSorted((a, b) => a - b)
  return [...ends, bytes.length].map((end, i) => bytes.subarray(ends[i - 1] ?? 0, end))
}

test('text decodes the same from every supported encoding', async () => {
  const rest = fc.oneof(fc.string({ unit: 'grapheme' }), fc.constantFrom('\uFFFD', '\uFEFF', '😀😀'))
  const text = rest.map((some) => `{${some.replaceAll('\0', '')}`)
  await fc.assert(
    fc.property(text, fc.array(fc.nat(), { maxLength: 5 }), (original, places) => {
      for (const [way, save] of Object.entries(savedAs)) {
        const got = convert(cutAt(save(original), places))
        assert.equal(decodeValidUtf8(got), original, way)
      }
    }),
  )
})

test('a single-byte encoding must be named explicitly', () => {
  const latin1 = Buffer.from('Café crème', 'latin1')
  assert.equal(decodeValidUtf8(convert([latin1])), undefined)
  assert.match(invalidTextMessage(latin1, 'UTF-8'), /intended text is "Café crème", add --encoding windows-1252/)
  assert.equal(decodeValidUtf8(convert([latin1], 'latin1')), 'Café crème')
  assert.equal(decodeValidUtf8(convert([Buffer.of(0x80)], 'windows-1252')), '€')
  // A byte order mark overrides the encoding that the user named.
  assert.equal(decodeValidUtf8(convert([Buffer.from('\uFEFFé')], 'latin1')), 'é')
  assert.throws(() => new TextConverter('klingon'), /--encoding: unknown encoding klingon/)
})

test('text that is truncated in the middle of a character is invalid', () => {
  for (const [bytes, encoding] of [
    [Buffer.from('\uFEFFab', 'utf16le').subarray(0, -1), undefined],
    [Buffer.from('\uFEFFa\ud83d', 'utf16le'), undefined],
    [Buffer.from('\uFEFFa\udc00b', 'utf16le'), undefined],
    [Buffer.of(0x41, 0x83), 'shift_jis'],
    [Buffer.of(0x41, 0xc3), undefined],
  ] as const) {
    assert.equal(decodeValidUtf8(convert([bytes], encoding)), undefined)
  }
})

test('short input is emitted at once, or when it ends', () => {
  const converter = new TextConverter()
  assert.equal(decodeValidUtf8(converter.push(Buffer.from('{}\n'))), '{}\n')
  for (const bytes of [[], [0x61], [0xef], [0xef, 0xbb]]) {
    assert.deepEqual([...convert([Buffer.from(bytes)])], bytes)
  }
})

test('a file is decoded from any supported encoding, or its invalid line is reported', () => {
  for (const [way, save] of Object.entries(savedAs)) {
    for (const lineEnd of ['\n', '\r\n', '\r']) {
      assert.equal(textOfFile(save(`a = "é"${lineEnd}b = 1`), 'x.toml'), 'a = "é"\nb = 1', way)
    }
  }
  const message = 'x.toml:2: this is not UTF-8 text; save the file as UTF-8'
  assert.throws(() => textOfFile(Buffer.from('a = 1\nb = "\xe9"', 'latin1'), 'x.toml'), { message })
})
