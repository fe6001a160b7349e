// Batches of idempotent producers that are not in the log, but will come again: refused for now, or lost with a leadership before they
// were committed. What follows them has to wait:
//
// - It is refused with the error that the missing one was refused with, which producers try again. Told of a sequence out of order,
//   librdkafka takes a new epoch, and in that sends again what may be in the log already. (Kafka tells them so.)
// - A producer without state may otherwise go on anywhere. Here it must not: the earlier ones could never come in any more. (Kafka
//   takes it.)
//
// Those that came here are known. Of those that went to another node, which led before or was believed to, nothing is, and real clients do
// not always send them first: librdkafka and Java's producer hold back what was refused for some 100 ms, and send what follows to the
// leader meanwhile. So where somebody else has led, each gap is taken for theirs at first. (An answer that lets what follows in would be
// worse than a new epoch: librdkafka then takes the earlier ones for written.)

import type { ErrorCode } from '../../protocol/error-codes.ts'
import {
  baseSequenceAt,
  lastSequenceAt,
  producerEpochAt,
  producerIdAt,
  sequencePlus,
} from '../../records/batch-header.ts'

const PRODUCERS_MAX = 10_000
/** For so long the next one is taken to come again at any moment. */
const AWAITED_MS = 30_000
/**
 * What another node refused comes here once its producer has paused, which takes a second at most. Where it does not, the producer has
 * given it up, and can go on only once it hears so.
 */
const ELSEWHERE_MS = 3_000
/** By then the producer has given up (`delivery.timeout.ms`), and begun a new epoch. */
const KEPT_MS = 10 * 60_000

interface Missing {
  readonly producerEpoch: number
  /** The sequence that comes next in the log. */
  readonly next: number
  /** Of the last that is missing, or follows what is, as far as it came here. */
  readonly last: number
  /** When the next one was last refused, and when first. */
  readonly sinceMs: number
  readonly firstMs: number
  /** What it was refused with, where that passes. */
  readonly error: ErrorCode | undefined
}

export class MissingBatches {
  /** Oldest first. */
  readonly #byProducer = new Map<number, Missing>()

  get size(): number {
    return this.#byProducer.size
  }

  add(
    producerId: number,
    refused: Pick<Missing, 'producerEpoch' | 'error' | 'sinceMs'> & { readonly sequence: number },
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
      const first = sequence === known.next ? known.firstMs : firstMs
      this.#put(producerId, { ...missing, next: sequence, last: known.last, firstMs: first })
    }
  }

  #put(producerId: number, missing: Missing): void {
    this.#byProducer.delete(producerId)
    if (this.#hasRoom(missing.sinceMs)) this.#byProducer.set(producerId, missing)
  }

  /** Who comes again and again keeps its place: if each took that of another, none would ever be known for long enough to be taken. */
  #hasRoom(nowMs: number): boolean {
    if (this.#byProducer.size < PRODUCERS_MAX) return true
    for (const [oldest, { sinceMs }] of this.#byProducer) {
      return nowMs - sinceMs > AWAITED_MS && this.#byProducer.delete(oldest)
    }
    return false
  }

  /** The log has taken the batch at `at`, whoever sent it there. */
  found(bytes: Uint8Array, at: number, nowMs: number): void {
    const producerId = producerIdAt(bytes, at)
    const missing = this.#byProducer.get(producerId)
    if (missing === undefined) return
    const last = lastSequenceAt(bytes, at)
    const isLater = producerEpochAt(bytes, at) !== missing.producerEpoch
    if (isLater || !isAfter(missing.last, last)) this.#byProducer.delete(producerId)
    else {
      const next = sequencePlus(last, 1)
      this.#byProducer.set(producerId, { ...missing, next, sinceMs: nowMs, firstMs: nowMs })
    }
  }

  /** The log goes on at `expected` after what it has of the producer: what was taken while nobody looked is not missing. */
  forgetBefore(producerId: number, expected: number): void {
    const missing = this.#byProducer.get(producerId)
    if (missing !== undefined && isAfter(expected, missing.next)) this.#byProducer.delete(producerId)
  }

  forgetUpToEpoch(producerId: number, producerEpoch: number): void {
    const missing = this.#byProducer.get(producerId)
    if (missing !== undefined && missing.producerEpoch <= producerEpoch) {
      this.#byProducer.delete(producerId)
    }
  }

  /** What must come before the batch at `at`. With an error, it is awaited at any moment. */
  before(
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
   * The log lacks what comes before the batch at `at`, from `expected` on, and that did not come here. True while it may still come, from
   * another node that refused it: for so long after this one was first refused for it. A producer of which the log holds nothing must
   * not get past the gap, so it is given longer.
   */
  mayFollow(
    bytes: Uint8Array,
    at: number,
    { expected, hasState }: { readonly expected: number; readonly hasState: boolean },
    nowMs: number,
  ): boolean {
    const sequence = baseSequenceAt(bytes, at)
    if (!isAfter(sequence, expected)) return false
    const missing = this.#byProducer.get(producerIdAt(bytes, at))
    const isKnown =
      missing?.next === sequence &&
      missing.producerEpoch === producerEpochAt(bytes, at) &&
      nowMs - missing.sinceMs <= KEPT_MS
    return !isKnown || nowMs - missing.firstMs <= (hasState ? ELSEWHERE_MS : AWAITED_MS)
  }
}

/** Sequences begin anew after the largest one. */
function isAfter(a: number, b: number): boolean {
  return a !== b && ((a - b) & 0x7fff_ffff) < 0x4000_0000
}
