import assert from 'node:assert/strict'
import { test } from 'node:test'
import { resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { fitToFileLimit } from './file-limits.ts'

/** Returns the number of files and of connections, and the level of the log line. */
async function fit(max: number | undefined, given: Record<string, string> = {}, members = 1) {
  const log = new FakeLogger()
  const descriptors = () => Promise.resolve(max === undefined ? undefined : { open: 20, max })
  const staticBroker = await fitToFileLimit(new Map(Object.entries(given)), { host: { descriptors }, log }, members)
  const config = resolveBrokerConfigs({ staticBroker })
  return [config['chronik.open.files.max'], config['max.connections'], log.lines[0]?.level]
}

test('a sufficient or unknown limit on open files changes nothing', async () => {
  for (const max of [12_560, Infinity, undefined]) assert.deepEqual(await fit(max), [2048, 10_000, undefined])
})

test('the connections to more than 64 nodes are kept from clients too', async () => {
  assert.deepEqual(await fit(12_560, {}, 64), [2048, 10_000, undefined])
  assert.deepEqual(await fit(12_560, {}, 256), [2048, 10_000 - 4 * 192, 'info'])
})

test('a low limit lowers the defaults, so that connections leave descriptors for storage', async () => {
  assert.deepEqual(await fit(12_559), [2048, 9999, 'info'])
  assert.deepEqual(await fit(4096), [896, 2688, 'info'])
  assert.deepEqual(await fit(256), [32, 96, 'info'])
  assert.deepEqual(await fit(2048, { 'max.connections': '100' }), [1436, 100, 'info'])
})

test('tails get the descriptors that are left, unless their limit is set', async () => {
  const tails = async (max: number, given: [string, string][] = []) => {
    const host = { descriptors: () => Promise.resolve({ open: 20, max }) }
    const staticBroker = await fitToFileLimit(new Map(given), { host, log: new FakeLogger() })
    return resolveBrokerConfigs({ staticBroker })['chronik.tails.max']
  }
  assert.deepEqual([await tails(100_000), await tails(13_560), await tails(4096)], [4000, 1000, 64])
  assert.equal(await tails(4096, [['chronik.tails.max', '500']]), 500)
})

test('explicit settings win, with a warning if they do not fit', async () => {
  assert.deepEqual(await fit(4096, { 'chronik.open.files.max': '84' }), [84, 3500, 'info'])
  assert.deepEqual(await fit(4096, { 'chronik.open.files.max': '5000' }), [5000, 896, 'warn'])
  assert.deepEqual(await fit(4096, { 'max.connections': '20000' }), [896, 20_000, 'warn'])
})
