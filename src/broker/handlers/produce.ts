// Produce: appends one record batch per partition and answers when it is committed.

import { minInSyncOf } from '../../base/config/topic-configs.ts'
import { Level } from '../../base/format-level.ts'
import { SCHEMAS_TOPIC } from '../../controller/internal-topics.ts'
import { levelOf } from '../../controller/metadata-image.ts'
import type { LogFields } from '../../env/env.ts'
import { QuietLog } from '../../env/quiet-log.ts'
import { commitErrorCode } from '../../partition/errors.ts'
import type { Partition } from '../../partition/partition.ts'
import type { RestoredRecords } from '../../partition/append-restored.ts'
import { onceSafe, type ProduceResult } from '../../partition/produce.ts'
import { errorMessage, ErrorCode } from '../../protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '../../protocol/message.ts'
import type { produce } from '../../protocol/messages/produce.ts'
import type { CommitOutcome } from '../../replicated/replicated-log.ts'
import { shortened } from '../../security/audit.ts'
import { allowsOnCluster } from '../../security/authorizer.ts'
import { AclOperation, AclResource } from '../../security/rights.ts'
import type { Deadline } from '../deadlines.ts'
import type { ApiHandler } from '../dispatcher.ts'
import {
  Accepted,
  CLOSE_CONNECTION,
  NO_REPLY,
  type Handled,
  type Outcome,
  type RequestContext,
} from '../handler.ts'
import type { Services } from '../services.ts'
import { CurrentLeaders } from './current-leaders.ts'
import { findPartition, type AskedPartition } from './find-partition.ts'
import { ProduceHolds } from './produce-holds.ts'
import { IMPLICIT_JOIN_SINCE, isTransactionalBatch, ProduceJoins } from './produce-joins.ts'
import { SchemaIdChecks, schemaIdRefusal, validatesSchemaIds } from './produce-schema-ids.ts'
import { localWaitMs, withTimeout } from './with-timeout.ts'

type Request = RequestOf<typeof produce>
type Response = ResponseInputOf<typeof produce>
type Asked = Request['topicData'][number]['partitionData'][number]
type Appended = Outcome<Response> | Accepted<Response>
/** What was found out for a request's batches before they are appended. */
interface Prepared {
  readonly joins?: ProduceJoins
  readonly checks?: SchemaIdChecks | undefined
}
type TopicAnswer = Response['responses'][number]

interface PartitionAnswer {
  readonly index: number
  /** REQUEST_TIMED_OUT until the commit is known. */
  errorCode: number
  baseOffset: number
  logAppendTimeMs: number
  logStartOffset: number
  recordErrors: readonly {
    readonly batchIndex: number
    readonly batchIndexErrorMessage: string | null
  }[]
  errorMessage: string | null
  currentLeader?: { readonly leaderId: number; readonly leaderEpoch: number }
  /** Told to a restore. */
  logEnd?: number
}

const ZSTD_SINCE = 7
const WAIT_MS_MAX = 30_000
const LOG_INTERVAL_MS = 10_000
const ADMIN_CLIENT_ID = '__admin_client'
const NO_RECORD_ERRORS: readonly never[] = []

export class ProduceHandler implements ApiHandler<Request, Response> {
  readonly notes =
    '`acks=1` waits for a majority of the replicas like `acks=all`, but does not check `min.insync.replicas`. Idempotent ' +
    'producers, topic ids, record errors and the current leader in error responses (KIP-951) are supported. If a ' +
    'producer retries a batch that is already in the log after it has written more than five later batches, Chronik ' +
    'returns `DUPLICATE_SEQUENCE_NUMBER`, which clients treat as success; Kafka reports such a batch as out of order. ' +
    "A transaction's first batch in a partition is always verified with the coordinator; from version 12 on, it adds the " +
    'partition to the transaction (KIP-890). Produce versions 0 to 2 are ' +
    'rejected, but are still advertised, because old librdkafka versions do not compress otherwise. The `timeoutMs` of a ' +
    'Produce request limits the wait for followers; with `acks=1` or a single replica, the effective timeout is at least ' +
    '5 s. A malformed batch that Kafka accepts (wrong offset deltas, bytes after the compressed stream, attributes that ' +
    'only brokers set) is repaired before it is stored. Record timestamps beyond ±2^53 reach consumers unchanged, but ' +
    'retention and ListOffsets use the nearest value within that range. Unlike Kafka, Chronik rejects a producer id ' +
    'above 2^53, a batch that decompresses to more than both 64 MiB and `max.message.bytes`, and a truncated second ' +
    'batch, which Kafka discards silently. With `acks=0`, requests that arrived before the producer closed its ' +
    'connection are still stored, up to a limit of 128 MiB of such pending requests per listener. `chronik restore` ' +
    'sends the start offset of the batches that it restores in a Chronik-specific tagged field (10000).'
  readonly #services: Services
  readonly #quietLog: QuietLog
  readonly #holds: ProduceHolds
  /** Nothing is waited for any more, and they are not answered yet. */
  #settled: ProduceOperation[] = []

