// Tests the package on the oldest versions of Node that its queue and its server support. All other suites run on the pinned one.
//
//   node --test test/package/node-versions.suite.ts

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { installFromNpm, installNode, installOldestServerNode } from '../../harness/install/provide.ts'
import { ROOT } from '../../harness/paths.ts'
import { Program } from '../../harness/program.ts'
import { packFor, run } from './packed.ts'

const folder = mkdtempSync(join(tmpdir(), 'chronik-versions-'))
const app = join(folder, 'app')
const oldest = await installNode('queue-node', '20.20.2')
const oldestForServer = await installOldestServerNode()
let tarball: string

before(() => void (tarball = packFor(app)))
after(() => rmSync(folder, { recursive: true, force: true }))

test('Yarn 1, which enforces the `engines` of every dependency, installs the package on Node 20', async () => {
  const yarn = join(await installFromNpm('yarn', ['yarn@1.22.22']), 'node_modules/yarn/bin/yarn.js')
  const registry = run(ROOT, 'npm', 'config', 'get', 'registry').trim()
  const flags = [
    '--non-interactive',
    '--ignore-optional',
    '--registry',
    registry,
    '--cache-folder',
    join(folder, 'cache'),
  ]
  writeFileSync(join(app, '.yarnrc'), 'disable-self-update-check true\n')
  run(app, oldest, yarn, 'add', ...flags, `file:${tarball}`)
  assert.equal(run(app, oldest, '-p', 'typeof require("chronik/queue").Queue'), 'function\n')
  assert.throws(() => run(app, oldest, '-e', 'require("chronik/testing").startCluster()'), /needs Node 22.19/)
  assert.throws(() => run(app, oldest, '-e', 'require("chronik").Chronik.start()'), /needs Node 24/)
})

test('the tests of sockets, files, processes and the garbage collector pass on Node 24', async () => {
  const tests = new Program(
    oldestForServer,
    ['--test', '--test-reporter=spec', 'src/foundation/env/node/**/*.test.ts'],
    { cwd: ROOT },
  )
  assert.equal((await tests.ended).code, 0, tests.output)
  assert.match(tests.stdout, /pass \d{3}/)
})

test('a cluster on Node 24 loses no record when its leader is killed', () => {
  run(folder, oldestForServer, join(ROOT, 'dist/cli/main.js'), 'chaos', 'leader-kill', '--repeat', '2')
})
