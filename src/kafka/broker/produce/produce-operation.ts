// Appends the batches of one Produce request and waits for their commits, with one callback and one deadline for all of
// them. The logs reference the operation until the commits resolve, possibly long after the response, so it keeps none
// of the appended bytes.

import { activeFeatureLevelOf } from '#kafka/controller/metadata/metadata-image.ts'
import { effectiveMinIsr } from '#foundation/base/config/topic/topic-configs.ts'
import type { CheckedIds } from '#foundation/base/features/unique-job-terms.ts'
import { commitErrorCode } from '#kafka/partition/errors.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import { onProduceCommitOutcome, type ProduceResult } from '#kafka/partition/produce.ts'
import type { DuplicateVerdict } from '#kafka/partition/producers/duplicate-evidence.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { produce } from '#foundation/protocol/messages/produce.ts'
import type { CommitOutcome } from '#log/replicated-log/replicated-log.ts'
import {
  allowsOnCluster,
  type Authorizer,
  type Requester,
  withoutDenialLogging,
} from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { PendingDeadline } from '../deadlines.ts'
import { CLOSE_CONNECTION, NO_REPLY, type HandlerOutcome, type ProduceContext } from '../handler.ts'
import { LeaderHints } from '../handlers/leader-hints.ts'
import { localCommitTimeoutMs } from '../handlers/with-timeout.ts'
import type { LoadWaits } from '../load-waits.ts'
import type { Services } from '../services.ts'
import { DUPLICATE_REFUSALS, type DuplicateChecks } from './duplicate-checks.ts'
import type { ProduceHoldQueues } from './holds.ts'
import { type IdChecks, mayNeedIdCheck } from './id-checks.ts'
import { PRODUCE_TRANSACTION_V2_SINCE, type ProduceTransactionVerifier } from './joins.ts'
import {
  countPayloadRefusal,
  inspectPayloads,
  mayRejectPayloads,
  type PayloadChecks,
  payloadRefusal,
} from './payloads.ts'
import { type ProduceEntry, type ProduceTopic, produceTopicOf, resolveProducePartitions } from './produce-entry.ts'
import { scheduleTargetRefusal } from './schedule-target.ts'
import { type SchemaIdChecks, schemaIdValidationError } from './schema-ids.ts'

type Response = ResponseInputOf<typeof produce>

/** Shared by all operations of a node. */
export interface ProduceServices {
  readonly services: Services
  /** Briefly queues batches while a reassignment changes their partition's voters or leader. */
  readonly holds: ProduceHoldQueues
  /** Limits the wait for partitions that are opening or loading their producer state. */
  readonly loads: LoadWaits
  readonly duplicates: DuplicateChecks
  /** Calls the operation's `respond` in a microtask, after the log has finished its current update. */
  readonly respondSoon: (operation: ProduceOperation) => void
}

export interface PreAppendCheckResults {
  readonly joins?: ProduceTransactionVerifier | undefined
  readonly checks?: SchemaIdChecks | undefined
  /** The schema id checks of scheduled records, by the rules of the topics that they will be delivered to. */
  readonly targetChecks?: SchemaIdChecks | undefined
  readonly payloads?: PayloadChecks | undefined
  /** For each batch of scheduled records, which of its deduplication ids are already in use. */
  readonly ids?: WeakMap<Uint8Array, CheckedIds> | undefined
  readonly idChecks?: IdChecks | undefined
}

const ZSTD_SINCE = 7
const CURRENT_LEADER_SINCE = 10
/** The default `request.timeout.ms` of Kafka's clients. */
const TIMEOUT_MS_MAX = 30_000
/** The lookup errors after which clients retry a batch. */
const NOT_OPEN_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
])

