// The members of one classic group, with their leader, their common protocols and their pending JoinGroup requests.
//
// Invariant: the static ids, the count of pending joins, the counts per protocol and the memory always describe the
// current members.

import { assert } from '#foundation/base/assert.ts'
import type { Timer } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { JoinGroupResponse } from '../group-api.ts'
import { ByteTally } from '../member-memory.ts'
import {
  bytesOfMember,
  ClassicMember,
  joinGroupErrorFields,
  syncGroupErrorFields,
  type GroupProtocol,
} from './classic-member.ts'

/**
 * The heap that a pending member id takes besides its characters and the group id, which may be stored nowhere else.
 */
const PENDING_ID_BYTES = 600

export class MemberRoster {
  readonly memory = new ByteTally()
  leader: string | null = null
  readonly pendingSyncs = new Set<string>()
  readonly #groupId: string
  readonly #byId = new Map<string, ClassicMember>()
  /** Member ids by group instance id. */
  readonly #staticIds = new Map<string, string>()
  /** Member ids that were issued (KIP-394) but not yet used in a JoinGroup, each with its expiry timer. */
  readonly #pendingIds = new Map<string, Timer>()
  readonly #supporters = new Map<string, number>()
  #awaitingJoins = 0

  constructor(groupId: string) {
    this.#groupId = groupId
  }

  get size(): number {
    return this.#byId.size
  }

  /** In the order in which they joined. */
  values(): Iterable<ClassicMember> {
    return this.#byId.values()
  }

  get(memberId: string): ClassicMember | undefined {
    return this.#byId.get(memberId)
  }

  require(memberId: string): ClassicMember {
    const member = this.#byId.get(memberId)
    assert(member !== undefined, () => `group ${this.#groupId} has no member ${memberId}`)
    return member
  }

  staticIdOf(groupInstanceId: string): string | undefined {
    return this.#staticIds.get(groupInstanceId)
  }

  get pendingCount(): number {
    return this.#pendingIds.size
  }

  isPending(memberId: string): boolean {
    return this.#pendingIds.has(memberId)
  }

