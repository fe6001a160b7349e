// The state and generation of one classic group, and its legal transitions. `MemberRoster` holds its members.
// `rebalance.ts` and its neighbours decide when to rebalance and what is written to the log. Rules after Kafka's
// ClassicGroup.
//
//   Empty ⇄ PreparingRebalance → CompletingRebalance → Stable; the latter two back to PreparingRebalance; any → Dead

import { assert } from '#foundation/base/assert.ts'
import type { Timer } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { decodeVersioned } from '#foundation/protocol/message.ts'
import { consumerProtocolSubscription } from '#foundation/protocol/persisted/consumer-protocol.ts'
import { RebalanceLog } from '../rebalance-log.ts'
import { ClassicMember, type GroupProtocol } from './classic-member.ts'
import { MemberRoster } from './member-roster.ts'
import type { JoinGroupResponse } from '../group-api.ts'
import type { CommittedOffsetEntry } from '../committed-offsets.ts'
import type { CommitterIdentity, Group } from '../group.ts'
import type { GroupMetadata, GroupMetadataRecord } from '../group-records.ts'
import { type ByteTally, estimateBytes } from '../member-memory.ts'

export type GroupState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | 'Dead'

const VALID_PREVIOUS_STATES: { readonly [State in GroupState]: readonly GroupState[] } = {
  Empty: ['PreparingRebalance'],
  PreparingRebalance: ['Empty', 'CompletingRebalance', 'Stable'],
  CompletingRebalance: ['PreparingRebalance'],
  Stable: ['CompletingRebalance'],
  Dead: ['Empty', 'PreparingRebalance', 'CompletingRebalance', 'Stable', 'Dead'],
}

export const CONSUMER_PROTOCOL_TYPE = 'consumer'

export class ClassicGroup implements Group {
  readonly type = 'classic'
  readonly groupId: string
  readonly members: MemberRoster
  readonly memory: ByteTally
  readonly rebalances = new RebalanceLog()
  generation = 0
  /**
   * The last generation whose assignment write has started. Prevents a repeated SyncGroup from writing the assignment
   * twice.
   */
  assignedGeneration = 0
  /** Null for a simple group, which only commits offsets. */
  protocolType: string | null = null
  protocolName: string | null = null
  /** When the current state was entered, in Unix milliseconds; -1 if unknown. */
  stateTimestampMs = -1
  /** True if a member has joined since the initial rebalance delay began or was last extended. */
  newMemberAdded = false
  /** Ends the join phase, after either the initial rebalance delay or the rebalance timeout. */
  joinTimer: Timer | undefined
  syncTimer: Timer | undefined
  #state: GroupState = 'Empty'
  #previousState: GroupState = 'Empty'
  #subscribedTopics: ReadonlySet<string> | undefined

  constructor(groupId: string) {
    this.groupId = groupId
    this.members = new MemberRoster(groupId)
    this.memory = this.members.memory
  }

  /** Restores a group from its last record. Only pending requests are lost. */
  static load(groupId: string, metadata: GroupMetadata): ClassicGroup {
    const group = new ClassicGroup(groupId)
    group.generation = metadata.generation
    group.protocolType = metadata.protocolType === '' ? null : metadata.protocolType
    group.protocolName = metadata.protocol
    group.stateTimestampMs = metadata.currentStateTimestamp
    for (const stored of metadata.members) {
      const { rebalanceTimeout, sessionTimeout, subscription } = stored
      group.members.insert(
        new ClassicMember({
          ...stored,
          rebalanceTimeoutMs: rebalanceTimeout === -1 ? sessionTimeout : rebalanceTimeout,
          sessionTimeoutMs: sessionTimeout,
          protocolType: metadata.protocolType,
          protocols: [{ name: metadata.protocol ?? '', metadata: subscription }],
        }),
      )
    }
    group.members.leader = metadata.leader
    group.#state = group.members.size === 0 ? 'Empty' : 'Stable'
    group.#previousState = group.#state
    group.#updateSubscribedTopics()
    return group
  }

  /** Builds the group's record. Pass `assignments` for a generation that is being completed. */
  toMetadata(assignments?: ReadonlyMap<string, Uint8Array>): GroupMetadata {
    return {
      protocolType: this.protocolType ?? '',
      generation: this.generation,
      protocol: this.protocolName,
      leader: this.members.leader,
      currentStateTimestamp: this.stateTimestampMs,
      members: [...this.members.values()].map((member) => ({
        memberId: member.memberId,
        groupInstanceId: member.groupInstanceId,
        clientId: member.clientId,
        clientHost: member.clientHost,
        rebalanceTimeout: member.rebalanceTimeoutMs,
        sessionTimeout: member.sessionTimeoutMs,
        subscription: member.metadata(this.protocolName),
        assignment: assignments?.get(member.memberId) ?? member.assignment,
      })),
    }
  }

  get state(): GroupState {
    return this.#state
  }

  get previousState(): GroupState {
    return this.#previousState
  }

