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

/** Where a batch has stored some records of a submission. */
export interface StoredRun {
  readonly partition: number
  /** The offset of the first of the records, or -1 if the broker does not report it. */
  readonly firstOffset: number
  /** -1 unless the broker has set the timestamps. */
  readonly logAppendTimeMs: number
  /** The records were not stored, because other records hold their ids. */
  readonly isDuplicate?: true
}

export class Submission {
  readonly count: number
  readonly topic: string
  readonly topicId: string | undefined
  readonly ordinal: number
  readonly deadlineMs: number
  /** Whether a record leaves the choice of its partition to the producer. */
  readonly needsPartitioner: boolean
  readonly mayBeDuplicate: boolean
  readonly #options: SubmissionOptions
  /** Only those that are in no batch, because objects that live until their acknowledgement are costly to collect. */
  readonly #records: (ProducerRecord | undefined)[]
  /** Absent if no record has one. */
  readonly #partitions: readonly (number | undefined)[] | undefined
  readonly #timestampsMs: readonly (number | undefined)[] | undefined
  /** The outcomes become objects only at the end, when they are short-lived. */
  readonly #settled: { readonly indexes: readonly number[]; readonly result: StoredRun | ProduceError }[] = []
  #unsettled: number

  /** There is at least one record, and all are for the same topic. */
  constructor(records: readonly ProducerRecord[], options: SubmissionOptions) {
    const { topic, topicId, mayBeDuplicate = false } = records[0]!
    let [withPartition, withTimestamp] = [0, 0]
    for (const record of records) {
      assert(record.topic === topic && record.topicId === topicId, 'a submission has one topic')
      if (record.partition !== undefined) withPartition++
      if (record.timestampMs !== undefined) withTimestamp++
    }
    this.count = this.#unsettled = records.length
    this.topic = topic
    this.topicId = topicId
    this.ordinal = options.ordinal
    this.deadlineMs = options.deadlineMs
    this.needsPartitioner = withPartition < records.length
    this.mayBeDuplicate = mayBeDuplicate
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

  /** `indexes` are in the order of their offsets. */
  succeed(indexes: readonly number[], stored: StoredRun): void {
    this.#settle(indexes, stored)
  }

  fail(error: ProduceError, from: number, to = from + 1): void {
    this.failAll(
      error,
      Array.from({ length: to - from }, (_, i) => from + i),
    )
  }

  failAll(error: ProduceError, indexes: readonly number[]): void {
    this.#options.onError?.(error)
    this.#settle(indexes, error)
  }

  #settle(indexes: readonly number[], result: StoredRun | ProduceError): void {
    this.#settled.push({ indexes, result })
    this.#unsettled -= indexes.length
    if (this.#unsettled === 0) this.#options.onSettled(this.#outcomes())
  }

  #outcomes(): ProduceOutcome[] {
    const { topic } = this
    // oxlint-disable-next-line no-new-array -- the elements are set in any order
    const outcomes = new Array<ProduceOutcome>(this.count)
    for (const { indexes, result } of this.#settled) {
      if (result instanceof Error) {
        for (const index of indexes) outcomes[index] = result
        continue
      }
      const { partition, firstOffset, logAppendTimeMs } = result
      for (let i = 0; i < indexes.length; i++) {
        const index = indexes[i]!
        const timestampMs = logAppendTimeMs < 0 ? this.timestampOf(index) : logAppendTimeMs
        outcomes[index] = { topic, partition, offset: firstOffset < 0 ? -1 : firstOffset + i, timestampMs }
        if (result.isDuplicate) outcomes[index] = { ...outcomes[index], isDuplicate: true }
      }
    }
    return outcomes
  }
}
