// A member of a group whose coordinator computes the assignment: a consumer group (KIP-848) or a share group (KIP-932).
// It sends heartbeats in the background. A new assignment is applied and acknowledged only when the consumer calls
// `join`, which signals that it has finished with the revoked partitions.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { consumerGroupHeartbeat } from '#foundation/protocol/messages/consumer-group-heartbeat.ts'
import { shareGroupHeartbeat } from '#foundation/protocol/messages/share-group-heartbeat.ts'
import { uuidText } from '#foundation/protocol/uuids.ts'
import { ClientError, isTransient, KafkaError, throwIfError } from '../client-error.ts'
import type { Cluster, ConnectionPoolKey } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { Coordinator } from '../coordinator.ts'
import type { OffsetCommitter } from './group-offsets.ts'
import type { Membership } from './membership.ts'
import type { TopicPartition } from '../partition-offsets.ts'
import { backoffMs, narrowJitter, raceTimeout } from '#foundation/env/retry.ts'

export interface ServerAssignedMemberOptions {
  readonly kind: 'consumer' | 'share'
  readonly groupId: string
  readonly topics: readonly string[]
  /** Consumer groups only: also subscribe to the topics that match this RE2 pattern. */
  readonly pattern?: string
  /** Consumer groups only: `uniform` or `range`. Default: the coordinator's choice. */
  readonly assignor?: string
  /** Consumer groups only: static membership. */
  readonly groupInstanceId?: string
  /** How long the member may take to give up a partition, and how long `join` retries. */
  readonly rebalanceTimeoutMs: number
}

export interface OwnedPartition extends TopicPartition {
  readonly topicId: string
}

interface PartitionsById {
  readonly topicId: string
  readonly partitions: readonly number[]
}

const Epoch = { JOIN: 0, LEAVE: -1, LEAVE_STATIC: -2 } as const
/**
 * The heartbeat request timeout. It is far below the session timeout, so that the member can find a new coordinator
 * before its session expires.
 */
const HEARTBEAT_TIMEOUT_MS = 5000

export class ServerAssignedMember implements Membership {
  readonly coordinator: Coordinator
  readonly memberId: string
  readonly #cluster: Cluster
  readonly #options: ServerAssignedMemberOptions
  /** Called when `isStable` becomes false. */
  readonly #onChange: () => void
  /** The member's own set of connections, so that heartbeats don't wait behind other requests. */
  readonly #lane: ConnectionPoolKey
  /**
   * The member epoch. After fencing, the stale epoch is kept until `join`, so that the coordinator rejects commits for
   * lost partitions.
   */
  #epoch: number = Epoch.JOIN
  #isMember = false
  readonly #stop = new AbortController()
  #intervalMs = 0
  /** True if the coordinator may have missed a request, so that the next heartbeat must include every field. */
  #sendsAll = true
  #assigned: readonly PartitionsById[] = []
  /** The part of `#assigned` whose topic names are known. */
  #target: readonly OwnedPartition[] = []
  #owned: readonly OwnedPartition[] = []
  #reported: readonly OwnedPartition[] | undefined
  readonly #topicNames = new Map<string, string>()
  #failure: unknown
  /** Ends the wait before the next heartbeat. */
  #due = Promise.withResolvers<void>()
  #beating: Promise<void> | undefined
  /** The number of accepted heartbeats, now and when `confirmsMembership` was first asked. */
  #accepted = 0
  #acceptedAtDoubt: number | undefined

