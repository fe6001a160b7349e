// Users keep following the links that a released version prints after they upgrade. So those pages and sections must still exist, or be
// redirected by the site. They are the only reason to keep a redirect.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { explainBrokenReference, findDocReferences, type Reference } from '../tidy-docs.ts'
import { whyReleasesMissing } from '../../harness/released/checkout.ts'
import { RELEASES } from '../../harness/released/releases.ts'
import { followRedirect, REDIRECTS } from './redirects.ts'

const cwd = join(import.meta.dirname, '../..')
const skip = process.env['CI'] !== 'true' && whyReleasesMissing()
/** The pages in `src` also link to the notes on older versions. */
const pages = globSync(['docs/**/*.md', 'verify/released/older-versions.md'], { cwd }).map((path) => ({
  path,
  text: readFileSync(join(cwd, path), 'utf8'),
}))

/** The links in a commit's messages, help, console, alerts and systemd units. Comments are left out, because nothing prints them. */
function linksPrintedBy(commit: string): Reference[] {
  const linesIn = (...folders: readonly string[]): string =>
    execFileSync('git', ['grep', '-hI', 'docs/', commit, '--', ...folders, ':!*.test.*'], { cwd, encoding: 'utf8' })
  return findDocReferences(
    linesIn('src', 'console').replaceAll(/^\s*(\/\/|\/?\*).*/gm, '') + linesIn('ops').replaceAll(/^\s*#.*/gm, ''),
  )
}

for (const { version, commit } of RELEASES) {
  test(`the links that version ${version} prints lead to the manual`, { skip }, () => {
    const printed = linksPrintedBy(commit)
    assert.ok(printed.length > 20)
    assert.deepEqual(
      printed.flatMap((link) => explainBrokenReference(followRedirect(link), pages) ?? []),
      [],
    )
  })
}

test('a released version prints every redirected page, and each of its listed sections', { skip }, () => {
  const printed = new Set(
    RELEASES.flatMap(({ commit }) => linksPrintedBy(commit)).flatMap(({ target, anchor }) =>
      anchor === undefined ? [target] : [target, `${target}#${anchor}`],
    ),
  )
  const kept = REDIRECTS.flatMap(({ from, sections = {} }) => [
    from,
    ...Object.keys(sections).map((anchor) => `${from}#${anchor}`),
  ])
  assert.deepEqual(
    kept.filter((link) => !printed.has(link)),
    [],
  )
})

test('no page has the path of a redirect', () => {
  assert.deepEqual(
    REDIRECTS.filter(({ from }) => pages.some(({ path }) => path === from)),
    [],
  )
})
