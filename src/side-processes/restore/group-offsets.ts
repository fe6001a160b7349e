// Restores the committed offsets of consumer groups and the start offsets of share groups, topic by topic once its
// records are there.

import {
  type GroupOffsetsToRestore,
  offsetInRestoredLog,
  type RestoredLogBounds,
  type PartitionOffsetToRestore,
} from '#side-processes/backup/held-back-offsets.ts'
import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { assert } from '#foundation/base/assert.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { commitOffsets, NON_MEMBER_COMMITTER } from '#clients/client/consumer/group-offsets.ts'
import { resetShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { copiedStateBelow } from '#foundation/protocol/share-state-port.ts'
import { isRenamed, type TopicToRestore } from './chosen-topics.ts'
import { TopicNotRestored } from './restore-failures.ts'
import { forEachPipelined } from './pipelined.ts'

interface TopicOffsets extends Pick<GroupOffsetsToRestore, 'group' | 'isShareGroup' | 'isAhead'> {
  /** The topic's name after the restore. */
  readonly topic: string
  readonly partitions: readonly PartitionOffsetToRestore[]
}

type RestoredTopic = Pick<TopicToRestore, 'name' | 'formerName' | 'formerId'>

/** Errors that `skipsExisting` lets skip one group, mapped to the reason shown to the operator. */
const REFUSALS: ReadonlyMap<number, string> = new Map([
  [ErrorCode.UNKNOWN_MEMBER_ID, 'has active members'],
  [ErrorCode.NON_EMPTY_GROUP, 'has active members'],
  [ErrorCode.GROUP_ID_NOT_FOUND, 'is another type of group in this cluster'],
])

const ERRORS_SHOWN = 10

/** Throws ObjectStoreError. */
export async function* readBackedUpGroupOffsets(
  backup: Pick<PointInTimeBackupView, 'committedOffsets'>,
  restored: readonly RestoredTopic[],
): AsyncGenerator<TopicOffsets> {
  const byFormerName = new Map(restored.map((topic) => [topic.formerName, topic]))
  for await (const { topics, ...group } of backup.committedOffsets()) {
    for (const { name, topicId, partitions } of topics) {
      const topic = byFormerName.get(name)
      if (topic === undefined || partitions.length === 0) continue
      // Skip offsets that belong to an earlier, deleted topic with the same name.
      if (topicId !== ZERO_UUID && topicId !== topic.formerId) continue
      yield { ...group, topic: topic.name, partitions }
    }
  }
}

/**
 * The groups that may skip input in these topics, because their offsets are newer than a partition that the backup
 * could not read. Throws ObjectStoreError.
 */
export async function listGroupsAhead(
  backup: Pick<PointInTimeBackupView, 'committedOffsets'>,
  restored: readonly RestoredTopic[],
): Promise<string[]> {
  const groups = new Set<string>()
  for await (const { group, isAhead } of readBackedUpGroupOffsets(backup, restored))
    if (isAhead === true) groups.add(group)
  return [...groups]
}

/**
 * The share groups that have offsets in each of these topics, by its name after the restore. Throws ObjectStoreError.
 */
export async function shareGroupsByTopic(
  backup: Pick<PointInTimeBackupView, 'committedOffsets'>,
  restored: readonly RestoredTopic[],
): Promise<Map<string, string[]>> {
  const groups = new Map<string, string[]>()
  if (restored.length === 0) return groups
  for await (const { group, isShareGroup, topic } of readBackedUpGroupOffsets(backup, restored))
    if (isShareGroup) groups.getOrInsertComputed(topic, () => []).push(group)
  return groups
}

/**
 * A worker's default group has the name of its topic. So that it runs no finished job again, the default group of a
 * renamed topic gets the progress of the old one.
 */
function offsetsOfRenamedDefaultGroups(
  offsets: readonly TopicOffsets[],
  topics: readonly RestoredTopic[],
): TopicOffsets[] {
  const byTopic = Map.groupBy(offsets, ({ topic }) => topic)
  return topics.filter(isRenamed).flatMap(({ name, formerName }) => {
    const groups = byTopic.get(name) ?? []
    const former = groups.find(({ group, isShareGroup }) => isShareGroup && group === formerName)
    return former === undefined || groups.some(({ group }) => group === name) ? [] : [{ ...former, group: name }]
  })
}

export class GroupOffsetsRestorer {
  readonly #cluster: Cluster
  /** If false, a refused group fails the topic, so that another run can restore its offsets. */
  readonly #skipsExisting: boolean
  readonly #byTopic: ReadonlyMap<string, readonly TopicOffsets[]>
  readonly #coordinators = new Map<string, Coordinator>()
  readonly #restored = new Set<string>()
  /** The reason for each group whose offsets the cluster rejected, such as "has active members". */
  readonly refused = new Map<string, string>()

  private constructor(cluster: Cluster, offsets: readonly TopicOffsets[], skipsExisting: boolean) {
    this.#skipsExisting = skipsExisting
    this.#cluster = cluster
    this.#byTopic = Map.groupBy(offsets, ({ topic }) => topic)
  }

  static async of(
    backup: Pick<PointInTimeBackupView, 'committedOffsets'>,
    cluster: Cluster,
    topics: readonly RestoredTopic[],
    skipsExisting: boolean,
  ): Promise<GroupOffsetsRestorer> {
    const offsets: TopicOffsets[] = []
    for await (const groupOffsets of readBackedUpGroupOffsets(backup, topics)) offsets.push(groupOffsets)
    return new GroupOffsetsRestorer(
      cluster,
      [...offsets, ...offsetsOfRenamedDefaultGroups(offsets, topics)],
      skipsExisting,
    )
  }

  /** The number of groups whose offsets were restored. */
  get restored(): number {
    return this.#restored.size
  }

  /**
   * Restores all groups' offsets for one topic. `logs` are by partition. If a group fails, throws TopicNotRestored
   * after trying the others, so that the topic stays closed to consumers. Also throws RequestError.
   */
  async restore(topic: string, logs: readonly RestoredLogBounds[]): Promise<void> {
    const errors: string[] = []
    await forEachPipelined(this.#byTopic.get(topic) ?? [], async ({ group, isShareGroup, partitions }) => {
      // Omit the leader epochs, which belong to the old cluster.
      const offsets = partitions.map((partition) => ({
        topic,
        partition: partition.partition,
        metadata: partition.metadata,
        offset: offsetInRestoredLog(partition, logs[partition.partition]),
        // What a share group has finished or retried above its start offset.
        shareState: copiedStateBelow(logs[partition.partition]?.end ?? 0, partition.shareState),
      }))
      assert(
        offsets.every(({ partition, offset }) => offset <= (logs[partition]?.end ?? Infinity)),
        'a group whose offset is beyond the restored log would skip new records',
      )
      const coordinator = this.#coordinators.getOrInsertComputed(group, () => new Coordinator(this.#cluster, group))
      try {
        const { requestTimeoutMs } = this.#cluster
        if (isShareGroup) await resetShareOffsets(this.#cluster, group, offsets)
        else await commitOffsets(coordinator, group, offsets, NON_MEMBER_COMMITTER, requestTimeoutMs)
        this.#restored.add(group)
      } catch (error) {
        // Give up on an unavailable coordinator, because every further group would wait just as long.
        if (!(error instanceof KafkaError) || error.retriable) throw error
        const reason = REFUSALS.get(error.code)
        if (reason === undefined) errors.push(error.message)
        else if (this.#skipsExisting) this.refused.set(group, reason)
        else errors.push(`group ${group} ${reason}: stop and delete it, or omit its offsets with --skip-existing`)
      }
    })
    if (errors.length === 0) return
    const more = errors.length > ERRORS_SHOWN ? [`and ${errors.length - ERRORS_SHOWN} more`] : []
    throw new TopicNotRestored([...errors.toSorted().slice(0, ERRORS_SHOWN), ...more].join('; '))
  }
}
