import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseColumnTypes } from './column-types.ts'

test('entries are separated by the commas outside parentheses', () => {
  assert.deepEqual(parseColumnTypes(' price = DECIMAL(10,2), id=VARCHAR,'), [
    { name: 'price', type: 'DECIMAL(10,2)' },
    { name: 'id', type: 'VARCHAR' },
  ])
  assert.deepEqual(parseColumnTypes(''), [])
})

test('an entry needs a name and a type', () => {
  for (const text of ['price', 'price=', '=DOUBLE', 'a=INT, b']) assert.equal(parseColumnTypes(text), undefined, text)
})
