// A partition's state for idempotent producers (KIP-98) and their transactions, used to detect duplicate and missing batches. It does
// no I/O: the partition feeds it each batch that the log appends (law R9), and consults it before an append. The rules come from
// Kafka's `ProducerAppendInfo` and `ProducerStateManager`.

import { assert } from '../../base/assert.ts'
import { asOffset, type LeaderEpoch, type Offset } from '../../base/brand.ts'
import type { Position } from '../../base/position.ts'
import {
  baseOffsetAt,
  baseSequenceAt,
  isControlAt,
  isLogAppendTimeAt,
  isTransactionalAt,
  lastOffsetDeltaAt,
  lastSequenceAt,
  leaderEpochAt,
  maxTimestampAt,
  nextOffsetAt,
  producerEpochAt,
  producerIdAt,
  recordCountAt,
  incrementSequence,
} from '../../records/batch-header.ts'
import { markerAt } from '../../records/markers.ts'
import { emptyTransactionLedger, TransactionLedger } from '../transactions/ledger.ts'

/** Kafka's `ProducerStateEntry.NUM_BATCHES_TO_RETAIN`: as many as a client may have in flight. */
export const BATCHES_PER_PRODUCER = 5

/** How many expired producers keep their next sequence. Small, because few producers live that long and partitions may be many. */
const EXPIRED_MAX = 100

/** A batch that is in the log. */
export interface ProducedBatch {
  readonly firstSequence: number
  readonly lastSequence: number
  readonly baseOffset: Offset
  /** Inclusive. */
  readonly lastOffset: Offset
  readonly leaderEpoch: LeaderEpoch
  /** Set if the topic used LogAppendTime. Snapshots before `FeatureLevel.PRODUCERS_APPEND_TIMES` do not store it. */
  readonly logAppendTimeMs?: number
}

export interface ProducerEntry {
  readonly producerId: number
  producerEpoch: number
  /** The latest batches of `producerEpoch`, oldest first, at most `BATCHES_PER_PRODUCER`. Empty after a marker of a new epoch. */
  batches: ProducedBatch[]
  /** Wall-clock time at which the last batch reached this node. Expiry is based on it. */
  lastSeenMs: number
  /** Its last transaction marker. */
  marker?: ProducerMarker
}

export interface ProducerMarker {
  readonly offset: Offset
  readonly coordinatorEpoch: number
  /** True if only markers were seen in this epoch, so the producer may have sent batches that are no longer known. */
  readonly isSequenceUnknown: boolean
}

export type SequenceCheck =
  | { readonly kind: 'next' }
  /** Already in the log. The response has the original's offsets, and is sent once the original is committed. */
  | { readonly kind: 'duplicate'; readonly original: ProducedBatch }
  /** Already in the log, but no longer cached. It is only known to precede `oldest`. */
  | { readonly kind: 'old-duplicate'; readonly oldest: ProducedBatch }
  | { readonly kind: 'out-of-order'; readonly expected: number; readonly detail: string }
  | { readonly kind: 'stale-epoch'; readonly detail: string }

const NEXT: SequenceCheck = { kind: 'next' }

/** The furthest back that a sequence can be recognized as older: half the sequence space, because sequences wrap after 2^31 - 1. */
const EARLIER_MAX = 0x3fff_ffff

/** The log position that must be committed before the batch, or a duplicate of it, is acknowledged. */
export function endOfBatch(batch: ProducedBatch): Position {
  return { epoch: batch.leaderEpoch, offset: asOffset(batch.lastOffset + 1) }
}

export class ProducerState {
  readonly ledger = new TransactionLedger()
  readonly #entries = new Map<number, ProducerEntry>()
  /**
   * Per producer, the number of contiguous records seen just before its cached batches. The Java client may retry some of them: while
   * a timed-out batch awaits its retry, later ones are acknowledged and new ones are sent, so more than `BATCHES_PER_PRODUCER` may
   * follow it. (Kafka then reports an out-of-order sequence, and the client retries until `delivery.timeout.ms`.) Not stored in
   * snapshots.
   */
  readonly #earlier = new Map<number, number>()
  /** Expired producers, oldest first, each with its last batch. */
  readonly #expired = new Map<number, ProducerEntry>()
  #forgottenBelow = 0

  get size(): number {
    return this.#entries.size
  }

  entries(): Iterable<ProducerEntry> {
    return this.#entries.values()
  }

  /** True if a snapshot would have nothing to store. */
  get isEmpty(): boolean {
    return this.#entries.size === 0 && this.#expired.size === 0 && this.ledger.isUnused
  }

