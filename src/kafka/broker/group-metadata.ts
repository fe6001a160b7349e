// The group coordinator's view of the cluster metadata.

import { asLeaderEpoch } from '#foundation/base/brand.ts'
import { NO_EPOCH } from '#foundation/base/epoch-table.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { logIdOf, OFFSETS_TOPIC } from '#kafka/controller/metadata/metadata-image.ts'
import type { GroupMetadataPort } from '#kafka/groups/group-api.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { ReplicatedLogHost } from '#log/replicated-log/replicated-log.ts'
import { type ControllerWaitParts, createInternalTopicCreator, createMetadataBarrier } from './controller-waits.ts'

export function createCoordinatorMetadataView(
  env: ControllerWaitParts['env'],
  controller: MetadataView,
  host: Pick<ReplicatedLogHost, 'leaderOf' | 'lastLeaderOf' | 'get'>,
): GroupMetadataPort {
  const topic = (name: string) => controller.image.topics.get(name)
  let changed = controller.image
  return {
    offsetsPartitionCount: () => topic(OFFSETS_TOPIC)?.partitions.length,
    createOffsetsTopic: createInternalTopicCreator({ env, controller }, OFFSETS_TOPIC),
    partitionCount: (name) => topic(name)?.partitions.length,
    leaderEpoch: (name, partition) => {
      const image = topic(name)
      if (image === undefined) return undefined
      const id = logIdOf(image, partition)
      // A partition without a leader keeps its last epoch, which this node knows even if it has no replica.
      return host.leaderOf(id)?.epoch ?? Math.max(host.lastLeaderOf(id).epoch, host.get(id)?.epochs.last ?? NO_EPOCH)
    },
    endOfEpoch: (name, partition, epoch) => {
      const image = topic(name)
      const log = image && host.get(logIdOf(image, partition))
      return log?.epochs.endOf(asLeaderEpoch(epoch), log.logEnd.offset)?.end
    },
    topicName: (topicId) => controller.image.topicsById.get(topicId)?.name,
    hasController: () => controller.controllerId !== undefined,
    caughtUp: createMetadataBarrier({ env, controller }),
    topicId: (name) => topic(name)?.id ?? ZERO_UUID,
    topicNames: () => controller.image.topics.keys(),
    topicsVersion: () => {
      const { image } = controller
      const isSame =
        image.topics === changed.topics &&
        image.accessRules === changed.accessRules &&
        image.features === changed.features
      if (!isSame) changed = image
      return changed.offset
    },
    groupConfigs: (groupId) => controller.groupConfigs(groupId),
  }
}
