// The records that a share consumer has acquired: it renews their locks, and takes renewals and acknowledgements to a
// partition's next leader (decision 0137). A record's states:
//
//   locked → lost            the broker has refused a renewal, or none was confirmed for a lock's duration
//   locked, lost → accepting, returning → forgotten, once the acknowledgement has an outcome
//
// Kafka reports success for any offset below the start offset, although another consumer may
// have finished the record. Its success counts only while the lock is certain (decision 0177). A session
// `checksLocks` if its broker refuses such an acknowledgement instead. It `keepsLocks` if its locks pass to the next
// leader.

import type { Timer } from '#foundation/env/env.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { ErrorCode, isRetriable } from '#foundation/protocol/error-codes.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import type { ClientEnv } from '../client-env.ts'
import type { ConsumedRecord } from '../consumer/consumer.ts'
import type { OwnedPartition } from '../consumer/server-assigned-member.ts'
import type { AcknowledgedRange, AcknowledgementDetail, AcknowledgeOutcome } from './acknowledgements.ts'
import type { ClientShareSession } from './share-session.ts'

export interface ShareConsumerRecord extends ConsumedRecord {
  /** 1 for the first delivery. */
  readonly deliveryCount: number
  /** A release at this delivery count is final. 0 if the broker does not say. */
  readonly attempts: number
  /** Whether the broker stores a result with its acceptance. */
  readonly storesResult: boolean
}

/** `hand-back` is a release that costs no attempt, where the broker supports that. */
export type ShareAcknowledgeAction = 'accept' | 'release' | 'hand-back' | 'reject' | 'renew'

export interface HeldRecordsOptions {
  /** Renews the locks of unacknowledged records in the background (KIP-1222). */
  readonly renewLocks: boolean
  /** Called once if the lock of an unacknowledged record is lost, so that another consumer may receive the record. */
  readonly onLockLost?: (record: ShareConsumerRecord, reason: string) => void
}

export interface LeaderSessions {
  /** Asks for new metadata. */
  refresh(): void
  /** Undefined while the partition has no known leader. */
  sessionOf(partition: OwnedPartition): ClientShareSession | undefined
  /** The group's start offset, read after this call. Undefined if that fails. */
  startOffsetOf(partition: OwnedPartition, timeoutMs: number): Promise<number | undefined>
}

interface HeldRecord {
  readonly place: string
  readonly record: ShareConsumerRecord
  readonly partition: OwnedPartition
  state: 'locked' | 'lost' | 'accepting' | 'returning'
  session: ClientShareSession
  /**
   * How often the record was delivered to this consumer again. The refusal of an earlier request is then out of date.
   */
  redeliveries: number
  /**
   * The checks since the lock was acquired or a renewal was confirmed. Unlike the clock, they stand still while this
   * process does.
   */
  silentChecks: number
  /** Until this monotonic time, nothing suggests that `session` has lost the lock. */
  certainUntilMs: number
  /** A renewal is being retried. */
  isRecovering: boolean
}

const TYPES = {
  accept: AcknowledgeType.ACCEPT,
  release: AcknowledgeType.RELEASE,
  'hand-back': AcknowledgeType.RELEASE,
  reject: AcknowledgeType.REJECT,
  renew: AcknowledgeType.RENEW,
} as const
const RENEWALS_PER_LOCK = 3
/** Renewals also detect a failed leader, whose locks are lost long before they would expire. */
const RENEWAL_INTERVAL_MS_MAX = 3000
const RETRY_MS = 100
const UNPROVEN: AcknowledgeOutcome = {
  kind: 'unknown',
  message:
    'the lock may have been lost, and this broker reports success even if another consumer has finished the record',
}

const placeOf = ({ topic, partition, offset }: ShareConsumerRecord): string => `${topic} ${partition} ${offset}`

const rangeOf = ({ record }: HeldRecord): AcknowledgedRange => ({
  firstOffset: record.offset,
  lastOffset: record.offset,
})

/** Whether another session or leader may still take the acknowledgement. */
function mayBeRetried(outcome: AcknowledgeOutcome): boolean {
  if (outcome.kind === 'confirmed' || outcome === UNPROVEN) return false
  return outcome.error === undefined || outcome.error === 'FENCED_STATE_EPOCH' || isRetriable(ErrorCode[outcome.error])
}

export class HeldRecords {
  readonly #env: Pick<ClientEnv, 'clock' | 'timers'>
  readonly #options: HeldRecordsOptions
  readonly #leaders: LeaderSessions
  readonly #held = new Map<string, HeldRecord>()
  /** As the latest delivery has reported them. */
  #lockMs = Infinity
  #keepsLocks = false
  /** The held records that are locked or lost. */
  readonly #unacknowledged = new Set<HeldRecord>()
  #check: Timer | undefined
  #renewedMs = 0
  /** Shared by all records, so that their retries share a request. */
  #retryDelay: Promise<void> | undefined

