// AddOffsetsToTxn: adds the partition of `__consumer_offsets` that holds a group to a transaction.

import { OFFSETS_TOPIC } from '#kafka/controller/metadata/metadata-image.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { addOffsetsToTxn } from '#foundation/protocol/messages/add-offsets-to-txn.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { packPartitions } from '#kafka/transactions/partition-set.ts'
import type { ApiHandler } from '../../dispatcher.ts'
import type { RequestContext } from '../../handler.ts'
import type { Services } from '../../services.ts'
import { fencedErrorForVersion, mayUseTransactionalId } from './transaction-access.ts'

type Request = RequestOf<typeof addOffsetsToTxn>
type Response = ResponseInputOf<typeof addOffsetsToTxn>

/** The first version that knows PRODUCER_FENCED. Earlier ones get INVALID_PRODUCER_EPOCH instead. */
const FENCED_SINCE = 2

export class AddOffsetsToTxnHandler implements ApiHandler<Request, Response> {
  readonly notes = 'AddOffsetsToTxn creates `__consumer_offsets` if that topic does not exist yet.'
  readonly #services: Pick<Services, 'authorizer' | 'transactions' | 'groups'>

  constructor(services: Pick<Services, 'authorizer' | 'transactions' | 'groups'>) {
    this.#services = services
  }

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const errorCode = fencedErrorForVersion(await this.#add(context, request), context.version, FENCED_SINCE)
    return { throttleTimeMs: 0, errorCode }
  }

  async #add(context: RequestContext, request: Request): Promise<ErrorCode> {
    const { authorizer, transactions, groups } = this.#services
    const { transactionalId, producerId, producerEpoch, groupId } = request
    if (!mayUseTransactionalId(authorizer, context, transactionalId)) {
      return ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
    }
    if (!authorizer.allows(context, AclOperation.read, AclResource.group, groupId)) {
      return ErrorCode.GROUP_AUTHORIZATION_FAILED
    }
    const found = await groups.findCoordinator(groupId)
    if (found.errorCode !== ErrorCode.NONE) return found.errorCode
    const partitions = packPartitions([[OFFSETS_TOPIC, [found.partition]]])
    // `clientVersion` is the transaction version (KIP-890). As in Kafka, 0 stands for the protocol before version 2.
    const add = { producerId, producerEpoch, partitions, topicIds: [], clientVersion: 0 } as const
    return (await transactions.add(transactionalId, add, context.connectedAtMs)).errorCode
  }

  failed(_request: Request, errorCode: ErrorCode): Response {
    return { throttleTimeMs: 0, errorCode }
  }
}
