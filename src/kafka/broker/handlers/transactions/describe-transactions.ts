// DescribeTransactions: the state of transactional ids that this node coordinates (KIP-664).

import { Turns } from '#foundation/env/turns.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { describeTransactions } from '#foundation/protocol/messages/describe-transactions.ts'
import { withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { unpackPartitions } from '#kafka/transactions/partition-set.ts'
import type { ApiHandler } from '../../dispatcher.ts'
import type { RequestContext } from '../../handler.ts'
import type { Services } from '../../services.ts'

type Request = RequestOf<typeof describeTransactions>
type Response = ResponseInputOf<typeof describeTransactions>
type Described = Response['transactionStates'][number]
type Needed = Pick<Services, 'authorizer' | 'transactions' | 'env'>

const { describe } = AclOperation

export class DescribeTransactionsHandler implements ApiHandler<Request, Response> {
  readonly notes =
    'An id that is requested twice is described once. A transaction that is completing lists the partitions that still ' +
    'need a marker.'
  readonly #services: Needed

  constructor(services: Needed) {
    this.#services = services
  }

  async handle(context: RequestContext, request: Request): Promise<Response> {
    // `Turns` yields to the event loop at intervals, so that a large request does not block the node.
    const turns = new Turns(this.#services.env.timers)
    const described: Promise<Described>[] = []
    for await (const id of turns.each(new Set(request.transactionalIds))) {
      described.push(this.#describe(context, id))
    }
    return { throttleTimeMs: 0, transactionStates: await Promise.all(described) }
  }

  failed({ transactionalIds }: Request, error: ErrorCode): Response {
    return { throttleTimeMs: 0, transactionStates: transactionalIds.map((id) => refused(id, error)) }
  }

  async #describe(context: RequestContext, transactionalId: string): Promise<Described> {
    const { authorizer, transactions } = this.#services
    if (!authorizer.allows(context, describe, AclResource.transactionalId, transactionalId)) {
      return refused(transactionalId, ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
    }
    const metadata = await transactions.describe(transactionalId)
    if (typeof metadata === 'number') return refused(transactionalId, metadata)
    return {
      errorCode: ErrorCode.NONE,
      transactionalId,
      transactionState: metadata.state,
      transactionTimeoutMs: metadata.timeoutMs,
      transactionStartTimeMs: metadata.startMs,
      producerId: metadata.producerId,
      producerEpoch: metadata.producerEpoch,
      topics: unpackPartitions(metadata.partitions)
        .map(([topic, partitions]) => ({ topic, partitions }))
        .filter(({ topic }) => withoutDenialLogging(authorizer).allows(context, describe, AclResource.topic, topic)),
    }
  }
}

function refused(transactionalId: string, errorCode: ErrorCode): Described {
  return {
    errorCode,
    transactionalId,
    transactionState: '',
    topics: [],
    transactionTimeoutMs: 0,
    transactionStartTimeMs: -1,
    producerId: -1,
    producerEpoch: -1,
  }
}
