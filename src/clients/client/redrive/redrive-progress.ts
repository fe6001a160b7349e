// Records which dead letters a group has redriven. Their offsets are called done. They are stored in the progress
// topic, a compacted topic beside the dead-letter topic, in the transaction that writes the records. Committed offsets
// would not do: they expire, and cannot express the gaps that a filter leaves.
//
// A chunk is a fixed range of offsets. Key: the JSON array [group, partition, chunk]. Value: a `Chunk` as JSON.

import { tryParseJson } from '#foundation/base/try-parse.ts'
import { json } from '#foundation/protocol/json.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import { ClientError } from '../client-error.ts'
import type { Cluster, TopicInfo } from '../cluster.ts'
import type { LogHistory } from '../reader/log-history.ts'
import { findOffsets } from '../partition-offsets.ts'
import type { ProducerRecord } from '../producer/record-partitioner.ts'
import { readCommittedPage } from './committed-records.ts'
import { DeadLetterLogs, type LogEvidence } from './dead-letter-logs.ts'

/** The offsets that one record of the progress topic covers. It bounds that record's size. */
const CHUNK_OFFSETS = 2_000

interface Chunk extends LogEvidence {
  readonly version: number
  /** Where the redrive that wrote this stopped reading the partition. */
  readonly end: number
}

const KEY_TYPE = json.array(json.unknown)
const CHUNK_TYPE = json.object({
  version: json.number,
  topicId: json.string,
  done: json.array(json.number),
  lastTimestampMs: json.number,
  end: json.number,
  eras: json.optional(
    json.array(
      json.object({ firstEpoch: json.integer, lastEpoch: json.integer, startOffset: json.optional(json.integer) }),
    ),
  ),
})

/** A record of the dead-letter topic, with the offsets without records before it. */
export interface ScannedOffset {
  readonly from: number
  readonly offset: number
  readonly timestampMs: number
}

export interface ProgressLocation {
  readonly groupId: string
  readonly deadLetterTopic: TopicInfo
  readonly progressTopic: string
}

const indexOf = (offset: number): number => Math.floor(offset / CHUNK_OFFSETS)

export class RedriveProgress {
  readonly #location: ProgressLocation
  /** By record key. */
  readonly #chunks = new Map<string, Chunk>()
  /** By partition, from before any of its dead letters is read. */
  #histories: readonly LogHistory[] = []

  constructor(location: ProgressLocation) {
    this.#location = location
  }

  /** With `isWriter`, this also waits for every transaction that has written to the progress topic. */
  async load(cluster: Cluster, isWriter: boolean): Promise<void> {
    const { groupId, progressTopic: topic, deadLetterTopic } = this.#location
    const place = { topic, partition: 0 }
    const [start] = await findOffsets(cluster, [{ ...place, at: 'beginning' }])
    const isolation = isWriter ? 'read_uncommitted' : 'read_committed'
    const [end] = await findOffsets(cluster, [{ ...place, at: 'end' }], undefined, isolation)
    const ownPrefix = `[${JSON.stringify(groupId)},`
    for (let at = start!.offset; at < end!.offset;) {
      const { records, next } = await readCommittedPage(cluster, place, at, end!.offset)
      for (const record of records) {
        const key = Buffer.from(record.key ?? []).toString()
        if (!key.startsWith(ownPrefix)) continue
        if (record.value === null) this.#chunks.delete(key)
        else this.#chunks.set(key, parseChunk(topic, record))
      }
      at = next
    }
    const logs = new DeadLetterLogs(cluster, deadLetterTopic)
    this.#histories = await logs.histories()
    for (const [key, chunk] of this.#chunks) {
      const partition = Number(json.check(KEY_TYPE, tryParseJson(key), 'key')[1])
      const kept = await logs.keepShared(partition, chunk)
      if (kept === undefined) this.#chunks.delete(key)
      else this.#chunks.set(key, kept)
    }
  }

  /** Returns the first offset from `offset` on that is not done. */
  skipDone(partition: number, offset: number): number {
    for (let at = offset; ;) {
      const done = this.#chunkOf(partition, at)?.done ?? []
      const i = done.findIndex((bound) => bound > at)
      if (i % 2 !== 1) return at
      at = done[i]!
    }
  }

  /** The end offset of the latest redrive that recorded progress near the offset. */
  endSeenAt(partition: number, offset: number): number {
    return this.#chunkOf(partition, offset)?.end ?? 0
  }

  /** Returns the records that store the offsets as done, and a function to call once they are committed. */
  prepare(
    partition: number,
    offsets: readonly ScannedOffset[],
    end: number,
  ): { readonly records: ProducerRecord[]; readonly apply: () => void } {
    const { progressTopic: topic, deadLetterTopic } = this.#location
    const changed = Array.from(
      Map.groupBy(offsets, ({ offset }) => indexOf(offset)),
      ([index, added]): [string, Chunk] => {
        const key = this.#keyOf(partition, index)
        const before = this.#chunks.get(key)
        const first = index * CHUNK_OFFSETS
        const isDone = new Uint8Array(CHUNK_OFFSETS + 1)
        for (let i = 0; i < (before?.done.length ?? 0); i += 2) {
          isDone.fill(1, before!.done[i]! - first, before!.done[i + 1]! - first)
        }
        for (const { from, offset } of added) isDone.fill(1, Math.max(0, from - first), offset + 1 - first)
        const done = [...isDone.keys()].filter((i) => isDone[i] !== (isDone[i - 1] ?? 0)).map((i) => first + i)
        const last = added.find(({ offset }) => offset + 1 === done.at(-1))
        const lastTimestampMs = last?.timestampMs ?? before!.lastTimestampMs
        const eras = before?.eras ?? this.#histories[partition]?.eras
        return [key, { version: 1, topicId: deadLetterTopic.topicId, done, lastTimestampMs, end, eras }]
      },
    )
    return {
      records: changed.map(([key, chunk]) => ({
        topic,
        partition: 0,
        key: Buffer.from(key),
        value: Buffer.from(JSON.stringify(chunk)),
      })),
      apply: () => changed.forEach(([key, chunk]) => this.#chunks.set(key, chunk)),
    }
  }

  #keyOf(partition: number, index: number): string {
    return JSON.stringify([this.#location.groupId, partition, index])
  }

  #chunkOf(partition: number, offset: number): Chunk | undefined {
    return this.#chunks.get(this.#keyOf(partition, indexOf(offset)))
  }
}

function parseChunk(topic: string, { offset, value }: LogRecord): Chunk {
  try {
    const chunk = json.check(CHUNK_TYPE, JSON.parse(Buffer.from(value!).toString()), 'value')
    if (chunk.version === 1) return chunk
  } catch (error) {
    throw new ClientError(
      'invalid',
      `${topic} has a record at offset ${offset} that no redrive wrote: ${String(error)}`,
    )
  }
  throw new ClientError('invalid', `${topic} was written by a newer version of Chronik; use that version`)
}
