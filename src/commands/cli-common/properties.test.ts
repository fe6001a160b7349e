// Tests that properties files are parsed as Java parses them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { parseProperties } from './properties.ts'

const entries = (text: string): Record<string, string> =>
  Object.fromEntries(parseProperties(text).map(({ name, text: value }) => [name, value]))

test('separators, comments, white space and continuation lines', () => {
  const text = [
    '# a comment = none',
    '  ! another \\',
    'a=1',
    ' b : 2 ',
    'c 3=4',
    '',
    'd',
    'e=',
    'long = one,\\',
    '    two,\\',
    '# three',
    'even = x\\\\',
    'f\\=\\:\\ g = h=i:j',
  ]
  const expected = { a: '1', b: '2 ', c: '3=4', d: '', e: '', long: 'one,two,# three', even: 'x\\', 'f=: g': 'h=i:j' }
  for (const end of ['\n', '\r\n', '\r']) assert.deepEqual(entries(text.join(end)), expected)
  assert.deepEqual(
    parseProperties(text.join('\n')).map(({ line }) => line),
    [3, 4, 5, 7, 8, 9, 12, 13],
  )
})

test('escapes', () => {
  assert.deepEqual(entries('a=\\u00e4\\t\\n\\q\\\\'), { a: 'ä\t\nq\\' })
  assert.deepEqual(entries('a=b\\'), { a: 'b' })
  assert.throws(() => parseProperties('a=1\nb=\\u12'), /line 2: \\u needs four/)
})

test('any name and value survive a round trip', async () => {
  const escaped = (text: string): string =>
    [...text].map((letter) => (/[\w.]/.test(letter) ? letter : unicode(letter))).join('')
  const unicode = (letter: string): string =>
    Array.from({ length: letter.length }, (_, i) => letter.charCodeAt(i))
      .map((code) => `\\u${code.toString(16).padStart(4, '0')}`)
      .join('')
  const word = fc.string({ unit: 'binary', minLength: 1 })
  await fc.assert(
    fc.property(fc.dictionary(word, word), (given) => {
      const lines = Object.entries(given).map(([name, value]) => `${escaped(name)}=${escaped(value)}`)
      assert.deepEqual(new Map(Object.entries(entries(lines.join('\n')))), new Map(Object.entries(given)))
    }),
    { seed: 1, numRuns: 50 },
  )
})

test('arbitrary text throws nothing but SyntaxError', async () => {
  const unit = fc.constantFrom('\\', 'u', '0', 'a', '=', ':', ' ', '#', '\n', '\r', '\t')
  await fc.assert(
    fc.property(fc.string({ unit, maxLength: 30 }), (text) => {
      try {
        parseProperties(text)
      } catch (error) {
        assert.ok(error instanceof SyntaxError)
      }
    }),
    { seed: 1, numRuns: 1000 },
  )
})
