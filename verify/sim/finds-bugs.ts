// The simulation finds some planted bugs within a few seeds, each by the invariant that it breaks. CI runs this as a part of
// `npm run verify`; `npm run sim -- --bugs` hunts all planted bugs.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BUGS } from './world/bug.ts'
import { runSeed } from './runner/run.ts'

/** What finds it; a few, because each takes seconds. */
const FOUND: Readonly<Record<string, RegExp>> = {
  'sync-does-nothing': /^(node-failed|lost-write|unseen|vanished)$/,
  'retries-written-twice': /^(duplicate|retry-written)$/,
  'commit-not-done': /^stale-commit$/,
  'answers-swapped': /^wire-order$/,
  'barrier-without-round': /^(stale-read|stale-commit|high-watermark-back)$/,
  'second-cluster': /^(vote-forgotten|node-with-amnesia)$/,
  'released-before-copied': /^released-too-much$/,
  'deleted-before-committed': /^bucket-incomplete$/,
  'suspect-takes-part': /^(vote-forgotten|leader-incomplete|log-mismatch)$/,
}

for (const [name, finds] of Object.entries(FOUND)) {
  test(`finds the planted error ${name}`, async () => {
    const bug = BUGS.find((one) => one.name === name)
    assert.ok(bug !== undefined)
    const names: string[] = []
    for (let seed = 1; seed <= 10; seed++) {
      const { problems } = await runSeed({ seed, mode: 'short', nodes: bug.nodes, bug })
      names.push(...problems.map((problem) => problem.name))
      if (names.some((found) => finds.test(found))) return
    }
    assert.fail(`found only: ${names.join()}`)
  })
}
