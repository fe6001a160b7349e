// Fills the topics of the random queries, and loads a `read_committed` dump of them into a DuckDB of its own.

import assert from 'node:assert/strict'
import { type DuckDBConnection, DuckDBInstance, DuckDBTimestampTZValue } from '@duckdb/node-api'
import { waitFor } from '../../harness/wait.ts'
import { createTopic, deleteRecordsBefore } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { CONSUMER_DEFAULTS } from '#clients/client/consumer/consumer-options.ts'
import { LogReader } from '#clients/client/reader/log-reader.ts'
import { decodeRecordsFromOffset } from '#clients/client/consumer/fetched-batch.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import { quoteIdentifier } from '#side-processes/query/sql-text.ts'
import type { Codec } from '#foundation/records/codecs.ts'
import { encodeOrder, type Format, type Order, ORDER_COLUMNS } from './formats.ts'

export interface TestTopic {
  readonly name: string
  readonly format: Format
  readonly partitions: number
  readonly codec: Codec
  readonly history: 'plain' | 'transactions' | 'compacted' | 'tiered' | 'trimmed'
}

export const TEST_TOPICS: readonly TestTopic[] = [
  { name: 'plain', format: 'plain', partitions: 5, codec: 'none', history: 'trimmed' },
  { name: 'aborts', format: 'plain', partitions: 3, codec: 'none', history: 'transactions' },
  { name: 'Orders.avro', format: 'avro', partitions: 4, codec: 'lz4', history: 'transactions' },
  { name: 'latest', format: 'protobuf', partitions: 2, codec: 'snappy', history: 'compacted' },
  { name: 'old-orders', format: 'json-schema', partitions: 2, codec: 'none', history: 'tiered' },
  { name: 'single', format: 'protobuf', partitions: 1, codec: 'zstd', history: 'plain' },
]

export const CITIES: readonly string[] = ['Berlin', 'Zürich', "L'Aquila", '東京', '']
const ROUNDS = 30
const RECORDS_PER_ROUND = 60
/** This round of a transactional topic follows an aborted transaction so large that some fetches return nothing else. */
const ROUND_AFTER_LARGE_ABORT = 10
const HOUR_MS = 3_600_000

interface Written {
  readonly partition: number
  readonly offset: number
  readonly timestampMs: number
  readonly key: string
  /** Null for a tombstone. */
  readonly order: Order | null
}

export interface DumpedTopic extends TestTopic {
  readonly records: readonly Written[]
}

