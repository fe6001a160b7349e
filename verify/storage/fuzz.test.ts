// A short run of the storage fuzz for every check; `node verify/storage/fuzz.ts` runs many more seeds.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { FuzzOptions } from './plan.ts'
import { describeFailure, fuzzSeed } from './run.ts'

/** The start of a short seed range that reaches every coverage counter checked below. */
const FIRST_SEED = 81
const LAST_SEED = 121

test(`storage keeps what it reported durable, seeds ${FIRST_SEED} to ${LAST_SEED}`, async () => {
  const counts = new Map<string, number>()
  for (let seed = FIRST_SEED; seed <= LAST_SEED; seed++) {
    const result = await fuzzSeed({ seed })
    if (result.failure !== undefined) {
      const reproduce = `node verify/storage/fuzz.ts --seed ${seed}`
      assert.fail(`${describeFailure(result.failure)}\n${reproduce}`)
    }
    for (const [what, times] of result.counts) counts.set(what, (counts.get(what) ?? 0) + times)
  }
  for (const what of [
    'small',
    'large',
    'truncate',
    'epoch',
    'log-start',
    'install',
    'straddling',
    'rewrite',
    'rewrite void',
    'drop',
    'hard-state',
    'snapshot found',
    'read from disk',
    'read from memory',
    'recoveries',
    'recoveries crashed',
    'power cuts',
    'kills',
    'refused',
    'full and back',
    'damage refused',
    'healed',
    'repairs crashed',
  ]) {
    assert.ok((counts.get(what) ?? 0) > 0, `never happened: ${what}`)
  }
})

/** Regression seeds that once found a bug, with the options that reproduce it. */
const FOUND: readonly FuzzOptions[] = [
  // Found a deadlock: writes waited for journal space, while the task that frees journal space waited for the same log.
  { seed: 997, without: ['large', 'drop', 'log-start', 'rewrite', 'hard-state', 'recovery-crash'] },
  // Found a case in which the only journal file was full and the size limit allowed no second one.
  { seed: 52_609 },
]

for (const options of FOUND) {
  test(`regression seed ${options.seed} passes`, async () => {
    const { failure } = await fuzzSeed(options)
    assert.equal(failure && describeFailure(failure), undefined)
  })
}

test('a run is determined by its seed', async () => {
  for (const seed of [1, 2, 3]) {
    assert.equal((await fuzzSeed({ seed })).traceHash, (await fuzzSeed({ seed })).traceHash)
  }
})
