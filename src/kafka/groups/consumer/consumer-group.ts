// A group of the consumer protocol (KIP-848): its members' subscriptions and choice of assignor, with the indexes that
// keep a heartbeat's cost independent of the group's size. Members of the classic protocol can take part during a
// migration. `ReconcilingGroup` tracks who owns each partition.

import { CONSUMER_PROTOCOL_TYPE } from '../classic/classic-group.ts'
import type { CommittedOffsetEntry } from '../committed-offsets.ts'
import type { ClassicProtocolHandlers } from '../group.ts'
import type { GroupWriteBatch } from '../group-write-batch.ts'
import type { CoordinatedGroups } from '../coordinated-groups.ts'
import type { OffsetRecord } from '../group-records.ts'
import { adjustCount, type GroupKind } from '../heartbeat/heartbeat-group.ts'
import { ReconcilingGroup } from '../heartbeat/reconciling-group.ts'
import { type CurrentAssignment, NO_ASSIGNMENT, ReconciliationState } from '../heartbeat/current-assignment.ts'
import { ClassicMemberAdapter } from './classic-members.ts'
import { canDowngrade, downgradeToClassicGroup } from './downgrade.ts'
import { PatternSubscriptions } from './pattern-subscriptions.ts'
import { CONSUMER_GROUP_RECORD_TYPES, type ConsumerMember } from './records.ts'

export class ConsumerGroup extends ReconcilingGroup<ConsumerMember, CurrentAssignment> {
  readonly type = 'consumer'
  readonly maxSizeConfig = 'group.consumer.max.size'
  readonly protocolType = CONSUMER_PROTOCOL_TYPE
  readonly classicProtocol: ClassicProtocolHandlers = new ClassicMemberAdapter(this)
  readonly patterns: PatternSubscriptions
  /**
   * Members that have not sent a heartbeat since the failover. The previous coordinator may have raised their epoch
   * without persisting it (decision 0039).
   */
  readonly inheritedMembers = new Set<string>()
  /** The number of members that choose each assignor, and that support each classic protocol. */
  readonly #assignorVotes = new Map<string, number>()
  readonly #classicProtocols = new Map<string, number>()
  #classicMemberCount = 0
  readonly #subscriptionKeys = new WeakMap<ConsumerMember, string>()

  constructor(host: CoordinatedGroups, groupId: string) {
    super(host, groupId, CONSUMER_GROUP_RECORD_TYPES, NO_ASSIGNMENT)
    this.patterns = new PatternSubscriptions(this)
    this.table.watch(CONSUMER_GROUP_RECORD_TYPES.member, (_, before, after) => {
      this.countSubscription(before?.subscribedTopicNames, after?.subscribedTopicNames)
      if (before !== undefined) this.#indexMember(before, -1)
      if (after !== undefined) this.#indexMember(after, 1)
    })
    this.table.watch(CONSUMER_GROUP_RECORD_TYPES.pattern, (_, before, after) =>
      this.countSubscription(before?.topics, after?.topics),
    )
  }

  /** The assignor that most members request. Ties go to the first in `group.consumer.assignors`. */
  get assignorName(): string {
    const votes = (name: string): number => this.#assignorVotes.get(name) ?? 0
    const names = this.host.configs()['group.consumer.assignors']
    return names.reduce((best, name) => (votes(name) > votes(best) ? name : best))
  }

  get classicMemberCount(): number {
    return this.#classicMemberCount
  }

  isCommonProtocol(name: string): boolean {
    return (this.#classicProtocols.get(name) ?? 0) === this.#classicMemberCount
  }

  /** Yields the other members that still own partitions of this member's target assignment. */
  *awaitedOwners(memberId: string): Generator<string, void, void> {
    for (const { topicId, partitions } of this.target(memberId)) {
      for (const partition of partitions) {
        const owner = this.ownerOf(topicId, partition)
        if (owner !== undefined && owner !== memberId) yield owner
      }
    }
  }

  /** The topics that the member subscribes to, by name or by regex. A topic may appear twice. */
  topicsOf({ subscribedTopicNames, subscribedTopicRegex }: ConsumerMember): readonly string[] {
    const matched = this.table.get(CONSUMER_GROUP_RECORD_TYPES.pattern, subscribedTopicRegex ?? '')?.topics
    return matched === undefined ? subscribedTopicNames : [...subscribedTopicNames, ...matched]
  }

  subscriptionKey(member: ConsumerMember): string {
    const key =
      this.#subscriptionKeys.get(member) ??
      JSON.stringify([member.subscribedTopicRegex ?? '', member.subscribedTopicNames])
    this.#subscriptionKeys.set(member, key)
    return key
  }

  override isUnwrittenEpoch(memberId: string, epoch: number): boolean {
    const isInherited = this.inheritedMembers.has(memberId)
    return isInherited && epoch > this.current(memberId).memberEpoch && epoch <= this.assignmentEpoch
  }

  override isClassicMember(memberId: string): boolean {
    return (this.members.get(memberId)?.classicMemberMetadata ?? null) !== null
  }

  override unusedSinceMs(offset: CommittedOffsetEntry): number | undefined {
    return this.patterns.hasUnresolved ? undefined : super.unusedSinceMs(offset)
  }

  override start(): void {
    super.start()
    for (const memberId of this.members.keys()) {
      const { state, memberEpoch } = this.current(memberId)
      if (this.isClassicMember(memberId) || memberEpoch <= 0) continue
      if (state === ReconciliationState.STABLE) this.inheritedMembers.add(memberId)
    }
  }

  override deleteMember(batch: GroupWriteBatch, memberId: string): void {
    super.deleteMember(batch, memberId)
    batch.onAppended(() => this.inheritedMembers.delete(memberId))
  }

  /** Downgrades to a classic group if only classic members remain. */
  override removeMembers(batch: GroupWriteBatch, memberIds: Iterable<string>): void {
    for (const memberId of memberIds) this.deleteMember(batch, memberId)
    this.patterns.deleteUnused(batch)
    super.removeMembers(batch, [])
    if (canDowngrade(this)) downgradeToClassicGroup(this, batch)
  }

  protected assignmentIdOf({ entry }: OffsetRecord): string | undefined {
    return entry?.topicId
  }

  protected sessionTimeoutMs(memberId: string): number {
    const classic = this.members.get(memberId)?.classicMemberMetadata
    return classic?.sessionTimeoutMs ?? this.configs['consumer.session.timeout.ms']
  }

  #indexMember(member: ConsumerMember, by: 1 | -1): void {
    const { serverAssignor, classicMemberMetadata: classic } = member
    if (serverAssignor !== null) adjustCount(this.#assignorVotes, serverAssignor, by)
    if (classic === null) return
    this.#classicMemberCount += by
    for (const name of new Set(classic.supportedProtocols.map((protocol) => protocol.name))) {
      adjustCount(this.#classicProtocols, name, by)
    }
  }
}

export const CONSUMER_GROUP_KIND: GroupKind = {
  recordTypes: Object.values(CONSUMER_GROUP_RECORD_TYPES),
  create: (host, groupId) => new ConsumerGroup(host, groupId),
}
