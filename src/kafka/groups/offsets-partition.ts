// One partition of `__consumer_offsets`. Every replica applies its offset and group records, and the leader coordinates
// its groups. This file holds what all group types share: loading, offset commits and deletion.

import { assert } from '#foundation/base/assert.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import {
  type CoordinatorWrite,
  type CoordinatorWriteOptions,
  CoordinatorPartition,
} from '#log/replicated-log/coordinator-partition.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { ClassicGroup } from './classic/classic-group.ts'
import type { CommittedOffsetEntry, IsTopicDeleted } from './committed-offsets.ts'
import type { ClassicProtocolHandlers, CommitterIdentity, Group } from './group.ts'
import type { GroupCoordinatorOptions } from './group-api.ts'
import { CoordinatedGroups } from './coordinated-groups.ts'
import { StoredEarlierMembers } from './earlier-members-records.ts'
import type { OffsetRecord } from './group-records.ts'
import { GroupCleanup } from './group-cleanup.ts'
import type { GroupLimits } from './group-limits.ts'
import { offsetTombstone, GroupOffsetStore } from './group-offset-store.ts'
import { OffsetMender } from './offset-mender.ts'
import { SavedProgress } from './progress-records.ts'
import {
  decodeOffsetsTopicRecord,
  encodeOffsetsTopicRecord,
  type OffsetsTopicRecord,
  StoredGroups,
} from './stored-groups.ts'

export interface OffsetsPartitionOptions extends GroupCoordinatorOptions {
  readonly log: ReplicatedLog
  readonly limits: GroupLimits
}

export interface OffsetCommit extends CommitterIdentity {
  readonly groupId: string
  readonly offsets: readonly CommittedOffsetEntry[]
  /** A restore's commit skips the membership check. */
  readonly isOfRestore: boolean
  readonly isOfTool: boolean
  readonly connection?: object | undefined
  readonly transaction?: CoordinatorWriteOptions['transaction']
}

/**
 * The first versions of OffsetCommit (KIP-848) and TxnOffsetCommit (KIP-1319) with GROUP_ID_NOT_FOUND and
 * STALE_MEMBER_EPOCH.
 */
const NEW_ERRORS_SINCE = { plain: 9, transactional: 6 }

/** A deletion with more tombstone bytes than this is written in parts, each after the previous one has committed. */
const DELETION_BYTES_MAX = 8 * 1024 * 1024
/** An upper bound for a tombstone without its group id and topic name. */
const TOMBSTONE_BYTES = 32
const DELETION_RETRY_MS = 1_000
/** Below the default request timeout of clients. */
const DELETION_RESPONSE_MS_MAX = 25_000

interface DeletionInParts {
  readonly groupId: string
  /** Answers the request. Only the first call counts. */
  readonly respond: (error: ErrorCode | Promise<ErrorCode>) => void
}

export class OffsetsPartition {
  readonly host: CoordinatedGroups
  readonly offsets = new GroupOffsetStore()
  /** Undefined if losses are not tracked. */
  readonly mender: OffsetMender | undefined
  readonly #stored = new StoredGroups()
  readonly #earlierMembers = new StoredEarlierMembers()
  readonly #partition: CoordinatorPartition<OffsetsTopicRecord>
  readonly #cleanUp: GroupCleanup
  readonly #deleting = new Map<string, DeletionInParts>()

  constructor(options: OffsetsPartitionOptions) {
    const { env, log } = options
    this.#stored.memory.setParent(options.limits.members)
    const progress = new SavedProgress(() => this.#partition)
    this.#partition = new CoordinatorPartition<OffsetsTopicRecord>({
      env,
      log,
      commitTimeoutMs: () => options.configs()['offsets.commit.timeout.ms'],
      state: {
        encode: encodeOffsetsTopicRecord,
        decode: decodeOffsetsTopicRecord,
        apply: (record, { producerId }) => {
          if (record.type === 'offset') this.offsets.apply(record, producerId)
          else if (record.type === 'progress') progress.apply(record)
          else if (record.type === 'group' || record.type === 'keyed') this.#stored.apply(record)
          else this.#earlierMembers.apply(record)
        },
        endTransaction: (end) => this.offsets.endTransaction(end),
        clear: () => {
          this.offsets.clear()
          this.#stored.clear()
          this.#earlierMembers.clear()
          progress.clear()
        },
        serve: () => this.#serve(),
        resign: () => this.#resign(),
      },
    })
    const parts = { coordinatorPartition: this.#partition, stored: this.#stored, offsets: this.offsets, progress }
    this.host = new CoordinatedGroups({ ...options, ...parts })
    this.#cleanUp = new GroupCleanup(this.host)
    this.mender = options.losses && new OffsetMender(this.host, options.losses)
    this.#partition.start()
  }

  get isLoading(): boolean {
    return this.#partition.isLoading
  }

  close(): void {
    this.#partition.close()
    this.mender?.close()
    this.#stored.memory.setParent(undefined)
  }

  /**
   * NONE if this node is the active coordinator, otherwise the error for clients. See
   * `CoordinatorPartition.unavailable`.
   */
  get unavailable(): ErrorCode {
    return this.#partition.unavailable
  }

