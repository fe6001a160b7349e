import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Prng } from '#foundation/env/sim/prng.ts'
import { PrefixTable } from './prefix-table.ts'

test('the table behaves like a sorted map, and finds every prefix of a name, longest first', () => {
  const prng = new Prng('prefixes')
  const text = (): string => Array.from({ length: 1 + prng.below(7) }, () => 'abc'[prng.below(3)]).join('')
  const map = new Map<string, number>()
  let table = PrefixTable.empty<number>()
  const check = (): void => {
    const sorted = [...map].toSorted(([a], [b]) => (a < b ? -1 : 1))
    assert.deepEqual([...table], sorted)
    assert.equal(table.size, map.size)
    for (let i = 0; i < 50; i++) {
      const name = text()
      const found: number[] = []
      table.forEachPrefixOf(name, (value) => found.push(value))
      const wanted = Array.from(name, (_, at) => map.get(name.slice(0, name.length - at)))
      assert.deepEqual(
        found,
        wanted.filter((value) => value !== undefined),
      )
      assert.equal(table.get(name), map.get(name))
    }
  }
  for (const share of [10, 8, 5, 2, 0]) {
    for (let i = 0; i < 2_000; i++) {
      const prefix = text()
      if (prng.below(10) < share) {
        map.set(prefix, i)
        table = table.with(prefix, i)
      } else {
        map.delete(prefix)
        table = table.without(prefix)
      }
    }
    check()
  }
  for (const prefix of [...map.keys()]) {
    map.delete(prefix)
    table = table.without(prefix)
  }
  check()
})
