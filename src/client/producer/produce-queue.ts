// The batches of one partition in a producer: what is filling, what waits, what is in flight, and which may go next,
// so that order holds across failures. In short: up to five batches in flight; after a failure nothing new goes until
// all of them are settled, then the failed ones again one by one, each with the sequence it had.

import { lastOffsetDeltaAt, sequencePlus } from '../../records/batch-header.ts'
import type { ProduceBatch, ProducerIdentity } from './produce-batch.ts'

/** The broker remembers five batches of a producer per partition; more in flight could not be told from duplicates. */
const IN_FLIGHT_MAX = 5

export class ProduceQueue {
  readonly topic: string
  readonly partition: number
  readonly #inFlightMax: number
  /** The one that takes records. */
  open: ProduceBatch | undefined
  /** Nothing is sent before, after a failure; on the monotonic clock. */
  retryAtMs = 0
  /** Less than what the topic refused as too large. */
  batchBytesMax = Infinity
  /** Ascending in ordinal. */
  #ready: ProduceBatch[] = []
  #inFlight: ProduceBatch[] = []
  #identity: ProducerIdentity | undefined
  #nextSequence = 0

  /** Without sequences, a batch that overtook a failed one could not be told: then one goes at a time. */
  constructor(topic: string, partition: number, options: { readonly idempotent: boolean }) {
    this.topic = topic
    this.partition = partition
    this.#inFlightMax = options.idempotent ? IN_FLIGHT_MAX : 1
  }

  get isEmpty(): boolean {
    return this.open === undefined && this.#ready.length === 0 && this.#inFlight.length === 0
  }

  /** The open batch takes no more records. */
  closeOpen(): void {
    if (this.open === undefined) return
    this.#ready.push(this.open)
    this.open = undefined
  }

  /**
   * What becomes of the open batch, once it has lingered: where it could not be sent now it goes on taking records, so that
   * batches grow with the time that answers take, instead of queueing up.
   */
  dueOpen(nowMs: number, lingerMs: number): 'goes' | 'waits' | undefined {
    if (this.open === undefined || this.open.createdMs + lingerMs > nowMs) return undefined
    return this.#ready.length === 0 && this.#hasPlace(this.open, nowMs) ? 'goes' : 'waits'
  }

  /** The batch that may be sent now, if any. */
  next(nowMs: number): ProduceBatch | undefined {
    const head = this.#ready[0]
    return head !== undefined && this.#hasPlace(head, nowMs) ? head : undefined
  }

  #hasPlace(head: ProduceBatch, nowMs: number): boolean {
    if (nowMs < this.retryAtMs) return false
    if (this.#inFlight.length >= this.#inFlightMax) return false
    // The broker takes any sequence from a producer that it does not know yet, so the first batch must be in before others go.
    if (this.#inFlight.some((batch) => batch.baseSequence === 0)) return false
    const recovering = head.attempts > 0 || this.#inFlight.some((batch) => batch.attempts > 1)
    return !recovering || this.#inFlight.length === 0
  }

  /** Whether the batch's sequence stands: given under this identity, or possibly written under an older one. */
  isStamped(batch: ProduceBatch, identity: ProducerIdentity): boolean {
    return batch.identity !== undefined && (batch.identity === identity || batch.uncertain)
  }

  /** Gives the batch the next sequence. False while batches of another identity are in flight: they must settle first. */
  stamp(batch: ProduceBatch, identity: ProducerIdentity): boolean {
    if (this.#inFlight.some((other) => other.identity !== identity)) return false
    if (this.#identity !== identity) {
      this.#identity = identity
      this.#nextSequence = 0
    }
    batch.stamp(identity, this.#nextSequence)
    const count = lastOffsetDeltaAt(batch.sealedBytes, 0) + 1
    this.#nextSequence = sequencePlus(this.#nextSequence, count)
    return true
  }

  /** Moves the head, which `next` returned, into flight. */
  depart(batch: ProduceBatch): void {
    this.#ready.shift()
    batch.attempts++
    this.#inFlight.push(batch)
  }

  /** The batch is settled for good. */
  remove(batch: ProduceBatch): void {
    this.#inFlight = this.#inFlight.filter((other) => other !== batch)
    this.#ready = this.#ready.filter((other) => other !== batch)
    if (this.open === batch) this.open = undefined
  }

  /** The batch goes again, in its old place, not before `retryAtMs`. */
  requeue(batch: ProduceBatch, retryAtMs: number): void {
    this.remove(batch)
    const at = this.#ready.findIndex((other) => other.ordinal > batch.ordinal)
    this.#ready.splice(at < 0 ? this.#ready.length : at, 0, batch)
    this.retryAtMs = Math.max(this.retryAtMs, retryAtMs)
  }

  /** The batch is too large for the topic: its records go again, in its place, in smaller ones. */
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

  /** Waiting batches past their deadline, those in flight left out, since their answer decides. */
  expired(nowMs: number): ProduceBatch[] {
    return this.#waiting().filter((batch) => batch.deadlineMs <= nowMs)
  }

  isInFlight(batch: ProduceBatch): boolean {
    return this.#inFlight.includes(batch)
  }

  /** All that are not settled. */
  all(): ProduceBatch[] {
    return [...this.#inFlight, ...this.#waiting()]
  }

  #waiting(): ProduceBatch[] {
    return this.open === undefined ? this.#ready : [...this.#ready, this.open]
  }

  /** When passing time alone may change what can be done; Infinity where only an answer can. */
  wakeAtMs(nowMs: number, lingerMs: number): number {
    const waiting = this.#waiting()
    if (waiting.length === 0) return Infinity
    const lingered = this.open === undefined ? Infinity : this.open.createdMs + lingerMs
    const wakeMs = waiting.reduce((first, { deadlineMs }) => Math.min(first, deadlineMs), Infinity)
    const changes = [lingered, this.retryAtMs].filter((atMs) => atMs > nowMs)
    return Math.min(wakeMs, ...changes)
  }
}
