import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { TRANSACTION_STEP_DESCRIPTIONS, transactionsModel } from './model.ts'

const specification = readFileSync(new URL('Transactions.tla', import.meta.url), 'utf8')
const namesIn = (pattern: RegExp): Set<string | undefined> =>
  new Set([...specification.matchAll(pattern)].map(([, name]) => name))

test('the variants are exactly the rules that the specification can break', () => {
  const variants = transactionsModel.variants.map(({ name }) => name)
  assert.deepEqual(namesIn(/Broken\("([a-z-]+)"\)/g), new Set(variants))
})

test('every step of the specification is described in words', () => {
  assert.deepEqual(namesIn(/last' = <<"(\w+)"/g), new Set(Object.keys(TRANSACTION_STEP_DESCRIPTIONS)))
  const states = ['/\\ last = <<"Init">>', '/\\ term = 1\n/\\ last = <<"Produce", 2, "output">>']
  assert.deepEqual(transactionsModel.describeTrace(states), ['  1. the batch of transaction 2 is appended to output'])
})
