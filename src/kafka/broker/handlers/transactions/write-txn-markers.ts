// WriteTxnMarkers: lets an operator abort a transaction (KIP-664). Nodes send their own markers over internal RPCs
// instead.

import { topicNameProblem } from '#foundation/base/topic-names.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { writeTxnMarkers } from '#foundation/protocol/messages/write-txn-markers.ts'
import { allowsOnCluster, withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import type { ProducerInPartition } from '#kafka/transactions/transitions.ts'
import type { ApiHandler } from '../../dispatcher.ts'
import type { RequestContext } from '../../handler.ts'
import type { Services } from '../../services.ts'
import { type AuditedItem, auditRequestItems } from '../audit-changes.ts'

type Request = RequestOf<typeof writeTxnMarkers>
type Response = ResponseInputOf<typeof writeTxnMarkers>
type Needed = Pick<Services, 'authorizer' | 'transactions' | 'env'>

/** Each partition needs an RPC to every coordinator. Kafka's tools send one partition per request. */
const PARTITIONS_MAX = 1_000

export class WriteTxnMarkersHandler implements ApiHandler<Request, Response> {
  readonly notes =
    'Only abort markers are accepted, for at most 1,000 partitions a request. If a coordinator holds the transaction, it ' +
    'aborts the transaction in all of its partitions and fences the producer; a decided commit is refused with ' +
    'INVALID_TXN_STATE. Only an orphaned transaction gets a marker directly. The coordinator epoch is ignored.'
  readonly #services: Needed

  constructor(services: Needed) {
    this.#services = services
  }

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const { authorizer, transactions } = this.#services
    const isAllowed =
      allowsOnCluster(withoutDenialLogging(authorizer), context, AclOperation.clusterAction) ||
      allowsOnCluster(authorizer, context, AclOperation.alter)
    if (!isAllowed) return this.failed(request, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    const asked = request.markers.flatMap(({ producerId, producerEpoch, topics }) =>
      topics.flatMap(({ name: topic, partitionIndexes }) =>
        partitionIndexes.map((partition) => ({ producerId, producerEpoch, topic, partition })),
      ),
    )
    // Reject commit markers: committing without the coordinator's decision could expose only part of a transaction.
    const commits = request.markers.some(({ transactionResult }) => transactionResult)
    if (commits || asked.length > PARTITIONS_MAX) return this.failed(request, ErrorCode.INVALID_REQUEST)
    const errors = await Promise.all(
      asked.map(async (open) =>
        topicNameProblem(open.topic) === undefined ? transactions.abort(open) : ErrorCode.INVALID_TOPIC_EXCEPTION,
      ),
    )
    const audited = asked.map((open, i): AuditedItem => [auditText(open), errors[i]])
    auditRequestItems(this.#services, context, 'transactionsAborted', audited)
    let next = 0
    return responseOf(request, () => errors[next++]!)
  }

  failed(request: Request, error: ErrorCode): Response {
    return responseOf(request, () => error)
  }
}

function auditText({ producerId, producerEpoch, topic, partition }: ProducerInPartition): string {
  return `producer ${producerId} epoch ${producerEpoch} in ${topic}-${partition}`
}

/** `nextError` is called for each partition, in the request's order. */
function responseOf({ markers }: Request, nextError: () => ErrorCode): Response {
  return {
    markers: markers.map(({ producerId, topics }) => ({
      producerId,
      topics: topics.map(({ name, partitionIndexes }) => ({
        name,
        partitions: partitionIndexes.map((partitionIndex) => ({ partitionIndex, errorCode: nextError() })),
      })),
    })),
  }
}