  addPending(memberId: string, expiry: Timer): void {
    this.#forgetPending(memberId)
    this.#pendingIds.set(memberId, expiry)
    this.memory.add(this.#bytesOfPending(memberId))
  }

  get awaitingJoins(): number {
    return this.#awaitingJoins
  }

  get haveAllJoined(): boolean {
    return this.size === this.#awaitingJoins && this.#pendingIds.size === 0
  }

  get rebalanceTimeoutMs(): number {
    let max = 0
    for (const member of this.#byId.values()) max = Math.max(max, member.rebalanceTimeoutMs)
    return max
  }

  isLeader(memberId: string): boolean {
    return this.leader === memberId
  }

  /**
   * Validates a request's member id and instance id. Returns NONE, UNKNOWN_MEMBER_ID or FENCED_INSTANCE_ID (KIP-345).
   */
  check(memberId: string, groupInstanceId: string | null): ErrorCode {
    if (groupInstanceId !== null) {
      const current = this.#staticIds.get(groupInstanceId)
      if (current === undefined) return ErrorCode.UNKNOWN_MEMBER_ID
      if (current !== memberId) return ErrorCode.FENCED_INSTANCE_ID
    }
    return this.#byId.has(memberId) ? ErrorCode.NONE : ErrorCode.UNKNOWN_MEMBER_ID
  }

  allSupport(protocolName: string): boolean {
    return (this.#supporters.get(protocolName) ?? 0) === this.size
  }

  /** The protocol with the most votes among those that everyone supports. */
  selectProtocol(): string {
    const candidates = new Set<string>()
    for (const [name, count] of this.#supporters) {
      if (count === this.size) candidates.add(name)
    }
    const votes = new Map<string, number>()
    for (const member of this.#byId.values()) {
      const vote = member.vote(candidates)
      assert(vote !== undefined, () => `group ${this.#groupId}: no protocol for ${member.memberId}`)
      votes.set(vote, (votes.get(vote) ?? 0) + 1)
    }
    let selected: [string, number] = ['', 0]
    for (const vote of votes) if (vote[1] > selected[1]) selected = vote
    return selected[0]
  }

  /** Adds a member of a stored generation. It neither waits for a response nor becomes the leader. */
  insert(member: ClassicMember): void {
    assert(!this.#byId.has(member.memberId), () => `group ${this.#groupId} has ${member.memberId}`)
    this.#byId.set(member.memberId, member)
    if (member.groupInstanceId !== null) {
      this.#staticIds.set(member.groupInstanceId, member.memberId)
    }
    this.#count(member, 1)
  }

  /** Adds a member whose JoinGroup waits for the next generation. */
  add(member: ClassicMember, answer: ClassicMember['awaitingJoin']): void {
    this.#forgetPending(member.memberId)
    this.insert(member)
    this.leader ??= member.memberId
    this.#setAwaitingJoin(member, answer)
  }

  update(
    member: ClassicMember,
    joined: { protocols: readonly GroupProtocol[]; rebalanceTimeoutMs: number; sessionTimeoutMs: number },
    answer: ClassicMember['awaitingJoin'],
  ): void {
    this.#count(member, -1)
    member.protocols = joined.protocols
    this.#count(member, 1)
    member.rebalanceTimeoutMs = joined.rebalanceTimeoutMs
    member.sessionTimeoutMs = joined.sessionTimeoutMs
    this.#setAwaitingJoin(member, answer)
  }

  /** Replaces a static member that rejoined under a new member id, and fences the pending requests of the old id. */
  replaceStatic(
    groupInstanceId: string,
    oldId: string,
    { memberId: newId, clientId, clientHost }: Pick<ClassicMember, 'memberId' | 'clientId' | 'clientHost'>,
  ): ClassicMember {
    const old = this.require(oldId)
    const fenced = { errorCode: ErrorCode.FENCED_INSTANCE_ID }
    this.completeJoin(old, { ...joinGroupErrorFields(oldId), ...fenced })
    old.completeSync({ ...syncGroupErrorFields(), ...fenced })
    const wasLeader = this.isLeader(oldId)
    this.remove(oldId)
    const member = new ClassicMember({ ...old, memberId: newId, clientId, clientHost })
    assert(member.groupInstanceId === groupInstanceId, () => `${oldId} is not ${groupInstanceId}`)
    this.insert(member)
    if (wasLeader || this.leader === null) this.leader = newId
    return member
  }

  /** Removes a member or a pending member id. The caller must first complete the member's pending requests. */
  remove(memberId: string): void {
    this.#forgetPending(memberId)
    this.pendingSyncs.delete(memberId)
    const member = this.#byId.get(memberId)
    if (member === undefined) return
    member.expiry?.cancel()
    if (member.awaitingJoin !== undefined) this.#awaitingJoins--
    this.#count(member, -1)
    this.#byId.delete(memberId)
    if (member.groupInstanceId !== null) this.#staticIds.delete(member.groupInstanceId)
    if (this.isLeader(memberId)) this.electOldest()
  }

  electOldest(): void {
    this.leader = this.#byId.keys().next().value ?? null
  }

  completeJoin(member: ClassicMember, response: JoinGroupResponse): void {
    const answer = member.awaitingJoin
    if (answer === undefined) return
    member.awaitingJoin = undefined
    this.#awaitingJoins--
    answer(response)
  }

  /** If the leader has not rejoined, elects a member that has. Returns false if no member has rejoined. */
  electJoinedLeader(): boolean {
    const leader = this.leader === null ? undefined : this.#byId.get(this.leader)
    if (leader === undefined) return false
    if (leader.awaitingJoin !== undefined) return true
    for (const member of this.#byId.values()) {
      if (member.awaitingJoin === undefined) continue
      this.leader = member.memberId
      return true
    }
    return false
  }

  /** Stops the members' timers, and fails their waiting requests. */
  stop(errorCode: ErrorCode): void {
    for (const timer of this.#pendingIds.values()) timer.cancel()
    for (const member of this.#byId.values()) {
      member.expiry?.cancel()
      this.completeJoin(member, { ...joinGroupErrorFields(member.memberId), errorCode })
      member.completeSync({ ...syncGroupErrorFields(), errorCode })
    }
  }

  #setAwaitingJoin(member: ClassicMember, answer: ClassicMember['awaitingJoin']): void {
    if (member.awaitingJoin !== undefined) {
      // A new JoinGroup replaces the member's pending one. Fail the old request, because every request needs a
      // response.
      this.completeJoin(member, {
        ...joinGroupErrorFields(member.memberId),
        errorCode: ErrorCode.REBALANCE_IN_PROGRESS,
      })
    }
    member.awaitingJoin = answer
    if (answer !== undefined) this.#awaitingJoins++
  }

  #forgetPending(memberId: string): void {
    this.#pendingIds.get(memberId)?.cancel()
    if (this.#pendingIds.delete(memberId)) this.memory.add(-this.#bytesOfPending(memberId))
  }

  #bytesOfPending(memberId: string): number {
    return PENDING_ID_BYTES + memberId.length + this.#groupId.length
  }

  #count(member: ClassicMember, by: number): void {
    this.memory.add(by * (bytesOfMember(member) + this.#groupId.length))
    for (const name of new Set(member.protocols.map((protocol) => protocol.name))) {
      const count = (this.#supporters.get(name) ?? 0) + by
      if (count === 0) this.#supporters.delete(name)
      else this.#supporters.set(name, count)
    }
  }
}
