// AddPartitionsToTxn: atomically adds partitions to a transaction. From version 4 it takes several transactions, and
// can verify only.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { addPartitionsToTxn } from '#foundation/protocol/messages/add-partitions-to-txn.ts'
import { allowsOnCluster, withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { packPartitions } from '#kafka/transactions/partition-set.ts'
import type { ApiHandler } from '../../dispatcher.ts'
import type { RequestContext } from '../../handler.ts'
import type { Services } from '../../services.ts'
import { fencedErrorForVersion, mayUseTransactionalId } from './transaction-access.ts'

type Request = RequestOf<typeof addPartitionsToTxn>
type Response = ResponseInputOf<typeof addPartitionsToTxn>
type Transaction = Request['transactions'][number]
type ErrorOf = (topic: string, partition: number) => ErrorCode
type Needed = Pick<Services, 'authorizer' | 'transactions' | 'controller' | 'metadataBarrier'>

const FENCED_SINCE = 2
const BATCHED_SINCE = 4
const ABORTABLE_SINCE = 5
/**
 * The most transactions in one request. Producers send only one, and each takes time in proportion to its number of
 * partitions.
 */
const TRANSACTIONS_MAX = 100

export class AddPartitionsToTxnHandler implements ApiHandler<Request, Response> {
  readonly notes =
    'Kafka reserves versions 4 and 5 for brokers and requires ClusterAction. Chronik also accepts them with the ACLs of ' +
    'the earlier versions, Write on the transactional id and on the topics, because some clients send the highest ' +
    'version. A request may name 100 transactions. While the previous transaction completes, the request waits up to ' +
    '2 s before it fails with CONCURRENT_TRANSACTIONS.'
  readonly #services: Needed

  constructor(services: Needed) {
    this.#services = services
  }

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const isBroker =
      context.version >= BATCHED_SINCE &&
      allowsOnCluster(withoutDenialLogging(this.#services.authorizer), context, AclOperation.clusterAction)
    const asked = transactionsOf(context, request)
    if (asked.length > TRANSACTIONS_MAX) return this.failed(request, ErrorCode.INVALID_REQUEST, context)
    const errors = await Promise.all(asked.map((transaction) => this.#handleOne(context, transaction, isBroker)))
    return responseOf(context, asked, errors)
  }

  failed(request: Request, error: ErrorCode, context: RequestContext): Response {
    const asked = transactionsOf(context, request)
    const errors = asked.map(() => () => error)
    return { ...responseOf(context, asked, errors), errorCode: error }
  }

  async #handleOne(context: RequestContext, asked: Transaction, isBroker: boolean): Promise<ErrorOf> {
    const { authorizer, transactions, controller } = this.#services
    const { transactionalId, producerId, producerEpoch, topics } = asked
    if (!isBroker && !mayUseTransactionalId(authorizer, context, transactionalId)) {
      return () => ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
    }
    const mayWrite = (topic: string): boolean =>
      isBroker || authorizer.allows(context, AclOperation.write, AclResource.topic, topic)
    const denied = new Set(topics.map(({ name }) => name).filter((name) => !mayWrite(name)))
    const problemOf: ErrorOf = (topic, partition) => {
      const known = controller.image.topics.get(topic)
      // Producers may never add an internal topic, because markers would end up in a coordinator's log. For offsets
      // they use AddOffsetsToTxn.
      const isReserved = known?.isInternal === true && !isBroker
      if (isReserved || denied.has(topic)) return ErrorCode.TOPIC_AUTHORIZATION_FAILED
      const exists = known?.partitions[partition] !== undefined
      return exists ? ErrorCode.NONE : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    }
    const hasProblem = (): boolean =>
      topics.some(({ name, partitions }) => partitions.some((index) => problemOf(name, index)))
    // Catch up on metadata before reporting an unknown partition, because the client may have learned of it from a more
    // current node.
    if (denied.size === 0 && hasProblem()) await this.#services.metadataBarrier()
    if (hasProblem()) {
      return (topic, partition) => problemOf(topic, partition) || ErrorCode.OPERATION_NOT_ATTEMPTED
    }
    if (asked.verifyOnly) return this.#verify(asked)
    const partitions = packPartitions(topics.map((topic) => [topic.name, topic.partitions]))
    const topicIds = topics
      .filter((topic) => topic.partitions.length > 0)
      .map(({ name }) => controller.image.topics.get(name)!.id)
    const add = { producerId, producerEpoch, partitions, topicIds, clientVersion: 0 } as const
    const { errorCode } = await transactions.add(transactionalId, add, context.connectedAtMs)
    return () => errorCode
  }

  async #verify(asked: Transaction): Promise<ErrorOf> {
    const { transactionalId, producerId, producerEpoch } = asked
    const verified = Array.from(distinctPartitions(asked), async ([key, partition]) => {
      const request = { producerId, producerEpoch, ...partition }
      const { errorCode } = await this.#services.transactions.verify(transactionalId, request)
      return [key, errorCode] as const
    })
    const errors = new Map(await Promise.all(verified))
    return (topic, partition) => errors.get(keyOf(topic, partition))!
  }
}

const keyOf = (topic: string, partition: number): string => `${topic}-${partition}`

function distinctPartitions({
  topics,
}: Transaction): ReadonlyMap<string, { readonly topic: string; readonly partition: number }> {
  const distinct = new Map<string, { readonly topic: string; readonly partition: number }>()
  for (const { name: topic, partitions } of topics) {
    for (const partition of partitions) distinct.set(keyOf(topic, partition), { topic, partition })
  }
  return distinct
}

function transactionsOf({ version }: RequestContext, request: Request): readonly Transaction[] {
  if (version >= BATCHED_SINCE) return request.transactions
  return [
    {
      transactionalId: request.v3AndBelowTransactionalId,
      producerId: request.v3AndBelowProducerId,
      producerEpoch: request.v3AndBelowProducerEpoch,
      verifyOnly: false,
      topics: request.v3AndBelowTopics,
    },
  ]
}

function responseOf({ version }: RequestContext, asked: readonly Transaction[], errors: readonly ErrorOf[]): Response {
  const known = (error: ErrorCode): ErrorCode =>
    error === ErrorCode.TRANSACTION_ABORTABLE && version < ABORTABLE_SINCE
      ? ErrorCode.INVALID_TXN_STATE
      : fencedErrorForVersion(error, version, FENCED_SINCE)
  const results = asked.map(({ transactionalId, topics }, i) => ({
    transactionalId,
    topicResults: topics.map(({ name, partitions }) => ({
      name,
      resultsByPartition: partitions.map((partitionIndex) => ({
        partitionIndex,
        partitionErrorCode: known(errors[i]!(name, partitionIndex)),
      })),
    })),
  }))
  if (version >= BATCHED_SINCE) return { throttleTimeMs: 0, resultsByTransaction: results }
  return { throttleTimeMs: 0, resultsByTopicV3AndBelow: results[0]?.topicResults }
}