  /** The entries for a snapshot. Includes expired producers, whose next batch would otherwise look like a gap after a restart. */
  *snapshotEntries(): Iterable<ProducerEntry> {
    yield* this.#entries.values()
    for (const entry of this.#expired.values()) {
      if (!this.#entries.has(entry.producerId)) yield entry
    }
  }

  get(producerId: number): ProducerEntry | undefined {
    return this.#entries.get(producerId)
  }

  /** Whether the producer's next sequence in this epoch is known. */
  knowsSequence(producerId: number, producerEpoch: number): boolean {
    const entry = this.#entries.get(producerId)
    return entry !== undefined && hasSequence(entry, producerEpoch)
  }

  /** Whether the batch or marker at this offset is among the last of its producer. */
  remembers(producerId: number, baseOffset: Offset): boolean {
    const entry = this.#entries.get(producerId)
    if (entry === undefined) return false
    if (entry.marker?.offset === baseOffset) return true
    return entry.batches.some((batch) => batch.baseOffset === baseOffset)
  }

  /**
   * Validates the sequence of the batch at `at`, which must have a producer id, before it is appended. `startsAtZero` means that each
   * transaction has its own producer epoch (transaction version 2), so its first batch here must have sequence 0.
   */
  check(bytes: Uint8Array, at: number, startsAtZero = false): SequenceCheck {
    const producerId = producerIdAt(bytes, at)
    assert(producerId >= 0, 'a sequence check needs a producer id')
    const entry = this.#entries.get(producerId)
    const epoch = producerEpochAt(bytes, at)
    const first = baseSequenceAt(bytes, at)
    if (entry === undefined || !hasSequence(entry, epoch)) {
      // A producer without state (after retention, DeleteRecords or expiry) may start at any sequence.
      return startsAtZero ? checkFirst(producerId, epoch, first) : NEXT
    }
    if (epoch < entry.producerEpoch) {
      return {
        kind: 'stale-epoch',
        detail: `producer ${producerId} sent epoch ${epoch}, but its current epoch is ${entry.producerEpoch}`,
      }
    }
    if (epoch > entry.producerEpoch) return checkFirst(producerId, epoch, first)
    const last = lastSequenceAt(bytes, at)
    for (const original of entry.batches) {
      // Ignore batches from before the last marker. kafkajs reuses sequences after a failed send, so its next transaction's records
      // would be mistaken for duplicates and dropped.
      if (isBeforeMarker(entry, original)) continue
      if (original.firstSequence === first && original.lastSequence === last) {
        return { kind: 'duplicate', original }
      }
    }
    const previous = entry.batches.at(-1)
    const expected = previous === undefined ? 0 : incrementSequence(previous.lastSequence, 1)
    if (first === expected) return NEXT
    const oldest = entry.batches[0]
    if (oldest !== undefined && this.#isEarlier(entry, first, last)) {
      return { kind: 'old-duplicate', oldest }
    }
    return {
      kind: 'out-of-order',
      expected,
      detail: `producer ${producerId} sent sequence ${first}, expected ${expected}`,
    }
  }

  /** Whether all of these sequences are known to be in the log, before the cached batches. */
  #isEarlier({ producerId, batches }: ProducerEntry, first: number, last: number): boolean {
    const [oldest] = batches
    const earlier = this.#earlier.get(producerId)
    if (oldest === undefined || earlier === undefined) return false
    const back = distance(first, oldest.firstSequence)
    return back <= earlier && distance(first, last) < back
  }

  /** Updates the state with the batch at `at`, which the log has appended and assigned offsets to. */
  observe(bytes: Uint8Array, at: number, nowMs: number): void {
    const producerId = producerIdAt(bytes, at)
    const isTransactional = isTransactionalAt(bytes, at)
    if (!isTransactional && recordCountAt(bytes, at) > 0) {
      this.ledger.addRecords(nextOffsetAt(bytes, at))
    }
    // Skip batches without a producer id, and ids above 2^53. Those occur only in restored or linked batches, because Produce rejects them.
    if (producerId < 0 || producerId > Number.MAX_SAFE_INTEGER) return
    const producerEpoch = producerEpochAt(bytes, at)
    const isControl = isControlAt(bytes, at)
    const isSequenceUnknown = isControl && !this.knowsSequence(producerId, producerEpoch)
    let entry = this.#entries.get(producerId)
    if (entry === undefined) {
      entry = { producerId, producerEpoch, batches: [], lastSeenMs: nowMs }
      this.#entries.set(producerId, entry)
    } else if (entry.producerEpoch !== producerEpoch) {
      entry.producerEpoch = producerEpoch
      entry.batches = []
      this.#earlier.delete(producerId)
    }
    entry.lastSeenMs = nowMs
    const baseOffset = baseOffsetAt(bytes, at)
    if (isControl) {
      const marker = markerAt(bytes, at)
      if (marker === undefined) return
      const { coordinatorEpoch } = marker
      entry.marker = { offset: baseOffset, coordinatorEpoch, isSequenceUnknown }
      this.#earlier.delete(producerId)
      this.ledger.addMarker(marker, baseOffset)
      return
    }
    const lastOffset = asOffset(baseOffset + lastOffsetDeltaAt(bytes, at))
    if (isTransactional) {
      const firstOffset = baseOffset
      this.ledger.addBatch({ producerId, producerEpoch, firstOffset, lastOffset, startedMs: nowMs })
    }
    const firstSequence = baseSequenceAt(bytes, at)
    // Batches written by a coordinator have no sequence, so there is nothing to cache.
    if (firstSequence < 0) return
    if (entry.batches.length === BATCHES_PER_PRODUCER) this.#forgetOldest(entry)
    const batch = {
      firstSequence,
      lastSequence: lastSequenceAt(bytes, at),
      baseOffset,
      lastOffset,
      leaderEpoch: leaderEpochAt(bytes, at),
    }
    const logAppendTimeMs = isLogAppendTimeAt(bytes, at) ? maxTimestampAt(bytes, at) : undefined
    entry.batches.push(logAppendTimeMs === undefined ? batch : { ...batch, logAppendTimeMs })
  }

