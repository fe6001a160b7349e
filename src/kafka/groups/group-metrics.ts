// The group coordinator's metrics: member count, state, epoch and consumer lag. `reported` selects the groups that get
// series, whose number is limited.

import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { GroupCoordinator } from './group-coordinator.ts'
import type { ReportedGroups } from './reported-groups.ts'

/** The number of groups to scan before yielding to the event loop. */
const GROUPS_PER_TURN = 200

export function declareGroupLimitMetrics(
  metrics: Metrics,
  coordinator: Pick<GroupCoordinator, 'limits'>,
  reported: ReportedGroups,
): void {
  metrics.read(
    'counter',
    {
      name: 'chronik_groups_refused_total',
      help: 'New groups, members and offsets that were refused at chronik.groups.max, or because their memory is full',
    },
    () => coordinator.limits.refusedCount,
  )
  metrics.read(
    'gauge',
    { name: 'chronik_groups_omitted', help: 'Groups that have no series because of chronik.metrics.group.series.max' },
    () => reported.omittedCount,
  )
}

/** `lagOf` returns an offset's lag in a partition, whichever node leads it, or undefined if it is unknown. */
export function declareGroupMetrics(
  metrics: Metrics,
  reported: ReportedGroups,
  lagOf: (topic: string, partition: number, offset: number) => number | undefined,
): void {
  metrics.readEach(
    'gauge',
    { name: 'chronik_group_members', help: 'Members of a consumer group', labels: ['group'] },
    function* () {
      for (const { group } of reported.all()) {
        yield { labels: [group.groupId], value: group.memberCount }
      }
    },
  )
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_group_state',
      help: "Always 1, with the consumer group's current state",
      labels: ['group', 'state'],
    },
    function* () {
      for (const { group } of reported.all()) {
        yield { labels: [group.groupId, group.state], value: 1 }
      }
    },
  )
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_group_epoch',
      help:
        'The epoch of a group, or the generation of a classic one, which rises with each rebalance; type is classic, ' +
        'consumer, share or streams',
      labels: ['group', 'type'],
    },
    function* () {
      for (const { group } of reported.all()) {
        yield { labels: [group.groupId, group.type], value: group.epoch }
      }
    },
  )
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_group_lag_records',
      help:
        'Consumer lag: the high watermark minus the committed offset of the group, without transaction markers and ' +
        'aborted records',
      labels: ['group', 'topic', 'partition'],
    },
    function* () {
      let seen = 0
      for (const { group, committed } of reported.all()) {
        for (const { topic, partition, entry } of committed) {
          const value = lagOf(topic, partition, entry.offset)
          if (value === undefined) continue
          yield { labels: [group.groupId, topic, String(partition)], value }
        }
        if (++seen % GROUPS_PER_TURN === 0) yield undefined
      }
    },
  )
}
