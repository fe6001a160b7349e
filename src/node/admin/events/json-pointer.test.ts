import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Prng } from '#foundation/env/sim/prng.ts'
import { jsonAtPointer, stepsOfJsonPointer } from './json-pointer.ts'

function at(document: string | Uint8Array, pointer: string): string {
  const found = jsonAtPointer(Buffer.from(document), stepsOfJsonPointer(pointer)!)
  return found.kind === 'scalar' ? `=${Buffer.from(found.bytes).toString()}` : found.kind
}

test('the examples of RFC 6901', () => {
  const document = String.raw`{"foo": ["bar", "baz"], "": 0, "a/b": 1, "c%d": 2, "e^f": 3, "g|h": 4,
    "i\\j": 5, "k\"l": 6, " ": 7, "m~n": 8}`
  const pointers = ['/', '/a~1b', '/c%d', '/e^f', '/g|h', '/i\\j', '/k"l', '/ ', '/m~0n']
  for (const [i, pointer] of pointers.entries()) assert.equal(at(document, pointer), `=${i}`)
  assert.deepEqual(
    ['/foo', '/foo/0', '/foo/01', '/foo/-', '/foo/2'].map((pointer) => at(document, pointer)),
    ['container', '=bar', 'missing', 'missing', 'missing'],
  )
  assert.deepEqual(['foo', '/~2', '/~01'].map(stepsOfJsonPointer), [undefined, undefined, ['~1']])
})

test('a number keeps every digit, and the last of two members counts', () => {
  assert.equal(at('\ufeff{"id": 9223372036854775807 }', '/id'), '=9223372036854775807')
  assert.equal(at('{"id":1.50e3}', '/id'), '=1.50e3')
  assert.equal(at('{"id":1,"\\u0069d":"\\u00e4"}', '/id'), '=ä')
  assert.equal(at('{"a":{"id":1},"a":{}}', '/a/id'), 'missing')
})

test('text that is not JSON is reported, and depth costs no stack', () => {
  for (const text of [
    '',
    '<html>',
    'a=1&b=2',
    '{"id":1',
    '{"id":1}x',
    '{"id":01}',
    '{"id":"\\x"}',
    '{"id":"a\nb"}',
    '{id:1}',
    '{"id":}',
  ]) {
    assert.equal(at(text, '/id'), 'malformed', text)
  }
  assert.equal(at(Buffer.from('{"id":"\xff"}', 'latin1'), '/id'), 'malformed')
  assert.equal(at(`{"a":${'['.repeat(1e6)}${']'.repeat(1e6)},"id":1}`, '/id'), '=1')
})

test('it agrees with JSON.parse on random documents', () => {
  const chance = new Prng('pointers')
  const names = ['a', 'ab', '0', '1', 'ä', '"', '\\', '}', '']
  const several = <T>(make: () => T): T[] => Array.from({ length: chance.below(5) }, make)
  const valueOf = (depth: number): unknown => {
    if (depth === 3 || chance.chance(0.2)) return chance.pick<unknown>([null, true, -1.5, 7, ...names])
    if (chance.chance(0.3)) return several(() => valueOf(depth + 1))
    return Object.fromEntries(several(() => [chance.pick(names), valueOf(depth + 1)]))
  }
  let scalars = 0
  for (let i = 0; i < 10_000; i++) {
    const document = valueOf(0)
    const steps = Array.from({ length: 1 + chance.below(3) }, () => chance.pick(names))
    const value = steps.reduce(
      (outer, step) => (typeof outer === 'object' ? Reflect.get(outer ?? {}, step) : null),
      document,
    )
    const scalar = typeof value === 'object' ? 'container' : `=${value as string}`
    const expected = value === null || value === undefined ? 'missing' : scalar
    assert.equal(at(JSON.stringify(document, null, chance.below(2)), `/${steps.join('/')}`), expected)
    if (expected.startsWith('=')) scalars++
  }
  assert.ok(scalars > 50)
})
