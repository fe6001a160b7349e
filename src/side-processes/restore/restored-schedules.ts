// Finishes the restore of schedule topics. The backup may show a schedule as delivered but lack its copy, and that
// schedule is made pending again. The topics stay paused until an operator resumes them.

import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { scheduleTargetOf } from '#foundation/base/config/topic/schedule-configs.ts'
import { SCHEDULE_PAUSED_CONFIG, SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { TopicToRestore } from './chosen-topics.ts'
import { type CopiedEndOf, rescheduledMessage, rescheduleMissingCopies } from './missing-copies.ts'
import { type RestoreFailure, TopicNotRestored } from './restore-failures.ts'

/** Formats a command for the restored cluster, in double quotes. */
export type SuggestCommand = (words: string, ...operands: readonly string[]) => string

/**
 * Makes the schedules pending again whose copy the backup lacks, and returns notes for the operator. `metadata` is the
 * backup's, and a topic's `formerId` is its id in the backup.
 */
export async function finishRestoredSchedules(
  cluster: Cluster,
  {
    backup,
    metadata,
  }: {
    readonly backup: Pick<PointInTimeBackupView, 'partitions'>
    readonly metadata: Pick<MetadataImage, 'topics' | 'topicsById'>
  },
  restored: readonly TopicToRestore[],
  suggest: SuggestCommand = (words) => `"chronik ${words}"`,
): Promise<{ readonly notes: string[]; readonly failures: RestoreFailure[] }> {
  const notes: string[] = []
  const failures: RestoreFailure[] = []
  for (const { name: topic, formerId, partitions, configs } of restored) {
    const target = configs[SCHEDULE_TARGET_CONFIG] ?? ''
    if (target === '') continue
    const resume = suggest(`topic alter ${topic} --reset-config ${SCHEDULE_PAUSED_CONFIG}`)
    notes.push(`${topic} is paused; to deliver its schedules to ${target}, run ${resume}`)
    const copied = await backup.partitions(new Set([formerId]))
    // Version 0.4.0 and earlier stored no anchors, the batch fingerprints that prove that a backup missed nothing.
    if ([...copied.values()].some(({ lacksAnchors }) => lacksAnchors)) {
      notes.push(
        `${topic}: if the backup ever stopped for longer than the topic's delete.retention.ms, ` +
          'cancelled and delivered schedules may be pending again; check the overdue ones first',
      )
    }
    const endOf = await copiedEndsOfTarget(backup, metadata, formerId)
    if (endOf === undefined) continue
    const { rescheduled, problems, isComplete } = await rescheduleMissingCopies(cluster, { topic, partitions }, endOf)
    if (rescheduled > 0) notes.push(`${topic}: ${rescheduledMessage(rescheduled)}`)
    notes.push(...problems)
    if (isComplete) continue
    const error = new TopicNotRestored('it could not be checked for delivered jobs that the backup lacks')
    failures.push({ what: `topic ${topic}`, error })
  }
  return { notes, failures }
}

/**
 * Returns a lookup of the target topic's end offsets in the backup. Undefined unless the topic is a schedule topic
 * whose target is in the backup. Throws ObjectStoreError.
 */
export async function copiedEndsOfTarget(
  backup: Pick<PointInTimeBackupView, 'partitions'>,
  metadata: Pick<MetadataImage, 'topics' | 'topicsById'>,
  formerId: string,
): Promise<CopiedEndOf | undefined> {
  const topic = metadata.topicsById.get(formerId)
  const target = topic && metadata.topics.get(scheduleTargetOf(topic.configs))
  if (target === undefined) return undefined
  const stored = await backup.partitions(new Set([target.id]))
  const ends = new Map(Array.from(stored.values(), ({ partition, next }) => [partition, next]))
  return (topicId, partition) => (topicId === target.id ? (ends.get(partition) ?? 0) : undefined)
}
