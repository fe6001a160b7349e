// The operator simulation finds the bugs of version 0.2.0 when they are planted again. `npm run verify operators` runs this file.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ProblemName } from '../../world/problems.ts'
import { OPERATOR_BUGS } from './bugs.ts'
import { runOperatorSeed } from './feature.ts'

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
