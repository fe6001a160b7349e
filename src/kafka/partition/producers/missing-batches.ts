// Tracks batches of idempotent producers that are not in the log but will be retried, because they got a retriable
// error or were lost uncommitted in a leader change. Later batches must wait for them:
//
// - They are rejected with the same retriable error as the missing batch. Kafka reports an out-of-order sequence
//   instead, on which librdkafka bumps its epoch and resends batches that may already be in the log.
// - A producer without state may normally start at any sequence, but not here, or its earlier batches could never be
//   appended. (Kafka accepts the batch.)
//
// This node knows the batches that it rejected, but not those sent to a former or presumed leader. Clients do not
// always resend those first: librdkafka and the Java producer back off for about 100 ms, and send later batches to the
// new leader meanwhile. So if another node has been leader, any gap is first assumed to be such a batch. (Accepting the
// later batch would be worse than an epoch bump, because librdkafka would then consider the earlier ones written.) That
// wait shrinks as the leadership ages (`gapWaitMs`).

import type { LeaderEpoch } from '#foundation/base/brand.ts'
import type { ErrorCode } from '#foundation/protocol/error-codes.ts'
import {
  baseSequenceAt,
  lastSequenceAt,
  producerEpochAt,
  producerIdAt,
  incrementSequence,
} from '#foundation/records/batch-header.ts'
import type { PeerCondition } from '#log/replicated-log/replicated-log.ts'

/** A partition may always track this many producers. Each further one takes a slot from a pool that the node shares. */
const OWN_SLOTS = 16
const PRODUCERS_MAX = 10_000
/** For this long after a batch is rejected, its retry is expected, and later batches get the same retriable error. */
export const AWAITED_MS = 30_000
/**
 * How long to wait for a batch that another node rejected. Its retry arrives after the producer's backoff, at most a
 * second. If it does not, the producer has abandoned it and can continue only after an out-of-order error.
 */
const REJECTED_ELSEWHERE_WAIT_MS = 3_000
/** After this long, the producer has given up (`delivery.timeout.ms`) and started a new epoch. */
const KEPT_MS = 10 * 60_000
/**
 * After this long, no client still takes a former leader for the current one. It is librdkafka's `metadata.max.age.ms`.
 */
const CLIENT_METADATA_AGE_MS_MAX = 15 * 60_000

/**
 * How long a batch waits for earlier ones that may have gone to a former leader (law R12.8 in docs/laws.md). A producer
 * without state waits longer, because it would be allowed to skip the gap. A healthy node rejects a batch promptly, but
 * a silent one holds it until the producer's request timeout. `peers` is `silent` if requests to some other node may
 * hang, and `none` if there is no other node.
 */
export function gapWaitMs(of: {
  readonly hasState: boolean
  readonly ledForMs: number
  readonly peers: PeerCondition
}): number {
  const fullMs = of.hasState ? REJECTED_ELSEWHERE_WAIT_MS : AWAITED_MS
  if (of.ledForMs <= AWAITED_MS) return fullMs
  const mayBeMisrouted = of.ledForMs <= CLIENT_METADATA_AGE_MS_MAX
  if (of.peers === 'silent') return mayBeMisrouted ? fullMs : REJECTED_ELSEWHERE_WAIT_MS
  return of.peers === 'responsive' && mayBeMisrouted ? REJECTED_ELSEWHERE_WAIT_MS : 0
}

interface Missing {
  readonly producerEpoch: number
  /** The sequence that the log expects next. */
  readonly next: number
  /** The highest base sequence seen here among the missing batches and their successors. */
  readonly last: number
  /** When the `next` batch was last rejected. `firstMs` is when it was first rejected. */
  readonly sinceMs: number
  readonly firstMs: number
  /** The epoch that this node led at `firstMs`, if any. */
  readonly ledEpoch: LeaderEpoch | undefined
  /** The error that the batch was rejected with, if that error is retriable. */
  readonly error: ErrorCode | undefined
}

/** Shared by the partitions of a node. */
export interface MissingBatchSlots {
  free: number
}

export class MissingBatchTracker {
  /** Oldest first. */
  readonly #byProducer = new Map<number, Missing>()
  readonly #slots: MissingBatchSlots
  /** When a rejected batch last found no slot. */
  #overflowMs: number | undefined

  constructor(slots: MissingBatchSlots) {
    this.#slots = slots
  }

  get size(): number {
    return this.#byProducer.size
  }

  add(
    producerId: number,
    refused: Pick<Missing, 'producerEpoch' | 'error' | 'sinceMs' | 'ledEpoch'> & { readonly sequence: number },
  ): void {
    const { sequence, ...missing } = refused
    const { sinceMs: firstMs } = missing
    const known = this.#byProducer.get(producerId)
    const isNew = known === undefined || firstMs - known.sinceMs > KEPT_MS
    if (isNew || known.producerEpoch < missing.producerEpoch) {
      this.#put(producerId, { ...missing, next: sequence, last: sequence, firstMs })
    } else if (known.producerEpoch > missing.producerEpoch) {
      return
    } else if (isAfter(sequence, known.next)) {
      if (isAfter(sequence, known.last)) this.#byProducer.set(producerId, { ...known, last: sequence })
    } else {
      const first = sequence === known.next ? { firstMs: known.firstMs, ledEpoch: known.ledEpoch } : { firstMs }
      this.#put(producerId, { ...missing, next: sequence, last: known.last, ...first })
    }
  }

