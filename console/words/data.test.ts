// Tests that any record bytes can be displayed.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bestForm, prettyJson, preview, shown, whole } from './data.ts'

test('each value gets its most readable format', () => {
  assert.equal(bestForm({ text: '{"a":1}' }), 'json')
  assert.equal(bestForm({ text: '{"a":' }), 'text')
  assert.equal(bestForm({ text: '12' }), 'text')
  assert.equal(bestForm({ base64: 'AP8=' }), 'hex')
  assert.equal(bestForm(null), 'text')
  assert.equal(prettyJson({ text: '{"a":[1]}' }), '{\n  "a": [\n    1\n  ]\n}')
})

test('text is shown unchanged, and any bytes can be shown as hex', () => {
  assert.equal(shown({ text: 'a\n b' }, 'text'), 'a\n b')
  assert.equal(preview({ text: 'a\n  b' }), 'a b')
  assert.equal(preview({ base64: 'AP8=' }), '00 ff')
  assert.equal(shown({ text: 'é!' }, 'hex'), `000000  c3 a9 21${' '.repeat(39)}  ··!`)
  const long = shown({ text: 'x'.repeat(17) }, 'hex').split('\n')
  assert.match(long[1] ?? '', /^000010 {2}78 +x$/)
  assert.equal(shown(null, 'hex'), '')
})

test('a preview marks its truncation, and an expanded record is not truncated', () => {
  const [text, base64] = ['k'.repeat(301), Buffer.alloc(33).toString('base64')]
  assert.deepEqual([preview({ text }).slice(-2), preview({ base64 }).slice(-4)], ['k…', '00 …'])
  assert.equal(preview({ text: text.slice(1) }), text.slice(1))
  assert.equal(whole({ text }, false), text)
  assert.equal(whole({ base64 }, false).split(' ').length, 33)
})
