// TxnOffsetCommit (0-6): checks the ACLs, and connects the group coordinator to the transaction coordinator and to the
// producer state of its partition.

import { OFFSETS_TOPIC } from '#kafka/controller/metadata/metadata-image.ts'
import type { OffsetCommitResponse } from '#kafka/groups/group-api.ts'
import { offsetCommitErrorResponse } from '#kafka/groups/offset-commit.ts'
import {
  commitTransactionalOffsets,
  type OffsetsTransactionPort,
  TXN_OFFSET_TOPIC_IDS_SINCE,
  type TxnOffsetCommitRequest,
} from '#kafka/groups/txn-offset-commit.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { handleAuthorizedItems } from './authorized-items.ts'
import { BrokerHandler } from './broker-handler.ts'
import { groupRequestContext } from './group-apis.ts'

/** Java clients that send older versions treat COORDINATOR_LOAD_IN_PROGRESS as fatal (KAFKA-7296). */
const LOAD_IN_PROGRESS_SINCE = 2

const { read, write } = AclOperation

export class TxnOffsetCommitHandler extends BrokerHandler<TxnOffsetCommitRequest, OffsetCommitResponse> {
  readonly notes =
    'Leader epochs are stored as for OffsetCommit. A pending offset stops being unstable as soon as a later commit of its ' +
    'partition has replaced it.'
  readonly #port: OffsetsTransactionPort

  constructor(services: Services) {
    super(services)
    this.#port = {
      appenderOf: (index) => services.partitions.get(OFFSETS_TOPIC, index)?.transactions,
      join: (join) => services.transactions.join({ ...join, topic: OFFSETS_TOPIC, topicId: ZERO_UUID }),
    }
  }

  async handle(context: RequestContext, request: TxnOffsetCommitRequest): Promise<OffsetCommitResponse> {
    const { authorizer, controller } = this.services
    if (!authorizer.allows(context, write, AclResource.transactionalId, request.transactionalId)) {
      return offsetCommitErrorResponse(request, ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
    }
    if (!authorizer.allows(context, read, AclResource.group, request.groupId)) {
      return offsetCommitErrorResponse(request, ErrorCode.GROUP_AUTHORIZATION_FAILED)
    }
    const mayCommit = (name: string): boolean => authorizer.allows(context, read, AclResource.topic, name)
    const byId = context.version >= TXN_OFFSET_TOPIC_IDS_SINCE
    let hasUnknownIds = false
    const topics = await handleAuthorizedItems(request.topics, {
      refusalOf: (topic) => {
        const name = byId ? controller.image.topicsById.get(topic.topicId)?.name : topic.name
        hasUnknownIds ||= name === undefined
        if (name === undefined || mayCommit(name)) return undefined
        return offsetCommitErrorResponse({ topics: [topic] }, ErrorCode.TOPIC_AUTHORIZATION_FAILED).topics[0]
      },
      // If a topic id is not in this node's metadata yet, pass `mayCommit` so that the coordinator checks its ACL
      // later.
      act: (allowed) => this.#commit(context, { ...request, topics: allowed }, hasUnknownIds ? { mayCommit } : {}),
    })
    return { topics }
  }

  failed(request: TxnOffsetCommitRequest, errorCode: ErrorCode): OffsetCommitResponse {
    return offsetCommitErrorResponse(request, errorCode)
  }

  async #commit(
    context: RequestContext,
    request: TxnOffsetCommitRequest,
    access: { readonly mayCommit?: (topic: string) => boolean },
  ): Promise<OffsetCommitResponse['topics']> {
    // `shard` is the group's partition of `__consumer_offsets`, if this node coordinates it.
    const { coordinatorPartition: shard, errorCode } = this.services.groups.route(request.groupId)
    const as = { ...groupRequestContext(context), ...access }
    const { topics } =
      shard === undefined
        ? offsetCommitErrorResponse(request, errorCode)
        : await commitTransactionalOffsets(shard, request, as, this.#port)
    if (context.version >= LOAD_IN_PROGRESS_SINCE) return topics
    return topics.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map((partition) =>
        partition.errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
          ? { ...partition, errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE }
          : partition,
      ),
    }))
  }
}
