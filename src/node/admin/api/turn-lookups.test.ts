import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NodeTimers } from '#foundation/env/node/node-clock.ts'
import { TurnLookups } from './turn-lookups.ts'

test('calls share a look-up only if it has not begun', async () => {
  const lookups = new TurnLookups(new NodeTimers())
  let count = 0
  const lookUp = (): Promise<number> => Promise.resolve(++count)
  let late: Promise<number> | undefined
  const first = lookups.share('a', () => {
    late = lookups.share('a', lookUp)
    return lookUp()
  })
  assert.deepEqual(await Promise.all([first, lookups.share('a', lookUp), lookups.share('b', lookUp)]), [1, 1, 2])
  assert.equal(await late, 3)
})
