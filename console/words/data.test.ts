// Tests that any record bytes can be displayed.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bestDisplayFormat, prettyJson, previewKeyOrValue, formatKeyOrValue, formatFullKeyOrValue } from './data.ts'

test('each value gets its most readable format', () => {
  assert.equal(bestDisplayFormat({ text: '{"a":1}' }), 'json')
  assert.equal(bestDisplayFormat({ text: '{"a":' }), 'text')
  assert.equal(bestDisplayFormat({ text: '12' }), 'text')
  assert.equal(bestDisplayFormat({ base64: 'AP8=' }), 'hex')
  assert.equal(bestDisplayFormat(null), 'text')
  assert.equal(prettyJson({ text: '{"a":[1]}' }), '{\n  "a": [\n    1\n  ]\n}')
})

test('text is shown unchanged, and any bytes can be shown as hex', () => {
  assert.equal(formatKeyOrValue({ text: 'a\n b' }, 'text'), 'a\n b')
  assert.equal(previewKeyOrValue({ text: 'a\n  b' }), 'a b')
  assert.equal(previewKeyOrValue({ base64: 'AP8=' }), '00 ff')
  assert.equal(formatKeyOrValue({ text: 'é!' }, 'hex'), `000000  c3 a9 21${' '.repeat(39)}  ··!`)
  const long = formatKeyOrValue({ text: 'x'.repeat(17) }, 'hex').split('\n')
  assert.match(long[1] ?? '', /^000010 {2}78 +x$/)
  assert.equal(formatKeyOrValue(null, 'hex'), '')
})

test('a preview marks its truncation, and an expanded record is not truncated', () => {
  const [text, base64] = ['k'.repeat(301), Buffer.alloc(33).toString('base64')]
  assert.deepEqual([previewKeyOrValue({ text }).slice(-2), previewKeyOrValue({ base64 }).slice(-4)], ['k…', '00 …'])
  assert.equal(previewKeyOrValue({ text: text.slice(1) }), text.slice(1))
  assert.equal(formatFullKeyOrValue({ text }, false), text)
  assert.equal(formatFullKeyOrValue({ base64 }, false).split(' ').length, 33)
})
