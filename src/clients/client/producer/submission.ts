// A *submission* is the records of one call to the producer, with their outcomes. They may end up in several batches.

import { assert } from '#foundation/base/assert.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import type { ProducedRecordMetadata, ProduceError } from './produce-batch.ts'
import type { ProducerRecord } from './record-partitioner.ts'

export type ProduceOutcome = ProducedRecordMetadata | ProduceError

export interface SubmissionOptions {
  /** The submission's position in the order of calls. */
  readonly ordinal: number
  /** On the monotonic clock. */
  readonly deadlineMs: number
  /** For the records that have no timestamp. */
  readonly timestampMs: number
  readonly onError?: (error: ProduceError) => void
  /** Called once every record has its outcome. */
  readonly onSettled: (outcomes: readonly ProduceOutcome[]) => void
}

/** The records of a submission whose indexes are in `[from, to)`. */
export interface SubmissionRange {
  readonly submission: Submission
  readonly from: number
  readonly to: number
}

export class Submission {
  readonly count: number
  readonly topic: string
  readonly topicId: string | undefined
  readonly ordinal: number
  readonly deadlineMs: number
  /** Whether a record leaves the choice of its partition to the producer. */
  readonly needsPartitioner: boolean
  readonly #options: SubmissionOptions
  /** Only those that are in no batch, because objects that live until their acknowledgement are costly to collect. */
  readonly #records: (ProducerRecord | undefined)[]
  /** Absent if no record has one. */
  readonly #partitions: readonly (number | undefined)[] | undefined
  readonly #timestampsMs: readonly (number | undefined)[] | undefined
  readonly #outcomes: ProduceOutcome[] = []
  #unsettled: number

  /** There is at least one record, and all are for the same topic. */
  constructor(records: readonly ProducerRecord[], options: SubmissionOptions) {
    const { topic, topicId } = records[0]!
    let [withPartition, withTimestamp] = [0, 0]
    for (const record of records) {
      assert(record.topic === topic && record.topicId === topicId, 'a submission has one topic')
      if (record.partition !== undefined) withPartition++
      if (record.timestampMs !== undefined) withTimestamp++
    }
    this.count = this.#unsettled = this.#outcomes.length = records.length
    this.topic = topic
    this.topicId = topicId
    this.ordinal = options.ordinal
    this.deadlineMs = options.deadlineMs
    this.needsPartitioner = withPartition < records.length
    this.#options = options
    this.#records = records.slice()
    this.#partitions = withPartition > 0 ? records.map(({ partition }) => partition) : undefined
    this.#timestampsMs = withTimestamp > 0 ? records.map(({ timestampMs }) => timestampMs) : undefined
  }

  /** The record must be in no batch. */
  recordAt(index: number): ProducerRecord {
    const record = this.#records[index]
    assert(record !== undefined, 'a record is in one batch at most')
    return record
  }

  /** Call when a batch has copied the record. */
  release(index: number): void {
    this.#records[index] = undefined
  }

  /** Takes a record back from a batch that will not be sent. */
  restore(index: number, { key, value, headers }: LogRecord): void {
    this.#records[index] = { topic: this.topic, partition: this.#partitions?.[index], key, value, headers }
  }

  timestampOf(index: number): number {
    return this.#timestampsMs?.[index] ?? this.#options.timestampMs
  }

  succeed(index: number, produced: ProducedRecordMetadata): void {
    this.#settle(index, produced)
  }

  fail(error: ProduceError, from: number, to = from + 1): void {
    this.#options.onError?.(error)
    for (let index = from; index < to; index++) this.#settle(index, error)
  }

  #settle(index: number, outcome: ProduceOutcome): void {
    this.#outcomes[index] = outcome
    if (--this.#unsettled === 0) this.#options.onSettled(this.#outcomes)
  }
}