  constructor(services: Services) {
    this.#services = services
    this.#holds = new ProduceHolds(services)
    this.#quietLog = new QuietLog({ ...services.env, intervalMs: LOG_INTERVAL_MS })
  }

  handle(context: RequestContext, request: Request): Handled<Response> {
    const { acks } = request
    if (acks !== -1 && acks !== 0 && acks !== 1) {
      return this.failed(request, ErrorCode.INVALID_REQUIRED_ACKS)
    }
    const isTransactional = hasTransactionalBatch(request)
    if (isTransactional && !this.#mayUseTransactionalId(context, request)) {
      const refused = ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
      return acks === 0 ? CLOSE_CONNECTION : this.failed(request, refused)
    }
    const { notReady, validates } = this.#survey(context, request)
    const proceed = (checks?: SchemaIdChecks): Appended | Promise<Appended> =>
      isTransactional
        ? this.#joinAndProduce(context, request, checks)
        : this.#produce(context, request, checks && { checks })
    if (notReady.length === 0) {
      return validates ? this.#checkSchemaIds(context, request, proceed) : proceed()
    }
    // Not accepted: the connection's next request waits too. Were one of several pipelined batches of a producer refused and
    // the next one taken, its sequence would be broken for good.
    const { deadlines } = this.#services
    const ready = Promise.all(notReady).then(() => undefined)
    return withTimeout(deadlines, patienceMs(request), ready, () => undefined).then(() =>
      this.#checkSchemaIds(context, request, proceed),
    )
  }

