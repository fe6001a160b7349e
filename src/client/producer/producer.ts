// The producer: collects records into batches per partition, sends them to the leaders, retries what may be retried without
// changing the order or writing twice, and tells of every record whether it was written, was not, or may have been.
//
// One function, `#pump`, decides what to send. It runs whenever something may have changed: a batch is due, an answer
// came, metadata or a producer id arrived, a time has passed.

import { messageOfError } from '../../base/error-text.ts'
import type { Timer } from '../../env/env.ts'
import type { ErrorName } from '../../protocol/error-codes.ts'
import { sequencePlus } from '../../records/batch-header.ts'
import type { Cluster } from '../cluster.ts'
import { backoffMs } from '../../env/retry.ts'
import { ProduceBatch, ProduceError, type Produced } from './produce-batch.ts'
import { ProduceQueue } from './produce-queue.ts'
import { ProduceSender, type SendOutcome } from './produce-sender.ts'
import { ProducerBuffer } from './producer-buffer.ts'
import { IdentitySource } from './producer-identity.ts'
import { PRODUCER_DEFAULTS, type ProducerOptions, type TransactionBinding, retryBackoffOf } from './producer-options.ts'
import { ProducerPlacement, type Pending, type ProducerRecord } from './producer-placement.ts'

/** Bytes that a record takes beyond key, value and headers; an estimate for the buffer's bound. */
const RECORD_OVERHEAD_BYTES = 64

export class Producer {
  readonly #cluster: Cluster
  readonly #options: ProducerOptions
  readonly #buffer: ProducerBuffer
  readonly #placement: ProducerPlacement
  readonly #identity: IdentitySource
  readonly #sender: ProduceSender
  readonly #transaction: TransactionBinding | undefined
  readonly #queues = new Map<string, ProduceQueue>()
  #nextOrdinal = 0
  #wake: Timer | undefined
  #pumpSoon = false
  #flushing = 0
  #closed = false

