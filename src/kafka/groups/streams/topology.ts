// The topology of a Kafka Streams application, as its coordinator knows it (KIP-1071), and the checks that it must pass
// before it is stored.

import { duplicatesIn } from '#foundation/base/collections/duplicates.ts'
import { topicNameProblem } from '#foundation/base/topic-names.ts'
import type { DecodedMessageOf } from '#foundation/protocol/message.ts'
import type { streamsGroupTopologyValue } from '#foundation/protocol/persisted/streams-group.ts'
import { STREAMS_GROUP_RECORD_TYPES } from './records.ts'
import { bySubtopologyId } from './tasks.ts'

export type Topology = DecodedMessageOf<typeof streamsGroupTopologyValue>
export type Subtopology = Topology['subtopologies'][number]
/** A repartition or changelog topic. With 0, the broker chooses the partition count or the replication factor. */
export type InternalTopic = Subtopology['stateChangelogTopics'][number]
type SubtopologyTopics = Omit<Subtopology, 'sourceTopicRegex' | 'copartitionGroups'>

/** Every replica keeps the topology in memory, and partition counts are derived from it in one event loop turn. */
export const TOPOLOGY_LIMITS = {
  subtopologies: 1_000,
  topics: 10_000,
  /** Topic configs and copartition groups. An empty one takes thirty times more memory than bytes in a request. */
  settings: 20_000,
  bytes: 1_000_000,
  idLength: 255,
} as const

export function inputsOf({ sourceTopics, repartitionSourceTopics }: SubtopologyTopics): string[] {
  return [...sourceTopics, ...repartitionSourceTopics.map(({ name }) => name)]
}

/** Every topic that the subtopologies name, as often as they name it. */
export function topicsOf(subtopologies: readonly SubtopologyTopics[]): string[] {
  return subtopologies.flatMap((subtopology) => [
    ...inputsOf(subtopology),
    ...subtopology.repartitionSinkTopics,
    ...subtopology.stateChangelogTopics.map(({ name }) => name),
  ])
}

/** The form in which a topology is stored and compared. */
export function sortTopology({ epoch, subtopologies }: Topology): Topology {
  return { epoch, subtopologies: subtopologies.toSorted(bySubtopologyId) }
}

export function isSameTopology(a: Topology, b: Topology): boolean {
  return Buffer.compare(encode(sortTopology(a)), encode(sortTopology(b))) === 0
}

const encode = (topology: Topology): Uint8Array => STREAMS_GROUP_RECORD_TYPES.topology.encodeValue(topology)

/** Returns what is wrong with the topology, whichever topics exist. `isReserved` names the broker's own topics. */
export function topologyProblem(topology: Topology, isReserved: (topic: string) => boolean): string | undefined {
  const { subtopologies } = topology
  if (topology.epoch < 0) return 'The topology epoch must not be negative.'
  if (subtopologies.length > TOPOLOGY_LIMITS.subtopologies) return tooLarge('subtopologies')
  const topics = topicsOf(subtopologies)
  if (topics.length > TOPOLOGY_LIMITS.topics) return tooLarge('topics')
  if (subtopologies.reduce((sum, subtopology) => sum + settingCountOf(subtopology), 0) > TOPOLOGY_LIMITS.settings) {
    return tooLarge('settings', 'topic configs and copartition groups')
  }
  for (const topic of topics) {
    const problem = isReserved(topic)
      ? `A topology must not use the broker's own topic ${topic}.`
      : topicNameProblem(topic)
    if (problem !== undefined) return problem
  }
  const ids = subtopologies.map(({ subtopologyId }) => subtopologyId)
  if (ids.some((id) => id.length > TOPOLOGY_LIMITS.idLength)) {
    return `A subtopology id is longer than ${TOPOLOGY_LIMITS.idLength} characters.`
  }
  const [repeatedId] = duplicatesIn(ids)
  if (repeatedId !== undefined) return `Two subtopologies have the id ${repeatedId}.`
  if (encode(topology).length > TOPOLOGY_LIMITS.bytes) return tooLarge('bytes')
  return subtopologies.map(subtopologyProblem).find((problem) => problem !== undefined)
}

function settingCountOf({ repartitionSourceTopics, stateChangelogTopics, copartitionGroups }: Subtopology): number {
  const topics = [...repartitionSourceTopics, ...stateChangelogTopics]
  return topics.reduce((sum, { topicConfigs }) => sum + topicConfigs.length, copartitionGroups.length)
}

function tooLarge(limit: keyof typeof TOPOLOGY_LIMITS, unit: string = limit): string {
  return `The topology exceeds ${TOPOLOGY_LIMITS[limit]} ${unit}. Split the application, or set group.protocol=classic.`
}

function subtopologyProblem(subtopology: Subtopology): string | undefined {
  const sized = subtopology.stateChangelogTopics.find(({ partitions }) => partitions !== 0)
  if (sized !== undefined) return `The changelog topic ${sized.name} must not state a partition count.`
  const negative = subtopology.repartitionSourceTopics.find(({ partitions }) => partitions < 0)
  if (negative !== undefined) return `The repartition topic ${negative.name} has a negative partition count.`
  for (const list of ['sourceTopics', 'sourceTopicRegex', 'repartitionSourceTopics'] as const) {
    const indexes = subtopology.copartitionGroups.flatMap((group) => group[list])
    if (indexes.every((index) => index >= 0 && index < subtopology[list].length)) continue
    return `A copartition group of subtopology ${subtopology.subtopologyId} has an index outside of ${list}.`
  }
  return undefined
}
