// A partition's state for idempotent producers (KIP-98) and their transactions, used to detect duplicate and missing
// batches. It does no I/O: the partition feeds it each batch that the log appends (law R9 in docs/laws.md), and
// consults it before an append. The rules come from Kafka's `ProducerAppendInfo` and `ProducerStateManager`.
//
// An entry is either an object or packed, never both. Packing loses only CRCs, and the producer's next batch unpacks
// its entry.

import { assert } from '#foundation/base/assert.ts'
import { asOffset, type Offset } from '#foundation/base/brand.ts'
import type { Position } from '#foundation/base/position.ts'
import { SparseMap } from '#foundation/base/collections/sparse-map.ts'
import {
  baseOffsetAt,
  baseSequenceAt,
  crcAt,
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
} from '#foundation/records/batch-header.ts'
import { isExpiryFillerAt } from '#foundation/records/filler.ts'
import { deleteHorizonAt } from '#foundation/records/filter.ts'
import { markerAt } from '#foundation/records/markers.ts'
import { emptyTransactionIndex, TransactionIndex } from '../transactions/transaction-index.ts'
import { EvictedProducers } from './evicted-producers.ts'
import { PackedProducers } from './packed-producers.ts'
import {
  BATCHES_PER_PRODUCER,
  type ProducedBatch,
  type ProducerEntry,
  type ProducerKind,
  sequenceDistance,
} from './producer-entry.ts'

/**
 * How many expired producers keep their next sequence. Small, because few producers live that long and partitions may
 * be many.
 */
const EXPIRED_MAX = 100
/**
 * A partition keeps a range of evicted ids, of about 100 bytes, for this many bytes of packed entries, within these
 * bounds.
 */
const EVICTED_RANGES = { bytesEach: 2_048, min: 8, max: 1_024 }

export type SequenceCheck =
  | { readonly kind: 'next' }
  /**
   * Its sequences are in the log. The response has the original's offsets, and is sent once the original is committed.
   */
  | { readonly kind: 'duplicate'; readonly original: ProducedBatch }
  /** Its sequences are in the log, but no longer cached. They are only known to precede `oldest`. */
  | { readonly kind: 'old-duplicate'; readonly oldest: ProducedBatch }
  | { readonly kind: 'out-of-order'; readonly expected: number; readonly detail: string }
  | { readonly kind: 'stale-epoch'; readonly detail: string }

const NEXT: SequenceCheck = { kind: 'next' }

/**
 * The furthest back that a sequence can be recognized as older: half the sequence space, because sequences wrap after
 * 2^31 - 1.
 */
const EARLIER_MAX = 0x3fff_ffff

/** The log position that must be committed before the batch, or a duplicate of it, is acknowledged. */
export function endOfBatch(batch: ProducedBatch): Position {
  return { epoch: batch.leaderEpoch, offset: asOffset(batch.lastOffset + 1) }
}

export class ProducerState {
  readonly transactionIndex = new TransactionIndex()
  readonly packed = new PackedProducers()
  readonly evicted = new EvictedProducers()
  /** The unpacked entries, in the order in which they were created or unpacked. */
  readonly #entries = new SparseMap<number, ProducerEntry>()
  /** Expired producers, oldest first, each with its last batch. */
  readonly #expired = new SparseMap<number, ProducerEntry>()
  #forgottenBelow = 0
  /** Every batch below this offset is older than `producer.id.expiration.ms`. */
  #expiredBelow = 0
  /** The end of the last observed batch of a producer. */
  #observedTo = 0
  /**
   * An earlier value of `#observedTo`. It advances `#expiredBelow` where all entries are evicted before they expire.
   */
  #sample: { readonly offset: number; readonly atMs: number } | undefined

  get size(): number {
    return this.#entries.size + this.packed.size
  }

  get unpackedCount(): number {
    return this.#entries.size
  }

  /**
   * All entries, the unpacked ones first. With `from`, it may skip those that have no batch at or above that offset.
   */
  *entries(from = -Infinity): Iterable<ProducerEntry> {
    yield* this.#entries.values()
    yield* this.packed.entries(from)
  }

  /** True if a snapshot would have nothing to store. */
  get isEmpty(): boolean {
    return this.size === 0 && this.#expired.size === 0 && this.evicted.isEmpty && this.transactionIndex.isUnused
  }

  /**
   * The unpacked entries for a snapshot. Includes expired producers, whose next batch would otherwise look like a gap
   * after a restart, unless they may have written again since.
   */
  *snapshotEntries(): Iterable<ProducerEntry> {
    yield* this.#entries.values()
    for (const [producerId, entry] of this.#expired) {
      if (this.get(producerId) === undefined && !this.evicted.mayInclude(producerId)) yield entry
    }
  }