  is(...states: readonly GroupState[]): boolean {
    return states.includes(this.#state)
  }

  get canRebalance(): boolean {
    return VALID_PREVIOUS_STATES.PreparingRebalance.includes(this.#state)
  }

  transitionTo(state: GroupState, nowMs: number): void {
    assert(
      VALID_PREVIOUS_STATES[state].includes(this.#state),
      () => `group ${this.groupId}: ${this.#state} to ${state}`,
    )
    this.#previousState = this.#state
    this.#state = state
    this.stateTimestampMs = nowMs
  }

  get memberCount(): number {
    return this.members.size
  }

  clients(): Iterable<ClassicMember> {
    return this.members.values()
  }

  subscribedTopics(): Iterable<string> {
    return this.#subscribedTopics ?? []
  }

  get epoch(): number {
    return this.generation
  }

  get isEmpty(): boolean {
    return this.#state === 'Empty'
  }

  get isExpirable(): boolean {
    return this.#state === 'Empty' && this.members.pendingCount === 0
  }

  checkCommit(claim: CommitterIdentity): ErrorCode {
    const { memberId, groupInstanceId, generationIdOrMemberEpoch: generation } = claim
    if (generation < 0 && this.isEmpty) return ErrorCode.NONE
    // Accept transactional commits without a member id: TxnOffsetCommit has none before version 3, and kafkajs never
    // sends one.
    if (generation < 0 && memberId === '' && groupInstanceId === null) {
      return claim.isTransactional ? ErrorCode.NONE : ErrorCode.UNKNOWN_MEMBER_ID
    }
    const error = this.members.check(memberId, groupInstanceId)
    if (error !== ErrorCode.NONE) return error
    if (generation !== this.generation) return ErrorCode.ILLEGAL_GENERATION
    // A producer can't rejoin the group, so it never gets REBALANCE_IN_PROGRESS.
    const mustRejoin = this.is('CompletingRebalance') && !claim.isTransactional
    return mustRejoin ? ErrorCode.REBALANCE_IN_PROGRESS : ErrorCode.NONE
  }

  checkFetch(): ErrorCode {
    return ErrorCode.NONE
  }

  checkOffsetDelete(): ErrorCode {
    const isKnown = this.isEmpty || this.protocolType === CONSUMER_PROTOCOL_TYPE
    return isKnown ? ErrorCode.NONE : ErrorCode.NON_EMPTY_GROUP
  }

  unusedSinceMs({ topic, entry }: CommittedOffsetEntry): number | undefined {
    if (this.protocolType === null) return entry.commitTimestampMs
    if (this.isEmpty) {
      return this.stateTimestampMs === -1 ? entry.commitTimestampMs : this.stateTimestampMs
    }
    const isUnused = this.is('Stable') && this.#subscribedTopics?.has(topic) === false
    return isUnused ? entry.commitTimestampMs : undefined
  }

  tombstones(): GroupMetadataRecord[] {
    return [{ type: 'group', group: this.groupId, metadata: null }]
  }

  stop(errorCode: ErrorCode): void {
    this.transitionTo('Dead', this.stateTimestampMs)
    this.joinTimer?.cancel()
    this.syncTimer?.cancel()
    this.members.stop(errorCode)
  }

  supportsProtocols(protocolType: string, protocols: readonly GroupProtocol[]): boolean {
    if (this.#state === 'Empty') return protocolType !== '' && protocols.length > 0
    return this.protocolType === protocolType && protocols.some(({ name }) => this.members.allSupport(name))
  }

  add(member: ClassicMember, answer: ClassicMember['awaitingJoin']): void {
    if (this.members.size === 0) this.protocolType = member.protocolType
    assert(this.protocolType === member.protocolType, () => `group ${this.groupId}: protocol type`)
    this.members.add(member, answer)
  }

  nextGeneration(nowMs: number): void {
    // Kafka's generations are positive 32-bit numbers.
    this.generation = this.generation === 2 ** 31 - 1 ? 1 : this.generation + 1
    this.protocolName = this.members.size === 0 ? null : this.members.selectProtocol()
    this.#updateSubscribedTopics()
    this.members.pendingSyncs.clear()
    this.transitionTo(this.members.size === 0 ? 'Empty' : 'CompletingRebalance', nowMs)
  }

  joinedMembers(): JoinGroupResponse['members'] {
    return [...this.members.values()].map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId,
      metadata: member.metadata(this.protocolName),
    }))
  }

  /** Whether the group's offsets for the topic are in use. True for every topic if a subscription can't be decoded. */
  isSubscribedTo(topic: string): boolean {
    if (this.protocolType !== CONSUMER_PROTOCOL_TYPE) return false
    return this.#subscribedTopics?.has(topic) ?? true
  }

  /**
   * Compares only the topics: other parts of a subscription, such as the owned partitions, change with every restart.
   */
  differInTopics(a: ClassicMember, b: ClassicMember): boolean {
    if (this.protocolType !== CONSUMER_PROTOCOL_TYPE) return false
    const topicsOf = (member: ClassicMember): Set<string> =>
      new Set(subscribedTopics(member.metadata(this.protocolName)))
    const [topics, others] = [topicsOf(a), topicsOf(b)]
    return topics.size !== others.size || [...topics].some((topic) => !others.has(topic))
  }

  #updateSubscribedTopics(): void {
    const before = estimateBytes([...(this.#subscribedTopics ?? [])])
    this.#subscribedTopics = this.#computeSubscribedTopics()
    this.memory.add(estimateBytes([...(this.#subscribedTopics ?? [])]) - before)
  }

  #computeSubscribedTopics(): ReadonlySet<string> | undefined {
    if (this.protocolType !== CONSUMER_PROTOCOL_TYPE) return undefined
    const topics = new Set<string>()
    for (const member of this.members.values()) {
      const subscribed = subscribedTopics(member.metadata(this.protocolName))
      if (subscribed === undefined) return undefined
      for (const topic of subscribed) topics.add(topic)
    }
    return topics
  }
}

/**
 * Returns undefined if the bytes are not a consumer protocol subscription, which is legal: the format is up to the
 * client.
 */
function subscribedTopics(metadata: Uint8Array): readonly string[] | undefined {
  try {
    return decodeVersioned(consumerProtocolSubscription, metadata, { newerAs: 'last' }).value.topics
  } catch {
    return undefined
  }
}
