// A producer's batch: the records of one partition that are sent, retried, acknowledged or failed together.

import { DUPLICATE_OF_STORED } from '#foundation/base/features/unique-job-terms.ts'
import type { ErrorName } from '#foundation/protocol/error-codes.ts'
import { NO_SEQUENCE } from '#foundation/records/batch-header.ts'
import { BatchBuilder, type BatchOptions } from '#foundation/records/build.ts'
import { RecordReader } from '#foundation/records/read.ts'
import { setProducer } from '#foundation/records/rewrite.ts'
import type { Submission, SubmissionRange } from './submission.ts'

export interface ProducedRecordMetadata {
  readonly topic: string
  readonly partition: number
  /** -1 if the broker does not report it: with acks=0, or for a duplicate whose offset it no longer remembers. */
  readonly offset: number
  /** The broker's timestamp under LogAppendTime, and otherwise the record's own. */
  readonly timestampMs: number
  /** The record was not stored, because a committed record holds its id. It has no offset. */
  readonly isDuplicate?: true
}

/**
 * The error for a record that was not acknowledged. With `refused`, the record is certainly not in the log and never
 * will be. With `unknown`, it may be in the log or may still be appended.
 */
export class ProduceError extends Error {
  override readonly name = 'ProduceError'
  readonly outcome: 'refused' | 'unknown'
  readonly error: ErrorName | undefined
  constructor(outcome: 'refused' | 'unknown', message: string, error?: ErrorName) {
    super(`${message} (${outcome === 'refused' ? 'not written' : 'it may have been written'})`)
    this.outcome = outcome
    this.error = error
  }
}

/**
 * A producer id and epoch. Identities are compared by reference, so each InitProducerId response must create a new
 * object.
 */
export interface ProducerIdentity {
  readonly producerId: number
  readonly producerEpoch: number
}

/**
 * An upper bound on a batch's record count. Dividing by it gives the halves of a split batch fractional ordinals that
 * preserve send order.
 */
const RECORDS_MAX = 2 ** 24

export class ProduceBatch {
  readonly topic: string
  readonly partition: number
  /** The batch's position in the producer's send order. */
  readonly ordinal: number
  /** The creation time, on the monotonic clock. */
  readonly createdMs: number
  readonly deadlineMs: number
  /** The number of times that the batch was sent. */
  attempts = 0
  /** True if an earlier attempt may have written the batch. */
  uncertain = false
  /** Why the last attempt failed. */
  lastFault: string | undefined
  /** The producer id and epoch under which the batch got its sequence number. */
  identity: ProducerIdentity | undefined
  /** -1 until a sequence number is assigned. */
  baseSequence = NO_SEQUENCE
  #builder: BatchBuilder | undefined
  #uncompressedBytes = 0
  #bytes: Uint8Array | undefined
  /** The batch's records in order, by their indexes in their submissions. */
  readonly #runs: { readonly submission: Submission; readonly indexes: number[] }[] = []
  /** The records that are not sent, because one of this batch has their id. `after` records precede each. */
  readonly #repeats: (SubmissionRange & { readonly after: number })[] = []
  #count = 0
  #settled = false

  constructor(options: {
    readonly topic: string
    readonly partition: number
    readonly ordinal: number
    readonly createdMs: number
    readonly deadlineMs: number
    readonly expectedBytes?: number
  }) {
    this.#builder = new BatchBuilder(options.expectedBytes)
    this.topic = options.topic
    this.partition = options.partition
    this.ordinal = options.ordinal
    this.createdMs = options.createdMs
    this.deadlineMs = options.deadlineMs
  }

  get count(): number {
    return this.#count
  }

