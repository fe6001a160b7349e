// The staging topic, a cluster link's redo log in the destination (decision 0109).
//
// Before the link appends any of a cut's commit markers, it stores the cut's remaining batches and group offsets in
// this topic. A failover can then complete the cut without the source. Partition 1 holds the batches. Partition 0 holds
// each cut's manifest, which is written last. The manifest includes the generation under which each topic was staged.

import { LINK_STAGING_TOPIC_PREFIX } from '#foundation/base/features/link-status.ts'
import { createTopic, deleteRecordsBefore, deleteTopic, listTopics } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { readStoredBatches } from '#clients/client/consumer/stored-batches.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { json } from '#foundation/protocol/json.ts'
import { BadBatchError, type LogRecord, recordsOf } from '#foundation/records/read.ts'
import { sha256Base64Url } from '#foundation/security/crypto/sha256.ts'
import { LinkError } from '../link-types.ts'

const MANIFESTS = 0
const BATCHES = 1
const MIB = 1024 * 1024
/** Batches are stored as a byte stream in records of at most this size, so a batch of any size fits. */
const CHUNK_BYTES = MIB / 2
const MANIFEST_BYTES_MAX = 64 * MIB
const CONFIGS = {
  'cleanup.policy': 'delete',
  'retention.ms': '-1',
  'retention.bytes': '-1',
  'segment.bytes': String(2 * MANIFEST_BYTES_MAX),
  'max.message.bytes': String(MANIFEST_BYTES_MAX),
  'compression.type': 'producer',
}

const stagedPartition = json.object({
  index: json.integer,
  /**
   * The destination's log end offset when the cut was staged. Appending this partition's `bytes` of batches extends the
   * log to `to`.
   */
  from: json.integer,
  to: json.integer,
  bytes: json.integer,
  logStart: json.integer,
  /** The cut's transactions whose commit markers lie at or after `to`. A failover commits them itself. */
  commits: json.array(json.object({ producerId: json.integer, producerEpoch: json.integer })),
})

const stagedOffset = json.object({
  group: json.string,
  partition: json.integer,
  offset: json.integer,
  metadata: json.nullable(json.string),
})

const stagedTopic = json.object({
  topicId: json.string,
  generation: json.integer,
  /** Without the partitions that are left out. */
  partitions: json.array(stagedPartition),
  offsets: json.array(stagedOffset),
})

/** A persisted format. */
const manifest = json.object({
  version: json.integerIn(1, 1),
  /** The key of the records that hold the cut's batches. */
  id: json.string,
  takenAtMs: json.integer,
  /** Where the batches begin in partition 1. Later offsets may hold other cuts' batches in between. */
  firstOffset: json.integer,
  /** True if a failover has chosen this cut, and stored it again with the generations that it claimed. */
  isChosen: json.boolean,
  /** The names of the source's selected topics and partitions that the cut does not cover. */
  leftOut: json.array(json.string),
  topics: json.array(stagedTopic),
})

export type StagedCut = json.Infer<typeof manifest>
export type StagedTopic = json.Infer<typeof stagedTopic>
export type StagedPartition = json.Infer<typeof stagedPartition>
export type StagedOffset = json.Infer<typeof stagedOffset>
export type CutContents = Pick<StagedCut, 'takenAtMs' | 'leftOut' | 'topics'>

interface WrittenCut {
  readonly manifest: number
  /** The offsets of the batches, unless the cut has none. */
  readonly batches: number | undefined
  readonly batchesEnd: number | undefined
}

/** Where a cut begins in the two partitions. */
export interface StagingPosition {
  readonly manifest: number
  readonly batches: number
}

const digestOf = (text: string): string => sha256Base64Url(text).slice(0, 12)
const prefixOf = (sourceClusterId: string): string => `${LINK_STAGING_TOPIC_PREFIX}${digestOf(sourceClusterId)}_`

/** The methods throw LinkError, KafkaError and RequestError. */
export class StagingTopic {
  readonly name: string
  readonly #cluster: Cluster
  #producer: Producer | undefined

  private constructor(cluster: Cluster, name: string) {
    this.#cluster = cluster
    this.name = name
  }

  /**
   * The topic of one link. It is created by the first write. `selection` identifies the set of topics that it copies.
   */
  static of(destination: Cluster, sourceClusterId: string, selection: string): StagingTopic {
    return new StagingTopic(destination, prefixOf(sourceClusterId) + digestOf(selection))
  }

  /** The existing topics of all links from these sources. */
  static async list(destination: Cluster, sourceClusterIds: readonly string[]): Promise<StagingTopic[]> {
    const prefixes = [...new Set(sourceClusterIds)].map(prefixOf)
    return (await listTopics(destination))
      .filter(({ name }) => prefixes.some((prefix) => name.startsWith(prefix)))
      .map(({ name }) => new StagingTopic(destination, name))
  }