  /** Confirms that this node is still the coordinator. See `CoordinatorPartition.confirm`. */
  confirm(): Promise<ErrorCode> {
    return this.#partition.confirm()
  }

  group(groupId: string): Group | undefined {
    return this.host.groups.get(groupId)
  }

  /** True while a large group is being deleted in parts. No request may see or change the group meanwhile. */
  isDeleting(groupId: string): boolean {
    return this.#deleting.has(groupId)
  }

  // The API methods below may be called only while `unavailable` is NONE.

  classicProtocol(groupId: string): ClassicProtocolHandlers {
    return this.group(groupId)?.classicProtocol ?? this.host.classic
  }

  /**
   * Validates the member and appends in the same event loop turn. Resolves with NONE once the records are committed.
   */
  async commit(commit: OffsetCommit): Promise<ErrorCode> {
    const { groupId, transaction } = commit
    // A transactional commit may have been routed before the deletion began.
    if (this.isDeleting(groupId)) return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
    const { classic } = this.host
    const offsets = this.mender?.stamp(commit, commit.offsets) ?? commit.offsets
    const records = offsets.map((offset): OffsetRecord => ({ type: 'offset', group: groupId, ...offset }))
    const error = this.#checkCommit(commit, records) || (this.mender?.checkCommit(commit) ?? ErrorCode.NONE)
    if (error !== ErrorCode.NONE || records.length === 0) {
      classic.releaseIfUnused(groupId)
      return error
    }
    if (!commit.isOfRestore) this.mender?.warnIfUnproven(commit, offsets)
    if (!commit.isTransactional) classic.touch(groupId, commit.memberId)
    // A commit from outside a group is a reset if a tool sends it, or if the group has had members.
    const isOutside = commit.generationIdOrMemberEpoch < 0 && !commit.isTransactional && !commit.isOfRestore
    const isReset = isOutside && (commit.isOfTool || Boolean(this.group(groupId)?.protocolType))
    const resets = isReset ? this.offsets.committed.resetsBy(groupId, offsets, commit.isOfTool) : []
    const remove = this.offsets.inFlight.add(groupId, offsets, commit.isTransactional)
    const { settled, ended } = this.#partition.append(records, {
      tooLargeError: ErrorCode.INVALID_COMMIT_OFFSET_SIZE,
      ...(transaction && { transaction }),
    })
    // Clean up when the write ends, which may be after the request times out. Until then the commit can still succeed,
    // so its group must exist and deletions must see its offsets.
    void ended.then(() => {
      remove()
      this.offsets.committed.noteResets(groupId, resets)
      classic.releaseIfUnused(groupId)
    })
    return settled
  }

  #checkCommit(commit: OffsetCommit, records: readonly OffsetRecord[]): ErrorCode {
    const { groupId, isTransactional, apiVersion } = commit
    const knowsNewErrors = apiVersion >= NEW_ERRORS_SINCE[isTransactional ? 'transactional' : 'plain']
    if (this.group(groupId) === undefined && commit.generationIdOrMemberEpoch >= 0) {
      if (!knowsNewErrors) return ErrorCode.ILLEGAL_GENERATION
      return this.host.knowsOfLoss ? ErrorCode.UNKNOWN_MEMBER_ID : ErrorCode.GROUP_ID_NOT_FOUND
    }
    const group = this.group(groupId) ?? this.host.classic.create(groupId)
    if (group === undefined) return ErrorCode.POLICY_VIOLATION
    // A share group has no committed offsets, so it rejects commits even from a restore.
    if (commit.isOfRestore && group.type !== 'share') return ErrorCode.NONE
    const error = group.checkCommit(commit, records)
    const isUnknownError = error === ErrorCode.STALE_MEMBER_EPOCH && !knowsNewErrors
    return isUnknownError ? ErrorCode.ILLEGAL_GENERATION : error
  }

  /** Deletes a group that has no members, with all its offsets. */
  async delete(groupId: string): Promise<ErrorCode> {
    const group = this.group(groupId)
    // Confirm leadership first, because a newer coordinator may know the group.
    if (group === undefined) return (await this.confirm()) || ErrorCode.GROUP_ID_NOT_FOUND
    if (group.isEmpty && group.prepareDeletion !== undefined) {
      const error = (await group.prepareDeletion()) || this.unavailable
      if (error !== ErrorCode.NONE) return error
      if (this.group(groupId) !== group) return this.delete(groupId)
    }
    if (!group.isEmpty) return ErrorCode.NON_EMPTY_GROUP
    const { write, isLast } = this.#appendDeletion(group)
    if (isLast || !write.accepted) return write.settled
    return new Promise((respond) => {
      const deletion = { groupId, respond }
      this.#deleting.set(groupId, deletion)
      this.#partition.after(DELETION_RESPONSE_MS_MAX, () => respond(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS))
      void write.ended.then(() => this.#continueDeletion(deletion))
    })
  }

  /** Appends as many of the group's tombstones as fit in one part. */
  #appendDeletion(group: Group): { readonly write: CoordinatorWrite; readonly isLast: boolean } {
    const { groupId } = group
    const offsets = Array.from(this.offsets.latest(groupId), (key) => offsetTombstone(groupId, key))
    const count = countWithinDeletionLimit(offsets)
    const isLast = count === offsets.length
    const records = isLast ? [...offsets, ...group.tombstones()] : offsets.slice(0, count)
    const write = this.#partition.appendSplitting(records, { key: groupId })
    // Don't wait for the commit, because any later request's records come after the tombstones in the log.
    if (isLast && write.accepted) this.host.remove(group, ErrorCode.UNKNOWN_MEMBER_ID)
    return { write, isLast }
  }

  /**
   * Writes the next part. A deletion that has begun goes on for as long as this node is the coordinator, even after its
   * request has failed, because consumers must not find a group with only some of its offsets.
   */
  async #continueDeletion(deletion: DeletionInParts): Promise<void> {
    const { groupId, respond } = deletion
    // The previous part may have ended without a quorum, and then further parts would only fill the log.
    const unconfirmed = (await this.confirm()) || this.unavailable
    if (this.#deleting.get(groupId) !== deletion) return
    const finish = (error: Promise<ErrorCode>): void => {
      this.#deleting.delete(groupId)
      respond(error)
    }
    const retryLater = (error: ErrorCode | Promise<ErrorCode>): void => {
      respond(error)
      this.#partition.after(DELETION_RETRY_MS, () => void this.#continueDeletion(deletion))
    }
    if (unconfirmed !== ErrorCode.NONE) return retryLater(unconfirmed)
    const group = this.group(groupId)
    // Expiry may have deleted the rest meanwhile.
    if (group === undefined) return finish(this.#partition.flushed(groupId))
    if (!group.isEmpty) return finish(Promise.resolve(ErrorCode.NON_EMPTY_GROUP))
    const { write, isLast } = this.#appendDeletion(group)
    if (!write.accepted) return retryLater(write.settled)
    if (isLast) return finish(write.settled)
    void write.ended.then(() => this.#continueDeletion(deletion))
  }

  /** Deletes the group's offsets for these partitions. Resolves with NONE once they are gone. */
  async deleteOffsets(
    groupId: string,
    keys: readonly { readonly topic: string; readonly partition: number }[],
  ): Promise<ErrorCode> {
    const stored = keys.filter(
      ({ topic, partition }) =>
        this.offsets.committed.get(groupId, topic, partition) !== undefined ||
        this.offsets.isPending(groupId, topic, partition),
    )
    // A deletion has no size limit, so a request that repeats a partition must not multiply its tombstone.
    const distinct = new Map(stored.map((key) => [`${key.partition} ${key.topic}`, key]))
    const records = Array.from(distinct.values(), (key) => offsetTombstone(groupId, key))
    // Confirm leadership, because a newer coordinator may have offsets for these partitions.
    if (records.length === 0) return this.confirm()
    const { settled, ended } = this.#partition.appendSplitting(records)
    void ended.then(() => this.host.classic.releaseIfUnused(groupId))
    return settled
  }

  /** Deletes the offsets of deleted topics. See `GroupCleanup.dropTopics`. */
  dropTopics(isGone: IsTopicDeleted, names?: ReadonlySet<string>): void {
    this.#cleanUp.dropTopics(isGone, names)
  }

  #serve(): void {
    const { host } = this
    assert(host.groups.size === 0, 'groups of an earlier epoch are left')
    for (const [groupId, stored] of this.#stored.all) {
      if (stored.kind === 'classic') {
        const group = ClassicGroup.load(groupId, stored.metadata)
        host.add(group)
        host.classic.resume(group)
      } else {
        const group = stored.kind.create(host, groupId)
        for (const record of stored.table.records()) group.table.apply(record)
        host.add(group)
      }
    }
    for (const groupId of this.offsets.groups()) {
      if (!host.groups.has(groupId)) host.add(new ClassicGroup(groupId))
    }
    // These groups were loaded from the log, so this coordinator has not seen their earlier rebalances.
    for (const group of host.groups.values()) group.rebalances.isInherited = true
    this.#cleanUp.start(() => this.mender?.earlierMembers.cleanUp())
    this.mender?.start(this.#earlierMembers)
  }

  #resign(): void {
    for (const { respond } of this.#deleting.values()) respond(ErrorCode.NOT_COORDINATOR)
    this.#deleting.clear()
    for (const group of this.host.groups.values()) {
      this.host.remove(group, ErrorCode.NOT_COORDINATOR)
    }
    this.host.isMetadataCurrent = false
    // `inherited` shortens the timeouts of members that were already silent, if this node coordinates them again.
    this.host.inherited.resigned()
  }
}

/** How many of the first tombstones fit in `DELETION_BYTES_MAX`. */
function countWithinDeletionLimit(tombstones: readonly OffsetRecord[]): number {
  let bytes = 0
  const count = tombstones.findIndex(({ group, topic }) => {
    bytes += TOMBSTONE_BYTES + Buffer.byteLength(group) + topic.length
    return bytes > DELETION_BYTES_MAX
  })
  return count === -1 ? tombstones.length : count
}