  /**
   * Starts the producer's wait again, unless it began while this node led this epoch. Until then, its retries went
   * elsewhere.
   */
  restartWait(producerId: number, ledEpoch: LeaderEpoch, nowMs: number): void {
    const missing = this.#byProducer.get(producerId)
    if (missing === undefined || missing.ledEpoch === ledEpoch || nowMs - missing.sinceMs > KEPT_MS) return
    this.#put(producerId, { ...missing, ledEpoch, sinceMs: nowMs, firstMs: nowMs })
  }

  #put(producerId: number, missing: Missing): void {
    this.#delete(producerId)
    if (!this.#makeSpace(missing.sinceMs)) return void (this.#overflowMs = missing.sinceMs)
    if (this.size >= OWN_SLOTS) this.#slots.free--
    this.#byProducer.set(producerId, missing)
  }

  #delete(producerId: number): boolean {
    const isDeleted = this.#byProducer.delete(producerId)
    if (isDeleted && this.size >= OWN_SLOTS) this.#slots.free++
    return isDeleted
  }

  /** Whether a batch may be missing that found no slot. */
  hasOverflowed(nowMs: number): boolean {
    return this.#overflowMs !== undefined && nowMs - this.#overflowMs <= AWAITED_MS
  }

  /** Frees the slots of the producers that have given up by `nowMs`. */
  expire(nowMs: number): void {
    for (const [producerId, { sinceMs }] of this.#byProducer) if (nowMs - sinceMs > KEPT_MS) this.#delete(producerId)
  }

  /**
   * Makes room by evicting the oldest entry, but only if it is idle. Otherwise active producers could keep evicting
   * each other's entries before their waits end, and none would ever be accepted.
   */
  #makeSpace(nowMs: number): boolean {
    if (this.size < OWN_SLOTS || (this.size < PRODUCERS_MAX && this.#slots.free > 0)) return true
    for (const [oldest, { sinceMs }] of this.#byProducer) {
      return nowMs - sinceMs > AWAITED_MS && this.#delete(oldest)
    }
    return false
  }

  /** Call when the log has appended the batch at `at`, from a producer or from the leader. */
  markAppended(bytes: Uint8Array, at: number, nowMs: number): void {
    const producerId = producerIdAt(bytes, at)
    const missing = this.#byProducer.get(producerId)
    if (missing === undefined) return
    const last = lastSequenceAt(bytes, at)
    const isLater = producerEpochAt(bytes, at) !== missing.producerEpoch
    if (isLater || !isAfter(missing.last, last)) this.#delete(producerId)
    else {
      const next = incrementSequence(last, 1)
      this.#byProducer.set(producerId, { ...missing, next, sinceMs: nowMs, firstMs: nowMs })
    }
  }

  /**
   * Drops the producer's entry if `expected`, the log's next sequence, is past the missing batch, which must then have
   * been appended.
   */
  forgetBefore(producerId: number, expected: number): void {
    const missing = this.#byProducer.get(producerId)
    if (missing !== undefined && isAfter(expected, missing.next)) this.#delete(producerId)
  }

  /** Call when a batch is rejected for good. If it was the missing one, later batches are now out of order. */
  stopAwaiting(batch: Uint8Array): void {
    const producerId = producerIdAt(batch, 0)
    const missing = this.#byProducer.get(producerId)
    if (missing?.producerEpoch === producerEpochAt(batch, 0) && missing.next === baseSequenceAt(batch, 0)) {
      this.#byProducer.set(producerId, { ...missing, error: undefined })
    }
  }

  forgetUpToEpoch(producerId: number, producerEpoch: number): void {
    const missing = this.#byProducer.get(producerId)
    if (missing !== undefined && missing.producerEpoch <= producerEpoch) {
      this.#delete(producerId)
    }
  }

  /**
   * The missing batch that must precede the one at `at`, if any. `error` is set while its retry is expected at any
   * moment.
   */
  missingBefore(
    bytes: Uint8Array,
    at: number,
    nowMs: number,
  ): { readonly sequence: number; readonly error: ErrorCode | undefined } | undefined {
    const missing = this.#byProducer.get(producerIdAt(bytes, at))
    if (missing === undefined || missing.producerEpoch !== producerEpochAt(bytes, at)) {
      return undefined
    }
    const ageMs = nowMs - missing.sinceMs
    if (ageMs > KEPT_MS || !isAfter(baseSequenceAt(bytes, at), missing.next)) return undefined
    return { sequence: missing.next, error: ageMs > AWAITED_MS ? undefined : missing.error }
  }

  /**
   * Whether to keep waiting for the sequences from `expected` up to the batch at `at`, which another node may have
   * rejected. The wait starts when this batch is first rejected.
   */
  mayGapStillFill(
    bytes: Uint8Array,
    at: number,
    { expected, hasState, waitMs }: { readonly expected: number; readonly hasState: boolean; readonly waitMs: number },
    nowMs: number,
  ): boolean {
    const sequence = baseSequenceAt(bytes, at)
    // Without state, an expected 0 is only a guess, so a sequence in the upper half may follow a gap too.
    const isGap = !hasState && expected === 0 ? sequence !== 0 : isAfter(sequence, expected)
    if (!isGap || waitMs === 0) return false
    const missing = this.#byProducer.get(producerIdAt(bytes, at))
    const isKnown =
      missing?.next === sequence &&
      missing.producerEpoch === producerEpochAt(bytes, at) &&
      nowMs - missing.sinceMs <= KEPT_MS
    return !isKnown || nowMs - missing.firstMs <= waitMs
  }
}

/** Compares sequences, allowing for wraparound. */
function isAfter(a: number, b: number): boolean {
  return a !== b && ((a - b) & 0x7fff_ffff) < 0x4000_0000
}
