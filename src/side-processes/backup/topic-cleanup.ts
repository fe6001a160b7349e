// Resolves the cleanup configs of backed-up topics, from their overrides and the brokers' defaults. They tell whether
// compaction may have removed a tombstone before the backup read it, in which case a restore would bring a deleted key
// back.
//
// A partition's `uncheckedMs` is the longest time that compaction had to remove a tombstone unnoticed. Tombstones from
// before `unprotectedBeforeMs` may be removed sooner than `delete.retention.ms`. A topic has `chronik.restoring` while
// a restore writes it.

import type { TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataState } from '#kafka/controller/metadata/metadata-state.ts'
import type { TopicCleanup } from './continuity.ts'
import type { PointInTimeBackupView } from './open-backup.ts'
import type { PartitionSummary } from './partition-history.ts'
import {
  defaultsOfBackedUpTopic,
  type TopicDefaults,
  topicDefaultsFromBroker,
} from '#side-processes/cluster-reader/topic-defaults.ts'

type Metadata = Pick<MetadataState, 'topicsById' | 'brokerConfigs'>

function topicCleanupOf(
  metadata: Metadata | undefined,
  topicId: string,
  ofNodes: TopicDefaults | undefined,
): TopicCleanup {
  const topic = metadata?.topicsById.get(topicId)
  const defaults = metadata && ofNodes ? defaultsOfBackedUpTopic(metadata, topic, ofNodes) : ofNodes
  const valueOf = (name: string): string | undefined => topic?.configs.get(name) ?? defaults?.get(name)
  const retention = valueOf('delete.retention.ms')
  return {
    isCompacted: valueOf('cleanup.policy')?.includes('compact') === true,
    isTiered: valueOf('remote.storage.enable')?.trim().toLowerCase() === 'true',
    deleteRetentionMs: retention === undefined ? undefined : Number(retention),
  }
}

/** Follows the cleanup of each topic while a backup runs. */
export class TopicCleanups {
  #metadata: Metadata | undefined
  /**
   * When each topic's restore was seen to end, by id. The restore command of versions up to 0.5.0 keeps the old delete
   * horizons.
   */
  readonly #restoredMs = new Map<string, number>()

  takeMetadata(metadata: Metadata, monotonicMs: number): void {
    for (const before of this.#metadata?.topicsById.values() ?? []) {
      const topic = metadata.topicsById.get(before.id)
      if (topic === undefined) this.#restoredMs.delete(before.id)
      else if (isRestoring(before) && !isRestoring(topic)) this.#restoredMs.set(topic.id, monotonicMs)
    }
    this.#metadata = metadata
  }

  of(topicId: string, defaults: TopicDefaults | undefined): TopicCleanup {
    const unprotectedBeforeMs = this.#restoredMs.get(topicId) ?? -Infinity
    return { ...topicCleanupOf(this.#metadata, topicId, defaults), unprotectedBeforeMs }
  }
}

const isRestoring = ({ configs }: TopicImage): boolean => configs.get('chronik.restoring') === 'true'

/** Returns the names of the topics whose restore may bring back deleted keys or aborted records. */
export function topicsLackingTombstones(
  { topicDefaults }: Pick<PointInTimeBackupView, 'topicDefaults'>,
  metadata: Metadata,
  partitions: Iterable<PartitionSummary>,
): string[] {
  const defaults = topicDefaults ?? topicDefaultsFromBroker(new Map(), true)
  const names = new Set<string>()
  for (const { topicId, uncheckedMs } of partitions) {
    const topic = metadata.topicsById.get(topicId)
    const { isCompacted, deleteRetentionMs = Infinity } = topicCleanupOf(metadata, topicId, defaults)
    if (topic !== undefined && uncheckedMs >= (isCompacted ? deleteRetentionMs : Infinity)) names.add(topic.name)
  }
  return [...names]
}

/**
 * Without the ACL, the backup does not know the brokers' `delete.retention.ms`, and must assume that any compacted
 * offset was a tombstone.
 */
export const UNPROVEN_REMEDY =
  "start a new copy (--new-base) whose user has the DescribeConfigs ACL on the cluster, and raise the topic's " +
  'delete.retention.ms if reading the topic takes over half of it'

export const lackingTombstonesText = (topic: string): string =>
  `deleted keys of ${topic} may return in a restore, because compaction overtook the backup: ` + UNPROVEN_REMEDY
