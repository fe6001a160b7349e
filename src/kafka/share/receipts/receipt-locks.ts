// The partition leader's side of consuming from a share group over HTTP. An HTTP consumer has no share session. Each
// acquisition locks its records under a new holder id instead of a member id, and the consumer acknowledges with
// receipts. A lock ends with an acknowledgement or expires.
//
// A `PartitionLease` keeps the share partition in memory meanwhile. Under a rate or concurrency limit, each record
// needs a permit from the partition's gate.

import type { NodeId } from '#foundation/base/brand.ts'
import type { Env } from '#foundation/env/env.ts'
import { raceTimeout, RetryLoop } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { Acknowledgement } from '../delivery/acknowledgements.ts'
import { Acquisition } from '../delivery/acquisition.ts'
import { DeliveredBatches } from '../delivery/cached-read.ts'
import type { SharePartitions } from '../delivery/share-partitions.ts'
import type { LimitGate, PermitAsker } from '../limits/limit-gate.ts'
import {
  SHARE_NOT_LEADER,
  type ShareCluster,
  type ShareErrorStatus,
  type SharePartitionId,
  sharePartitionKey,
} from '../ports.ts'
import { PartitionLease } from './partition-lease.ts'
import type {
  AcknowledgeRequest,
  AcknowledgeResponse,
  AcquireRequest,
  AcquireResponse,
  QueueId,
  ReceiptLockService,
  UndoAcquireRequest,
} from './receipt-rpc.ts'

export interface ReceiptLocksOptions {
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly cluster: Pick<ShareCluster, 'source' | 'groupConfigs'>
  readonly partitions: SharePartitions
  readonly announceRecords: (to: NodeId, queue: QueueId) => void
  /** Called with acknowledgements once they are durable. */
  readonly onAcknowledged: (acknowledgements: readonly Acknowledgement[]) => void
}

type AcknowledgedRecord = AcknowledgeRequest['records'][number]

/**
 * An acquisition waits this long for state that is loading or records that are being read. It is far below the caller's
 * timeout.
 */
const READINESS = { delay: { firstMs: 1, maxMs: 20 }, timeoutMs: 1_000 }
const NOT_READY: ShareErrorStatus = {
  errorCode: ErrorCode.OFFSET_NOT_AVAILABLE,
  errorMessage: "The leader is still loading the group's state or the records.",
}
const NOT_HELD: ShareErrorStatus = {
  errorCode: ErrorCode.INVALID_RECORD_STATE,
  errorMessage:
    "The record was already acknowledged or cancelled, its lock has expired, or the partition's leader has failed.",
}

export class ReceiptLocks implements ReceiptLockService {
  readonly #options: ReceiptLocksOptions
  /** Keyed by `sharePartitionKey`. */
  readonly #leases = new Map<string, PartitionLease>()
  /** The holders whose acquisition is in progress and was not undone. */
  readonly #acquiring = new Set<string>()
  #isClosed = false

  constructor(options: ReceiptLocksOptions) {
    this.#options = options
  }

