// How a backed-up topic is cleaned, and whether its copy may lack tombstones.

import type { MetadataState } from '../controller/metadata/metadata-state.ts'
import type { TopicCleanup } from './continuity.ts'
import type { PointInTimeBackupView } from './open-backup.ts'
import type { PartitionSummary } from './partition-history.ts'
import { type TopicDefaults, topicDefaultsFromBroker } from './topic-defaults.ts'

export function topicCleanupOf(
  configs: ReadonlyMap<string, string> | undefined,
  defaults: TopicDefaults | undefined,
): TopicCleanup {
  const valueOf = (name: string): string | undefined => configs?.get(name) ?? defaults?.get(name)
  const retention = valueOf('delete.retention.ms')
  return {
    isCompacted: valueOf('cleanup.policy')?.includes('compact') === true,
    isTiered: valueOf('remote.storage.enable')?.trim().toLowerCase() === 'true',
    deleteRetentionMs: retention === undefined ? undefined : Number(retention),
  }
}

/** Returns the names of the topics whose restore may bring back deleted keys or aborted records. */
export function topicsLackingTombstones(
  { topicDefaults }: Pick<PointInTimeBackupView, 'topicDefaults'>,
  { topicsById }: Pick<MetadataState, 'topicsById'>,
  partitions: Iterable<PartitionSummary>,
): string[] {
  const defaults = topicDefaults ?? topicDefaultsFromBroker(new Map(), true)
  const names = new Set<string>()
  for (const { topicId, uncheckedMs } of partitions) {
    const topic = topicsById.get(topicId)
    const { isCompacted, deleteRetentionMs = Infinity } = topicCleanupOf(topic?.configs, defaults)
    if (topic !== undefined && uncheckedMs >= (isCompacted ? deleteRetentionMs : Infinity)) names.add(topic.name)
  }
  return [...names]
}

/** Without the ACL, the backup does not know the brokers' `delete.retention.ms`, and trusts no hole. */
export const UNPROVEN_REMEDY =
  "start a new copy (--new-base) whose user has the DescribeConfigs ACL on the cluster, and raise the topic's " +
  'delete.retention.ms if reading the topic takes over half of it'

export const lackingTombstonesText = (topic: string): string =>
  `deleted keys of ${topic} may return in a restore, because compaction overtook the backup: ` + UNPROVEN_REMEDY
