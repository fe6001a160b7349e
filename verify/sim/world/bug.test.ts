// Planted bugs name the product's files, classes and methods. Importing and planting each one fails if a name is stale.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Prng } from '../../../src/env/sim/prng.ts'
import { BUGS } from './bug.ts'
import { replace, replaceGetter } from './replace.ts'

test('every planted bug finds the methods that it replaces', () => {
  for (const { name, plant } of BUGS) {
    assert.doesNotThrow(() => plant?.(new Prng(name))(), name)
  }
})

test('replacing a method or getter that does not exist throws', () => {
  const stale = {} as { method(): void; getter: number }
  assert.throws(() => replace(stale, 'method', () => {}), /no method/)
  assert.throws(() => replaceGetter(stale, 'getter', () => 0), /no getter/)
})
