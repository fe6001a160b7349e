// Tests the search for a planted bug, with scripted seeds instead of simulations.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeSearch, findBug } from './hunt.ts'
import { scriptedContext } from './scripted-context.ts'

test('only the wanted finding ends a search, and a broken seed is reported with its reason', async () => {
  const finding = /^log-mismatch/
  const search = { bug: { name: 'planted', what: 'a bug' }, task: { seed: 1, mode: 'short' }, finding } as const
  const { context, tasks } = scriptedContext({
    findingOf: ({ seed }) => (['broken', 'stuck', 'log-mismatch'] as const)[seed - 1],
  })
  const result = await findBug(context, search, 5)
  assert.deepEqual(
    tasks.map(({ endsAt }) => endsAt),
    [finding, finding, finding],
  )
  assert.deepEqual(describeSearch(search, { ...result, seconds: 2 }).split(/\s{2,}/), [
    'planted',
    'seeds 1 to 3 (short): log-mismatch',
    '(a bug; 2.0 s)',
    'node 1 is broken: scripted',
  ])
})

test('a broken seed does not find a bug', async () => {
  const { context } = scriptedContext({ findingOf: () => 'broken' })
  const result = await findBug(
    context,
    { bug: { name: 'planted', what: 'a bug' }, task: { seed: 1, mode: 'short' } },
    2,
  )
  assert.equal(result.outcome, 'missed')
})
