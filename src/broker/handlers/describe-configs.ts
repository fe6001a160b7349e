// DescribeConfigs: the effective configs of topics, of groups and of this broker, and where each value comes from.

import {
  configTypeIds,
  describeBrokerConfigs,
  describeGroupConfigs,
  describeTopicConfigs,
  ConfigSource,
  type DescribedConfig,
} from '../../base/config/resolve.ts'
import { ResourceType } from '../../controller/commands.ts'
import { topicNameProblem } from '../../controller/topic-names.ts'
import { ErrorCode, errorMessage } from '../../protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '../../protocol/message.ts'
import type { describeConfigs } from '../../protocol/messages/describe-configs.ts'
import { AclOperation } from '../../security/acl-operations.ts'
import type { RequestContext } from '../handler.ts'
import { BrokerHandler } from './broker-handler.ts'
import { configAuthorizationError } from './config-authorization.ts'

type Request = RequestOf<typeof describeConfigs>
type Response = ResponseInputOf<typeof describeConfigs>
type Asked = Request['resources'][number]
type Result = Response['results'][number]

interface Refusal {
  readonly error: ErrorCode
  readonly message: string
}

export class DescribeConfigsHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'DescribeConfigs describes topics, groups, the responding broker (by its id) and the cluster-wide defaults (by an empty ' +
    'name), with synonyms and documentation. Loggers and client metrics have no configs.'

  handle(context: RequestContext, request: Request): Response {
    return {
      throttleTimeMs: 0,
      results: request.resources.map((resource) => {
        const described = this.#describe(context, resource)
        if (!Array.isArray(described)) return refused(resource, described)
        return {
          ...refused(resource, { error: ErrorCode.NONE, message: '' }),
          errorMessage: null,
          configs: described.map((config) => entryOf(request, config)),
        }
      }),
    }
  }

  failed(request: Request, error: ErrorCode): Response {
    return {
      throttleTimeMs: 0,
      results: request.resources.map((resource) => refused(resource, { error, message: '' })),
    }
  }

  #describe(context: RequestContext, resource: Asked): DescribedConfig[] | Refusal {
    const { authorizer } = this.services
    const error = configAuthorizationError(authorizer, context, AclOperation.describeConfigs, resource)
    if (error !== undefined) return { error, message: errorMessage(error) ?? '' }
    const { resourceType, resourceName, configurationKeys } = resource
    const names = configurationKeys === null || configurationKeys.length === 0 ? undefined : configurationKeys
    if (resourceType === ResourceType.topic) return this.#describeTopic(resourceName, names)
    if (resourceType === ResourceType.group) return this.#describeGroup(resourceName, names)
    if (resourceType === ResourceType.broker) return this.#describeBroker(resourceName, names)
    return {
      error: ErrorCode.INVALID_REQUEST,
      message: `Resource type ${resourceType} has no configs; only topics (2), brokers (4) and groups (32) do.`,
    }
  }

  #describeTopic(name: string, names: readonly string[] | undefined): DescribedConfig[] | Refusal {
    const { controller } = this.services
    const problem = topicNameProblem(name)
    if (problem !== undefined) return { error: ErrorCode.INVALID_TOPIC_EXCEPTION, message: problem }
    const topic = controller.image.topics.get(name)
    if (topic === undefined) {
      return { error: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message: `There is no topic ${name}.` }
    }
    return describeTopicConfigs(controller.topicConfigLayers(topic), names)
  }

  #describeGroup(id: string, names: readonly string[] | undefined): DescribedConfig[] | Refusal {
    if (id === '') return { error: ErrorCode.INVALID_REQUEST, message: 'The group id is empty.' }
    const { controller } = this.services
    const group = controller.image.groupConfigs.get(id) ?? new Map<string, string>()
    const layers = { ...controller.brokerConfigLayers(), group }
    return describeGroupConfigs(layers, controller.brokerConfigs(), names)
  }

  #describeBroker(id: string, names: readonly string[] | undefined): DescribedConfig[] | Refusal {
    const { controller, cluster } = this.services
    const described = describeBrokerConfigs(controller.brokerConfigLayers(), names)
    // An empty id means the cluster-wide broker defaults.
    if (id === '') {
      return described.flatMap((config) => {
        const forAll = config.synonyms.filter(({ source }) => source === ConfigSource.dynamicDefaultBroker)
        const [first] = forAll
        return first === undefined ? [] : [{ ...config, value: first.value, source: first.source, synonyms: forAll }]
      })
    }
    if (id === String(cluster.nodeId)) return described
    return {
      error: ErrorCode.INVALID_REQUEST,
      message: `Broker ${id} was requested, but this is broker ${cluster.nodeId}; send the request to that broker.`,
    }
  }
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
