// The runs of key indexes in a simulated cluster: they are reused, rebuilt and deleted, and never cause a wrong answer.

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { deleteRecordsBefore, deleteTopic } from '#clients/client/admin/topics.ts'
import { BATCH_HEADER_BYTES } from '#foundation/records/batch-header.ts'
import { assembleBatchWithCrc, buildBatch } from '#foundation/records/build.ts'
import { KeyIndex } from '#kafka/key-index/key-index.ts'
import type { KeyIndexLimits } from '#kafka/key-index/ports.ts'
import { RUN_SUMMARY_WORDS } from '#kafka/key-index/runs/run-format.ts'
import { RunBuilder } from '#kafka/key-index/runs/run-builder.ts'
import { acceptAllDataLoss, replaceDisks } from '#node/server/testing/lost-disks.ts'
import { declareRollback, snapshotDisk } from '#node/server/testing/rollbacks.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { TIERING_SETTLE_MS, TieredStorageSimulation } from '#node/server/testing/tiered-cluster.ts'
import { INDEXED, KeyedTopic, lowerIndexLimits, numberedKeys } from './keyed-topic.ts'

const COMPACTED = {
  'cleanup.policy': 'compact',
  'segment.ms': '1000',
  'delete.retention.ms': '100',
  'min.cleanable.dirty.ratio': '0',
}

/** A topic whose 40 keys have each been overwritten once. */
async function open(
  context: TestContext,
  {
    nodes = 1,
    configs = {},
    ...limits
  }: Partial<KeyIndexLimits> & { nodes?: number; configs?: Record<string, string> } = {},
): Promise<KeyedTopic> {
  lowerIndexLimits(context, limits)
  const sim = await SimCluster.start({ nodes, config: { 'log.cleaner.backoff.ms': '300' } })
  await sim.create('t', { configs: { ...INDEXED, ...configs } })
  const topic = new KeyedTopic(sim)
  for (const value of ['old', 'new']) await topic.write(numberedKeys(40, value))
  await sim.pass(1_000)
  return topic
}

test('a restart reuses the runs, and damaged or deleted ones are rebuilt', async (context) => {
  const topic = await open(context)
  const { sim } = topic
  const paths = (): string[] => topic.runsOf(1).map(({ path }) => path)
  const before = paths()
  assert.ok(before.length > 0 && before.length <= 4, `9 tables are in ${before.length} runs`)
  sim.host(1).powerCut('lose')
  sim.kill(1)
  await sim.boot(1)
  assert.deepEqual(await topic.getAll(40), numberedKeys(40, 'new'))
  assert.deepEqual([paths(), topic.metricOf(1, 'rebuilds_total'), topic.metricOf(1, 'lag_offsets')], [before, 0, 0])

  for (const { file } of topic.runsOf(1)) file.flipBit(RUN_SUMMARY_WORDS * 4 + 16, 0)
  assert.deepEqual(await topic.getAll(40), numberedKeys(40, 'new'))
  assert.ok(topic.metricOf(1, 'rebuilds_total') > 0)
  await sim.pass(1_000)
  for (const path of paths()) sim.host(1).files.unlink(path)
  await topic.write(numberedKeys(60, 'newer').slice(20))
  assert.deepEqual(await topic.getAll(60), [...numberedKeys(20, 'new'), ...numberedKeys(60, 'newer').slice(20)])
})

test('an entry that points to the wrong record, or to none, rebuilds the index', async (context) => {
  const topic = await open(context)
  for (const offset of [41, 500]) {
    context.mock.method(KeyIndex.prototype, 'find', () => Promise.resolve(offset), { times: offset === 500 ? 2 : 1 })
    assert.equal(await topic.get('k0'), 'new0')
  }
  assert.equal(topic.metricOf(1, 'rebuilds_total'), 2)
})

test('the runs go with the config and with the topic, also if the node is down then', async (context) => {
  const topic = await open(context, { nodes: 3, orphanDelayMs: 1_000 })
  const { sim } = topic
  const hasRuns = (): boolean[] => sim.ids.map((id) => topic.runsOf(id).length > 0)
  assert.deepEqual(hasRuns(), [true, true, true])
  await topic.configure({ 'chronik.key.index': 'false' })
  await sim.pass(500)
  assert.deepEqual(hasRuns(), [false, false, false])
  await assert.rejects(topic.get('k1'), { error: 'INVALID_CONFIG' })
  await topic.configure(INDEXED)
  assert.equal(await topic.get('k1'), 'new1')
  await sim.pass(500)
  await sim.stop(3)
  await sim.settle(deleteTopic(topic.client, 't'))
  await sim.pass(500)
  assert.deepEqual(hasRuns(), [false, false, true])
  await sim.boot(3)
  await sim.pass(2_000)
  assert.deepEqual(hasRuns(), [false, false, false])
})

test('the keys of trimmed records and of expired tombstones leave the answers, and then the runs', async (context) => {
  const topic = await open(context, {
    configs: { ...COMPACTED, 'cleanup.policy': 'compact,delete' },
    purgeIntervalMs: 5_000,
  })
  const { sim } = topic
  await sim.settle(deleteRecordsBefore(topic.client, [{ topic: 't', partition: 0, offset: 50 }]))
  await topic.write([
    ['k10', null],
    ['k11', null],
    ['k39', 'last'],
  ])
  assert.deepEqual([await topic.get('k9'), await topic.get('k10'), await topic.get('k12')], [undefined, null, 'new12'])
  const footers = context.mock.method(RunBuilder.prototype, 'footerOf')
  await sim.pass(16_000)
  assert.deepEqual(
    [await topic.get('k9'), await topic.get('k10'), await topic.get('k12')],
    [undefined, undefined, 'new12'],
  )
  assert.equal(topic.runsOf(1).length, 1)
  assert.partialDeepStrictEqual(footers.mock.calls.at(-1)?.result?.facts, {
    from: 50,
    entries: 28,
    firstTombstone: Infinity,
  })
  assert.equal(topic.metricOf(1, 'rebuilds_total'), 0)
})