  /** Does not wait for new records. If it acquires nothing, the calling node is told once when that changes. */
  async acquire(request: AcquireRequest, from: NodeId): Promise<AcquireResponse> {
    const { holder, membership } = request
    const loop = new RetryLoop(this.#options.env, READINESS)
    const problems = new Map<number, ShareErrorStatus>()
    let acquired: AcquireResponse['acquired'] = []
    // The loop polls, so it needs no call from a gate.
    const asker: PermitAsker = { wake: () => undefined }
    const gates = new Set<LimitGate>()
    this.#acquiring.add(holder)
    do {
      problems.clear()
      const ready: PartitionLease[] = []
      for (const partition of request.partitions) {
        const lease = this.#lease(request, partition)
        // The state in memory must not predate an offset reset. That is checked again for each `membership`, which
        // changes whenever the calling node rejoins the group.
        const isVerified = lease?.isVerifiedFor(from, membership) === true
        if (lease === undefined) problems.set(partition, SHARE_NOT_LEADER)
        else if (isVerified && lease.partition.hasAvailable()) {
          const gate = lease.partition.gateFor()
          if (gate !== undefined) gates.add(gate)
          if (gate === undefined || gate.ask(asker, request.maxRecords) > 0) ready.push(lease)
          else if (gate.isAskingFor(asker)) problems.set(partition, NOT_READY)
          else lease.announceRecordsTo(from)
        } else if (isVerified && lease.partition.isLoaded) lease.announceRecordsTo(from)
        else problems.set(partition, problemOf(lease))
      }
      const confirmed = await this.#confirmLeadership(ready, problems)
      if (!this.#acquiring.has(holder)) break
      acquired = this.#acquireFrom(confirmed, request)
      if (acquired.length === 0)
        for (const lease of confirmed) problems.set(lease.partition.id.partition, problemOf(lease))
    } while (acquired.length === 0 && [...problems.values()].includes(NOT_READY) && (await loop.again()))
    this.#acquiring.delete(holder)
    for (const gate of gates) gate.withdraw(asker)
    const reported = [...problems].filter(([, problem]) => acquired.length === 0 || problem !== NOT_READY)
    return { acquired, unavailable: reported.map(([partition, problem]) => ({ partition, ...problem })) }
  }

  /** Each record succeeds or fails on its own. The request must not name a record twice. */
  async acknowledge({ groupId, records }: AcknowledgeRequest): Promise<AcknowledgeResponse> {
    return { results: await Promise.all(records.map((record) => this.#acknowledge(groupId, record))) }
  }

  undoAcquire({ groupId, topicId, holder, partitions }: UndoAcquireRequest): null {
    this.#acquiring.delete(holder)
    for (const { partition, fromOffset } of partitions) {
      this.#options.partitions.get({ groupId, topicId, partition })?.undoAcquire(holder, fromOffset)
    }
    return null
  }

  close(): void {
    this.#isClosed = true
    for (const lease of [...this.#leases.values()]) lease.end()
  }

  /** Returns undefined unless this node leads the partition. */
  #lease({ groupId, topicId, startsAtEarliest }: AcquireRequest, index: number): PartitionLease | undefined {
    const { env, cluster, partitions, announceRecords } = this.#options
    const id = { groupId, topicId, partition: index }
    const key = sharePartitionKey(id)
    const source = this.#isClosed ? undefined : cluster.source(id)
    const partition = source && partitions.open(id, source)
    if (partition === undefined) return undefined
    // A lease ends when its share partition closes, so a known one belongs to the partition that was just opened.
    const lease =
      this.#leases.get(key) ??
      new PartitionLease(partition, {
        env,
        announceRecords: (to) => announceRecords(to, { groupId, topicId }),
        onEnded: () => this.#leases.delete(key),
      })
    this.#leases.set(key, lease)
    lease.extend(0)
    if (startsAtEarliest) partition.startAtEarliestIfNew()
    partition.addWaiter(lease)
    return lease
  }

  /** A deposed leader must not deliver records that were accepted on its successor (law R9 in docs/laws.md). */
  async #confirmLeadership(
    leases: readonly PartitionLease[],
    problems: Map<number, ShareErrorStatus>,
  ): Promise<PartitionLease[]> {
    if (leases.length === 0) return []
    const barriers = Promise.all(leases.map(({ partition }) => partition.source.confirmLeadership()))
    const errorCodes = await raceTimeout(this.#options.env.timers, barriers, READINESS.timeoutMs)
    const confirmed: PartitionLease[] = []
    for (const [i, lease] of leases.entries()) {
      if (errorCodes?.[i] === ErrorCode.NONE) confirmed.push(lease)
      else problems.set(lease.partition.id.partition, SHARE_NOT_LEADER)
    }
    return confirmed
  }

  /**
   * A record on its last delivery attempt is delivered alone. A holder acquires only once, so such a record is the only
   * record that it ever holds, and no other holder has to be paused.
   */
  #acquireFrom(leases: readonly PartitionLease[], request: AcquireRequest): AcquireResponse['acquired'] {
    const acquired: AcquireResponse['acquired'][number][] = []
    let { maxRecords } = request
    let bytes = 0
    const admit = (batchBytes: number): boolean => {
      if (bytes > 0 && bytes + batchBytes > request.maxBytes) return false
      bytes += batchBytes
      return true
    }
    for (const lease of leases) {
      const { id, leaderEpoch } = lease.partition
      const gate = lease.partition.isOpen ? lease.partition.gateFor() : undefined
      const allowed = Math.min(maxRecords, gate?.permitsFor() ?? Infinity)
      if (allowed === 0) continue
      const acquisition = new Acquisition(
        { memberId: request.holder, maxRecords: allowed, isRecordLimit: true, batchSize: maxRecords },
        acquired.length === 0 ? 'last-attempt' : 'ordinary',
      )
      const batches = new DeliveredBatches()
      const bytesBefore = bytes
      lease.partition.records?.acquire(acquisition, batches, admit)
      batches.release()
      if (acquisition.count === 0) continue
      gate?.use(acquisition.count)
      lease.partition.source.countReceived(acquisition.count)
      lease.extend(this.#lockMs(id))
      acquired.push({ partition: id.partition, leaderEpoch, bytes: bytes - bytesBefore, spans: acquisition.spans })
      maxRecords -= acquisition.count
      if (acquisition.isIsolated || maxRecords === 0) break
    }
    return acquired
  }

  async #acknowledge(groupId: string, record: AcknowledgedRecord): Promise<ShareErrorStatus> {
    const { cluster, partitions, onAcknowledged } = this.#options
    const { topicId, offset, leaderEpoch, holder, type, error, result, isUnattempted } = record
    const id = { groupId, topicId, partition: record.partition }
    if ((cluster.source(id)?.leaderEpoch ?? -1) < leaderEpoch) return SHARE_NOT_LEADER
    return partitions.withState(id, async (partition) => {
      // Like `needsLock`, this also refuses an offset below the start offset: another holder may have finished that
      // record.
      if (!partition.isHeldBy(holder, offset)) return NOT_HELD
      const acknowledgements = [{ firstOffset: offset, lastOffset: offset, type, error, result, isUnattempted }]
      const outcome = await partition.acknowledge(holder, acknowledgements)
      if (outcome.errorCode === ErrorCode.NONE) onAcknowledged(acknowledgements)
      // After a fenced write, an earlier write may still have carried the acknowledgement.
      const isFenced = outcome.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER
      return isFenced ? { ...outcome, errorCode: ErrorCode.REQUEST_TIMED_OUT } : outcome
    })
  }

  #lockMs({ groupId }: SharePartitionId): number {
    return this.#options.cluster.groupConfigs(groupId)['share.record.lock.duration.ms']
  }
}

function problemOf({ partition: { problem } }: PartitionLease): ShareErrorStatus {
  return problem.errorCode === ErrorCode.NONE ? NOT_READY : problem
}
