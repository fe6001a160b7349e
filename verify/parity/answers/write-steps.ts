// Random requests of plain, idempotent and transactional producers, and DeleteRecords.

import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { DAY_MS } from '../systems.ts'
import { HANG_MS } from '../wire.ts'
import type { BatchPlan } from './aliases.ts'
import { committedTopics, succeeded } from './group-steps.ts'
import { type Producer, sequenceKey, type SequenceState, type Step, step, type StepMaker, type Topic } from './state.ts'

/** Brokers recognize the retries of this many batches. */
const BATCHES_REMEMBERED = 5
const UNKNOWN_PARTITION = new Set<number | undefined>([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
])

/** `Aliases` encodes the plan. */
const asRecords = (plan: BatchPlan): Uint8Array => plan as unknown as Uint8Array

function randomBatch(s: SequenceState, version: number): BatchPlan {
  const entries = Array.from({ length: s.random.between(1, 4) }, () => ({
    key: s.mostly<string | null>(`k${s.random.below(3)}`, null, ''),
    value: s.mostly(`v${s.random.below(1000)}`, null, '', 'x'.repeat(600)),
    timestamp: s.random.between(1, 100),
  }))
  const codec = s.random.chance(0.7)
    ? 'none'
    : s.random.pick(['gzip', 'snappy', 'lz4', version >= 7 ? 'zstd' : 'none'] as const)
  return { entries, codec, hasWrongCrc: s.random.chance(0.01) }
}

/** A Produce that every existing partition accepts. */
export function validProduce(s: SequenceState, topic: Topic, index: number, acks: number): Step {
  const records = asRecords({ entries: [{ key: 'k', value: 'v', timestamp: s.random.between(1, 100) }] })
  const version = s.random.between(3, 13)
  const reference = version >= 13 ? { topicId: topic.ids.at(-1) } : { name: topic.name }
  topic.ends[index]!++
  return step(APIS.Produce, version, {
    acks,
    timeoutMs: HANG_MS,
    topicData: [{ ...reference, partitionData: [{ index, records }] }],
  })
}

/** The producer's next batch, a retry, or a batch out of sequence. `intent` says which, for the list of differences. */
function sequenced(
  s: SequenceState,
  producer: Producer,
  sent: BatchPlan[],
  batch: BatchPlan,
): { intent: string; plan: BatchPlan } {
  if (sent.length > 0 && s.random.chance(0.2)) {
    const age = s.random.between(1, sent.length)
    return { intent: age > BATCHES_REMEMBERED ? 'late retry' : 'retry', plan: sent.at(-age)! }
  }
  const last = sent.at(-1)
  const next = last === undefined ? 0 : last.producer!.baseSequence + last.entries.length
  const intent = s.mostly('next', 'gap', 'gap', 'old epoch')
  const producerEpoch = Math.max(0, producer.producerEpoch - (intent === 'old epoch' ? 1 : 0))
  const baseSequence = next + (intent === 'gap' ? 100 : 0)
  const plan = {
    ...batch,
    transaction: producer.transactions,
    transactional: producer === s.transactional,
    producer: { producerId: producer.producerId, producerEpoch, baseSequence },
  }
  if (intent === 'next' || (intent === 'gap' ? last === undefined : producerEpoch === producer.producerEpoch))
    sent.push(plan)
  return { intent, plan }
}

function produce(s: SequenceState, version: number, producer?: Producer): Step {
  const topics = s.someTopics().map((topic) => ({
    topic,
    reference: s.reference(topic, version >= 13),
    writes: s.somePartitions(topic).map((index) => {
      const batch = randomBatch(s, version)
      const sent = producer?.sentTo(topic, index)
      return {
        index,
        sent,
        ...(producer && sent ? sequenced(s, producer, sent.batches, batch) : { intent: 'plain', plan: batch }),
      }
    }),
  }))
  const topicData = topics.map(({ reference, writes }) => ({
    ...reference,
    partitionData: writes.map(({ index, intent, plan }) => ({ index, intent, records: asRecords(plan) })),
  }))
  const transactionalId = producer === s.transactional ? s.id : null
  const acks = producer ? -1 : s.mostly(s.random.pick([-1, 1]), 1, 2)
  return step(APIS.Produce, version, { transactionalId, acks, timeoutMs: HANG_MS, topicData }, ({ responses }) => {
    for (const { topic, writes } of topics) {
      const results = responses.find((one) => s.topicOf(one) === topic)
      for (const { index, intent, plan, sent } of writes) {
        const result = results?.partitionResponses.find((one) => one.index === index)
        if (sent && UNKNOWN_PARTITION.has(result?.errorCode)) {
          const key = sequenceKey(plan, topic, index)
          s.unknownFrom.set(key, Math.min(s.unknownFrom.get(key) ?? Infinity, plan.producer!.baseSequence))
        }
        if (result?.errorCode === ErrorCode.NONE) {
          if (sent) {
            s.acknowledged.getOrInsertComputed(sequenceKey(plan, topic, index), () => []).push(plan)
            const earlier = sent.acceptedIn === topic.ids.at(-1) ? sent.next : 0
            sent.next = Math.max(earlier, plan.producer!.baseSequence + plan.entries.length)
            sent.acceptedIn = topic.ids.at(-1)
          }
          topic.ends[index] = Math.max(topic.ends[index] ?? 0, result.baseOffset + plan.entries.length)
        } else if (!intent.endsWith('retry') && sent?.batches.includes(plan) === true) {
          sent.batches.splice(sent.batches.indexOf(plan), 1)
        }
      }
    }
  })
}

