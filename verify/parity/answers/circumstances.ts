// The predicates that narrow the listed differences to their circumstances.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { BatchPlan } from './aliases.ts'
import type { Difference, Fields } from './compare.ts'
import type { Round } from './side.ts'
import { sequenceKey, type SequenceState } from './state.ts'

export interface Observed extends Difference {
  readonly api: string
  readonly version: number
  readonly round: Round
  readonly state: SequenceState
}

export const hasError = ({ inKafka }: Observed): boolean => inKafka['errorCode'] !== ErrorCode.NONE
export const isRetry = ({ asked }: Observed): boolean => String(asked['intent']).endsWith('retry')
export const isEmpty = (list: unknown): boolean => Array.isArray(list) && list.length === 0

const itemsOf = (fields: Fields, name: string): Fields[] => (fields[name] ?? []) as Fields[]
export const batchOf = ({ asked }: Observed): BatchPlan => asked['records'] as BatchPlan
export const partitionOf = ({ inKafka }: Observed): number =>
  Number(inKafka['partitionIndex'] ?? inKafka['index'] ?? inKafka['partition'])
export const logStartOf = (d: Observed): number => d.state.topicOf(d.inKafka)?.starts[partitionOf(d)] ?? 0
export const extraPartitionsOf = ({ field, inChronik }: Observed): Fields[] =>
  field === 'partitions' ? [inChronik] : itemsOf(inChronik, 'partitions')
export const midpointOf = (d: Observed): number => d.state.topicOf(d.inKafka)?.midpoints[partitionOf(d)] ?? NaN
export const isIncremental = ({ asked }: Observed): boolean => Number(asked['sessionEpoch']) > 0

export function hasSeveralEpochs({ asked }: Observed): boolean {
  const partitions = itemsOf(asked, 'topicData').flatMap((topic) => itemsOf(topic, 'partitionData'))
  return new Set(partitions.map((one) => (one['records'] as BatchPlan).producer?.producerEpoch)).size > 1
}

export function startsMidSequence(d: Observed): boolean {
  const { transactional, producer } = batchOf(d)
  const topic = d.state.topicOf(d.inKafka)!
  const { acceptedIn } = d.state.transactional.sentTo(topic, partitionOf(d))
  return transactional === true && d.version < 12 && producer!.baseSequence > 0 && acceptedIn !== topic.ids.at(-1)
}

/** Whether Chronik's response has no record of the aborted transaction that Kafka lists. */
export function lacksAbortedRecords({ inKafka, inChronik }: Observed): boolean {
  const first = itemsOf(inChronik, 'records').find(
    (batch) =>
      batch['producerId'] === inKafka['producerId'] && Number(batch['offset']) >= Number(inKafka['firstOffset']),
  )
  return !Array.isArray(first?.['entries'])
}

/** Whether Kafka's list has a transaction that began in deleted records, and Chronik's has it from its first remaining batch. */
export function beginsInDeletedRecords(d: Observed): boolean {
  const firstOffsetsIn = (fields: Fields): number[] =>
    itemsOf(fields, 'abortedTransactions').map((one) => Number(one['firstOffset']))
  const [theirs, ours] = [Math.min(...firstOffsetsIn(d.inKafka)), Math.min(...firstOffsetsIn(d.inChronik))]
  const producerId = d.inKafka['producerId'] ?? d.inChronik['producerId']
  const first = itemsOf(d.inChronik, 'records').find((batch) => batch['producerId'] === producerId)
  const isEarliest = d.inKafka['firstOffset'] === theirs || d.inChronik['firstOffset'] === ours
  return d.state.hasRestarted && isEarliest && theirs < logStartOf(d) && ours <= Number(first?.['offset'])
}

/** Whether Chronik's records end before Kafka's, among those from before the restart. */
export function stopsInOldRecords(d: Observed): boolean {
  const last = Number(itemsOf(d.inChronik, 'records').at(-1)?.['offset'])
  return d.state.hasRestarted && last < midpointOf(d) && last < Number(d.inKafka['offset'])
}

export function continuesSequence(d: Observed): boolean {
  const { transactional, producer } = batchOf(d)
  const { next } = d.state.transactional.sentTo(d.state.topicOf(d.inKafka)!, partitionOf(d))
  return transactional === true && d.version < 12 && producer!.baseSequence === next
}

/** The lowest sequence that the batch's producer has sent to an unknown partition or a deleted topic's id. */
function firstUnknownSequenceOf(d: Observed): number | undefined {
  return d.state.unknownFrom.get(sequenceKey(batchOf(d), d.state.topicOf(d.inKafka)!, partitionOf(d)))
}

export function followsUnknownPartition(d: Observed): boolean {
  const first = firstUnknownSequenceOf(d)
  return first !== undefined && first < batchOf(d).producer!.baseSequence
}

export function retriesUnknownPartition(d: Observed): boolean {
  const first = firstUnknownSequenceOf(d)
  return first !== undefined && first === batchOf(d).producer!.baseSequence
}

/** Whether an acknowledged batch has this batch's sequences, but other records. */
export function reusesSequences(d: Observed): boolean {
  const batch = batchOf(d)
  const earlier = d.state.acknowledged.get(sequenceKey(batch, d.state.topicOf(d.inKafka)!, partitionOf(d))) ?? []
  return earlier.some(
    ({ producer, entries }) =>
      producer!.baseSequence === batch.producer!.baseSequence &&
      entries.length === batch.entries.length &&
      JSON.stringify(entries) !== JSON.stringify(batch.entries),
  )
}
