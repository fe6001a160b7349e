// The metadata record that deletes a topic.

import { asLogId } from '#foundation/base/brand.ts'
import { hasCollisionCharacters, unifyCollisionCharacters } from '#foundation/base/topic-names.ts'
import { field, uuid } from '#foundation/protocol/schema.ts'
import { recountReplicas } from '../metadata/replica-counts.ts'
import { defineRecord, recordFormat } from './definition.ts'
import { topicOf } from './topics.ts'

export const topicDeleted = defineRecord({
  id: 5,
  form: recordFormat('TopicDeletedRecord', [field('topicId', uuid)]),
  apply: (state, { topicId }) => {
    const { id, name, partitions } = topicOf(state, topicId)
    const logIds = partitions.map(({ index }) => asLogId(`${id}-${index}`))
    // These remember a log's last tiered state in order to reject late changes, and a deleted topic needs none.
    const formerManifests = logIds.reduce((rest, log) => rest.without(log), state.formerManifests)
    const reassignments = logIds.reduce((rest, log) => rest.without(log), state.reassignments)
    return {
      ...state,
      topics: state.topics.without(name),
      topicsById: state.topicsById.without(id),
      namesByCollision: hasCollisionCharacters(name)
        ? state.namesByCollision.without(unifyCollisionCharacters(name))
        : state.namesByCollision,
      formerManifests,
      reassignments,
      // A topic has an entry here if a cluster link copies it from another cluster, or has done so.
      links: state.links.without(id),
      webhooks: state.webhooks.without(id),
      partitionCount: state.partitionCount - partitions.length,
      replicaCounts: recountReplicas(state.replicaCounts, partitions, []),
    }
  },
  snapshot: 'nothing',
  changes: ({ topicId }) => topicId,
})
