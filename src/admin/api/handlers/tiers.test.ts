// The check of the bucket is answered while somebody still waits, whatever the store does.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ObjectStoreError } from '../../../objects/object-store.ts'
import type { Here } from '../here.ts'
import type { Visit } from '../operation.ts'
import { FakeClock } from '../../../env/testing/fake-clock.ts'
import { tierHandlers } from './tiers.ts'

test('a store that does not answer is not taken for a node that does not', async () => {
  const time = new FakeClock()
  const { promise: asked, reject } = Promise.withResolvers<never>()
  const here = { timers: time.timers, cleaner: { check: () => asked } }
  const input = { params: {}, query: undefined, body: { remove: false } }
  const answer = tierHandlers.checkTiers(input, here as unknown as Here, () => true, {} as Visit, {} as never)
  const refused = assert.rejects(Promise.resolve(answer), {
    code: 'UNREACHABLE',
    message: /the object store does not respond/,
  })
  await time.advance(9_000)
  await refused
  // What comes later is nobody's any more.
  reject(new ObjectStoreError('unavailable', 'no answer'))
  await time.settle()
  assert.equal(time.timerCount, 0)
})
