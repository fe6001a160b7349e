// The membership simulation finds each of its planted bugs, by the invariant of the rule that it breaks. `npm run verify membership` runs
// this file.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { whyMissing } from '../../../../harness/released/checkout.ts'
import { MEMBERSHIP_BUGS } from './bugs.ts'
import { runMembershipSeed } from './feature.ts'

/** Seeds that found each bug; seed 1 for the others. Where a change of timing spoils one, the seeds after it are tried. */
const FIRST_SEEDS: Readonly<Record<string, number>> = {
  'learner-campaigns': 4,
  'joint-epoch-not-committed': 4,
  'healed-by-a-majority': 3,
  'log-start-counts-learners': 3,
  'join-forgets-replaced-disks': 2,
  'join-from-member-address': 2,
}
const SEEDS_MAX = 30

for (const bug of MEMBERSHIP_BUGS) {
  const skip = bug.builds !== undefined && (whyMissing() ?? false)
  test(`finds the planted bug ${bug.name}`, { skip }, async (t) => {
    const first = FIRST_SEEDS[bug.name] ?? 1
    for (let seed = first; seed < first + SEEDS_MAX; seed++) {
      const { problems } = await runMembershipSeed({ seed, mode: 'membership', bug })
      if (problems.some(({ name }) => name === bug.foundAs)) return t.diagnostic(`seed ${seed}`)
    }
    assert.fail(`${SEEDS_MAX} seeds found no ${bug.foundAs}`)
  })
}
