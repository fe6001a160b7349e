// Shows the tasks of a streams group (KIP-1071) as partitions. A task is a subtopology id and a partition number. It
// reads that partition of each input of the subtopology, which are its source topics and repartition source topics.

import type { ResponseOf } from '#foundation/protocol/message.ts'
import { metadata } from '#foundation/protocol/messages/metadata.ts'
import type { streamsGroupDescribe } from '#foundation/protocol/messages/streams-group-describe.ts'
import type { BrokerConnection } from '../connection.ts'
import type { TopicPartition } from '../partition-offsets.ts'

type StreamsGroup = ResponseOf<typeof streamsGroupDescribe>['groups'][number]
type Tasks = StreamsGroup['members'][number]['assignment']['activeTasks']

function inputsOf({ topology }: StreamsGroup): Map<string, string[]> {
  return new Map(
    topology?.subtopologies?.map(({ subtopologyId, sourceTopics, repartitionSourceTopics }) => [
      subtopologyId,
      [...sourceTopics, ...repartitionSourceTopics.map(({ name }) => name)],
    ]),
  )
}

/** The changelog and repartition topics, sorted. */
export function internalTopicsOf({ topology }: StreamsGroup): string[] {
  const topics = topology?.subtopologies?.flatMap(({ stateChangelogTopics, repartitionSourceTopics }) =>
    [...stateChangelogTopics, ...repartitionSourceTopics].map(({ name }) => name),
  )
  return [...new Set(topics)].toSorted()
}

/**
 * Returns the partition counts of the inputs that share a subtopology. A subtopology has as many tasks as its largest
 * input has partitions, so only these inputs can lack a task's partition. Throws RequestError.
 */
export async function fetchInputPartitionCounts(
  connection: BrokerConnection,
  groups: readonly StreamsGroup[],
): Promise<Map<string, number>> {
  const inputs = groups.flatMap((group) => [...inputsOf(group).values()])
  const names = new Set(inputs.filter((topics) => topics.length > 1).flat())
  if (names.size === 0) return new Map()
  const { topics } = await connection.request(metadata, () => ({
    topics: Array.from(names, (name) => ({ name })),
    allowAutoTopicCreation: false,
  }))
  return new Map(topics.map(({ name, partitions }) => [name ?? '', partitions.length]))
}

export function taskPartitionMapper(
  group: StreamsGroup,
  partitionCounts: ReadonlyMap<string, number>,
): (tasks: Tasks) => TopicPartition[] {
  const inputs = inputsOf(group)
  return (tasks) =>
    tasks.flatMap(({ subtopologyId, partitions }) =>
      (inputs.get(subtopologyId) ?? []).flatMap((topic) =>
        partitions
          .filter((partition) => partition < (partitionCounts.get(topic) ?? Infinity))
          .map((partition) => ({ topic, partition })),
      ),
    )
}
