// Test support: fills a cluster's disks, then applies the remedies from the ChronikDiskFull runbook. Used by both the
// simulated test and the real-process scenario.

import assert from 'node:assert/strict'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { createTopic, deleteRecordsBefore, deleteTopic, listTopics } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { Consumer } from '#clients/client/consumer/consumer.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { commitOffsets, NON_MEMBER_COMMITTER } from '#clients/client/consumer/group-offsets.ts'
import { Producer } from '#clients/client/producer/producer.ts'

export const DISK_FULL_REMEDIES = ['delete', 'retention', 'trim', 'remove damaged.1', 'enlarge'] as const
export type DiskFullRemedy = (typeof DISK_FULL_REMEDIES)[number]

/** Writes must resume within this time after a remedy. */
export const WRITE_RESUME_TIMEOUT_MS = 30_000
/** A topic that no remedy touches, so none of its records may be lost. */
const KEPT_TOPIC = 'kept'
const FILL_PARTITIONS = 3
const GROUP = 'readers'

export interface DiskFullDrillOptions {
  readonly client: Cluster
  readonly recordBytes: number
  readonly segmentBytes: number
  /** The time after which the producers that fill the disks give up. */
  readonly deliveryTimeoutMs: number
  /** Applies a remedy that needs access to the machines, on every node. */
  readonly onMachines: (remedy: 'remove damaged.1' | 'enlarge') => Promise<void>
  /** Whether a majority of the nodes reports a full disk. */
  readonly isFull: () => Promise<boolean>
}

export class DiskFullDrill {
  readonly #options: DiskFullDrillOptions
  /** The acknowledged values of KEPT_TOPIC, by offset. */
  readonly #kept = new Map<number, string>()
  #sent = 0
  #fills = 0

  constructor(options: DiskFullDrillOptions) {
    this.#options = options
  }

  get #topic(): string {
    return `fill-${this.#fills}`
  }

  /** Produces to a new topic until the cluster rejects writes. */
  async fill(): Promise<void> {
    const { client, segmentBytes } = this.#options
    if (this.#fills++ === 0) await createTopic(client, { name: KEPT_TOPIC, partitions: 1 })
    const topic = this.#topic
    const configs = { 'segment.bytes': String(segmentBytes) }
    await createTopic(client, { name: topic, partitions: FILL_PARTITIONS, configs })
    await this.#keep(WRITE_RESUME_TIMEOUT_MS)
    await this.topUp()
  }

  /**
   * Produces until the disks are full, if they are not already. A full node may accept a little more after a restart.
   */
  async topUp(): Promise<void> {
    const { client, recordBytes, isFull, deliveryTimeoutMs } = this.#options
    const topic = this.#topic
    const producer = new Producer(client, { deliveryTimeoutMs, lingerMs: 0 })
    const value = new Uint8Array(recordBytes)
    const fillPartition = async (partition: number): Promise<void> => {
      for (;;) await producer.send({ topic, partition, key: null, value })
    }
    // A producer may fail with a timeout before the disks are full, so repeat until they are.
    for (let round = 0; !(await isFull()); round++) {
      assert.ok(round < 10, 'producers fail, though the disks are not full')
      await Promise.allSettled(Array.from({ length: FILL_PARTITIONS }, (_, i) => fillPartition(i)))
    }
    producer.abort()
  }

  /** Commits an offset, which must succeed even while the full disks reject produce requests. */
  async commitOffset(): Promise<void> {
    const { client } = this.#options
    const offsets = [{ topic: KEPT_TOPIC, partition: 0, offset: this.#kept.size }]
    await commitOffsets(new Coordinator(client, GROUP), GROUP, offsets, NON_MEMBER_COMMITTER, WRITE_RESUME_TIMEOUT_MS)
  }

  /** Resolves to the milliseconds from the start of the remedy to the first acknowledged record. */
  async apply(remedy: DiskFullRemedy): Promise<number> {
    const { clock } = this.#options.client.env
    const startedMs = clock.monotonicMs()
    await this.#act(remedy)
    await this.#keep(WRITE_RESUME_TIMEOUT_MS)
    const tookMs = clock.monotonicMs() - startedMs
    assert.ok(tookMs <= WRITE_RESUME_TIMEOUT_MS, `${remedy}: writes resumed after ${tookMs} ms`)
    return tookMs
  }

  async deleteFilled(): Promise<void> {
    const { client } = this.#options
    for (const { name } of await listTopics(client)) {
      if (name.startsWith('fill-')) await deleteTopic(client, name)
    }
  }

  async checkNothingLost(): Promise<void> {
    const { client } = this.#options
    const consumer = new Consumer(client)
    consumer.assign([{ topic: KEPT_TOPIC, partition: 0, from: 'beginning' }])
    const missing = new Map(this.#kept)
    const untilMs = client.env.clock.monotonicMs() + WRITE_RESUME_TIMEOUT_MS
    while (missing.size > 0 && client.env.clock.monotonicMs() < untilMs) {
      for (const { offset, value } of await consumer.poll(1_000)) {
        if (missing.get(offset) === Buffer.from(value ?? []).toString()) missing.delete(offset)
      }
    }
    consumer.close()
    assert.deepEqual([...missing.keys()], [], 'acknowledged records are missing')
  }

  async #act(remedy: DiskFullRemedy): Promise<void> {
    const { client, onMachines } = this.#options
    const topic = this.#topic
    if (remedy === 'delete') return deleteTopic(client, topic)
    if (remedy === 'retention') {
      return alterConfig(client, { type: 'topic', name: topic }, { 'retention.ms': '1000' })
    }
    if (remedy !== 'trim') return onMachines(remedy)
    const ends = Array.from({ length: FILL_PARTITIONS }, (_, partition) => ({ topic, partition, offset: -1 }))
    await deleteRecordsBefore(client, ends)
  }

  async #keep(deliveryTimeoutMs: number): Promise<void> {
    const producer = new Producer(this.#options.client, { deliveryTimeoutMs })
    const value = `record ${this.#sent++}`
    const record = { topic: KEPT_TOPIC, partition: 0, key: null, value: Buffer.from(value) }
    const { offset } = await producer.send(record).finally(() => producer.abort())
    this.#kept.set(offset, value)
  }
}
