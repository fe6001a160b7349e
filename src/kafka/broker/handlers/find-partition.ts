// Looks up and authorizes the partition that a request names, by topic name or topic id.

import type { Partition } from '#kafka/partition/partition.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { type AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { Services } from '../services.ts'

type FinderServices = Pick<Services, 'partitions' | 'controller' | 'authorizer'>

export interface RequestedPartition {
  /** Ignored if `topicId` is set. */
  readonly topic: string
  /** Zero in API versions that use topic names. */
  readonly topicId: string
  readonly index: number
}

/**
 * Returns the local partition, or an error if it is unauthorized, does not exist, is on another node or is still
 * opening. In the last two cases clients refresh their metadata and retry. An unauthorized client gets the same error
 * for a topic name whether or not it exists.
 */
export function findPartition(
  services: FinderServices,
  requester: Requester,
  /** The operation to authorize. Undefined if a cluster-level ACL already allows the access. */
  operation: AclOperation | undefined,
  { topic, topicId, index }: RequestedPartition,
): Partition | ErrorCode {
  const { partitions, controller, authorizer } = services
  const isAllowed = (name: string): boolean =>
    operation === undefined || authorizer.allows(requester, operation, AclResource.topic, name)
  const byId = topicId !== ZERO_UUID
  const partition = byId ? partitions.getById(topicId, index) : partitions.get(topic, index)
  if (partition !== undefined) {
    return isAllowed(partition.topic) ? partition : ErrorCode.TOPIC_AUTHORIZATION_FAILED
  }
  const { image } = controller
  const known = byId ? image.topicsById.get(topicId) : image.topics.get(topic)
  if (known === undefined && byId) return ErrorCode.UNKNOWN_TOPIC_ID
  if (!isAllowed(known?.name ?? topic)) return ErrorCode.TOPIC_AUTHORIZATION_FAILED
  return known?.partitions[index] === undefined
    ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    : ErrorCode.NOT_LEADER_OR_FOLLOWER
}

/**
 * Like `findPartition`, but with one lookup and one authorization for consecutive partitions of a topic. Do not keep it
 * across an `await`, because the metadata may change.
 */
export class PartitionFinder {
  readonly #services: FinderServices
  readonly #requester: Requester
  readonly #operation: AclOperation
  readonly #byId: boolean
  /** The last partition that was found and authorized. */
  #last: RequestedPartition | undefined
  #siblings: readonly (Partition | undefined)[] | undefined

  /** `byId` is true if the request's version names topics only by id. */
  constructor(
    services: FinderServices,
    requester: Requester,
    operation: AclOperation,
    { byId }: { readonly byId: boolean },
  ) {
    this.#byId = byId
    this.#services = services
    this.#requester = requester
    this.#operation = operation
  }

  find(asked: RequestedPartition): Partition | ErrorCode {
    const last = this.#last
    if (last !== undefined && asked.topicId === last.topicId && asked.topic === last.topic) {
      const sibling = this.#siblings?.[asked.index]
      if (sibling !== undefined) return sibling
    }
    if (this.#byId && asked.topicId === ZERO_UUID) return ErrorCode.UNKNOWN_TOPIC_ID
    const partition = findPartition(this.#services, this.#requester, this.#operation, asked)
    if (typeof partition === 'number') return partition
    this.#last = asked
    this.#siblings = this.#services.partitions.ofTopic(partition.topicId)
    return partition
  }
}
