import assert from 'node:assert/strict'
import { chmodSync, mkdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import {
  compileCacheDirectory,
  compileCacheRoots,
  disabledOptimizationsWarning,
  isPrivateDirectory,
} from './runtime.ts'
import { temporaryFolder } from '../testing/temporary-folder.ts'

const folder = temporaryFolder('compile-cache')
const uid = process.getuid?.()
const noUsers = { skip: uid === undefined && 'there are no user ids here' }

test('the cache directory is created for its user only, and is reused', () => {
  const path = compileCacheDirectory(folder, uid)
  assert.equal(isPrivateDirectory(path, uid), true)
  if (uid !== undefined) assert.equal(statSync(path).mode & 0o777, 0o700)
  assert.equal(isPrivateDirectory(path, uid), true)
})

test('the cache directory of a service comes first, if it exists', () => {
  assert.equal(compileCacheRoots({ CACHE_DIRECTORY: `${folder}:/other`, TMPDIR: '/' })[0], folder)
  assert.equal(compileCacheRoots({ CACHE_DIRECTORY: join(folder, 'absent'), TMPDIR: '/' })[0], '/')
})

test('a node warns about the optimizations that an untested Node version disables', () => {
  assert.equal(disabledOptimizationsWarning('26.10.0'), undefined)
  assert.match(disabledOptimizationsWarning('27.1.0') ?? '', /without in-place socket reads and garbage/)
})

test('each user gets a separate directory', () => {
  assert.notEqual(compileCacheDirectory(folder, 1), compileCacheDirectory(folder, 2))
})

test('a directory that another user owns or can write to is not used', noUsers, () => {
  const path = join(folder, 'open')
  mkdirSync(path)
  chmodSync(path, 0o755)
  assert.equal(isPrivateDirectory(path, uid), true)
  assert.equal(isPrivateDirectory(path, (uid ?? 0) + 1), false)
  for (const mode of [0o775, 0o757, 0o777]) {
    chmodSync(path, mode)
    assert.equal(isPrivateDirectory(path, uid), false, mode.toString(8))
  }
})

test('a symlink, a file or a path that cannot be created is not used', () => {
  const target = join(folder, 'target')
  mkdirSync(target, { mode: 0o700 })
  symlinkSync(target, join(folder, 'link'))
  writeFileSync(join(folder, 'file'), '')
  assert.equal(isPrivateDirectory(join(folder, 'link'), uid), false)
  assert.equal(isPrivateDirectory(join(folder, 'file'), uid), false)
  assert.equal(isPrivateDirectory(join(folder, 'file', 'below'), uid), false)
})
