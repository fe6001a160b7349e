// Counts the partitions that `chronik_group_lag_records` has no series for, because the group has committed no offset
// there.

import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { ReportedGroups } from '#kafka/groups/reported-groups.ts'

/** The number of offsets and topics to process before yielding to the event loop. */
const LOOKUPS_PER_TURN = 5_000

export function declareUncommittedPartitionGauge(
  metrics: Metrics,
  groups: ReportedGroups,
  controller: Pick<MetadataView, 'image'>,
): void {
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_group_uncommitted_partitions',
      help:
        'Partitions that have no lag series, because the consumer group reads their topic but has no offset in them; ' +
        'absent if 0',
      labels: ['group', 'topic'],
    },
    function* () {
      const { topics } = controller.image
      let lookups = 0
      for (const { group, committed } of groups.all()) {
        const commits = new Map<string, number>()
        if (group.type !== 'share' && group.memberCount > 0) {
          for (const topic of group.subscribedTopics()) commits.set(topic, 0)
          lookups += commits.size
        }
        for (const { topic, partition } of committed) {
          const exists = partition < (topics.get(topic)?.partitions.length ?? 0)
          if (exists) commits.set(topic, (commits.get(topic) ?? 0) + 1)
          lookups++
        }
        for (const [topic, count] of commits) {
          const value = (topics.get(topic)?.partitions.length ?? 0) - count
          if (value > 0) yield { labels: [group.groupId, topic], value }
        }
        if (++lookups < LOOKUPS_PER_TURN) continue
        lookups = 0
        yield undefined
      }
    },
  )
}
