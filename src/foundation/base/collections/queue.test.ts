// Tests the FIFO queue against an array.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { Queue } from './queue.ts'

test('items leave in the order in which they came', async () => {
  await fc.assert(
    fc.property(fc.array(fc.boolean(), { maxLength: 200 }), (pushes) => {
      const [queue, array] = [new Queue<number>(), [] as number[]]
      for (const [i, isPush] of pushes.entries()) {
        if (isPush) for (const one of [queue, array]) one.push(i)
        else assert.equal(queue.shift(), array.shift())
      }
    }),
  )
})
