// Connects the schema registry to this node's metadata, partitions and RPCs.

import { isPayloadValidationOn } from '#foundation/base/config/broker/schema-registry-configs.ts'
import { type MemoryBudget, payloadMemoryOf } from '#foundation/base/memory-budget.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import { findInternalTopic } from '#kafka/controller/internal-topics.ts'
import { logIdOf } from '#kafka/controller/metadata/metadata-image.ts'
import { ErrorCode, isRetriable } from '#foundation/protocol/error-codes.ts'
import type { RegistryNodeServices } from '#kafka/schema-registry/cluster.ts'
import { RegistryService } from '#kafka/schema-registry/registry-service.ts'
import { payloadRulesOf, validatesPayloads } from '#foundation/base/features/payload-rules.ts'
import { openBudgetedLimit } from './budgeted-limit.ts'
import { createMetadataBarrier } from './controller-waits.ts'
import type { Services } from './services.ts'

type Parts = Pick<Services, 'env' | 'host' | 'controller' | 'partitions' | 'authorizer' | 'largeBatches'> & {
  readonly calls?: RpcTransport | undefined
  readonly memory: MemoryBudget
  readonly metrics?: Metrics | undefined
}

/**
 * Creates the schema registry service. Call this before the partitions are opened, so that it receives its topic's
 * replicas.
 */
export function openSchemaRegistryService(parts: Parts): RegistryService {
  const { env, controller, partitions, authorizer, calls, metrics = new Metrics() } = parts
  const configs = () => controller.brokerConfigs()
  const cluster = registryCluster(parts)
  // The limit on the size of all schemas derives from the node's memory budget, unless a config sets it.
  const bytesMax = openBudgetedLimit(parts, 'schemas', (): number => service.bytes)
  const payloadMemory = { ...payloadMemoryOf(parts.memory.bytes), largeTurns: parts.largeBatches.turns }
  const service = new RegistryService({ env, cluster, configs, bytesMax, payloadMemory, authorizer, calls }, metrics)
  partitions.host(SCHEMAS_TOPIC, service)
  return service
}

function registryCluster({ env, host, controller }: Parts): RegistryNodeServices {
  return {
    nodeId: host.nodeId,
    clusterId: () => controller.image.clusterId,
    topic: () => {
      const topic = findInternalTopic(controller.image, SCHEMAS_TOPIC)
      if (topic === undefined) return undefined
      // `chronik.restoring` is set while a restore from a backup is still writing the topic.
      const isRestoring = controller.topicConfigs(topic)['chronik.restoring']
      return { id: topic.id, isRestoring, leader: host.leaderOf(logIdOf(topic, 0))?.nodeId }
    },
    schemaContextOf: (name) =>
      controller.image.topics.get(name)?.configs.get('confluent.schema.validation.context.name'),
    validatesPayloads: (topicId) => {
      const topic = controller.image.topicsById.get(topicId)
      return isPayloadValidationOn((name) => topic?.configs.get(name))
    },
    rejectingScopes: () =>
      [...controller.image.topics.values()].flatMap((topic) => {
        const config = controller.topicConfigs(topic)
        return validatesPayloads(config, 'reject') ? payloadRulesOf(topic.name, config, 'reject').scopes : []
      }),
    caughtUp: createMetadataBarrier({ env, controller }),
    createTopic: async () => {
      const { image } = controller
      if (image.topics.get(SCHEMAS_TOPIC)?.isInternal === false) {
        return `The schema registry needs the topic name ${SCHEMAS_TOPIC}, which a user's topic has.`
      }
      const [result] = await controller.autoCreateTopics([SCHEMAS_TOPIC])
      const code = (result?.errorCode ?? ErrorCode.NONE) as ErrorCode
      if (code === ErrorCode.NONE || isRetriable(code)) return undefined
      return `The topic ${SCHEMAS_TOPIC} cannot be created: ${result?.errorMessage}`
    },
  }
}
