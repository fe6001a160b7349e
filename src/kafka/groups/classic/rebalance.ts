// The rebalance of a classic group: wait until all members have joined or been removed, form the next generation, then
// wait for their SyncGroup requests. Also manages session timeouts. Follows Kafka's GroupMetadataManager.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { Clock, Logger } from '#foundation/env/env.ts'
import type { AwakeTime } from '../awake-time.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { InheritedTimeouts } from '../inherited-timeouts.ts'
import type { ClassicGroup } from './classic-group.ts'
import { type ClassicMember, joinGroupErrorFields, syncGroupErrorFields, NO_BYTES } from './classic-member.ts'
import type { JoinGroupResponse } from '../group-api.ts'
import type { GroupLimits } from '../group-limits.ts'
import type { GroupMetadata } from '../group-records.ts'

/** The services that classic group logic needs from its coordinator partition. */
export interface ClassicGroupContext {
  readonly clock: Clock
  /** A clock and timers that stand still while this process is frozen, so that a pause expires no member. */
  readonly awake: AwakeTime
  readonly log: Logger
  readonly configs: () => BrokerConfigs
  /** Shortens the timeouts of loaded members that were already silent when this node last coordinated them. */
  readonly inherited: InheritedTimeouts
  readonly limits: GroupLimits
  /**
   * Writes the group's record. Resolves with NONE once it is committed, otherwise with the error to return to members.
   */
  persist(group: ClassicGroup, metadata: GroupMetadata): Promise<ErrorCode>
  /** A fresh id that begins with the prefix. */
  newMemberId(prefix: string): string
  /** Called after a member or pending member id is removed, so that the group can be deleted if it is now unused. */
  released(group: ClassicGroup): void
}

/** The timeout for a new member's first join, as in Kafka. */
const NEW_MEMBER_JOIN_TIMEOUT_MS = 5 * 60 * 1000

export class Rebalancer {
  readonly #context: ClassicGroupContext

  constructor(groupContext: ClassicGroupContext) {
    this.#context = groupContext
  }

  /**
   * Handles a membership or metadata change: starts a rebalance, or completes the running one if all members have
   * joined.
   */
  rebalanceOrComplete(group: ClassicGroup, reason: string): void {
    if (group.canRebalance) this.prepare(group, reason)
    else this.completeIfJoined(group)
  }

