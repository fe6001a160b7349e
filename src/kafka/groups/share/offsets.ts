// AlterShareGroupOffsets and DeleteShareGroupOffsets on the group coordinator. Both need a group without members.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { CopiedShareState } from '#foundation/protocol/share-state-port.ts'
import { GroupError } from '../group-write-batch.ts'
import type { CoordinatedGroups } from '../coordinated-groups.ts'
import { asShareGroup, ensureShareGroup, type ShareGroup } from './share-group.ts'
import { firstShareStateError } from './state-reconciler.ts'
import { type TopicIdAndName, topicsWithState } from './state-partitions.ts'
import { deleteShareState, initializeShareState, type TopicErrors } from './state-steps.ts'

export interface TopicStartOffsets extends TopicIdAndName {
  /** Start offsets by partition. Must be non-empty and contain only existing partitions. */
  readonly startOffsets: ReadonlyMap<number, number>
  /** What the group has finished or retried above the start offsets, as copied from a backup or another cluster. */
  readonly shareStates?: ReadonlyMap<number, CopiedShareState>
}

/**
 * Sets start offsets, and discards the delivery counts and in-flight records of these partitions. Creates the group if
 * it does not exist. With `isOfRestore` the group may have members, because they receive nothing from topics that are
 * being restored.
 */
export async function alterShareOffsets(
  host: CoordinatedGroups,
  groupId: string,
  topics: readonly TopicStartOffsets[],
  { isOfRestore, isOfLink = false }: { readonly isOfRestore: boolean; readonly isOfLink?: boolean },
): Promise<TopicErrors | GroupError> {
  const refusalOf = (group: ShareGroup): GroupError | undefined => (isOfRestore ? undefined : nonEmptyGroupError(group))
  const group = await host.write(groupId, (batch) => {
    const isNew = batch.group === undefined
    if (isNew && topics.length === 0) return undefined
    const found = ensureShareGroup(host, groupId, batch)
    if (found instanceof GroupError) return found
    if (isNew) found.setStatePartitions(batch, found.statePartitions)
    return refusalOf(found) ?? found
  })
  if (group instanceof GroupError) return group
  if (group === undefined || topics.length === 0) return new Map()
  const offsets = new Map(topics.map((topic) => [topic.topicId, topic]))
  // The keeper runs the changes of this group's share state one at a time.
  return group.keeper.run(async () => {
    // Finish any interrupted deletion of these topics first. If it were resumed later, it would remove the new offsets.
    const deleting = group.statePartitions.deletingTopics.filter(({ topicId }) => offsets.has(topicId))
    const error = deleting.length > 0 ? firstShareStateError(await deleteShareState(group, deleting)) : undefined
    if (error !== undefined) return error
    return initializeShareState(group, {
      topics: topics.map(({ topicId, topicName, startOffsets }) => ({
        topicId,
        topicName,
        partitions: [...startOffsets.keys()],
      })),
      startOffsetOf: ({ topicId, partition }) => offsets.get(topicId)!.startOffsets.get(partition)!,
      shareStateOf: ({ topicId, partition }) => offsets.get(topicId)!.shareStates?.get(partition),
      replaces: true,
      refusal: () => refusalOf(group),
      onReplaced: ({ topicId, partition, startOffset: from, deliveryCompleteCount }) => {
        const { topicName: topic, startOffsets } = offsets.get(topicId)!
        // A restore and a link copy what the group has finished elsewhere.
        if (isOfRestore || isOfLink || from < 0) return
        const to = startOffsets.get(partition)!
        group.resets.add({ topic, partition, from, to, isOfTool: true, hasFinishedSome: deliveryCompleteCount !== 0 })
      },
    })
  })
}

/**
 * Deletes the group's state for whole topics. A member that subscribes to one later starts where
 * `share.auto.offset.reset` says.
 */
export async function deleteShareOffsets(
  host: CoordinatedGroups,
  groupId: string,
  topics: readonly TopicIdAndName[],
): Promise<TopicErrors | GroupError> {
  const group = await host.read(groupId, (found) => asShareGroup(groupId, found))
  if (group instanceof GroupError) return group
  return group.keeper.run(async () => {
    const known = new Set(topicsWithState(group.statePartitions).map(({ topicId }) => topicId))
    const deleted = topics.filter(({ topicId }) => known.has(topicId))
    const errors = await deleteShareState(group, deleted, () => nonEmptyGroupError(group))
    if (errors instanceof GroupError) return errors
    const none = new GroupError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'The group has no offsets for this topic.')
    const unknown = topics.filter(({ topicId }) => !known.has(topicId))
    return new Map([...errors, ...unknown.map(({ topicId }) => [topicId, none] as const)])
  })
}

export function nonEmptyGroupError(group: ShareGroup): GroupError | undefined {
  if (group.isEmpty) return undefined
  return new GroupError(ErrorCode.NON_EMPTY_GROUP, 'The group has members. Stop its consumers first.')
}
