// The operator simulation: a seed decides everything, and the bugs of version 0.2.0 are found when they are planted again.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Prng } from '../../../src/env/sim/prng.ts'
import type { ProblemName } from '../problems.ts'
import { OPERATOR_BUGS } from './bugs.ts'
import { planOperators, SCENARIOS, STEP_NAMES } from './plan.ts'
import { runOperatorSeed } from './run.ts'

test('a seed decides everything, and a healthy one finds nothing', async () => {
  const options = { seed: 32, mode: 'operators' } as const
  const [first, second] = [await runOperatorSeed(options), await runOperatorSeed(options)]
  assert.deepEqual(first.problems, [])
  assert.equal(first.traceHash, second.traceHash)
  assert.ok(first.acknowledged > 50)
  assert.ok(first.story.some((line) => /restore of .*: done$/.test(line)))
})

test('plans have every scenario and every step', () => {
  const plans = Array.from({ length: 100 }, (_, i) => planOperators(new Prng(`plan ${i}`)))
  assert.deepEqual(new Set(plans.map(({ scenario }) => scenario)), new Set(SCENARIOS))
  const steps = plans.flatMap((plan) => plan.steps.map(({ name }) => name))
  assert.deepEqual(new Set(steps), new Set(STEP_NAMES))
})

/** Cheap seeds that found each bug. Where a change of timing spoils one, the seeds after it are tried. */
const FIRST_SEEDS: Readonly<Record<string, number>> = {
  'restored-producer-id-shared': 32,
  'survivor-producer-id-shared': 32,
  'restore-forgets-retention': 1227,
  'empty-cluster-prunes-backup': 401,
  'completion-200-trusted': 740,
  'clone-not-fenced': 350,
}
const LOSSES: ReadonlySet<ProblemName> = new Set(['record-lost', 'backup-lost', 'not-read'])

for (const bug of OPERATOR_BUGS) {
  test(`finds the planted bug ${bug.name}`, async () => {
    const first = FIRST_SEEDS[bug.name]!
    for (let seed = first; seed < first + 30; seed++) {
      const { problems } = await runOperatorSeed({ seed, mode: 'operators', nodes: 1, bug })
      if (problems.some(({ name }) => LOSSES.has(name))) return
    }
    assert.fail('30 seeds found no loss')
  })
}
