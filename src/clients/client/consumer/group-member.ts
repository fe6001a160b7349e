// A member of a classic consumer group: it joins, computes the assignment if it is the leader, syncs, heartbeats and
// leaves. `GroupConsumer` reads the assigned partitions.

import type { Timer } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { decodeVersioned, encodeVersioned, type ResponseOf } from '#foundation/protocol/message.ts'
import { heartbeat } from '#foundation/protocol/messages/heartbeat.ts'
import { joinGroup } from '#foundation/protocol/messages/join-group.ts'
import { leaveGroup } from '#foundation/protocol/messages/leave-group.ts'
import { syncGroup } from '#foundation/protocol/messages/sync-group.ts'
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from '#foundation/protocol/persisted/consumer-protocol.ts'
import { isTransient, KafkaError, throwIfError } from '../client-error.ts'
import type { Cluster, ConnectionPoolKey } from '../cluster.ts'
import { Coordinator } from '../coordinator.ts'
import type { OffsetCommitter } from './group-offsets.ts'
import type { Membership } from './membership.ts'
import type { TopicPartition } from '../partition-offsets.ts'
import { assignRanges } from './range-assignor.ts'

export interface GroupMemberOptions {
  readonly groupId: string
  readonly topics: readonly string[]
  /** Enables static membership (KIP-345). */
  readonly groupInstanceId?: string
  readonly sessionTimeoutMs: number
  readonly rebalanceTimeoutMs: number
  readonly heartbeatMs: number
}

const PROTOCOL_TYPE = 'consumer'
const PROTOCOL = 'range'
const PROTOCOL_VERSION = 0
/** The first LeaveGroup version that takes a list of members. */
const LEAVE_BATCHED_SINCE = 3
const JOIN_GRACE_MS = 5000

type Joined = ResponseOf<typeof joinGroup>

export class GroupMember implements Membership {
  /** The `range` assignor is eager: a rebalance revokes every partition. */
  readonly keepsPartitions = false
  readonly coordinator: Coordinator
  readonly #cluster: Cluster
  readonly #options: GroupMemberOptions
  /** Called when the member was removed or a rebalance has begun, to tell the consumer to call `join` again. */
  readonly #onRebalance: () => void
  /** The member's own set of connections, because a join blocks its connection until the rebalance is complete. */
  readonly #lane: ConnectionPoolKey
  #memberId = ''
  #generationId = -1
  #joined = false
  #heartbeat: Timer | undefined

  constructor(cluster: Cluster, options: GroupMemberOptions, onRebalance: () => void) {
    this.#lane = cluster.openLane()
    this.coordinator = new Coordinator(cluster, options.groupId, this.#lane)
    this.#cluster = cluster
    this.#options = options
    this.#onRebalance = onRebalance
  }

  /** False before the first join, and from the start of a rebalance until the next join. */
  get isStable(): boolean {
    return this.#joined
  }

  get memberId(): string {
    return this.#memberId
  }

  get committer(): OffsetCommitter {
    return {
      generationId: this.#generationId,
      memberId: this.#memberId,
      groupInstanceId: this.#options.groupInstanceId ?? null,
    }
  }

  /**
   * Joins or rejoins the group, and returns the assigned partitions once the rebalance is complete. Throws KafkaError.
   */
  async join(): Promise<TopicPartition[]> {
    const timeoutMs = this.#options.rebalanceTimeoutMs + this.#options.sessionTimeoutMs
    const assigned = await this.coordinator.call({ timeoutMs }, async () => {
      try {
        return await this.#joinOnce()
      } catch (error) {
        this.#forgetIfGone(error)
        throw asTransient(error)
      }
    })
    this.#joined = true
    this.#scheduleHeartbeat()
    return assigned
  }

  /** Handles the error of a commit or heartbeat, which may show that the member has to rejoin. */
  noteError(error: unknown): void {
    if (!(error instanceof KafkaError)) return
    this.#forgetIfGone(error)
    if (isMembershipError(error.code)) this.rejoin()
  }

  /**
   * Marks the member as needing to rejoin, as when partition counts have changed. The next `join` triggers a rebalance.
   */
  rejoin(): void {
    if (!this.#joined) return
    this.#joined = false
    this.#heartbeat?.cancel()
    this.#onRebalance()
  }

  /**
   * Leaves the group, so that it rebalances without waiting for the session timeout. Static members send no LeaveGroup,
   * as in Kafka.
   */
  async leave(): Promise<void> {
    this.#heartbeat?.cancel()
    this.#joined = false
    const { groupId, groupInstanceId } = this.#options
    if (this.#memberId === '' || groupInstanceId !== undefined) return
    const memberId = this.#memberId
    this.#memberId = ''
    const connection = await this.coordinator.connection()
    const answer = await connection.request(leaveGroup, (version) =>
      version < LEAVE_BATCHED_SINCE ? { groupId, memberId } : { groupId, members: [{ memberId }] },
    )
    throwIfError(answer.errorCode, `leave group ${groupId}`)
  }

  /** Stops permanently, without leaving the group. */
  stop(): void {
    this.#heartbeat?.cancel()
    this.#joined = false
    this.#cluster.closeLane(this.#lane)
  }

  async #joinOnce(): Promise<TopicPartition[]> {
    let joined = await this.#askToJoin()
    if (joined.errorCode === ErrorCode.MEMBER_ID_REQUIRED) {
      this.#memberId = joined.memberId
      joined = await this.#askToJoin()
    }
    throwIfError(joined.errorCode, `join group ${this.#options.groupId}`)
    this.#memberId = joined.memberId
    this.#generationId = joined.generationId
    return this.#sync(joined)
  }

  async #askToJoin(): Promise<Joined> {
    const { groupId, topics, sessionTimeoutMs, rebalanceTimeoutMs, groupInstanceId } = this.#options
    const connection = await this.coordinator.connection()
    const metadata = encodeVersioned(consumerProtocolSubscription, PROTOCOL_VERSION, { topics })
    return connection.request(
      joinGroup,
      () => ({
        groupId,
        sessionTimeoutMs,
        rebalanceTimeoutMs,
        memberId: this.#memberId,
        ...(groupInstanceId === undefined ? {} : { groupInstanceId }),
        protocolType: PROTOCOL_TYPE,
        protocols: [{ name: PROTOCOL, metadata }],
      }),
      { timeoutMs: rebalanceTimeoutMs + JOIN_GRACE_MS },
    )
  }

  async #sync(joined: Joined): Promise<TopicPartition[]> {
    const leads = joined.leader === joined.memberId && !joined.skipAssignment
    const assignments = leads ? await this.#assign(joined) : []
    const { groupId, groupInstanceId, rebalanceTimeoutMs } = this.#options
    const connection = await this.coordinator.connection()
    const answer = await connection.request(
      syncGroup,
      () => ({
        groupId,
        generationId: joined.generationId,
        memberId: joined.memberId,
        ...(groupInstanceId === undefined ? {} : { groupInstanceId }),
        protocolType: PROTOCOL_TYPE,
        protocolName: PROTOCOL,
        assignments,
      }),
      { timeoutMs: rebalanceTimeoutMs + JOIN_GRACE_MS },
    )
    throwIfError(answer.errorCode, `sync group ${groupId}`)
    if (answer.assignment.length === 0) return []
    const { value } = decodeVersioned(consumerProtocolAssignment, answer.assignment, { newerAs: 'last' })
    return value.assignedPartitions.flatMap(({ topic, partitions }) =>
      partitions.map((partition) => ({ topic, partition })),
    )
  }

