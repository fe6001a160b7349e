// Chronik's own record in `__consumer_offsets`: what the lag monitor has saved of a group (`lag/saved-progress.ts`).
// The key is the record type and the group id, and the value is a version and the monitor's bytes. Kafka's readers
// skip the type. Every replica keeps the last record of each group.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { CoordinatorPartition } from '#log/replicated-log/coordinator-partition.ts'
import type { KeyValue } from './group-records.ts'

/** Far above Kafka's types. */
const RECORD_TYPE = 10_100
const VALUE_VERSION = 0

export interface ProgressRecord {
  readonly type: 'progress'
  readonly group: string
  /** Null for a tombstone. */
  readonly saved: Uint8Array | null
}

const int16 = (value: number): Uint8Array => Uint8Array.of(value >> 8, value & 0xff)
const startsWith = (bytes: Uint8Array, value: number): boolean => bytes[0] === value >> 8 && bytes[1] === (value & 0xff)

export function encodeProgressRecord({ group, saved }: ProgressRecord): KeyValue {
  const id = Buffer.from(group)
  return {
    key: Buffer.concat([int16(RECORD_TYPE), int16(id.length), id]),
    value: saved && Buffer.concat([int16(VALUE_VERSION), saved]),
  }
}

/** Undefined for another type. A value of a later version reads as a tombstone. The result is a copy. */
export function decodeProgressRecord(key: Uint8Array, value: Uint8Array | null): ProgressRecord | undefined {
  if (!startsWith(key, RECORD_TYPE)) return undefined
  const saved = value !== null && startsWith(value, VALUE_VERSION) ? new Uint8Array(value.subarray(2)) : null
  return { type: 'progress', group: Buffer.from(key.subarray(4)).toString(), saved }
}

export type ProgressPartition = Pick<CoordinatorPartition<ProgressRecord>, 'appendSplitting' | 'unavailable'>

export class SavedProgress {
  readonly #partition: () => ProgressPartition
  readonly #groups = new Map<string, Uint8Array>()

  constructor(partition: () => ProgressPartition) {
    this.#partition = partition
  }

  apply({ group, saved }: ProgressRecord): void {
    if (saved === null) this.#groups.delete(group)
    else this.#groups.set(group, saved)
  }

  clear(): void {
    this.#groups.clear()
  }

  get(group: string): Uint8Array | undefined {
    return this.#groups.get(group)
  }

  groups(): Iterable<string> {
    return this.#groups.keys()
  }

  /** Resolves when the write has ended. Undefined if nothing can be written now. */
  save(group: string, encode: () => Uint8Array): Promise<unknown> | undefined {
    const partition = this.#partition()
    if (partition.unavailable !== ErrorCode.NONE) return undefined
    const { accepted, settled } = partition.appendSplitting([{ type: 'progress', group, saved: encode() }])
    return accepted ? settled : undefined
  }
}
