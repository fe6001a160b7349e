// A *submission* is the records of one call to the producer, with their outcomes. They may end up in several batches.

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
  /** At least one, and all for the same topic. */
  readonly records: readonly ProducerRecord[]
  readonly topic: string
  readonly ordinal: number
  readonly deadlineMs: number
  readonly #options: SubmissionOptions
  readonly #outcomes: ProduceOutcome[]
  #unsettled: number

  constructor(records: readonly ProducerRecord[], options: SubmissionOptions) {
    this.records = records
    this.topic = records[0]!.topic
    this.ordinal = options.ordinal
    this.deadlineMs = options.deadlineMs
    this.#options = options
    this.#outcomes = []
    this.#outcomes.length = this.#unsettled = records.length
  }

  timestampOf(index: number): number {
    return this.records[index]!.timestampMs ?? this.#options.timestampMs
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