  constructor(cluster: Cluster, options: ServerAssignedMemberOptions, onChange: () => void) {
    this.#cluster = cluster
    this.#options = options
    this.#onChange = onChange
    this.#lane = cluster.openLane()
    this.coordinator = new Coordinator(cluster, options.groupId, this.#lane)
    this.memberId = uuidText(Buffer.from(cluster.env.random.bytes(16)), 0)
  }

  get isStable(): boolean {
    return this.#isMember && this.#target === this.#owned
  }

  get keepsPartitions(): boolean {
    return this.#isMember
  }

  get committer(): OffsetCommitter {
    const groupInstanceId = this.#options.groupInstanceId ?? null
    return { generationId: this.#epoch, memberId: this.memberId, groupInstanceId }
  }

  /**
   * Joins the group if necessary, and applies the latest assignment. Throws KafkaError, which may come from an earlier
   * background heartbeat.
   */
  async join(): Promise<readonly OwnedPartition[]> {
    if (!this.#isMember) await this.#enter()
    if (this.#owned !== this.#target) this.#due.resolve()
    this.#owned = this.#target
    return this.#owned
  }

  noteError(error: unknown): void {
    if (isFenced(error)) this.#lose()
    else if (error instanceof KafkaError && error.code === ErrorCode.STALE_MEMBER_EPOCH) {
      this.#due.resolve()
    }
  }

  /**
   * For an error that may mean that the group is gone. Sends a heartbeat now, and returns true once one that began after
   * the first call has been accepted.
   */
  confirmsMembership(): boolean {
    if (!this.#isMember) return false
    this.#acceptedAtDoubt ??= this.#accepted
    // The first of the two may have been in flight.
    if (this.#accepted < this.#acceptedAtDoubt + 2) {
      this.#due.resolve()
      return false
    }
    this.#acceptedAtDoubt = undefined
    return true
  }

  async leave(): Promise<void> {
    const wasMember = this.#isMember
    this.#lose()
    await this.#beating
    if (!wasMember) return
    const isStatic = this.#options.groupInstanceId !== undefined
    const connection = await this.coordinator.connection()
    try {
      await this.#request(connection, isStatic ? Epoch.LEAVE_STATIC : Epoch.LEAVE, false, undefined)
    } catch (error) {
      if (!isFenced(error)) throw error
    }
  }

  stop(): void {
    this.#stop.abort()
    this.#lose()
    this.#cluster.closeLane(this.#lane)
  }

  async #enter(): Promise<void> {
    await this.#beating
    const failure = this.#failure
    this.#failure = undefined
    if (failure !== undefined) throw failure
    const limits = { timeoutMs: this.#options.rebalanceTimeoutMs, signal: this.#stop.signal }
    this.#forgetMembership()
    await this.coordinator.call(limits, (connection) => this.#attemptEntry(connection))
    if (this.#stop.signal.aborted) throw new ClientError('closed', 'the consumer is closed')
    this.#isMember = true
    this.#beating = this.#keepBeating()
  }

  /**
   * An earlier attempt may have joined and then failed to look up its topics. The member rejoins only if that session
   * is over, because Kafka refuses a second join of a static member with UNRELEASED_INSTANCE_ID.
   */
  async #attemptEntry(connection: BrokerConnection): Promise<void> {
    const hasJoined = this.#epoch !== Epoch.JOIN
    try {
      await this.#beat(connection)
    } catch (error) {
      if (!hasJoined || !isFenced(error)) throw error
      this.#forgetMembership()
      await this.#beat(connection)
    }
  }

  #forgetMembership(): void {
    this.#epoch = Epoch.JOIN
    this.#acceptedAtDoubt = undefined
    this.#assigned = []
    this.#owned = this.#target = []
  }

  async #keepBeating(): Promise<void> {
    const { env } = this.#cluster
    const backoff = { firstMs: 50, maxMs: 1000, jitter: narrowJitter(env.random) }
    let failures = 0
    let waitMs = this.#intervalMs
    for (;;) {
      await raceTimeout(env.timers, this.#due.promise, waitMs)
      this.#due = Promise.withResolvers()
      if (!this.#isMember) return
      try {
        await this.#beat(await this.coordinator.connection())
        failures = 0
        waitMs = this.#intervalMs
      } catch (error) {
        waitMs = backoffMs(backoff, ++failures)
        if (isTransient(error)) {
          this.coordinator.forget()
          continue
        }
        if (!isFenced(error) && this.#isMember) this.#failure = error
        this.#lose()
      }
    }
  }

  async #beat(connection: BrokerConnection): Promise<void> {
    const sendsAll = this.#sendsAll || this.#epoch === Epoch.JOIN
    const owned = this.#owned
    this.#sendsAll = true
    const changed = sendsAll || owned !== this.#reported ? owned : undefined
    const response = await this.#request(connection, this.#epoch, sendsAll, changed)
    this.#sendsAll = false
    this.#accepted++
    this.#reported = owned
    this.#epoch = response.memberEpoch
    this.#intervalMs = response.heartbeatIntervalMs
    if (response.assignment !== null) this.#assigned = response.assignment.topicPartitions
    // Update the target before any await, so that `isStable` is false as soon as the new epoch is visible.
    this.#updateTarget()
    if (this.#assigned.every(({ topicId }) => this.#topicNames.has(topicId))) return
    const { topics, pattern } = this.#options
    const found = await this.#cluster.refresh(pattern === undefined ? topics : 'all')
    const wanted = new Set(this.#assigned.map(({ topicId }) => topicId))
    for (const id of this.#topicNames.keys()) if (!wanted.has(id)) this.#topicNames.delete(id)
    for (const { topicId, name } of found.topics) {
      if (wanted.has(topicId)) this.#topicNames.set(topicId, name)
    }
    this.#updateTarget()
  }

  #updateTarget(): void {
    const target = this.#assigned.flatMap(({ topicId, partitions }) => {
      const topic = this.#topicNames.get(topicId)
      return topic === undefined ? [] : partitions.map((partition) => ({ topic, topicId, partition }))
    })
    if (isSameAssignment(target, this.#target)) return
    this.#target = target
    this.#onChange()
  }

  async #request(
    connection: BrokerConnection,
    memberEpoch: number,
    sendsAll: boolean,
    owned: readonly OwnedPartition[] | undefined,
  ): Promise<{
    readonly memberEpoch: number
    readonly heartbeatIntervalMs: number
    readonly assignment: { readonly topicPartitions: readonly PartitionsById[] } | null
  }> {
    const { kind, groupId, topics, pattern, assignor, groupInstanceId } = this.#options
    const subscribedTopicNames = sendsAll ? topics : null
    const common = { groupId, memberId: this.memberId, memberEpoch, subscribedTopicNames }
    const limits = { timeoutMs: HEARTBEAT_TIMEOUT_MS }
    const response = await (kind === 'share'
      ? connection.request(shareGroupHeartbeat, () => common, limits)
      : connection.request(
          consumerGroupHeartbeat,
          () => ({
            ...common,
            instanceId: groupInstanceId ?? null,
            rebalanceTimeoutMs: sendsAll ? this.#options.rebalanceTimeoutMs : -1,
            subscribedTopicRegex: sendsAll ? (pattern ?? null) : null,
            serverAssignor: sendsAll ? (assignor ?? null) : null,
            topicPartitions: owned === undefined ? null : byTopicId(owned),
          }),
          limits,
        ))
    throwIfError(response.errorCode, `${kind} group ${groupId}`, response.errorMessage)
    return response
  }

  #lose(): void {
    if (!this.#isMember) return
    this.#isMember = false
    this.#due.resolve()
    this.#onChange()
  }
}

export function byTopicId(
  partitions: Iterable<Pick<OwnedPartition, 'topicId' | 'partition'>>,
): { topicId: string; partitions: number[] }[] {
  return Array.from(
    Map.groupBy(partitions, ({ topicId }) => topicId),
    ([topicId, list]) => ({ topicId, partitions: list.map(({ partition }) => partition) }),
  )
}

function isSameAssignment(a: readonly OwnedPartition[], b: readonly OwnedPartition[]): boolean {
  const keys = new Set(a.map(({ topicId, partition }) => `${topicId} ${partition}`))
  return a.length === b.length && b.every((partition) => keys.has(`${partition.topicId} ${partition.partition}`))
}

/**
 * GROUP_ID_NOT_FOUND counts as fenced, because the group may have been deleted after the member's session timed out.
 */
function isFenced(error: unknown): boolean {
  if (!(error instanceof KafkaError)) return false
  const { FENCED_MEMBER_EPOCH, UNKNOWN_MEMBER_ID, GROUP_ID_NOT_FOUND } = ErrorCode
  return [FENCED_MEMBER_EPOCH, UNKNOWN_MEMBER_ID, GROUP_ID_NOT_FOUND].some((c) => c === error.code)
}
