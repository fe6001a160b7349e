// CreateTopics: creates topics through the controller, and responds once they are usable on this node.

import { isLinkStagingTopic } from '#foundation/base/features/link-status.ts'
import { describeTopicConfigs } from '#foundation/base/config/resolve.ts'
import type { CreateTopicResult } from '#kafka/controller/create-topics.ts'
import { Turns } from '#foundation/env/turns.ts'
import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { createTopics } from '#foundation/protocol/messages/create-topics.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { allowsOnCluster, withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { BrokerHandler } from './broker-handler.ts'
import { topicConfigsDenial } from './config-authorization.ts'
import { auditRequestItems } from './audit-changes.ts'
import { handleAuthorizedItems } from './authorized-items.ts'
import { mayEnableRejection, uncheckableSchemaProblem } from './uncheckable-schemas.ts'
import { waitForPartitionsOpen } from './wait-for-partitions.ts'

type Request = RequestOf<typeof createTopics>
type Response = ResponseInputOf<typeof createTopics>
type TopicAnswer = Response['topics'][number]

/**
 * `Turns` yields to the event loop after a fixed number of steps. A topic counts as few steps, so that the handler
 * rarely yields: an event loop turn can be long while thousands of partitions elect their leaders.
 */
const STEPS_PER_TOPIC = 0.2

/** Clients of earlier versions do not know THROTTLING_QUOTA_EXCEEDED. */
const QUOTA_ERROR_SINCE = 6

export class CreateTopicsHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'Partition counts, replication factors, manual assignments, configs and `validateOnly` are supported. The ' +
    'CreateTopics response is sent once the topics are usable. CreateTopics returns a timeout only if it is unknown ' +
    'whether the topics were created. [Replication factor 2](../operations/production.md#replication-factor-2) tolerates no failure.'

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const { topics, timeoutMs, validateOnly } = request
    const isQuotaStrict = context.version >= QUOTA_ERROR_SINCE
    const results = await createTopicsAsCaller(this.services, context, topics, { validateOnly, isQuotaStrict })
    const created = results.filter(({ errorCode }) => errorCode === ErrorCode.NONE).map(({ name }) => name)
    if (!validateOnly) await waitForPartitionsOpen(this.services, created, timeoutMs)
    const answers: TopicAnswer[] = []
    const turns = new Turns(this.services.env.timers)
    for (const result of results) {
      await turns.take(STEPS_PER_TOPIC)
      answers.push(this.#answer(context, result))
    }
    return { throttleTimeMs: 0, topics: answers }
  }

  failed(request: Request, error: ErrorCode): Response {
    return { throttleTimeMs: 0, topics: request.topics.map(({ name }) => ({ ...refused(name, error), configs: [] })) }
  }

  #answer(context: RequestContext, result: CreateTopicResult): TopicAnswer {
    const { authorizer, controller } = this.services
    const { name, topicId, errorCode } = result
    const { describeConfigs } = AclOperation
    const ok = errorCode === ErrorCode.NONE
    if (ok && !withoutDenialLogging(authorizer).allows(context, describeConfigs, AclResource.topic, name)) {
      const topicConfigErrorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED
      return { name, topicId, errorCode, errorMessage: null, topicConfigErrorCode, configs: [] }
    }
    const layers = { ...controller.brokerConfigLayers(), topic: result.configs }
    return {
      name,
      topicId,
      errorCode,
      errorMessage: result.errorMessage,
      numPartitions: result.numPartitions,
      replicationFactor: result.replicationFactor,
      configs: ok
        ? describeTopicConfigs(layers).map(({ name, value, readOnly, source }) => ({
            name,
            value,
            readOnly,
            configSource: source,
            isSensitive: false,
          }))
        : [],
    }
  }
}

/** Returns a test of whether the caller's ACLs let it create a topic. */
export function topicCreationTest(
  authorizer: Services['authorizer'],
  context: RequestContext,
): (topic: string) => boolean {
  const { create } = AclOperation
  const anyName = allowsOnCluster(withoutDenialLogging(authorizer), context, create)
  // A cluster link's staging topic holds records of any topic that it copies, so it needs an ACL of its own.
  return (topic) =>
    (anyName && !isLinkStagingTopic(topic)) || authorizer.allows(context, create, AclResource.topic, topic)
}

/**
 * Creates the topics that the caller's ACLs allow, and writes the audit log. With `isQuotaStrict`, a topic beyond the
 * caller's quota is refused; otherwise the caller is only throttled.
 */
export async function createTopicsAsCaller(
  services: Services,
  context: RequestContext,
  topics: Request['topics'],
  { validateOnly, isQuotaStrict }: { readonly validateOnly: boolean; readonly isQuotaStrict: boolean },
): Promise<readonly CreateTopicResult[]> {
  const mayCreate = topicCreationTest(services.authorizer, context)
  const uncheckable = new Map<Request['topics'][number], string | undefined>()
  for (const topic of topics) {
    if (!mayEnableRejection(topic) || !mayCreate(topic.name)) continue
    uncheckable.set(topic, await uncheckableSchemaProblem(services, topic, { replacesAll: true }))
  }
  const results = await handleAuthorizedItems(topics, {
    refusalOf: (topic) => {
      const { name, configs, numPartitions, assignments } = topic
      if (!mayCreate(name)) return refused(name, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
      // Configs that copy records elsewhere, such as to a dead-letter topic, need further ACLs.
      const missing = topicConfigsDenial(services, context, name, configs)
      if (missing !== undefined)
        return { ...refused(name, ErrorCode.TOPIC_AUTHORIZATION_FAILED), errorMessage: missing }
      const problem = uncheckable.get(topic)
      if (problem !== undefined) return { ...refused(name, ErrorCode.INVALID_CONFIG), errorMessage: problem }
      if (validateOnly) return undefined
      const partitions = Math.max(numPartitions, assignments.length) || services.config['num.partitions']
      const isOverQuota = context.charge?.mayMutatePartitions(partitions, { refusable: isQuotaStrict }) === false
      return isOverQuota ? refused(name, ErrorCode.THROTTLING_QUOTA_EXCEEDED) : undefined
    },
    act: (allowed) => services.controller.onBehalfOf(context.caller).createTopics(allowed, { validateOnly }),
  })
  const outcomes = results.map(({ name, errorCode }) => [name, errorCode] as const)
  if (!validateOnly) auditRequestItems(services, context, 'topicsCreated', outcomes)
  return results
}

function refused(name: string, errorCode: ErrorCode): CreateTopicResult {
  return {
    name,
    topicId: ZERO_UUID,
    errorCode,
    errorMessage: errorMessage(errorCode),
    numPartitions: -1,
    replicationFactor: -1,
    configs: new Map(),
  }
}
