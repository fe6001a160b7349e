// The fetch part of one ShareFetch request:
//
//   the request's acknowledgements are durable → leadership is confirmed → acquire → nothing? wait in line for records or the
// deadline
//
// Records are acquired last, just before the response is sent, so no lock is held while the request waits for a disk or
// another node, and an acquisition never has to be undone. A deposed leader must not deliver records that were accepted
// on its successor. Each partition's leadership is therefore confirmed once after the request arrives, by the write of
// its acknowledgements or else by a read barrier (law R9 in docs/laws.md).
//
// Records that have failed repeatedly (`suspects`) get a response of their own, and a last attempt needs a permit from
// `last-attempts.ts`. Under a rate or concurrency limit, each record needs one from the partition's `LimitGate`.
//
// A consumer with `keepsLocks` goes on using its inherited locks.

import { assert } from '#foundation/base/assert.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ShareTopicPartition } from '#foundation/protocol/share-state-port.ts'
import {
  type AcquiredOffsets,
  Acquisition,
  type AcquisitionRequest,
  type AcquirableRecordClass,
} from '../delivery/acquisition.ts'
import { DeliveredBatches } from '../delivery/cached-read.ts'
import type { SharePartition } from '../delivery/share-partition.ts'
import type { SharePartitions } from '../delivery/share-partitions.ts'
import { SHARE_SUCCESS, type ShareErrorStatus, type ShareSourceReplica } from '../ports.ts'
import { isLastAttemptNext, type LastAttemptPartition, type LastAttemptIsolation } from './last-attempts.ts'
import type { SessionPartitionLink, ShareSession } from './share-sessions.ts'
import type { WaitingShareFetch } from '../delivery/share-partition-types.ts'

export interface ShareClientConnection {
  /** In the format of `principalText`. */
  readonly principal: string
  /** Returns the local replica if there is one and the caller may read it for the group, otherwise an error code. */
  access(partition: ShareTopicPartition): ShareSourceReplica | ErrorCode
  /**
   * Reserves memory for a response of `bytes` in all. Returns false if there is none; a first batch of any size needs
   * only some.
   */
  reserveResponse(bytes: number, isFirstBatch: boolean): boolean
  /** Charges the bytes to the caller's quota. Returns false if the quota is exhausted. */
  mayFetch(bytes: number): boolean
  refundFetch(bytes: number): void
  onConnectionClosed(callback: () => void): () => void
  /** Called when a fetch starts, so that the connection can end it for the requests behind it. */
  onFetching?(fetch: Pick<ShareFetchOperation, 'expedite' | 'interrupt'>): void
}

/** Calls back after the delay, or earlier if ACLs change or the node stops. Returns a function that cancels it. */
export type LongPollTimer = (delayMs: number, callback: () => void) => () => void

export interface AcquisitionLimits extends Omit<AcquisitionRequest, 'memberId'> {
  readonly maxWaitMs: number
  readonly minBytes: number
  readonly maxBytes: number
}

export interface ShareFetchOperationOptions {
  readonly longPoll: LongPollTimer
  readonly partitions: SharePartitions
  readonly lastAttempts: Pick<LastAttemptIsolation, 'permit' | 'onDelivered'>
  readonly session: ShareSession
  readonly caller: ShareClientConnection
  readonly limits: AcquisitionLimits
  /** The request's acknowledgements, by `topicPartitionKey`. */
  readonly acknowledged: ReadonlyMap<string, Promise<ShareErrorStatus>>
}

export interface ShareFetchPartitionResult extends ShareTopicPartition {
  readonly outcome: ShareErrorStatus
  readonly acquired: readonly AcquiredOffsets[]
  readonly batches: DeliveredBatches | undefined
}

interface Target {
  readonly key: string
  readonly of: ShareTopicPartition
  attachment: SessionPartitionLink | undefined
  errorCode: ErrorCode
  isConfirmed: boolean
}

export class ShareFetchOperation implements WaitingShareFetch {
  readonly #options: ShareFetchOperationOptions
  readonly #targets: Target[]
  readonly #result = Promise.withResolvers<ShareFetchPartitionResult[]>()
  readonly #fetched: ShareFetchPartitionResult[] = []
  /** The number of writes and read barriers that must complete before acquiring. */
  #outstanding = 0
  #cancelDeadline: (() => void) | undefined
  /** True once the fetch must respond without waiting for more records. */
  #isDue: boolean
  #isFinished = false
  #hasAskedGate = false

