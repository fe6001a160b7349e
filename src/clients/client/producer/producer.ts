// The producer: collects records into per-partition batches, sends them to the leaders, and retries without reordering
// or duplicating. It reports for every record whether it was written, was not, or may have been.
//
// One function, `#pump`, decides what to send. It runs whenever something may have changed: a batch is due, a response,
// metadata or a producer id has arrived, or a timer has fired.

import { messageOfError } from '#foundation/base/error-text.ts'
import type { Timer } from '#foundation/env/env.ts'
import type { ErrorName } from '#foundation/protocol/error-codes.ts'
import { incrementSequence } from '#foundation/records/batch-header.ts'
import { contentBytes } from '#foundation/records/content-bytes.ts'
import { KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { backoffMs } from '#foundation/env/retry.ts'
import { Submission, type ProduceOutcome } from './submission.ts'
import { ProduceBatch, ProduceError, type ProducedRecordMetadata } from './produce-batch.ts'
import { ProduceQueue } from './produce-queue.ts'
import { ProduceSender, type SendOutcome } from './produce-sender.ts'
import { ProducerBuffer } from './producer-buffer.ts'
import { ProducerIdSource } from './producer-identity.ts'
import {
  PRODUCER_DEFAULTS,
  type ProducerOptions,
  type ProducerTransactionHooks,
  retryBackoffOf,
} from './producer-options.ts'
import { RecordPartitioner, type ProducerRecord } from './record-partitioner.ts'

/** The estimated bytes per record beyond key, value and headers, for buffer accounting. */
const RECORD_OVERHEAD_BYTES = 64
const RECREATED = 'the topic was deleted and created again'

export class Producer {
  readonly #cluster: Cluster
  readonly #options: ProducerOptions
  readonly #buffer: ProducerBuffer
  readonly #placement: RecordPartitioner
  readonly #identity: ProducerIdSource
  readonly #sender: ProduceSender
  readonly #transaction: ProducerTransactionHooks | undefined
  /** By topic and partition. */
  readonly #queues = new Map<string, Map<number, ProduceQueue>>()
  /** By name, the id of the topic for which the queued records were placed. */
  readonly #topicIds = new Map<string, string | undefined>()
  #nextOrdinal = 0
  #nextSubmissionOrdinal = 0
  #wake: Timer | undefined
  #pumpSoon = false
  #flushing = 0
  #closed = false

  constructor(cluster: Cluster, options: Partial<ProducerOptions> = {}, transaction?: ProducerTransactionHooks) {
    const merged = { ...PRODUCER_DEFAULTS, ...options }
    this.#options = { ...merged, idempotent: merged.idempotent && merged.acks === 'all' }
    this.#cluster = cluster
    this.#buffer = new ProducerBuffer(this.#options.bufferBytes, this.#options.sharedBuffer)
    this.#placement = new RecordPartitioner(cluster, this.#options, {
      placed: (partition, submission, index) =>
        this.#append(this.#queue(submission.topic, partition), submission, index),
      changed: () => this.#pump(),
    })
    this.#identity = new ProducerIdSource(cluster, this.#options, {
      changed: () => this.#pump(),
      refused: (error) => this.#failAll(error),
    })
    this.#sender = new ProduceSender(cluster, this.#options, transaction)
    this.#transaction = transaction
  }

  /** The bytes of the records that are not yet acknowledged or failed. */
  get bufferedBytes(): number {
    return this.#buffer.bytes
  }

  /**
   * Resolves when the record is acknowledged as `acks` requires. Rejects with ProduceError, whose `outcome` says
   * whether the record may be in the log. If `bufferBytes` is exceeded it rejects at once as refused, so wait with
   * `whenRoom` first.
   */
  send(record: ProducerRecord): Promise<ProducedRecordMetadata> {
    return new Promise((resolve, reject) =>
      this.#accept([record], ([outcome]) => (outcome instanceof ProduceError ? reject(outcome) : resolve(outcome!))),
    )
  }

  /**
   * Like `send` for each record of one topic, but much cheaper. Resolves with their outcomes in order, and never rejects.
   * If the buffer has no room for all of them, all are refused.
   */
  sendAll(records: readonly ProducerRecord[]): Promise<readonly ProduceOutcome[]> {
    return new Promise((resolve) => (records.length === 0 ? resolve([]) : this.#accept(records, resolve)))
  }

  #accept(records: readonly ProducerRecord[], onSettled: (outcomes: readonly ProduceOutcome[]) => void): void {
    let bytes = 0
    for (const record of records) bytes += RECORD_OVERHEAD_BYTES + contentBytes(record)
    const isTaken = !this.#closed && this.#buffer.take(bytes)
    const submission = new Submission(records, {
      ordinal: this.#nextSubmissionOrdinal++,
      deadlineMs: this.#nowMs() + this.#options.deliveryTimeoutMs,
      timestampMs: this.#cluster.env.clock.nowMs(),
      onError: (error) => this.#transaction?.failed(error),
      onSettled: (outcomes) => {
        if (isTaken) this.#buffer.release(bytes)
        onSettled(outcomes)
      },
    })
    if (isTaken) return this.#placement.place(submission)
    const full = `the producer's buffer of ${this.#options.bufferBytes} bytes is full`
    submission.fail(new ProduceError('refused', this.#closed ? 'the producer is closed' : full), 0, records.length)
  }

  /** Resolves when the buffer is at most half full. */
  whenRoom(): Promise<void> {
    return this.#buffer.whenRoom()
  }

  /** Sends buffered records without lingering, and resolves when every record is acknowledged or has failed. */
  async flush(): Promise<void> {
    this.#flushing++
    this.#pump()
    await this.#buffer.whenEmpty()
    this.#flushing--
  }

  /** Checks again for batches that can be sent. */
  resume(): void {
    this.#pump()
  }

  /** Flushes, then rejects further records. */
  async close(): Promise<void> {
    await this.flush()
    this.abort()
  }

  /** Rejects further records and fails the buffered ones. In-flight records fail with the outcome unknown. */
  abort(): void {
    this.#closed = true
    this.#wake?.cancel()
    for (const queue of this.#allQueues()) {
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

  #isForOtherTopic({ topic, topicId }: Submission): boolean {
    return topicId !== undefined && topicId !== this.#cluster.topic(topic)?.topicId
  }

  #append(queue: ProduceQueue, submission: Submission, index: number): void {
    if (this.#isForOtherTopic(submission))
      return submission.fail(new ProduceError('refused', RECREATED, 'UNKNOWN_TOPIC_ID'), index)
    const batchBytes = Math.min(this.#options.batchBytes, queue.batchBytesMax)
    if (queue.open?.append(submission, index, batchBytes) !== true) {
      if (queue.open !== undefined) this.#closeOpen(queue, true)
      queue.open = new ProduceBatch({
        topic: queue.topic,
        partition: queue.partition,
        ordinal: this.#nextOrdinal++,
        createdMs: this.#nowMs(),
        deadlineMs: submission.deadlineMs,
        expectedBytes: queue.wasLastFull && submission.count > 1 ? batchBytes : 0,
      })
      queue.open.append(submission, index)
    }
    if (queue.open!.bytes >= batchBytes) this.#closeOpen(queue, true)
    this.#pumpLater()
  }

  #closeOpen(queue: ProduceQueue, isFull: boolean): void {
    queue.wasLastFull = isFull
    queue.closeOpen()
    this.#placement.leave(queue.topic, queue.partition)
  }

  #queue(topic: string, partition: number): ProduceQueue {
    const known = this.#queues.get(topic)?.get(partition)
    if (known !== undefined) return known
    const queue = new ProduceQueue(topic, partition, this.#options)
    this.#queues.getOrInsertComputed(topic, () => new Map()).set(partition, queue)
    if (!this.#topicIds.has(topic)) this.#topicIds.set(topic, this.#cluster.topic(topic)?.topicId)
    return queue
  }

  *#allQueues(): Generator<ProduceQueue> {
    for (const queues of this.#queues.values()) yield* queues.values()
  }

  /** Defers `#pump` to a later event loop turn, so that the records sent in this turn share batches. */
  #pumpLater(): void {
    if (this.#pumpSoon) return
    this.#pumpSoon = true
    this.#cluster.env.timers.soon(() => this.#pump())
  }

  #pump(): void {
    this.#pumpSoon = false
    if (this.#closed) return
    for (const topic of this.#topicIds.keys()) if (this.isRecreated(topic)) this.#placeAgain(topic)
    const nowMs = this.#nowMs()
    const lingerMs = this.#flushing > 0 ? 0 : this.#options.lingerMs
    const departures: ProduceBatch[] = []
    let wakeMs = Infinity
    for (const queue of this.#allQueues()) {
      this.#giveUpExpired(queue, nowMs)
      for (;;) {
        // A batch that has lingered long enough `goes` if it can be sent, and otherwise `waits` and stays open. `leave`
        // makes the sticky partitioner choose again.
        const due = queue.dueOpen(nowMs, lingerMs)
        if (due === 'goes') this.#closeOpen(queue, false)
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

  /** Whether the topic's queued records were placed for an earlier topic of its name. */
  isRecreated(topic: string): boolean {
    const topicId = this.#cluster.topic(topic)?.topicId
    return topicId !== undefined && topicId !== this.#topicIds.get(topic)
  }

  /**
   * Places the queued records again once none is in flight, because the new topic may have another partition count. A
   * batch stays if it may have been written, or has a transaction's sequence numbers, which must have no gap.
   */
  #placeAgain(topic: string): void {
    const queues = [...this.#queues.get(topic)!.values()]
    if (queues.some((queue) => queue.all().some((batch) => queue.isInFlight(batch)))) return
    this.#topicIds.set(topic, this.#cluster.topic(topic)?.topicId)
    const ranges = queues.flatMap((queue) =>
      queue.all().flatMap((batch) => {
        if (batch.uncertain && batch.submissions.some((submission) => this.#isForOtherTopic(submission))) {
          queue.remove(batch)
          batch.fail(RECREATED, 'UNKNOWN_TOPIC_ID')
        }
        if (batch.uncertain || (this.#transaction !== undefined && batch.identity !== undefined)) return []
        queue.remove(batch)
        return batch.unpack()
      }),
    )
    // A new leader would wait 30 s for the sequence numbers that the old topic got (law R12.8 in docs/laws.md).
    this.#identity.renew()
    this.#placement.placeAgain(ranges)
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
      this.#identity.invalidate(batch.identity)
      const fault = batch.lastFault ?? this.#cluster.refreshFailure?.message
      const why = fault === undefined ? '' : `; last: ${fault}`
      batch.fail(`not acknowledged in ${this.#options.deliveryTimeoutMs} ms${why}`, 'REQUEST_TIMED_OUT')
    }
  }

  /** Takes the queue's next batch if it can be sent now, sealed and with its sequence number assigned. */
  #sendable(queue: ProduceQueue, nowMs: number): ProduceBatch | undefined {
    const batch = queue.next(nowMs)
    if (batch === undefined || this.isRecreated(queue.topic)) return undefined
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
    queue.markInFlight(batch)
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
        // A failed batch leaves a gap in its sequence, so later batches need a new producer id.
        batch.uncertain ||= outcome.uncertain
        queue.remove(batch)
        if (outcome.duplicates?.size) {
          this.#settleDuplicates(queue, batch, outcome)
          break
        }
        this.#identity.invalidate(batch.identity)
        if (batch.count === 1 || batch.uncertain) batch.fail(outcome.message, outcome.error)
        else if (outcome.error === 'MESSAGE_TOO_LARGE' && !outcome.recordErrors?.size) this.#split(queue, batch)
        else this.#failCulprits(queue, batch, outcome)
        break
    }
    this.#pumpLater()
  }

  /** The broker has refused the batch because some ids are taken. The other records are sent again (law R22.2). */
  #settleDuplicates(queue: ProduceQueue, batch: ProduceBatch, outcome: SendOutcome & { kind: 'fail' }): void {
    const { message, error, recordErrors, duplicates } = outcome
    this.#identity.bumpEpoch(batch.identity)
    const rest = batch.without((index) => recordErrors?.get(index), error, duplicates)
    // An earlier attempt may still be on its way, and be appended if those ids are free by then.
    rest.uncertain = batch.uncertain
    if (rest.uncertain) rest.fail(message, error)
    else if (rest.count > 0) queue.requeue(rest, 0)
  }

  /**
   * With `isolatesRefusals`, fails only the records that caused the refusal, and queues the others again as one batch.
   */
  #failCulprits(
    queue: ProduceQueue,
    batch: ProduceBatch,
    { message, error, recordErrors }: SendOutcome & { kind: 'fail' },
  ): void {
    // A schedule topic that is full names no record in its error. It never refuses a cancellation, so only the other
    // records fail.
    const problemOf = (index: number, isTombstone: boolean): string | undefined =>
      error === 'POLICY_VIOLATION' && !isTombstone ? message : recordErrors?.get(index)
    const rest = this.#options.isolatesRefusals ? batch.without(problemOf, error) : batch
    if (rest === batch) batch.fail(message, error)
    else if (rest.count > 0) queue.requeue(rest, 0)
  }

  /**
   * Splits an oversized batch. In a transaction the producer id cannot be replaced, so the parts take over the original
   * batch's sequence numbers.
   */
  #split(queue: ProduceQueue, batch: ProduceBatch): void {
    const parts = queue.split(batch)
    if (this.#transaction === undefined || batch.identity === undefined) return
    let sequence = batch.baseSequence
    for (const part of parts) {
      this.#seal(part)
      part.stamp(batch.identity, sequence)
      sequence = incrementSequence(sequence, part.count)
    }
  }

  /**
   * Handles a rejected sequence number. If an earlier batch is still pending, the error is expected and the batch is
   * retried. Otherwise the producer id is discarded and the batch is retried with a new one. The batch fails instead if
   * it may already have been written or belongs to a transaction.
   */
  #settleSequence(queue: ProduceQueue, batch: ProduceBatch, message: string, error: ErrorName): void {
    // It has followed a batch with duplicates, which is no failure.
    if (!batch.uncertain && this.#identity.isBumped(batch.identity)) return queue.requeue(batch, 0)
    if (queue.hasEarlier(batch)) {
      this.#retry(queue, batch)
      return
    }
    this.#identity.invalidate(batch.identity)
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

  /** Fails every unsent batch, because no producer id can be obtained. */
  #failAll(error: unknown): void {
    const message = messageOfError(error)
    for (const queue of this.#allQueues()) {
      queue.closeOpen()
      for (const batch of queue.expired(Infinity)) {
        queue.remove(batch)
        batch.fail(message, error instanceof KafkaError ? error.error : undefined)
      }
    }
  }
}
