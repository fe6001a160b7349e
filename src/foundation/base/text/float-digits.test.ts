import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { roundedAs, shortestFloat } from './float-digits.ts'
import { encodePrimitive } from './primitive-formats.ts'

test('a number is rounded only if a written digit changes', () => {
  for (const [kind, text, rounded] of [
    ['double', '9007199254740993', '9007199254740992'],
    ['double', '9007199254740992', undefined],
    ['double', '1234567890123456700', '1234567890123456800'],
    ['double', '12345678901234567.89', '12345678901234568'],
    ['double', '0.10000000000000001', undefined],
    ['double', '0.100000000000000000000', undefined],
    ['double', '-0.000000000000000000e5', undefined],
    ['double', '1e-999', '0'],
    ['double', '-1e999', '-Infinity'],
    ['float', '16777217', '16777216'],
    ['float', '1234567.89', '1234567.9'],
    ['float', '0.10000000149011612', undefined],
    ['float', '1e-60', '0'],
  ] as const) {
    assert.equal(roundedAs(kind, text), rounded, `${kind} ${text}`)
  }
  assert.match(String(encodePrimitive('16777217', 'float')), /would be rounded to 16777216/)
})

test('every number is accepted as programs print it', async () => {
  const finite = { noNaN: true, noDefaultInfinity: true }
  await fc.assert(
    fc.property(fc.double(finite), fc.float(finite), (double, float) => {
      for (const text of [String(double), double.toPrecision(17)]) assert.equal(roundedAs('double', text), undefined)
      for (const text of [String(float), String(shortestFloat(float)), float.toPrecision(9)])
        assert.equal(roundedAs('float', text), undefined)
    }),
  )
})