  /**
   * Starts a rebalance, in which all members must rejoin. An empty group first waits out the initial rebalance delay.
   */
  prepare(group: ClassicGroup, reason: string): void {
    if (group.state === 'CompletingRebalance') {
      this.resetAssignment(group, ErrorCode.REBALANCE_IN_PROGRESS)
    }
    this.#stopSyncTimer(group)
    group.members.pendingSyncs.clear()
    const initial = group.state === 'Empty'
    group.transitionTo('PreparingRebalance', this.#context.clock.nowMs())
    this.#context.log.debug('group rebalances', { group: group.groupId, generation: group.generation, reason })
    if (initial) {
      const delayMs = this.#context.configs()['group.initial.rebalance.delay.ms']
      this.#delayInitial(group, delayMs, Math.max(group.members.rebalanceTimeoutMs - delayMs, 0))
    } else if (group.members.haveAllJoined) {
      this.complete(group)
    } else {
      this.#setJoinTimer(group, group.members.rebalanceTimeoutMs, () => this.complete(group))
    }
  }

  /** Ends the join phase if all members have joined, except during the initial rebalance delay. */
  completeIfJoined(group: ClassicGroup): void {
    if (group.state !== 'PreparingRebalance' || group.previousState === 'Empty') return
    if (group.members.haveAllJoined) this.complete(group)
  }

  /** Ends the join phase: removes members that did not rejoin and sends the new generation to the others. */
  complete(group: ClassicGroup): void {
    group.joinTimer?.cancel()
    group.joinTimer = undefined
    if (group.state !== 'PreparingRebalance') return
    for (const member of group.members.values()) {
      // Static members stay until their session ends (KIP-345).
      if (member.awaitingJoin === undefined && member.groupInstanceId === null) {
        this.blame(group, member, 'it did not rejoin within max.poll.interval.ms')
        this.dismiss(group, member)
      }
    }
    if (!group.members.electJoinedLeader() && group.members.size > 0) {
      this.#setJoinTimer(group, group.members.rebalanceTimeoutMs, () => this.complete(group))
      return
    }
    group.nextGeneration(this.#context.clock.nowMs())
    if (group.is('Empty')) this.#writeEmpty(group)
    else this.#completeJoins(group)
  }

  #writeEmpty(group: ClassicGroup): void {
    void this.#context.persist(group, group.toMetadata()).then((error) => {
      if (error === ErrorCode.NONE || group.is('Dead')) return
      // Only log the failure, because no request depends on this write. After a failover the previous generation is
      // loaded, and its members expire.
      this.#context.log.warn('the state of a consumer group that became empty could not be persisted', {
        group: group.groupId,
        error,
      })
    })
  }

  #completeJoins(group: ClassicGroup): void {
    for (const member of group.members.values()) {
      group.members.pendingSyncs.add(member.memberId)
      group.members.completeJoin(member, joinGroupResponseFor(group, member.memberId))
      member.isNew = false
      this.touch(group, member)
    }
    const { generation } = group
    const timeoutMs = clampMs(group.members.rebalanceTimeoutMs)
    group.syncTimer = this.#context.awake.timers.after(timeoutMs, () => this.#expireSyncs(group, generation))
  }

  /** Removes members that joined but did not send SyncGroup in time. */
  #expireSyncs(group: ClassicGroup, generation: number): void {
    group.syncTimer = undefined
    if (group.generation !== generation) return
    if (!group.is('CompletingRebalance', 'Stable') || group.members.pendingSyncs.size === 0) return
    for (const memberId of group.members.pendingSyncs) {
      const member = group.members.get(memberId)
      if (member === undefined) continue
      this.blame(group, member, 'it did not send SyncGroup in time')
      this.dismiss(group, member)
    }
    this.prepare(group, 'members did not sync in time')
  }

  synced(group: ClassicGroup, memberId: string): void {
    group.members.pendingSyncs.delete(memberId)
    if (group.members.pendingSyncs.size === 0) this.#stopSyncTimer(group)
  }

  assign(group: ClassicGroup, assignments: ReadonlyMap<string, Uint8Array>): void {
    group.transitionTo('Stable', this.#context.clock.nowMs())
    for (const member of group.members.values()) {
      member.assignment = assignments.get(member.memberId) ?? NO_BYTES
      this.#completeSync(group, member, ErrorCode.NONE)
    }
  }

  resetAssignment(group: ClassicGroup, error: ErrorCode): void {
    for (const member of group.members.values()) {
      member.assignment = NO_BYTES
      this.#completeSync(group, member, error)
    }
  }

  #completeSync(group: ClassicGroup, member: ClassicMember, errorCode: ErrorCode): void {
    const named =
      errorCode === ErrorCode.NONE ? { protocolType: group.protocolType, protocolName: group.protocolName } : {}
    const response = { errorCode, ...named, assignment: member.assignment }
    if (member.completeSync(response)) this.touch(group, member)
  }

  touch(group: ClassicGroup, member: ClassicMember): void {
    this.#context.inherited.forget(group.groupId, member.memberId)
    this.#expireAfter(group, member, member.sessionTimeoutMs)
  }

  /** Starts the session timeout of a member that was loaded from the log. */
  inherit(group: ClassicGroup, member: ClassicMember): void {
    const { memberId, sessionTimeoutMs } = member
    this.#expireAfter(group, member, this.#context.inherited.inherit(group.groupId, memberId, sessionTimeoutMs))
  }

  /** Starts the join timeout of a member that is waiting for its first generation. */
  touchNew(group: ClassicGroup, member: ClassicMember): void {
    this.#expireAfter(group, member, NEW_MEMBER_JOIN_TIMEOUT_MS)
  }

  #expireAfter(group: ClassicGroup, member: ClassicMember, timeoutMs: number): void {
    member.expiresAtMs = this.#context.awake.clock.monotonicMs() + timeoutMs
    if (member.expiry !== undefined && member.expiryAtMs <= member.expiresAtMs) return
    member.expiry?.cancel()
    this.#setExpiry(group, member)
  }

  #setExpiry(group: ClassicGroup, member: ClassicMember): void {
    member.expiryAtMs = member.expiresAtMs
    const delayMs = clampMs(member.expiresAtMs - this.#context.awake.clock.monotonicMs())
    member.expiry = this.#context.awake.timers.after(delayMs, () => this.#expire(group, member))
  }

  #expire(group: ClassicGroup, member: ClassicMember): void {
    member.expiry = undefined
    if (group.members.get(member.memberId) !== member) return
    if (this.#context.awake.clock.monotonicMs() < member.expiresAtMs) {
      this.#setExpiry(group, member)
      return
    }
    // A member with a pending request does not expire. The response restarts its session.
    if (member.hasPendingRequest) return
    this.#context.log.info('group member expired', { event: 'group', group: group.groupId, member: member.memberId })
    this.blame(group, member, 'its session timed out')
    this.removeMember(group, member, 'a member expired')
  }

  /** Notes that the member causes or prolongs a rebalance. */
  blame(group: ClassicGroup, member: ClassicMember, reason: string): void {
    group.rebalances.add(this.#context.clock.monotonicMs(), member, reason, group.subscribedTopics())
  }

  removeMember(group: ClassicGroup, member: ClassicMember, reason: string): void {
    this.dismiss(group, member)
    if (group.is('Stable', 'CompletingRebalance')) this.rebalanceOrComplete(group, reason)
    else this.#completeWithoutDelay(group)
  }

  /** Removes a member id that was issued but never used to join. */
  removePending(group: ClassicGroup, memberId: string): void {
    group.members.remove(memberId)
    this.#completeWithoutDelay(group)
    this.#context.released(group)
  }

  #completeWithoutDelay(group: ClassicGroup): void {
    if (group.state === 'PreparingRebalance' && group.members.haveAllJoined) this.complete(group)
  }

  /** Removes a member and fails its pending requests with UNKNOWN_MEMBER_ID. */
  dismiss(group: ClassicGroup, member: ClassicMember): void {
    const errorCode = ErrorCode.UNKNOWN_MEMBER_ID
    group.members.completeJoin(member, { ...joinGroupErrorFields(''), errorCode })
    member.completeSync({ ...syncGroupErrorFields(), errorCode })
    group.members.remove(member.memberId)
  }

  #delayInitial(group: ClassicGroup, delayMs: number, remainingMs: number): void {
    this.#setJoinTimer(group, delayMs, () => {
      if (!group.newMemberAdded || remainingMs === 0) {
        this.complete(group)
        return
      }
      group.newMemberAdded = false
      const furtherMs = this.#context.configs()['group.initial.rebalance.delay.ms']
      const nextMs = Math.min(furtherMs, remainingMs)
      this.#delayInitial(group, nextMs, Math.max(remainingMs - nextMs, 0))
    })
  }

  #setJoinTimer(group: ClassicGroup, delayMs: number, callback: () => void): void {
    group.joinTimer?.cancel()
    group.joinTimer = this.#context.awake.timers.after(clampMs(delayMs), () => {
      group.joinTimer = undefined
      callback()
    })
  }

  #stopSyncTimer(group: ClassicGroup): void {
    group.syncTimer?.cancel()
    group.syncTimer = undefined
  }
}

/** Builds the JoinGroup response for the current generation. Only the leader gets the member list. */
export function joinGroupResponseFor(group: ClassicGroup, memberId: string): JoinGroupResponse {
  return {
    errorCode: ErrorCode.NONE,
    generationId: group.generation,
    protocolType: group.protocolType,
    protocolName: group.protocolName,
    leader: group.members.leader ?? '',
    memberId,
    members: group.members.isLeader(memberId) ? group.joinedMembers() : [],
  }
}

/** Clamps a client-supplied timeout to the range that timers support. */
function clampMs(ms: number): number {
  return Math.max(0, Math.min(2 ** 31 - 1, ms))
}
