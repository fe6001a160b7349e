// Tests the entry points bin/chronik and tools/run.mjs from a user's point of view.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'

const root = join(import.meta.dirname, '..')
const folder = mkdtempSync(join(tmpdir(), 'chronik-launcher-'))
after(() => rmSync(folder, { recursive: true }))
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string }

function run(program: string, ...args: string[]) {
  const { status, stdout, stderr } = spawnSync(program, args, { cwd: folder, encoding: 'utf8' })
  return { status, stdout, stderr }
}

test('bin/chronik runs from any directory, even through a chain of symlinks', () => {
  symlinkSync(join(root, 'bin', 'chronik'), join(folder, 'one'))
  symlinkSync('one', join(folder, 'two'))
  for (const program of [join(root, 'bin', 'chronik'), './one', './two']) {
    const { status, stdout } = run(program, '--version')
    assert.deepEqual([status, stdout], [0, `${version}\n`])
  }
})

test('a checkout silently runs its sources if they are newer than the build', () => {
  const checkout = join(folder, 'checkout')
  for (const name of ['bin', 'src/commands/cli', 'dist/cli']) mkdirSync(join(checkout, name), { recursive: true })
  cpSync(join(root, 'bin', 'chronik'), join(checkout, 'bin', 'chronik'))
  symlinkSync(join(root, 'node_modules'), join(checkout, 'node_modules'))
  writeFileSync(join(checkout, 'dist/cli/main.js'), "console.log('built')")
  writeFileSync(join(checkout, 'dist/.stamp'), '')
  writeFileSync(join(checkout, 'src/commands/cli/main.ts'), "console.log('sources')")
  // Enough file names to overflow a pipe buffer.
  for (let i = 0; i < 2_000; i++) writeFileSync(join(checkout, 'src', `${i}-${'x'.repeat(80)}.ts`), '')
  const program = join(checkout, 'bin', 'chronik')
  // Ignore SIGPIPE, as many parent processes do.
  const started = () => run('/bin/sh', '-c', `trap '' PIPE; exec '${program}'`)
  utimesSync(join(checkout, 'dist/.stamp'), 1, 1)
  assert.deepEqual(started(), { status: 0, stdout: 'sources\n', stderr: '' })
  const later = Date.now() / 1000 + 60
  utimesSync(join(checkout, 'dist/.stamp'), later, later)
  // The build ignores tests, so it would never catch up with one.
  writeFileSync(join(checkout, 'src/a.test.ts'), '')
  utimesSync(join(checkout, 'src/a.test.ts'), later + 1, later + 1)
  assert.deepEqual(started(), { status: 0, stdout: 'built\n', stderr: '' })
})

test("the launcher returns the command's exit code: 0 for success, 2 for a usage error", () => {
  const program = join(root, 'bin', 'chronik')
  assert.equal(run(program, '--help').status, 0)
  const none = run(program)
  assert.equal(none.status, 2)
  assert.match(none.stderr, /Usage: chronik/)
  const unknown = run(program, 'strat')
  assert.equal(unknown.status, 2)
  assert.match(unknown.stderr, /there is no command "strat"/)
})

test('an older Node gets one message from the tasks', () => {
  const preload = "data:text/javascript,Object.defineProperty(process, 'versions', { value: { node: '24.0.0' } })"
  const { status, stderr } = run(process.execPath, '--import', preload, join(root, 'tools', 'run.mjs'), 'test')
  assert.equal(status, 1)
  assert.match(stderr, /^chronik: needs Node 26\.10 or newer; this is .*\n$/)
})

test('on Windows, the tasks and the command name WSL, but the package may be built', () => {
  const preload = "data:text/javascript,Object.defineProperty(process, 'platform', { value: 'win32' })"
  const onWindows = (file: string, ...args: string[]) =>
    run(process.execPath, '--import', preload, join(root, file), ...args)
  for (const task of ['ready', 'test']) {
    const { status, stderr } = onWindows('tools/run.mjs', task, 'no-such-file')
    assert.equal(status, 1)
    assert.match(stderr, /^chronik: .*WSL.*\n$/)
  }
  assert.match(onWindows('tools/run.mjs', 'build', '--nonsense').stderr, /unknown argument/)
  const { stdout, stderr } = onWindows('src/commands/cli/main.ts', '--version')
  assert.equal(stdout, `${version}\n`)
  assert.match(stderr, /^warning: .*WSL/)
})

test('an unknown task is rejected with a list of the available ones', () => {
  const { status, stderr } = run(process.execPath, join(root, 'tools', 'run.mjs'), 'nonsense')
  assert.equal(status, 1)
  assert.match(stderr, /unknown task "nonsense"; there are: ready, test/)
})

test('a selection of tests that matches nothing fails, also beside one that matches', () => {
  const { status, stderr } = run(process.execPath, join(root, 'tools', 'run.mjs'), 'test', 'crc32c', 'no-such-file')
  assert.equal(status, 1)
  assert.match(stderr, /no test file matches no-such-file/)
})

test('the task’s exit code is passed on', () => {
  const env = { ...process.env }
  // Remove the test runner's variable, or the nested runner would report to this one instead of running normally.
  delete env['NODE_TEST_CONTEXT']
  const args = [join(root, 'tools', 'run.mjs'), 'test', '--test-name-pattern=none such', 'nearest']
  assert.equal(spawnSync(process.execPath, args, { env }).status, 0)
  const wrong = [join(root, 'tools', 'run.mjs'), 'test', '--no-such-flag', 'nearest']
  assert.notEqual(spawnSync(process.execPath, wrong, { env }).status, 0)
})
