// What a sequence knows of its topics, producers and group, and the random choices that its requests share. This knowledge
// steers requests towards interesting cases, and narrows the listed differences. No expected response is derived from it.

import { Prng } from '#foundation/env/sim/prng.ts'
import type { AnyApi, Api } from '#foundation/protocol/message.ts'
import { type BatchPlan, FUTURE_EPOCH, UNKNOWN_MEMBER_ID, UNKNOWN_TOPIC_IDS } from './aliases.ts'

export interface Step {
  readonly api: AnyApi
  readonly version: number
  readonly body: unknown
  /** Called with Kafka's response. */
  learn?(response: unknown): void
}

export type StepMaker = (state: SequenceState) => Step

export function step<Input, Response>(
  api: Api<unknown, Input, Response>,
  version: number,
  body: NoInfer<Input>,
  learn?: (response: Response) => void,
): Step {
  return { api, version, body, ...(learn && { learn }) }
}

export interface Topic {
  readonly name: string
  /** Of each incarnation, oldest first. */
  readonly ids: string[]
  /** The approximate log end of each partition. Empty while the topic does not exist. */
  ends: number[]
  starts: number[]
  /** The log ends at the start of the second half. */
  midpoints: number[]
  /** The partitions for which the group has certainly committed an offset, with the kind of the last commit. */
  committed: Map<number, 'plain' | 'transactional'>
}

export const noPartitions = (): Omit<Topic, 'name' | 'ids'> => ({
  ends: [],
  starts: [],
  midpoints: [],
  committed: new Map(),
})

/** What a producer has sent to one partition in one epoch. Like a client's state, it outlives a deleted topic. */
export interface Sent {
  /** Accepted or in flight. */
  readonly batches: BatchPlan[]
  /** The id of the topic that has last accepted one. */
  acceptedIn?: string | undefined
  /** The sequence after the accepted batches. */
  next: number
}

export const sequenceKey = ({ producer }: BatchPlan, topic: Topic, partition: number): string =>
  [producer?.producerId, producer?.producerEpoch, topic.name, partition].join()

export class Producer {
  producerId = -1
  producerEpoch = 0
  /** How many transactions it has ended. */
  transactions = 0
  /** Whether its last InitProducerId was refused, and no EndTxn has followed. */
  wasInitRefused = false
  readonly #sent = new Map<string, Sent>()

  sentTo(topic: Topic, partition: number): Sent {
    return this.#sent.getOrInsertComputed([this.producerId, this.producerEpoch, topic.name, partition].join(), () => ({
      batches: [],
      next: 0,
    }))
  }
}

export class SequenceState {
  readonly random: Prng
  /** The group id, the transactional id, and the prefix of the topics. */
  readonly id: string
  readonly topics: readonly [Topic, Topic]
  readonly idempotent = [new Producer(), new Producer()]
  readonly transactional = new Producer()
  /** By `sequenceKey`: the lowest sequence that was refused because its topic or partition was unknown. */
  readonly unknownFrom = new Map<string, number>()
  /** By `sequenceKey`: the batches that were acknowledged. */
  readonly acknowledged = new Map<string, BatchPlan[]>()
  /** The version of the transaction protocol (KIP-890), or 0 in a sequence without transactions. */
  readonly transactionVersion: number
  /** Whether topics may use `LogAppendTime`. */
  readonly usesAppendTime: boolean
  /** How many connections the rounds choose from. */
  readonly connections: number
  session = { id: 0, epoch: 0, version: 0, hasByteLimits: false }
  member = { memberId: UNKNOWN_MEMBER_ID, generationId: 0 }
  hasRestarted = false

  constructor(seed: number) {
    this.random = new Prng(`answers/${seed}`)
    this.id = `s${seed}`
    const topic = (suffix: 'a' | 'b'): Topic => ({
      name: `${this.id}-${suffix}`,
      ids: [UNKNOWN_TOPIC_IDS[suffix]],
      ...noPartitions(),
    })
    this.topics = [topic('a'), topic('b')]
    this.transactionVersion = this.random.pick([0, 0, 1, 2])
    // With the first protocol, a second connection soon meets a listed difference that ends the sequence.
    this.connections = this.transactionVersion === 1 ? this.mostly(1, 2) : 2
    this.usesAppendTime = this.random.chance(0.15)
  }

  /** Usually the first value. */
  mostly<const T>(usual: T, ...rare: T[]): T {
    return this.random.chance(0.9) ? usual : this.random.pick(rare)
  }

  version({ minVersion, maxVersion }: { minVersion: number; maxVersion: number }): number {
    return this.random.chance(0.25) ? maxVersion : this.random.between(minVersion, maxVersion)
  }

  topic(): Topic {
    return this.topics[this.random.chance(0.75) ? 0 : 1]
  }

  /** The topic that an item of a response names. */
  topicOf(item: {
    readonly name?: unknown
    readonly topic?: unknown
    readonly resourceName?: unknown
    readonly topicId?: unknown
  }): Topic | undefined {
    return this.topics.find(
      ({ name, ids }) => [item.name, item.topic, item.resourceName].includes(name) || item.topicId === ids.at(-1),
    )
  }

  someTopics(): readonly Topic[] {
    return this.random.chance(0.2) ? this.topics : [this.topic()]
  }

  /** Distinct partitions, some of which may not exist. */
  somePartitions({ ends }: Topic): number[] {
    const one = () => (this.random.chance(0.6) ? 0 : this.mostly(this.random.below(ends.length || 1), ends.length, -1))
    return [...new Set([one(), one()])]
  }

  /** The topic's name or its id, which may be that of a deleted incarnation. */
  reference({ name, ids }: Topic, byId: boolean): { name: string; topic: string } | { topicId: string } {
    return byId ? { topicId: this.mostly(ids.at(-1)!, ...ids) } : { name, topic: name }
  }

  offsetIn({ starts, ends }: Topic, partition: number): number {
    const start = starts[partition] ?? 0
    const end = Math.max(start, ends[partition] ?? 0)
    return this.mostly(
      this.random.pick([start, end, this.random.between(start, end)]),
      start - 1,
      end + 1,
      end + 100,
      -1,
      -2,
    )
  }

  /** No epoch, or one that a partition may have had. */
  leaderEpoch(): number {
    const latest = this.hasRestarted ? 1 : 0
    return this.mostly(this.random.pick([-1, latest, this.random.between(0, latest)]), 0, FUTURE_EPOCH)
  }
}
