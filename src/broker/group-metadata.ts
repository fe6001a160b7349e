// The group coordinator's view of the cluster metadata.

import { asLeaderEpoch } from '../base/brand.ts'
import type { MetadataView } from '../controller/metadata/metadata-view.ts'
import { activeFeatureLevelOf, logIdOf, OFFSETS_TOPIC } from '../controller/metadata/metadata-image.ts'
import type { GroupMetadataPort } from '../groups/group-api.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import { ZERO_UUID } from '../protocol/schema.ts'
import type { ReplicatedLogHost } from '../replicated-log/replicated-log.ts'

export function createCoordinatorMetadataView(
  controller: MetadataView,
  host: Pick<ReplicatedLogHost, 'leaderOf' | 'get'>,
): GroupMetadataPort {
  const topic = (name: string) => controller.image.topics.get(name)
  let changed = controller.image
  return {
    offsetsPartitionCount: () => topic(OFFSETS_TOPIC)?.partitions.length,
    createOffsetsTopic: async () => {
      const [result] = await controller.autoCreateTopics([OFFSETS_TOPIC])
      return (result?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR) as ErrorCode
    },
    partitionCount: (name) => topic(name)?.partitions.length,
    leaderEpoch: (name, partition) => {
      const image = topic(name)
      if (image === undefined) return undefined
      const id = logIdOf(image, partition)
      // No leader is known during an election, so fall back to the last epoch of the local replica, if there is one.
      return host.leaderOf(id)?.epoch ?? host.get(id)?.epochs.last
    },
    endOfEpoch: (name, partition, epoch) => {
      const image = topic(name)
      const log = image && host.get(logIdOf(image, partition))
      return log?.epochs.endOf(asLeaderEpoch(epoch), log.logEnd.offset)?.end
    },
    topicName: (topicId) => controller.image.topicsById.get(topicId)?.name,
    hasController: () => controller.controllerId !== undefined,
    caughtUp: coalesceCalls(async () => (await controller.catchUp()).errorCode === ErrorCode.NONE),
    topicId: (name) => topic(name)?.id ?? ZERO_UUID,
    topicNames: () => controller.image.topics.keys(),
    topicsVersion: () => {
      const { image } = controller
      const isSame = image.topics === changed.topics && image.accessRules === changed.accessRules
      if (!isSame) changed = image
      return changed.offset
    },
    level: () => activeFeatureLevelOf(controller.image),
    groupConfigs: (groupId) => controller.groupConfigs(groupId),
  }
}

/**
 * Wraps `call` so that only one runs at a time; callers that arrive meanwhile share the next one. Thousands may call at once while
 * there is no controller.
 */
export function coalesceCalls<T>(call: () => Promise<T>): () => Promise<T> {
  let current: Promise<unknown> = Promise.resolve()
  let next: Promise<T> | undefined
  const begin = (): Promise<T> => {
    next = undefined
    const round = call()
    current = round
    return round
  }
  // A failed call rejects only its own callers, and does not affect the next one.
  return () => (next ??= current.then(begin, begin))
}
