// Tests that text decodes the same in every encoding and at any chunk boundaries, and that invalid text is reported.

import assert from 'node:assert/strict'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { convertToUtf8, decodeValidUtf8, textOfFile, textOfPropertiesFile } from './text-encoding.ts'

const convert = async (chunks: readonly Uint8Array[], encoding?: string): Promise<Buffer> =>
  Buffer.concat(await Array.fromAsync(convertToUtf8(Readable.from(chunks), encoding)))

const utf16 = (text: string): Buffer => Buffer.from(`\uFEFF${text}`, 'utf16le')
const utf16be = (text: string): Buffer => utf16(text).swap16()

/** Splits `bytes` into chunks at the given positions. */
function cutAt(bytes: Uint8Array, places: readonly number[]): Uint8Array[] {
  const ends = places.map((place) => place % (bytes.length + 1)).toSorted((a, b) => a - b)
  return [...ends, bytes.length].map((end, i) => bytes.subarray(ends[i - 1] ?? 0, end))
}

test('a stream decodes the same from UTF-8 and UTF-16', async () => {
  const texts = fc.array(fc.oneof(fc.string({ unit: 'grapheme' }), fc.constantFrom('\uFFFD', '\n', '上', '😀')))
  await fc.assert(
    fc.asyncProperty(texts, fc.array(fc.nat(), { maxLength: 5 }), async (parts, places) => {
      const text = parts.join('')
      for (const bytes of [Buffer.from(text), utf16(text), utf16be(text)])
        assert.equal(decodeValidUtf8(await convert(cutAt(bytes, places))), text)
    }),
  )
})

test('an encoding without a byte order mark must be named', async () => {
  assert.equal(decodeValidUtf8(await convert([Buffer.of(0x80)])), undefined)
  assert.equal(decodeValidUtf8(await convert([Buffer.of(0x80)], 'windows-1252')), '€')
  assert.equal(decodeValidUtf8(await convert([utf16('é')], 'latin1')), 'é')
  await assert.rejects(convert([], 'klingon'), /--encoding: unknown encoding klingon/)
})

test('a stream is valid up to the line with a broken character', async () => {
  for (const [bytes, encoding] of [
    [utf16('a\nb').subarray(0, -1), undefined],
    [utf16('a\n\udc00b\nc'), undefined],
    [utf16be('a\n\udc00b\nc'), undefined],
    [Buffer.from('a\n\x83', 'latin1'), 'shift_jis'],
  ] as const) {
    assert.equal((await convert([bytes], encoding)).toString('latin1'), 'a\n\xff')
  }
})

test('a short first line does not wait for more input', async () => {
  const endless = new Readable({ read: () => undefined })
  endless.push('a\n')
  assert.deepEqual((await convertToUtf8(endless).next()).value, Buffer.from('a\n'))
})

test('a file is decoded by its byte order mark, or its invalid line is reported', () => {
  for (const text of ['\n', '\r\n', '\r'].map((lineEnd) => `a = "é"${lineEnd}b = 1`)) {
    for (const bytes of [Buffer.from(text), Buffer.from(`\uFEFF${text}`), utf16(text), utf16be(text)])
      assert.equal(textOfFile(bytes, 'x.toml'), 'a = "é"\nb = 1')
  }
  const message = 'x.toml:2: this is not UTF-8 text; save the file as UTF-8'
  assert.throws(() => textOfFile(Buffer.from('a = 1\nb = "\xe9"', 'latin1'), 'x.toml'), { message })
  assert.throws(() => textOfPropertiesFile(Buffer.from('a=1', 'utf16le'), 'x'), /x:1: this is not UTF-8/)
})
