// The acknowledgements that a share consumer sends for one partition in one request, and their outcome.

import { ErrorCode, errorMessage, errorName, type ErrorName } from '#foundation/protocol/error-codes.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import type { OwnedPartition } from '../consumer/server-assigned-member.ts'

export type AcknowledgeOutcome =
  /** The broker has applied the acknowledgement, and has persisted it unless it is a renewal. */
  | { readonly kind: 'confirmed' }
  /** With `refused` it had no effect, usually because the lock had expired. With `unknown` it may have been applied. */
  | { readonly kind: 'refused' | 'unknown'; readonly message: string; readonly error?: ErrorName }

export interface AcknowledgedRange {
  readonly firstOffset: number
  readonly lastOffset: number
}

/** What Chronik takes beyond an acknowledgement's type. Other brokers ignore it. */
export interface AcknowledgementDetail {
  /** Why the record failed, for its dead letter. */
  readonly error?: string
  /** The result of an accepted job. */
  readonly result?: string
  /** True if a released record was not tried, so that its delivery does not count. */
  readonly isUnattempted?: boolean
  /** How long a released record waits, instead of its back-off. */
  readonly waitMs?: number
}

interface AcknowledgementBatch extends AcknowledgementDetail {
  readonly firstOffset: number
  lastOffset: number
  readonly acknowledgeTypes: number[]
}

/**
 * Errors that the broker detects before it changes anything. Any other error may follow a write whose outcome is
 * unknown.
 */
const REFUSALS: readonly number[] = [
  ErrorCode.INVALID_RECORD_STATE,
  ErrorCode.INVALID_REQUEST,
  ErrorCode.SHARE_SESSION_NOT_FOUND,
  ErrorCode.INVALID_SHARE_SESSION_EPOCH,
  ErrorCode.GROUP_AUTHORIZATION_FAILED,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
]

export function acknowledgeOutcomeOf(code: number, detail: string | null): AcknowledgeOutcome {
  if (code === ErrorCode.NONE) return { kind: 'confirmed' }
  const kind = REFUSALS.includes(code) ? 'refused' : 'unknown'
  return { kind, error: errorName(code), message: detail ?? errorMessage(code) }
}

/** One partition's acknowledgements for the next request. The broker applies all of them or none. */
export class PendingAcknowledgements {
  readonly partition: OwnedPartition
  /** The acknowledged ranges, keyed by first offset. */
  readonly #ranges = new Map<
    number,
    AcknowledgedRange & { readonly type: AcknowledgeType; readonly detail: AcknowledgementDetail | undefined }
  >()
  readonly #outcome = Promise.withResolvers<AcknowledgeOutcome>()

  constructor(partition: OwnedPartition) {
    this.partition = partition
  }

  get outcome(): Promise<AcknowledgeOutcome> {
    return this.#outcome.promise
  }

  get size(): number {
    return this.#ranges.size
  }

  get hasRenewal(): boolean {
    return [...this.#ranges.values()].some(({ type }) => type === AcknowledgeType.RENEW)
  }

  /**
   * Adds an acknowledgement, replacing a pending lock renewal for the same offset. Returns undefined if the offset
   * already has an acknowledgement of another type.
   */
  add(
    range: AcknowledgedRange,
    type: AcknowledgeType,
    detail?: AcknowledgementDetail,
  ): Promise<AcknowledgeOutcome> | undefined {
    const earlier = this.#ranges.get(range.firstOffset)?.type ?? type
    if (earlier !== type && earlier !== AcknowledgeType.RENEW) return undefined
    this.#ranges.set(range.firstOffset, { firstOffset: range.firstOffset, lastOffset: range.lastOffset, type, detail })
    return this.#outcome.promise
  }

  /** Only the first call counts. */
  settle(outcome: AcknowledgeOutcome | Promise<AcknowledgeOutcome>): void {
    this.#outcome.resolve(outcome)
  }

  /**
   * Returns the batches in ascending order without overlaps, as brokers require. Adjacent ranges that agree are merged.
   */
  batches(): AcknowledgementBatch[] {
    const batches: AcknowledgementBatch[] = []
    const ranges = [...this.#ranges.values()].toSorted((a, b) => a.firstOffset - b.firstOffset)
    for (const { firstOffset: from, lastOffset, type, detail } of ranges) {
      const previous = batches.at(-1)
      const firstOffset = Math.max(from, (previous?.lastOffset ?? -1) + 1)
      if (firstOffset > lastOffset) continue
      // A result belongs to one offset.
      const hasSameDetail =
        (previous?.result ?? detail?.result) === undefined &&
        previous?.error === detail?.error &&
        previous?.waitMs === detail?.waitMs &&
        previous?.isUnattempted === detail?.isUnattempted
      if (previous?.lastOffset === firstOffset - 1 && previous.acknowledgeTypes[0] === type && hasSameDetail) {
        previous.lastOffset = lastOffset
      } else {
        batches.push({ firstOffset, lastOffset, acknowledgeTypes: [type], ...detail })
      }
    }
    return batches
  }
}
