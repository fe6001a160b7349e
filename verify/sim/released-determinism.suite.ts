// Checks that runs are deterministic also with nodes of the last release. `npm run verify simulation` runs this file.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { whyReleasesMissing } from '../../harness/released/checkout.ts'
import { runSeed } from './runner/run.ts'

const missing = whyReleasesMissing()
const skip = process.env['CI'] !== 'true' && missing

test('a run with nodes of the last release is determined by its seed', { skip }, async () => {
  assert.equal(missing, undefined)
  const options = { seed: 32, mode: 'short', builds: 'two' } as const
  const first = await runSeed(options)
  const second = await runSeed(options)
  assert.deepEqual(first.problems, [])
  assert.equal(first.traceHash, second.traceHash)
  assert.ok(first.story.some((line) => /builds: .*released/.test(line)))
})