  /** The connection's next request waits for the registry too, so that pipelined batches keep their order. */
  #checkSchemaIds(
    context: RequestContext,
    request: Request,
    proceed: (checks: SchemaIdChecks) => Appended | Promise<Appended>,
  ): Appended | Promise<Appended> {
    const checks = new SchemaIdChecks(this.#services.registry)
    for (const { name, topicId, partitionData } of request.topicData) {
      for (const { index, records, restoreAt } of partitionData) {
        const partition = findWritable(this.#services, context, { topic: name, topicId, index })
        if (typeof partition !== 'number' && restoreAt < 0) checks.begin(partition, records)
      }
    }
    const { answered } = checks
    if (answered === undefined) return proceed(checks)
    const waitMs = localWaitMs(patienceMs(request))
    return withTimeout(this.#services.deadlines, waitMs, answered, () => undefined).then(() =>
      proceed(checks),
    )
  }

  #mayUseTransactionalId(context: RequestContext, { transactionalId }: Request): boolean {
    if (transactionalId === null) return false
    const { authorizer } = this.#services
    const { write } = AclOperation
    return authorizer.allows(context, write, AclResource.transactionalId, transactionalId)
  }

  /** The connection's next request waits until this one is appended, so that pipelined batches keep their order. */
  #joinAndProduce(
    context: RequestContext,
    request: Request,
    checks: SchemaIdChecks | undefined,
  ): Appended | Promise<Appended> {
    const { transactions, deadlines } = this.#services
    const transactionalId = request.transactionalId ?? ''
    const joins = new ProduceJoins(transactions, { transactionalId, version: context.version })
    for (const { name, topicId, partitionData } of request.topicData) {
      for (const { index, records, restoreAt } of partitionData) {
        if (restoreAt >= 0 || !isTransactionalBatch(records)) continue
        const partition = findWritable(this.#services, context, { topic: name, topicId, index })
        if (typeof partition !== 'number') joins.begin(partition, records)
      }
    }
    const { answered } = joins
    if (answered === undefined) return this.#produce(context, request, { checks })
    const waitMs = localWaitMs(patienceMs(request))
    return withTimeout(deadlines, waitMs, answered, () => undefined).then(() =>
      this.#produce(context, request, { joins, checks }),
    )
  }

  /** `notReady`: partitions that are being opened, or whose producer state is being loaded. `validates`: a topic validates schema ids. */
  #survey(context: RequestContext, request: Request) {
    const waits: Promise<void>[] = []
    let validates = false
    for (const { name, topicId, partitionData } of request.topicData) {
      for (const { index } of partitionData) {
        const partition = findPartition(this.#services, context, AclOperation.write, {
          topic: name,
          topicId,
          index,
        })
        if (partition === ErrorCode.NOT_LEADER_OR_FOLLOWER) {
          const { topicsById } = this.#services.controller.image
          waits.push(this.#services.partitions.whenOpen([topicsById.get(topicId)?.name ?? name]))
        } else if (typeof partition !== 'number') {
          if (!partition.producers.inStep) waits.push(partition.producers.settled())
          validates ||= validatesSchemaIds(partition.config)
        }
      }
    }
    return { notReady: waits, validates }
  }

  #produce(context: RequestContext, request: Request, prepared?: Prepared): Appended {
    const { acks } = request
    const operation = new ProduceOperation({
      services: this.#services,
      context,
      request,
      answerSoon: this.#answerSoon,
    })
    operation.append(request, prepared, this.#holds)
    // The producer of acks=0 learns of an error by losing its connection.
    if (acks === 0 && operation.firstError !== undefined) {
      const message =
        'an acks=0 request failed: its records were not stored and its connection is closed'
      this.#quietLog.write('info', message, message, {
        client: context.clientHost,
        ...operation.firstError,
      })
      return CLOSE_CONNECTION
    }
    if (operation.settled) return acks === 0 ? NO_REPLY : operation.response()
    return new Accepted((complete) => operation.onceCompleted(complete))
  }

  /** All that one commit settles are answered together, once the log has ended its step. */
  readonly #answerSoon = (operation: ProduceOperation): void => {
    if (this.#settled.push(operation) > 1) return
    void Promise.resolve().then(() => {
      const settled = this.#settled
      this.#settled = []
      for (const each of settled) each.answer()
    })
  }

  failed(request: Request, error: ErrorCode): Response {
    return {
      responses: request.topicData.map(({ name, topicId, partitionData }) => ({
        name,
        topicId,
        partitionResponses: partitionData.map(({ index }) => refusal(index, error, null)),
      })),
    }
  }
}

/** The log knows it until the commit is, perhaps long after the answer: so it holds nothing of the request's bytes. */
class ProduceOperation {
  readonly #services: Services
  readonly #context: RequestContext
  readonly #acks: number
  readonly #patienceMs: number
  #topics: readonly { name: string; topicId: string; partitionResponses: PartitionAnswer[] }[] = []
  /** Appends whose commit is waited for. */
  #waiting = 0
  /** Kafka would wait for followers too, and so apply the request's timeout. */
  #awaitsFollowers = false
  readonly #answerSoon: (operation: ProduceOperation) => void
  #complete: ((outcome: Outcome<Response>) => void) | undefined
  #deadline: Deadline | undefined
  #leaders: CurrentLeaders | undefined
  firstError: LogFields | undefined

  constructor(options: {
    readonly services: Services
    readonly context: RequestContext
    readonly request: Pick<Request, 'acks' | 'timeoutMs'>
    readonly answerSoon: (operation: ProduceOperation) => void
  }) {
    this.#services = options.services
    this.#context = options.context
    this.#acks = options.request.acks
    this.#patienceMs = patienceMs(options.request)
    this.#answerSoon = options.answerSoon
  }

  get settled(): boolean {
    return this.#waiting === 0
  }

