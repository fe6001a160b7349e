// Who gets how many threads of the pool.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { prepareThreads, threadShares } from './threads.ts'

test('reads and look-ups leave the journal its threads', () => {
  assert.deepEqual(threadShares({}), { readsApart: false, lookUpsMax: 1 })
  for (const [given, readsApart, lookUpsMax] of [
    [undefined, true, 8],
    ['6', false, 2],
    ['7', true, 1],
    ['many', false, 1],
  ] as const) {
    const environment = { UV_THREADPOOL_SIZE: given }
    prepareThreads(environment)
    assert.deepEqual(threadShares(environment), { readsApart, lookUpsMax }, given)
  }
})
