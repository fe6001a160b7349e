import assert from 'node:assert/strict'
import { test } from 'node:test'
import { textWithEscapedBytes } from './escaped-bytes.ts'

test('only the bytes that are not UTF-8 are escaped', () => {
  const valid = '\ufeffa é € 😀 \ufffd'
  const invalid = [0xd2, 0x20, 0xed, 0xa0, 0x80, 0xc0, 0xaf, 0xf0, 0x9f]
  const text = textWithEscapedBytes(Buffer.concat([Buffer.from(valid), Buffer.from(invalid)]))
  assert.equal(text, valid + String.raw`\xd2 \xed\xa0\x80\xc0\xaf\xf0\x9f`)
})
