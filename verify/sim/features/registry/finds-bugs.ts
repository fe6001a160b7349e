// The registry simulation finds each planted bug by the invariant that it breaks. `npm run verify registry` runs this file.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ProblemName } from '../../world/problems.ts'
import { REGISTRY_BUGS } from './bugs.ts'
import { runRegistrySeed } from './feature.ts'

/** A seed that found each bug, and its finding. Where a change of timing spoils a seed, those after it are tried. */
const FINDINGS: Readonly<Record<string, readonly [number, ProblemName]>> = {
  'retired-id-forgotten': [1, 'id-reused'],
  // The leader's assertions refuse the batch that would reuse an id, so a client gets an internal error.
  'registration-decided-early': [1, 'client-failed'],
  'registration-not-durable': [1, 'schema-lost'],
  'registry-read-unconfirmed': [1, 'schema-lost'],
  'deleted-config-applies': [1, 'incompatible-accepted'],
  'unchecked-batch-appended': [1, 'invalid-id-stored'],
}

for (const bug of REGISTRY_BUGS) {
  test(`finds the planted bug ${bug.name}`, async () => {
    const [first, finding] = FINDINGS[bug.name]!
    for (let seed = first; seed < first + 30; seed++) {
      const { problems } = await runRegistrySeed({ seed, mode: 'registry', nodes: bug.nodes, bug })
      if (problems.some(({ name }) => name === finding)) return
    }
    assert.fail(`30 seeds found no ${finding}`)
  })
}
