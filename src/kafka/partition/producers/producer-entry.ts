// What a partition knows about one producer, like Kafka's `ProducerStateEntry`.
//
// To save memory, an entry may be packed into a compact encoding (`entry-page.ts`), or dropped before it expires.

import type { LeaderEpoch, Offset } from '#foundation/base/brand.ts'

/** Kafka's `ProducerStateEntry.NUM_BATCHES_TO_RETAIN`: as many as a client may have in flight. */
export const BATCHES_PER_PRODUCER = 5

/** A batch that is in the log. */
export interface ProducedBatch {
  readonly firstSequence: number
  readonly lastSequence: number
  readonly baseOffset: Offset
  /** Inclusive. */
  readonly lastOffset: Offset
  readonly leaderEpoch: LeaderEpoch
  /** Set if the topic used LogAppendTime. Snapshots of version 1 do not store it. */
  readonly logAppendTimeMs?: number
  /**
   * Its CRC as it was appended, as an int32. Snapshots and packed entries omit it, and a compacted batch has another.
   */
  readonly crc?: number | undefined
}

/** The forward distance between two sequences, allowing for wraparound. */
export const sequenceDistance = (from: number, to: number): number => (to - from) & 0x7fff_ffff

export interface ProducerEntry {
  readonly producerId: number
  producerEpoch: number
  /**
   * The latest batches of `producerEpoch`, oldest first, at most `BATCHES_PER_PRODUCER`. Empty after a marker of a new
   * epoch.
   */
  batches: ProducedBatch[]
  /** Wall-clock time at which the last batch reached this node. Expiry is based on it. */
  lastSeenMs: number
  /** Its last transaction marker. */
  marker?: ProducerMarker
  /**
   * The number of contiguous records seen just before `batches`. The Java client may retry some of them: while a
   * timed-out batch awaits its retry, later ones are acknowledged and new ones are sent, so more than
   * `BATCHES_PER_PRODUCER` may follow it. (Kafka then reports an out-of-order sequence, and the client retries until
   * `delivery.timeout.ms`.) Snapshots keep it only for packed entries.
   */
  earlierRecords: number
}

export interface ProducerMarker {
  readonly offset: Offset
  readonly coordinatorEpoch: number
  /** True if only markers were seen in this epoch, so the producer may have sent batches that are no longer known. */
  readonly isSequenceUnknown: boolean
}

/**
 * What forgetting an entry would cost (law R12 in docs/laws.md):
 *
 * - `transactional`: its last batch precedes a marker, so its producer has no batch in doubt.
 * - `oneBatch`: it has only its first batch, so any other sequence is provably new.
 * - `idempotent`: no batch of its epoch could be told from a retry.
 */
export type ProducerKind = 'transactional' | 'oneBatch' | 'idempotent'

/**
 * Undefined for an entry that has batches after a marker, which must be kept. The caller must rule out an open
 * transaction.
 */
export function kindOf({ producerEpoch, batches, marker, earlierRecords }: ProducerEntry): ProducerKind | undefined {
  if (marker !== undefined) return (batches.at(-1)?.baseOffset ?? -1) < marker.offset ? 'transactional' : undefined
  const isFirst = producerEpoch === 0 && earlierRecords === 0 && batches.length === 1 && batches[0]!.firstSequence === 0
  return isFirst ? 'oneBatch' : 'idempotent'
}
