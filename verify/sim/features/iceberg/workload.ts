// The clients of the Iceberg feature: plain and transactional producers, and an operator who deletes records and adds partitions.

import { deleteRecordsBefore, increasePartitionCount } from '#clients/client/admin/topics.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { type ProducedRecordMetadata, ProduceError } from '#clients/client/producer/produce-batch.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import type { ProducerRecord } from '#clients/client/producer/record-partitioner.ts'
import { TransactionError } from '#clients/client/transactions/transaction-error.ts'
import type { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { dumpLog } from '#node/server/testing/linked.ts'
import { initTransactionalProducer } from '#node/server/testing/transaction-script.ts'
import { isRequestFailure } from '#clients/client/client-error.ts'
import type { PartitionTruth, TopicTruth } from './history.ts'
import type { Lakehouse } from './lakehouse.ts'
import { COMPACTED, FRAGILE, ORDERS, TIMELINE_MS, TRIMMED } from './plan.ts'
import { avroValue, isUndecodable, RecordHistory, SCHEMAS, textOf, UNKNOWN_SCHEMA_ID } from './records.ts'

const TRANSACTIONAL_IDS = ['first', 'second']
const ORDERS_PARTITIONS_MAX = 3
const BATCH_RECORDS_MAX = 6
const DAY_MS = 86_400_000
const STEP_MS = 50
/** Makes segments fill quickly. */
const RAW_VALUE_BYTES = 250

export class Workload {
  readonly history = new RecordHistory()
  readonly #lake: Lakehouse
  readonly #producer: Producer
  readonly #loops: Promise<void>[] = []
  #ordersPartitions = 1
  #serial = 0
  #isStopped = false

  constructor(lake: Lakehouse) {
    this.#lake = lake
    const codec = lake.chance.pick(['none', 'none', 'lz4'] as const)
    this.#producer = new Producer(lake.client, { codec, deliveryTimeoutMs: 6_000, requestTimeoutMs: 2_000 })
  }

  start(): void {
    const { client, chance, plan } = this.#lake
    const topics = [ORDERS, ORDERS, TRIMMED, COMPACTED, COMPACTED, ...(plan.losesLog ? [FRAGILE] : [])]
    this.#repeat(200, () => this.write(chance.pick(topics), chance.between(1, BATCH_RECORDS_MAX)))
    this.#repeat(3_000, async () => {
      const place = { topic: TRIMMED, partition: 0 }
      const [end] = await findOffsets(client, [{ ...place, at: 'end' }])
      await deleteRecordsBefore(client, [{ ...place, offset: Math.max(0, end!.offset - chance.below(4)) }])
    })
    this.#repeat(7_000, async () => {
      if (this.#ordersPartitions === ORDERS_PARTITIONS_MAX) return
      await increasePartitionCount(client, ORDERS, this.#ordersPartitions + 1)
      this.#ordersPartitions += 1
    })
    for (const id of TRANSACTIONAL_IDS) this.#transactRepeatedly(id)
  }

  /** Stops the clients, and aborts the transactions that are still open. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#loops)
    for (const id of TRANSACTIONAL_IDS) await initTransactionalProducer(this.#lake.client, id)
  }

  /** What the topic is known to hold: the acknowledged records, and those that a `read_committed` consumer sees now. */
  async readTruth(topic: string, partitionCount: number): Promise<TopicTruth> {
    const lake = this.#lake
    const partitions: PartitionTruth[] = []
    for (let partition = 0; partition < partitionCount; partition++) {
      const log = await lake.insist(() => dumpLog(lake.client, { topic, partition }, 'read_committed'))
      const retained = log.records.filter(({ value }) => value !== 'marker').map(({ offset }) => offset)
      const committed = this.history.committedIn(topic, partition)
      partitions.push({
        committed,
        // Compaction may remove a record before it is read, unless it is still in the log at the end.
        required: topic === COMPACTED ? retained : [...retained, ...committed.keys()],
        // The hold protects this topic from retention.
        deletableBelow: topic === ORDERS ? 0 : log.start,
        mayBeCommitted: (_offset, value) => this.history.permitted.has(value),
      })
      if (topic === ORDERS && partition === 0) lake.world.count('offsets expired after their commit', log.start)
    }
    return { partitions, isCompacted: topic === COMPACTED, isUndecodable }
  }

  /** Writes the records as one batch. */
  async write(topic: string, count: number, producer = this.#producer): Promise<void> {
    const records = this.#records(topic, count)
    for (const { value } of records) this.history.permitted.add(textOf(value))
    this.#noteCommitted(records, await Promise.all(records.map((record) => producer.send(record))))
  }

  /** Uses a new producer, because the partition has forgotten the sequence of the old one. */
  async writeAfterLoss(topic: string, count: number): Promise<void> {
    const producer = new Producer(this.#lake.client)
    for (let left = count; left > 0; left -= BATCH_RECORDS_MAX)
      await this.write(topic, Math.min(left, BATCH_RECORDS_MAX), producer)
  }

  #transactRepeatedly(id: string): void {
    const { client, chance, world } = this.#lake
    let producer: TransactionalProducer | undefined
    this.#repeat(1_200, async () => {
      const current = producer ?? (await initTransactionalProducer(client, id))
      producer = undefined
      const records = this.#records(chance.pick([ORDERS, ORDERS, TRIMMED]), chance.between(1, 3))
      await current.begin()
      const acknowledged = await Promise.all(records.map((record) => current.send(record)))
      await world.sleep(chance.pick([0, 0, 0, 300, 2_500]))
      if (chance.chance(0.5)) {
        await current.abort()
        world.count('transactions aborted')
      } else {
        for (const { value } of records) this.history.permitted.add(textOf(value))
        await current.commit()
        this.#noteCommitted(records, acknowledged)
      }
      producer = current
    })
  }

  /** Records of one partition. Their timestamps are scattered over days, so that a conversion can end inside their batch. */
  #records(topic: string, count: number): ProducerRecord[] {
    const { chance, client, world } = this.#lake
    const partition = topic === ORDERS ? chance.below(this.#ordersPartitions) : 0
    const newestSchemaId = Math.min(SCHEMAS.size, 1 + Math.floor((world.nowMs / TIMELINE_MS) * SCHEMAS.size))
    return Array.from({ length: count }, () => {
      const tag = `${topic} ${this.#serial++}`
      const schemaId = chance.chance(0.05) ? UNKNOWN_SCHEMA_ID : chance.between(1, newestSchemaId)
      return {
        topic,
        partition,
        key: Buffer.from(String(chance.below(4))),
        value: topic === ORDERS ? avroValue(schemaId, tag.padEnd(60)) : Buffer.from(tag.padEnd(RAW_VALUE_BYTES)),
        timestampMs: client.env.clock.nowMs() - chance.pick([0, 0, 0, 0, 1, 2]) * DAY_MS,
      }
    })
  }

  #noteCommitted(records: readonly ProducerRecord[], acknowledged: readonly ProducedRecordMetadata[]): void {
    for (const [i, { topic, partition, offset }] of acknowledged.entries()) {
      if (offset >= 0) this.history.committedIn(topic, partition).set(offset, textOf(records[i]!.value))
    }
    this.#lake.world.acknowledged += records.length
  }

  /** Repeats the operation until the workload stops. A failure leaves the fate of its records open. */
  #repeat(pauseMsMax: number, operation: () => Promise<unknown>): void {
    const { chance, world } = this.#lake
    const loop = async (): Promise<void> => {
      for (let waitMs = chance.below(pauseMsMax); !this.#isStopped; waitMs -= STEP_MS) {
        await world.sleep(STEP_MS)
        if (waitMs > 0) continue
        waitMs = chance.below(pauseMsMax)
        await operation().catch((error: unknown) => {
          if (!isRequestFailure(error) && !(error instanceof ProduceError || error instanceof TransactionError))
            throw error
        })
      }
    }
    this.#loops.push(this.#lake.guarded(loop()))
  }
}
