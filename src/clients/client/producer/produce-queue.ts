// A producer's queue for one partition: the open batch, the ready ones and those in flight. It preserves order across
// failures. Up to five batches are in flight. After a failure, nothing new is sent until all of them have settled, and
// the failed ones are then retried one by one with their original sequence numbers.

import { lastOffsetDeltaAt, incrementSequence } from '#foundation/records/batch-header.ts'
import type { ProduceBatch, ProducerIdentity } from './produce-batch.ts'

/**
 * The maximum number of in-flight batches. Brokers detect duplicates only among a producer's last five batches per
 * partition.
 */
const IN_FLIGHT_MAX = 5

export class ProduceQueue {
  readonly topic: string
  readonly partition: number
  readonly #inFlightMax: number
  /** The batch that currently accepts records. */
  open: ProduceBatch | undefined
  /** The monotonic time before which nothing is sent, as backoff after a failure. */
  retryAtMs = 0
  /** The batch size limit, lowered after the broker rejects a batch as too large. */
  batchBytesMax = Infinity
  /** Whether the last batch was closed for its size, which makes another such batch likely. */
  wasLastFull = false
  /** The closed batches that wait to be sent, in ascending order of ordinal. */
  #ready: ProduceBatch[] = []
  #inFlight: ProduceBatch[] = []
  #identity: ProducerIdentity | undefined
  #nextSequence = 0

  /** Without idempotence, only one batch is in flight at a time, because a retry could otherwise reorder batches. */
  constructor(topic: string, partition: number, options: { readonly idempotent: boolean }) {
    this.topic = topic
    this.partition = partition
    this.#inFlightMax = options.idempotent ? IN_FLIGHT_MAX : 1
  }

  get isEmpty(): boolean {
    return this.open === undefined && this.#ready.length === 0 && this.#inFlight.length === 0
  }

  /** Closes the open batch and queues it for sending. */
  closeOpen(): void {
    if (this.open === undefined) return
    this.#ready.push(this.open)
    this.open = undefined
  }

  /**
   * Returns 'goes' if the open batch has lingered long enough and can be sent, 'waits' if it has but cannot be sent
   * yet, and otherwise undefined. A waiting batch stays open, so that batches grow when responses are slow.
   */
  dueOpen(nowMs: number, lingerMs: number): 'goes' | 'waits' | undefined {
    if (this.open === undefined || this.open.createdMs + lingerMs > nowMs) return undefined
    return this.#ready.length === 0 && this.#canSend(this.open, nowMs) ? 'goes' : 'waits'
  }

  /** The batch that may be sent now, if any. */
  next(nowMs: number): ProduceBatch | undefined {
    const head = this.#ready[0]
    return head !== undefined && this.#canSend(head, nowMs) ? head : undefined
  }

  #canSend(head: ProduceBatch, nowMs: number): boolean {
    if (nowMs < this.retryAtMs) return false
    if (this.#inFlight.length >= this.#inFlightMax) return false
    // The broker accepts any sequence from an unknown producer, so the first batch must be acknowledged before others
    // are sent.
    if (this.#inFlight.some((batch) => batch.baseSequence === 0)) return false
    const recovering = head.attempts > 0 || this.#inFlight.some((batch) => batch.attempts > 1)
    return !recovering || this.#inFlight.length === 0
  }

  /**
   * Whether the batch must keep its sequence number: it was assigned under the current producer id and epoch, or the
   * batch may already have been written under an older one.
   */
  isStamped(batch: ProduceBatch, identity: ProducerIdentity): boolean {
    return batch.identity !== undefined && (batch.identity === identity || batch.uncertain)
  }

  /**
   * Assigns the next sequence number to the batch. Returns false while batches with another producer id or epoch are
   * still in flight.
   */
  stamp(batch: ProduceBatch, identity: ProducerIdentity): boolean {
    if (this.#inFlight.some((other) => other.identity !== identity)) return false
    if (this.#identity !== identity) {
      this.#identity = identity
      this.#nextSequence = 0
    }
    batch.stamp(identity, this.#nextSequence)
    const count = lastOffsetDeltaAt(batch.sealedBytes, 0) + 1
    this.#nextSequence = incrementSequence(this.#nextSequence, count)
    return true
  }

  markInFlight(batch: ProduceBatch): void {
    this.#ready.shift()
    batch.attempts++
    this.#inFlight.push(batch)
  }

  /** Removes the batch from the queue, whatever its state. */
  remove(batch: ProduceBatch): void {
    this.#inFlight = this.#inFlight.filter((other) => other !== batch)
    this.#ready = this.#ready.filter((other) => other !== batch)
    if (this.open === batch) this.open = undefined
  }

  /** Queues the batch for a retry at its original position, not before `retryAtMs`. */
  requeue(batch: ProduceBatch, retryAtMs: number): void {
    this.remove(batch)
    const at = this.#ready.findIndex((other) => other.ordinal > batch.ordinal)
    this.#ready.splice(at < 0 ? this.#ready.length : at, 0, batch)
    this.retryAtMs = Math.max(this.retryAtMs, retryAtMs)
  }

  /** Replaces a batch that is too large for the topic with smaller ones at the same position. */
  split(batch: ProduceBatch): ProduceBatch[] {
    this.batchBytesMax = Math.min(this.batchBytesMax, batch.bytes / 2)
    const parts = batch.split()
    for (const part of parts) this.requeue(part, 0)
    return parts
  }

  /** Whether an earlier batch of the partition is not settled yet. */
  hasEarlier(batch: ProduceBatch): boolean {
    const earlier = (other: ProduceBatch): boolean => other.ordinal < batch.ordinal
    return this.#ready.some(earlier) || this.#inFlight.some(earlier)
  }

  /**
   * The unsent batches that are past their deadline. In-flight batches are excluded, because their response decides
   * their outcome.
   */
  expired(nowMs: number): ProduceBatch[] {
    return this.#waiting().filter((batch) => batch.deadlineMs <= nowMs)
  }

  isInFlight(batch: ProduceBatch): boolean {
    return this.#inFlight.includes(batch)
  }

  all(): ProduceBatch[] {
    return [...this.#inFlight, ...this.#waiting()]
  }

  #waiting(): ProduceBatch[] {
    return this.open === undefined ? this.#ready : [...this.#ready, this.open]
  }

  /**
   * The next time at which a deadline, linger time or backoff expires. Infinity if only a response can change anything.
   */
  wakeAtMs(nowMs: number, lingerMs: number): number {
    const waiting = this.#waiting()
    if (waiting.length === 0) return Infinity
    const lingered = this.open === undefined ? Infinity : this.open.createdMs + lingerMs
    const wakeMs = waiting.reduce((first, { deadlineMs }) => Math.min(first, deadlineMs), Infinity)
    const changes = [lingered, this.retryAtMs].filter((atMs) => atMs > nowMs)
    return Math.min(wakeMs, ...changes)
  }
}
