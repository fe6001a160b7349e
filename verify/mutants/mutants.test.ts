import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { addedLines } from './changed-lines.ts'
import { readMutants } from './read-mutants.ts'
import { TARGETS } from './targets.ts'

describe('mutants that no test can tell from the original', () => {
  for (const [name, target] of Object.entries(TARGETS)) {
    test(`are there, in ${name}`, async () => {
      const keys = new Set((await readMutants(target)).map(({ key }) => key))
      const gone = Object.keys(target.equivalent).filter((key) => !keys.has(key))
      assert.deepEqual(gone, [], 'equivalent.ts names mutants that do not exist')
    })
  }
})

test('a diff selects the lines that it adds or replaces, and none for a deletion', () => {
  const first = ['--- a.ts', '+++ a.ts', '@@ -3 +3 @@ class A {', '-x', '+y', '@@ -9 +8,0 @@', '-z']
  const second = ['--- /dev/null', '+++ b.ts', '@@ -0,0 +1,2 @@', '+x', '+y']
  const lines = addedLines([...first, ...second].join('\n'))
  assert.deepEqual([...lines], ['a.ts:3', 'b.ts:1', 'b.ts:2'])
})
