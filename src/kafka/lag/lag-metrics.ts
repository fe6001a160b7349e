// The progress of groups as metrics. A series covers a group's worst partition in one topic, as of the last sample.

import type { GroupVerdict } from '#foundation/base/features/group-progress.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { ReportedGroups } from '#kafka/groups/reported-groups.ts'
import type { LagMonitor } from './lag-monitor.ts'

const GROUPS_PER_TURN = 200

export function declareLagMetrics(metrics: Metrics, monitor: LagMonitor, reported: ReportedGroups): void {
  const declare = (
    { name, help, labels = [] }: { name: string; help: string; labels?: readonly string[] },
    seriesOf: (verdict: GroupVerdict) => readonly [value: number, ...labels: string[]] | null,
  ): void =>
    metrics.readEach('gauge', { name, help, labels: ['group', 'topic', ...labels] }, function* () {
      let seen = 0
      for (const { group } of reported.all()) {
        for (const [topic, verdict] of monitor.trackerOf(group)?.verdictsByTopic() ?? []) {
          const [value, ...further] = seriesOf(verdict) ?? []
          if (value !== undefined) yield { labels: [group.groupId, topic, ...further], value }
        }
        if (++seen % GROUPS_PER_TURN === 0) yield undefined
      }
    })
  declare(
    { name: 'chronik_group_lag_seconds', help: "How long the group's oldest unread record has waited" },
    ({ lagSeconds }) => (lagSeconds === null ? null : [lagSeconds]),
  )
  declare(
    {
      name: 'chronik_group_lag_is_lower_bound',
      help: 'Always 1: the oldest unread record may have waited longer than chronik_group_lag_seconds; otherwise absent',
    },
    ({ isLagSecondsLowerBound }) => (isLagSecondsLowerBound ? [1] : null),
  )
  declare(
    {
      name: 'chronik_group_status',
      help: "Always 1, with the status and cause of the group's worst partition",
      labels: ['status', 'cause'],
    },
    ({ status, cause }) => [1, status, cause?.kind ?? ''],
  )
  declare(
    { name: 'chronik_group_missed_records', help: 'Records deleted before the group read them; absent if 0' },
    ({ missedRecords }) => (missedRecords === 0 ? null : [missedRecords]),
  )
  declare(
    {
      name: 'chronik_group_skipped_records',
      help: 'Stored records that the group has jumped over in the last hour, by reset or auto.offset.reset; absent if 0',
      labels: ['by', 'bound'],
    },
    ({ skipped }) => skipped && [skipped.records, skipped.by, skipped.isUpperBound ? 'upper' : 'exact'],
  )
  declare(
    {
      name: 'chronik_group_retention_left_seconds',
      help: 'Shortest time until retention may delete unread records; absent unless they are at risk',
    },
    ({ retentionRisk }) => retentionRisk && [retentionRisk.secondsLeft],
  )
}
