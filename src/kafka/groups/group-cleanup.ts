// The coordinator's automatic cleanup of one partition. It deletes offsets of deleted topics, expired offsets
// (KIP-211), groups that have neither members nor offsets, and the saved progress of groups that are gone.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { CommittedOffsetEntry, IsTopicDeleted } from './committed-offsets.ts'
import type { Group } from './group.ts'
import type { CoordinatedGroups } from './coordinated-groups.ts'
import { topicIdOf } from './group-records.ts'
import { offsetTombstone } from './group-offset-store.ts'
import { RESTART_BACKOFF_MS_MAX } from './rebalance-log.ts'
import type { OffsetsTopicRecord } from './stored-groups.ts'

const CATCH_UP_RETRY_MS = 1_000
const DROP_RETRY_MS = 10_000
/** Half of what `appendInBatches` puts in one batch, so that a group's tombstones are rarely split. */
const FLUSH_RECORDS = 500

export class GroupCleanup {
  readonly #host: CoordinatedGroups
  /** True while a retry is scheduled. One retry covers all deleted topics. */
  #isRetryScheduled = false

  constructor(host: CoordinatedGroups) {
    this.#host = host
  }

  /** Called when this node becomes the partition's coordinator. `onCheck` runs with each check for expiry. */
  start(onCheck: () => void): void {
    const { configs, coordinatorPartition } = this.#host
    this.#isRetryScheduled = false
    this.#startDropDeleted()
    coordinatorPartition.every(
      () => configs()['offsets.retention.check.interval.ms'],
      () => {
        this.#expire()
        onCheck()
      },
    )
  }

  /**
   * Deletes the offsets of deleted topics, checking only `names` if given. OffsetFetch may see them until the
   * tombstones commit.
   */
  dropTopics(isGone: IsTopicDeleted, names?: ReadonlySet<string>): void {
    const { coordinatorPartition, groups, offsets } = this.#host
    // `serving` is the epoch in which this node is the partition's coordinator, or undefined if it is not.
    if (coordinatorPartition.serving === undefined) return
    const records = [...groups.keys()].flatMap((groupId) =>
      [...offsets.latest(groupId, names)]
        .filter(({ topic, entry }) => isGone(topic, topicIdOf(entry)))
        .map((key) => offsetTombstone(groupId, key)),
    )
    if (coordinatorPartition.appendInBatches(records)) return
    // The log rejected the tombstones because the disk is full or overloaded, so retry later.
    if (this.#isRetryScheduled) return
    this.#isRetryScheduled = true
    coordinatorPartition.after(DROP_RETRY_MS, () => {
      this.#isRetryScheduled = false
      this.#startDropDeleted()
    })
  }

  #startDropDeleted(): void {
    this.#dropDeleted().catch((error: unknown) => {
      this.#host.env.host.fatal('offsets of deleted topics could not be removed', error)
    })
  }

  /**
   * Deletes the offsets of topics that were deleted while the partition had no coordinator, even if their names were
   * reused. Metadata is refreshed first. Offsets are accepted only for existing topics, so a topic that is still
   * missing then must have been deleted.
   */
  async #dropDeleted(): Promise<void> {
    const { metadata, coordinatorPartition } = this.#host
    const epoch = coordinatorPartition.serving
    const caughtUp = await metadata.caughtUp()
    if (coordinatorPartition.serving !== epoch) return
    if (!caughtUp) return coordinatorPartition.after(CATCH_UP_RETRY_MS, () => this.#startDropDeleted())
    this.#host.isMetadataCurrent = true
    const isMissing = (topic: string): boolean => metadata.partitionCount(topic) === undefined
    this.dropTopics((topic, id) => id !== metadata.topicId(topic) && (id !== undefined || isMissing(topic)))
  }

  /**
   * Deletes expired offsets and groups. Skips those with a pending commit, because the tombstone would also delete the
   * new offset.
   */
  #expire(): void {
    const { coordinatorPartition, groups, offsets } = this.#host
    const records: OffsetsTopicRecord[] = []
    const deleted: Group[] = []
    const flush = (): boolean => {
      if (!coordinatorPartition.appendInBatches(records.splice(0))) return false
      for (const group of deleted.splice(0)) this.#host.remove(group, ErrorCode.UNKNOWN_MEMBER_ID)
      return true
    }
    // A group whose members keep crashing is empty most of the time. Deleting it would hide that from the lag monitor.
    const keptMs = Math.min(RESTART_BACKOFF_MS_MAX, this.#host.configs()['offsets.retention.check.interval.ms'])
    const crashLoopSinceMs = this.#host.env.clock.monotonicMs() - keptMs
    for (const group of groups.values()) {
      const { groupId } = group
      let hasOffsets = offsets.hasPending(groupId)
      for (const offset of offsets.committed.of(groupId)) {
        const isPending = offsets.isPending(groupId, offset.topic, offset.partition)
        if (isPending || !this.#isExpired(group, offset)) hasOffsets = true
        else records.push(offsetTombstone(groupId, offset))
      }
      if (!hasOffsets && group.isExpirable && !group.rebalances.hasRepeatedSince(crashLoopSinceMs)) {
        records.push(...group.tombstones())
        deleted.push(group)
      }
      if (records.length >= FLUSH_RECORDS && !flush()) return
    }
    if (!flush()) return
    const orphans = [...this.#host.progress.groups()].filter((groupId) => !groups.has(groupId))
    coordinatorPartition.appendInBatches(orphans.map((group) => ({ type: 'progress', group, saved: null })))
  }

  #isExpired(group: Group, offset: CommittedOffsetEntry): boolean {
    const sinceMs = group.unusedSinceMs(offset)
    if (sinceMs === undefined) return false
    const nowMs = this.#host.env.clock.nowMs()
    const retentionMs = this.#host.configs()['offsets.retention.minutes'] * 60_000
    const { expireTimestampMs } = offset.entry
    return expireTimestampMs === -1 ? nowMs - sinceMs >= retentionMs : nowMs >= expireTimestampMs
  }
}