  constructor(env: Pick<ClientEnv, 'clock' | 'timers'>, options: HeldRecordsOptions, leaders: LeaderSessions) {
    this.#env = env
    this.#options = options
    this.#leaders = leaders
  }

  get areAllAcknowledged(): boolean {
    return this.#unacknowledged.size === 0
  }

  /**
   * Returns false if the consumer is still working on the record, and has only got its lock back. The fetch was sent at
   * `sentMs`.
   */
  add(record: ShareConsumerRecord, partition: OwnedPartition, session: ClientShareSession, sentMs: number): boolean {
    this.#lockMs = session.lockTimeoutMs ?? Infinity
    this.#keepsLocks = session.keepsLocks
    if (this.#held.size === 0) this.#renewedMs = this.#env.clock.monotonicMs()
    this.#scheduleCheck()
    const place = placeOf(record)
    const certainUntilMs = sentMs + this.#lockMs
    const earlier = this.#held.get(place)
    if (earlier !== undefined) {
      const isSame =
        earlier.partition.topicId === partition.topicId && earlier.record.timestampMs === record.timestampMs
      if (this.#keepsLocks && isSame && (earlier.state === 'locked' || earlier.state === 'accepting')) {
        Object.assign(earlier.record, { deliveryCount: record.deliveryCount })
        earlier.session = session
        earlier.redeliveries++
        earlier.silentChecks = 0
        earlier.certainUntilMs = certainUntilMs
        return false
      }
      this.#lose(earlier, 'the record was delivered again')
      this.#unacknowledged.delete(earlier)
    }
    const held: HeldRecord = {
      place,
      record,
      partition,
      session,
      state: 'locked',
      redeliveries: 0,
      silentChecks: 0,
      certainUntilMs,
      isRecovering: false,
    }
    this.#held.set(place, held)
    this.#unacknowledged.add(held)
    return true
  }

  /** `text` is the result of an accepted record, or else why it failed. Never rejects. */
  acknowledge(
    record: ShareConsumerRecord,
    action: ShareAcknowledgeAction,
    text?: string | AcknowledgementDetail,
  ): Promise<AcknowledgeOutcome> {
    const held = this.#held.get(placeOf(record))
    if (held?.record !== record || held.state === 'accepting' || held.state === 'returning') {
      return Promise.resolve({ kind: 'refused', message: 'this consumer does not hold the record' })
    }
    if (action !== 'renew') {
      held.state = action === 'accept' ? 'accepting' : 'returning'
      this.#unacknowledged.delete(held)
    }
    if (action === 'hand-back') return this.#send(held, TYPES[action], { isUnattempted: true })
    if (typeof text !== 'string') return this.#send(held, TYPES[action], text)
    return this.#send(held, TYPES[action], action === 'accept' ? { result: text } : { error: text })
  }

  handBackAll(): void {
    for (const { record, state } of this.#held.values())
      if (state === 'locked') void this.acknowledge(record, 'hand-back')
  }

  /** Needs no turn of the event loop, so a caller that keeps the loop busy can call it between two pieces of work. */
  renewIfDue(): void {
    if (this.#env.clock.monotonicMs() - this.#renewedMs >= this.#intervalMs) this.#renewAll()
  }

  onSessionEnded(session: ClientShareSession, reason: string): void {
    for (const held of this.#held.values()) {
      if (held.session !== session) continue
      if (!this.#keepsLocks) this.#lose(held, reason)
      else if (held.state === 'locked' && this.#options.renewLocks) void this.#renew(held)
    }
  }

  /** Ends renewals and retries. */
  clear(): void {
    this.#check?.cancel()
    this.#held.clear()
    this.#unacknowledged.clear()
  }

  get #intervalMs(): number {
    return Math.min(this.#lockMs / RENEWALS_PER_LOCK, RENEWAL_INTERVAL_MS_MAX)
  }

  #hasExpired({ silentChecks }: HeldRecord): boolean {
    return silentChecks > this.#lockMs / this.#intervalMs
  }

  #isCertain(held: HeldRecord): boolean {
    return this.#env.clock.monotonicMs() < held.certainUntilMs && !this.#hasExpired(held)
  }

  #scheduleCheck(): void {
    if (!this.#options.renewLocks && this.#options.onLockLost === undefined && !this.#keepsLocks) return
    this.#check ??= this.#env.timers.after(this.#intervalMs, () => {
      this.#check = undefined
      for (const held of this.#held.values()) {
        held.silentChecks++
        if (this.#hasExpired(held)) this.#lose(held, 'its lock has expired')
      }
      this.#renewAll()
      if (this.#held.size > 0) this.#scheduleCheck()
    })
  }

  #renewAll(): void {
    this.#renewedMs = this.#env.clock.monotonicMs()
    const sessions = new Set<ClientShareSession>()
    for (const held of this.#held.values()) {
      // The record's renewal or acknowledgement leaves now, although a busy event loop may read the response much
      // later.
      if (this.#options.renewLocks && this.#isCertain(held)) held.certainUntilMs = this.#renewedMs + this.#lockMs
      if (held.state === 'locked' && this.#options.renewLocks) void this.#renew(held)
      sessions.add(held.session)
    }
    for (const session of sessions) session.flush()
  }

  async #renew(held: HeldRecord): Promise<void> {
    if (held.isRecovering) return
    const outcome = await this.#send(held, AcknowledgeType.RENEW)
    held.isRecovering = false
    if (outcome.kind === 'confirmed') held.silentChecks = 0
    // In these two cases the lock may still be held. If no later renewal is confirmed, it expires.
    else if (outcome.error !== 'REQUEST_TIMED_OUT' && outcome !== UNPROVEN) this.#lose(held, outcome.message)
  }

  /** Retries while the record's state stays, and its lock may still be held. */
  async #send(held: HeldRecord, type: AcknowledgeType, detail?: AcknowledgementDetail): Promise<AcknowledgeOutcome> {
    const { state, partition } = held
    let outcome: AcknowledgeOutcome
    let mayBeApplied = false
    do {
      const { redeliveries, session } = held
      outcome = await (session.checksLocks
        ? session.acknowledge(partition, rangeOf(held), type, detail)
        : this.#sendUnchecked(held, type, detail))
      mayBeApplied ||= outcome.kind === 'unknown'
      if (outcome.kind === 'confirmed' || !this.#keepsLocks || !this.#isHeld(held)) break
      if (redeliveries === held.redeliveries && !mayBeRetried(outcome)) break
      held.isRecovering = true
      await this.#findLeader(held)
    } while (this.#isHeld(held) && held.state === state && !this.#hasExpired(held))
    if (type !== AcknowledgeType.RENEW && this.#isHeld(held)) this.#held.delete(held.place)
    return outcome.kind === 'refused' && mayBeApplied ? { ...outcome, kind: 'unknown' } : outcome
  }

  /**
   * One attempt at a broker whose success may prove nothing. A lock that was handed over is first proven with a
   * renewal.
   */
  async #sendUnchecked(
    held: HeldRecord,
    type: AcknowledgeType,
    detail?: AcknowledgementDetail,
  ): Promise<AcknowledgeOutcome> {
    const mayProve = this.#keepsLocks && this.#options.renewLocks && held.state !== 'lost'
    // A hand-back does not wait, because the consumer may be closing.
    if (type !== AcknowledgeType.RENEW && detail?.isUnattempted !== true && mayProve && !this.#isCertain(held)) {
      const renewal = await this.#sendUnchecked(held, AcknowledgeType.RENEW)
      if (renewal.kind !== 'confirmed' && mayBeRetried(renewal)) return { ...renewal, kind: 'refused' }
    }
    const { session, partition, record } = held
    const sentMs = this.#env.clock.monotonicMs()
    const outcome = await session.acknowledge(partition, rangeOf(held), type, detail)
    // A session that has only just connected did not know its node before.
    if (outcome.kind !== 'confirmed' || session.checksLocks) return outcome
    if (type !== AcknowledgeType.RENEW) return this.#isCertain(held) ? outcome : UNPROVEN
    if (!this.#isCertain(held)) {
      // Chronik stores the start offset with each renewal. If it has not passed the record since, the renewal was not
      // ignored.
      const startOffset = mayProve ? await this.#leaders.startOffsetOf(partition, this.#intervalMs) : undefined
      if (startOffset === undefined || startOffset > record.offset || held.session !== session) return UNPROVEN
    }
    held.certainUntilMs = Math.max(held.certainUntilMs, sentMs + this.#lockMs)
    held.silentChecks = 0
    return outcome
  }

  async #findLeader(held: HeldRecord): Promise<void> {
    this.#leaders.refresh()
    await (this.#retryDelay ??= sleepFor(this.#env.timers, RETRY_MS).then(() => (this.#retryDelay = undefined)))
    held.certainUntilMs = -Infinity
    if (this.#isHeld(held)) held.session = this.#leaders.sessionOf(held.partition) ?? held.session
  }

  #isHeld(held: HeldRecord): boolean {
    return this.#held.get(held.place) === held
  }

  /** The record stays held, so that the broker decides the outcome of its acknowledgement. */
  #lose(held: HeldRecord, reason: string): void {
    if (held.state !== 'locked' || !this.#isHeld(held)) return
    held.state = 'lost'
    held.certainUntilMs = -Infinity
    this.#options.onLockLost?.(held.record, reason)
  }
}
