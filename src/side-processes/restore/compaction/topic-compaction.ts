// Compacts topics while they are restored (decision 0146). A backup holds every overwritten value, which may not fit on
// the target's disks. So a restore leaves out superseded records, except in each partition's tail.
//
// A record is left out in favor of a later one that is not written yet, so a resumed restore must make the same choice.
// A *mark* in the topic's `chronik.restored.from` records how to repeat and check it. It names the base and the point
// in time.

import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import type { PartitionSummary } from '#side-processes/backup/partition-history.ts'
import { parseCleanupPolicies } from '#foundation/base/config/topic/topic-policy.ts'
import { ICEBERG_MODE_CONFIG } from '#foundation/base/config/topic/iceberg-configs.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import { clientPartitionKey } from '#clients/client/partition-offsets.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import { formatLocalTime } from '#foundation/env/node/dates.ts'
import type { BackupScanOptions } from '../backup-scan.ts'
import { RESTORED_FROM_CONFIG_NAME, type TopicToRestore, withConfigs } from '../chosen-topics.ts'
import type { EffectiveConfigs } from '../effective-configs.ts'
import { readBackedUpGroupOffsets } from '../group-offsets.ts'
import { TopicNotRestored } from '../restore-failures.ts'
import { type CompactionChoice, type CompactionMark, formatRestoredFrom, parseRestoredFrom } from '../restored-from.ts'
import { copiedEndsOfTarget } from '../restored-schedules.ts'
import type { CompactedPartition, ScanRules } from './partition-scan.ts'
import { scanPartitions } from './scan-partitions.ts'

export interface TopicCompaction {
  /** By partition. */
  readonly partitions: ReadonlyMap<number, CompactedPartition>
  readonly mark: CompactionMark
}

/**
 * By the topic's id in the backup. A topic that can't be restored has an error, and one that loses no record is absent.
 */
export type CompactionOutcomes = Map<string, TopicCompaction | Error>

const restoredFromOf = ({ configs }: TopicToRestore) => parseRestoredFrom(configs[RESTORED_FROM_CONFIG_NAME])

export const withCompactionMark = (topic: TopicToRestore, { mark }: TopicCompaction): TopicToRestore =>
  withConfigs(topic, { [RESTORED_FROM_CONFIG_NAME]: formatRestoredFrom({ ...restoredFromOf(topic), mark }) })

export const hasIcebergTable = ({ configs }: TopicToRestore): boolean =>
  (configs[ICEBERG_MODE_CONFIG] ?? 'off').trim() !== 'off'

/** The methods throw ObjectStoreError. */
export class BackupCompactor {
  readonly #options: BackupScanOptions
  readonly #effective: EffectiveConfigs

  constructor(options: BackupScanOptions, effective: EffectiveConfigs) {
    this.#options = options
    this.#effective = effective
  }

