// Translates between the values that one broker chooses and aliases that are the same for both. Sequences see only the aliases.

import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import * as header from '#foundation/records/batch-header.ts'
import { type BatchOptions, buildBatch } from '#foundation/records/build.ts'
import { markerAt } from '#foundation/records/markers.ts'
import { recordsOf } from '#foundation/records/read.ts'
import { wholeBatchesIn } from '../wire.ts'

/** A batch in a request, before it is encoded with one broker's producer id. */
export interface BatchPlan extends BatchOptions {
  readonly entries: readonly {
    readonly key: string | null
    readonly value: string | null
    readonly timestamp: number
  }[]
  /** How many transactions its producer had ended when it first sent the batch. */
  readonly transaction?: number
  readonly hasWrongCrc?: boolean
}

/** Sequences use timestamps below this. It stands for every reading of a broker's clock. */
export const BROKER_TIME = 1_000_000
export const UNKNOWN_TOPIC_IDS = { a: 'AAAAAAAAAAAAAAAAAAAAQg', b: 'AAAAAAAAAAAAAAAAAAAAQw' }
export const UNKNOWN_SESSION_ID = 999
export const UNKNOWN_MEMBER_ID = 'stranger'
export const FUTURE_EPOCH = 50

/** The real time of timestamp 0. It is recent, because Kafka rolls segments and expires producers by the records' timestamps. */
const TIME_ORIGIN_MS = Date.now() - 2 * BROKER_TIME
const TIMES = /^(timestamp|lastTimestamp|logAppendTimeMs|transactionStartTimeMs)$/
const EPOCHS = /^(epoch|leaderEpoch|(currentLeader|committedLeader|lastFetched|coordinator)Epoch)$/
const ID_KINDS: Readonly<Record<string, string>> = {
  topicId: 'topic',
  producerId: 'producer',
  v3AndBelowProducerId: 'producer',
  sessionId: 'session',
  memberId: 'member',
  leader: 'member',
  clusterId: 'cluster',
  port: 'port',
}
const LITERAL_IDS: readonly unknown[] = [
  null,
  '',
  -1,
  0,
  ZERO_UUID,
  ...Object.values(UNKNOWN_TOPIC_IDS),
  UNKNOWN_MEMBER_ID,
]

export class Aliases {
  /** The broker's leader epochs: that of a new partition, and that after the restart. The index is the alias. */
  readonly #epochs: readonly number[]
  /** The ids of each kind, in the order of their first appearance. The position, from 1, is the alias. */
  readonly #ids = new Map<string, unknown[]>()

  constructor(epochs: readonly number[]) {
    this.#epochs = epochs
  }

  toBroker<T>(request: T): T {
    return mapFields(request, '', (name, value) => {
      if (name === 'records') return encodeBatch(this.toBroker(value as BatchPlan))
      if (typeof value === 'number' && value >= 0) {
        if (TIMES.test(name)) return TIME_ORIGIN_MS + value
        if (EPOCHS.test(name)) return this.#epochs[value] ?? value
      }
      return this.#ids.get(ID_KINDS[name] ?? '')?.[Number(value) - 1] ?? value
    }) as T
  }

  /** Also replaces the bytes of `records` with the decoded batches. */
  fromBroker<T>(response: T): T {
    return mapFields(response, '', (name, value) => {
      if (value instanceof Uint8Array) return name === 'records' ? this.fromBroker(decodeBatches(value)) : textOf(value)
      if (typeof value === 'number' && value >= 0) {
        if (TIMES.test(name) && value > 0) return Math.min(value - TIME_ORIGIN_MS, BROKER_TIME)
        if (EPOCHS.test(name)) return this.#epochs.includes(value) ? this.#epochs.indexOf(value) : `literal ${value}`
      }
      const kind = ID_KINDS[name]
      if (kind === undefined || LITERAL_IDS.includes(value)) return value
      const ids = this.#ids.getOrInsertComputed(kind, () => [])
      const alias = ids.indexOf(value) + 1 || ids.push(value)
      return typeof value === 'number' ? alias : String(alias)
    }) as T
  }
}

function mapFields(value: unknown, name: string, map: (name: string, value: unknown) => unknown): unknown {
  if (name === 'records' || typeof value !== 'object' || value === null || value instanceof Uint8Array)
    return map(name, value)
  if (Array.isArray(value)) return value.map((item) => mapFields(item, name, map))
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, mapFields(item, key, map)]))
}

const bytesOf = (text: string | null): Uint8Array | null => (text === null ? null : Buffer.from(text))
const textOf = (bytes: Uint8Array | null): string | null => (bytes === null ? null : Buffer.from(bytes).toString())

function encodeBatch(plan: BatchPlan): Uint8Array {
  const records = plan.entries.map(({ key, value, timestamp }) => ({
    key: bytesOf(key),
    value: bytesOf(value),
    timestampMs: timestamp,
  }))
  const batch = buildBatch(records, plan)
  if (plan.hasWrongCrc === true) batch[header.CRC_FIELD_POS]! ^= 1
  return batch
}

function decodeBatches(bytes: Uint8Array): object[] {
  return Array.from(wholeBatchesIn(bytes), (at) => ({
    offset: header.baseOffsetAt(bytes, at),
    leaderEpoch: header.leaderEpochAt(bytes, at),
    attributes: header.attributesAt(bytes, at),
    timestamp: header.maxTimestampAt(bytes, at),
    producerId: header.producerIdAt(bytes, at),
    producerEpoch: header.producerEpochAt(bytes, at),
    baseSequence: header.baseSequenceAt(bytes, at),
    entries: header.isControlAt(bytes, at)
      ? markerAt(bytes, at)
      : Array.from(recordsOf(bytes, at), ({ offset, key, value, timestampMs }) => ({
          offset,
          key: textOf(key),
          value: textOf(value),
          timestamp: timestampMs,
        })),
  }))
}
