// Fits a restore onto the target's disks: decides how much of the compacted topics' history it writes, and checks the
// result. Superseded records are left out, except in each partition's tail. The scarcer the space, the shorter the
// tails.

import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { ICEBERG_MODE_CONFIG } from '#foundation/base/config/topic/iceberg-configs.ts'
import { topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { BackupScanOptions } from './backup-scan.ts'
import type { TopicToRestore } from './chosen-topics.ts'
import {
  BackupCompactor,
  type CompactionOutcomes,
  hasIcebergTable,
  type TopicCompaction,
} from './compaction/topic-compaction.ts'
import {
  bytesOnFullestDisk,
  describeTargetDisks,
  findDiskShortage,
  type PlannedLog,
  type TargetDisk,
} from './disk-space.ts'
import type { EffectiveConfigs } from './effective-configs.ts'
import { namesOf } from './plan-warnings.ts'
import type { RestoreFailure } from './restore-failures.ts'
import type { CompactionChoice } from './restored-from.ts'

/** While disk space is ample, a smaller topic is not worth reading twice. */
const TOPIC_BYTES_MIN = 64 * 1024 * 1024
/**
 * If the compacted topics take more than the fraction `above` of the space that the others leave, their tails shrink to
 * the fraction `tails` of it. The rest is for the write-ahead log, the log cleaner and new records. Later steps also
 * leave out expired tombstones: first those that every restored group has read, and then all.
 */
const STEPS = [
  { above: 1 / 4, tails: 1 / 8, expiresTombstones: false },
  { above: 1 / 2, tails: 1 / 64, expiresTombstones: 'read' },
  { above: 3 / 4, tails: 1 / 64, expiresTombstones: true },
] as const
/** If other topics fill the disk, compacting small ones would not help. */
const SPARE_SHARE_MIN = 1 / 64

export interface SpacePlanOptions extends BackupScanOptions {
  readonly cluster: Cluster
  /** For tests: compacts this way, whatever the size of the disks. */
  readonly compaction?: CompactionChoice | undefined
}

export interface SpacePlan {
  /** By the topic's id in the backup. */
  readonly compactions: ReadonlyMap<string, TopicCompaction>
  /** The topics that are damaged or can't be resumed. The restore must not write to them. */
  readonly failures: readonly RestoreFailure[]
  /** An estimate for the node that gets the most, without tiered topics. */
  readonly neededBytes: number
  readonly smallestDisk: TargetDisk | undefined
  /** Why the restore can't fit without a loss, and what to do. Empty if it may fit. */
  readonly shortage: readonly string[]
}

interface Facts {
  readonly backup: PointInTimeBackupView
  readonly effective: EffectiveConfigs
  /** The topics to create. The `begun` ones were partly restored by an earlier run. */
  readonly missing: readonly TopicToRestore[]
  /** With the configs that they have in the cluster. */
  readonly begun: readonly TopicToRestore[]
}

const isTiered = ({ configs }: TopicToRestore): boolean =>
  configs['remote.storage.enable']?.trim().toLowerCase() === 'true'

/** Changes nothing. Throws ObjectStoreError, KafkaError, RequestError. */
export async function planSpace(
  options: SpacePlanOptions,
  { backup, effective, missing, begun }: Facts,
): Promise<SpacePlan> {
  const topics = [...begun, ...missing]
  const disks = await describeTargetDisks(options.cluster, begun)
  const stored = await backup.partitions(new Set(topics.map(({ formerId }) => formerId)))
  const sizes = Map.groupBy(await backup.restoredBytes(stored.values()), ([log]) => log.topicId)
  const compactor = new BackupCompactor(options, effective)
  const outcomes = await compactor.resume(backup, begun)
  const logsOf = (topic: TopicToRestore): PlannedLog[] => {
    const outcome = outcomes.get(topic.formerId)
    if (outcome instanceof Error || isTiered(topic)) return []
    return (sizes.get(topic.formerId) ?? []).map(([{ partition }, bytes]) => ({
      bytes: outcome?.partitions.get(partition)?.bytes ?? bytes,
      replicas: topic.replicationFactor,
    }))
  }
  const neededBy = (some: readonly TopicToRestore[]): number => bytesOnFullestDisk(some.flatMap(logsOf), disks.length)
  const compact = async (some: readonly TopicToRestore[], choice: CompactionChoice): Promise<void> => {
    const choices = some.flatMap((topic) => {
      const segmentBytes = Number(topic.configs['segment.bytes'] ?? topicConfigs['segment.bytes'].default)
      const tailBytes = Math.floor(Math.min(choice.tailBytes, segmentBytes))
      return logsOf(topic).some(({ bytes }) => bytes > tailBytes) ? [[topic, { ...choice, tailBytes }] as const] : []
    })
    for (const [id, outcome] of await compactor.compact(backup, new Map(choices))) outcomes.set(id, outcome)
  }

  const compacted = missing.filter((topic) => compactor.mayCompact(topic))
  if (options.compaction === undefined) {
    // The log cleaner would remove as much right after the restore.
    const large = compacted.filter((topic) => bytesOnFullestDisk(logsOf(topic), 1) > TOPIC_BYTES_MIN)
    await compact(large, { tailBytes: Infinity, expiresTombstones: false })
  } else await compact(compacted, options.compaction)
  const others = [...begun, ...missing.filter((topic) => !compactor.mayCompact(topic))]
  const availableBytes = disks[0]?.availableBytes ?? Infinity
  const spareBytes = Math.max(availableBytes * SPARE_SHARE_MIN, availableBytes - neededBy(others))
  for (const { above, tails, expiresTombstones } of STEPS) {
    if (neededBy(compacted) <= spareBytes * above) break
    await compact(compacted, { tailBytes: (spareBytes * tails) / compacted.flatMap(logsOf).length, expiresTombstones })
  }

  const shortage = findDiskShortage(topics.flatMap(logsOf), disks)
  const whole = topics.filter((topic) => compactor.isCompacted(topic) && !outcomes.has(topic.formerId))
  const { compactions, failures } = splitOutcomes(topics, outcomes)
  const lossy = missing.filter(({ formerId }) =>
    [...(compactions.get(formerId)?.partitions.values() ?? [])].some(({ unreadTombstones }) => unreadTombstones > 0),
  )
  const unread =
    `lagging groups of ${namesOf(lossy.map(({ name }) => name))} would miss deletions, whose tombstones do not fit on the disks: ` +
    'add disk space, or give --skip-space-check and rebuild the state of those groups'
  return {
    compactions,
    failures,
    neededBytes: neededBy(topics),
    smallestDisk: disks[0],
    shortage: [
      ...(lossy.length === 0 ? [] : [unread]),
      ...(shortage === undefined ? [] : [shortage, ...adviceFor(whole, new Set(begun))]),
    ],
  }
}

function splitOutcomes(
  topics: readonly TopicToRestore[],
  outcomes: CompactionOutcomes,
): Pick<SpacePlan, 'compactions' | 'failures'> {
  const compactions = new Map<string, TopicCompaction>()
  const failures: RestoreFailure[] = []
  for (const { name, formerId } of topics) {
    const outcome = outcomes.get(formerId)
    if (outcome instanceof Error) failures.push({ what: `topic ${name}`, error: outcome })
    else if (outcome !== undefined) compactions.set(formerId, outcome)
  }
  return { compactions, failures }
}

/** `whole`: the compacted topics that keep all their records. */
function adviceFor(whole: readonly TopicToRestore[], begun: ReadonlySet<TopicToRestore>): string[] {
  const about = (topics: readonly TopicToRestore[], why: string): string[] =>
    topics.length === 0
      ? []
      : [`the superseded records of ${namesOf(topics.map(({ name }) => name))} are included ${why}`]
  return [
    'add disk space, or choose topics with --topic; --skip-space-check starts anyway, and waits while a disk is full',
    ...about(whole.filter(hasIcebergTable), `for Iceberg: --topic-config ${ICEBERG_MODE_CONFIG}=off leaves them out`),
    ...about(
      whole.filter((topic) => begun.has(topic)),
      'because an earlier run began with them: delete the incomplete topic to leave them out',
    ),
  ]
}