const SMALL_SEGMENTS = { 'segment.bytes': String(1024 * 1024), 'segment.ms': '1000' }
const CONFIGS: Partial<Record<TestTopic['history'], Record<string, string>>> = {
  compacted: { ...SMALL_SEGMENTS, 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' },
  tiered: { 'segment.bytes': '131072', 'remote.storage.enable': 'true', 'local.retention.bytes': '131072' },
}

/**
 * The records are 6 to 5 hours old in the first half of a topic and 2 to 1 in the second, but one in ten has any of these ages. No record
 * is 4 to 3 hours old, so a bound of `now() - INTERVAL 4 HOUR` selects the same rows for an hour.
 */
function timestampAt(random: Prng, nowMs: number, progress: number): number {
  const at = random.below(10) === 0 ? random.float() : progress
  return Math.floor(nowMs - (at < 0.5 ? 6 - 2 * at : 3 - 2 * at) * HOUR_MS)
}

function randomOrder(random: Prng): Order {
  return {
    id: 2n ** 60n + BigInt(random.below(5_000)),
    city: CITIES[random.below(CITIES.length + 1)] ?? null,
    qty: random.below(20) - 3,
    price: random.below(400) + (1 + random.below(3)) / 4,
    paid: random.below(2) === 0,
    // One record in 30 is larger than a small fetch.
    note: 'n'.repeat(random.below(30) === 0 ? 40_000 : random.below(40)),
  }
}

async function abortLargeTransaction(
  writer: TransactionalProducer,
  { name, format, partitions }: TestTopic,
): Promise<void> {
  await writer.begin()
  const order = { id: 1n, city: null, qty: 1, price: 1, paid: false, note: 'n'.repeat(100_000) }
  const record = { topic: name, key: null, value: encodeOrder(format, order) }
  await Promise.all(
    Array.from({ length: 18 * partitions }, (_, i) => writer.send({ ...record, partition: i % partitions })),
  )
  await writer.abort()
}

/** Returns the committed records. A transactional topic ends with a transaction that stays open, and committed records behind it. */
async function fill(cluster: Cluster, topic: TestTopic, random: Prng, nowMs: number): Promise<Written[]> {
  const plain = new Producer(cluster, { codec: topic.codec, batchBytes: 16_384 })
  const round = (producer: Pick<Producer, 'send'>, number: number): Promise<Written[]> =>
    Promise.all(
      Array.from({ length: RECORDS_PER_ROUND }, async (_, i) => {
        const timestampMs = timestampAt(random, nowMs, (number + i / RECORDS_PER_ROUND) / (ROUNDS + 2))
        const order = random.below(25) === 0 ? null : randomOrder(random)
        const [id, value] = [random.below(600), order && encodeOrder(topic.format, order)]
        const partition = i < topic.partitions ? i : id % topic.partitions
        const record = { topic: topic.name, partition, key: Buffer.from(`k${id}`), value, timestampMs }
        const { offset } = await producer.send(record)
        return { partition, offset, timestampMs, key: `k${id}`, order }
      }),
    )
  const committed: Written[] = []
  const options = { transactionalId: topic.name, transactionTimeoutMs: 2 * HOUR_MS, producer: { codec: topic.codec } }
  const writer = topic.history === 'transactions' ? new TransactionalProducer(cluster, options) : undefined
  await writer?.init()
  for (let number = 0; number < ROUNDS; number++) {
    if (writer !== undefined && number === ROUND_AFTER_LARGE_ABORT) await abortLargeTransaction(writer, topic)
    await writer?.begin()
    const inTransaction = writer === undefined ? [] : await round(writer, number)
    if (writer === undefined || random.below(3) === 0) committed.push(...(await round(plain, number)))
    if (random.below(3) === 0) {
      await writer?.abort()
    } else {
      await writer?.commit()
      committed.push(...inTransaction)
    }
  }
  if (writer !== undefined) {
    await writer.begin()
    await round(writer, ROUNDS)
    committed.push(...(await round(plain, ROUNDS + 1)))
    writer.close()
  }
  await plain.close()
  return committed
}

const placeOf = ({ partition, offset }: { partition: number; offset: number }): string => `${partition}@${offset}`

/** The records among `written` that a consumer gets, or that an open transaction keeps from it. Fails if it gets any other. */
async function dump(cluster: Cluster, topic: TestTopic, written: readonly Written[]): Promise<Written[]> {
  const byPlace = new Map(written.map((record) => [placeOf(record), record]))
  const records: Written[] = []
  for (let partition = 0; partition < topic.partitions; partition++) {
    const at = { topic: topic.name, partition }
    const limits = [{ ...at, at: 'beginning' as const }]
    const [start] = await findOffsets(cluster, limits)
    const [end] = await findOffsets(cluster, [{ ...at, at: 'end' }], undefined, 'read_committed')
    const via = { node: cluster.leaderOf(topic.name, partition)!.node, lane: 'main' as const }
    for (let offset = start!.offset; offset < end!.offset;) {
      const wanted = { ...at, offset, topicId: undefined, leaderEpoch: -1 }
      const [fetched] = await new LogReader(cluster).read(via, [wanted], CONSUMER_DEFAULTS)
      assert.ok(fetched?.kind === 'batches')
      const from = offset
      for (const { offset } of fetched.batches.flatMap((batch) => decodeRecordsFromOffset(batch, from).records)) {
        records.push(
          byPlace.get(placeOf({ partition, offset })) ?? assert.fail(`${topic.name} has an uncommitted record`),
        )
      }
      offset = fetched.next ?? offset
    }
    records.push(...written.filter((record) => record.partition === partition && record.offset >= end!.offset))
  }
  return records
}

/** Waits until the topic has the history that it is meant to test, and returns its dump. */
async function settle(cluster: Cluster, topic: TestTopic, written: Written[]): Promise<Written[]> {
  const partitions = Array.from({ length: topic.partitions }, (_, partition) => ({ topic: topic.name, partition }))
  if (topic.history === 'trimmed') {
    await deleteRecordsBefore(
      cluster,
      partitions.map((one) => ({ ...one, offset: 17 * one.partition })),
    )
    written = written.filter(({ partition, offset }) => offset >= 17 * partition)
  }
  if (topic.history === 'tiered') {
    const local = partitions.map((one) => ({ ...one, at: 'local' as const }))
    await waitFor('tiering', 120_000, async () =>
      (await findOffsets(cluster, local)).every(({ offset }) => offset > 400),
    )
  }
  if (topic.history === 'compacted') {
    // A record from the present rolls the segment, and the cleaner then leaves one record per key in the older ones.
    const producer = new Producer(cluster)
    for (const one of partitions) {
      const timestampMs = Date.now()
      const { offset } = await producer.send({ ...one, key: Buffer.from('last'), value: null, timestampMs })
      written.push({ partition: one.partition, offset, timestampMs, key: 'last', order: null })
    }
    await producer.close()
    const keys = new Set(written.map(({ key, partition }) => `${partition} ${key}`)).size
    return waitFor('compaction', 120_000, async () => {
      const records = await dump(cluster, topic, written)
      return records.length === keys && records
    })
  }
  const records = await dump(cluster, topic, written)
  assert.equal(records.length, written.length, `the dump of ${topic.name} is complete`)
  return records
}

export async function createTestTopics(
  cluster: Cluster,
  topics: readonly TestTopic[],
  random: Prng,
): Promise<DumpedTopic[]> {
  const nowMs = Date.now()
  const filled: [TestTopic, Written[]][] = []
  for (const topic of topics) {
    const configs = { 'retention.ms': '-1', ...CONFIGS[topic.history] }
    await createTopic(cluster, { name: topic.name, partitions: topic.partitions, configs })
    filled.push([topic, await fill(cluster, topic, random, nowMs)])
  }
  return Promise.all(filled.map(async ([topic, all]) => ({ ...topic, records: await settle(cluster, topic, all) })))
}

/** The fields come from what was written, so the reference does not depend on Chronik's decoders. */
export async function loadReference(topics: readonly DumpedTopic[]): Promise<DuckDBConnection> {
  const config = { threads: '1', autoinstall_known_extensions: 'false', autoload_known_extensions: 'false' }
  const connection = await (await DuckDBInstance.create(':memory:', config)).connect()
  await connection.run("SET TimeZone = 'UTC'")
  const kafka = '_kafka_partition INTEGER, _kafka_offset BIGINT, _kafka_timestamp TIMESTAMPTZ, _kafka_key VARCHAR'
  for (const { name, records } of topics) {
    await connection.run(`CREATE TABLE ${quoteIdentifier(name)} (${ORDER_COLUMNS}, ${kafka})`)
    const appender = await connection.createAppender(name)
    for (const { partition, offset, timestampMs, key, order } of records) {
      const fields = [order?.id, order?.city, order?.qty, order?.price, order?.paid, order?.note]
      const time = new DuckDBTimestampTZValue(BigInt(timestampMs) * 1000n)
      for (const value of [...fields, partition, offset, time, key]) {
        if (value === undefined || value === null) appender.appendNull()
        else appender.appendValue(value)
      }
      appender.endRow()
    }
    appender.closeSync()
  }
  return connection
}
