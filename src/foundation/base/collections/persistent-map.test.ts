// Tests `PersistentMap` against a plain Map.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { PersistentMap } from './persistent-map.ts'

test('a persistent map behaves like a Map, and older copies do not change', async () => {
  const change = fc.record({ key: fc.constantFrom('a', 'b', 'c', 'Aa', 'BB', '__proto__'), value: fc.option(fc.nat()) })
  await fc.assert(
    fc.property(fc.array(change), (changes) => {
      const model = new Map<string, number>()
      let map = PersistentMap.empty<number>()
      const history: [PersistentMap<number>, [string, number][]][] = []
      for (const { key, value } of changes) {
        if (value === null) {
          model.delete(key)
          map = map.without(key)
        } else {
          model.set(key, value)
          map = map.with(key, value)
        }
        history.push([map, [...model].toSorted()])
      }
      for (const [copy, entries] of history) {
        assert.deepEqual([...copy].toSorted(), entries)
        assert.equal(copy.size, entries.length)
        assert.deepEqual(
          [...copy.keys()].toSorted(),
          entries.map(([key]) => key),
        )
        for (const [key, value] of entries) assert.equal(copy.get(key), value)
      }
      assert.equal(map.has('d'), false)
    }),
  )
})

test('the map keeps its entries when it grows and shrinks across the rehash thresholds', () => {
  const key = (i: number): string => `topic ${i}`
  const sizes = [0, 1, 16, 17, 18, 511, 512, 513, 900]
  const copies = new Map<number, PersistentMap<number>>()
  let map = PersistentMap.empty<number>()
  copies.set(0, map)
  for (let i = 0; i < 900; i++) {
    map = map.with(key(i), i).with(key(i), i)
    copies.set(map.size, map)
  }
  for (let i = 899; i >= 0; i--) {
    map = map.without(key(i))
    assert.equal(map.size, i)
    if (!sizes.includes(i)) continue
    for (const copy of [map, copies.get(i)!]) {
      assert.deepEqual(
        [...copy.values()].toSorted((a, b) => a - b),
        [...Array(i).keys()],
      )
      assert.equal(copy.has(key(i)), false)
      if (i > 0) assert.equal(copy.get(key(i - 1)), i - 1)
    }
  }
})
