// Tests extreme 64-bit values in batches that a cluster link appends, before and after the topic is promoted.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { LONG_MAX_TEXT } from '#foundation/base/config/definition.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import * as header from '#foundation/records/batch-header.ts'
import { FILLER_BATCH_OFFSET_SPAN_MAX } from '#foundation/records/filler.ts'
import { buildMarker } from '#foundation/records/markers.ts'
import { recordsOf } from '#foundation/records/read.ts'
import {
  BOUNDARY_BATCH_CHOICE_COUNT,
  buildUncheckedBatch,
  boundaryValueBatch,
} from '#foundation/records/testing/boundary-values.ts'
import { LinkedTopicTestWriter } from '#node/server/testing/manual-link.ts'
import { dumpLog, writeBatch } from '#node/server/testing/linked.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SMALL_INTERNAL_TOPICS, consumeFromShareGroup } from '#node/server/testing/transaction-script.ts'

const A = { topic: 'a', partition: 0 }
const COMPACTED = {
  'cleanup.policy': 'compact',
  'delete.retention.ms': LONG_MAX_TEXT,
  'min.cleanable.dirty.ratio': '0',
  'segment.ms': '1000',
}
const SEEDS = process.env['EXHAUSTIVE_TESTS'] === undefined ? 1 : 30

const steps = fc.record({
  given: fc.array(fc.noBias(fc.nat()), BOUNDARY_BATCH_CHOICE_COUNT).map(boundaryValueBatch),
  gap: fc.noBias(fc.constantFrom(0, 0, 0, 1, 2 ** 31 - 1, 2 ** 31, 2 ** 33)),
  end: fc.noBias(fc.constantFrom('none', 'none', 'commit', 'abort')),
  producerId: fc.constantFrom(0, 2 ** 32, 2 ** 52, Number.MAX_SAFE_INTEGER),
  coordinatorEpoch: fc.constantFrom(-(2 ** 31), -1, 0, 2 ** 31 - 1),
})

async function start(nodes: number, seed = 1) {
  const errors: string[] = []
  const cluster = await SimCluster.start({
    seed,
    nodes,
    config: { ...SMALL_INTERNAL_TOPICS, 'log.cleaner.backoff.ms': '1000' },
    log: (line) => void (line.includes(' ERROR ') && errors.push(line)),
  })
  const client = cluster.client()
  const link = await cluster.settle(LinkedTopicTestWriter.create(client, A.topic, nodes, COMPACTED))
  return { cluster, client, link, errors }
}

/** Appends a record to roll the segment and waits for compaction. Returns that record's offset. */
async function compact(cluster: SimCluster, client: Cluster): Promise<number> {
  await cluster.pass(2_000)
  const filling = { 'segment.bytes': '4096' }
  await cluster.settle(alterConfig(client, { type: 'topic', name: A.topic }, filling))
  const offset = await cluster.settle(writeBatch(client, A, ['last'.padEnd(4_000)]))
  await cluster.pass(5_000)
  return offset
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`linked batches, gaps and transactions with boundary values survive crashes, promotion and compaction (seed ${seed})`, async () => {
    const { cluster, client, link, errors } = await start(2, seed)
    const committed = []
    const newest = new Map<number, number | undefined>()
    for (const step of await fc.sample(steps, { seed, numRuns: 40 })) {
      const { given, producerId, coordinatorEpoch } = step
      const baseOffset = BigInt(link.end + step.gap)
      const attributes = given.attributes! | header.TRANSACTIONAL_BIT
      const transaction = step.end === 'none' ? {} : { attributes, producerId: BigInt(producerId) }
      const batch = buildUncheckedBatch({ ...given, ...transaction, baseOffset })
      const batches = [batch]
      if (step.end !== 'none') {
        const producerEpoch = given.producerEpoch!
        const ending = { producerId, producerEpoch, coordinatorEpoch, committed: step.end === 'commit' }
        const marker = buildMarker(ending, Number.MAX_SAFE_INTEGER)
        header.putInt64(marker, header.BASE_OFFSET_FIELD_POS, header.nextOffsetAt(batch, 0))
        batches.push(marker)
      }
      await cluster.settle(link.append(batches))
      if (step.end === 'abort') continue
      for (const { offset, key, value } of recordsOf(batch, 0)) {
        committed.push([offset, header.crcAt(batch, 0)])
        newest.set(key![0]!, value === null ? undefined : offset)
      }
    }
    const read = async () =>
      (await cluster.settle(dumpLog(client, A, 'read_committed'), 30_000)).records.filter(
        ({ value }) => value !== 'marker',
      )
    for (const isCrash of [true, false]) {
      for (const id of cluster.ids) {
        if (isCrash) cluster.kill(id)
        else await cluster.stop(id)
      }
      await cluster.boot(...cluster.ids)
      assert.deepEqual(
        (await read()).map(({ offset, crc }) => [offset, crc]),
        committed,
      )
    }
    await cluster.settle(link.promote())
    const kept = [...newest.values(), await compact(cluster, client)].filter((offset) => offset !== undefined)
    assert.deepEqual(
      (await read()).filter(({ value }) => value !== null).map(({ offset }) => offset),
      kept.toSorted((a, b) => a - b),
    )
    assert.deepEqual(errors, [])
  })
}

const record = (key: number) => ({ timestamp: 1n, key, valueBytes: 200 })

test('compaction removes more offsets than one filler can cover, below the log start and in one batch', async () => {
  const { cluster, client, link, errors } = await start(1)
  const logStart = 10_000_000_000
  const next = logStart + FILLER_BATCH_OFFSET_SPAN_MAX + 1
  const batches = [
    buildUncheckedBatch({
      baseOffset: BigInt(logStart),
      lastOffsetDelta: FILLER_BATCH_OFFSET_SPAN_MAX,
      records: [record(0)],
    }),
    buildUncheckedBatch({ baseOffset: BigInt(next), records: [record(0)] }),
  ]
  await cluster.settle(link.append(batches, logStart))
  await cluster.settle(link.promote())
  await compact(cluster, client)
  assert.deepEqual(errors, [])
  await cluster.stop(1)
  await cluster.boot(1)
  const { records } = await cluster.settle(dumpLog(client, A))
  assert.deepEqual(
    records.map(({ offset }) => offset),
    [next, next + 1],
  )
})

test('a share group reads across gaps of more than 2^31 offsets', async () => {
  const { cluster, client, link, errors } = await start(1)
  for (const baseOffset of [2n ** 33n, 2n ** 40n]) {
    const batch = buildUncheckedBatch({ baseOffset, records: [record(0), record(1)] })
    await cluster.settle(link.append([batch]))
  }
  await cluster.settle(link.promote())
  const group = { groupId: 'workers', topics: [A.topic] }
  const earliest = { 'share.auto.offset.reset': 'earliest' }
  await cluster.settle(alterConfig(client, { type: 'group', name: group.groupId }, earliest))
  assert.equal((await cluster.settle(consumeFromShareGroup(client, group, 4), 30_000)).length, 4)
  assert.deepEqual(errors, [])
})
