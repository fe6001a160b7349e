// `npm run verify` names suites and scenarios one by one. None may be left out.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { suites } from '../../test/compat/suites.ts'
import { scenarios as kubernetesScenarios } from '../../test/kubernetes/scenarios.ts'
import { scenarios as failureScenarios } from '../cluster/scenarios.ts'
import { PARTS } from '../parts.ts'

const TASKS = { compat: suites, failures: failureScenarios, kubernetes: kubernetesScenarios }

for (const [task, known] of Object.entries(TASKS)) {
  test(`the full run names everything that "npm run ${task}" has, once`, () => {
    const named = PARTS.flatMap(({ full }) => full)
      .filter((command) => command[2] === task)
      .flatMap((command) => command.slice(3).filter((word) => word !== '--scenario'))
    assert.deepEqual(named.toSorted(), known.map(({ name }) => name).toSorted())
  })
}
