// Connects the transaction coordinator to this node's metadata, partitions and RPCs.

import type { MemoryBudget } from '#foundation/base/memory-budget.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import { findInternalTopic } from '#kafka/controller/internal-topics.ts'
import {
  logIdOf,
  type MetadataChange,
  OFFSETS_TOPIC,
  type TopicImage,
  TRANSACTIONS_TOPIC,
} from '#kafka/controller/metadata/metadata-image.ts'
import { filterInTurns } from '#foundation/env/turns.ts'
import { offsetsPartitionForGroup } from '#kafka/groups/group-partition.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import type { LocalTransactionalPartition, TransactionCluster } from '#kafka/transactions/transaction-cluster.ts'
import { TransactionCoordinator } from '#kafka/transactions/transaction-coordinator.ts'
import { openBudgetedLimit } from './budgeted-limit.ts'
import { createInternalTopicCreator, createMetadataBarrier } from './controller-waits.ts'
import type { Services } from './services.ts'

type Parts = Pick<Services, 'env' | 'host' | 'controller' | 'partitions' | 'producerIds'> & {
  readonly calls?: RpcTransport | undefined
  readonly memory: MemoryBudget
  readonly metrics?: Metrics | undefined
}

/**
 * Creates the transaction coordinator. Call this before the partitions are opened, so that it receives its topic's
 * replicas.
 */
export function openTransactionCoordinator(parts: Parts): TransactionCoordinator {
  const { env, controller, partitions, calls, metrics = new Metrics() } = parts
  const configs = () => controller.brokerConfigs()
  const cluster = transactionCluster(parts)
  // The limit on transactional ids comes from a config, or else from the node's memory budget. `weight` is the number
  // of ids on this node, where a long id counts more than once.
  const idsMax = openBudgetedLimit(parts, 'transactionState', (): number => coordinator.weight)
  const coordinator = new TransactionCoordinator({ env, configs, idsMax, cluster, calls, metrics })
  partitions.host(TRANSACTIONS_TOPIC, coordinator)
  return coordinator
}

/** True if the change completes a topic's restore, which may leave open transactions that no coordinator knows of. */
export function completesTopicRestore({ before, topicsChanged }: MetadataChange): boolean {
  return topicsChanged.some((topic) => isBeingRestored(before.topicsById.get(topic.id)) && !isBeingRestored(topic))
}

function isBeingRestored(topic: TopicImage | undefined): boolean {
  return topic?.configs.get('chronik.restoring') === 'true'
}

function transactionCluster(parts: Parts): TransactionCluster {
  const { host, controller, partitions, producerIds } = parts
  const stateTopic = () => findInternalTopic(controller.image, TRANSACTIONS_TOPIC)
  return {
    nodeId: host.nodeId,
    offsetsTopic: OFFSETS_TOPIC,
    nodes: () => Array.from(controller.image.brokers.values(), ({ nodeId }) => nodeId),
    clusterId: () => controller.image.clusterId,
    stateTopicId: () => stateTopic()?.id,
    caughtUp: createMetadataBarrier(parts),
    statePartitionCount: () => stateTopic()?.partitions.length,
    // Kafka hashes transactional ids as it hashes group ids.
    statePartitionOf: offsetsPartitionForGroup,
    // `shard` is a partition of `__transaction_state`.
    coordinatorOf: (shard) => {
      const topic = stateTopic()
      return topic && host.leaderOf(logIdOf(topic, shard))?.nodeId
    },
    createStateTopic: createInternalTopicCreator(parts, TRANSACTIONS_TOPIC),
    hasTopic: (topicId) => controller.image.topicsById.has(topicId),
    locate: (name, partition) => {
      const topic = controller.image.topics.get(name)
      if (topic?.partitions[partition] === undefined) return undefined
      return { topicId: topic.id, leader: host.leaderOf(logIdOf(topic, partition)) }
    },
    participant: (topicId, index) => {
      const partition = partitions.getById(topicId, index)
      return partition && participantOf(partition)
    },
    ledParticipants: async () => {
      const hasOpen = ({ isLeader, producers }: Partition): boolean =>
        isLeader && producers.state.transactionIndex.openCount > 0
      return (await filterInTurns(parts.env, partitions.all(), hasOpen)).map(participantOf)
    },
    nextProducerId: async () => {
      const next = await producerIds.next()
      return next.kind === 'given' ? next.producerId : undefined
    },
  }
}

function participantOf(partition: Partition): LocalTransactionalPartition {
  const { topic, topicId, index, isReadOnly, transactions, log } = partition
  return { topic, topicId, index, isReadOnly, transactions, isLeader: log.role.kind === 'leader' }
}