  /** The result is a copy if the entry is packed. */
  get(producerId: number): ProducerEntry | undefined {
    return this.#entries.get(producerId) ?? this.packed.get(producerId)
  }

  knowsSequence(producerId: number, producerEpoch: number): boolean {
    const entry = this.get(producerId)
    return entry !== undefined && hasSequence(entry, producerEpoch)
  }

  /** Whether the batch or marker at this offset is among the last of its producer, or may be. */
  remembers(producerId: number, baseOffset: Offset): boolean {
    const entry = this.get(producerId)
    // Another replica may rebuild an evicted producer's entry from this log.
    if (entry === undefined) return this.evicted.mayInclude(producerId)
    if (entry.marker?.offset === baseOffset) return true
    return entry.batches.some((batch) => batch.baseOffset === baseOffset)
  }

  /**
   * The offset from which a rebuild of the producer's entry may need its batches, or undefined if its batch at `base`
   * has expired. It is 0 unless the entry is known, complete and committed: a truncation would make earlier batches the
   * last again.
   */
  sequencesNeededFrom(producerId: number, base: Offset, committedTo: Offset): Offset | undefined {
    if (this.evicted.mayInclude(producerId)) return asOffset(0)
    const { batches = [], marker } = this.get(producerId) ?? {}
    if (batches.length > 0) return batches.at(-1)!.lastOffset < committedTo ? batches[0]!.baseOffset : asOffset(0)
    // This marker has begun an epoch, whose sequences start at 0.
    if (marker?.isSequenceUnknown === false) return marker.offset < committedTo ? marker.offset : asOffset(0)
    // Absence alone proves no expiry, because a producer with a marker may be forgotten sooner.
    return base < this.#expiredBelow ? undefined : asOffset(0)
  }