  /** Stores `batches`, in the order of the cut's partitions, and then the manifest. */
  write(contents: CutContents, batches: readonly Uint8Array[]): Promise<WrittenCut> {
    return this.#producing(async (producer) => {
      const id = Buffer.from(this.#cluster.env.random.bytes(12)).toString('base64url')
      const record = { topic: this.name, partition: BATCHES, key: Buffer.from(id) }
      const sent: Promise<{ readonly offset: number }>[] = []
      for (const bytes of batches) {
        for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
          await producer.whenRoom()
          sent.push(producer.send({ ...record, value: bytes.subarray(at, at + CHUNK_BYTES) }))
          // The rejection is handled below, which may be several event loop turns later.
          sent.at(-1)!.catch(() => undefined)
        }
      }
      const offsets = (await Promise.all(sent)).map(({ offset }) => offset)
      const [first, last] = [offsets[0], offsets.at(-1)]
      const staged = { ...contents, version: 1, id, firstOffset: first ?? -1, isChosen: false }
      const batchesEnd = last === undefined ? undefined : last + 1
      return { manifest: await this.#sendManifest(producer, staged), batches: first, batchesEnd }
    })
  }

  /** Stores the manifest of a cut that a failover has chosen. */
  async choose(staged: StagedCut): Promise<void> {
    try {
      await this.#producing((producer) => this.#sendManifest(producer, { ...staged, isChosen: true }))
    } finally {
      this.close()
    }
  }

  /** Deletes the cuts before the one at `position`. */
  async trim(position: StagingPosition): Promise<void> {
    const topic = this.name
    // The manifests go first, so that none outlives its batches.
    await deleteRecordsBefore(this.#cluster, [{ topic, partition: MANIFESTS, offset: position.manifest }])
    if (position.batches > 0)
      await deleteRecordsBefore(this.#cluster, [{ topic, partition: BATCHES, offset: position.batches }])
  }

  /** Yields the manifests, oldest first. */
  async *cuts(): AsyncGenerator<StagedCut> {
    for await (const { value } of this.#records(MANIFESTS, 0)) {
      try {
        yield json.decode(manifest, value ?? new Uint8Array(0), 'manifest')
      } catch (error) {
        if (!(error instanceof ProtocolError)) throw error
        throw new LinkError(`${this.name} has a cut that this version can't read: ${error.message}`)
      }
    }
  }

  async batchesOf(staged: StagedCut): Promise<Map<StagedPartition, Uint8Array>> {
    const partitions = staged.topics.flatMap((topic) => topic.partitions)
    const all = new Uint8Array(partitions.reduce((sum, { bytes }) => sum + bytes, 0))
    let length = 0
    for await (const { key, value } of all.length === 0 ? [] : this.#records(BATCHES, staged.firstOffset)) {
      if (value === null || Buffer.from(key ?? []).toString() !== staged.id) continue
      if (length + value.length <= all.length) all.set(value, length)
      length += value.length
      if (length >= all.length) break
    }
    if (length !== all.length) throw new LinkError(`${this.name} has ${length} of the cut's ${all.length} bytes`)
    let at = 0
    return new Map(partitions.map((partition) => [partition, all.subarray(at, (at += partition.bytes))]))
  }

  delete(): Promise<void> {
    return deleteTopic(this.#cluster, this.name, { repeat: true })
  }

  close(): void {
    this.#producer?.abort()
    this.#producer = undefined
  }

  async #sendManifest(producer: Producer, staged: StagedCut): Promise<number> {
    const value = Buffer.from(JSON.stringify(staged))
    return (await producer.send({ topic: this.name, partition: MANIFESTS, key: null, value })).offset
  }

  async #producing<T>(write: (producer: Producer) => Promise<T>): Promise<T> {
    try {
      return await write(this.#producer ?? (await this.#open()))
    } catch (error) {
      this.close()
      throw error instanceof ProduceError ? new LinkError(`${this.name}: ${error.message}`, { cause: error }) : error
    }
  }

  async #open(): Promise<Producer> {
    const cluster = this.#cluster
    await createTopic(cluster, { name: this.name, partitions: 2, configs: CONFIGS }).catch((error: unknown) => {
      if (!(error instanceof KafkaError && error.error === 'TOPIC_ALREADY_EXISTS')) throw error
    })
    return (this.#producer = new Producer(cluster, {
      autoCreateTopics: false,
      lingerMs: 0,
      batchBytes: MIB,
      bufferBytes: MANIFEST_BYTES_MAX,
      deliveryTimeoutMs: cluster.requestTimeoutMs,
    }))
  }

  async *#records(partition: number, offset: number): AsyncGenerator<LogRecord> {
    const place = { topic: this.name, partition }
    // A leader answers ListOffsets only after it has committed in its own epoch, so the fetches that follow see every
    // acknowledged record.
    const [end] = await findOffsets(this.#cluster, [{ ...place, at: 'end' }])
    const [start] = await findOffsets(this.#cluster, [{ ...place, at: 'beginning' }])
    const from = Math.max(offset, start!.offset)
    if (from >= end!.offset) return
    try {
      for await (const { bytes } of readStoredBatches(this.#cluster, place, from)) {
        for (const record of recordsOf(bytes, 0)) if (record.offset >= from) yield record
      }
    } catch (error) {
      throw error instanceof BadBatchError ? new LinkError(`${this.name}: ${error.message}`, { cause: error }) : error
    }
  }
}
