// What consumer groups (KIP-848) and streams groups (KIP-1071) have in common: each partition has one owner, which must
// revoke it before another member gets it. This class tracks the owners and the static members, and decides who may
// commit offsets. In a streams group, the "partitions" are the active tasks, and a "topic id" is a subtopology id.
//
//   Empty → Assigning (the target is older than the group epoch) → Reconciling (members move to the target) → Stable

import type { GroupConfigs } from '#foundation/base/config/group/group-configs.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { CommittedOffsetEntry } from '../committed-offsets.ts'
import type { CoordinatedGroups } from '../coordinated-groups.ts'
import type { CommitterIdentity } from '../group.ts'
import type { OffsetRecord } from '../group-records.ts'
import type { GroupWriteBatch } from '../group-write-batch.ts'
import { partitionKey } from '../in-flight-offsets.ts'
import { type CurrentAssignment, JOIN_EPOCH, ReconciliationState, STATIC_LEAVE_EPOCH } from './current-assignment.ts'
import { adjustCount, HeartbeatGroup, type HeartbeatRecordTypes, type MemberTarget } from './heartbeat-group.ts'
import type { MemberTimers } from './member-timers.ts'
import { HeartbeatPacing } from './pacing.ts'
import { flattenWithEpochs, groupEpochPartitionsByTopic, ownedPartitionsOf } from './reconcile.ts'

/** The first OffsetCommit version whose generation field may hold a member epoch. */
const MEMBER_EPOCH_SINCE = 9

interface ReconcilingMember {
  readonly clientId: string
  readonly instanceId: string | null
  readonly rebalanceTimeoutMs: number
}

export abstract class ReconcilingGroup<
  Member extends ReconcilingMember = ReconcilingMember,
  Current extends CurrentAssignment = CurrentAssignment,
  Target extends MemberTarget = MemberTarget,