  isCompacted(topic: TopicToRestore): boolean {
    const policies = parseCleanupPolicies(this.#effective.valueOf(topic, 'cleanup.policy'))
    return policies.includes('compact') && topic.name !== SCHEMAS_TOPIC
  }

  /** An Iceberg table needs a row for every record (law R11 in docs/laws.md). */
  mayCompact(topic: TopicToRestore): boolean {
    return this.isCompacted(topic) && !hasIcebergTable(topic)
  }

  async compact(
    backup: PointInTimeBackupView,
    choices: ReadonlyMap<TopicToRestore, CompactionChoice>,
  ): Promise<CompactionOutcomes> {
    const outcomes: CompactionOutcomes = new Map()
    if (choices.size === 0) return outcomes
    const metadata = await backup.metadata()
    const logs = await logsByTopic(backup, [...choices.keys()])
    const expiring = [...choices.keys()].filter((topic) => choices.get(topic)!.expiresTombstones !== false)
    const unreadFrom = await lowestGroupOffsets(backup, expiring)
    const rules = new Map<PartitionSummary, ScanRules>()
    for (const [topic, choice] of choices) {
      // In a schedule topic, a delivered schedule must survive if the backup of its target topic lacks it.
      const copiedEndOf = await copiedEndsOfTarget(backup, metadata, topic.formerId)
      const own = { ...this.#rulesOf(backup, topic, choice), copiedEndOf }
      for (const log of logs.get(topic.formerId) ?? []) {
        rules.set(log, {
          ...own,
          unreadFrom: unreadFrom.get(clientPartitionKey({ topic: topic.name, partition: log.partition })),
        })
      }
    }
    const results = await scanPartitions(this.#options, backup, rules)
    for (const [{ formerId }, { tailBytes, expiresTombstones }] of choices) {
      const partitions = new Map<number, CompactedPartition>()
      for (const log of logs.get(formerId) ?? []) {
        const result = results.get(log)!
        if (result instanceof Error) outcomes.set(formerId, result)
        else if (result.records > 0) partitions.set(log.partition, result)
      }
      if (outcomes.has(formerId) || partitions.size === 0) continue
      const checksums = Array.from(partitions, ([partition, { kept }]) => `${partition}:${kept.checksum}`)
      const checksum = crc32c(Buffer.from(checksums.sort().join()))
      outcomes.set(formerId, {
        partitions,
        mark: { copy: backup.copy, atMs: backup.atMs, tailBytes, expiresTombstones, checksum },
      })
    }
    return outcomes
  }

  /**
   * Repeats the compaction with which earlier runs began these topics, which must have the configs that they have in
   * the cluster.
   */
  async resume(backup: PointInTimeBackupView, begun: readonly TopicToRestore[]): Promise<CompactionOutcomes> {
    const marked = begun.flatMap((topic) => {
      const { mark } = restoredFromOf(topic)
      return mark === undefined ? [] : [{ topic, mark }]
    })
    const outcomes: CompactionOutcomes = new Map()
    for (const [atMs, some] of Map.groupBy(marked, ({ mark }) => mark.atMs)) {
      for (const { topic, mark } of some) outcomes.set(topic.formerId, unresumable(mark.copy, atMs))
      const earlier = await backup.earlier(atMs)
      if (earlier === undefined) continue
      const replaced = await this.topicsReplacedSince(
        earlier,
        backup,
        some.map(({ topic }) => topic),
      )
      const usable = some.filter(
        ({ topic, mark }) => mark.copy === backup.copy && this.mayCompact(topic) && !replaced.has(topic.formerId),
      )
      const repeated = await this.compact(earlier, new Map(usable.map(({ topic, mark }) => [topic, mark])))
      for (const { topic, mark } of usable) {
        const outcome = repeated.get(topic.formerId)
        if (outcome instanceof Error || outcome?.mark.checksum === mark.checksum) outcomes.set(topic.formerId, outcome)
      }
    }
    return outcomes
  }

  /**
   * The ids of the topics in which the backup has replaced records of the earlier view, by copying a partition again.
   */
  async topicsReplacedSince(
    earlier: PointInTimeBackupView,
    backup: PointInTimeBackupView,
    topics: readonly TopicToRestore[],
  ): Promise<ReadonlySet<string>> {
    const [before, now] = [await logsByTopic(earlier, topics), await logsByTopic(backup, topics)]
    const replacements = (logs: readonly PartitionSummary[] = []): number =>
      logs.reduce((sum, log) => sum + log.beforeLosses.length + log.beforeRecopies.length, 0)
    return new Set([...now.keys()].filter((id) => replacements(before.get(id)) !== replacements(now.get(id))))
  }

  /**
   * Record ages are measured at the end of the backup, because no consumer could read during the outage. If
   * transactions consume the topic, they are measured at the cut, where those applications resume.
   */
  #rulesOf(backup: PointInTimeBackupView, topic: TopicToRestore, choice: CompactionChoice): ScanRules {
    const { cut } = backup
    const replayedFromMs = cut?.inputTopics.has(topic.formerId) === true ? cut.atMs : Infinity
    const atMs = Math.min(backup.atMs, replayedFromMs)
    const lagMs = this.#effective.durationOf(topic, 'min.compaction.lag.ms')
    const retentionMs = this.#effective.durationOf(topic, 'delete.retention.ms')
    return {
      tailBytes: choice.tailBytes,
      youngAfterMs: lagMs === 0 ? Infinity : atMs - lagMs,
      tombstonesFromMs: choice.expiresTombstones === false ? -Infinity : atMs - lagMs - retentionMs,
      // With 'read', only the tombstones expire that every restored group has passed.
      keepsUnread: choice.expiresTombstones === 'read',
      replayedFromMs,
      cut: cut?.cut,
    }
  }
}

async function logsByTopic(backup: PointInTimeBackupView, topics: readonly TopicToRestore[]) {
  const logs = await backup.partitions(new Set(topics.map(({ formerId }) => formerId)))
  return Map.groupBy(logs.values(), ({ topicId }) => topicId)
}

/** By `clientPartitionKey`. */
async function lowestGroupOffsets(backup: PointInTimeBackupView, topics: readonly TopicToRestore[]) {
  const lowest = new Map<string, number>()
  if (topics.length === 0) return lowest
  for await (const { topic, partitions } of readBackedUpGroupOffsets(backup, topics)) {
    for (const { partition, offset } of partitions) {
      const key = clientPartitionKey({ topic, partition })
      if (offset >= 0) lowest.set(key, Math.min(offset, lowest.get(key) ?? Infinity))
    }
  }
  return lowest
}

const unresumable = (copy: string, atMs: number): Error =>
  new TopicNotRestored(
    'an earlier run left out superseded records that this one may need: resume with the options of that run ' +
      `(--copy ${copy} --at "${formatLocalTime(atMs)}"), or delete the topic and run the restore again`,
  )
