// What consumer groups (KIP-848), share groups (KIP-932) and streams groups (KIP-1071) have in common: members that
// send heartbeats, a group epoch that rises whenever members, subscriptions or topics change, and a target assignment
// that the coordinator computes for an epoch.
//
// All durable state is in `table`, and changes only through a `GroupWriteBatch`. Other fields are indexes of the table,
// or timers.

import { crc32c } from '#foundation/base/crc32c.ts'
import type { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { RebalanceLog } from '../rebalance-log.ts'
import type { CommittedOffsetEntry } from '../committed-offsets.ts'
import type { CommitterIdentity, Group, GroupType } from '../group.ts'
import type { GroupWriteBatch } from '../group-write-batch.ts'
import type { CoordinatedGroups } from '../coordinated-groups.ts'
import type { OffsetRecord } from '../group-records.ts'
import type { ByteTally } from '../member-memory.ts'
import { type Assignment, isSameAssignment, NO_PARTITIONS } from './assignment.ts'
import { MemberTimers } from './member-timers.ts'
import { type GroupStateRecord, GroupStateRecordTable, type GroupStateRecordType } from './record-table.ts'

/** A type of group, as `kinds.ts` registers it. */
export interface GroupKind {
  /** All record types that groups of this kind write. */
  readonly recordTypes: readonly GroupStateRecordType<unknown>[]
  /** Creates a group without records. The coordinator then loads its table and starts it. */
  create(host: CoordinatedGroups, groupId: string): Group & { readonly table: GroupStateRecordTable }
}

export interface MemberTarget {
  readonly topicPartitions: Assignment
}

export interface HeartbeatRecordTypes<Member, Current, Target> {
  readonly epoch: GroupStateRecordType<{ readonly epoch: number; readonly metadataHash: number }>
  readonly member: GroupStateRecordType<Member>
  readonly targetEpoch: GroupStateRecordType<{ readonly assignmentEpoch: number; readonly assignmentTimestamp: number }>
  readonly target: GroupStateRecordType<Target>
  /** A member's epoch and current assignment. */
  readonly current: GroupStateRecordType<Current>
}

/** The epoch of a group that has never had a member, as in Kafka. */
const INITIAL_EPOCH = 1
/** The delay before retrying an expired member's removal if the log rejected it. */
const EXPIRY_RETRY_MS = 1_000
/** A group's indexes and timers take about twice as much memory as its records. */
const MEMORY_FACTOR = 3

export abstract class HeartbeatGroup<
  Member extends { readonly clientId: string },
  Current,
  Target extends MemberTarget = MemberTarget,
> implements Group {
  abstract readonly type: GroupType
  abstract readonly state: string
  abstract readonly protocolType: string
  abstract readonly isExpirable: boolean
  readonly groupId: string
  readonly host: CoordinatedGroups
  readonly table: GroupStateRecordTable
  readonly memory: ByteTally
  readonly rebalances = new RebalanceLog()
  protected readonly types: HeartbeatRecordTypes<Member, Current, Target>
  readonly #timers: MemberTimers[] = []
  readonly #sessions: MemberTimers
  /** How many subscriptions name each topic. */
  readonly #subscriptions = new Map<string, number>()
  /** The cached metadata hash of the subscribed topics, and the `topicsVersion` that it was computed for. */
  #hash: { readonly version: number; readonly value: number } | undefined
  /** When this coordinator last computed a target assignment, on the monotonic clock. */
  #assignedAtMs = -Infinity

  constructor(host: CoordinatedGroups, groupId: string, types: HeartbeatRecordTypes<Member, Current, Target>) {
    this.groupId = groupId
    this.host = host
    this.table = new GroupStateRecordTable(groupId, MEMORY_FACTOR)
    this.memory = this.table.memory
    this.types = types
    this.#sessions = this.memberTimers('its session timed out')
  }

  abstract checkCommit(claim: CommitterIdentity, offsets: readonly OffsetRecord[]): ErrorCode
  abstract checkFetch(memberId: string | null, memberEpoch: number): ErrorCode
  abstract checkOffsetDelete(): ErrorCode
  abstract unusedSinceMs(offset: CommittedOffsetEntry): number | undefined
  protected abstract sessionTimeoutMs(memberId: string): number

  /** By member id. */
  get members(): ReadonlyMap<string, Member> {
    return this.table.all(this.types.member)
  }

  *clients(): Iterable<{ readonly memberId: string; readonly clientId: string }> {
    for (const [memberId, { clientId }] of this.members) yield { memberId, clientId }
  }

  /** Notes that the member causes a rebalance. Call it before the member is removed. */
  blame(batch: GroupWriteBatch, memberId: string, reason: string): void {
    const clientId = this.members.get(memberId)?.clientId ?? ''
    const topics = [...this.subscribedTopics()]
    batch.onAppended(() =>
      this.rebalances.add(this.host.env.clock.monotonicMs(), { memberId, clientId }, reason, topics),
    )
  }

  get memberCount(): number {
    return this.members.size
  }

  get isEmpty(): boolean {
    return this.members.size === 0
  }

  get epoch(): number {
    return this.table.get(this.types.epoch)?.epoch ?? INITIAL_EPOCH
  }

  get assignmentEpoch(): number {
    return this.table.get(this.types.targetEpoch)?.assignmentEpoch ?? INITIAL_EPOCH
  }

  current(memberId: string): Current | undefined {
    return this.table.get(this.types.current, memberId)
  }

  target(memberId: string): Assignment {
    return this.table.get(this.types.target, memberId)?.topicPartitions ?? NO_PARTITIONS
  }

  /** The names of the subscribed topics, including those that don't exist. */
  subscribedTopics(): Iterable<string> {
    return this.#subscriptions.keys()
  }

  isSubscribedTo(topic: string): boolean {
    return this.#subscriptions.has(topic)
  }

  /**
   * Starts the session timeout of every member. `inherit` shortens it if the member was already silent when this node
   * last coordinated the group.
   */
  start(): void {
    for (const memberId of this.members.keys()) {
      this.#sessions.set(memberId, this.host.inherited.inherit(this.groupId, memberId, this.sessionTimeoutMs(memberId)))
    }
  }

  stop(_errorCode: ErrorCode): void {
    for (const timers of this.#timers) timers.clear()
  }

  /** Restarts the member's session. Call it from `batch.onAppended`. */
  touch(memberId: string): void {
    this.host.inherited.forget(this.groupId, memberId)
    this.#sessions.set(memberId, this.sessionTimeoutMs(memberId))
  }

  /** Returns the group's tombstones in an order that Kafka can replay, with the group epoch last. */
  tombstones(): GroupStateRecord[] {
    const { current, target, targetEpoch, epoch } = this.types
    const first: readonly GroupStateRecordType<unknown>[] = [current, target, targetEpoch]
    const rankOf = ({ recordType }: GroupStateRecord): number => {
      if (recordType === epoch) return first.length + 1
      return first.includes(recordType) ? first.indexOf(recordType) : first.length
    }
    return [...this.table.records()]
      .toSorted((a, b) => rankOf(a) - rankOf(b))
      .map((record) => ({ ...record, value: null }))
  }

  /** Bumps the group epoch, which makes the target assignment stale. */
  bumpEpoch(batch: GroupWriteBatch, epoch = this.epoch + 1): void {
    batch.put(this.table, this.types.epoch, '', { epoch, metadataHash: this.metadataHash() })
  }

  /**
   * Whether a subscribed topic was created, deleted or expanded since the last epoch bump. Cheap enough for every
   * heartbeat.
   */
  get haveTopicsChanged(): boolean {
    // Report no change until a new coordinator's metadata has caught up. Otherwise it would revoke the partitions of
    // topics that it does not know yet.
    return this.host.isMetadataCurrent && !this.isMetadataHashUnchanged
  }

  /**
   * Whether the subscribed topics in this node's metadata, even if it is stale, match the hash stored with the group
   * epoch.
   */
  get isMetadataHashUnchanged(): boolean {
    return this.metadataHash() === this.table.get(this.types.epoch)?.metadataHash
  }

  /** How long until the next target assignment may be computed; 0 if now. */
  assignmentDelayMs(intervalMs: number): number {
    return Math.max(0, this.#assignedAtMs + intervalMs - this.host.env.clock.monotonicMs())
  }

  /** Sets the target assignment of the group epoch. Only the members whose target changes get a record. */
  setTarget(batch: GroupWriteBatch, targets: ReadonlyMap<string, Target>): void {
    const { target, targetEpoch } = this.types
    const { clock } = this.host.env
    for (const [memberId, after] of targets) {
      const before = this.table.get(target, memberId)
      if (before === undefined || !this.isSameTarget(before, after)) batch.put(this.table, target, memberId, after)
    }
    const value = { assignmentEpoch: this.epoch, assignmentTimestamp: clock.nowMs() }
    batch.put(this.table, targetEpoch, '', value)
    if (targets.size > 0) this.#assignedAtMs = clock.monotonicMs()
  }

  protected isSameTarget(a: Target, b: Target): boolean {
    return isSameAssignment(a.topicPartitions, b.topicPartitions)
  }

  /** Deletes the member's records and timers, and leaves the group epoch as it is. */
  deleteMember(batch: GroupWriteBatch, memberId: string): void {
    const { current, target, member } = this.types
    batch.put(this.table, current, memberId, null)
    batch.put(this.table, target, memberId, null)
    batch.put(this.table, member, memberId, null)
    batch.onAppended(() => {
      for (const timers of this.#timers) timers.cancel(memberId)
      // The member may rejoin under the same id at another coordinator.
      this.host.inherited.forget(this.groupId, memberId)
    })
  }

  removeMembers(batch: GroupWriteBatch, memberIds: Iterable<string>): void {
    for (const memberId of memberIds) this.deleteMember(batch, memberId)
    this.bumpEpoch(batch)
    if (this.isEmpty) this.setTarget(batch, new Map())
  }

  /**
   * Creates per-member timeouts that remove the member on expiry. They are cancelled when the member or the group goes
   * away. They run on `host.awake`, a clock that stands still while this process is frozen.
   */
  protected memberTimers(reason: string): MemberTimers {
    const { host, groupId } = this
    const timers = new MemberTimers(host.awake, (memberId) => {
      // Re-arm the timer in case the log rejects the removal. A successful append cancels the timer.
      timers.set(memberId, EXPIRY_RETRY_MS)
      void host.write(groupId, (batch) => {
        this.blame(batch, memberId, reason)
        this.removeMembers(batch, [memberId])
        const fields = { event: 'group', group: groupId, member: memberId, reason }
        batch.onAppended(() => host.env.log.info('group member expired', fields))
      })
    })
    this.#timers.push(timers)
    return timers
  }

  /**
   * Updates the per-topic subscription counts when a member's or a pattern's topic list changes from `before` to
   * `after`.
   */
  protected countSubscription(before: readonly string[] = [], after: readonly string[] = []): void {
    if (before === after) return
    for (const topic of after) {
      if (adjustCount(this.#subscriptions, topic, 1) === 1) this.#hash = undefined
    }
    for (const topic of before) {
      if (adjustCount(this.#subscriptions, topic, -1) === 0) this.#hash = undefined
    }
  }

  /**
   * Hashes the subscribed topics' metadata as a 52-bit sum of per-topic hashes, so topic order does not matter. The
   * value differs from Kafka's, which is harmless because only coordinators compare it.
   */
  protected metadataHash(): number {
    const { metadata } = this.host
    const version = metadata.topicsVersion()
    if (this.#hash?.version === version) return this.#hash.value
    let value = 0
    for (const topic of this.#subscriptions.keys()) {
      const count = metadata.partitionCount(topic)
      if (count === undefined) continue
      const id = metadata.topicId(topic)
      const high = crc32c(Buffer.from(`${count}/${id}`)) >>> 12
      const low = crc32c(Buffer.from(`${id}/${topic}/${count}`)) >>> 0
      value = (value + high * 2 ** 32 + low) % 2 ** 52
    }
    this.#hash = { version, value }
    return value
  }
}

/** Turns an assignor's result into the argument of `setTarget`. */
export function asMemberTargets(assignments: ReadonlyMap<string, Assignment>): Map<string, MemberTarget> {
  return new Map(Array.from(assignments, ([memberId, topicPartitions]) => [memberId, { topicPartitions }]))
}

/** Adds `by` to the key's count and returns the new count. Deletes the key at zero. */
export function adjustCount<Key>(counts: Map<Key, number>, key: Key, by: number): number {
  const count = (counts.get(key) ?? 0) + by
  if (count === 0) counts.delete(key)
  else counts.set(key, count)
  return count
}
