// Connects the data path of share groups (`src/kafka/share`) with this node's partitions and the cluster's metadata.

import { topicLimitsOf } from '#foundation/base/config/topic/limit-configs.ts'
import { queueTopicSettingsOf, shareConfigsOf } from '#foundation/base/config/topic/queue-configs.ts'
import { jobEventsTopicConfigs } from '#foundation/base/features/job-events.ts'
import { DEAD_LETTER_PREFIX_CONFIG, QUEUE_DEAD_LETTER_TOPIC_CONFIGS } from '#foundation/base/features/queue-terms.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import type { MemoryBudget } from '#foundation/base/memory-budget.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { CommandResult } from '#kafka/controller/commands.ts'
import { findInternalTopic, SHARE_STATE_TOPIC } from '#kafka/controller/internal-topics.ts'
import { companionTopicsIn } from '#kafka/controller/metadata/companions-of-image.ts'
import {
  activeFeatureLevelOf,
  logIdOf,
  type MetadataChange,
  type TopicImage,
} from '#kafka/controller/metadata/metadata-image.ts'
import { offsetsPartitionForGroup } from '#kafka/groups/group-partition.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { SHARE_SUCCESS, type ShareCluster, type ShareErrorStatus, type ShareTopic } from '#kafka/share/ports.ts'
import { ShareManager } from '#kafka/share/share.ts'
import { openBudgetedLimit } from './budgeted-limit.ts'
import { coalesceCalls, createMetadataBarrier, whileControllerKnown } from './controller-waits.ts'
import { createLossView } from './loss-view.ts'
import type { Services } from './services.ts'
import { PartitionShareSource, type ShareSourceServices } from './share-source.ts'

export interface CreateShareManagerOptions
  extends ShareSourceServices, Pick<Services, 'env' | 'host' | 'controller' | 'longPolls'> {
  readonly calls?: ShareCluster['calls']
  readonly memory: MemoryBudget
  readonly metrics?: Metrics | undefined
}

/**
 * Creates the share manager. Call this before the partitions are opened, so that its coordinator receives the state
 * topic's replicas.
 */
export function createShareManager(options: CreateShareManagerOptions): ShareManager {
  const { env, longPolls, metrics, partitions } = options
  const share = new ShareManager({
    env,
    metrics,
    memory: options.memory,
    cluster: shareCluster(options),
    // The limit on stored share partitions comes from a config, or else from the node's memory budget.
    partitionsMax: openBudgetedLimit(options, 'shareState', (): number => share.coordinator.storedCount),
    longPoll: (delayMs, callback) => {
      const deadline = longPolls.after(delayMs, callback)
      return () => longPolls.cancel(deadline)
    },
  })
  partitions.host(SHARE_STATE_TOPIC, share.coordinator)
  return share
}

export function applyMetadataToShareManager(share: ShareManager, change: MetadataChange): void {
  if (change.groupConfigsChanged || change.brokerConfigsChanged) share.onConfigsChanged()
  else if (change.topicsChanged.length > 0) share.onConfigsChanged(new Set(change.topicsChanged.map(({ id }) => id)))
  if (change.topicsDeleted.length > 0) share.coordinator.onTopicsDeleted()
}

