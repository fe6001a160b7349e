import assert from 'node:assert/strict'
import { test } from 'node:test'
import { lineDiff } from './line-diff.ts'

const SIGNS = { same: ' ', added: '+', removed: '-' }
const diff = (before: string, after: string): string =>
  lineDiff(before.split('').join('\n'), after.split('').join('\n'))
    .map(({ change, text }) => SIGNS[change] + text)
    .join('')

test('a diff keeps the common lines, and shows a removal before its replacement', () => {
  assert.equal(diff('abcde', 'axcdyze'), ' a-b+x c d+y+z e')
  assert.equal(diff('aa', 'aaa'), ' a a+a')
  assert.equal(diff('ab', 'ab'), ' a b')
})

test('a diff of very long texts is coarse but complete', () => {
  assert.equal(diff('a'.repeat(3000), 'b'.repeat(3000)), '-a'.repeat(3000) + '+b'.repeat(3000))
})
