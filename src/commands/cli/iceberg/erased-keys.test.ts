import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkErasure, ERASED_KEYS_MAX, type ErasedKeyOptions, erasedKeysOf } from './erased-keys.ts'

const hexOf = async (given: ErasedKeyOptions, file = '') => [
  ...(await erasedKeysOf(given, () => Promise.resolve(file)))!.keys(),
]

test('keys become exactly their bytes, and a malformed one is refused', async () => {
  assert.deepEqual(await hexOf({ eraseKey: ['b'], eraseKeys: ['f'] }, '\uFEFFa\r\n\n é \n'), ['62', '61', '20c3a920'])
  assert.deepEqual(await hexOf({ eraseKey: ['00FF'], keyEncoding: 'hex' }), ['00ff'])
  assert.deepEqual(await hexOf({ eraseKey: ['AP8='], keyEncoding: 'base64' }), ['00ff'])
  await assert.rejects(hexOf({ eraseKey: ['00f'], keyEncoding: 'hex' }), /not valid hex/)
  await assert.rejects(hexOf({ eraseKey: ['A P8='], keyEncoding: 'base64' }), /not valid base64/)
  await assert.rejects(hexOf({ eraseKeys: ['f'] }, '\uFFFD'), /--key-encoding hex/)
  await assert.rejects(hexOf({ eraseKeys: ['f'] }, '\n'), /has no keys/)
})

test('every file of keys counts, and an empty key is refused', async () => {
  const keys = await erasedKeysOf({ eraseKeys: ['a', 'b'] }, (path) => Promise.resolve(path))
  assert.deepEqual([...keys!.values()], ['a', 'b'])
  await assert.rejects(hexOf({ eraseKey: ['a', ''] }), /the key is empty/)
})

test('a rewrite takes at most 100,000 keys', async () => {
  assert.deepEqual(await hexOf({ eraseKeys: ['f'] }, 'a\n'.repeat(ERASED_KEYS_MAX)), ['61'])
  await assert.rejects(hexOf({ eraseKeys: ['f'] }, 'a\n'.repeat(ERASED_KEYS_MAX + 1)), /at most 100000 keys/)
})

test('an erasure that would leave the rows is refused', () => {
  const table = { name: 'chronik.people', hasKeySchemas: false, expiresSnapshots: true }
  checkErasure({}, table)
  assert.throws(() => checkErasure({}, { ...table, hasKeySchemas: true }), /add --key-encoding hex/)
  checkErasure({ keyEncoding: 'text' }, { ...table, hasKeySchemas: true })
  assert.throws(() => checkErasure({}, { ...table, expiresSnapshots: false }), /add --purge/)
  checkErasure({ purge: true }, { ...table, expiresSnapshots: false })
})
