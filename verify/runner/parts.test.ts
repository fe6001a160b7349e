// Checks that `npm run verify`, which lists suites and scenarios by name, omits none of them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ROOT } from '../../harness/paths.ts'
import { runOrThrow } from '../../src/chaos/processes/process.ts'
import { VERIFY_COMMAND_GROUPS } from '../parts.ts'

const RUNNERS = { compat: 'test/compat', failures: 'verify/cluster', kubernetes: 'test/kubernetes' }

for (const [task, folder] of Object.entries(RUNNERS)) {
  test(`the full run names everything that "npm run ${task}" lists, once`, async () => {
    const { stdout } = await runOrThrow(process.execPath, [`${ROOT}/${folder}/run.ts`, '--list'], {
      timeoutMs: 240_000,
    })
    const named = VERIFY_COMMAND_GROUPS.flatMap(({ full }) => full)
      .filter((command) => command[2] === task)
      .flatMap((command) => command.slice(3).filter((word) => word !== '--scenario'))
    assert.deepEqual(named.toSorted(), stdout.toString().match(/^\S+/gm)?.toSorted())
  })
}
