// Builds StreamsGroupDescribe responses.
//
// A group's plan has a `status` only if a topic is missing or has the wrong partition count.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ResponseInputOf } from '#foundation/protocol/message.ts'
import type { streamsGroupDescribe } from '#foundation/protocol/messages/streams-group-describe.ts'
import type { CoordinatedGroups } from '../coordinated-groups.ts'
import { GroupError } from '../group-write-batch.ts'
import { assignedTasksOf } from './records.ts'
import { StreamsGroup } from './streams-group.ts'
import { toTaskLists } from './tasks.ts'
import type { InternalTopic } from './topology.ts'

export type StreamsGroupDescription = ResponseInputOf<typeof streamsGroupDescribe>['groups'][number]

/** Returns GROUP_ID_NOT_FOUND for a group of another type. */
export async function describeStreamsGroup(host: CoordinatedGroups, groupId: string): Promise<StreamsGroupDescription> {
  const result = await host.read(groupId, (group) => {
    if (group instanceof StreamsGroup) return descriptionOf(group)
    const message = `Group ${groupId} ${group === undefined ? 'not found' : 'is not a streams group'}.`
    return new GroupError(ErrorCode.GROUP_ID_NOT_FOUND, message)
  })
  return result instanceof GroupError ? streamsGroupDescribeError(groupId, result) : result
}

export function streamsGroupDescribeError(
  groupId: string,
  { errorCode, errorMessage }: GroupError,
): StreamsGroupDescription {
  return { errorCode, errorMessage, groupId, groupState: '', groupEpoch: 0, assignmentEpoch: 0, members: [] }
}

function descriptionOf(group: StreamsGroup): StreamsGroupDescription {
  return {
    errorCode: ErrorCode.NONE,
    groupId: group.groupId,
    groupState: group.state,
    groupEpoch: group.epoch,
    assignmentEpoch: group.assignmentEpoch,
    assignorName: group.configs['streams.assignor.name'],
    notReadyReason:
      group.state === 'NotReady' && group.canJudgeTopics ? (group.plan.status?.statusDetail ?? null) : null,
    topology: describedTopology(group),
    members: Array.from(group.members, ([memberId, member]) => ({
      ...member,
      memberId,
      memberEpoch: group.current(memberId).memberEpoch,
      taskOffsets: group.taskOffsets.of(memberId),
      taskEndOffsets: group.taskEndOffsets.of(memberId),
      assignment: toTaskLists(assignedTasksOf(group.current(memberId))),
      targetAssignment: toTaskLists(group.targetTasks(memberId)),
    })),
  }
}

/** Once the group is ready, its internal topics are shown with their partition counts. */
function describedTopology({ topology, plan, host }: StreamsGroup): NonNullable<StreamsGroupDescription['topology']> {
  const describe = (topics: readonly InternalTopic[]): InternalTopic[] =>
    topics
      .map((topic) =>
        plan.status === undefined ? { ...topic, partitions: host.metadata.partitionCount(topic.name)! } : topic,
      )
      .toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const subtopologies = topology.subtopologies.map((subtopology) => ({
    subtopologyId: subtopology.subtopologyId,
    sourceTopics: subtopology.sourceTopics.toSorted(),
    repartitionSinkTopics: subtopology.repartitionSinkTopics.toSorted(),
    repartitionSourceTopics: describe(subtopology.repartitionSourceTopics),
    stateChangelogTopics: describe(subtopology.stateChangelogTopics),
  }))
  return { epoch: topology.epoch, subtopologies }
}