  get submissions(): Submission[] {
    return [...this.#runs, ...this.#repeats].map(({ submission }) => submission)
  }

  /** Gives the records back to their submissions, so that other batches can take them. Returns one range for each. */
  unpack(): SubmissionRange[] {
    return this.#unpackAll().map(({ range }) => range)
  }

  /** `index` is undefined for a repeat, which keeps its place among the others. */
  #unpackAll(): { readonly range: SubmissionRange; readonly index?: number }[] {
    const repeats = Map.groupBy(this.#repeats, ({ after }) => after - 1)
    return this.#unpackSent().flatMap((range, index) => [
      { range, index },
      ...(repeats.get(index) ?? []).map((repeat) => ({ range: repeat })),
    ])
  }

  #unpackSent(): SubmissionRange[] {
    this.seal({})
    const reader = new RecordReader(this.sealedBytes, 0, this.#uncompressedBytes)
    return this.#runs.flatMap(({ submission, indexes }) =>
      indexes.map((from) => {
        reader.next()
        submission.restore(from, reader.record())
        return { submission, from, to: from + 1 }
      }),
    )
  }

  /** The batch's size as sent, or its uncompressed size while it is still open. */
  get bytes(): number {
    return this.#bytes?.length ?? this.#builder?.bytes ?? 0
  }

  /** Appends a submission's record, unless the batch has others and would grow beyond `bytesMax`. */
  append(submission: Submission, index: number, bytesMax = Infinity): boolean {
    const { key, value, headers } = submission.recordAt(index)
    const record = { key, value, headers, timestampMs: submission.timestampOf(index) }
    if (!this.#builder!.append(record, bytesMax)) return false
    submission.release(index)
    const last = this.#runs.at(-1)
    if (last?.submission === submission) last.indexes.push(index)
    else this.#runs.push({ submission, indexes: [index] })
    this.#count++
    return true
  }

  /** Closes the batch and compresses it. Idempotent. */
  seal(options: Pick<BatchOptions, 'codec' | 'level' | 'transactional'>): void {
    if (this.#builder === undefined) return
    this.#uncompressedBytes = this.#builder.bytes
    this.#bytes = this.#builder.build(options)
    this.#builder = undefined
  }

  /** Assigns the producer id, epoch and base sequence. The batch must be sealed and must not be `uncertain`. */
  stamp(identity: ProducerIdentity, baseSequence: number): void {
    this.identity = identity
    this.baseSequence = baseSequence
    setProducer(this.sealedBytes, 0, { ...identity, baseSequence })
  }

  get sealedBytes(): Uint8Array {
    if (this.#bytes === undefined) throw new Error('the batch is still open')
    return this.#bytes
  }

  /** Splits a sealed batch that is too large for the topic into two batches that replace it. */
  split(): ProduceBatch[] {
    const half = Math.ceil((this.count + this.#repeats.length) / 2)
    const parts = [0, half].map((from) => {
      const part = new ProduceBatch({ ...this, ordinal: this.ordinal + from / RECORDS_MAX })
      part.attempts = this.attempts
      return part
    })
    for (const [i, { submission, from }] of this.unpack().entries()) parts[i < half ? 0 : 1]!.append(submission, from)
    return parts
  }

  /**
   * Fails the records of a refused batch for which `problemOf` has a message, and returns a batch of the others.
   * Returns this batch, unchanged, if there is no such record. A record in `duplicates` is settled as one, once its original
   * is stored.
   */
  without(
    problemOf: (index: number, isTombstone: boolean) => string | undefined,
    error: ErrorName | undefined,
    duplicates?: ReadonlyMap<number, number>,
  ): ProduceBatch {
    const rest = new ProduceBatch(this)
    rest.attempts = this.attempts
    let isChanged = false
    for (const { range, index } of this.#unpackAll()) {
      const { submission, from } = range
      const problem = index === undefined ? undefined : problemOf(index, submission.recordAt(from).value === null)
      const original = index === undefined ? undefined : duplicates?.get(index)
      isChanged ||= problem !== undefined
      if (problem === undefined) rest.append(submission, from)
      else if (original === DUPLICATE_OF_STORED) this.#settleDuplicate(range)
      else if (original !== undefined) rest.#repeats.push({ ...range, after: rest.count })
      else submission.fail(new ProduceError(this.uncertain ? 'unknown' : 'refused', problem, error), from)
    }
    return isChanged ? rest : this
  }

  #settleDuplicate({ submission, from }: SubmissionRange): void {
    if (!submission.mayBeDuplicate) {
      const message = `${this.topic}-${this.partition}: another record holds its id (headers chronik-deduplication-*)`
      return submission.fail(new ProduceError(this.uncertain ? 'unknown' : 'refused', message, 'INVALID_RECORD'), from)
    }
    submission.succeed([from], { partition: this.partition, firstOffset: -1, logAppendTimeMs: -1, isDuplicate: true })
  }

  succeed(baseOffset: number, logAppendTimeMs: number): void {
    if (this.#settled) return
    this.#settled = true
    let firstOffset = Math.max(-1, baseOffset)
    for (const { submission, indexes } of this.#runs) {
      submission.succeed(indexes, { partition: this.partition, firstOffset, logAppendTimeMs })
      if (baseOffset >= 0) firstOffset += indexes.length
    }
    for (const repeat of this.#repeats) this.#settleDuplicate(repeat)
  }

  /**
   * Rejects the batch's records, with the outcome `unknown` if any attempt may have written them, and otherwise
   * `refused`.
   */
  fail(message: string, error?: ErrorName): void {
    if (this.#settled) return
    this.#settled = true
    const failure = new ProduceError(this.uncertain ? 'unknown' : 'refused', message, error)
    for (const { submission, indexes } of this.#runs) submission.failAll(failure, indexes)
    for (const { submission, from } of this.#repeats) submission.fail(failure, from)
  }
}
