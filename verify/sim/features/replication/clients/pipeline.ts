// The batches of one partition in a simulated producer that is less careful than Chronik's own client: which may go next, and with which
// sequence. librdkafka and Java's client differ in what follows a failure:
//
// - librdkafka sends nothing until all that is in flight is answered, nor while a former leader still owes answers; then everything goes
//   again at once. Wherever a sequence is out of order it begins a new epoch. What waits to go again counts as written once a later batch
//   is: had the log not taken it, the later one would have been refused.
// - Java's client sends what failed again one by one, and new batches to a new leader at once. It begins a new epoch only where the
//   batch that is out of order is the very next one.
//
// In a new epoch both number all that is not acknowledged from 0, though some of it may be in the log.

import type { TopicPartition } from '../../../../../src/client/partition-offsets.ts'
import type { ProduceBatch, ProducerIdentity } from '../../../../../src/client/producer/produce-batch.ts'
import { sequencePlus } from '../../../../../src/records/batch-header.ts'
import type { BatchOptions } from '../../../../../src/records/build.ts'

export type Manner = 'librdkafka' | 'java'

const IN_FLIGHT_MAX = 5

export class Pipeline {
  readonly topic: string
  readonly partition: number
  readonly #manner: Manner
  readonly #options: Pick<BatchOptions, 'codec' | 'level'>
  /** Ascending in ordinal. */
  #waiting: ProduceBatch[] = []
  /** With the node that each was sent to. */
  readonly #inFlight = new Map<ProduceBatch, number>()
  #identity: ProducerIdentity | undefined
  #nextSequence = 0
  /** What comes after the last sequence that was acknowledged. */
  #acknowledged = 0
  #retryAtMs = 0
  #drains = false
  /** A new epoch begins once nothing is in flight. */
  #beginsAnew = false
  /** Its producer gave a batch of this epoch up, or sent one past another that a former leader had not answered. */
  #ownGap = false

  constructor({ topic, partition }: TopicPartition, manner: Manner, options: Pick<BatchOptions, 'codec' | 'level'>) {
    this.topic = topic
    this.partition = partition
    this.#manner = manner
    this.#options = options
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0 && this.#inFlight.size === 0
  }

  add(batch: ProduceBatch): void {
    this.#waiting.push(batch)
  }

  /** Takes the next batch for the leader, stamped; undefined: none may go now. */
  depart(nowMs: number, leader: number, first: ProducerIdentity): ProduceBatch | undefined {
    const elsewhere = [...this.#inFlight.values()].some((node) => node !== leader)
    const mustDrain = this.#drains || this.#beginsAnew
    if (this.#inFlight.size >= (mustDrain ? 1 : IN_FLIGHT_MAX) || nowMs < this.#retryAtMs) return
    if (this.#manner === 'librdkafka' && elsewhere) return
    if (this.#beginsAnew) this.#beginEpoch()
    this.#drains = false
    const batch = this.#waiting[0]
    if (batch === undefined) return
    const isAgain = batch.identity !== undefined && batch.identity === this.#identity
    if (isAgain && this.#manner === 'java' && this.#hasEarlier(batch)) return
    this.#waiting.shift()
    this.#identity ??= first
    batch.seal(this.#options)
    if (!isAgain) {
      if (elsewhere) this.#ownGap = true
      batch.stamp(this.#identity, this.#nextSequence)
      this.#nextSequence = sequencePlus(this.#nextSequence, batch.count)
    }
    batch.attempts++
    this.#inFlight.set(batch, leader)
    return batch
  }

  written(batch: ProduceBatch, baseOffset: number): void {
    this.#inFlight.delete(batch)
    this.#acknowledged = Math.max(this.#acknowledged, batch.baseSequence + batch.count)
    if (this.#manner === 'librdkafka') this.#settleBefore(batch)
    if (this.isEmpty && !this.#beginsAnew) this.#ownGap = false
    batch.succeed(baseOffset, -1)
  }

  #settleBefore({ ordinal }: ProduceBatch): void {
    const isBefore = (other: ProduceBatch): boolean => other.ordinal < ordinal
    for (const earlier of this.#waiting.filter(isBefore)) earlier.succeed(-1, -1)
    this.#waiting = this.#waiting.filter((other) => !isBefore(other))
  }

  /** It goes again, in its old place. */
  retry(batch: ProduceBatch, atMs: number): void {
    this.#inFlight.delete(batch)
    const at = this.#waiting.findIndex((other) => other.ordinal > batch.ordinal)
    this.#waiting.splice(at < 0 ? this.#waiting.length : at, 0, batch)
    this.#retryAtMs = atMs
    this.#drains = this.#manner === 'librdkafka'
  }

  /** Its sequence is out of order; false where that is the producer's own doing. */
  misplaced(batch: ProduceBatch, atMs: number): boolean {
    const isNext = batch.baseSequence === this.#acknowledged
    if (this.#manner === 'librdkafka' || isNext) this.#beginsAnew = true
    this.retry(batch, atMs)
    return !this.#ownGap
  }

  /** It is not sent again, and what follows would be out of order. */
  giveUp(batch: ProduceBatch, why: string): void {
    if (batch.attempts > 0) {
      this.#ownGap = true
      this.#beginsAnew = true
    }
    this.#inFlight.delete(batch)
    this.#waiting = this.#waiting.filter((other) => other !== batch)
    batch.fail(why)
  }

  giveUpExpired(nowMs: number): void {
    for (const batch of this.#waiting.filter(({ deadlineMs }) => deadlineMs <= nowMs)) {
      this.giveUp(batch, 'not acknowledged in time')
    }
  }

  #hasEarlier(batch: ProduceBatch): boolean {
    return [...this.#inFlight.keys()].some(({ ordinal }) => ordinal < batch.ordinal)
  }

  /**
   * Where the gap is its own doing, the real clients too send again what may be in the log, and may write it twice whatever they are
   * answered. Here that is given up, so that what stands there twice is the product's doing.
   */
  #beginEpoch(): void {
    if (this.#ownGap) {
      for (const batch of this.#waiting.filter(({ uncertain }) => uncertain)) {
        this.giveUp(batch, 'it may be written, and the epoch is over')
      }
    }
    const { producerId, producerEpoch } = this.#identity!
    this.#identity = { producerId, producerEpoch: producerEpoch + 1 }
    this.#nextSequence = 0
    this.#acknowledged = 0
    this.#beginsAnew = false
    this.#ownGap = false
  }
}
