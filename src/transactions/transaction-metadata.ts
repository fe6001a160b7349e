// What the coordinator knows of one transactional id. Values are immutable; `transitions.ts` derives each from the one before.
//
//   Empty ─────────┐ add partitions          EndTxn, timeout or fencing              all markers committed
//   CompleteCommit ├───────────────▶ Ongoing ──────────────────────────▶ PrepareCommit ─────────────────────▶ CompleteCommit
//   CompleteAbort ─┘                                                     PrepareAbort  ─────────────────────▶ CompleteAbort
//
// The three states on the left also lead to Empty (InitProducerId), to PrepareAbort (a version 2 abort of an empty transaction), and
// to a tombstone (expiry).

/** The index is the state's number in the log. Kafka never writes its two further states, Dead and PrepareEpochFence. */
export const STORED_TRANSACTION_STATES = [
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
] as const

export type StoredTransactionState = (typeof STORED_TRANSACTION_STATES)[number]

/** Partition indexes by topic name, each once. */
export type TransactionPartitions = ReadonlyMap<string, readonly number[]>

export const NO_TRANSACTION_PARTITIONS: ReadonlyMap<string, readonly number[]> = new Map()

export interface ProducerIdAndEpoch {
  readonly producerId: number
  readonly producerEpoch: number
}

export interface TransactionMetadata extends ProducerIdAndEpoch {
  readonly state: StoredTransactionState
  /** The producer id before the last rotation, or -1. */
  readonly previousProducerId: number
  /** In a Prepare state whose epochs are exhausted, the producer id that takes over on completion; otherwise -1. */
  readonly nextProducerId: number
  /** The epoch before the last bump, if its holder may continue with the new one. -1 if the bump fenced it. */
  readonly lastProducerEpoch: number
  readonly timeoutMs: number
  readonly partitions: TransactionPartitions
  /** When the latest transaction began, or -1. */
  readonly startMs: number
  readonly updatedMs: number
  /** In a Prepare state, 2 means that the epoch was raised for the markers. Kafka writes 0 for version 1. */
  readonly clientVersion: 0 | 2
}

export function isPrepared({ state }: TransactionMetadata): boolean {
  return state === 'PrepareCommit' || state === 'PrepareAbort'
}

/** Whether partitions may hold batches of the transaction that have no marker yet. */
export function isUnfinished(metadata: TransactionMetadata): boolean {
  return metadata.state === 'Ongoing' || isPrepared(metadata)
}

export function includesPartition(
  { partitions }: TransactionMetadata,
  topic: string,
  partition: number,
): boolean {
  return partitions.get(topic)?.includes(partition) === true
}

export function countPartitions(partitions: TransactionPartitions): number {
  let count = 0
  for (const indexes of partitions.values()) count += indexes.length
  return count
}

export function unionOfPartitions(
  known: TransactionPartitions,
  added: TransactionPartitions,
): TransactionPartitions {
  const union = new Map(known)
  for (const [topic, indexes] of added) {
    if (indexes.length > 0)
      union.set(topic, [...new Set([...(known.get(topic) ?? []), ...indexes])])
  }
  return union
}

export function partitionsByTopic(
  partitions: Iterable<{ readonly topic: string; readonly partition: number }>,
): TransactionPartitions {
  const byTopic = new Map<string, number[]>()
  for (const { topic, partition } of partitions) {
    const indexes = byTopic.get(topic)
    if (indexes === undefined) byTopic.set(topic, [partition])
    else indexes.push(partition)
  }
  return byTopic
}
