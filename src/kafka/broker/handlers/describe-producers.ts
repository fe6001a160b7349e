// DescribeProducers: each partition's idempotent producers and open transactions, which consoles display.

import type { ProducerEntry } from '#kafka/partition/producers/producer-entry.ts'
import type { ProducerState } from '#kafka/partition/producers/producer-state.ts'
import { STEPS_PER_TURN, Turns } from '#foundation/env/turns.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { describeProducers } from '#foundation/protocol/messages/describe-producers.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import type { RequestContext } from '../handler.ts'
import { BrokerHandler } from './broker-handler.ts'
import { findPartition } from './find-partition.ts'

type Request = RequestOf<typeof describeProducers>
type Response = ResponseInputOf<typeof describeProducers>
type PartitionAnswer = Response['topics'][number]['partitions'][number]

/** How many producers to describe before yielding to the event loop. */
const PRODUCERS_PER_TURN = 1_000
/**
 * The most producers in one response, besides those with an open transaction. Unpacking millions would exhaust the
 * heap.
 */
const PRODUCERS_MAX = 50_000

export class DescribeProducersHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'Any replica of a partition can answer DescribeProducers, from its own log. The last timestamp of a producer is the ' +
    'time when its last batch reached the node. A response lists every producer with an open transaction, and at most 50,000 others.'

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const turns = new Turns(this.services.env.timers)
    const topics: Response['topics'][number][] = []
    let left = PRODUCERS_MAX
    for (const { name, partitionIndexes } of request.topics) {
      const partitions: PartitionAnswer[] = []
      for (const index of partitionIndexes) {
        const answer = this.#describe(context, name, index, left)
        left -= answer.activeProducers.filter(({ currentTxnStartOffset }) => currentTxnStartOffset === -1).length
        partitions.push(answer)
        await turns.take(1 + (answer.activeProducers.length * STEPS_PER_TURN) / PRODUCERS_PER_TURN)
      }
      topics.push({ name, partitions })
    }
    return { throttleTimeMs: 0, topics }
  }

  failed(request: Request, error: ErrorCode): Response {
    return {
      throttleTimeMs: 0,
      topics: request.topics.map(({ name, partitionIndexes }) => ({
        name,
        partitions: partitionIndexes.map((index) => refused(index, error)),
      })),
    }
  }

  #describe(requester: Requester, topic: string, index: number, othersMax: number): PartitionAnswer {
    const name = { topic, topicId: ZERO_UUID, index }
    const partition = findPartition(this.services, requester, AclOperation.read, name)
    if (typeof partition === 'number') return refused(index, partition)
    const { isLoaded, state } = partition.producers
    // The producer state is still loading from the log. Clients retry on this error.
    if (!isLoaded) return refused(index, ErrorCode.NOT_LEADER_OR_FOLLOWER)
    return {
      partitionIndex: index,
      errorCode: ErrorCode.NONE,
      activeProducers: listed(state, othersMax).map((entry) => described(entry, state)),
    }
  }
}

/** The producers with an open transaction, and up to `othersMax` others, recently active ones first. */
function listed(state: ProducerState, othersMax: number): ProducerEntry[] {
  const entries = new Map<number, ProducerEntry>()
  let others = 0
  for (const entry of state.entries()) {
    if (state.transactionIndex.openOf(entry.producerId) === undefined && others++ === othersMax) break
    entries.set(entry.producerId, entry)
  }
  for (const { producerId } of state.transactionIndex.allOpen()) {
    const entry = state.get(producerId)
    if (entry !== undefined) entries.set(producerId, entry)
  }
  return [...entries.values()]
}

function described(entry: ProducerEntry, { transactionIndex }: ProducerState) {
  const { producerId, producerEpoch, batches, lastSeenMs, marker } = entry
  return {
    producerId,
    producerEpoch,
    lastSequence: batches.at(-1)?.lastSequence ?? -1,
    lastTimestamp: Math.round(lastSeenMs),
    coordinatorEpoch: marker?.coordinatorEpoch ?? -1,
    currentTxnStartOffset: transactionIndex.openOf(producerId)?.firstOffset ?? -1,
  }
}

function refused(partitionIndex: number, errorCode: ErrorCode): PartitionAnswer {
  return { partitionIndex, errorCode, activeProducers: [] }
}