export class ProduceOperation {
  readonly context: ProduceContext
  readonly acks: number
  readonly timeoutMs: number
  /** The batches of all topics, in request order. */
  readonly batches: readonly ProduceEntry[]
  readonly #topics: readonly ProduceTopic[]
  readonly #shared: ProduceServices
  #prepared: PreAppendCheckResults | undefined
  /** Whether every node supports timestamps beyond ±2^53. */
  /** The time under which the traffic meter counts the batches. */
  #trafficSlot = 0
  /** Batches that are held or not yet committed. */
  #pendingCount = 0
  #hasTimedOut = false
  /** True if Kafka would wait for followers here, in which case the request's timeout applies. */
  #awaitsFollowers = false
  #complete: ((outcome: HandlerOutcome<Response>) => void) | undefined
  #deadline: PendingDeadline | undefined
  #leaders: LeaderHints | undefined
  #firstRejected: ProduceEntry | undefined

  constructor(shared: ProduceServices, context: ProduceContext, request: RequestOf<typeof produce>) {
    const topics = request.topicData.map(produceTopicOf)
    this.context = context
    this.acks = request.acks
    this.timeoutMs = Math.min(Math.max(0, request.timeoutMs), TIMEOUT_MS_MAX)
    this.batches = topics.length === 1 ? topics[0]!.partitionResponses : topics.flatMap(batchesOf)
    this.#topics = topics
    this.#shared = shared
  }

  get zstdAllowed(): boolean {
    return this.context.version >= ZSTD_SINCE
  }

  get isSettled(): boolean {
    return this.#pendingCount === 0
  }

  get firstRejected(): ProduceEntry | undefined {
    return this.#firstRejected
  }

