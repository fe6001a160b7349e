// Batching of metadata catch-up calls from many groups.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { coalesceCalls } from './group-metadata.ts'

test('a result is shared by the callers that arrived before its call began, and by no others', async () => {
  const rounds: ((answer: string) => void)[] = []
  const ask = coalesceCalls(() => new Promise<string>((resolve) => rounds.push(resolve)))
  const first = [ask(), ask()]
  await Promise.resolve()
  const second = [ask(), ask()]
  assert.equal(rounds.length, 1)
  rounds[0]!('one')
  assert.deepEqual(await Promise.all(first), ['one', 'one'])
  await Promise.resolve()
  rounds[1]!('two')
  assert.deepEqual(await Promise.all(second), ['two', 'two'])
  assert.equal(rounds.length, 2)
})
