// The state of a topic's cluster link. Partitions that a record leaves out keep their state.
//
// Each link process that claims the topic numbers its reports by `sequence`.

import { assert } from '#foundation/base/assert.ts'
import { LinkPhase, type TopicLink } from '#foundation/base/features/topic-link.ts'
import { TOPIC_LINK_FIELDS } from '#foundation/protocol/messages/link.ts'
import { defineRecord, recordFormat } from './definition.ts'
import { splitPartitionsIntoRecords, topicOf } from './topics.ts'

export const topicLink = defineRecord({
  id: 40,
  form: recordFormat('TopicLinkRecord', TOPIC_LINK_FIELDS),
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
    assertSuccessor(state.links.get(id), link)
    return { ...state, links: state.links.with(id, link) }
  },
  snapshot: {
    ofTopic: ({ id: topicId }, { links }) => {
      const link = links.get(topicId)
      if (link === undefined) return []
      return splitIntoLinkRecords([...link.partitions.values()]).map((partitions) => ({ ...link, topicId, partitions }))
    },
  },
  changes: 'nothing',
})

/** Asserts the invariants that fencing and promotion rely on (decision 0052). */
function assertSuccessor(before: TopicLink | undefined, after: TopicLink): void {
  assert(after.phase >= LinkPhase.linked && after.phase <= LinkPhase.promoted, 'a link has an unknown phase')
  if (before === undefined) return
  assert(after.sourceClusterId === before.sourceClusterId, 'a link changes its source cluster')
  assert(after.sourceTopicId === before.sourceTopicId, 'a link changes its source topic')
  assert(after.phase >= before.phase, "a link's phase goes back")
  assert(after.generation >= before.generation, "a link's generation goes back")
  if (after.generation === before.generation)
    assert(after.sequence >= before.sequence, "a link's reports are applied out of order")
  else assert(before.phase === LinkPhase.linked, 'a generation begins after the promotion')
}

/** Splits the partitions into one list per record. Always returns at least one list. */
export function splitIntoLinkRecords<T>(partitions: readonly T[]): (readonly T[])[] {
  return partitions.length === 0 ? [[]] : splitPartitionsIntoRecords(partitions).map(({ piece }) => piece)
}