  constructor(cluster: Cluster, options: Partial<ProducerOptions> = {}, transaction?: TransactionBinding) {
    const given = { ...PRODUCER_DEFAULTS, ...options }
    this.#options = { ...given, idempotent: given.idempotent && given.acks === 'all' }
    this.#cluster = cluster
    this.#buffer = new ProducerBuffer(this.#options.bufferBytes)
    this.#placement = new ProducerPlacement(cluster, this.#options, {
      placed: (topic, partition, item) => this.#append(this.#queue(topic, partition), item),
      changed: () => this.#pump(),
    })
    this.#identity = new IdentitySource(cluster, this.#options, {
      changed: () => this.#pump(),
      refused: (error) => this.#failAll(error),
    })
    this.#sender = new ProduceSender(cluster, this.#options, transaction)
    this.#transaction = transaction
  }

  /** Bytes of records not yet settled. */
  get bufferedBytes(): number {
    return this.#buffer.bytes
  }

  /**
   * Resolves when the record was acknowledged as `acks` says. Rejects with ProduceError, whose `outcome` says whether
   * it may be in the log. Beyond `bufferBytes` it rejects at once, as refused: wait with `whenRoom`.
   */
  send(record: ProducerRecord): Promise<Produced> {
    return new Promise((resolve, rejectPromise) => {
      const reject = (error: ProduceError): void => {
        this.#transaction?.failed(error)
        rejectPromise(error)
      }
      if (this.#closed) {
        reject(new ProduceError('refused', 'the producer is closed'))
        return
      }
      const bytes = recordBytes(record)
      if (!this.#buffer.take(bytes)) {
        reject(new ProduceError('refused', `the producer's buffer of ${this.#options.bufferBytes} bytes is full`))
        return
      }
      this.#placement.place({
        record,
        deadlineMs: this.#nowMs() + this.#options.deliveryTimeoutMs,
        resolve: (produced) => {
          this.#buffer.release(bytes)
          resolve(produced)
        },
        reject: (error) => {
          this.#buffer.release(bytes)
          reject(error)
        },
      })
    })
  }

  /** Resolves when less than half of the buffer is taken. */
  whenRoom(): Promise<void> {
    return this.#buffer.whenRoom()
  }

  /** Sends what waits without lingering; resolves when every record is settled, well or not. */
  async flush(): Promise<void> {
    this.#flushing++
    this.#pump()
    await this.#buffer.whenEmpty()
    this.#flushing--
  }

  /** Looks again for batches that can be sent. */
  resume(): void {
    this.#pump()
  }

  /** Flushes, then takes no more records. */
  async close(): Promise<void> {
    await this.flush()
    this.abort()
  }

  /** Takes no more records and gives up those that wait; those in flight end as unknown. */
  abort(): void {
    this.#closed = true
    this.#wake?.cancel()
    for (const queue of this.#queues.values()) {
      for (const batch of queue.all()) {
        batch.uncertain ||= queue.isInFlight(batch)
        batch.fail('the producer was closed')
      }
    }
    this.#placement.abort()
    this.#queues.clear()
  }

  #nowMs(): number {
    return this.#cluster.env.clock.monotonicMs()
  }

  #append(queue: ProduceQueue, item: Pending): void {
    const timestampMs = item.record.timestampMs ?? this.#cluster.env.clock.nowMs()
    const { key, value, headers = [] } = item.record
    const record = { key, value, headers, timestampMs }
    const batchBytes = Math.min(this.#options.batchBytes, queue.batchBytesMax)
    const open = queue.open
    if (open !== undefined && open.bytes + open.sizeOf(record) > batchBytes) {
      this.#closeOpen(queue)
    }
    queue.open ??= new ProduceBatch({
      topic: queue.topic,
      partition: queue.partition,
      ordinal: this.#nextOrdinal++,
      createdMs: this.#nowMs(),
      deadlineMs: item.deadlineMs,
    })
    queue.open.append(record, item)
    if (queue.open.bytes >= batchBytes) this.#closeOpen(queue)
    this.#pumpLater()
  }

  #closeOpen(queue: ProduceQueue): void {
    queue.closeOpen()
    this.#placement.leave(queue.topic, queue.partition)
  }

  #queue(topic: string, partition: number): ProduceQueue {
    const key = `${topic} ${partition}`
    let queue = this.#queues.get(key)
    if (queue === undefined) {
      queue = new ProduceQueue(topic, partition, this.#options)
      this.#queues.set(key, queue)
    }
    return queue
  }

  /** In a later turn, so that the records of this one share batches. */
  #pumpLater(): void {
    if (this.#pumpSoon) return
    this.#pumpSoon = true
    this.#cluster.env.timers.soon(() => this.#pump())
  }

  #pump(): void {
    this.#pumpSoon = false
    if (this.#closed) return
    const nowMs = this.#nowMs()
    const lingerMs = this.#flushing > 0 ? 0 : this.#options.lingerMs
    const departures: ProduceBatch[] = []
    let wakeMs = Infinity
    for (const queue of this.#queues.values()) {
      this.#giveUpExpired(queue, nowMs)
      for (;;) {
        const due = queue.dueOpen(nowMs, lingerMs)
        if (due === 'goes') this.#closeOpen(queue)
        else if (due === 'waits') this.#placement.leave(queue.topic, queue.partition)
        const batch = this.#sendable(queue, nowMs)
        if (batch === undefined) break
        departures.push(batch)
      }
      wakeMs = Math.min(wakeMs, queue.wakeAtMs(nowMs, lingerMs))
    }
    this.#sender.send(departures, (batch, outcome) => this.#settle(batch, outcome))
    this.#arm(wakeMs, nowMs)
  }

  #arm(wakeMs: number, nowMs: number): void {
    this.#wake?.cancel()
    this.#wake = undefined
    if (wakeMs === Infinity) return
    this.#wake = this.#cluster.env.timers.after(Math.max(1, wakeMs - nowMs), () => this.#pump())
  }

  #giveUpExpired(queue: ProduceQueue, nowMs: number): void {
    for (const batch of queue.expired(nowMs)) {
      queue.remove(batch)
      this.#identity.renounce(batch.identity)
      const why = batch.lastFault === undefined ? '' : `; last: ${batch.lastFault}`
      batch.fail(`not acknowledged in ${this.#options.deliveryTimeoutMs} ms${why}`, 'REQUEST_TIMED_OUT')
    }
  }

  /** Takes the next batch of the queue that may go now, sealed and stamped. */
  #sendable(queue: ProduceQueue, nowMs: number): ProduceBatch | undefined {
    const batch = queue.next(nowMs)
    if (batch === undefined) return undefined
    if (this.#cluster.leaderOf(queue.topic, queue.partition) === undefined) {
      this.#placement.refresh(queue.topic)
      return undefined
    }
    if (!this.#sender.hasRoom(batch)) return undefined
    this.#seal(batch)
    if (this.#options.idempotent) {
      const identity = this.#transaction === undefined ? this.#identity.current() : this.#transaction.identityFor(queue)
      if (identity === undefined) return undefined
      if (!queue.isStamped(batch, identity) && !queue.stamp(batch, identity)) return undefined
    }
    queue.depart(batch)
    this.#sender.reserve(batch)
    return batch
  }

  #seal(batch: ProduceBatch): void {
    const isTransactional = this.#transaction !== undefined
    batch.seal(isTransactional ? { ...this.#options, transactional: true } : this.#options)
  }

  #settle(batch: ProduceBatch, outcome: SendOutcome): void {
    const queue = this.#queue(batch.topic, batch.partition)
    if (this.#closed) return
    switch (outcome.kind) {
      case 'written':
        queue.remove(batch)
        batch.succeed(outcome.baseOffset, outcome.logAppendTimeMs)
        break
      case 'retry':
        batch.uncertain ||= outcome.uncertain
        batch.lastFault = outcome.message
        if (outcome.isRedirected === true) queue.requeue(batch, 0)
        else this.#retry(queue, batch)
        if (outcome.refreshLeader) this.#placement.refresh(batch.topic)
        break
      case 'sequence':
        this.#settleSequence(queue, batch, outcome.message, outcome.error)
        break
      case 'fail':
        // A batch given up leaves a hole in its sequence: what follows needs a new producer id.
        batch.uncertain ||= outcome.uncertain
        queue.remove(batch)
        this.#identity.renounce(batch.identity)
        if (outcome.error === 'MESSAGE_TOO_LARGE' && batch.count > 1 && !batch.uncertain) this.#split(queue, batch)
        else batch.fail(outcome.message, outcome.error)
        break
    }
    this.#pumpLater()
  }

  /** A transaction can't change its producer id, so there the parts take over the sequence numbers of the whole. */
  #split(queue: ProduceQueue, batch: ProduceBatch): void {
    const parts = queue.split(batch)
    if (this.#transaction === undefined || batch.identity === undefined) return
    let sequence = batch.baseSequence
    for (const part of parts) {
      this.#seal(part)
      part.stamp(batch.identity, sequence)
      sequence = sequencePlus(sequence, part.count)
    }
  }

  /**
   * The broker refused the sequence. With an earlier batch still to be settled that is expected: the sequence will be
   * right. Else it stands for nothing any more: the batch gets a new one, unless it may have been written under this
   * one. In a transaction it fails.
   */
  #settleSequence(queue: ProduceQueue, batch: ProduceBatch, message: string, error: ErrorName): void {
    if (queue.hasEarlier(batch)) {
      this.#retry(queue, batch)
      return
    }
    this.#identity.renounce(batch.identity)
    if (batch.uncertain || this.#transaction !== undefined) {
      queue.remove(batch)
      batch.fail(message, this.#transaction === undefined ? 'OUT_OF_ORDER_SEQUENCE_NUMBER' : error)
    } else {
      this.#retry(queue, batch)
    }
  }

  #retry(queue: ProduceQueue, batch: ProduceBatch): void {
    const backoff = retryBackoffOf(this.#options, this.#cluster.env.random)
    queue.requeue(batch, this.#nowMs() + backoffMs(backoff, batch.attempts))
  }

  /** Nothing can be sent at all. */
  #failAll(error: unknown): void {
    const message = messageOfError(error)
    for (const queue of this.#queues.values()) {
      queue.closeOpen()
      for (const batch of queue.expired(Infinity)) {
        queue.remove(batch)
        batch.fail(message)
      }
    }
  }
}

function recordBytes(record: ProducerRecord): number {
  let bytes = RECORD_OVERHEAD_BYTES + (record.key?.length ?? 0) + (record.value?.length ?? 0)
  for (const { key, value } of record.headers ?? []) bytes += key.length + (value?.length ?? 0)
  return bytes
}
