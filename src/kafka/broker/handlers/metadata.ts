// Metadata: the nodes with their addresses on the client's listener, and the topics with their partition leaders.

import { isLinkStagingTopic } from '#foundation/base/features/link-status.ts'
import { topicNameProblem } from '#foundation/base/topic-names.ts'
import type { TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { metadata } from '#foundation/protocol/messages/metadata.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { authorizedOperations, AUTHORIZED_OPERATIONS_OMITTED } from '#foundation/security/acls/authorized-operations.ts'
import { allowsOnCluster, withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { ControllerOutage } from '../controller-waits.ts'
import { CLOSE_CONNECTION, type SyncOrAsyncHandlerOutcome, type RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { AutoTopicCreation } from './auto-topic-creation.ts'
import { BrokerHandler } from './broker-handler.ts'
import { authorizedClusterOperations } from './cluster-operations.ts'
import { watchControllerElection, watchPendingElections, waitForElections } from './wait-for-elections.ts'
import { WideTopicDescriptions } from './wide-topic-descriptions.ts'

type Request = RequestOf<typeof metadata>
type Response = ResponseInputOf<typeof metadata>
type TopicAnswer = Response['topics'][number]
type TopicAsked = NonNullable<Request['topics']>[number]

export class MetadataHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'Topics are looked up by name or id, and unknown topics are created if auto-creation is allowed. A Metadata response ' +
    'waits briefly for a leader or a controller that is being elected. ' +
    'It waits up to 1 s for a topic that is being created, and then reports ' +
    '`LEADER_NOT_AVAILABLE`; without a controller it reports `UNKNOWN_TOPIC_OR_PARTITION`. A request for all topics omits ' +
    'those that the client is not authorized to describe. The brokers do not include a demoted node that leads nothing. ' +
    'A node that does not reach a leader still names it, until it has proof that the leader is down. A partition without a ' +
    'leader keeps its last leader epoch, as far as the node or its peers have learned it.'
  /** Shares the description of a topic with many partitions among the requests of one event loop turn. */
  readonly #descriptions = new WideTopicDescriptions()
  readonly #creation = new AutoTopicCreation(this.services)
  readonly #controllerOutage = new ControllerOutage(this.services)

  handle(context: RequestContext, request: Request): SyncOrAsyncHandlerOutcome<Response> {
    const { topics } = request
    const all = topics === null || (context.version === 0 && topics.length === 0)
    if (this.services.cluster.isStale) {
      return all || topics.some(({ name }) => !name) ? CLOSE_CONNECTION : this.#redirect(context, topics)
    }
    if (all) {
      return this.#awaitElections(context, () => this.#respond(context, request, this.#allTopics(context, request)))
    }
    if (context.version < 12 && topics.some(({ topicId, name }) => topicId !== ZERO_UUID || name === null)) {
      return this.failed(request, ErrorCode.INVALID_REQUEST, context)
    }
    const missing = this.#missing(context, request, topics)
    const creatable = this.#creatable(context, missing)
    const refusals = refusalsOf(missing, creatable)
    const respond = (errors: ReadonlyMap<string, ErrorCode>) =>
      this.#awaitElections(context, () => this.#named(context, request, topics, errors))
    const valid = creatable.filter((name) => topicNameProblem(name) === undefined)
    if (valid.length === 0) return respond(refusals)
    return this.#creation.create(context, valid).then((errors) => respond(new Map([...refusals, ...errors])))
  }

  /**
   * The response of a node whose metadata is stale: the brokers to ask instead, and a retriable error for each topic. A
   * request for all topics has no such response, because clients would take an empty list for the truth. Neither has
   * one by topic id, because the Java client throws at a topic without a name.
   */
  #redirect(context: RequestContext, asked: readonly TopicAsked[]): Response {
    const { cluster, controller } = this.services
    return {
      throttleTimeMs: 0,
      brokers: cluster.advertised(context.listener, new Set([cluster.controllerId])),
      clusterId: controller.image.clusterId,
      controllerId: cluster.controllerId,
      topics: asked.map(({ name, topicId }) => refused(name, topicId, ErrorCode.LEADER_NOT_AVAILABLE)),
      clusterAuthorizedOperations: AUTHORIZED_OPERATIONS_OMITTED,
      errorCode: ErrorCode.NONE,
    }
  }

  #awaitElections(context: RequestContext, answer: () => Response): Response | Promise<Response> {
    const now = answer()
    const hasLeaders = watchPendingElections(this.services, now.topics)
    const hasController = watchControllerElection(this.services, this.#controllerOutage)
    if (hasLeaders === undefined && hasController === undefined) return now
    const isOver = (): boolean => hasLeaders?.() !== false && hasController?.() !== false
    return waitForElections(this.services, context, isOver).then(answer)
  }

  failed(request: Request, error: ErrorCode, context: RequestContext): Response {
    const topics = (request.topics ?? []).map(({ name, topicId }) =>
      refused(name ?? (context.version < 12 ? '' : null), topicId, error),
    )
    return { ...this.#respond(context, request, topics), errorCode: error }
  }

  /**
   * The requested topics that do not exist and are candidates for auto-creation. Only those that the client may
   * describe.
   */
  #missing(context: RequestContext, request: Request, topics: readonly TopicAsked[]): string[] {
    const { config, controller } = this.services
    if (!request.allowAutoTopicCreation || !config['auto.create.topics.enable']) return []
    const { image } = controller
    const names = new Set<string>()
    for (const { name, topicId } of topics) {
      if (name !== null && topicId === ZERO_UUID && !image.topics.has(name)) names.add(name)
    }
    return [...names].filter((name) => this.#mayDescribe(context, name))
  }

  #mayDescribe(
    context: RequestContext,
    topic: string,
    { authorizer }: Pick<Services, 'authorizer'> = this.services,
  ): boolean {
    return authorizer.allows(context, AclOperation.describe, AclResource.topic, topic)
  }

  #creatable(context: RequestContext, missing: readonly string[]): readonly string[] {
    const { authorizer } = this.services
    const { create } = AclOperation
    if (missing.length === 0 || allowsOnCluster(withoutDenialLogging(authorizer), context, create)) return missing
    return missing.filter((name) => authorizer.allows(context, create, AclResource.topic, name))
  }

  #allTopics(context: RequestContext, request: Request): TopicAnswer[] {
    const topics = [...this.services.controller.image.topics.values()]
    const asked = { authorizer: withoutDenialLogging(this.services.authorizer) }
    return topics
      .filter(({ name }) => this.#mayDescribe(context, name, asked))
      .map((topic) => this.#describe(context, request, topic))
  }

  #named(
    context: RequestContext,
    request: Request,
    asked: readonly TopicAsked[],
    errors: ReadonlyMap<string, ErrorCode>,
  ): Response {
    const { image } = this.services.controller
    const answered = new Set<string>()
    const topics: TopicAnswer[] = []
    for (const { name, topicId } of asked) {
      const byId = topicId !== ZERO_UUID
      const key = byId ? topicId : (name ?? '')
      if (answered.has(key)) continue
      answered.add(key)
      const topic = byId ? image.topicsById.get(topicId) : image.topics.get(key)
      if (byId && topic === undefined) {
        topics.push(refused(null, topicId, ErrorCode.UNKNOWN_TOPIC_ID))
      } else if (!this.#mayDescribe(context, topic?.name ?? key)) {
        const shown = byId ? null : key
        topics.push(refused(shown, topicId, ErrorCode.TOPIC_AUTHORIZATION_FAILED))
      } else if (topic !== undefined) topics.push(this.#describe(context, request, topic))
      else topics.push(refused(key, ZERO_UUID, errors.get(key) ?? unknownName(key)))
    }
    return this.#respond(context, request, topics)
  }

  #describe(context: RequestContext, request: Request, topic: TopicImage): TopicAnswer {
    const { authorizer } = this.services
    const { topic: resource } = AclResource
    const { listener, version } = context
    const on = version < 6 ? { listener, unreachable: ErrorCode.LEADER_NOT_AVAILABLE } : { listener }
    return {
      errorCode: ErrorCode.NONE,
      name: topic.name,
      topicId: topic.id,
      // A cluster link keeps batches in a staging topic, to complete transactions at a failover.
      isInternal: topic.isInternal || isLinkStagingTopic(topic.name),
      partitions: this.#descriptions.describe(this.services, on, topic),
      topicAuthorizedOperations: request.includeTopicAuthorizedOperations
        ? authorizedOperations(authorizer, context, resource, topic.name)
        : AUTHORIZED_OPERATIONS_OMITTED,
    }
  }

  #respond(context: RequestContext, request: Request, topics: readonly TopicAnswer[]): Response {
    const { authorizer, cluster, controller } = this.services
    const { includeClusterAuthorizedOperations: operations } = request
    const leaders = new Set([cluster.controllerId])
    for (const { partitions } of topics) for (const { leaderId } of partitions) leaders.add(leaderId)
    const brokers = cluster.advertised(context.listener, leaders)
    return {
      throttleTimeMs: 0,
      brokers,
      clusterId: controller.image.clusterId,
      controllerId: cluster.controllerId,
      topics: context.version === 0 ? withoutUnlistedReplicas(topics, brokers) : topics,
      clusterAuthorizedOperations: authorizedClusterOperations(authorizer, context, operations),
      errorCode: ErrorCode.NONE,
    }
  }
}

