// Text comes out the same however it was saved, wherever its pieces end; what is no text is told of.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { notText, TextConverter, textFrom, textOfFile } from './text-encoding.ts'

/** A saved text as it was: what is no text becomes a byte that never occurs in UTF-8. */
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

/** Cuts `bytes` at some places. */
export function cutAt(bytes: Uint8Array, places: readonly number[]): Uint8Array[] {
  const ends = places.map((place) => place % (bytes.length + 1)).toSorted((a, b) => a - b)
  return [...ends, bytes.length].map((end, i) => bytes.subarray(ends[i - 1] ?? 0, end))
}

test('text is the same in whatever way it was saved', () => {
  // JSON and tables begin with a character of ASCII.
  const rest = fc.oneof(fc.string({ unit: 'grapheme' }), fc.constantFrom('\uFFFD', '\uFEFF', '😀😀'))
  const text = rest.map((some) => `{${some.replaceAll('\0', '')}`)
  fc.assert(
    fc.property(text, fc.array(fc.nat(), { maxLength: 5 }), (original, places) => {
      for (const [way, save] of Object.entries(savedAs)) {
        const got = convert(cutAt(save(original), places))
        assert.equal(textFrom(got), original, way)
      }
    }),
  )
})

test('an encoding of one byte a character has to be named', () => {
  const latin1 = Buffer.from('Café crème', 'latin1')
  assert.equal(textFrom(convert([latin1])), undefined)
  assert.match(notText(latin1, 'UTF-8'), /intended text is "Café crème", add --encoding windows-1252/)
  assert.equal(textFrom(convert([latin1], 'latin1')), 'Café crème')
  assert.equal(textFrom(convert([Buffer.of(0x80)], 'windows-1252')), '€')
  // A byte order mark says more than a person who saved another file in another way.
  assert.equal(textFrom(convert([Buffer.from('\uFEFFé')], 'latin1')), 'é')
  assert.throws(() => new TextConverter('klingon'), /--encoding: unknown encoding klingon/)
})

test('text that is cut in the middle of a character is none', () => {
  for (const [bytes, encoding] of [
    [Buffer.from('\uFEFFab', 'utf16le').subarray(0, -1), undefined],
    [Buffer.from('\uFEFFa\ud83d', 'utf16le'), undefined],
    [Buffer.from('\uFEFFa\udc00b', 'utf16le'), undefined],
    [Buffer.of(0x41, 0x83), 'shift_jis'],
    [Buffer.of(0x41, 0xc3), undefined],
  ] as const) {
    assert.equal(textFrom(convert([bytes], encoding)), undefined)
  }
})

test('short input comes out at once, or at its end', () => {
  const converter = new TextConverter()
  assert.equal(textFrom(converter.push(Buffer.from('{}\n'))), '{}\n')
  for (const bytes of [[], [0x61], [0xef], [0xef, 0xbb]]) {
    assert.deepEqual([...convert([Buffer.from(bytes)])], bytes)
  }
})

test('a file is text however it was saved, or the line that is none is named', () => {
  for (const [way, save] of Object.entries(savedAs)) {
    for (const lineEnd of ['\n', '\r\n', '\r']) {
      assert.equal(textOfFile(save(`a = "é"${lineEnd}b = 1`), 'x.toml'), 'a = "é"\nb = 1', way)
    }
  }
  const message = 'x.toml:2: this is not UTF-8 text; save the file as UTF-8'
  assert.throws(() => textOfFile(Buffer.from('a = 1\nb = "\xe9"', 'latin1'), 'x.toml'), { message })
})