  #forgetOldest(entry: ProducerEntry): void {
    const { producerId, batches } = entry
    const oldest = batches.shift()
    const next = batches[0]
    if (oldest === undefined || next === undefined) return
    const { firstSequence, lastSequence } = oldest
    if (incrementSequence(lastSequence, 1) !== next.firstSequence || isBeforeMarker(entry, oldest)) {
      this.#earlier.delete(producerId)
      return
    }
    const count = (this.#earlier.get(producerId) ?? 0) + distance(firstSequence, next.firstSequence)
    this.#earlier.set(producerId, Math.min(count, EARLIER_MAX))
  }

  restore(entry: ProducerEntry): void {
    // Skip ids above 2^53, which snapshots from earlier versions may contain in rounded form.
    if (!Number.isSafeInteger(entry.producerId)) return
    this.#entries.set(entry.producerId, entry)
  }

  /** Forgets producers last seen at or before `nowMs - expirationMs` (`producer.id.expiration.ms`), unless they have a transaction open. */
  expire(nowMs: number, expirationMs: number): void {
    for (const [producerId, entry] of this.#entries) {
      if (nowMs - entry.lastSeenMs < expirationMs) continue
      if (this.ledger.openOf(producerId) !== undefined) continue
      this.#entries.delete(producerId)
      this.#earlier.delete(producerId)
      this.#expired.delete(producerId)
      const last = entry.batches.at(-1)
      if (last !== undefined) this.#expired.set(producerId, { ...entry, batches: [last] })
    }
    for (const producerId of this.#expired.keys()) {
      if (this.#expired.size <= EXPIRED_MAX) return
      this.#expired.delete(producerId)
    }
  }

  /** The expected first sequence of a producer without state: where it left off if it expired in this epoch, otherwise 0. */
  expectedFirstSequence(producerId: number, producerEpoch: number): number {
    const expired = this.#expired.get(producerId)
    const last = expired?.producerEpoch === producerEpoch ? expired.batches[0] : undefined
    return last === undefined ? 0 : incrementSequence(last.lastSequence, 1)
  }

  /** Forgets the batches and markers below this offset, all of which must have been observed. Repeating it costs nothing. */
  forgetBelow(offset: number): void {
    if (offset <= this.#forgottenBelow) return
    this.#forgottenBelow = offset
    for (const entries of [this.#entries, this.#expired]) {
      for (const [producerId, entry] of entries) {
        const batches = entry.batches.filter(({ baseOffset }) => baseOffset >= offset)
        if (batches.length < entry.batches.length) this.#earlier.delete(producerId)
        entry.batches = batches
        if (entry.marker !== undefined && entry.marker.offset < offset) delete entry.marker
        const isEmpty = batches.length === 0 && entry.marker === undefined
        if (isEmpty && this.ledger.openOf(producerId) === undefined) entries.delete(producerId)
      }
    }
  }

  clear(): void {
    this.#forgottenBelow = 0
    this.#entries.clear()
    this.#earlier.clear()
    this.ledger.restore(emptyTransactionLedger(asOffset(0)))
  }
}

function hasSequence(entry: ProducerEntry, producerEpoch: number): boolean {
  if (entry.batches.length > 0 || entry.producerEpoch !== producerEpoch) return true
  return entry.marker?.isSequenceUnknown !== true
}

function checkFirst(producerId: number, epoch: number, sequence: number): SequenceCheck {
  if (sequence === 0) return NEXT
  return {
    kind: 'out-of-order',
    expected: 0,
    detail: `producer ${producerId} starts epoch ${epoch} at sequence ${sequence} instead of 0`,
  }
}

function isBeforeMarker({ marker }: ProducerEntry, { baseOffset }: ProducedBatch): boolean {
  return marker !== undefined && baseOffset < marker.offset
}

/** The forward distance between two sequences, allowing for wraparound. */
function distance(from: number, to: number): number {
  return (to - from) & 0x7fff_ffff
}
