// DeleteTopics: by name, or by id (v6).

import { majorityOf } from '#foundation/base/voter-set.ts'
import type { DeleteTopicResult, TopicKey } from '#kafka/controller/delete-topics.ts'
import type { TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import { membershipOf, nodeIdsOf } from '#kafka/controller/reassignment/membership.ts'
import { scheduleTopicsIn } from '#kafka/controller/topic-rules/pending-schedules.ts'
import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { deleteTopics } from '#foundation/protocol/messages/delete-topics.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { allowsOnCluster, withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { auditChange } from '#foundation/security/audit.ts'
import type { RequestContext } from '../handler.ts'
import { BrokerHandler } from './broker-handler.ts'
import { auditRequestItems } from './audit-changes.ts'
import { handleAuthorizedItems } from './authorized-items.ts'

type Request = RequestOf<typeof deleteTopics>
type Response = ResponseInputOf<typeof deleteTopics>

/** Clients of earlier versions do not know TOPIC_DELETION_DISABLED. */
const DISABLED_SINCE = 3
/** Clients of earlier versions do not know THROTTLING_QUOTA_EXCEEDED. */
const QUOTA_ERROR_SINCE = 5
const MAY_STILL_ACCEPT =
  'unreachable nodes may still accept records for a deleted topic: stop or reconnect them before you reuse its name'

export class DeleteTopicsHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'The response is sent when the deletion is committed; the files are removed afterwards. Deleting a topic does not ' +
    'wait for unreachable replicas. The node logs a warning if they are a majority of a partition, because they may ' +
    'still accept records. If they did, their leader logs that too when it returns.'

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const ambiguous = request.topics.some(({ name, topicId }) => (name === null) === (topicId === ZERO_UUID))
    if (context.version >= 6 && ambiguous) return this.failed(request, ErrorCode.INVALID_REQUEST)
    if (!this.services.config['delete.topic.enable']) {
      const disabled = context.version >= DISABLED_SINCE
      return this.failed(request, disabled ? ErrorCode.TOPIC_DELETION_DISABLED : ErrorCode.INVALID_REQUEST)
    }
    const { authorizer, controller } = this.services
    const anyTopic = allowsOnCluster(withoutDenialLogging(authorizer), context, AclOperation.delete)
    const keys = keysOf(context, request)
    // The client may know of a topic before this node does, so catch up on metadata before authorizing.
    if (!anyTopic && keys.some((key) => this.#topicOf(key) === undefined)) {
      const { errorCode } = await controller.catchUp()
      if (errorCode !== ErrorCode.NONE) return this.failed(request, errorCode)
    }
    const topics = keys.map((key) => this.#topicOf(key))
    const lookUp = scheduleTopicsIn(controller.image)
    const scheduleTopicsOf = (topic: TopicImage | undefined): string[] =>
      topic === undefined ? [] : lookUp(topic).map(({ name }) => name)
    const denialOf = (key: TopicKey): DeleteTopicResult | undefined =>
      this.#refusalOf(context, key) ?? this.#scheduleDenial(context, key, scheduleTopicsOf(this.#topicOf(key)))
    const results = await handleAuthorizedItems(keys, {
      refusalOf: (key) => (anyTopic ? undefined : denialOf(key)) ?? this.#overQuota(context, key),
      act: (allowed) => controller.onBehalfOf(context.caller).deleteTopics(allowed),
    })
    const deleted = new Set(
      results.flatMap(({ topicId, errorCode }) => (errorCode === ErrorCode.NONE ? [topicId] : [])),
    )
    const gone = topics.filter((topic): topic is TopicImage => topic !== undefined && deleted.has(topic.id))
    for (const topic of gone) this.#warnOfUnreachable(topic)
    // Also for a relayed request, because the HTTP API audits only the topic that its caller has named.
    auditChange(this.services.env.log, context, {
      action: 'records.delete',
      message: 'schedules deleted with their target',
      outcome: 'done',
      list: { name: 'topics', items: gone.flatMap(scheduleTopicsOf) },
    })
    const asked = results.map(({ name, topicId, errorCode }) => [name ?? topicId, errorCode] as const)
    auditRequestItems(this.services, context, 'topicsDeleted', asked)
    return {
      throttleTimeMs: 0,
      responses: results.map(({ name, topicId, errorCode, errorMessage }) => ({
        name,
        topicId,
        errorCode,
        errorMessage,
      })),
    }
  }

  #warnOfUnreachable({ name, partitions }: TopicImage): void {
    const { cluster, env } = this.services
    const nodes = partitions.flatMap((partition) => {
      const voters = nodeIdsOf(membershipOf(partition).voters)
      const unreachable = voters.filter((node) => !cluster.isUp(node))
      return unreachable.length >= majorityOf(voters.length) ? unreachable : []
    })
    if (nodes.length > 0)
      env.log.warn(MAY_STILL_ACCEPT, { event: 'topic', topic: name, nodes: [...new Set(nodes)].join() })
  }

  #overQuota({ charge, version }: RequestContext, key: TopicKey): DeleteTopicResult | undefined {
    const partitions = this.#topicOf(key)?.partitions.length ?? 0
    return charge?.mayMutatePartitions(partitions, { refusable: version >= QUOTA_ERROR_SINCE }) === false
      ? refused(key, ErrorCode.THROTTLING_QUOTA_EXCEEDED)
      : undefined
  }

  #topicOf(key: TopicKey): TopicImage | undefined {
    const { image } = this.services.controller
    return key.id === undefined ? image.topics.get(key.name) : image.topicsById.get(key.id)
  }

  /**
   * Returns an error result if the deletion is not allowed; only a client with Describe on the topic is told its name.
   * A topic id unknown to this node is rejected, because the controller checks no ACLs and might know the id.
   */
  #refusalOf(context: RequestContext, key: TopicKey): DeleteTopicResult | undefined {
    const { authorizer } = this.services
    const byId = key.id !== undefined
    const topic = this.#topicOf(key)
    const name = byId ? topic?.name : key.name
    if (name === undefined) return refused(key, ErrorCode.UNKNOWN_TOPIC_ID)
    const { describe } = AclOperation
    const isKnown = authorizer.allows(context, describe, AclResource.topic, name)
    if (isKnown && authorizer.allows(context, AclOperation.delete, AclResource.topic, name)) {
      return undefined
    }
    // A client with Describe on the topic may learn that it does not exist.
    if (isKnown && topic === undefined) return refused(key, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    const refusal = refused(key, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    return isKnown ? { ...refusal, name } : refusal
  }

  /** The deletion empties the topic's schedule topics. That needs no Allow on them, but a Deny prevents it. */
  #scheduleDenial(context: RequestContext, key: TopicKey, names: readonly string[]): DeleteTopicResult | undefined {
    const { authorizer } = this.services
    const isDenied = (name: string): boolean =>
      authorizer.hasDeny?.(context, AclOperation.delete, AclResource.topic, name) === true &&
      // This check logs the denial.
      !authorizer.allows(context, AclOperation.delete, AclResource.topic, name)
    if (!names.some(isDenied)) return undefined
    const message =
      "Nothing was deleted, because an ACL denies Delete on the topic's schedule topic, which would be emptied."
    return { ...refused(key, ErrorCode.TOPIC_AUTHORIZATION_FAILED), errorMessage: message }
  }

  failed(request: Request, error: ErrorCode): Response {
    const byName = request.topicNames.map((name) => ({ name, topicId: ZERO_UUID }))
    return {
      throttleTimeMs: 0,
      responses: [...byName, ...request.topics].map(({ name, topicId }) => ({ name, topicId, errorCode: error })),
    }
  }
}

function refused(key: TopicKey, errorCode: ErrorCode): DeleteTopicResult {
  const { name, id } = key
  const message = errorMessage(errorCode)
  return { name: name ?? null, topicId: id ?? ZERO_UUID, errorCode, errorMessage: message }
}

function keysOf(context: RequestContext, request: Request): TopicKey[] {
  if (context.version < 6) return request.topicNames.map((name) => ({ name }))
  return request.topics.map(({ name, topicId }) => (name === null ? { id: topicId } : { name }))
}