  constructor(options: ShareFetchOperationOptions) {
    this.#options = options
    this.#isDue = options.limits.maxWaitMs <= 0 || options.session.partitions.size === 0
    this.#targets = Array.from(options.session.partitions, ([key, of]) => ({
      key,
      of,
      attachment: undefined,
      errorCode: ErrorCode.NONE,
      isConfirmed: false,
    }))
  }

  run(): Promise<ShareFetchPartitionResult[]> {
    const { session, limits, longPoll, acknowledged } = this.#options
    assert(session.fetch === undefined, 'a share session has two fetches in progress')
    session.fetch = this
    this.#options.caller.onFetching?.(this)
    if (!this.#isDue) this.#cancelDeadline = longPoll(limits.maxWaitMs, () => this.expedite())
    for (const target of this.#targets) {
      this.#attach(target)
      const outcome = acknowledged.get(target.key)
      if (outcome === undefined) this.#confirmIfWanted(target)
      else this.#await(outcome, ({ errorCode }) => (target.isConfirmed = errorCode === ErrorCode.NONE))
    }
    // Also wait for the acknowledgements of partitions that the request removed from the session.
    if (acknowledged.size > 0) this.#await(Promise.all(acknowledged.values()), () => undefined)
    this.wake()
    return this.#result.promise
  }

  wake(): void {
    if (this.#isFinished || this.#outstanding > 0) return
    const { session, lastAttempts } = this.#options
    for (const target of this.#targets) {
      if (target.attachment?.partition.isOpen === false) this.#attach(target)
      // A Kafka client that knows the new leader may have discarded its acknowledgements for the old one.
      if (!session.keepsLocks) target.attachment?.partition.dropInherited(session.memberId)
      this.#confirmIfWanted(target)
    }
    if (this.#outstanding > 0) return
    const ready = this.#targets.filter(isDeliverable)
    const isDue = (): boolean => this.#isDue || this.#targets.some(({ errorCode }) => errorCode !== ErrorCode.NONE)
    const permit = lastAttempts.permit(session, firstLastAttempt(ready, session))
    let wanted: readonly Target[] = []
    // 'free' allows a normal fetch, and 'paused' and 'asking' allow none for now. Any other permit names the partition
    // whose last attempt may be delivered.
    if (permit === 'free') {
      if (isDue() || this.#hasMinBytes(ready)) this.#acquire((wanted = ready), 'suspects')
    } else if (permit !== 'paused' && permit !== 'asking') {
      wanted = ready.filter(({ attachment }) => attachment!.partition === permit.partition)
      this.#acquire(wanted, 'last-attempt')
      if (this.#fetched.length > 0) lastAttempts.onDelivered(session)
    }
    const awaitsGate = this.#hasAskedGate && this.#keepDemands(wanted)
    if (this.#fetched.length > 0 || (permit !== 'asking' && !awaitsGate && isDue())) this.#finish()
  }

  /** Responds with the records that are available now. */
  expedite(): void {
    this.#isDue = true
    this.wake()
  }

  /** Responds without records. */
  interrupt(): void {
    if (!this.#isFinished) this.#finish()
  }

  #attach(target: Target): void {
    const { session, partitions, caller } = this.#options
    target.attachment?.partition.removeWaiter(this)
    target.attachment = undefined
    target.isConfirmed = false
    const source = caller.access(target.of)
    if (typeof source === 'number') {
      target.errorCode = source
      return
    }
    const attached = session.attachment(target.key)
    // Suppress `wake` during `open`. Opening may close a share partition of an earlier leader epoch, which wakes other
    // fetches and, through them, this one.
    this.#outstanding++
    const partition = attached?.partition ?? partitions.open({ ...target.of, groupId: session.groupId }, source)
    this.#outstanding--
    if (partition === undefined) {
      target.errorCode = ErrorCode.NOT_LEADER_OR_FOLLOWER
      return
    }
    target.attachment = attached ?? session.attach(target.key, partition)
    partition.addWaiter(this)
  }

  /** Confirms leadership only if records are available, so that an idle consumer causes no traffic between nodes. */
  #confirmIfWanted(target: Target): void {
    const { attachment } = target
    if (attachment === undefined || target.errorCode !== ErrorCode.NONE) return
    const { partition } = attachment
    if (attachment.verification === 'needed' && partition.isLoaded) this.#verify(attachment)
    if (target.isConfirmed || !partition.hasAvailable()) return
    this.#await(partition.source.confirmLeadership(), (errorCode) => {
      target.isConfirmed = errorCode === ErrorCode.NONE
      if (!target.isConfirmed) target.errorCode = ErrorCode.NOT_LEADER_OR_FOLLOWER
    })
  }

  /**
   * Asks the share coordinator whether the state in memory is current. The check runs in the background, so that an
   * unavailable coordinator blocks no other partition. May outlive this request.
   */
  #verify(attachment: SessionPartitionLink): void {
    attachment.verification = 'running'
    void attachment.partition.verify().then((isVerified) => {
      attachment.verification = isVerified ? 'done' : 'needed'
      attachment.partition.wakeSoon()
    })
  }

  #await<T>(promise: Promise<T>, onResolved: (value: T) => void): void {
    this.#outstanding++
    void promise.then((value) => {
      onResolved(value)
      this.#outstanding--
      this.wake()
    })
  }

  /**
   * Withdraws this fetch's demand for permits from all partitions except `wanted`. Returns whether the gate of a wanted
   * partition still awaits the coordinator's first response to that demand.
   */
  #keepDemands(wanted: readonly Target[]): boolean {
    const kept = new Set(wanted.filter(({ errorCode }) => errorCode === ErrorCode.NONE))
    for (const target of this.#targets) if (!kept.has(target)) target.attachment?.partition.gate?.withdraw(this)
    return [...kept].some(({ attachment }) =>
      attachment?.partition.gateFor(this.#options.session.limiter)?.isAskingFor(this),
    )
  }

  #hasMinBytes(ready: readonly Target[]): boolean {
    const { minBytes, maxBytes } = this.#options.limits
    if (minBytes <= 1) return true
    const bytes = ready.reduce((sum, target) => sum + (target.attachment!.partition.records?.bytes() ?? 0), 0)
    return bytes >= Math.min(minBytes, maxBytes)
  }

  /**
   * Acquires records from the ready partitions. `scope` applies only to the first partition that yields records; later
   * ones yield only ordinary records.
   */
  #acquire(ready: readonly Target[], scope: AcquirableRecordClass): void {
    const { session, caller, limits } = this.#options
    let { maxRecords } = limits
    let bytes = 0
    let awaitedTopicId: string | undefined
    const admit = (batchBytes: number): boolean => {
      // KIP-74: the first batch goes out even if it exceeds the limit.
      if (bytes > 0 && bytes + batchBytes > limits.maxBytes) return false
      if (!caller.reserveResponse(bytes + batchBytes, bytes === 0)) return false
      if (!caller.mayFetch(batchBytes)) {
        this.#isDue = true
        return false
      }
      bytes += batchBytes
      return true
    }
    for (const target of ready) {
      if (maxRecords <= 0 || limits.maxBytes <= 0) break
      // While a limited partition awaits a permit, skip other topics. A busy one would otherwise complete every fetch
      // before the permit arrives.
      if (awaitedTopicId !== undefined && awaitedTopicId !== target.of.topicId) continue
      // ACLs may have changed while the request waited.
      const source = caller.access(target.of)
      if (typeof source === 'number') {
        target.errorCode = source
        continue
      }
      assert(target.isConfirmed, 'a share fetch acquires before the leadership is confirmed (law R9)')
      const gate = target.attachment!.partition.gateFor(session.limiter)
      this.#hasAskedGate ||= gate !== undefined
      const allowed = gate?.ask(this, maxRecords, session.limiter) ?? maxRecords
      if (allowed === 0) {
        if (this.#fetched.length === 0 && gate?.isAskingFor(this) === true) awaitedTopicId = target.of.topicId
        continue
      }
      const isRecordLimit = limits.isRecordLimit || gate !== undefined
      const acquisition = new Acquisition(
        { ...limits, maxRecords: allowed, isRecordLimit, memberId: session.memberId, retry: session.retry },
        this.#fetched.length === 0 ? scope : 'ordinary',
      )
      const batches = new DeliveredBatches()
      const bytesBefore = bytes
      target.attachment!.partition.records?.acquire(acquisition, batches, admit)
      // Whole batches were admitted, but the response may carry only excerpts.
      if (bytes - bytesBefore > batches.bytes) caller.refundFetch(bytes - bytesBefore - batches.bytes)
      if (acquisition.count === 0) continue
      gate?.use(acquisition.count)
      maxRecords -= acquisition.count
      source.countFetched(batches.bytes, acquisition.count)
      this.#fetched.push({ ...target.of, outcome: SHARE_SUCCESS, acquired: acquisition.spans, batches })
      session.partitions.delete(target.key)
      session.partitions.set(target.key, target.of)
      this.#leave(target)
      if (acquisition.isIsolated) break
    }
  }

  #leave(target: Target): SharePartition | undefined {
    const partition = target.attachment?.partition
    partition?.removeWaiter(this)
    target.attachment = undefined
    return partition
  }

  #finish(): void {
    assert(!this.#isFinished, 'a share fetch is answered twice')
    this.#isFinished = true
    this.#options.session.fetch = undefined
    this.#cancelDeadline?.()
    for (const target of this.#targets) {
      const { errorCode } = target
      const problem = this.#leave(target)?.problem ?? SHARE_SUCCESS
      const outcome = errorCode === ErrorCode.NONE ? problem : { errorCode, errorMessage: null }
      if (outcome.errorCode === ErrorCode.NONE) continue
      this.#fetched.push({ ...target.of, outcome, acquired: [], batches: undefined })
    }
    this.#result.resolve(this.#fetched)
  }
}

function isDeliverable({ attachment, isConfirmed, errorCode }: Target): boolean {
  if (attachment?.verification !== 'done' || !isConfirmed || errorCode !== ErrorCode.NONE) return false
  return attachment.partition.hasAvailable()
}

function firstLastAttempt(ready: readonly Target[], session: ShareSession): LastAttemptPartition | undefined {
  const target = ready.find(({ attachment }) => isLastAttemptNext(attachment!.partition, session))
  return target && { key: target.key, partition: target.attachment!.partition }
}
