// Decides whether an idempotent producer's batch is next in sequence, a duplicate, or too early. It uses the producer
// state, and the batches that are missing but will be retried (`missing-batches.ts`).

import type { Offset } from '#foundation/base/brand.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import {
  baseSequenceAt,
  isControlAt,
  isTransactionalAt,
  producerEpochAt,
  producerIdAt,
} from '#foundation/records/batch-header.ts'
import type { PeerCondition, ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { AWAITED_MS, gapWaitMs, type MissingBatchSlots, MissingBatchTracker } from './missing-batches.ts'
import type { ProducerState, SequenceCheck } from './producer-state.ts'

/** A partition's first leader epoch. In later epochs, a producer may have sent batches to another node before. */
const FIRST_EPOCH = 1

export type SequenceValidationResult =
  | SequenceCheck
  /** The batch follows one that was rejected and will be retried. */
  | { readonly kind: 'early'; readonly error: ErrorCode; readonly detail: string }
  /**
   * The producer's entry may have been evicted to free memory, so the batch could be a retry of a stored one (law R12
   * in docs/laws.md).
   */
  | { readonly kind: 'unprovable' }

export interface SequenceValidatorOptions {
  readonly log: Pick<ReplicatedLog, 'role'>
  readonly state: ProducerState
  /** The node-wide limit on the producers whose missing batches are tracked. */
  readonly slots: MissingBatchSlots
  /** Whether the state covers the whole log. */
  readonly isLoaded: () => boolean
  readonly nowMs: () => number
  /** For how long this replica has been the leader. */
  readonly ledForMs: () => number
}

export class SequenceValidator {
  readonly #options: SequenceValidatorOptions
  #missing: MissingBatchTracker
  /**
   * When a sequence gap was last seen while another node was silent (unresponsive, but not known to be down), and so
   * might still hold the missing batch.
   */
  #silentMs = -Infinity

  constructor(options: SequenceValidatorOptions) {
    this.#options = options
    this.#missing = new MissingBatchTracker(options.slots)
  }

  /** Takes over the batches that were rejected before the partition was open. Call it before any other method. */
  adopt(missing: MissingBatchTracker): void {
    this.#missing = missing
  }

  /**
   * Validates a batch with a producer id before its append. Requires `isLoaded`. With `startsAtZero`, each transaction
   * has its own producer epoch and must begin at sequence 0; see `ProducerState.check`.
   */
  check(batch: Uint8Array, startsAtZero = false, host?: { peerCondition(): PeerCondition }): SequenceValidationResult {
    const producerId = producerIdAt(batch, 0)
    const verdict = this.#options.state.check(batch, 0, startsAtZero)
    const isKnown = this.#options.state.knowsSequence(producerId, producerEpochAt(batch, 0))
    const mayBeEarly = verdict.kind === 'out-of-order' || (verdict.kind === 'next' && !isKnown)
    if (!mayBeEarly) return verdict
    // An out-of-order error is no safer than an append, because clients then resend the batch in a new epoch.
    if (this.#mayBeFromEvicted(batch)) return { kind: 'unprovable' }
    const nowMs = this.#options.nowMs()
    const expected =
      verdict.kind === 'out-of-order'
        ? verdict.expected
        : this.#options.state.expectedFirstSequence(producerId, producerEpochAt(batch, 0))
    if (isKnown) this.#missing.forgetBefore(producerId, expected)
    const { epoch } = this.#options.log.role
    this.#missing.restartWait(producerId, epoch, nowMs)
    const missing = this.#missing.missingBefore(batch, 0, nowMs)
    if (missing !== undefined) {
      const { sequence, error } = missing
      if (error !== undefined) return early(sequence, error)
      return isKnown ? verdict : { kind: 'out-of-order', expected: sequence, detail: whatIsMissing(sequence) }
    }
    // The missing batch may be unknown here: another leader may have rejected it, or the tracker may have been full.
    const hasOverflowed = this.#missing.hasOverflowed(nowMs)
    // Silent peers may have elected a successor, which has the missing batch.
    const mayBeDeposed = isKnown && host?.peerCondition() === 'silent'
    if (epoch <= FIRST_EPOCH && !hasOverflowed && !mayBeDeposed) return verdict
    const ledForMs = hasOverflowed ? 0 : this.#options.ledForMs()
    const peers = host?.peerCondition() ?? 'silent'
    if (peers === 'silent') this.#silentMs = nowMs
    // Keep the long wait for a while after the silent node recovers or dies. Only then does the producer's request to
    // that node fail, so that it resends the missing batch.
    const wasSilent = nowMs - this.#silentMs <= AWAITED_MS
    const waitMs = gapWaitMs({ hasState: isKnown, ledForMs, peers: wasSilent ? 'silent' : peers })
    return this.#missing.mayGapStillFill(batch, 0, { expected, hasState: isKnown, waitMs }, nowMs)
      ? early(expected, ErrorCode.NOT_LEADER_OR_FOLLOWER)
      : verdict
  }

  /**
   * Evicted producers are remembered as ranges of ids. A range may include a transactional producer's id, but such a
   * producer is never evicted (law R12.6).
   */
  #mayBeFromEvicted(batch: Uint8Array): boolean {
    if (isTransactionalAt(batch, 0)) return false
    const { evicted } = this.#options.state
    return evicted.mayHaveWritten(producerIdAt(batch, 0), producerEpochAt(batch, 0), baseSequenceAt(batch, 0))
  }

  /**
   * Records that a batch was rejected and may be accepted on retry. `error` is the producer's error code if it is
   * transient. Batches without a producer id are ignored.
   */
  onRejected(batch: Uint8Array, error: ErrorCode | undefined): void {
    const producerId = producerIdAt(batch, 0)
    if (producerId < 0) return
    if (this.isWritten(batch)) return
    const producerEpoch = producerEpochAt(batch, 0)
    const sequence = baseSequenceAt(batch, 0)
    const { role } = this.#options.log
    const ledEpoch = role.kind === 'leader' ? role.epoch : undefined
    this.#missing.add(producerId, { producerEpoch, sequence, error, sinceMs: this.#options.nowMs(), ledEpoch })
  }

  /** Records that a batch has an invalid record, so that its producer will not retry it. */
  onInvalid(batch: Uint8Array): void {
    this.#missing.stopAwaiting(batch)
  }

  /** True if the batch's sequences are in the log, so that it will not be appended. */
  isWritten(batch: Uint8Array): boolean {
    if (producerIdAt(batch, 0) < 0 || !this.#options.isLoaded()) return false
    const { kind } = this.#options.state.check(batch, 0)
    return kind === 'duplicate' || kind === 'old-duplicate'
  }

  /** Forgets the missing batches whose producers have given up by `nowMs`. */
  expire(nowMs: number): void {
    this.#missing.expire(nowMs)
  }

  /** Records the batches from offset `from` on, which a truncation removes, as missing until they are retried. */
  markTruncatedMissing(from: Offset): void {
    const sinceMs = this.#options.nowMs()
    const error = ErrorCode.NOT_LEADER_OR_FOLLOWER
    for (const { producerId, producerEpoch, batches } of this.#options.state.entries(from)) {
      for (const { baseOffset, firstSequence: sequence } of batches) {
        if (baseOffset >= from) {
          this.#missing.add(producerId, { producerEpoch, sequence, error, sinceMs, ledEpoch: undefined })
        }
      }
    }
  }

  /** Call after a batch was appended and applied to the producer state. */
  onBatchAppended(batches: Uint8Array, at: number, nowMs: number): void {
    if (this.#missing.size === 0) return
    if (!isControlAt(batches, at)) return this.#missing.markAppended(batches, at, nowMs)
    // A marker ends the wait for its transaction's missing batches. If it bumped the producer epoch, batches of the new
    // epoch are still awaited.
    const producerId = producerIdAt(batches, at)
    const epoch = producerEpochAt(batches, at)
    const entry = this.#options.state.get(producerId)
    const beganEpoch = entry?.batches.length === 0 && entry.marker?.isSequenceUnknown === false
    this.#missing.forgetUpToEpoch(producerId, beganEpoch ? epoch - 1 : epoch)
  }
}

function early(sequence: number, error: ErrorCode): SequenceValidationResult {
  return { kind: 'early', error, detail: whatIsMissing(sequence) }
}

function whatIsMissing(sequence: number): string {
  return `a batch arrived before sequence ${sequence}, which is not in the log yet`
}