> extends HeartbeatGroup<Member, Current, Target> {
  abstract readonly maxSizeConfig: `group.${'consumer' | 'streams'}.max.size`
  /** Tracks members' changes and heartbeats, to give a shorter heartbeat interval to those that wait for something. */
  readonly pacing: HeartbeatPacing
  /** Rebalance timeouts: for revoking partitions or, for a classic member, for sending JoinGroup or SyncGroup. */
  readonly rebalanceTimers: MemberTimers
  /** Member ids by topic id and partition. */
  readonly #owners = new Map<string, Map<number, string>>()
  /** Member ids by instance id. */
  readonly #staticMembers = new Map<string, string>()
  readonly #stableMembers = new Map<number, number>()
  readonly #noAssignment: Current

  /** `noAssignment` is the current assignment of a member that has just joined. */
  constructor(
    host: CoordinatedGroups,
    groupId: string,
    types: HeartbeatRecordTypes<Member, Current, Target>,
    noAssignment: Current,
  ) {
    super(host, groupId, types)
    this.#noAssignment = noAssignment
    this.pacing = new HeartbeatPacing(host.env.clock)
    this.rebalanceTimers = this.memberTimers('its rebalance timed out')
    this.table.watch(types.current, (memberId, before, after) => {
      if (before !== undefined) this.#indexAssignment(memberId, before, -1)
      if (after !== undefined) this.#indexAssignment(memberId, after, 1)
    })
    this.table.watch(types.member, (memberId, before, after) => {
      if (before !== undefined && before.instanceId !== null) this.#staticMembers.delete(before.instanceId)
      if (after !== undefined && after.instanceId !== null) this.#staticMembers.set(after.instanceId, memberId)
    })
  }

  /** The id under which assignments list the partitions of the offset's topic. */
  protected abstract assignmentIdOf(offset: OffsetRecord): string | undefined

  get state(): string {
    if (this.isEmpty) return 'Empty'
    if (this.epoch > this.assignmentEpoch) return 'Assigning'
    const stable = this.#stableMembers.get(this.assignmentEpoch)
    return stable === this.memberCount ? 'Stable' : 'Reconciling'
  }

  get isExpirable(): boolean {
    return this.isEmpty
  }

  get configs(): GroupConfigs {
    return this.host.metadata.groupConfigs(this.groupId)
  }

  staticMember(instanceId: string | null): string | undefined {
    return instanceId === null ? undefined : this.#staticMembers.get(instanceId)
  }

  /**
   * Validates a request's member id and instance id. Returns NONE, UNKNOWN_MEMBER_ID or FENCED_INSTANCE_ID (KIP-345).
   */
  checkMember(memberId: string, instanceId: string | null): ErrorCode {
    const known = instanceId === null ? memberId : this.staticMember(instanceId)
    if (known === undefined || !this.members.has(known)) return ErrorCode.UNKNOWN_MEMBER_ID
    return known === memberId ? ErrorCode.NONE : ErrorCode.FENCED_INSTANCE_ID
  }

  /**
   * Whether the group is too full to admit the member. Existing members and returning static members are always
   * admitted.
   */
  isFullFor(memberId: string, instanceId: string | null): boolean {
    if (this.members.has(memberId) || this.staticMember(instanceId) !== undefined) return false
    return this.memberCount >= this.host.configs()[this.maxSizeConfig]
  }

  override current(memberId: string): Current {
    return super.current(memberId) ?? this.#noAssignment
  }

  ownerOf(topicId: string, partition: number): string | undefined {
    return this.#owners.get(topicId)?.get(partition)
  }

  /** Whether the member speaks the classic protocol, during a migration. */
  isClassicMember(_memberId: string): boolean {
    return false
  }

  /** Whether an earlier coordinator may have raised the member's epoch to this one without writing it. */
  isUnwrittenEpoch(_memberId: string, _epoch: number): boolean {
    return false
  }

  checkCommit(claim: CommitterIdentity, offsets: readonly OffsetRecord[]): ErrorCode {
    const { memberId, groupInstanceId, generationIdOrMemberEpoch: epoch, isTransactional } = claim
    if (epoch < 0 && this.isEmpty) return ErrorCode.NONE
    const isAnonymous = epoch === -1 && memberId === '' && groupInstanceId === null
    if (isTransactional && isAnonymous) return ErrorCode.NONE
    if (!this.members.has(memberId)) return ErrorCode.UNKNOWN_MEMBER_ID
    const isClassic = this.isClassicMember(memberId)
    if (!isTransactional && !isClassic && claim.apiVersion < MEMBER_EPOCH_SINCE) {
      return ErrorCode.UNSUPPORTED_VERSION
    }
    const current = this.current(memberId)
    // The current epoch is enough, except for a classic member, whose partition ownership is checked below. A removed
    // classic member can rejoin with its old id and get the current epoch before it learns which partitions it lost.
    if (epoch === current.memberEpoch && !isClassic) return ErrorCode.NONE
    const stale = this.#staleEpochError(memberId)
    if (epoch > current.memberEpoch && !this.isUnwrittenEpoch(memberId, epoch)) return stale
    // KIP-1251: a commit may race with a heartbeat, so accept an older epoch if the member has owned the partitions
    // since that epoch.
    const owned = new Set(
      ownedPartitionsOf(current)
        .filter((partition) => partition.epoch <= epoch)
        .map(({ topicId, partition }) => partitionKey(topicId, partition)),
    )
    const ownsAll = offsets.every((offset) => {
      const id = this.assignmentIdOf(offset)
      return id !== undefined && owned.has(partitionKey(id, offset.partition))
    })
    return ownsAll ? ErrorCode.NONE : stale
  }

  checkFetch(memberId: string | null, epoch: number): ErrorCode {
    if (epoch < 0 && (memberId === null || memberId === '')) return ErrorCode.NONE
    if (memberId === null || !this.members.has(memberId)) return ErrorCode.UNKNOWN_MEMBER_ID
    const isCurrent = epoch === this.current(memberId).memberEpoch || this.isUnwrittenEpoch(memberId, epoch)
    return isCurrent ? ErrorCode.NONE : this.#staleEpochError(memberId)
  }

  checkOffsetDelete(): ErrorCode {
    return ErrorCode.NONE
  }

  /**
   * Offset retention starts no earlier than the last target assignment, which is at or after the time the group became
   * empty or dropped the topic. Counting from the commit alone would expire an idle partition's offset during a short
   * restart.
   */
  unusedSinceMs({ topic, entry }: CommittedOffsetEntry): number | undefined {
    // `state` can't tell this, because a streams group reports NotReady instead of Assigning.
    const isAssigning = !this.isEmpty && this.epoch > this.assignmentEpoch
    if (isAssigning || this.isSubscribedTo(topic)) return undefined
    const assignedMs = this.table.get(this.types.targetEpoch)?.assignmentTimestamp ?? 0
    return Math.max(entry.commitTimestampMs, assignedMs)
  }

  /** A new coordinator restarts the revocation timers as well as the sessions. */
  override start(): void {
    super.start()
    for (const [memberId, member] of this.members) {
      const { state, memberEpoch } = this.current(memberId)
      if (this.isClassicMember(memberId) || memberEpoch <= 0) continue
      if (state !== ReconciliationState.UNREVOKED_PARTITIONS) continue
      // A member stays in its epoch until it has revoked the partitions.
      const revocation = `${memberId} revokes in epoch ${memberEpoch}`
      // `inherit` shortens the timeout if it was already running when this node last coordinated the group.
      this.rebalanceTimers.set(
        memberId,
        this.host.inherited.inherit(this.groupId, revocation, member.rebalanceTimeoutMs),
      )
    }
  }

  /** Runs the member's rebalance timeout while it revokes partitions. Call it from `batch.onAppended`. */
  timeRevocation(memberId: string, { isNew }: { readonly isNew: boolean }): void {
    if (this.current(memberId).state !== ReconciliationState.UNREVOKED_PARTITIONS) {
      this.rebalanceTimers.cancel(memberId)
    } else if (isNew || !this.rebalanceTimers.has(memberId)) {
      this.rebalanceTimers.set(memberId, this.members.get(memberId)!.rebalanceTimeoutMs)
    }
  }

  /** Keeps the assignment of a static member that leaves for a restart, and releases what it was revoking. */
  suspendStaticMember(batch: GroupWriteBatch, memberId: string): void {
    const current = this.withoutRevocations(this.current(memberId))
    // Reset each partition's assignment epoch to 0, so that the restarted static member can commit these partitions
    // with any member epoch.
    const kept = flattenWithEpochs(current.assignedPartitions, 0).map((partition) => ({ ...partition, epoch: 0 }))
    batch.put(this.table, this.types.current, memberId, {
      ...current,
      memberEpoch: STATIC_LEAVE_EPOCH,
      assignedPartitions: groupEpochPartitionsByTopic(kept),
    })
    batch.onAppended(() => {
      this.rebalanceTimers.cancel(memberId)
      this.pacing.forget(memberId)
    })
  }

  /** Lets a restarted static member take over its predecessor's partitions without a rebalance (KIP-345). */
  replaceStaticMember(batch: GroupWriteBatch, { oldId, newId }: Readonly<Record<'oldId' | 'newId', string>>): void {
    const member = this.members.get(oldId)!
    const target = this.table.get(this.types.target, oldId) ?? null
    const current = { ...this.current(oldId), memberEpoch: JOIN_EPOCH, previousMemberEpoch: JOIN_EPOCH }
    this.deleteMember(batch, oldId)
    // If another member already has the new id, it is overwritten, so bump the epoch to reassign its partitions.
    if (this.members.has(newId)) this.bumpEpoch(batch)
    batch.put(this.table, this.types.member, newId, member)
    batch.put(this.table, this.types.target, newId, target)
    batch.put(this.table, this.types.current, newId, current)
  }

  override deleteMember(batch: GroupWriteBatch, memberId: string): void {
    super.deleteMember(batch, memberId)
    batch.onAppended(() => this.pacing.forget(memberId))
  }

  protected withoutRevocations(current: Current): Current {
    return { ...current, partitionsPendingRevocation: [] }
  }

  #staleEpochError(memberId: string): ErrorCode {
    return this.isClassicMember(memberId) ? ErrorCode.ILLEGAL_GENERATION : ErrorCode.STALE_MEMBER_EPOCH
  }

  #indexAssignment(memberId: string, current: CurrentAssignment, by: 1 | -1): void {
    const { state, memberEpoch, assignedPartitions, partitionsPendingRevocation } = current
    if (state === ReconciliationState.STABLE) adjustCount(this.#stableMembers, memberEpoch, by)
    for (const { topicId, partitions } of [...assignedPartitions, ...partitionsPendingRevocation]) {
      const owners = this.#owners.get(topicId) ?? new Map<number, string>()
      for (const partition of partitions) {
        if (by > 0) owners.set(partition, memberId)
        else if (owners.get(partition) === memberId) owners.delete(partition)
      }
      if (owners.size === 0) this.#owners.delete(topicId)
      else this.#owners.set(topicId, owners)
    }
  }
}
