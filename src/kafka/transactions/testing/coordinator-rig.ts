// Test support: a coordinator with one partition in virtual time, over a fake log and scripted data partitions.

import assert from 'node:assert/strict'
import { asLeaderEpoch, asLogId, asNodeId } from '#foundation/base/brand.ts'
import { resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import { ErrorCode, errorName } from '#foundation/protocol/error-codes.ts'
import { ReplicatedLogDouble } from '#log/replicated-log/testing/double.ts'
import type { TransactionMarker, OngoingTransaction } from '#log/replicated-log/transaction-ports.ts'
import { packPartitions } from '../partition-set.ts'
import type { LocalTransactionalPartition, TransactionCluster } from '../transaction-cluster.ts'
import { TransactionCoordinator } from '../transaction-coordinator.ts'
import type { ProducerIdAndEpoch } from '../transaction-metadata.ts'

export const STATE_TOPIC_ID = 'AAECAwQFBgcICQoLDA0ODw'

/** Partition 0 of a topic. */
export class PartitionDouble implements LocalTransactionalPartition {
  readonly topic: string
  readonly topicId: string
  readonly index = 0
  readonly isLeader = true
  isReadOnly = false
  /** The error code that it returns for markers. */
  markerError: ErrorCode = ErrorCode.NONE
  readonly markers: TransactionMarker[] = []
  open: OngoingTransaction[] = []

  /** `generation` tells apart the topics that have had this name. */
  constructor(topic: string, generation = 0) {
    this.topic = topic
    this.topicId = Buffer.from(`${topic}-${generation}`.padEnd(16)).toString('base64url')
  }

  begin(producer: ProducerIdAndEpoch): void {
    const firstOffset = this.open.length
    this.open.push({ ...producer, firstOffset, endOffset: firstOffset + 1, leaderEpoch: 1 })
  }

  readonly transactions = {
    writeMarker: async (marker: TransactionMarker): Promise<ErrorCode> => {
      if (this.markerError !== ErrorCode.NONE) return this.markerError
      this.markers.push(marker)
      this.open = this.open.filter(({ producerId }) => producerId !== marker.producerId)
      return ErrorCode.NONE
    },
    unendedTransactions: (): readonly OngoingTransaction[] => this.open,
    abortOrphan: async (transaction: OngoingTransaction): Promise<ErrorCode> => {
      this.open = this.open.filter((other) => other !== transaction)
      return ErrorCode.NONE
    },
  }
}

export async function coordinatorRig(configTexts: Readonly<Record<string, string>> = {}, calls?: RpcTransport) {
  const time = new FakeClock()
  const log = new ReplicatedLogDouble({ id: asLogId(`${STATE_TOPIC_ID}-0`) })
  const metrics = new Metrics()
  const [a, b, offsets] = ['a', 'b', 'offsets'].map((topic) => new PartitionDouble(topic))
  const topics = new Map([a!, b!, offsets!].map((partition) => [partition.topic, partition]))
  const byId = (topicId: string) => [...topics.values()].find((topic) => topic.topicId === topicId)
  const metadata = { isCaughtUp: true }
  const nodeId = asNodeId(1)
  let nextProducerId = 100
  const cluster: TransactionCluster = {
    nodeId,
    offsetsTopic: 'offsets',
    nodes: () => [nodeId],
    clusterId: () => 'east',
    stateTopicId: () => STATE_TOPIC_ID,
    caughtUp: async () => metadata.isCaughtUp,
    statePartitionCount: () => 1,
    statePartitionOf: () => 0,
    coordinatorOf: () => nodeId,
    createStateTopic: async () => ErrorCode.NONE,
    hasTopic: (topicId) => byId(topicId) !== undefined,
    locate: (name) => {
      const topic = topics.get(name)
      return topic && { topicId: topic.topicId, leader: { nodeId, epoch: asLeaderEpoch(1) } }
    },
    participant: byId,
    ledParticipants: async () => topics.values(),
    nextProducerId: async () => nextProducerId++,
  }
  const env = { ...time, log: FakeLogger.failingAt('error') }
  const configs = resolveBrokerConfigs({ staticBroker: new Map(Object.entries(configTexts)) })
  const idsMax = () => configs['chronik.transactional.ids.max']
  const coordinator = new TransactionCoordinator({ env, idsMax, cluster, metrics, configs: () => configs, calls })
  coordinator.addPartition(0, log)
  coordinator.start()
  await time.settle()

  /** Returns the promise's result without advancing time, and fails if it is still pending. */
  const now = async <T>(promise: Promise<T>): Promise<T> => {
    const results: T[] = []
    void promise.then((result) => results.push(result))
    await time.advance(0)
    assert.equal(results.length, 1, 'the request is still waiting')
    return results[0]!
  }
  const init = (id = 't', timeoutMs = 1_000) => coordinator.init(id, { timeoutMs, expected: undefined })
  const add = (producer: ProducerIdAndEpoch, names: readonly string[], connectedAtMs = 0) => {
    const partitions = packPartitions(names.map((name) => [name, [0]]))
    const topicIds = names.map((name) => topics.get(name)!.topicId)
    return coordinator.add('t', { ...producer, partitions, topicIds, clientVersion: 0 }, connectedAtMs)
  }
  /** Initializes a producer with transactional id `t`, and starts a transaction in these topics. */
  const begin = async (names: readonly string[], timeoutMs?: number): Promise<ProducerIdAndEpoch> => {
    const { producer } = await now(init('t', timeoutMs))
    assert.ok(producer !== undefined)
    assert.equal((await now(add(producer, names))).errorCode, ErrorCode.NONE)
    for (const name of names) topics.get(name)?.begin(producer)
    return producer
  }
  const commit = (producer: ProducerIdAndEpoch, clientVersion: 0 | 2 = 0, connectedAtMs = 0) =>
    coordinator.end('t', { ...producer, committed: true, clientVersion }, connectedAtMs)
  const stateOf = async (id = 't'): Promise<string> => {
    const described = await now(coordinator.describe(id))
    return typeof described === 'number' ? errorName(described) : described.state
  }
  const partitions = { a: a!, b: b!, offsets: offsets! }
  const parts = { time, log, metrics, topics, metadata, coordinator }
  return { ...parts, ...partitions, now, init, add, begin, commit, stateOf }
}
