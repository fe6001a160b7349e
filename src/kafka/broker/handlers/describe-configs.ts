// DescribeConfigs: the effective configs of topics, of groups and of this broker, and where each value comes from.

import {
  type ConfigLayers,
  configTypeIds,
  describeBrokerConfigs,
  describeGroupConfigs,
  describeTopicConfigs,
  ConfigSource,
  type DescribedConfig,
} from '#foundation/base/config/resolve.ts'
import { ICEBERG_MODE_CONFIG } from '#foundation/base/config/topic/iceberg-configs.ts'
import { QUEUE_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { topicNameProblem } from '#foundation/base/topic-names.ts'
import { ResourceType } from '#kafka/controller/commands.ts'
import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { describeConfigs } from '#foundation/protocol/messages/describe-configs.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import type { RequestContext } from '../handler.ts'
import { BrokerHandler } from './broker-handler.ts'
import { BROKER_LOGGER } from './broker-loggers.ts'
import { configAuthorizationError } from './config-authorization.ts'
import { KAFKA_VERSION_CONFIG } from './kafka-version.ts'

type Request = RequestOf<typeof describeConfigs>
type Response = ResponseInputOf<typeof describeConfigs>
type Asked = Request['resources'][number]
type Result = Response['results'][number]

const BROKER_ID = 'broker.id'
const THROTTLE_RATES: ReadonlySet<string> = new Set([
  'leader.replication.throttled.rate',
  'follower.replication.throttled.rate',
])
/** Whoever may delete a topic's records may ask for one of these, to learn what that would destroy. */
const DELETION_GUARDS: ReadonlySet<string> = new Set([QUEUE_CONFIG, ICEBERG_MODE_CONFIG])
/** The client ids of the command line and the HTTP API begin with this. */
const OWN_CLIENT_PREFIX = 'chronik'

interface Refusal {
  readonly error: ErrorCode
  readonly message: string
}

interface ConfigOwner {
  /** What distinguishes its configs from those of other resources of its type. */
  readonly overrides: Iterable<unknown>
  /** Describes all configs if `names` is undefined. */
  describe(names: readonly string[] | undefined): DescribedConfig[]
}

export class DescribeConfigsHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'DescribeConfigs describes topics, groups, the responding broker (by its id) and the cluster-wide defaults (by an empty ' +
    'name), with synonyms and documentation. `broker.id` is reported with the value of `node.id`. ' +
    'Unlike Kafka 4, a broker reports a read-only `inter.broker.protocol.version`, which tools read. ' +
    'As in Kafka, the rates of the replication throttles are listed only while they are set. ' +
    'Delete on a topic suffices to ask for `chronik.queue.enable` or `chronik.iceberg.mode` alone. ' +
    'Its only logger is `root`. Client metrics have no configs.'

  handle(context: RequestContext, request: Request): Response {
    const { authorizer, loggers } = this.services
    // Resources with the same overrides share one description. Any group id has configs, so there is no end to their
    // number.
    const descriptions = new Map<string, Result['configs']>()
    return {
      throttleTimeMs: 0,
      results: request.resources.map((resource) => {
        const error = this.#isDeletionCheck(context, resource)
          ? undefined
          : configAuthorizationError(authorizer, context, AclOperation.describeConfigs, resource)
        if (error !== undefined) return refused(resource, { error, message: errorMessage(error) ?? '' })
        if (resource.resourceType === BROKER_LOGGER) return loggers.describe(resource)
        const found = this.#find(resource)
        if ('error' in found) return refused(resource, found)
        const { resourceType, resourceName, configurationKeys: keys } = resource
        const describe = (names?: readonly string[]) =>
          found
            .describe(names)
            .filter((config) => isListed(context, config))
            .map((config) => entryOf(request, config))
        const configs =
          keys !== null && keys.length > 0
            ? describe(keys)
            : descriptions.getOrInsertComputed(JSON.stringify([resourceType, ...found.overrides]), () => describe())
        const result = { errorCode: ErrorCode.NONE, errorMessage: null, resourceType, resourceName, configs }
        if (!request.includeWebhooks || resourceType !== ResourceType.topic) return result
        const { topics, webhooks } = this.services.controller.image
        return { ...result, hasWebhook: webhooks.has(topics.get(resourceName)!.id) }
      }),
    }
  }

  failed(request: Request, error: ErrorCode): Response {
    return {
      throttleTimeMs: 0,
      results: request.resources.map((resource) => refused(resource, { error, message: '' })),
    }
  }

  #isDeletionCheck(context: RequestContext, { resourceType, resourceName, configurationKeys: keys }: Asked): boolean {
    if (resourceType !== ResourceType.topic || keys?.length !== 1 || !DELETION_GUARDS.has(keys[0]!)) return false
    const authorizer = withoutDenialLogging(this.services.authorizer)
    return authorizer.allows(context, AclOperation.delete, AclResource.topic, resourceName)
  }

  #find({ resourceType, resourceName }: Asked): ConfigOwner | Refusal {
    if (resourceType === ResourceType.topic) return this.#findTopic(resourceName)
    if (resourceType === ResourceType.group) return this.#findGroup(resourceName)
    if (resourceType === ResourceType.broker) return this.#findBroker(resourceName)
    return {
      error: ErrorCode.INVALID_REQUEST,
      message: `Resource type ${resourceType} has no configs; only topics (2), brokers (4), loggers (8) and groups (32) do.`,
    }
  }

  #findTopic(name: string): ConfigOwner | Refusal {
    const { controller } = this.services
    const problem = topicNameProblem(name)
    if (problem !== undefined) return { error: ErrorCode.INVALID_TOPIC_EXCEPTION, message: problem }
    const topic = controller.image.topics.get(name)
    if (topic === undefined) {
      return { error: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message: `There is no topic ${name}.` }
    }
    return {
      overrides: topic.configs,
      describe: (names) => describeTopicConfigs(controller.topicConfigLayers(topic), names),
    }
  }

  #findGroup(id: string): ConfigOwner | Refusal {
    if (id === '') return { error: ErrorCode.INVALID_REQUEST, message: 'The group id is empty.' }
    const { controller } = this.services
    const group = controller.image.groupConfigs.get(id) ?? new Map<string, string>()
    const layers = { ...controller.brokerConfigLayers(), group }
    return { overrides: group, describe: (names) => describeGroupConfigs(layers, controller.brokerConfigs(), names) }
  }

  #findBroker(id: string): ConfigOwner | Refusal {
    const { controller, cluster } = this.services
    const describe: ConfigOwner['describe'] = (names) => describeBroker(controller.brokerConfigLayers(), names)
    // An empty id means the cluster-wide broker defaults.
    if (id === '') return { overrides: [id], describe: (names) => describe(names).flatMap(clusterWideValueOf) }
    if (id === String(cluster.nodeId)) return { overrides: [id], describe }
    return {
      error: ErrorCode.INVALID_REQUEST,
      message: `Broker ${id} was requested, but this is broker ${cluster.nodeId}; send the request to that broker.`,
    }
  }
}

