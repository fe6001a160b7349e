// Tests the output of tools/install.mjs during the first `npm start`, with a fake npm.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'

const installer = JSON.stringify(join(import.meta.dirname, 'install.mjs'))

/** Runs the installer in a checkout with one dependency. `npm` is the fake npm's shell script. */
function install(context: TestContext, npm: string) {
  const root = mkdtempSync(join(tmpdir(), 'chronik-install-'))
  context.after(() => rmSync(root, { recursive: true }))
  const packages = { '': {}, 'node_modules/zod': { version: '4.0.0' } }
  writeFileSync(join(root, 'package-lock.json'), JSON.stringify({ packages }))
  mkdirSync(join(root, 'programs'))
  const installed = `mkdir -p node_modules/zod
    cp package-lock.json node_modules/.package-lock.json
    echo '{}' > node_modules/zod/package.json`
  const script = npm.replace('INSTALL', installed)
  writeFileSync(join(root, 'programs', 'npm'), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  const main = `import { install } from ${installer}
    const say = (text) => console.error('chronik: ' + text)
    const fail = (text) => { say(text); process.exit(1) }
    await install({ root: ${JSON.stringify(root)}, say, fail })`
  const run = () =>
    spawnSync(process.execPath, ['--input-type=module', '--eval', main], {
      cwd: root,
      encoding: 'utf8',
      env: { ...process.env, PATH: `${join(root, 'programs')}:${process.env['PATH']}` },
    })
  return { ...run(), again: run }
}

test('the installer says what it installs and why, and nothing else', (context) => {
  const { status, stderr, again } = install(context, 'INSTALL')
  assert.match(
    stderr,
    /^chronik: installing 1 packages, because nothing is installed …\nchronik: installed in [\d.]+ s\n$/,
  )
  assert.equal(status, 0)
  assert.equal(again().stderr, '')
})

test('an npm error stays visible and is followed by advice', (context) => {
  const error = 'npm error code ECONNREFUSED\nnpm error connect 127.0.0.1:21999'
  const { status, stderr } = install(context, `printf '${error}\\n' >&2; exit 1`)
  assert.ok(stderr.includes(`\n${error}\nchronik: npm can’t reach its registry: `), stderr)
  assert.equal(status, 1)
  const strange = install(context, `echo 'npm error nobody knows' >&2; exit 7`)
  assert.match(strange.stderr, /npm error nobody knows\nchronik: npm could not install; /)
})

test('the installation fails if npm leaves the packages missing', (context) => {
  const { status, stderr } = install(context, 'true')
  assert.match(stderr, /and yet nothing is installed; what it said is above\n$/)
  assert.equal(status, 1)
})
