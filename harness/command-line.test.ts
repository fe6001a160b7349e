import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import path from 'node:path'
import { test } from 'node:test'
import { validateNumericOptions, headerCommentOf } from './command-line.ts'

const program = path.join(import.meta.dirname, '..', 'verify', 'cluster', 'run.ts')
const run = (...args: string[]) => spawnSync(process.execPath, [program, ...args], { encoding: 'utf8' })

test("a program's header comment is its help", () => {
  const { status, stdout } = run('--help')
  assert.equal(status, 0)
  assert.match(stdout, /^Runs failure scenarios/)
  assert.match(stdout, /\n {2}npm run failures -- --list\n/)
  assert.equal(headerCommentOf('// one\n//\n//   two\n\n// not this\nimport'), 'one\n\n  two')
})

test('an unknown option is reported without a stack trace', () => {
  const { status, stderr } = run('--scenery')
  assert.equal(status, 2)
  assert.match(stderr, /^Unknown option '--scenery'/)
  assert.doesNotMatch(stderr, /\n {4}at /)
})

test('a numeric option accepts only numbers', () => {
  const string = { type: 'string' } as const
  const config = { options: { seeds: string, jobs: { ...string, default: '2' }, only: string } }
  const check = (values: object): void => validateNumericOptions('--seeds N, --only NAME', config, values)
  check({ seeds: '12', jobs: '0.5', only: 'all' })
  assert.throws(() => check({ seeds: 'many' }), /--seeds takes a number, not 'many'/)
  assert.throws(() => check({ jobs: '' }), /--jobs takes a number/)
})
