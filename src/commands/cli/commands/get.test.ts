// The latest record of a key, end to end against a node in this process: `chronik get` and the HTTP API.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { Chronik } from '#node/server/chronik.ts'
import { createCommandRunner, type CommandRunResult } from '../testing/run-command.ts'

const USER = JSON.stringify({ type: 'record', name: 'User', fields: [{ name: 'age', type: 'int' }] })

let node: Chronik
let api: ApiCaller
before(async () => {
  node = await Chronik.start({ http: { host: '127.0.0.1', port: 0 } })
  api = new ApiCaller(node.http)
  for (const name of ['orders', 'users'])
    await api.call('createTopic', { body: { name, partitions: 2, configs: { 'chronik.key.index': 'true' } } })
  await api.call('createTopic', { body: { name: 'plain' } })
})
after(() => node.stop())

function chronik(args: string, input = ''): Promise<CommandRunResult> {
  const environment = { CHRONIK_BOOTSTRAP: node.bootstrap }
  return createCommandRunner(node.bootstrap)(args, { environment, input: [input] })
}

const send = (body: object, name = 'orders') => api.call('produce', { params: { name }, body })
const latest = (key: string, query = {}, name = 'orders') => api.call('latestRecord', { params: { name, key }, query })

async function refusalOf(key: string, query = {}, name = 'orders'): Promise<string> {
  const { status, code, message } = await api.refused('latestRecord', { params: { name, key }, query })
  return `${status} ${code} ${message}`
}

test("the latest record has the form of a page's records, and the command prints it", async () => {
  await send({ key: 'a/é', value: 'old', partition: 1 })
  const { offset } = await send({ key: 'a/é', value: 'new', partition: 1, headers: [{ key: 'h', value: 'v' }] })
  const { records } = await api.call('records', { params: { name: 'orders' }, query: { partition: 1, offset } })
  assert.deepEqual([await latest('a/é'), await latest('a/é', { stale: true, partition: 1 })], [records[0], records[0]])
  assert.partialDeepStrictEqual(await chronik('get orders a/é'), { code: 0, out: 'new\n' })
  assert.partialDeepStrictEqual(JSON.parse((await chronik('get orders a/é --json')).out), { partition: 1, offset })
})

test('an absent or deleted key is told apart from a failure', async () => {
  await send({ key: 'gone', value: 'v', partition: 0 })
  await send({ key: 'gone', value: null, partition: 0 })
  assert.match(await refusalOf('absent'), /^404 KEY_NOT_FOUND topic orders has no record/)
  assert.match(
    await refusalOf('gone'),
    /^404 KEY_NOT_FOUND the key was deleted by the tombstone at offset 1 of partition 0/,
  )
  const details = await Promise.all(['orders', 'plain'].map((name) => api.call('topic', { params: { name } })))
  assert.deepEqual(
    details.map(({ hasKeyIndex }) => hasKeyIndex),
    [true, undefined],
  )
  assert.match(await refusalOf('a', {}, 'plain'), /^400 INVALID_CONFIG .*chronik.key.index=true/)
  assert.match(await refusalOf('a', {}, 'missing'), /^404 UNKNOWN_TOPIC_OR_PARTITION/)
  assert.match(await refusalOf('a', { partition: 2 }), /^404 UNKNOWN_TOPIC_OR_PARTITION .*no partition 2/)
  assert.match(await refusalOf('a', { partition: 0, partitioner: 'murmur2' }), /^400 .*exclude each other/)
  for (const key of ['absent', 'gone'])
    assert.partialDeepStrictEqual(await chronik(`get orders ${key}`), { code: 3, out: '' })
  const unindexed = await chronik('get plain a')
  assert.equal(unindexed.code, 1)
  const [, suggested] = /run "chronik (topic alter .*)"/.exec(unindexed.said)!
  assert.equal((await chronik(suggested!)).code, 0)
  assert.equal((await chronik('get plain a')).code, 3)
  assert.equal((await chronik('get missing a')).code, 1)
})

test('a key may be binary, a number, or text that no path can carry', async () => {
  await send({ key: '42', keyFormat: 'int64', value: '1.5', valueFormat: 'double' })
  const formats = { keyFormat: 'int64', valueFormat: 'double' }
  assert.partialDeepStrictEqual(await latest('42', formats), {
    keyDecoded: { json: '42' },
    valueDecoded: { json: '1.5' },
  })
  assert.equal((await latest('AAAAAAAAACo=', { base64: true, partitioner: 'murmur2' })).keyBytes, 8)
  assert.equal((await chronik('get orders 42 --key-format int64 --value-format double')).out, '1.5\n')
  assert.equal((await chronik('get orders x --key-format int64')).code, 2)
  assert.match(await refusalOf('x', formats), /^400 BAD_REQUEST/)
  for (const key of ['..', '', '-']) {
    await send({ key, value: `of ${key}` })
    assert.deepEqual((await latest('-', { key })).value, { text: `of ${key}` })
  }
})

test('keys and values may have schemas', async () => {
  await chronik('schema register users-key - --type avro', '"string"')
  await chronik('schema register users-value -', USER)
  await send({ key: 'ann', keySchema: 'users-key', value: '{"age":7}', valueSchema: 'users-value' }, 'users')
  const decoded = { keyDecoded: { json: '"ann"' }, valueDecoded: { json: '{"age":7}' } }
  for (const query of [{}, { keySchema: 'users-key', keyVersion: 1 }])
    assert.partialDeepStrictEqual(await latest('ann', { ...query, decode: true }, 'users'), decoded)
  assert.match(await refusalOf('bob', {}, 'users'), /^404 .* as encoded with the latest version of users-key/)
  assert.equal((await chronik('get users ann --key-schema users-key --decode')).out, '{"age":7}\n')
  assert.match((await chronik('get users ann')).said, /give --key-format or --key-schema/)
})
