// Produce: appends one record batch per partition, and responds once it is committed.
//
// A batch may have to wait before its append: in `holds` while a reassignment changes its partition's voters or leader,
// and in `loads` while the partition is opening or loading its producer state.

import { QuietLog } from '#foundation/env/quiet-log.ts'
import { errorMessage, ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { produce } from '#foundation/protocol/messages/produce.ts'
import { truncateForAudit } from '#foundation/security/audit.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { ApiHandler } from '../dispatcher.ts'
import {
  AcceptedRequest,
  CLOSE_CONNECTION,
  type SyncOrAsyncHandlerOutcome,
  type HandlerOutcome,
  type ProduceContext,
} from '../handler.ts'
import { LoadWaits } from '../load-waits.ts'
import { DuplicateChecks } from '../produce/duplicate-checks.ts'
import { ProduceHoldQueues } from '../produce/holds.ts'
import { isTransactionalProduceEntry, mayWaitBeforeAppend, prepareProduce } from '../produce/prepare.ts'
import { type PreAppendCheckResults, ProduceOperation, type ProduceServices } from '../produce/produce-operation.ts'
import type { Services } from '../services.ts'

type Request = RequestOf<typeof produce>
type Response = ResponseInputOf<typeof produce>

const LOG_INTERVAL_MS = 10_000
const ACKS_0_FAILED = 'an acks=0 request failed: its records were not stored and its connection is closed'

export class ProduceHandler implements ApiHandler<Request, Response> {
  readonly notes = [
    'Idempotent producers, topic ids, record errors and the current leader in error responses (KIP-951) are ' +
      'supported.',
    '**Versions 0 to 2** are rejected, but are still advertised, because old librdkafka versions do not compress ' +
      'otherwise.',
    '**`acks=1`** waits for a majority of the replicas like `acks=all`, but does not check `min.insync.replicas`.',
    '**`acks=0`:** requests that arrived before the producer closed its connection are still stored, up to a ' +
      'limit of half of `chronik.inflight.bytes.max` of such pending requests per node.',
    '**`timeoutMs`** limits the wait for followers. With `acks=1` or a single replica, the effective timeout is ' +
      'at least 5 s.',
    '**A partition that is opening or loading its producer state** delays a request by at most 500 ms, and then gets ' +
      '`NOT_LEADER_OR_FOLLOWER`. Batches without a producer id do not wait for producer state.',
    '**Duplicates** must have the keys, values and headers of the stored batch. Other records under the same sequences ' +
      'get `OUT_OF_ORDER_SEQUENCE_NUMBER`; Kafka acknowledges and drops them.',
    '**Late retries:** if a producer retries a batch that is already in the log after it has written more than ' +
      'five later batches, Chronik returns `DUPLICATE_SEQUENCE_NUMBER`, which clients treat as success. Kafka ' +
      'reports such a batch as out of order. If the stored batch is not found, the error is `REQUEST_TIMED_OUT`.',
    "**Transactions:** a transaction's first batch in a partition is always verified with the coordinator. From " +
      'version 12 on, it adds the partition to the transaction (KIP-890).',
    '**Repaired before it is stored:** a malformed batch that Kafka accepts (wrong offset deltas, bytes after the ' +
      'compressed stream, attributes that only brokers set).',
    '**Rejected, unlike in Kafka:** a producer id above 2^53, a batch that decompresses to more than both 64 MiB ' +
      '(less for jobs and schema ids) and `max.message.bytes`, and a truncated second batch, which Kafka discards silently.',
    '**A large compressed batch**, as [`LargeBatches.mark`](produce/large-batches.ts) defines it, waits for a thread, ' +
      'and gets `NOT_ENOUGH_REPLICAS` if its turn does not come in time. With `acks=0`, it waits however long that takes.',
    '**Timestamps** beyond ±2^53 reach consumers unchanged, but retention and ListOffsets use the nearest value ' +
      'within that range.',
    '**`chronik restore`** sends the start offset of the batches that it restores in a Chronik-specific tagged ' +
      'field (10000).',
  ]
  readonly #shared: ProduceServices
  readonly #quietLog: QuietLog
  /** Operations whose response is due. */
  #settled: ProduceOperation[] | undefined

  constructor(services: Services) {
    this.#quietLog = new QuietLog({ ...services.env, intervalMs: LOG_INTERVAL_MS })
    const duplicates = new DuplicateChecks(this.#quietLog)
    const loads = new LoadWaits(services.deadlines)
    this.#shared = {
      services,
      holds: new ProduceHoldQueues(services),
      loads,
      duplicates,
      respondSoon: this.#respondSoon,
    }
  }

  handle(context: ProduceContext, request: Request): SyncOrAsyncHandlerOutcome<Response> {
    const { acks, transactionalId } = request
    if (acks !== -1 && acks !== 0 && acks !== 1) {
      return this.failed(request, ErrorCode.INVALID_REQUIRED_ACKS)
    }
    const operation = new ProduceOperation(this.#shared, context, request)
    if (operation.batches.some(isTransactionalProduceEntry) && !this.#mayUse(context, transactionalId)) {
      const denied = ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
      return acks === 0 ? CLOSE_CONNECTION : this.failed(request, denied)
    }
    // Keyed records spread over many small batches, so the connection may delay such requests to start them together.
    const isKeyed = operation.batches.length > 1 && acks !== 0 && transactionalId === null
    if (isKeyed) context.onKeyedProduce?.()
    // Look up and authorize the topics.
    operation.resolve()
    // A quota on request time would not see the time of another thread.
    const summaries = context.charge?.countsTime === true ? undefined : context.summaries
    this.#shared.services.largeBatches.mark(operation.batches, summaries)
    if (!operation.batches.some((batch) => mayWaitBeforeAppend(this.#shared.services, batch)))
      return this.#append(operation)
    // Copy the records out of the request's frame before they wait.
    if (!context.lendsRecords) for (const batch of operation.batches) batch.ownRecords()
    return prepareProduce(this.#shared, operation, transactionalId ?? '', (prepared) =>
      this.#append(operation, prepared),
    )
  }

  failed(request: Request, errorCode: ErrorCode): Response {
    const failure = { errorCode, errorMessage: errorMessage(errorCode), baseOffset: -1 }
    return {
      responses: request.topicData.map(({ name, topicId, partitionData }) => ({
        name,
        topicId,
        partitionResponses: partitionData.map(({ index }) => ({ index, ...failure })),
      })),
    }
  }

  #mayUse(context: ProduceContext, transactionalId: string | null): boolean {
    if (transactionalId === null) return false
    const { authorizer } = this.#shared.services
    const { write } = AclOperation
    return authorizer.allows(context, write, AclResource.transactionalId, transactionalId)
  }

  #append(
    operation: ProduceOperation,
    prepared?: PreAppendCheckResults,
  ): HandlerOutcome<Response> | AcceptedRequest<Response> {
    operation.append(prepared)
    const rejected = operation.firstRejected
    if (operation.acks === 0 && rejected !== undefined) {
      this.#quietLog.write('info', ACKS_0_FAILED, ACKS_0_FAILED, {
        client: operation.context.clientHost,
        topic: truncateForAudit(rejected.topic || rejected.topicId),
        partition: rejected.index,
        reason: rejected.errorMessage,
      })
      return CLOSE_CONNECTION
    }
    if (operation.isSettled) return operation.outcome()
    return new AcceptedRequest((complete) => operation.onceCompleted(complete))
  }

  /** One microtask responds to all requests that a commit settles, so that their responses share a socket write. */
  readonly #respondSoon = (operation: ProduceOperation): void => {
    if (this.#settled !== undefined) return void this.#settled.push(operation)
    this.#settled = [operation]
    void Promise.resolve().then(this.#respondAll)
  }

  readonly #respondAll = (): void => {
    const settled = this.#settled ?? []
    this.#settled = undefined
    for (const operation of settled) operation.respond()
  }
}
