// The metadata record that adds partitions to a topic.

import { array, field, uuid } from '../../protocol/schema.ts'
import { define, form, nodeId } from './definition.ts'
import { inRecords, newPartitions, PARTITIONS_PER_RECORD_MAX, topicOf, withTopic } from './topics.ts'

export const partitions = define({
  id: 4,
  form: form('PartitionsRecord', [field('topicId', uuid), field('assignments', array(array(nodeId)))]),
  apply: (state, { topicId, assignments }) => {
    const topic = topicOf(state, topicId)
    const added = newPartitions(state, assignments, topic.partitions.length)
    const partitionCount = state.partitionCount + added.length
    const all = [...topic.partitions, ...added]
    return withTopic({ ...state, partitionCount }, { ...topic, partitions: all })
  },
  snapshot: {
    ofTopic: ({ id: topicId, partitions: all }) =>
      inRecords(all.slice(PARTITIONS_PER_RECORD_MAX)).map(({ piece }) => ({
        topicId,
        assignments: piece.map(({ replicas }) => replicas),
      })),
  },
  changes: ({ topicId }) => topicId,
})
