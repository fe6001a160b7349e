// DescribeTopicPartitions: describes topics in name order, with pagination (KIP-966).

import { isLinkStagingTopic } from '#foundation/base/features/link-status.ts'
import { topicNameProblem } from '#foundation/base/topic-names.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { describeTopicPartitions } from '#foundation/protocol/messages/describe-topic-partitions.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { authorizedOperations } from '#foundation/security/acls/authorized-operations.ts'
import { withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { RequestContext } from '../handler.ts'
import { BrokerHandler } from './broker-handler.ts'
import { describePartition } from './topic-description.ts'
import { waitForElections, watchPendingElections } from './wait-for-elections.ts'

type Request = RequestOf<typeof describeTopicPartitions>
type Response = ResponseInputOf<typeof describeTopicPartitions>
type TopicAnswer = Response['topics'][number]

/** Kafka's `max.request.partition.size.limit`. */
const PARTITIONS_MAX = 2000

export class DescribeTopicPartitionsHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'A DescribeTopicPartitions response has 1 to 2000 partitions and a cursor for the next page. Eligible leader ' +
    'replicas (ELR) are not used. Like Metadata, it waits briefly for a leader that is being elected.'

  handle(context: RequestContext, request: Request): Response | Promise<Response> {
    const now = this.#describe(context, request)
    const elected = watchPendingElections(this.services, now.topics)
    if (elected === undefined) return now
    return waitForElections(this.services, context, elected).then(() => this.#describe(context, request))
  }

  #describe(context: RequestContext, request: Request): Response {
    const { cursor } = request
    const all = request.topics.length === 0
    const asked = this.#names(request)
    if (cursor !== null) {
      const listed = all || asked.includes(cursor.topicName)
      if (!listed || cursor.partitionIndex < 0) {
        return this.failed(request, ErrorCode.INVALID_REQUEST)
      }
    }
    const limit = Math.max(1, Math.min(PARTITIONS_MAX, request.responsePartitionLimit))
    const own = this.services.authorizer
    const authorizer = all ? withoutDenialLogging(own) : own
    const { describe } = AclOperation
    const names: string[] = []
    const refusals: TopicAnswer[] = []
    for (const name of asked) {
      if (authorizer.allows(context, describe, AclResource.topic, name)) names.push(name)
      // A request for all topics silently omits the unauthorized ones.
      else if (!all) refusals.push(refused(name, ErrorCode.TOPIC_AUTHORIZATION_FAILED))
    }
    const topics: TopicAnswer[] = []
    const pageUpTo = (next: Response['nextCursor']): Response => page([...topics, ...refusals], next)
    let left = limit
    for (const name of names) {
      const from = name === cursor?.topicName ? cursor.partitionIndex : 0
      if (left === 0) return pageUpTo({ topicName: name, partitionIndex: 0 })
      const topic = this.#topic(context, name, { from, count: left })
      topics.push(topic)
      left -= topic.partitions.length
      const next = from + topic.partitions.length
      const total = this.services.controller.image.topics.get(name)?.partitions.length ?? 0
      if (next < total) return pageUpTo({ topicName: name, partitionIndex: next })
    }
    return pageUpTo(null)
  }

  failed(request: Request, error: ErrorCode): Response {
    return page(
      request.topics.map(({ name }) => refused(name, error)),
      null,
    )
  }

  /** The requested topic names from the cursor on, sorted. An empty request means all topics. */
  #names(request: Request): string[] {
    const { topics } = this.services.controller.image
    const asked = request.topics.length === 0 ? topics.keys() : request.topics.map(({ name }) => name)
    const from = request.cursor?.topicName ?? ''
    return [...new Set(asked)].filter((name) => name >= from).toSorted()
  }

  #topic(context: RequestContext, name: string, part: { readonly from: number; readonly count: number }): TopicAnswer {
    const { authorizer, controller, cluster } = this.services
    const topic = controller.image.topics.get(name)
    if (topic === undefined) {
      const impossible = topicNameProblem(name) !== undefined
      return refused(name, impossible ? ErrorCode.INVALID_TOPIC_EXCEPTION : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    }
    const partitions = topic.partitions
      .slice(part.from, part.from + part.count)
      .map(({ index }) => ({
        ...describePartition(cluster, context, topic, index),
        eligibleLeaderReplicas: [],
        lastKnownElr: [],
      }))
    return {
      errorCode: ErrorCode.NONE,
      name,
      topicId: topic.id,
      // A cluster link keeps batches in a staging topic, to complete transactions at a failover.
      isInternal: topic.isInternal || isLinkStagingTopic(topic.name),
      partitions,
      topicAuthorizedOperations: authorizedOperations(authorizer, context, AclResource.topic, name),
    }
  }
}

function refused(name: string, errorCode: ErrorCode): TopicAnswer {
  return { errorCode, name, topicId: ZERO_UUID, partitions: [] }
}

function page(topics: TopicAnswer[], nextCursor: Response['nextCursor']): Response {
  return { throttleTimeMs: 0, topics, nextCursor: nextCursor ?? null }
}