test('an index that cannot write says so, delays no producer, and misses no tombstone that expires meanwhile', async (context) => {
  const topic = await open(context, { configs: COMPACTED })
  const { sim } = topic
  const heal = sim.host(1).faults.add({ operation: 'write', path: /key-index/, code: 'ENOSPC' })
  await topic.write([...numberedKeys(100, 'newer').slice(40), ['k0', null], ['k1', 'last']])
  const refusal = { error: 'OFFSET_NOT_AVAILABLE', message: /has reached offset \d+ of 142, and is held up: .*ENOSPC/ }
  for (const allowsStale of [false, true])
    await assert.rejects(topic.get('k99', { timeoutMs: 500, allowsStale }), refusal)
  await sim.pass(8_000)
  heal()
  assert.deepEqual(
    [await topic.get('k0'), await topic.get('k1'), await topic.get('k99')],
    [undefined, 'last', 'newer99'],
  )
  assert.equal(topic.metricOf(1, 'rebuilds_total'), 0)
})

test('a filling disk stops the index before it stops producers', async (context) => {
  const topic = await open(context)
  const { files } = topic.sim.host(1)
  const { capacityBytes } = files
  // The disk is large, and has a little less than two reserves left.
  files.usedBytes += 2 ** 32
  files.capacityBytes = files.usedBytes + 500 * 2 ** 20
  await topic.write(numberedKeys(40, 'newer'))
  await assert.rejects(topic.get('k39', { timeoutMs: 1_000 }), /held up: .*the disk is nearly full/)
  await topic.write([['k39', 'last']])
  files.capacityBytes = capacityBytes
  assert.equal(await topic.get('k39'), 'last')
})

test('runs that have outlived a rollback of their log are not used', async (context) => {
  const topic = await open(context)
  const { sim } = topic
  const host = sim.host(1)
  const rollBack = snapshotDisk(sim, 1)
  await topic.write(numberedKeys(100, 'lost').slice(60))
  await sim.pass(1_000)
  const runs = topic.runsOf(1).map(({ path, file }) => {
    const bytes = new Uint8Array(file.bytes)
    file.read(bytes, 0)
    return { path, bytes }
  })
  rollBack()
  declareRollback(sim, 1)
  await sim.boot(1)
  await topic.write(numberedKeys(40, 'later'))
  await sim.stop(1)
  for (const { path } of topic.runsOf(1)) host.files.unlink(path)
  const { disk } = host.boot()
  for (const { path, bytes } of runs) await sim.settle(disk.open(path, 'create').then((file) => file.write([bytes], 0)))
  host.kill()
  await sim.boot(1)
  assert.deepEqual(await topic.getAll(40), numberedKeys(40, 'later'))
})

test('after an accepted loss, the answers are those of the log that is left', async (context) => {
  const topic = await open(context, { nodes: 3 })
  const { sim } = topic
  const { network } = sim.simulation
  network.partition([['node-1'], ['node-2', 'node-3', 'program']])
  await sim.pass(3_000)
  await topic.write(numberedKeys(60, 'lost').slice(20))
  assert.equal(await topic.get('k20'), 'lost20')
  for (const id of [2, 3]) sim.kill(id)
  network.heal()
  await replaceDisks(sim, 2, 3)
  const started = sim.begin(2, 3)
  await sim.pass(12_000)
  await acceptAllDataLoss(sim, 1)
  await sim.settle(started, 30_000)
  const after = new KeyedTopic(sim, sim.client(sim.simulation.host('later').boot()))
  await after.write(numberedKeys(10, 'later'))
  assert.deepEqual(await after.getAll(40), [...numberedKeys(10, 'later'), ...numberedKeys(40, 'new').slice(10)])
  assert.equal(await after.get('k50'), undefined)
})

test('a batch that cannot be decoded fails the lookups of all keys that have no later record', async (context) => {
  const progress = context.mock.method(KeyIndex.prototype, 'onProgress')
  const topic = await open(context)
  const batch = buildBatch([{ key: Buffer.from('k0'), value: null, timestampMs: 1 }])
  const broken = assembleBatchWithCrc(batch.slice(0, BATCH_HEADER_BYTES), Uint8Array.of(0xff, 0xff))
  assert.equal((progress.mock.calls[0]!.this as KeyIndex).replica.log.append(broken).kind, 'accepted')
  await topic.write(numberedKeys(30, 'later').slice(1))
  for (const _ of ['before a restart', 'after it']) {
    for (const key of ['k0', 'absent']) await assert.rejects(topic.get(key), /before offset 81 can't be decoded/)
    assert.equal(await topic.get('k1'), 'later1')
    await topic.sim.stop(1)
    await topic.sim.boot(1)
  }
})

test('an index that begins late reads tiered storage, and so does a lookup', async (context) => {
  lowerIndexLimits(context)
  const { sim } = await new TieredStorageSimulation().cluster('node', 1).begin(1)
  const topic = new KeyedTopic(sim)
  const pairs = numberedKeys(20, 'x'.repeat(1_000))
  for (const pair of pairs) await topic.write([pair], { codec: 'none' })
  await sim.pass(TIERING_SETTLE_MS)
  const segments = sim
    .host(1)
    .files.files()
    .filter(({ path }) => /\/t-0\..*\.log$/.test(path))
  assert.ok(segments.length <= 2, 'the older segments are only in the bucket')
  await topic.configure(INDEXED)
  assert.deepEqual(await topic.getAll(20), pairs)
})