function shareCluster(options: CreateShareManagerOptions): ShareCluster {
  const { controller, host, partitions, calls } = options
  const describe = (topic: TopicImage | undefined) => topic && shareTopicOf(controller, topic)
  const isProtected = (topic: string): boolean =>
    companionTopicsIn(controller.image, controller.brokerConfigs()[DEAD_LETTER_PREFIX_CONFIG]).protectionOf(topic) !==
    undefined
  const stateTopic = (): ShareTopic | undefined => describe(findInternalTopic(controller.image, SHARE_STATE_TOPIC))
  return {
    nodeId: host.nodeId,
    calls,
    // Tells where partitions have lost committed records, so that share state can be moved back.
    losses: createLossView(controller, host),
    isUp: (node) => host.isUp(node),
    stateTopic,
    statePartitionOf: offsetsPartitionForGroup,
    livePeers: () => {
      const nodes = Array.from(controller.image.brokers.values(), ({ nodeId }) => nodeId)
      return nodes.filter((node) => node !== host.nodeId && host.isUp(node))
    },
    brokerConfigs: () => controller.brokerConfigs(),
    groupConfigs: (groupId) => controller.groupConfigs(groupId),
    shareConfigs: ({ groupId, topicId }) => {
      const { groupConfigs, topicsById } = controller.image
      const isSet = (name: string): boolean => groupConfigs.get(groupId)?.has(name) === true
      return shareConfigsOf(controller.groupConfigs(groupId), isSet, describe(topicsById.get(topicId)), isProtected)
    },
    hasDeadLetterTopicIds: () => activeFeatureLevelOf(controller.image) >= FeatureLevel.SAFE_DEFAULTS,
    topicById: (topicId) => describe(controller.image.topicsById.get(topicId)),
    topicByName: (name) => describe(controller.image.topics.get(name)),
    isProtected,
    createStateTopic: whileControllerKnown<ShareErrorStatus>(
      options,
      coalesceCalls(async () => {
        const [created] = await controller.autoCreateTopics([SHARE_STATE_TOPIC])
        if (stateTopic() !== undefined) return SHARE_SUCCESS
        const isTaken = controller.image.topics.has(SHARE_STATE_TOPIC)
        const reason = isTaken
          ? 'a user has created a topic of that name, which must be deleted'
          : created?.errorMessage
        const errorMessage = `${SHARE_STATE_TOPIC} could not be created: ${reason}`
        return { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, errorMessage }
      }),
      {
        errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE,
        errorMessage: `${SHARE_STATE_TOPIC} can't be created without a controller.`,
      },
    ),
    createDeadLetterTopic: async (name, queue) => {
      const [created] = await controller.createTopics([deadLetterTopicOf(name, queue)])
      return creationOutcome(created!)
    },
    createJobEventsTopic: async (name, { replicationFactor, retentionMs }) => {
      const configs = configEntriesOf(jobEventsTopicConfigs(String(retentionMs)))
      const [created] = await controller.createTopics([
        { name, numPartitions: 1, replicationFactor, assignments: [], configs },
      ])
      return creationOutcome(created!)
    },
    catchUp: createMetadataBarrier(options),
    leaderOf: ({ topicId, partition }) => {
      const topic = controller.image.topicsById.get(topicId)
      return topic && host.leaderOf(logIdOf(topic, partition))?.nodeId
    },
    source: ({ topicId, partition: index }) => {
      const partition = partitions.getById(topicId, index)
      return partition && new PartitionShareSource(partition, options)
    },
  }
}

function shareTopicOf(controller: Services['controller'], topic: TopicImage): ShareTopic {
  const configs = controller.topicConfigs(topic)
  return {
    topicId: topic.id,
    name: topic.name,
    partitionCount: topic.partitions.length,
    replicationFactor: topic.partitions[0]?.replicas.length ?? -1,
    acceptsDeadLetters: configs['errors.deadletterqueue.group.enable'],
    acceptsJobEvents: configs['chronik.job.events.enable'],
    retentionMs: configs['retention.ms'],
    batchBytesMax: Math.min(configs['max.message.bytes'], configs['segment.bytes']),
    limits: topicLimitsOf(configs),
    isOrdered: configs['chronik.share.ordering'] === 'key',
    queue: queueTopicSettingsOf(
      topic.name,
      configs,
      controller.brokerConfigs()['errors.deadletterqueue.topic.name.prefix'],
    ),
  }
}

function deadLetterTopicOf(name: string, queue: ShareTopic | undefined) {
  const configs = {
    'errors.deadletterqueue.group.enable': 'true',
    'message.timestamp.type': 'CreateTime',
    ...(queue && QUEUE_DEAD_LETTER_TOPIC_CONFIGS),
  }
  return {
    name,
    numPartitions: queue === undefined ? -1 : 1,
    replicationFactor: queue?.replicationFactor ?? -1,
    assignments: [],
    configs: configEntriesOf(configs),
  }
}

const configEntriesOf = (configs: Readonly<Record<string, string>>) =>
  Object.entries(configs).map(([name, value]) => ({ name, value }))

/** Treats an existing topic as success, because another share partition may have created it first. */
function creationOutcome({ errorCode, errorMessage }: CommandResult): ShareErrorStatus {
  if (errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) return SHARE_SUCCESS
  return { errorCode: errorCode as ErrorCode, errorMessage }
}