  /**
   * Validates the sequence of the batch at `at`, which must have a producer id, before it is appended. `startsAtZero`
   * means that each transaction has its own producer epoch (transaction version 2), so its first batch here must have
   * sequence 0.
   */
  check(bytes: Uint8Array, at: number, startsAtZero = false): SequenceCheck {
    const producerId = producerIdAt(bytes, at)
    assert(producerId >= 0, 'a sequence check needs a producer id')
    const entry = this.get(producerId)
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
      // Ignore batches from before the last marker. kafkajs reuses sequences after a failed send, so its next
      // transaction's records would be mistaken for duplicates and dropped.
      if (isBeforeMarker(entry, original)) continue
      if (original.firstSequence === first && original.lastSequence === last) {
        return { kind: 'duplicate', original }
      }
    }
    const previous = entry.batches.at(-1)
    const expected = previous === undefined ? 0 : incrementSequence(previous.lastSequence, 1)
    if (first === expected) return NEXT
    const oldest = entry.batches[0]
    if (oldest !== undefined && isEarlier(entry, first, last)) {
      return { kind: 'old-duplicate', oldest }
    }
    return {
      kind: 'out-of-order',
      expected,
      detail: `producer ${producerId} sent sequence ${first}, expected ${expected}`,
    }
  }

  /** Updates the state with the batch at `at`, which the log has appended and assigned offsets to. */
  observe(bytes: Uint8Array, at: number, nowMs: number): void {
    const producerId = producerIdAt(bytes, at)
    const isTransactional = isTransactionalAt(bytes, at)
    if (!isTransactional && recordCountAt(bytes, at) > 0) {
      this.transactionIndex.addRecords(nextOffsetAt(bytes, at))
    } else if (isExpiryFillerAt(bytes, at)) {
      this.expireBelow(nextOffsetAt(bytes, at))
    }
    // Skip batches without a producer id, and ids above 2^53. Those occur only in restored or linked batches, because
    // Produce rejects them.
    if (producerId < 0 || producerId > Number.MAX_SAFE_INTEGER) return
    const producerEpoch = producerEpochAt(bytes, at)
    const isControl = isControlAt(bytes, at)
    const isSequenceUnknown = isControl && this.#lacksSequence(producerId, producerEpoch)
    let entry = this.#entries.get(producerId) ?? this.#unpack(producerId)
    if (entry === undefined) {
      entry = { producerId, producerEpoch, batches: [], lastSeenMs: nowMs, earlierRecords: 0 }
      this.#entries.set(producerId, entry)
    } else if (entry.producerEpoch !== producerEpoch) {
      entry.producerEpoch = producerEpoch
      entry.batches = []
      entry.earlierRecords = 0
    }
    entry.lastSeenMs = nowMs
    const baseOffset = baseOffsetAt(bytes, at)
    if (isControl) {
      const marker = markerAt(bytes, at)
      if (marker === undefined) return
      const { coordinatorEpoch } = marker
      entry.marker = { offset: baseOffset, coordinatorEpoch, isSequenceUnknown }
      entry.earlierRecords = 0
      this.transactionIndex.addMarker(marker, baseOffset)
      return
    }
    const lastOffset = asOffset(baseOffset + lastOffsetDeltaAt(bytes, at))
    this.#observedTo = lastOffset + 1
    if (isTransactional) {
      const firstOffset = baseOffset
      this.transactionIndex.addBatch({ producerId, producerEpoch, firstOffset, lastOffset, startedMs: nowMs })
    }
    const firstSequence = baseSequenceAt(bytes, at)
    // Batches written by a coordinator have no sequence, so there is nothing to cache.
    if (firstSequence < 0) return
    if (entry.batches.length === BATCHES_PER_PRODUCER) forgetOldest(entry)
    const batch = {
      firstSequence,
      lastSequence: lastSequenceAt(bytes, at),
      baseOffset,
      lastOffset,
      leaderEpoch: leaderEpochAt(bytes, at),
      crc: originalCrcAt(bytes, at),
    }
    const logAppendTimeMs = isLogAppendTimeAt(bytes, at) ? maxTimestampAt(bytes, at) : undefined
    entry.batches.push(logAppendTimeMs === undefined ? batch : { ...batch, logAppendTimeMs })
  }

  #lacksSequence(producerId: number, producerEpoch: number): boolean {
    if (!this.knowsSequence(producerId, producerEpoch)) return true
    // An expiry filler inside the transaction has removed its batches from the entry.
    const open = this.transactionIndex.openOf(producerId)
    return open?.producerEpoch === producerEpoch && this.get(producerId)?.batches.length === 0
  }

  #unpack(producerId: number): ProducerEntry | undefined {
    const entry = this.packed.take(producerId)
    if (entry !== undefined) this.#entries.set(producerId, entry)
    return entry
  }

  /** Packs up to `count` entries, beginning with the one that has been unpacked longest. */
  pack(count: number): void {
    let left = count
    for (const [producerId, entry] of this.#entries) {
      if (left-- <= 0) return
      this.packed.add(entry)
      this.#entries.delete(producerId)
    }
  }

  restore(entry: ProducerEntry): void {
    // Skip ids above 2^53, which snapshots from earlier versions may contain in rounded form.
    if (!Number.isSafeInteger(entry.producerId)) return
    this.#entries.set(entry.producerId, entry)
  }

  /**
   * Forgets producers last seen at or before `nowMs - expirationMs` (`producer.id.expiration.ms`), unless they have a
   * transaction open.
   */
  expire(nowMs: number, expirationMs: number): void {
    const seenUpToMs = nowMs - expirationMs
    if (this.#sample === undefined || this.#sample.atMs <= seenUpToMs) {
      this.#expiredBelow = Math.max(this.#expiredBelow, this.#sample?.offset ?? 0)
      this.#sample = this.#observedTo > this.#expiredBelow ? { offset: this.#observedTo, atMs: nowMs } : undefined
    }
    const unlessIdle = (entry: ProducerEntry): ProducerEntry | undefined => {
      if (entry.lastSeenMs > seenUpToMs || this.#hasOpenTransaction(entry)) return entry
      this.#expiredBelow = Math.max(this.#expiredBelow, newestOffsetOf(entry) + 1)
      this.#keepNextSequence(entry)
      return undefined
    }
    this.packed.rewrite(unlessIdle, ({ oldestMs }) => oldestMs <= seenUpToMs)
    for (const [producerId, entry] of this.#entries) {
      if (unlessIdle(entry) === undefined) this.#entries.delete(producerId)
    }
  }

  /**
   * Applies an expiry filler that ends at `offset`. It may stand for later batches of any producer that has not written
   * since, so their next sequences are unknown.
   */
  expireBelow(offset: Offset): void {
    this.#expiredBelow = Math.max(this.#expiredBelow, offset)
    this.#rewriteAll((entry) => {
      if (newestOffsetOf(entry) >= offset) return entry
      if (!this.#hasOpenTransaction(entry)) return undefined
      entry.batches = []
      entry.earlierRecords = 0
      return entry
    })
  }

  /** `trim` changes an entry in place, or returns undefined to remove it. */
  #rewriteAll(trim: (entry: ProducerEntry) => ProducerEntry | undefined): void {
    this.packed.rewrite(trim, () => true)
    for (const entries of [this.#entries, this.#expired]) {
      for (const [producerId, entry] of entries) if (trim(entry) === undefined) entries.delete(producerId)
    }
  }

  /**
   * Frees about `bytes` from the longest idle packed entries of a kind that were last seen at or before `seenUpToMs`,
   * and returns their number. Transactional producers expire. The others may still retry, so they are evicted (law
   * R12).
   */
  forgetIdlest(
    bytes: number,
    kind: ProducerKind,
    { seenUpToMs, nowMs }: { seenUpToMs: number; nowMs: number },
  ): number {
    const removed = this.packed.removeIdlest(bytes, kind, seenUpToMs, (entry) => !this.#hasOpenTransaction(entry))
    if (kind === 'transactional') {
      for (const entry of removed) this.#keepNextSequence(entry)
    } else if (removed.length > 0) {
      for (const { producerId } of removed) this.#expired.delete(producerId)
      const { bytesEach, min, max } = EVICTED_RANGES
      this.evicted.add(removed, nowMs, Math.min(max, min + Math.floor(this.packed.bytes / bytesEach)))
    }
    return removed.length
  }

  #hasOpenTransaction({ producerId }: ProducerEntry): boolean {
    return this.transactionIndex.openOf(producerId) !== undefined
  }

  #keepNextSequence(entry: ProducerEntry): void {
    this.#expired.delete(entry.producerId)
    const last = entry.batches.at(-1)
    if (last !== undefined) this.#expired.set(entry.producerId, { ...entry, batches: [last], earlierRecords: 0 })
    if (this.#expired.size > EXPIRED_MAX) this.#expired.delete(this.#expired.keys().next().value!)
  }

  /**
   * The expected first sequence of a producer without state: where it left off if it expired in this epoch,
   * otherwise 0.
   */
  expectedFirstSequence(producerId: number, producerEpoch: number): number {
    const expired = this.#expired.get(producerId)
    const last = expired?.producerEpoch === producerEpoch ? expired.batches[0] : undefined
    return last === undefined ? 0 : incrementSequence(last.lastSequence, 1)
  }

  /**
   * Forgets the batches and markers below this offset, all of which must have been observed. Repeating it costs
   * nothing.
   */
  forgetBelow(offset: number): void {
    if (offset <= this.#forgottenBelow) return
    this.#forgottenBelow = offset
    this.#rewriteAll((entry) => {
      const batches = entry.batches.filter(({ baseOffset }) => baseOffset >= offset)
      if (batches.length < entry.batches.length) entry.earlierRecords = 0
      entry.batches = batches
      if (entry.marker !== undefined && entry.marker.offset < offset) delete entry.marker
      return batches.length > 0 || entry.marker !== undefined || this.#hasOpenTransaction(entry) ? entry : undefined
    })
  }

  clear(): void {
    this.#forgottenBelow = this.#expiredBelow = this.#observedTo = 0
    this.#sample = undefined
    this.#entries.clear()
    this.packed.restore([])
    this.evicted.restore([])
    this.transactionIndex.restore(emptyTransactionIndex(asOffset(0)))
  }
}