/** Clients of version 0 look up every replica among the response's brokers, so Kafka names no other replica. */
function withoutUnlistedReplicas(topics: readonly TopicAnswer[], brokers: Response['brokers']): TopicAnswer[] {
  const listed = new Set(brokers.map(({ nodeId }) => nodeId))
  const isListed = (nodeId: number): boolean => listed.has(nodeId)
  return topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((partition) => {
      const { errorCode, replicaNodes, isrNodes } = partition
      if (replicaNodes.every(isListed)) return partition
      return {
        ...partition,
        errorCode: errorCode === ErrorCode.NONE ? ErrorCode.REPLICA_NOT_AVAILABLE : errorCode,
        replicaNodes: replicaNodes.filter(isListed),
        isrNodes: isrNodes.filter(isListed),
      }
    }),
  }))
}

/** Authorization errors for the missing topics that the client may not create. */
function refusalsOf(missing: readonly string[], creatable: readonly string[]): ReadonlyMap<string, ErrorCode> {
  if (missing.length === creatable.length) return new Map()
  const may = new Set(creatable)
  const others = missing.filter((name) => !may.has(name))
  return new Map(others.map((name) => [name, ErrorCode.TOPIC_AUTHORIZATION_FAILED]))
}

function refused(name: string | null, topicId: string, errorCode: ErrorCode): TopicAnswer {
  return { errorCode, name, topicId, isInternal: false, partitions: [] }
}

/** As in Kafka, an invalid topic name gets a different error from an unknown one. */
function unknownName(name: string): ErrorCode {
  return topicNameProblem(name) === undefined ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.INVALID_TOPIC_EXCEPTION
}