/**
 * Kafka lists a throttle rate only while it is set, so its tools take the entry for a throttle. Chronik's own tools
 * list every config with its default.
 */
function isListed({ clientId }: RequestContext, { name, source }: DescribedConfig): boolean {
  return (
    !THROTTLE_RATES.has(name) || source !== ConfigSource.default || clientId?.startsWith(OWN_CLIENT_PREFIX) === true
  )
}

/** Adds two entries that tools read: the Kafka version, and `node.id` by its older name, as Kafka does. */
function describeBroker(layers: ConfigLayers, names: readonly string[] | undefined): DescribedConfig[] {
  const configs = describeBrokerConfigs(layers, names)
  if (names?.includes(KAFKA_VERSION_CONFIG.name) !== false) configs.push(KAFKA_VERSION_CONFIG)
  if (names?.includes(BROKER_ID) === false) return configs
  const aliases = describeBrokerConfigs(layers, ['node.id']).map((config) => ({
    ...config,
    name: BROKER_ID,
    synonyms: config.synonyms.map((synonym) => ({ ...synonym, name: BROKER_ID })),
  }))
  return [...configs, ...aliases]
}

function clusterWideValueOf(config: DescribedConfig): DescribedConfig[] {
  const forAll = config.synonyms.filter(({ source }) => source === ConfigSource.dynamicDefaultBroker)
  const [first] = forAll
  return first === undefined ? [] : [{ ...config, value: first.value, source: first.source, synonyms: forAll }]
}

function entryOf(request: Request, config: DescribedConfig): Result['configs'][number] {
  const { name, value, readOnly, source, synonyms, definition } = config
  return {
    name,
    value,
    readOnly,
    configSource: source,
    isSensitive: definition.type === 'password',
    synonyms: request.includeSynonyms ? synonyms : [],
    configType: configTypeIds[definition.type],
    documentation: request.includeDocumentation ? definition.documentation : null,
  }
}

function refused({ resourceType, resourceName }: Asked, { error, message }: Refusal): Result {
  return { errorCode: error, errorMessage: message, resourceType, resourceName, configs: [] }
}
