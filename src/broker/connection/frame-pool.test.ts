// Tests that Produce requests in reused memory are stored unchanged, and that the pool gets all of its memory back.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { sleepFor } from '../../env/retry.ts'
import { PRODUCE_KEY } from '../../protocol/api-keys.ts'
import { APIS } from '../../protocol/apis.ts'
import { encodeRequest } from '../../protocol/requests.ts'
import { dataRecordsIn } from '../../records/read.ts'
import { COPIED_APPEND_BYTES_MAX } from '../../storage/store.ts'
import { batchOf, fetchRequest, openBrokerRigForTest, produce, produceRequest } from '../testing/requests.ts'
import { FRAME_POOL_LENT_BYTES_MAX, FramePool } from './frame-pool.ts'

const MIB = 1024 * 1024

test('only Produce requests that the log copies are pooled, and only up to the limit', () => {
  const pool = new FramePool({ poisonsReleasedMemory: false })
  assert.equal(pool.take(APIS.Fetch.key, MIB), undefined)
  assert.equal(pool.take(PRODUCE_KEY, 100), undefined)
  assert.equal(pool.take(PRODUCE_KEY, COPIED_APPEND_BYTES_MAX + 1), undefined)
  const lent = Array.from({ length: FRAME_POOL_LENT_BYTES_MAX / MIB }, () => pool.take(PRODUCE_KEY, MIB)!)
  assert.equal(pool.take(PRODUCE_KEY, MIB), undefined)
  pool.recycle(lent[0]!)
  pool.abandon(lent[1]!)
  assert.equal(pool.take(PRODUCE_KEY, MIB), lent[0])
  const fresh = pool.take(PRODUCE_KEY, MIB)
  assert.ok(fresh !== undefined && !lent.includes(fresh))
})

test('pipelined requests of many sizes from several clients are stored unchanged', async (t) => {
  const rig = await openBrokerRigForTest(t)
  await rig.createTopic('topic', { partitions: 3 })
  const recycled = t.mock.method(FramePool.prototype, 'recycle')
  const sizes = [10, 3_000, 5_000, 65_000, 65_000, 20, 300_000, 17_000, 17_000, 66_000]
  await Promise.all(
    [0, 1, 2].map(async (index) => {
      const client = await rig.connect()
      const values = [...sizes, ...sizes].map((size, i) => `${index}:${i} `.repeat(size).slice(0, size))
      await Promise.all(values.map((value) => produce(client, 'topic', batchOf([value]), { index })))
      const stored: string[] = []
      while (stored.length < values.length) {
        const request = fetchRequest('topic', stored.length, { partitions: [index] })
        const { records } = (await client.send(APIS.Fetch, 12, request)).responses[0]!.partitions[0]!
        assert.ok(records !== null && records.length > 0)
        for (const { value } of dataRecordsIn(records)) stored.push(Buffer.from(value!).toString())
      }
      assert.ok(stored.every((value, i) => value === values[i]))
    }),
  )
  assert.ok(recycled.mock.callCount() > 0)
})

test('a connection that ends within a frame gives up its memory, which is never reused', async (t) => {
  const rig = await openBrokerRigForTest(t)
  const taken = t.mock.method(FramePool.prototype, 'take')
  const abandoned = t.mock.method(FramePool.prototype, 'abandon')
  const recycled = t.mock.method(FramePool.prototype, 'recycle')
  const body = produceRequest('topic', new Uint8Array(500_000))
  const client = await rig.connect()
  client.write(Buffer.concat(encodeRequest(APIS.Produce, 9, { correlationId: 1, clientId: 'c' }, body), 100_000))
  while (taken.mock.callCount() === 0) await sleepFor(rig.env.timers, 1)
  client.close()
  while (abandoned.mock.callCount() === 0) await sleepFor(rig.env.timers, 1)
  assert.equal(abandoned.mock.calls[0]!.arguments[0], taken.mock.calls[0]!.result)
  assert.equal(recycled.mock.callCount(), 0)
})
