import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { ROLLBACK_STEP_DESCRIPTIONS } from './model.ts'
import { rollbackVariants } from './variants.ts'

const specification = readFileSync(new URL('Rollback.tla', import.meta.url), 'utf8')

test('the variants are exactly the rules that the specification can break, and every step is described', () => {
  const namesIn = (pattern: RegExp) => new Set(specification.match(pattern))
  assert.deepEqual(namesIn(/(?<=Broken\(")[a-z-]+/g), new Set(rollbackVariants.map(({ name }) => name)))
  assert.deepEqual(namesIn(/(?<=<<")\w+/g), new Set(['Init', ...Object.keys(ROLLBACK_STEP_DESCRIPTIONS)]))
})
