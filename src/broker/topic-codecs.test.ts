// Topics with a `compression.type`, as seen by old and new clients.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../protocol/error-codes.ts'
import { batchOf, fetchRequest, fetchValues, produce, openBrokerRigForTest } from './testing/requests.ts'

test('clients that predate zstd get an error instead of bytes that they cannot decode', async (t) => {
  const rig = await openBrokerRigForTest(t)
  await rig.createTopic('small', { configs: { 'compression.type': 'zstd' } })
  const client = await rig.connect()
  const written = await produce(client, 'small', batchOf(['a']), { version: 3 })
  assert.equal(written.errorCode, ErrorCode.NONE)
  assert.deepEqual(await fetchValues(client, 'small', 0, { version: 10 }), ['0:a'])
  const answer = await client.send(rig.APIS.Fetch, 9, fetchRequest('small', 0))
  const [partition] = answer.responses[0]?.partitions ?? []
  assert.equal(partition?.errorCode, ErrorCode.UNSUPPORTED_COMPRESSION_TYPE)
  assert.equal(partition.records?.length ?? 0, 0)
})
