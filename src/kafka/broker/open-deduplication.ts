// Connects the checks of ids (`src/kafka/deduplication`) with this node's partitions and the cluster's metadata.

import { SCHEDULE_TARGET_CONFIG, scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { keyIndexMemoryOf, type MemoryBudget } from '#foundation/base/memory-budget.ts'
import { activeFeatureLevelOf, logIdOf } from '#kafka/controller/metadata/metadata-image.ts'
import { type DeduplicationServiceOptions, DeduplicationService } from '#kafka/deduplication/deduplication-service.ts'
import { idIndexDefinition } from '#kafka/deduplication/id-index.ts'
import type { IdScope } from '#kafka/deduplication/ports.ts'
import { checksIds } from '#kafka/partition/record-checks.ts'
import type { KeyIndexDefinition } from '#kafka/key-index/ports.ts'
import type { FinishedJobsSource } from '#kafka/partition/retention/holds.ts'
import type { Services } from './services.ts'

type Controller = Services['controller']
type Options = Pick<Services, 'env' | 'host' | 'controller' | 'metadataBarrier' | 'partitions' | 'keyIndexes'> &
  Pick<Services, 'share' | 'scheduler'> &
  Partial<Pick<DeduplicationServiceOptions, 'calls' | 'metrics'>> & { readonly memory: MemoryBudget }

const isLevelActive = (controller: Controller): boolean =>
  activeFeatureLevelOf(controller.image) >= FeatureLevel.JOB_ACTIONS

export const idIndexOf = (controller: Controller): KeyIndexDefinition =>
  idIndexDefinition(() => isLevelActive(controller))

export function openDeduplicationService(options: Options): DeduplicationService {
  const { env, host, controller, partitions, keyIndexes, scheduler, share } = options
  const definition = idIndexOf(controller)
  return new DeduplicationService({
    env,
    nodeId: host.nodeId,
    calls: options.calls,
    metrics: options.metrics,
    recentIdBytesMax: keyIndexMemoryOf(options.memory.bytes).tableBytes,
    clocks: scheduler.clocks,
    scopeOf: (topic) => scopeOf(controller, topic),
    catchUp: options.metadataBarrier,
    progressOf: (question) => share.jobProgress.ask(question),
    leaderOf: (topicId, partition) => {
      const topic = controller.image.topicsById.get(topicId)
      return topic && host.leaderOf(logIdOf(topic, partition))?.nodeId
    },
    partitionOf: (topicId, partition) => partitions.getById(topicId, partition),
    indexOf: (partition) => keyIndexes.get(partition, definition),
    schedulesOf: (partition) => scheduler.get(partition),
  })
}

/** A topic shares its ids with the schedule topic that Chronik's clients use for it. Only one with one partition has windows. */
function scopeOf(controller: Controller, name: string): IdScope | undefined {
  const { topics } = controller.image
  const target = topics.get(name)?.configs.get(SCHEDULE_TARGET_CONFIG)?.trim() || name
  const topic = topics.get(target)
  if (topic === undefined || !isLevelActive(controller) || !checksIds(controller.topicConfigs(topic))) return undefined
  const named = topics.get(scheduleTopicOf(target))
  const isShared = named?.partitions.length === 1 && named.configs.get(SCHEDULE_TARGET_CONFIG)?.trim() === target
  if (name !== target && !(isShared && name === named.name)) return undefined
  return {
    topicId: topic.id,
    partitionCount: topic.partitions.length,
    scheduleTopicId: isShared ? named.id : undefined,
  }
}

/** Retention keeps a queue's job until every share group has finished it, and until the TTL of its id has ended. */
export function deletableJobsOf(
  services: Pick<Services, 'share' | 'partitions' | 'deduplication'>,
): FinishedJobsSource {
  return {
    async finishedBelow(of, expired) {
      const finished = await services.share.finishedBelow(of, expired)
      const partition = services.partitions.getById(of.topicId, of.partition)
      return partition === undefined ? 0 : (await services.deduplication.expiredBelow(partition, finished)).offset
    },
  }
}
