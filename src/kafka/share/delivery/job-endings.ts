// The last steps of a record in a delivery window (`delivery-window.ts`), after it was accepted or has failed for good.
// It may wait for its dead letter, and in a queue with results for the publication of its outcome.

import { PENDING_RESULT_BYTES_MAX } from '#foundation/base/features/job-events.ts'
import { DeliveryState, isPublishing, type OffsetSpan, spanSize } from '../state/share-state.ts'
import { type Acknowledgement, defaultJobError, truncateJobError } from './acknowledgements.ts'
import { countArchived, type DeliveryCounters } from './delivery-counters.ts'
import { type DeliveryRange, type DeliveryRanges, type RecordDelivery, UNDELIVERED } from './delivery-ranges.ts'
import type { ShareDeliveryConfig } from './delivery-rules.ts'
import { SHORT_ERRORS } from './delivery-window-limits.ts'

const { ACKNOWLEDGED, ARCHIVING, ARCHIVED, COMPLETING, FAILING } = DeliveryState

export interface JobEndingsOptions {
  readonly ranges: DeliveryRanges
  readonly totals: DeliveryCounters
  readonly rules: () => ShareDeliveryConfig
  /** Notes a transition that must become durable, and returns its argument. */
  readonly record: (span: OffsetSpan, delivery: RecordDelivery) => RecordDelivery
}

export class JobEndings {
  readonly #options: JobEndingsOptions
  #archivingCount = 0
  #publishingCount = 0
  #resultBytes = 0

  constructor(options: JobEndingsOptions) {
    this.#options = options
    for (const range of options.ranges.all) this.#count(range, range.delivery, 1)
  }

  /** The records that wait for their dead letter, or for the publication of their outcome. */
  get pendingCount(): number {
    return this.#archivingCount + this.#publishingCount
  }

  /** Why the results in these acknowledgements can't be taken now, if so. */
  resultsProblem(acknowledgements: readonly Acknowledgement[]): string | undefined {
    const bytes = acknowledgements.reduce((sum, { result }) => sum + (result ? Buffer.byteLength(result) : 0), 0)
    if (bytes === 0 || this.#resultBytes + bytes <= PENDING_RESULT_BYTES_MAX) return undefined
    return "Too many results wait for the queue's events topic."
  }

  /** The next state of accepted records. */
  accept(part: DeliveryRange, result = ''): RecordDelivery {
    const { count } = part.delivery
    if (!this.#options.rules().hasResults)
      return this.#options.record(part, { ...UNDELIVERED, state: ACKNOWLEDGED, count })
    return this.#enter(part, { ...UNDELIVERED, state: COMPLETING, count, error: result })
  }

  /** The next state of records that were rejected, or are out of attempts. */
  giveUp(part: DeliveryRange, isRejected: boolean, cause = ''): RecordDelivery {
    const { hasDeadLetterTopic, discardsFailures, hasResults } = this.#options.rules()
    const { count, retry } = part.delivery
    const bytesMax = this.pendingCount < SHORT_ERRORS.fromCount ? undefined : SHORT_ERRORS.bytesMax
    // Store the default message, because the next leader can't infer a rejection if the record has its own attempts.
    const text = cause || (retry.attempts > 0 || hasResults ? defaultJobError(isRejected) : '')
    const error = text !== '' ? truncateJobError(text, bytesMax) : ''
    const archiving = { ...UNDELIVERED, state: ARCHIVING, count, isRejected, error }
    if (hasDeadLetterTopic) return this.#enter(part, archiving)
    // A queue's retention must keep the record, and any other topic may become a queue.
    if (!discardsFailures) this.markUncopied(part.lastOffset)
    return this.#failed(part, archiving)
  }

  /** Makes a queue's retention keep this failed record, which no dead letter has copied. Call it before `archive`. */
  markUncopied(offset: number): void {
    const { totals } = this.#options
    totals.uncopiedBelow = Math.max(totals.uncopiedBelow, offset + 1)
  }

  /** The records that wait for their dead letter. */
  archiving(): DeliveryRange[] {
    if (this.#archivingCount === 0) return []
    return this.#options.ranges.all.filter(({ delivery }) => delivery.state === ARCHIVING)
  }

  /** Ends the wait of archiving records. `hasDeadLetter` is false only if the group wants no dead letter for them. */
  archive(span: OffsetSpan, hasDeadLetter: boolean): void {
    this.#options.ranges.update(span, (part) => {
      if (part.delivery.state !== ARCHIVING) return undefined
      this.#count(part, part.delivery, -1)
      if (hasDeadLetter) this.#options.totals.deadLettered += spanSize(part)
      return this.#failed(part, part.delivery)
    })
  }

  /** The jobs that wait for the publication of their outcome. */
  publishing(): DeliveryRange[] {
    if (this.#publishingCount === 0) return []
    return this.#options.ranges.all.filter(({ delivery }) => isPublishing(delivery.state))
  }

  /** Ends the wait of publishing jobs. */
  finish(span: OffsetSpan): void {
    this.#options.ranges.update(span, (part) => {
      const { state, count } = part.delivery
      if (!isPublishing(state)) return undefined
      this.#count(part, part.delivery, -1)
      return this.#options.record(part, {
        ...UNDELIVERED,
        state: state === COMPLETING ? ACKNOWLEDGED : ARCHIVED,
        count,
      })
    })
  }

  #failed(span: OffsetSpan, { count, error, isRejected }: RecordDelivery): RecordDelivery {
    const { totals, rules, record } = this.#options
    countArchived(totals, span)
    if (!rules().hasResults) return record(span, { ...UNDELIVERED, state: ARCHIVED, count })
    return this.#enter(span, { ...UNDELIVERED, state: FAILING, count, error: error || defaultJobError(isRejected) })
  }

  #enter(span: OffsetSpan, delivery: RecordDelivery): RecordDelivery {
    this.#count(span, delivery, 1)
    return this.#options.record(span, delivery)
  }

  #count(span: OffsetSpan, { state, error }: RecordDelivery, sign: 1 | -1): void {
    const size = sign * spanSize(span)
    if (state === ARCHIVING) this.#archivingCount += size
    if (isPublishing(state)) this.#publishingCount += size
    if (state === COMPLETING) this.#resultBytes += size * Buffer.byteLength(error)
  }
}
