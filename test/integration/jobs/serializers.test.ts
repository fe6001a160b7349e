// A queue's serializer and a worker's deserializer, against a simulated node. The suite `client-guides` runs Confluent's.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { UnrecoverableError } from '#clients/queue/errors.ts'
import type { JobDeserializer, JobSerializer } from '#clients/queue/types.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG, numbers } from './app.ts'

let app: App
before(async () => {
  app = new App(await SimCluster.start({ nodes: 1, config: CONFIG }))
})

/** Takes as many milliseconds as the data says. */
const serializer: JobSerializer = {
  async serialize(topic, data, headers) {
    if (typeof data !== 'number') throw new RangeError('not a number')
    await app.sleep(data)
    headers['format'] = Buffer.from(topic)
    return Buffer.from(`#${data}`)
  },
}
const deserializer: JobDeserializer = {
  async deserialize(topic, value, headers) {
    assert.deepEqual(headers['format'], Buffer.from(topic))
    return Number(value.toString().slice(1))
  },
}

test('jobs keep the order of their calls while earlier ones are serialized, and one that fails stops no other', async () => {
  const queue = app.queue('slow', { serializer })
  const adds = [900, 'bad', 500, 0, 20].map((data) => queue.add(data))
  const [results] = await app.settle(Promise.all([Promise.allSettled(adds), queue.close()]))
  assert.deepEqual(
    results.map((result) => (result.status === 'fulfilled' ? result.value.id : result.reason.name)),
    ['0:0', 'RangeError', '0:1', '0:2', '0:3'],
  )
  assert.deepEqual(await app.values('slow'), ['#900', '#500', '#0', '#20'])
})

test('a cancellation does not overtake its job, and a scheduler reads back and runs with its data', async () => {
  const queue = app.queue('timed', { serializer, deserializer })
  const worker = app.worker('timed', () => {}, { deserializer })
  await app.settle(Promise.all([queue.add(800, { jobId: 'a', delay: 3000 }), queue.remove('a')]))
  await app.settle(queue.upsertJobScheduler('tick', { every: 60_000 }, { name: 'tick', data: 7 }))
  assert.equal((await app.settle(queue.getJobSchedulers()))[0]!.template!.data, 7)
  await app.cluster.pass(5000)
  assert.deepEqual(app.events, ['completed 7'])
  await assert.rejects(queue.add(1, { repeat: { every: 1000 } }), /needs a name or a jobId/)
  await app.settle(Promise.all([queue.close(), worker.close()]))
})

test('a serializer that hangs or returns no bytes fails its call, and frees the buffer', async () => {
  const serialize = (_topic: string, data: unknown) => (data === 'hang' ? new Promise(() => {}) : data) as Uint8Array
  const queue = app.queue('odd', { serializer: { serialize }, timeout: 2000, bufferBytes: 2000 })
  await assert.rejects(app.settle(queue.add('hang')), { code: 'unavailable', message: /within 2000 ms/ })
  await assert.rejects(app.settle(queue.add('text')), { name: 'TypeError', message: /serializer's result/ })
  const results = await app.settle(Promise.allSettled(numbers(2).map(() => queue.add(Buffer.alloc(800)))))
  assert.deepEqual(
    results.map((result) => (result.status === 'fulfilled' ? 'added' : result.reason.code)),
    ['added', 'buffer-full'],
  )
  await app.settle(queue.add(Buffer.alloc(5000)))
  await app.settle(queue.close())
  assert.throws(() => app.queue('odd', { serializer: JSON.stringify as never }), /an object with the method serialize/)
})

test("a deserializer's failure is an attempt's, also when it hangs", async () => {
  await app.add('read', 'down', 'hangs', 'garbage')
  const seen = new Set<string>()
  const deserialize = async (_topic: string, value: Uint8Array) => {
    const data = JSON.parse(value.toString())
    if (data === 'garbage') throw new UnrecoverableError('garbage')
    if (seen.has(data)) return data
    seen.add(data)
    if (data === 'down') throw new Error('the registry is down')
    return app.sleep(2000).then(() => 'late')
  }
  const handled: unknown[] = []
  const worker = app.worker('read', ({ data }) => handled.push(data), {
    deserializer: { deserialize },
    jobTimeout: 1000,
  })
  await app.until(/^completed|^dead/, 3)
  await app.cluster.pass(3000)
  assert.deepEqual(handled, ['down', 'hangs'])
  assert.equal(app.count(/^retried undefined: (the registry is down|the job timed out)/), 2)
  await app.settle(worker.close())
})
