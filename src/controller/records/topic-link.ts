// The state of a topic's cluster link. Partitions that a record leaves out keep their state.

import { TOPIC_LINK_FIELDS } from '../../protocol/messages/link.ts'
import { define, form } from './definition.ts'
import { inRecords, topicOf } from './topics.ts'

export const topicLink = define({
  id: 40,
  form: form('TopicLinkRecord', TOPIC_LINK_FIELDS),
  apply: (state, record) => {
    const { id } = topicOf(state, record.topicId)
    const partitions = new Map(state.links.get(id)?.partitions)
    for (const partition of record.partitions) partitions.set(partition.index, partition)
    const { sourceClusterId, sourceTopicId, generation, sequence, phase } = record
    const { createdAtMs, reportedAtMs, leaseMs, caughtUpAtMs } = record
    const link = {
      sourceClusterId,
      sourceTopicId,
      generation,
      sequence,
      phase,
      createdAtMs,
      reportedAtMs,
      leaseMs,
      caughtUpAtMs,
      partitions,
    }
    return { ...state, links: state.links.with(id, link) }
  },
  snapshot: {
    ofTopic: ({ id: topicId }, { links }) => {
      const link = links.get(topicId)
      if (link === undefined) return []
      return inLinkRecords([...link.partitions.values()]).map((partitions) => ({
        ...link,
        topicId,
        partitions,
      }))
    },
  },
  changes: 'nothing',
})

/** The partitions of each record; there is at least one record. */
export function inLinkRecords<T>(partitions: readonly T[]): (readonly T[])[] {
  return partitions.length === 0 ? [[]] : inRecords(partitions).map(({ piece }) => piece)
}
