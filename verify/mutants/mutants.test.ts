import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { describe, test } from 'node:test'
import { addedLines } from './changed-lines.ts'
import { parseKillers } from './killers.ts'
import { readMutants, ROOT } from './read-mutants.ts'
import { sampleOf } from './sample.ts'
import { selectFiles } from './select-files.ts'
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

for (const [name, { stages }] of Object.entries(TARGETS)) {
  test(`the killers of ${name} name only test files that its stages run`, () => {
    const tests = stages.flatMap((stage) => (stage.kind === 'unit' ? stage.tests : []))
    const files = selectFiles(ROOT, tests).map((path) => basename(path))
    const text = readFileSync(join(import.meta.dirname, `killers-${name}.txt`), 'utf8')
    const named = [...parseKillers(text).values()].flatMap((one) => (one.kind === 'unit' ? one.file : []))
    assert.deepEqual(
      [...new Set(named)].filter((file) => !files.includes(file)),
      [],
    )
  })
}

test('a sample depends on its seed, and one more mutant replaces at most one of it', () => {
  const mutants = Array.from({ length: 500 }, (_, i) => ({ key: `mutant ${i}` }))
  const sample = sampleOf(mutants, { count: 50, seed: 1 })
  assert.equal(sample.length, 50)
  assert.notDeepEqual(sampleOf(mutants, { count: 50, seed: 2 }), sample)
  const later = sampleOf([{ key: 'new' }, ...mutants], { count: 50, seed: 1 })
  assert.ok(later.filter((one) => !sample.includes(one)).length <= 1)
})
