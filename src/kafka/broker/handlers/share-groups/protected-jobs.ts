// Extends deletion protection to requests about share groups (decision 0193). Resetting or deleting a group's offsets
// could let retention delete jobs that have not run or have failed. For a protected queue, such requests are refused.
// The command line, the HTTP API and the console send these same requests.

import { GROUP_HAS_PROTECTED_JOBS, PROTECTION_CONFIG } from '#foundation/base/config/topic/deletion-protection.ts'
import { parseOffsetReset } from '#foundation/base/config/group/offset-reset.ts'
import { ConfigOperation } from '#kafka/controller/commands.ts'
import type { TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import { expiringProtectedQueues } from '#kafka/controller/topic-rules/protection.ts'
import { GroupError } from '#kafka/groups/group-write-batch.ts'
import { nonEmptyGroupError, type TopicStartOffsets } from '#kafka/groups/share/offsets.ts'
import { ShareGroup } from '#kafka/groups/share/share-group.ts'
import { type TopicIdAndName, topicsWithState } from '#kafka/groups/share/state-partitions.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { UNSET_START_OFFSET } from '#foundation/protocol/share-state-port.ts'
import {
  type AbandonmentVerdict,
  judgeOffsetDeletion,
  judgeOffsetReset,
  type QueuePartitionView,
} from '#kafka/share/abandoned-jobs.ts'
import type { Services } from '../../services.ts'

type GuardServices = Pick<Services, 'controller' | 'groups' | 'share'>

interface ConfigChange {
  readonly name: string
  readonly value: string | null
  readonly configOperation?: number
}

interface OffsetChange {
  readonly topicIds: readonly string[]
  /**
   * Tells whether the change would let retention delete jobs that are unfinished. The view has this group's progress in
   * the partition (`own`), and that of the `others`.
   */
  readonly judge: (view: QueuePartitionView, topicId: string, partition: number) => AbandonmentVerdict
  readonly refusalText: (topic: string, partition: number) => string
}

/** Clients retry after this error. */
const UNCHECKED = new GroupError(
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  "The jobs of a protected queue can't be checked, because a partition leader or a share coordinator is unavailable.",
)

export function checkOffsetReset(
  services: GuardServices,
  groupId: string,
  topics: readonly TopicStartOffsets[],
): Promise<GroupError | undefined> {
  const offsets = new Map(topics.map(({ topicId, startOffsets }) => [topicId, startOffsets]))
  return checkOffsetChange(services, groupId, {
    topicIds: [...offsets.keys()],
    judge: (view, topicId, partition) => {
      const offset = offsets.get(topicId)!.get(partition)
      if (offset === undefined) return 'harmless'
      if (offset !== UNSET_START_OFFSET) return judgeOffsetReset(view, offset)
      const reset = parseOffsetReset(services.share.configsOf({ groupId, topicId })['share.auto.offset.reset'])
      // The leader notes what it skips when it chooses the offset, so only another group can release those jobs.
      return reset?.kind === 'earliest' || view.others.length === 0 ? 'harmless' : judgeOffsetReset(view, 'end')
    },
    refusalText: (topic, partition) =>
      `The reset skips unfinished jobs of ${topic}-${partition}, which retention would then delete, but the queue is ` +
      `protected: run the jobs, or first set ${PROTECTION_CONFIG}=false on it.`,
  })
}

/** Without `topics`, the whole group is to be deleted. */
export function checkOffsetDeletion(
  services: GuardServices,
  groupId: string,
  topics?: readonly TopicIdAndName[],
): Promise<GroupError | undefined> {
  const group = services.groups.route(groupId).coordinatorPartition?.group(groupId)
  const stored = group instanceof ShareGroup ? topicsWithState(group.statePartitions) : []
  const named = topics && new Set(topics.map(({ topicId }) => topicId))
  return checkOffsetChange(services, groupId, {
    topicIds: stored.map(({ topicId }) => topicId).filter((topicId) => named?.has(topicId) !== false),
    judge: judgeOffsetDeletion,
    refusalText: () => GROUP_HAS_PROTECTED_JOBS,
  })
}

async function checkOffsetChange(
  { controller, groups, share }: GuardServices,
  groupId: string,
  { topicIds, judge, refusalText }: OffsetChange,
): Promise<GroupError | undefined> {
  const topics = [...new Set(topicIds)].flatMap((topicId) => controller.image.topicsById.get(topicId) ?? [])
  const queues = guardedAmong(controller, topics)
  if (queues.length === 0) return undefined
  const { coordinatorPartition, errorCode } = groups.route(groupId)
  if (coordinatorPartition === undefined) return new GroupError(errorCode)
  const group = coordinatorPartition.group(groupId)
  // The coordinator refuses a group of another type.
  if (group !== undefined && !(group instanceof ShareGroup)) return undefined
  if (group?.isEmpty === false) return nonEmptyGroupError(group)
  for (const { id, name } of queues) {
    const verdicts = (await share.viewQueue(groupId, id))?.map((view, partition) => judge(view, id, partition))
    const partition = verdicts?.indexOf('abandons') ?? -1
    if (partition >= 0) return new GroupError(ErrorCode.POLICY_VIOLATION, refusalText(name, partition))
    if (verdicts === undefined || verdicts.includes('unknown')) return UNCHECKED
  }
  return undefined
}

/** Where a group's start offset is unset, as after a reset to -1, `share.auto.offset.reset` acts like a reset. */
export async function checkLateStart(
  { controller, share }: GuardServices,
  groupId: string,
  configs: readonly ConfigChange[],
): Promise<GroupError | undefined> {
  const config = 'share.auto.offset.reset'
  const isLate = (value: string | null): boolean =>
    (parseOffsetReset(value?.trim() ?? '')?.kind ?? 'earliest') !== 'earliest'
  const change = configs.find(
    ({ name, configOperation }) => name === config && configOperation !== ConfigOperation.delete,
  )
  if (change === undefined || !isLate(change.value)) return undefined
  const queues = guardedAmong(controller, [...controller.image.topics.values()]).filter(
    ({ id }) => !isLate(share.configsOf({ groupId, topicId: id })[config]),
  )
  if (queues.length === 0) return undefined
  const { errorCode, states } = await share.state.list(groupId)
  if (errorCode !== ErrorCode.NONE) return UNCHECKED
  for (const { id } of queues) {
    if (!states.some(({ topicId, startOffset }) => topicId === id && startOffset === UNSET_START_OFFSET)) continue
    const verdicts = (await share.viewQueue(groupId, id))
      ?.filter(({ own, others }) => own?.startOffset === UNSET_START_OFFSET && others.length > 0)
      .map((view) => judgeOffsetReset(view, 'end'))
    if (verdicts === undefined || verdicts.includes('unknown')) return UNCHECKED
    if (!verdicts.includes('abandons')) continue
    return new GroupError(
      ErrorCode.POLICY_VIOLATION,
      `The group's start offset in a protected queue is unset, so this ${config} skips unfinished jobs, which ` +
        `retention would then delete: run the jobs, or first set ${PROTECTION_CONFIG}=false on the queue.`,
    )
  }
  return undefined
}

function guardedAmong(controller: Services['controller'], topics: readonly TopicImage[]): TopicImage[] {
  return expiringProtectedQueues(controller.image, topics, controller.brokerConfigLayers().staticBroker)
}