  async #assign(joined: Joined): Promise<{ memberId: string; assignment: Uint8Array }[]> {
    const members = joined.members.map(({ memberId, metadata }) => {
      const { value } = decodeVersioned(consumerProtocolSubscription, metadata, { newerAs: 'last' })
      return { memberId, topics: value.topics }
    })
    const topics = [...new Set(members.flatMap((member) => member.topics))]
    await this.#cluster.refresh(topics)
    const counts = new Map<string, number>()
    for (const topic of topics) {
      const partitions = this.#cluster.topic(topic)?.partitions.length ?? 0
      if (partitions > 0) counts.set(topic, partitions)
    }
    return [...assignRanges(members, counts)].map(([memberId, assignedPartitions]) => ({
      memberId,
      assignment: encodeVersioned(consumerProtocolAssignment, PROTOCOL_VERSION, { assignedPartitions }),
    }))
  }

  #scheduleHeartbeat(): void {
    this.#heartbeat?.cancel()
    this.#heartbeat = this.#cluster.env.timers.after(this.#options.heartbeatMs, () => {
      this.#beat().then(
        () => {
          if (this.#joined) this.#scheduleHeartbeat()
        },
        (error: unknown) => {
          this.noteError(error)
          if (this.#joined) this.#scheduleHeartbeat()
        },
      )
    })
  }

  async #beat(): Promise<void> {
    const { groupId, groupInstanceId } = this.#options
    try {
      const connection = await this.coordinator.connection()
      const answer = await connection.request(heartbeat, () => ({
        groupId,
        generationId: this.#generationId,
        memberId: this.#memberId,
        ...(groupInstanceId === undefined ? {} : { groupInstanceId }),
      }))
      throwIfError(answer.errorCode, `heartbeat of group ${groupId}`)
    } catch (error) {
      if (isTransient(error)) this.coordinator.forget()
      throw error
    }
  }

  /**
   * Clears the member id on UNKNOWN_MEMBER_ID. Other errors keep it, so that the member can still commit offsets during
   * a rebalance.
   */
  #forgetIfGone(error: unknown): void {
    if (!(error instanceof KafkaError)) return
    if (error.code === ErrorCode.UNKNOWN_MEMBER_ID) this.#memberId = ''
  }
}

function isMembershipError(code: number): boolean {
  return (
    code === ErrorCode.REBALANCE_IN_PROGRESS ||
    code === ErrorCode.ILLEGAL_GENERATION ||
    code === ErrorCode.UNKNOWN_MEMBER_ID
  )
}

/**
 * Converts a membership error during a join into a retriable error, so that the join starts over. Such errors occur if
 * another rebalance begins, or if a late heartbeat response clears the new member id.
 */
function asTransient(error: unknown): unknown {
  if (!(error instanceof KafkaError)) return error
  if (!isMembershipError(error.code) && error.code !== ErrorCode.MEMBER_ID_REQUIRED) return error
  return new KafkaError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, error.message)
}
