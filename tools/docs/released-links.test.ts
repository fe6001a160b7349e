// Checks that the manual pages and sections referenced by released versions still exist, because users keep following those links
// after an upgrade.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { findDocReferences, explainBrokenReference } from '../tidy-docs.ts'
import { whyReleasesMissing } from '../../harness/released/checkout.ts'
import { RELEASES } from '../../harness/released/releases.ts'

const cwd = join(import.meta.dirname, '../..')
const skip = process.env['CI'] !== 'true' && whyReleasesMissing()

for (const { version, commit } of RELEASES) {
  test(`the links that version ${version} prints lead to the manual`, { skip }, () => {
    const args = ['grep', '-hI', 'docs/', commit, '--', 'src', 'console', 'ops', ':!*.test.*']
    const lines = execFileSync('git', args, { cwd, encoding: 'utf8' })
    // Strip source comments first, because only links that are printed to users matter.
    const printed = findDocReferences(lines.replaceAll(/^\s*(\/\/|\/?\*).*/gm, ''))
    const pages = globSync('docs/**/*.md', { cwd }).map((path) => ({
      path,
      text: readFileSync(join(cwd, path), 'utf8'),
    }))
    assert.ok(printed.length > 20)
    assert.deepEqual(
      printed.flatMap((link) => explainBrokenReference(link, pages) ?? []),
      [],
    )
  })
}