  resolve(): void {
    resolveProducePartitions(this.#shared.services, this.context, this.#topics)
  }

  /**
   * Appends the batches. Call this synchronously after `resolve`, so that the partitions it looked up are still
   * current.
   */
  append(prepared?: PreAppendCheckResults): void {
    const { services, holds } = this.#shared
    this.#prepared = prepared
    this.#trafficSlot = services.traffic.currentSlot()
    let mayWrite: ReturnType<typeof writeCheckOf> | undefined
    for (let i = 0; i < this.batches.length; i++) {
      const batch = this.batches[i]!
      const { target } = batch
      // A batch with `isRestore` comes from the restore of a backup, and names the offset at which it must be written.
      const isHeld = typeof target !== 'number' && !batch.isRestore && holds.mustHold(target)
      // After `prepareProduce` the batch is a copy already, by whose identity the checks find their verdict.
      if (isHeld && prepared === undefined) batch.ownRecords()
      const { records } = batch
      batch.records = null
      if (typeof target === 'number' && NOT_OPEN_ERRORS.has(target) && !batch.isRestore) {
        mayWrite ??= writeCheckOf(services.authorizer, this.context)
        services.partitions.onRejectedBeforeOpen(batch, records, mayWrite)
      }
      if (typeof target === 'number') this.#reject(batch, target)
      else if (batch.isRestore) this.#restore(i, target, records)
      else if (isHeld) this.#hold(i, target, records)
      else this.#produce(i, target, records)
    }
  }

  /** Calls back when every batch is settled, or the request has timed out. */
  onceCompleted(complete: (outcome: HandlerOutcome<Response>) => void): void {
    this.#complete = complete
    // If the request waited before its append, this method runs slightly after the append, so all batches may have
    // settled already.
    if (this.isSettled) return this.#shared.respondSoon(this)
    // With acks=0 there is no timeout. The request stays in flight until its batches are committed.
    if (this.acks === 0) return
    const waitMs = this.#awaitsFollowers ? this.timeoutMs : localCommitTimeoutMs(this.timeoutMs)
    this.#deadline = this.#shared.services.deadlines.after(waitMs, () => this.#timeOut())
  }

  respond(): void {
    const complete = this.#complete
    this.#complete = undefined
    complete?.(this.outcome())
  }

  /** A producer with acks=0 learns of an error by losing its connection. */
  outcome(): HandlerOutcome<Response> {
    if (this.acks === 0) return this.#firstRejected === undefined ? NO_REPLY : CLOSE_CONNECTION
    const nodeEndpoints = this.#leaders?.endpoints ?? []
    return { responses: this.#topics, throttleTimeMs: 0, nodeEndpoints }
  }

  admitsProducer(producerId: number): boolean {
    return this.#shared.services.producerIdThrottle.admitFirstBatch(this.context, producerId)
  }

  #produce(i: number, partition: Partition, records: Uint8Array | null): void {
    const { version } = this.context
    const { summary } = this.batches[i]!
    const { services } = this.#shared
    const refusal = mayRejectPayloads(partition)
      ? payloadRefusal(services, partition, records, this.#prepared?.payloads)
      : undefined
    const idCheck = this.#prepared?.idChecks?.of(partition, records)
    // Without preparation, the batch has no ids.
    const mayHaveIds =
      idCheck !== undefined || (this.#prepared !== undefined && mayNeedIdCheck(services, partition, records))
    const result =
      (partition.schedules &&
        scheduleTargetRefusal(services, this.context, partition, records, this.#prepared?.targetChecks)) ??
      schemaIdValidationError(partition, records, this.#prepared?.checks) ??
      partition.produce({
        records,
        isBorrowed: this.context.lendsRecords,
        join: this.#prepared?.joins?.of(partition),
        hasEpochPerTransaction: version >= PRODUCE_TRANSACTION_V2_SINCE,
        acks: this.acks,
        inSyncReplicas: this.#inSyncCount(partition),
        zstdAllowed: this.zstdAllowed,
        prepare: services.largeBatches.prepare,
        summaries: summary && { summaryOf: (batch) => (batch === records ? summary : undefined) },
        throttle: this,
        host: services.host,
        level: activeFeatureLevelOf(services.controller.image),
        ids: records === null ? undefined : this.#prepared?.ids?.get(records),
        queueIds: mayHaveIds && partition.schedules ? services.deduplication.verdictsOf(idCheck) : undefined,
        admitIds: mayHaveIds && !partition.schedules ? services.deduplication.admissionOf(idCheck) : undefined,
        refusal,
      })
    if (result === refusal) countPayloadRefusal(services, partition, refusal)
    if (records !== null) inspectPayloads(services, partition, records, result, this.context)
    // Without a controller, the topic may already have been deleted. This checks later, and logs a warning if so.
    if (result.kind === 'accepted') services.unconfirmedWrites.onAppended(partition)
    this.#track(i, partition, records, result)
  }

  /** A restore may write anything that a log can hold, so it needs the ALTER operation on the cluster. */
  #restore(i: number, partition: Partition, records: Uint8Array | null): void {
    const batch = this.batches[i]!
    if (!allowsOnCluster(this.#shared.services.authorizer, this.context, AclOperation.alter)) {
      return this.#reject(batch, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    }
    this.#track(i, partition, records, partition.restore({ records, at: batch.restoreAt }))
    if (partition.isLeader) batch.logEnd = partition.log.logEnd.offset
  }

  /**
   * Queues the batch. It is appended even if the request times out first, so that the producer's later batches cannot
   * overtake it.
   */
  #hold(i: number, partition: Partition, records: Uint8Array | null): void {
    if (this.acks === -1) this.#awaitsFollowers = true
    this.#pendingCount++
    this.#shared.holds.hold(partition, () => {
      try {
        this.#produce(i, partition, records)
      } finally {
        this.#countDown()
      }
    })
  }

  #track(i: number, partition: Partition, records: Uint8Array | null, result: ProduceResult): void {
    if (result.kind === 'accepted' && records !== null) {
      this.#shared.services.traffic.countProduced(partition, records, this.context, this.#trafficSlot)
    }
    if (this.#hasTimedOut) return
    const { log } = partition
    const batch = this.batches[i]!
    if (result.kind === 'refused') {
      batch.recordErrors = result.recordErrors.map(({ index, message, duplicateOf = -1 }) => ({
        batchIndex: index,
        batchIndexErrorMessage: message,
        duplicateOf,
      }))
      return this.#reject(batch, result.error, result.message)
    }
    batch.baseOffset = result.baseOffset ?? -1
    batch.logAppendTimeMs = result.logAppendTimeMs
    batch.logStartOffset = log.logStart
    this.#awaitsFollowers ||= this.acks === -1 && log.voters.length > 1
    this.#pendingCount++
    // An unproven duplicate is acknowledged only after the comparison with the log.
    const verdict = result.unproven && this.#shared.duplicates.compare(partition, result.unproven)
    onProduceCommitOutcome(log, result, verdict === undefined ? this.#settle : this.#settleAfter(verdict), i)
  }

  /** The verdict counts only if the records that it compared were committed. */
  #settleAfter(comparison: Promise<DuplicateVerdict>): (outcome: CommitOutcome, i: number) => void {
    return (outcome, i) =>
      void comparison.then((verdict) => {
        if (verdict === 'same' || outcome.kind !== 'committed' || this.#hasTimedOut) return this.#settle(outcome, i)
        const { error, message } = DUPLICATE_REFUSALS[verdict]
        this.#reject(this.batches[i]!, error, message)
        return this.#countDown()
      })
  }

  /** A leader is in sync with itself, so the ISR is only counted if more replicas are required. */
  #inSyncCount(partition: Partition): number {
    const isChecked = this.acks === -1 && effectiveMinIsr(partition.config, partition.log.voters.length) > 1
    return isChecked ? this.#shared.services.cluster.inSyncCount(partition) : 1
  }

  #reject(batch: ProduceEntry, error: ErrorCode, message: string | null = null): void {
    batch.fail(error, message)
    this.#firstRejected ??= batch
    if (error === ErrorCode.NOT_LEADER_OR_FOLLOWER && this.context.version >= CURRENT_LEADER_SINCE) {
      this.#leaders ??= new LeaderHints(this.#shared.services.cluster, this.context)
      batch.currentLeader = this.#leaders.findOther(batch)
    }
  }

  /** Records the commit outcome of batch `i`. The log calls this synchronously, in the middle of an update. */
  readonly #settle = (outcome: CommitOutcome, i: number): void => {
    if (this.#hasTimedOut) return
    const batch = this.batches[i]!
    const error = commitErrorCode(outcome)
    if (error !== ErrorCode.NONE) batch.fail(error)
    // A duplicate whose original offset is unknown. Clients treat DUPLICATE_SEQUENCE_NUMBER as success without an
    // offset.
    else if (batch.baseOffset < 0) batch.errorCode = ErrorCode.DUPLICATE_SEQUENCE_NUMBER
    else batch.errorCode = ErrorCode.NONE
    this.#countDown()
  }

  #countDown(): void {
    if (--this.#pendingCount > 0 || this.#complete === undefined) return
    if (this.#deadline !== undefined) this.#shared.services.deadlines.cancel(this.#deadline)
    this.#shared.respondSoon(this)
  }

  #timeOut(): void {
    this.#hasTimedOut = true
    for (const batch of this.batches) {
      if (batch.errorCode === ErrorCode.REQUEST_TIMED_OUT) batch.fail(batch.errorCode)
    }
    this.#shared.respondSoon(this)
  }
}

/** The result keeps no reference to the request or its connection. */
function writeCheckOf(authorizer: Authorizer, { principal, clientHost, listener }: Requester) {
  const requester = { principal, clientHost, listener }
  const quiet = withoutDenialLogging(authorizer)
  // `allowsAny` scans all of the sender's ACLs, and a request can have thousands of batches.
  let mayWriteAny: boolean | undefined
  return (topic: string | undefined): boolean =>
    topic === undefined
      ? (mayWriteAny ??= quiet.allowsAny(requester, AclOperation.write, AclResource.topic))
      : quiet.allows(requester, AclOperation.write, AclResource.topic, topic)
}

const batchesOf = (topic: ProduceTopic): readonly ProduceEntry[] => topic.partitionResponses