  append({ topicData }: Request, prepared: Prepared | undefined, holds: ProduceHolds): void {
    this.#topics = topicData.map(({ name, topicId, partitionData }) => ({
      name,
      topicId,
      partitionResponses: partitionData.map((asked: { -readonly [K in keyof Asked]: Asked[K] }) => {
        const { index, records, restoreAt } = asked
        // The request is kept until it is answered. The log has a copy, so the frame can go with the next young objects.
        asked.records = null
        const of = { topic: name, topicId, index }
        const partition = findWritable(this.#services, this.#context, of, restoreAt >= 0)
        if (typeof partition === 'number') return this.#refused(of, partition, null)
        if (restoreAt >= 0) return this.#restoreTo(partition, of, { records, at: restoreAt })
        if (!holds.mustHold(partition)) return this.#appendTo(partition, of, records, prepared)
        return this.#hold(holds, partition, () => this.#appendTo(partition, of, records, prepared))
      }),
    }))
  }

  /** Returns a placeholder. The batch is appended even after a timeout, so that a producer's later batches can't overtake it. */
  #hold(holds: ProduceHolds, partition: Partition, append: () => PartitionAnswer): PartitionAnswer {
    const placeholder = refusal(partition.index, ErrorCode.REQUEST_TIMED_OUT, null)
    if (this.#acks === -1) this.#awaitsFollowers = true
    this.#waiting++
    holds.hold(partition, () => {
      try {
        const answer = append()
        for (const { partitionResponses: answers } of this.#topics) {
          const at = answers.indexOf(placeholder)
          if (at >= 0) answers[at] = answer
        }
      } finally {
        if (this.#waiting > 0) this.#countDown()
      }
    })
    return placeholder
  }

  #appendTo(
    partition: Partition,
    of: AskedPartition,
    records: Uint8Array | null,
    prepared: Prepared | undefined,
  ): PartitionAnswer {
    const invalid = schemaIdRefusal(partition, records, prepared?.checks)
    if (invalid !== undefined) return this.#answerTo(partition, of, invalid)
    const result = partition.produce({
      records,
      join: prepared?.joins?.of(partition),
      hasEpochPerTransaction: this.#context.version >= IMPLICIT_JOIN_SINCE,
      acks: this.#acks,
      inSyncReplicas: this.#inSyncCount(partition),
      zstdAllowed: this.#context.version >= ZSTD_SINCE,
      wideTimestampsAllowed: levelOf(this.#services.controller.image) >= Level.WIDE_TIMESTAMPS,
    })
    return this.#answerTo(partition, of, result)
  }

  /** What a restore writes may be anything that was in a log, so it takes a right on the whole cluster. */
  #restoreTo(partition: Partition, of: AskedPartition, restored: RestoredRecords): PartitionAnswer {
    const isAllowed = allowsOnCluster(this.#services.authorizer, this.#context, AclOperation.alter)
    if (!isAllowed) return this.#refused(of, ErrorCode.CLUSTER_AUTHORIZATION_FAILED, null)
    const answer = this.#answerTo(partition, of, partition.restore(restored))
    if (partition.isLeader) answer.logEnd = partition.log.logEnd.offset
    return answer
  }

  #answerTo(partition: Partition, of: AskedPartition, result: ProduceResult): PartitionAnswer {
    if (result.kind === 'refused') {
      const answer = this.#refused(of, result.error, result.message)
      answer.recordErrors = result.recordErrors.map(({ index, message }) => ({
        batchIndex: index,
        batchIndexErrorMessage: message,
      }))
      return answer
    }
    const answer: PartitionAnswer = {
      index: of.index,
      errorCode: ErrorCode.REQUEST_TIMED_OUT,
      baseOffset: result.baseOffset ?? -1,
      logAppendTimeMs: result.logAppendTimeMs,
      logStartOffset: partition.log.logStart,
      recordErrors: NO_RECORD_ERRORS,
      errorMessage: null,
    }
    if (this.#acks === -1 && partition.log.voters.length > 1) this.#awaitsFollowers = true
    this.#waiting++
    onceSafe(partition.log, result, (outcome) => this.#settle(answer, outcome))
    return answer
  }

  /** A leader is in sync with itself: where no more are asked for, nobody need count. */
  #inSyncCount(partition: Partition): number {
    return minInSyncOf(partition.config, partition.log.voters.length) === 1
      ? 1
      : this.#services.cluster.inSyncCount(partition)
  }

  /** Called from within the log. */
  #settle(answer: PartitionAnswer, outcome: CommitOutcome): void {
    // The client's patience was over.
    if (this.#waiting === 0) return
    const error = commitErrorCode(outcome)
    if (error !== ErrorCode.NONE) fail(answer, error)
    // Clients take it for success, and tell no offset.
    else if (answer.baseOffset < 0) answer.errorCode = ErrorCode.DUPLICATE_SEQUENCE_NUMBER
    else answer.errorCode = ErrorCode.NONE
    this.#countDown()
  }

  #countDown(): void {
    this.#waiting--
    if (this.#waiting > 0 || this.#complete === undefined) return
    if (this.#deadline !== undefined) this.#services.deadlines.cancel(this.#deadline)
    this.#answerSoon(this)
  }

  #refused(of: AskedPartition, error: ErrorCode, message: string | null): PartitionAnswer {
    const answer = refusal(of.index, error, message)
    this.firstError ??= {
      topic: shortened(of.topic || of.topicId),
      partition: of.index,
      reason: answer.errorMessage,
    }
    if (error === ErrorCode.NOT_LEADER_OR_FOLLOWER && this.#context.version >= 10) {
      this.#leaders ??= new CurrentLeaders(this.#services.cluster, this.#context)
      answer.currentLeader = this.#leaders.findOther(of)
    }
    return answer
  }

  /** Calls back when every append is settled or the client's patience is over. */
  onceCompleted(complete: (outcome: Outcome<Response>) => void): void {
    this.#complete = complete
    // A request that had to wait is accepted a moment after its append.
    if (this.settled) return this.#answerSoon(this)
    // Without a response nobody waits; the request counts as in work until its bytes are safe.
    if (this.#acks === 0) return
    const waitMs = this.#awaitsFollowers ? this.#patienceMs : localWaitMs(this.#patienceMs)
    this.#deadline = this.#services.deadlines.after(waitMs, () => this.#giveUp())
  }

  #giveUp(): void {
    this.#waiting = 0
    for (const { partitionResponses } of this.#topics) {
      for (const answer of partitionResponses) {
        if (answer.errorCode === ErrorCode.REQUEST_TIMED_OUT) fail(answer, answer.errorCode)
      }
    }
    this.#answerSoon(this)
  }

  answer(): void {
    const complete = this.#complete
    this.#complete = undefined
    if (this.#acks !== 0) complete?.(this.response())
    else complete?.(this.firstError === undefined ? NO_REPLY : CLOSE_CONNECTION)
  }

  response(): Response {
    const responses: readonly TopicAnswer[] = this.#topics
    return { responses, throttleTimeMs: 0, nodeEndpoints: this.#leaders?.endpoints ?? [] }
  }
}

function findWritable(
  services: Services,
  context: RequestContext,
  name: AskedPartition,
  isRestore = false,
): Partition | ErrorCode {
  const partition = findPartition(services, context, AclOperation.write, name)
  if (typeof partition === 'number') return partition
  const topic = services.controller.image.topicsById.get(partition.topicId)
  if (topic?.isInternal !== true) return partition
  // A record in the registry's topic would bypass the ACLs of subjects, and could give an id to a second schema.
  const isAllowed = topic.name === SCHEMAS_TOPIC ? isRestore : context.clientId === ADMIN_CLIENT_ID
  return isAllowed ? partition : ErrorCode.INVALID_TOPIC_EXCEPTION
}

/** Restored batches belong to no live transaction. */
function hasTransactionalBatch({ topicData }: Request): boolean {
  for (const { partitionData } of topicData) {
    for (const { records, restoreAt } of partitionData) {
      if (restoreAt < 0 && isTransactionalBatch(records)) return true
    }
  }
  return false
}

/** How long the request may wait: as long as the client does, but no longer than Kafka's clients do by default. */
function patienceMs({ timeoutMs }: Pick<Request, 'timeoutMs'>): number {
  return Math.min(Math.max(0, timeoutMs), WAIT_MS_MAX)
}

function fail(answer: PartitionAnswer, error: ErrorCode): void {
  answer.errorCode = error
  answer.baseOffset = -1
  answer.logAppendTimeMs = -1
  answer.logStartOffset = -1
  answer.errorMessage = errorMessage(error)
}

function refusal(index: number, error: ErrorCode, message: string | null): PartitionAnswer {
  return {
    index,
    errorCode: error,
    baseOffset: -1,
    logAppendTimeMs: -1,
    logStartOffset: -1,
    recordErrors: NO_RECORD_ERRORS,
    errorMessage: message ?? errorMessage(error),
  }
}
