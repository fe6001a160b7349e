// Members of the three kinds of group that commit offsets, as foreign clients implement them. With KIP-848 and KIP-1071 they join
// again only after the errors that the KIPs name for that, and any other error that can't be retried is fatal.

import { isTransient, KafkaError, throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { BrokerConnection } from '#clients/client/connection.ts'
import { GroupMember } from '#clients/client/consumer/group-member.ts'
import type { OffsetCommitter } from '#clients/client/consumer/group-offsets.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { consumerGroupHeartbeat } from '#foundation/protocol/messages/consumer-group-heartbeat.ts'
import { streamsGroupHeartbeat } from '#foundation/protocol/messages/streams-group-heartbeat.ts'
import { uuidText } from '#foundation/protocol/uuids.ts'
import { HEARTBEAT_MS, TIMEOUT_MS } from '../../positions/readers.ts'
import { SESSION_MS } from '../site.ts'

export type GroupProtocol = 'classic' | 'consumer' | 'streams'

export interface Assignment {
  readonly partitions: readonly number[]
  /** True if the member has joined again, and must fetch its committed offsets. */
  readonly isFresh: boolean
}

export interface Member {
  readonly coordinator: Coordinator
  readonly committer: OffsetCommitter
  /** Keeps the membership up. Throws the client's errors, and FatalGroupError. */
  sync(): Promise<Assignment>
  noteError(error: unknown): void
  leave(): Promise<void>
}

export class FatalGroupError extends Error {}

export function openMember(protocol: GroupProtocol, client: Cluster, groupId: string, topic: string): Member {
  if (protocol === 'classic') return classicMember(client, groupId, topic)
  return new HeartbeatMember(
    client,
    groupId,
    protocol === 'consumer' ? consumerBeat(client, topic) : streamsBeat(topic),
  )
}

function classicMember(client: Cluster, groupId: string, topic: string): Member {
  const timers = { sessionTimeoutMs: SESSION_MS, rebalanceTimeoutMs: TIMEOUT_MS, heartbeatMs: HEARTBEAT_MS }
  const member = new GroupMember(client, { groupId, topics: [topic], ...timers }, () => undefined)
  let partitions: readonly number[] = []
  let isFresh = false
  return {
    coordinator: member.coordinator,
    get committer() {
      return member.committer
    },
    async sync() {
      if (member.isStable && partitions.length !== (client.topic(topic)?.partitions.length ?? 0)) member.rejoin()
      isFresh = !member.isStable
      if (isFresh) partitions = (await member.join()).map(({ partition }) => partition)
      return { partitions, isFresh }
    },
    noteError: (error) => member.noteError(error),
    leave: () => member.leave().finally(() => member.stop()),
  }
}

interface Identity {
  readonly groupId: string
  readonly memberId: string
  readonly memberEpoch: number
}

/** Sends one heartbeat, which reports the last assignment as owned. */
type Beat = (
  connection: BrokerConnection,
  identity: Identity,
) => Promise<{ readonly memberEpoch: number; readonly partitions: readonly number[] }>

class HeartbeatMember implements Member {
  readonly coordinator: Coordinator
  readonly #beat: Beat
  #identity: Identity

  constructor(client: Cluster, groupId: string, beat: Beat) {
    this.coordinator = new Coordinator(client, groupId)
    this.#beat = beat
    this.#identity = { groupId, memberId: uuidText(Buffer.from(client.env.random.bytes(16)), 0), memberEpoch: 0 }
  }

  get committer(): OffsetCommitter {
    return { memberId: this.#identity.memberId, generationId: this.#identity.memberEpoch, groupInstanceId: null }
  }

  async sync(): Promise<Assignment> {
    const identity = this.#identity
    try {
      const { memberEpoch, partitions } = await this.#send(identity)
      this.#identity = { ...identity, memberEpoch }
      return { partitions, isFresh: identity.memberEpoch === 0 }
    } catch (error) {
      if (!(error instanceof KafkaError) || isTransient(error)) throw error
      if (!isFenced(error)) throw new FatalGroupError(error.message, { cause: error })
      this.noteError(error)
      throw error
    }
  }

  noteError(error: unknown): void {
    if (isFenced(error)) this.#identity = { ...this.#identity, memberEpoch: 0 }
  }

  async leave(): Promise<void> {
    await this.#send({ ...this.#identity, memberEpoch: -1 })
  }

  #send(identity: Identity): ReturnType<Beat> {
    return this.coordinator.call({ timeoutMs: TIMEOUT_MS }, (connection) => this.#beat(connection, identity))
  }
}

const isFenced = (error: unknown): boolean =>
  error instanceof KafkaError && ['UNKNOWN_MEMBER_ID', 'FENCED_MEMBER_EPOCH'].includes(error.error)

function consumerBeat(client: Cluster, topic: string): Beat {
  let owned: readonly { readonly topicId: string; readonly partitions: readonly number[] }[] = []
  return async (connection, identity) => {
    if (identity.memberEpoch === 0) owned = []
    const request = {
      ...identity,
      rebalanceTimeoutMs: SESSION_MS,
      subscribedTopicNames: [topic],
      topicPartitions: owned,
    }
    const { errorCode, memberEpoch, assignment } = await connection.request(consumerGroupHeartbeat, () => request)
    throwIfError(errorCode, 'heartbeat')
    owned = assignment?.topicPartitions ?? owned
    const { partitions = [] } = owned.find(({ topicId }) => topicId === client.topic(topic)?.topicId) ?? {}
    return { memberEpoch, partitions }
  }
}

function streamsBeat(topic: string): Beat {
  const subtopology = {
    subtopologyId: '0',
    sourceTopics: [topic],
    sourceTopicRegex: [],
    stateChangelogTopics: [],
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
    copartitionGroups: [],
  }
  let activeTasks: readonly { readonly subtopologyId: string; readonly partitions: readonly number[] }[] = []
  return async (connection, identity) => {
    const isJoining = identity.memberEpoch === 0
    if (isJoining) activeTasks = []
    const topology = { epoch: 0, subtopologies: [subtopology] }
    const joining = isJoining && { topology, processId: identity.memberId, rebalanceTimeoutMs: SESSION_MS }
    const request = { ...identity, activeTasks, standbyTasks: [], warmupTasks: [], ...joining }
    const response = await connection.request(streamsGroupHeartbeat, () => request)
    throwIfError(response.errorCode, 'heartbeat')
    activeTasks = response.activeTasks ?? activeTasks
    return { memberEpoch: response.memberEpoch, partitions: activeTasks.flatMap(({ partitions }) => partitions) }
  }
}
