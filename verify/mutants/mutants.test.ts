import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { test } from 'node:test'
import { ROOT } from '../../harness/paths.ts'
import { addedLines } from './changed-lines.ts'
import { readKillers } from './killers.ts'
import { readMutants } from './read-mutants.ts'
import { firstKeyOf, sampleOf, withDuplicates } from './sample.ts'
import { selectFiles } from './select-files.ts'
import { TARGETS } from './targets.ts'
import { COPIED_PATHS } from './try-mutant.ts'

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8')

/** Fails with the names for which `exists` is false. */
function assertAll(names: Iterable<string>, exists: (name: string) => boolean, message: string): void {
  const stale = [...new Set(names)].filter((name) => !exists(name))
  assert.equal(stale.length, 0, `${message}:\n${stale.join('\n')}`)
}

/** The literal words of a pattern, such as the names of files and folders. */
const wordsOf = ({ source }: RegExp): string[] => source.replaceAll(/\\./g, ' ').match(/#?\w[\w-]+/g) ?? []

for (const [name, target] of Object.entries(TARGETS)) {
  const { sources, rules, equivalent } = target
  const stages = target.stages.filter((stage) => stage.kind === 'unit')
  const tests = stages.flatMap((stage) => stage.tests)

  test(`the target ${name} names only files that exist`, () => {
    for (const selection of [...sources, ...tests]) {
      const { folder, only } = selection
      assert.notDeepEqual(selectFiles(ROOT, [selection]), [], `${only} selects nothing in ${folder}`)
      const files = selectFiles(ROOT, [{ folder, only: /^/ }]).join()
      assertAll(wordsOf(only), (word) => files.includes(word), `not in ${folder}`)
    }
    const paths = selectFiles(ROOT, sources)
    const words = stages.flatMap(({ files }) => (files === undefined ? [] : wordsOf(files)))
    assertAll(words, (word) => paths.join().includes(word), 'not among the sources')
    assertAll(paths, (path) => stages.some(({ files }) => files?.test(path) ?? true), 'no stage tests')
    const isCopied = (path: string): boolean => COPIED_PATHS.some((folder) => path.startsWith(`${folder}/`))
    assertAll(selectFiles(ROOT, [...sources, ...tests]), isCopied, 'not in the mutated copy')
    for (const { named, tests: selected } of stages) {
      if (named !== undefined)
        assertAll(
          selectFiles(ROOT, selected).filter((path) => path.endsWith('.test.ts')),
          (path) => read(path).includes(named),
          `no test "${named}" in`,
        )
    }
  })

  test(`the rules, equivalent mutants and killers of ${name} name only what exists`, async () => {
    const mutants = await readMutants(target)
    const keys = new Set(mutants.map(({ key }) => key))
    const all = [...keys].join('\n')
    assertAll(rules.calls, (call) => all.includes(` no ${call}: `), 'never called')
    assertAll(rules.ordered, (method) => all.includes(`/${method} `), 'no such function')
    assertAll(
      wordsOf(rules.comparisons),
      (word) => new RegExp(word, rules.comparisons.flags).test(all),
      'never compared',
    )
    assertAll(Object.keys(equivalent), (key) => keys.has(key), 'equivalent.ts names mutants that do not exist')
    const killers = readKillers(name)
    const remedy = `npm run mutants -- --target ${name} --prune, then --new --write`
    assertAll(killers.keys(), (key) => keys.has(key), `these mutants no longer exist (${remedy})`)
    // Duplicates are numbered by position, so a new one that comes first takes over the recorded result of the old one.
    const hasOwnResult = (key: string): boolean =>
      killers.has(key) || key in equivalent || !killers.has(firstKeyOf(key))
    assertAll(
      keys,
      hasOwnResult,
      `these have a new duplicate (npm run mutants -- --target ${name} --write --only KEY, without its number)`,
    )
    const files = selectFiles(ROOT, tests).map((path) => basename(path))
    const named = [...killers.values()].flatMap((one) => (one.kind === 'unit' ? one.file : []))
    assertAll(named, (file) => files.includes(file), 'killers that no stage runs')
  })
}

test('a mutant is tried together with its duplicates', () => {
  const all = ['a', 'b', 'a #2', 'b #2', 'a #3'].map((key) => ({ key }))
  assert.deepEqual(withDuplicates([all[2]!], all), [all[0], all[2], all[4]])
})

test('a diff selects the lines that it adds or replaces, and none for a deletion', () => {
  const first = ['--- a.ts', '+++ a.ts', '@@ -3 +3 @@ class A {', '-x', '+y', '@@ -9 +8,0 @@', '-z']
  const second = ['--- /dev/null', '+++ b.ts', '@@ -0,0 +1,2 @@', '+x', '+y']
  const lines = addedLines([...first, ...second].join('\n'))
  assert.deepEqual([...lines], ['a.ts:3', 'b.ts:1', 'b.ts:2'])
})

test('a sample depends on its seed, and adding a mutant replaces at most one sampled mutant', () => {
  const mutants = Array.from({ length: 500 }, (_, i) => ({ key: `mutant ${i}` }))
  const sample = sampleOf(mutants, { count: 50, seed: 1 })
  assert.equal(sample.length, 50)
  assert.notDeepEqual(sampleOf(mutants, { count: 50, seed: 2 }), sample)
  const later = sampleOf([{ key: 'new' }, ...mutants], { count: 50, seed: 1 })
  assert.ok(later.filter((one) => !sample.includes(one)).length <= 1)
})
