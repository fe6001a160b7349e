// What one ShareFetch acquires from one share partition, and how much more it may take.

import { type OffsetSpan, spanSize } from '../state/share-state.ts'
import { type DeliveryLimits, NO_RETRY_OPTIONS, type RetryOptions } from './delivery-rules.ts'

export interface AcquiredOffsets extends OffsetSpan {
  readonly deliveryCount: number
  /** The delivery count from which a release is final, so that the record is not retried. */
  readonly attempts: number
}

export interface AcquisitionRequest {
  readonly memberId: string
  readonly maxRecords: number
  /** If true, `maxRecords` is a hard limit. Otherwise a record batch is always acquired to its end. */
  readonly isRecordLimit: boolean
  /** An acquired span is closed at the first batch boundary after this many records. */
  readonly batchSize: number
  /** The worker's options. A worker is a consumer, which may choose its own number of attempts and its back-off. */
  readonly retry?: RetryOptions
}

/**
 * Which records may be acquired: only 'ordinary' ones, also 'suspects' (records that failed delivery repeatedly), or
 * also those on their 'last-attempt'.
 */
export type AcquirableRecordClass = 'ordinary' | 'suspects' | 'last-attempt'

/**
 * Whether the next delivery is the record's last. Such a record is delivered alone, because another failure archives
 * it.
 */
export function isLastAttempt(deliveryCount: number, deliveryLimit: number): boolean {
  return deliveryCount >= deliveryLimit - 1
}

export class Acquisition {
  readonly memberId: string
  readonly retry: RetryOptions
  readonly spans: AcquiredOffsets[] = []
  readonly #batchSize: number
  readonly #scope: AcquirableRecordClass
  #count = 0
  #maxRecords: number
  #isExact: boolean
  /**
   * Set if this acquisition takes only repeatedly failed records: the delivery count that they must have. Otherwise
   * undefined.
   */
  #isolatedCount: number | undefined

  constructor(request: AcquisitionRequest, scope: AcquirableRecordClass = 'last-attempt') {
    this.#scope = scope
    this.retry = request.retry ?? NO_RETRY_OPTIONS
    this.memberId = request.memberId
    this.#maxRecords = request.maxRecords
    this.#isExact = request.isRecordLimit
    this.#batchSize = request.isRecordLimit ? Infinity : request.batchSize
  }

  get count(): number {
    return this.#count
  }

  /** True once no further record batch may be started. */
  get isFull(): boolean {
    return this.#count >= this.#maxRecords
  }

  /** How many more records were asked for. */
  get room(): number {
    return this.#maxRecords - this.#count
  }

  /** True if repeatedly failed records were acquired. The response must then carry no other records. */
  get isIsolated(): boolean {
    return this.#count > 0 && this.#isolatedCount !== undefined
  }

  /** Whether the record limit is strict, so that acquisition may stop in the middle of a record batch. */
  get isExact(): boolean {
    return this.#isExact
  }

  /**
   * Returns how many of `size` available records with this `deliveryCount` may be acquired. As in Kafka, records that
   * have used half of their attempts are delivered separately, in ever smaller portions, and alone on their last
   * attempt. That way, a record that crashes its consumer does not get its neighbours archived too.
   */
  allowance(size: number, deliveryCount: number, { deliveryLimit, suspectFrom }: DeliveryLimits): number {
    const isLast = isLastAttempt(deliveryCount, deliveryLimit)
    const isInScope = isLast ? this.#scope === 'last-attempt' : this.#scope !== 'ordinary'
    if (deliveryCount >= suspectFrom && this.#count === 0 && isInScope) {
      const portion = Math.min(size, this.#maxRecords) >> (deliveryCount - suspectFrom + 1)
      if (this.#isolatedCount === undefined) this.#maxRecords = isLast ? 1 : Math.max(1, portion)
      this.#isolatedCount = deliveryCount
      this.#isExact = true
    }
    const isolated = deliveryCount >= suspectFrom ? deliveryCount : undefined
    if (isolated !== this.#isolatedCount || (isLast && this.#count > 0)) {
      // These records must not share a response with the ones acquired so far. Stop here; the next fetch starts with
      // them.
      this.#maxRecords = 0
      return 0
    }
    return this.#isExact ? Math.max(0, Math.min(size, this.#maxRecords - this.#count)) : size
  }

  add(span: AcquiredOffsets, beginsBatch: boolean): void {
    this.#count += spanSize(span)
    const last = this.spans.at(-1)
    const joins =
      last !== undefined &&
      last.lastOffset + 1 === span.firstOffset &&
      last.deliveryCount === span.deliveryCount &&
      last.attempts === span.attempts &&
      !(beginsBatch && spanSize(last) >= this.#batchSize)
    if (joins) this.spans[this.spans.length - 1] = { ...last, lastOffset: span.lastOffset }
    else this.spans.push(span)
  }
}
