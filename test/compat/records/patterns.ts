// Compares the translation of patterns to RE2 with JavaScript's own engine, on random patterns and texts.

import assert from 'node:assert/strict'
import { Prng } from '#foundation/env/sim/prng.ts'
import { PatternCompiler } from '#foundation/schemas/json-schema/patterns.ts'

const CHARACTERS = [...'abAk_09-] .é٣😀😎\n\r\t\v\f\0\b\u00a0\u0085\u2028\ufeff\u212a', '\ud83d', '\ude00']
const MEMBERS =
  String.raw`a b k 0 é 😀 \d \D \w \W \s \S \t \n \v \cJ \0 \x41 \u00e9 \ud83d\ude00 \u{1F60E} \ud83d \ude00 \. \] \p{L} \P{Nd}`.split(
    ' ',
  )
const RANGES = String.raw`a-z 0-9 \0-\x1f 😀-😎 \u0080-\uffff \ud800-\udbff \- \b . $ [`.split(' ')
const QUANTIFIERS = ['', '', '', '', '*', '+', '?', '{2}', '{0,2}', '{01,}', '*?', '{0}']

export function compareRandomPatterns(seed: number, count: number): string {
  const random = new Prng(`patterns ${seed}`)
  const some = (max: number, make: () => string): string[] => Array.from({ length: random.below(max + 1) }, make)
  const term = (depth: number): string => {
    if (random.chance(0.2)) return random.pick(['^', '$', '^', '$', '\\b', '\\B'])
    const makers = [
      () => random.pick([...MEMBERS, '.', '.']),
      () => random.pick(['a', 'b']),
      () => `[${random.pick(['', '^'])}${some(3, () => random.pick([...MEMBERS, ...RANGES])).join('')}]`,
      () => `(${random.pick(['', '?:'])}${depth > 1 ? 'a' : alternatives(depth + 1)})`,
    ]
    return random.pick(makers)() + random.pick(QUANTIFIERS)
  }
  const sequence = (depth: number): string => some(3, () => term(depth)).join('')
  const alternatives = (depth: number): string => [sequence(depth), ...some(1, () => sequence(depth))].join('|')
  const compiler = new PatternCompiler()
  let [texts, matches, linear] = [0, 0, 0]
  for (let i = 0; i < count / 4; i++) {
    const pattern = random.chance(0.6) ? `^(?:${alternatives(0)})$` : sequence(0)
    // `\0` before a digit is not valid.
    if (/\\0\d/.test(pattern)) continue
    const compiled = compiler.compile(pattern)
    if (!(compiled instanceof RegExp)) linear++
    // Search by code points, because V8 also tries an empty match in the middle of a surrogate pair.
    const expected = new RegExp(`^[^]*?(?:${pattern})`, 'u')
    for (let j = 0; j < 30; j++, texts++) {
      const text = some(4, () => random.pick(random.chance(0.4) ? ['a', 'b'] : CHARACTERS)).join('')
      if (expected.test(text)) matches++
      assert.equal(compiled.test(text), expected.test(text), JSON.stringify({ pattern, text }))
    }
  }
  assert.ok(linear > count / 5, `only ${linear} patterns ran in RE2`)
  return `${linear} patterns ran in RE2; all ${texts} verdicts agree, of which ${matches} are matches`
}
