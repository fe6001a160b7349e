// What one ShareFetch acquires from one share partition, and how much more it may take.

import { type OffsetSpan, spanSize } from '../state/share-state.ts'

export interface AcquiredOffsets extends OffsetSpan {
  readonly deliveryCount: number
}

export interface AcquisitionRequest {
  readonly memberId: string
  readonly maxRecords: number
  /** `maxRecords` is exact. Otherwise a record batch that was begun is acquired to its end. */
  readonly isRecordLimit: boolean
  /** A span of this many records ends at the next batch boundary. */
  readonly batchSize: number
}

/** The most deliveries that its records may have behind them: too few to be suspect, enough for that, or all but the last. */
export type AcquisitionScope = 'ordinary' | 'suspects' | 'last-attempt'

/** Whether a record that was delivered `deliveryCount` times goes out alone, because it is archived if it fails again. */
export function isLastAttempt(deliveryCount: number, deliveryLimit: number): boolean {
  return deliveryCount >= deliveryLimit - 1
}

/** After so many deliveries a record is suspect. One failure is enough only where the next attempt is the last. */
function suspectFromOf(deliveryLimit: number): number {
  return Math.min(Math.max(2, Math.ceil(deliveryLimit / 2)), deliveryLimit - 1)
}

export class Acquisition {
  readonly memberId: string
  readonly spans: AcquiredOffsets[] = []
  readonly #batchSize: number
  readonly #scope: AcquisitionScope
  #count = 0
  #maxRecords: number
  #isExact: boolean
  /** Set once it takes records that have failed repeatedly: then it takes only such records. */
  #isolatedCount: number | undefined

  constructor(request: AcquisitionRequest, scope: AcquisitionScope = 'last-attempt') {
    this.#scope = scope
    this.memberId = request.memberId
    this.#maxRecords = request.maxRecords
    this.#isExact = request.isRecordLimit
    this.#batchSize = request.isRecordLimit ? Infinity : request.batchSize
  }

  get count(): number {
    return this.#count
  }

  /** No further record batch is begun. */
  get isFull(): boolean {
    return this.#count >= this.#maxRecords
  }

  /** It has records that have failed repeatedly, so its response must carry no others. */
  get isIsolated(): boolean {
    return this.#count > 0 && this.#isolatedCount !== undefined
  }

  /** Whether limits apply within a record batch too. */
  get isExact(): boolean {
    return this.#isExact
  }

  /**
   * How many of `size` available records it takes, which were delivered `deliveryCount` times. As in Kafka, records that have used half
   * of their attempts go out apart from others and in ever smaller portions, and alone on their last attempt. So a record that crashes
   * its consumer does not take its neighbours with it.
   */
  allowance(size: number, deliveryCount: number, deliveryLimit: number): number {
    const suspectFrom = suspectFromOf(deliveryLimit)
    const isLast = isLastAttempt(deliveryCount, deliveryLimit)
    const isInScope = isLast ? this.#scope === 'last-attempt' : this.#scope !== 'ordinary'
    if (deliveryCount >= suspectFrom && this.#count === 0 && isInScope) {
      const portion = Math.min(size, this.#maxRecords) >> (deliveryCount - suspectFrom + 1)
      if (this.#isolatedCount === undefined) this.#maxRecords = isLast ? 1 : Math.max(1, portion)
      this.#isolatedCount = deliveryCount
      this.#isExact = true
    }
    const isolated = deliveryCount >= suspectFrom ? deliveryCount : undefined
    if (isolated !== this.#isolatedCount) {
      // The next fetch begins with them.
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
      !(beginsBatch && spanSize(last) >= this.#batchSize)
    if (joins) this.spans[this.spans.length - 1] = { ...last, lastOffset: span.lastOffset }
    else this.spans.push(span)
  }
}
