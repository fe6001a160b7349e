import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Cluster } from '#clients/client/cluster.ts'
import { FakeBroker } from '#clients/client/testing/fake-broker.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { API_KEYS } from '#foundation/protocol/api-keys.ts'
import { ANONYMOUS } from '#foundation/security/identity/principal.ts'
import type { LocalProduceSession } from '#kafka/broker/connection/local-produce.ts'
import { CallerProducers, PRODUCING_CALLERS_MAX } from './caller-producers.ts'

const NODE_WITHOUT_PARTITIONS = 99

async function start(bufferBytes = 1 << 20) {
  const simulation = new Simulation(1)
  const address = { host: 'broker', port: 9092 }
  const broker = new FakeBroker(simulation.host('broker').boot(), { ...address, topics: { events: 1 } })
  await simulation.settle(broker.start())
  const cluster = new Cluster(simulation.host('client').boot(), { bootstrap: [address] })
  const ownBroker = { openLocalProduce: () => ({}) as LocalProduceSession }
  const producers = new CallerProducers(
    cluster,
    { lingerMs: 0, bufferBytes },
    { nodeId: NODE_WITHOUT_PARTITIONS, broker: ownBroker },
  )
  const requester = { principal: ANONYMOUS, clientHost: '', listener: 'HTTP' }
  return {
    /** Each caller sends one record at the same time. Returns the messages of the failures. */
    async send(callers: readonly string[], bytes = 1): Promise<string[]> {
      const record = { topic: 'events', key: null, value: new Uint8Array(bytes) }
      const results = await simulation.settle(
        Promise.allSettled(callers.map((encoded) => producers.send({ requester, encoded }, record))),
      )
      return results.flatMap((result) => (result.status === 'rejected' ? (result.reason as Error).message : []))
    },
    producerIds: () => broker.requests.get(API_KEYS.InitProducerId.key),
  }
}

test('callers take over idle producers, and the number of concurrent callers is limited', async () => {
  const { send, producerIds } = await start()
  for (const caller of ['a', 'b', 'c']) assert.deepEqual(await send([caller, caller]), [])
  assert.equal(producerIds(), 1)
  const callers = Array.from({ length: PRODUCING_CALLERS_MAX + 1 }, (_, i) => `caller-${i}`)
  const failures = await send(callers)
  assert.equal(failures.length, 1)
  assert.match(failures[0]!, /other callers have records in flight/)
  assert.deepEqual(await send(callers.slice(1).map((caller) => `other-${caller}`)), [])
  assert.equal(producerIds(), PRODUCING_CALLERS_MAX)
})

test('all callers share one limit on buffered bytes', async () => {
  const { send } = await start(10_000)
  assert.match((await send(['a', 'b', 'c'], 4_000)).join('|'), /^[^|]*buffer of 10000 bytes is full[^|]*$/)
  assert.deepEqual(await send(['c', 'd'], 4_000), [])
})