/** Whether all of these sequences are known to be in the log, before the cached batches. */
function isEarlier({ batches: [oldest], earlierRecords }: ProducerEntry, first: number, last: number): boolean {
  if (oldest === undefined) return false
  const back = sequenceDistance(first, oldest.firstSequence)
  return back <= earlierRecords && sequenceDistance(first, last) < back
}

function newestOffsetOf({ batches, marker }: ProducerEntry): number {
  return Math.max(batches.at(-1)?.lastOffset ?? -1, marker?.offset ?? -1)
}

function forgetOldest(entry: ProducerEntry): void {
  const oldest = entry.batches.shift()
  const next = entry.batches[0]
  if (oldest === undefined || next === undefined) return
  const isContiguous =
    incrementSequence(oldest.lastSequence, 1) === next.firstSequence && !isBeforeMarker(entry, oldest)
  const count = entry.earlierRecords + sequenceDistance(oldest.firstSequence, next.firstSequence)
  entry.earlierRecords = isContiguous ? Math.min(count, EARLIER_MAX) : 0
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

/** Undefined if compaction has changed the batch. */
function originalCrcAt(bytes: Uint8Array, at: number): number | undefined {
  const isWhole = recordCountAt(bytes, at) === lastOffsetDeltaAt(bytes, at) + 1
  return isWhole && deleteHorizonAt(bytes, at) === undefined ? crcAt(bytes, at) | 0 : undefined
}
