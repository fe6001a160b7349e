import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { membershipModel } from './model.ts'
import { MEMBERSHIP_STEP_DESCRIPTIONS } from './steps.ts'

const specification = readFileSync(new URL('Membership.tla', import.meta.url), 'utf8')
const namesIn = (pattern: RegExp): Set<string | undefined> =>
  new Set([...specification.matchAll(pattern)].map(([, name]) => name))

test('the variants are exactly the rules that the specification can break', () => {
  const variants = membershipModel.variants.map(({ name }) => name)
  assert.deepEqual(namesIn(/Broken\("([a-z-]+)"\)/g), new Set(variants))
})

test('every step of the specification is described in words', () => {
  assert.deepEqual(namesIn(/Step\(<<"(\w+)"/g), new Set(Object.keys(MEMBERSHIP_STEP_DESCRIPTIONS)))
  const states = [
    '/\\ last = <<"Init">>',
    '/\\ last = <<"Elect", a, {a, b, c}, {a, b, d}>>',
    '/\\ at = 1\n/\\ last = <<"Elect", b, {a, b, d}, {a, b, d}>>',
  ]
  assert.deepEqual(membershipModel.describeTrace(states), [
    '  1. a is elected and begins the next epoch with the voters (abc, abd)',
    '  2. b is elected and begins the next epoch with the voters abd',
  ])
})
