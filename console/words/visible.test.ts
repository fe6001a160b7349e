// Tests that different names look different on screen.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { escapeInvisibleCharacters } from './visible.ts'

test('invisible characters are marked, and everything else is unchanged', () => {
  const names = ['', ' a b  c ', 'a\n\u001b', 'a\u202eb\u200b\u00a0', '../Grüße 日本%']
  assert.deepEqual(names.map(escapeInvisibleCharacters), [
    '(empty)',
    '␣a b␣␣c␣',
    'a\\n\\u{1b}',
    'a\\u{202e}b\\u{200b}\\u{a0}',
    '../Grüße 日本%',
  ])
})