export const plainProduce: StepMaker = (s) => produce(s, s.random.between(3, 13))

export const idempotentProduce: StepMaker = (s) => {
  const producer = s.idempotent[s.random.chance(0.8) ? 0 : 1]!
  if (s.random.chance(0.05)) producer.producerEpoch++
  return produce(s, s.random.between(3, 13), producer)
}

/** A version of the sequence's transaction protocol. The second protocol begins at version `since` of this API. */
const versionFor = (s: SequenceState, min: number, since: number, max: number): number =>
  s.transactionVersion === 2 ? s.random.between(since, max) : s.random.between(min, since - 1)

export const transactionalProduce: StepMaker = (s) => produce(s, versionFor(s, 3, 12, 13), s.transactional)

function identity(s: SequenceState) {
  const { producerId, producerEpoch } = s.transactional
  return { transactionalId: s.id, producerId, producerEpoch: s.mostly(producerEpoch, Math.max(0, producerEpoch - 1)) }
}

const adoptBy =
  (producer: Producer) =>
  ({
    errorCode,
    producerId,
    producerEpoch,
  }: {
    errorCode: number
    producerId: number
    producerEpoch: number
  }): void => {
    if (errorCode === ErrorCode.NONE && producerId >= 0) Object.assign(producer, { producerId, producerEpoch })
  }

export function initProducerId(s: SequenceState, producer = s.transactional): Step {
  const version = s.version(APIS.InitProducerId)
  const transactionalId = producer === s.transactional ? s.id : null
  const previous = version >= 3 && producer.producerId >= 0 && s.random.chance(0.5) ? identity(s) : {}
  return step(
    APIS.InitProducerId,
    version,
    { ...previous, transactionalId, transactionTimeoutMs: DAY_MS },
    (response) => {
      producer.wasInitRefused = response.errorCode !== ErrorCode.NONE
      adoptBy(producer)(response)
    },
  )
}

export const addPartitionsToTxn: StepMaker = (s) => {
  const { producerId, producerEpoch } = identity(s)
  return step(APIS.AddPartitionsToTxn, s.random.between(0, 3), {
    v3AndBelowTransactionalId: s.id,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: s.someTopics().map((topic) => ({ name: topic.name, partitions: s.somePartitions(topic) })),
  })
}

export const addOffsetsToTxn: StepMaker = (s) =>
  step(APIS.AddOffsetsToTxn, s.version(APIS.AddOffsetsToTxn), { ...identity(s), groupId: s.id })

export const txnOffsetCommit: StepMaker = (s) => {
  const version = versionFor(s, 0, 5, 6)
  return step(
    APIS.TxnOffsetCommit,
    version,
    { ...identity(s), groupId: s.id, topics: committedTopics(s, version >= 6) },
    ({ topics }) => {
      for (const [{ committed }, partition] of succeeded(s, topics))
        if (committed.has(partition)) committed.set(partition, 'transactional')
    },
  )
}

export const endTxn: StepMaker = (s) =>
  step(APIS.EndTxn, versionFor(s, 0, 5, 5), { ...identity(s), committed: s.random.chance(0.5) }, (response) => {
    if (response.errorCode === ErrorCode.NONE) s.transactional.transactions++
    s.transactional.wasInitRefused = false
    adoptBy(s.transactional)(response)
  })

export const deleteRecords: StepMaker = (s) =>
  step(
    APIS.DeleteRecords,
    s.version(APIS.DeleteRecords),
    {
      timeoutMs: HANG_MS,
      topics: s
        .someTopics()
        .map((topic) => ({
          name: topic.name,
          partitions: s
            .somePartitions(topic)
            .map((partitionIndex) => ({ partitionIndex, offset: s.offsetIn(topic, partitionIndex) })),
        })),
    },
    ({ topics }) => {
      for (const topic of topics) {
        for (const { partitionIndex, errorCode, lowWatermark } of topic.partitions)
          if (errorCode === ErrorCode.NONE) s.topicOf(topic)!.starts[partitionIndex] = lowWatermark
      }
    },
  )
