import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeGroupRecord } from '#kafka/groups/group-records.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import { MEMORY_BUDGET_BYTES_MIN } from '#foundation/base/memory-budget.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { readRecordBatches } from '#log/replicated-log/record-batches.ts'
import { CoordinatorLoad } from '../testing/coordinator-load.ts'
import { RegistryClient } from '../testing/registry-client.ts'
import { SimCluster } from '../testing/sim-cluster.ts'

/** An id with this prefix counts 100 times. The share of the smallest budget holds 50 of them, and 293 with its loans. */
const LONG_ID = 'i'.repeat(25_500)

async function smallNode(config: Readonly<Record<string, string>> = {}) {
  const lines: string[] = []
  const cluster = await SimCluster.start({
    nodes: 1,
    config: { 'chronik.memory.bytes': String(MEMORY_BUDGET_BYTES_MIN), ...config },
    log: (line) => void lines.push(line),
  })
  const warnings = (): string => lines.filter((line) => line.includes('WARN')).join()
  return { cluster, load: await CoordinatorLoad.open(cluster), warnings }
}

test('transactional ids borrow memory, draw a warning before they are refused, and leave room for other state', async () => {
  const { cluster, load, warnings } = await smallNode()
  assert.equal(await load.initIds(`${LONG_ID}a`, 220), 'NONE')
  await cluster.pass(10_000)
  assert.match(warnings(), /transactionalIds/)
  assert.equal(cluster.node(1).metrics.sum('chronik_state_fill_ratio').toFixed(2), '0.75')
  assert.equal(await load.initIds(`${LONG_ID}b`, 120), 'NONE,POLICY_VIOLATION')
  assert.equal(await load.commit('group', 10), 'NONE')
})

test('the budget limits a registry, unless it was larger before', async () => {
  const { cluster, warnings } = await smallNode()
  const registry = new RegistryClient(cluster)
  const body = { schema: JSON.stringify({ type: 'record', name: 'R', doc: 'd'.repeat(900_000), fields: [] }) }
  for (let i = 0; i < 15; i++) await registry.register(`fits-${i}`, body)
  const refused = await cluster.settle(registry.begin('POST /subjects/beyond/versions', body))
  assert.match(String(refused.json['message']), /chronik\.memory\.bytes/)
  for (const times of [2, 1]) {
    await cluster.stop(1)
    cluster.configs.set(1, { 'chronik.memory.bytes': String(times * MEMORY_BUDGET_BYTES_MIN) })
    await cluster.boot(1)
    await registry.register(`beyond-${times}`, body)
  }
  await cluster.pass(10_000)
  assert.match(warnings(), /larger than its part/)
})

test('an explicit limit holds beyond the budget, and offsets still borrow', async () => {
  const { load } = await smallNode({ 'chronik.transactional.ids.max': '1000000' })
  assert.equal(await load.initIds(LONG_ID, 340), 'NONE')
  assert.equal(await load.commit('group', 160, 0, 'm'.repeat(4_000)), 'NONE')
})

const ONE_PARTITION = { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' }

async function countRecords(
  cluster: SimCluster,
  topic: string,
  isCounted: (record: LogRecord) => boolean = () => true,
): Promise<number> {
  const client = await cluster.connect(1)
  for (let count = 0, fetchOffset = 0; ;) {
    const topics = [{ topic, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }] }]
    const { responses } = await cluster.settle(client.send(APIS.Fetch, 11, { maxWaitMs: 0, minBytes: 0, topics }))
    const batches = readRecordBatches(responses[0]!.partitions[0]!.records ?? new Uint8Array())
    if (batches.length === 0) return count
    for (const { records } of batches) count += records.filter(isCounted).length
    fetchOffset = batches.at(-1)!.next
  }
}

test("the coordinators' logs shrink to the live state, but only after a backup has had time to read them", async () => {
  const { cluster, load } = await smallNode({ ...ONE_PARTITION, 'connections.max.idle.ms': '3600000' })
  const counts = async () => [
    await countRecords(cluster, '__consumer_offsets'),
    await countRecords(cluster, '__transaction_state'),
  ]
  for (const before of [0, 1]) {
    for (let offset = 0; offset < 10; offset++) {
      await load.commit('group', 20, offset)
      await load.initIds(LONG_ID, 1)
    }
    await cluster.pass(29_000)
    await counts()
    await cluster.pass(570_000)
    // Each of the 20 groups also has records of its progress, of which one is live.
    const isOffset = ({ key }: LogRecord): boolean => decodeGroupRecord({ key, value: null }).type === 'offset'
    assert.equal(await countRecords(cluster, '__consumer_offsets', isOffset), 200 * (before + 10))
    await cluster.pass(30_000)
    assert.deepEqual(await counts(), [200 + 20, 1])
  }
})

test("the registry's log shrinks to its live state", async () => {
  const { cluster } = await smallNode()
  const registry = new RegistryClient(cluster)
  for (let i = 0; i < 20; i++) {
    await registry.ok('PUT /config', { defaultMetadata: { properties: { note: `${i}`.repeat(4_000) } } })
  }
  await cluster.pass(60_000)
  assert.equal(await countRecords(cluster, '__chronik_schemas'), 2, 'the id floors and the last config')
})

test('a restarted node is not ready before its groups are loaded', async () => {
  const { cluster, load } = await smallNode(ONE_PARTITION)
  for (let offset = 0; offset < 25; offset++) await load.commit('group', 32, offset, 'm'.repeat(2_000))
  await cluster.stop(1)
  await cluster.boot(1)
  assert.deepEqual(cluster.node(1).readiness(), { ready: false, reason: 'it is loading its groups' })
  await cluster.until('it is ready', () => cluster.node(1).readiness().ready)
})

test('a burst of new transactional ids among idle ones gets no error', async () => {
  const config = { 'chronik.transactional.ids.max': '300', 'chronik.transactional.id.expiration.min.ms': '5000' }
  const cluster = await SimCluster.start({ nodes: 1, config })
  const load = await CoordinatorLoad.open(cluster)
  assert.equal(await load.initIds('idle', 250), 'NONE')
  await cluster.pass(6_000)
  assert.equal(await load.initIds('new', 200), 'NONE')
})
