// Test support: a member of a streams group (KIP-1071) that sends heartbeats only when the test says so. Its topology
// merges some source topics into one store, whose changelog is `GROUP-changelog`.

import assert from 'node:assert/strict'
import { poll } from '#foundation/env/retry.ts'
import type { RequestInputOf } from '#foundation/protocol/message.ts'
import { streamsGroupHeartbeat } from '#foundation/protocol/messages/streams-group-heartbeat.ts'
import { throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { commitOffsets } from '../consumer/group-offsets.ts'
import { Coordinator } from '../coordinator.ts'

type Request = RequestInputOf<typeof streamsGroupHeartbeat>
type Tasks = NonNullable<Request['activeTasks']>

const TIMEOUT_MS = 30_000

/** Broker configs with which a streams group assigns its tasks at once. */
export const PROMPT_STREAMS_CONFIGS = {
  'group.streams.initial.rebalance.delay.ms': '0',
  'group.streams.assignment.interval.ms': '0',
}

export class TestStreamsMember {
  readonly #cluster: Cluster
  readonly #coordinator: Coordinator
  readonly #ids: { readonly groupId: string; readonly memberId: string }
  readonly #sourceTopics: readonly string[]
  #epoch = 0
  #activeTasks: Tasks = []
  #standbyTasks: Tasks = []

  constructor(cluster: Cluster, groupId: string, sourceTopics: readonly string[], memberId = 'thread-1') {
    this.#cluster = cluster
    this.#coordinator = new Coordinator(cluster, groupId)
    this.#ids = { groupId, memberId }
    this.#sourceTopics = sourceTopics
  }

  /** Reports the tasks of the last response. Throws KafkaError. */
  heartbeat(): Promise<void> {
    const tasks = { activeTasks: this.#activeTasks, standbyTasks: this.#standbyTasks, warmupTasks: [] }
    return this.#send({
      ...this.#ids,
      memberEpoch: this.#epoch,
      ...tasks,
      ...(this.#epoch === 0 && this.#joinFields()),
    })
  }

  async awaitTasks(): Promise<void> {
    const hasTasks = (): boolean => this.#activeTasks.length > 0
    await poll(this.#cluster.env, { delay: 10, timeoutMs: TIMEOUT_MS, until: hasTasks }, () => this.heartbeat())
    assert.ok(hasTasks(), 'the member got no tasks')
  }

  leave(): Promise<void> {
    return this.#send({ ...this.#ids, memberEpoch: -1 })
  }

  /** Commits an offset in partition 0. */
  commit(topic: string, offset: number): Promise<void> {
    const { groupId, memberId } = this.#ids
    const committer = { memberId, groupInstanceId: null, generationId: this.#epoch }
    return commitOffsets(this.#coordinator, groupId, [{ topic, partition: 0, offset }], committer, TIMEOUT_MS)
  }

  #joinFields(): Pick<Request, 'topology' | 'processId' | 'rebalanceTimeoutMs'> {
    const { groupId, memberId } = this.#ids
    const changelog = `${groupId.replaceAll(/[^\w.-]/g, '_')}-changelog`
    const subtopology = {
      subtopologyId: '0',
      sourceTopics: this.#sourceTopics,
      sourceTopicRegex: [],
      stateChangelogTopics: [{ name: changelog, partitions: 0, replicationFactor: 0, topicConfigs: [] }],
      repartitionSinkTopics: [],
      repartitionSourceTopics: [],
      copartitionGroups: [],
    }
    return { topology: { epoch: 0, subtopologies: [subtopology] }, processId: memberId, rebalanceTimeoutMs: TIMEOUT_MS }
  }

  #send(request: Request): Promise<void> {
    return this.#coordinator.call({ timeoutMs: TIMEOUT_MS }, async (connection) => {
      const response = await connection.request(streamsGroupHeartbeat, () => request)
      throwIfError(response.errorCode, `group ${request.groupId}`, response.errorMessage)
      this.#epoch = response.memberEpoch
      this.#activeTasks = response.activeTasks ?? this.#activeTasks
      this.#standbyTasks = response.standbyTasks ?? this.#standbyTasks
    })
  }
}
