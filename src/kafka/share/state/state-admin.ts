// The commands of the share coordinator that concern a whole group: for the group coordinator, and for operators.
//
// A topic's *readers* are the share groups that have state in it. A `shard` is a partition of `__share_group_state`.
// `createTimestamp` is when a partition's state was initialized. A change applies only if that time still matches.

import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type {
  SharePartitionStart,
  SharePartitionWithCreateTime,
  ShareStatePort,
  ShareStateResult,
  ShareStateSummary,
  ShareTopicPartition,
} from '#foundation/protocol/share-state-port.ts'
import type { ShareCluster, ShareErrorStatus } from '../ports.ts'
import type { ShareStateClient } from './state-client.ts'
import {
  emptyStateResult,
  newStateCommand,
  type StateCommand,
  StateCommandKind,
  type StateCommandResult,
} from './state-commands.ts'

const NO_STATE = { startOffset: -1, leaderEpoch: -1, stateEpoch: 0, deliveryCompleteCount: -1, createTimestamp: -1 }

export class ShareStateAdmin implements ShareStatePort {
  readonly #cluster: ShareCluster
  readonly #client: Pick<ShareStateClient, 'send'>

  constructor(cluster: ShareCluster, client: Pick<ShareStateClient, 'send'>) {
    this.#cluster = cluster
    this.#client = client
  }

  async initialize(
    groupId: string,
    stateEpoch: number,
    partitions: readonly (SharePartitionWithCreateTime & SharePartitionStart)[],
  ): Promise<ShareStateResult[]> {
    if (this.#cluster.stateTopic() === undefined) {
      const created = await this.#cluster.createStateTopic()
      if (created.errorCode !== ErrorCode.NONE) return partitions.map((of) => resultOf(of, created))
    }
    const initialized = partitions.map(async (of) => {
      const count = this.#cluster.topicById(of.topicId)?.partitionCount ?? 0
      if (of.partition < 0 || of.partition >= count) {
        return resultOf(of, outcomeOf(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION))
      }
      const { startOffset, createTimestamp, shareState } = of
      // `shareState` is the per-record state that a backup or a cluster link has copied.
      const fields = { stateEpoch, startOffset, createTimestamp, ...(shareState && { shareState }) }
      const command = newStateCommand(StateCommandKind.INITIALIZE, { ...of, groupId }, fields)
      return resultOf(of, outcomeOf((await this.#client.send(command)).errorCode))
    })
    return Promise.all(initialized)
  }

  async summarize(groupId: string, partitions: readonly ShareTopicPartition[]): Promise<ShareStateSummary[]> {
    const results = await this.#sendToEach(StateCommandKind.SUMMARIZE, groupId, partitions)
    return results.map(({ errorCode, states }, i) => {
      const { startOffset, leaderEpoch, stateEpoch, createTimestamp, deliveryCompleteCount } = states[0] ?? NO_STATE
      return {
        ...resultOf(partitions[i]!, outcomeOf(errorCode)),
        startOffset,
        leaderEpoch,
        stateEpoch,
        createTimestamp,
        deliveryCompleteCount: startOffset < 0 ? -1 : deliveryCompleteCount,
      }
    })
  }

  async delete(
    groupId: string,
    stateEpoch: number,
    partitions: readonly SharePartitionWithCreateTime[],
  ): Promise<ShareStateResult[]> {
    const results = await this.#sendToEach(StateCommandKind.DELETE, groupId, partitions, ({ createTimestamp }) => ({
      stateEpoch,
      createTimestamp,
    }))
    return results.map(({ errorCode }, i) => resultOf(partitions[i]!, outcomeOf(errorCode)))
  }

  /** Returns the states of the given partitions, or of all of the group's. Any error fails the whole call. */
  async list(groupId: string, partitions?: readonly ShareTopicPartition[]): Promise<StateCommandResult> {
    const results = await (partitions === undefined
      ? this.#sendToAllStatePartitions(StateCommandKind.LIST, groupId, ZERO_UUID)
      : this.#sendToEach(StateCommandKind.SUMMARIZE, groupId, partitions))
    return combined(results)
  }

  /** Returns the states of all groups in the topic, or in all queues. Any error fails the whole call. */
  async listReaders(topicId = ZERO_UUID): Promise<StateCommandResult> {
    return combined(await this.#sendToAllStatePartitions(StateCommandKind.LIST_READERS, '', topicId))
  }

  /** Like `list`, and includes the per-record state that a backup or a cluster link copies. */
  async export(groupId: string, partitions: readonly ShareTopicPartition[]): Promise<StateCommandResult> {
    return combined(await this.#sendToEach(StateCommandKind.EXPORT, groupId, partitions))
  }

  async #sendToAllStatePartitions(kind: number, groupId: string, topicId: string): Promise<StateCommandResult[]> {
    const absent = await this.#resultWithoutTopic()
    if (absent !== undefined) return [absent]
    const id = { groupId, topicId, partition: -1 }
    const length = this.#cluster.stateTopic()?.partitionCount ?? 0
    return this.#sendAll(
      Array.from({ length }, (_, statePartition) => newStateCommand(kind, id, { shard: statePartition })),
    )
  }

  async #sendToEach<Partition extends ShareTopicPartition>(
    kind: number,
    groupId: string,
    partitions: readonly Partition[],
    fieldsOf?: (partition: Partition) => Partial<StateCommand>,
  ): Promise<StateCommandResult[]> {
    const absent = await this.#resultWithoutTopic()
    if (absent !== undefined) return partitions.map(() => absent)
    return this.#sendAll(partitions.map((of) => newStateCommand(kind, { ...of, groupId }, fieldsOf?.(of))))
  }

  #sendAll(commands: readonly StateCommand[]): Promise<StateCommandResult[]> {
    return Promise.all(commands.map((command) => this.#client.send(command)))
  }

  /**
   * Returns the result to report if `__share_group_state` does not exist, or undefined if it does. Refreshes the
   * metadata before concluding that the topic is missing.
   */
  async #resultWithoutTopic(): Promise<StateCommandResult | undefined> {
    if (this.#cluster.stateTopic() !== undefined) return undefined
    if (!(await this.#cluster.catchUp())) return emptyStateResult(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    return this.#cluster.stateTopic() === undefined ? emptyStateResult(ErrorCode.NONE) : undefined
  }
}

function combined(results: readonly StateCommandResult[]): StateCommandResult {
  const failed = results.find(({ errorCode }) => errorCode !== ErrorCode.NONE)
  return failed ?? { errorCode: ErrorCode.NONE, states: results.flatMap(({ states }) => states), grant: null }
}

function resultOf({ topicId, partition }: ShareTopicPartition, outcome: ShareErrorStatus): ShareStateResult {
  return { topicId, partition, ...outcome }
}

function outcomeOf(errorCode: ErrorCode): ShareErrorStatus {
  if (errorCode === ErrorCode.POLICY_VIOLATION) {
    const message = 'The share coordinator has reached its limit of share partitions (chronik.share.partitions.max).'
    return { errorCode, errorMessage: message }
  }
  return { errorCode, errorMessage: errorCode === ErrorCode.NONE ? null : errorMessage(errorCode) }
}
