import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { countPartitions, hasPartition, packPartitions, unpackPartitions } from './partition-set.ts'

/** Topic names and partition indexes that are substrings of one another. */
const TOPICS = ['a', 'aa', '1', '11', 'a.1']
const INDEXES = [0, 1, 10, 11]

test('a packed set holds exactly what was put into it', async () => {
  const topic = fc.tuple(fc.constantFrom(...TOPICS), fc.array(fc.constantFrom(...INDEXES)))
  await fc.assert(
    fc.property(fc.array(topic, { maxLength: 5 }), (given) => {
      const set = packPartitions(given)
      const wanted = new Set(given.flatMap(([name, indexes]) => indexes.map((i) => `${name}/${i}`)))
      for (const name of TOPICS) {
        for (const i of INDEXES) assert.equal(hasPartition(set, name, i), wanted.has(`${name}/${i}`))
      }
      assert.equal(countPartitions(set), wanted.size)
      assert.equal(packPartitions(unpackPartitions(set)), set)
    }),
  )
})
