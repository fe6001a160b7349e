// A share group (KIP-932) on its coordinator: members, their assignments, and the partitions for which the share
// coordinator holds the group's state. Members need not give up a partition before another gets it, because the
// partition's leader locks each record.

import { assert } from '#foundation/base/assert.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { HTTP_RECEIVER_CLIENT_ID } from '#foundation/protocol/share-state-port.ts'
import type { Group } from '../group.ts'
import { type GroupWriteBatch, GroupError } from '../group-write-batch.ts'
import type { CoordinatedGroups } from '../coordinated-groups.ts'
import { buildAssignmentLookup } from '../heartbeat/assignment.ts'
import { asMemberTargets, type GroupKind, HeartbeatGroup } from '../heartbeat/heartbeat-group.ts'
import { UnseenResets } from '../unseen-resets.ts'
import { SHARE_RECORD_TYPES, type ShareMember, type ShareMemberAssignment } from './records.ts'
import { assignSharePartitions } from './simple-assignor.ts'
import { firstShareStateError, ShareStateReconciler } from './state-reconciler.ts'
import {
  assertShareStagesDisjoint,
  NO_SHARE_STATE_PARTITIONS,
  type ShareStatePartitions,
  topicsWithState,
} from './state-partitions.ts'
import { deleteShareState } from './state-steps.ts'

export class ShareGroup extends HeartbeatGroup<ShareMember, ShareMemberAssignment> {
  readonly type = 'share'
  readonly protocolType = 'share'
  /** As in Kafka, a share group never expires. It keeps its offsets until it is deleted. */
  readonly isExpirable = false
  /** Creates and deletes the group's state in the share coordinator, one operation at a time. */
  readonly keeper: ShareStateReconciler = new ShareStateReconciler(this)
  readonly resets = new UnseenResets()
  /** The number of DeleteGroups requests in progress. */
  #deletions = 0

  constructor(host: CoordinatedGroups, groupId: string) {
    super(host, groupId, SHARE_RECORD_TYPES)
    this.table.watch(SHARE_RECORD_TYPES.member, (_, before, after) =>
      this.countSubscription(before?.subscribedTopicNames, after?.subscribedTopicNames),
    )
  }

  get state(): string {
    return this.isEmpty ? 'Empty' : 'Stable'
  }

  /**
   * Blocks joins during DeleteGroups. A new member would make the deletion fail after the group had already lost its
   * state.
   */
  get isBeingDeleted(): boolean {
    return this.#deletions > 0
  }

  get statePartitions(): ShareStatePartitions {
    return this.table.get(SHARE_RECORD_TYPES.statePartitions) ?? NO_SHARE_STATE_PARTITIONS
  }

  /**
   * Records the partitions that have share state. Also bumps the group epoch, because only initialized partitions are
   * assigned.
   */
  setStatePartitions(batch: GroupWriteBatch, state: ShareStatePartitions, epoch = this.epoch + 1): void {
    assert(epoch > this.epoch, 'two changes of share state have one state epoch')
    assertShareStagesDisjoint(state)
    this.bumpEpoch(batch, epoch)
    batch.put(this.table, SHARE_RECORD_TYPES.statePartitions, '', state)
    if (this.isEmpty) this.setTarget(batch, new Map())
  }

  /** Computes the target assignment of the group epoch. */
  assign(batch: GroupWriteBatch): void {
    const { metadata, isMetadataCurrent } = this.host
    const topics = this.statePartitions.initializedTopics.filter(
      ({ topicId }) => !isMetadataCurrent || metadata.topicName(topicId) !== undefined,
    )
    const members = Array.from(this.members, ([memberId, { subscribedTopicNames, clientId }]) => ({
      memberId,
      // The HTTP API's member fetches only while it has callers, so it gets every partition and takes none from others.
      readsAll: clientId === HTTP_RECEIVER_CLIENT_ID,
      subscribedTopicNames,
      previous: this.target(memberId),
    }))
    const targets = assignSharePartitions(members, topics)
    const isInitialized = buildAssignmentLookup(topics)
    for (const [memberId, target] of targets) {
      assert(this.members.has(memberId), 'partitions are assigned to an unknown member')
      const hasState = target.every(({ topicId, partitions }) =>
        partitions.every((partition) => isInitialized(topicId, partition)),
      )
      assert(hasState, 'a partition is assigned before its state is initialized')
    }
    this.setTarget(batch, asMemberTargets(targets))
  }

  override start(): void {
    super.start()
    this.keeper.wake()
  }

  override stop(errorCode: ErrorCode): void {
    super.stop(errorCode)
    this.keeper.stop()
  }

  async prepareDeletion(): Promise<ErrorCode> {
    this.#deletions++
    try {
      const outcome = await this.keeper.run(() => deleteShareState(this, topicsWithState(this.statePartitions)))
      return firstShareStateError(outcome)?.errorCode ?? ErrorCode.NONE
    } finally {
      this.#deletions--
    }
  }

  // A share group has no committed offsets.

  checkCommit(): ErrorCode {
    return ErrorCode.GROUP_ID_NOT_FOUND
  }

  /** As in Kafka, OffsetFetch finds no offsets, and reports no error. */
  checkFetch(): ErrorCode {
    return ErrorCode.NONE
  }

  checkOffsetDelete(): ErrorCode {
    return ErrorCode.GROUP_ID_NOT_FOUND
  }

  unusedSinceMs(): undefined {
    return undefined
  }

  protected sessionTimeoutMs(): number {
    return this.host.metadata.groupConfigs(this.groupId)['share.session.timeout.ms']
  }
}

export const SHARE_GROUP_KIND: GroupKind = {
  recordTypes: Object.values(SHARE_RECORD_TYPES),
  create: (host, groupId) => new ShareGroup(host, groupId),
}

/**
 * Returns GROUP_ID_NOT_FOUND if the group is missing or of another type. Unlike consumer groups, share groups are never
 * converted.
 */
export function asShareGroup(groupId: string, group: Group | undefined): ShareGroup | GroupError {
  if (group instanceof ShareGroup) return group
  const message =
    group === undefined
      ? `Share group ${groupId} not found.`
      : `Group ${groupId} is not a share group. Use another group id, or delete the ${group.type} group.`
  return new GroupError(ErrorCode.GROUP_ID_NOT_FOUND, message)
}

/**
 * Returns the share group, creating it if no group has this id. For a new group, the caller must write the group epoch
 * record.
 */
export function ensureShareGroup(
  host: CoordinatedGroups,
  groupId: string,
  batch: GroupWriteBatch,
): ShareGroup | GroupError {
  if (batch.group === undefined) batch.replace(new ShareGroup(host, groupId))
  return asShareGroup(groupId, batch.group)
}
