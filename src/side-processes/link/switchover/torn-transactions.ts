// Reports what a cluster link's failover did to transactions. In the partitions that a cut covers, each transaction is
// whole or absent.
//
// Elsewhere a transaction may be torn. Two kinds are reported: those that sealing aborted, and those that committed so
// recently that another partition may lack their records.

import { messageOfError } from '#foundation/base/error-text.ts'
import { isLinkStoppedPermanently } from '#foundation/base/features/topic-link.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { clientPartitionKey, findOffsets } from '#clients/client/partition-offsets.ts'
import { findProducers } from '#clients/client/transactions/admin-transactions.ts'
import { mapConcurrently } from '../inspect/map-concurrently.ts'
import {
  type FailoverTransactions,
  isExpectedLinkError,
  type LinkedTopic,
  type MarkedTransaction,
} from '../link-types.ts'
import { partitionsOf } from './log-ends.ts'
import { MarkerReader } from './read-markers.ts'
import type { TopicCut } from './staged-cuts.ts'

/** Covers the age of the copied group offsets, and the difference between the source's clock and this cluster's. */
const MARGIN_MS = 5_000
export const NAMED_TRANSACTIONS_MAX = 10_000

/** The first offsets of open transactions, by `transactionKey`. */
export type TransactionStarts = ReadonlyMap<string, number | null>

const transactionKey = (transaction: Pick<MarkedTransaction, 'topic' | 'partition' | 'producerId'>): string =>
  `${clientPartitionKey(transaction)} ${transaction.producerId}`

/** To be called before sealing, which makes the leaders forget the producers. */
export async function readTransactionStarts(
  destination: Cluster,
  topics: readonly LinkedTopic[],
): Promise<TransactionStarts> {
  const partitions = topics.flatMap((link) =>
    partitionsOf(link).map(({ index }) => ({ topic: link.name, partition: index })),
  )
  try {
    return new Map(
      (await findProducers(destination, partitions)).map((producer) => [transactionKey(producer), producer.openSince]),
    )
  } catch (error) {
    if (!isExpectedLinkError(error)) throw error
    // The failover goes on, and names the aborted transactions by their markers alone.
    return new Map()
  }
}

interface BeforeSealing {
  /** The completed cuts, by topic id. */
  readonly cuts: ReadonlyMap<string, TopicCut>
  /** The other topics of the same sources, in any phase. */
  readonly others: readonly LinkedTopic[]
  readonly openSince: TransactionStarts
}

/** `promoted` are the topics that have just been sealed. Never throws a client's error. */
export async function describeFailoverTransactions(
  destination: Cluster,
  promoted: readonly LinkedTopic[],
  { cuts, others, openSince }: BeforeSealing,
): Promise<FailoverTransactions> {
  const all = promoted.flatMap((link) => {
    const covered = new Set(cuts.get(link.topicId)?.staged.partitions.map(({ index }) => index))
    return Array.from(link.partitions.values(), (state) => {
      const place = { topic: link.name, partition: state.index }
      return { ...place, state, isCovered: covered.has(state.index), name: `${link.name}-${state.index}` }
    })
  })
  const uncovered = all.filter(({ isCovered }) => !isCovered)
  const unchecked = new Map<string, string>()
  const starts = await recentOffsets(destination, promoted, uncovered).catch((error: unknown) => {
    if (!isExpectedLinkError(error)) throw error
    for (const { name } of uncovered) unchecked.set(name, messageOfError(error))
    return new Map<string, number>()
  })
  const [aborted, possiblyTorn]: [MarkedTransaction[], MarkedTransaction[]] = [[], []]
  const reader = new MarkerReader(destination)
  const scan = async (place: (typeof all)[number], from: number, to: number): Promise<void> => {
    try {
      for await (const read of reader.read(place, from, to)) {
        const isSealed = read.markerOffset >= place.state.copiedEnd
        const found = isSealed ? { ...read, firstOffset: openSince.get(transactionKey(read)) ?? null } : read
        const isAbortedHere = isSealed && found.outcome === 'aborted'
        if (isAbortedHere) aborted.push(found)
        if (place.isCovered || (found.outcome === 'aborted' && !isAbortedHere)) continue
        if (possiblyTorn.length < NAMED_TRANSACTIONS_MAX) possiblyTorn.push(found)
        else unchecked.set(place.name, `only ${NAMED_TRANSACTIONS_MAX} transactions are named`)
      }
    } catch (error) {
      if (!isExpectedLinkError(error)) throw error
      unchecked.set(place.name, messageOfError(error))
    }
  }
  await mapConcurrently(all, (partition) => scan(partition, partition.state.copiedEnd, partition.state.end))
  await mapConcurrently(uncovered, (partition) =>
    scan(partition, starts.get(clientPartitionKey(partition)) ?? Infinity, partition.state.copiedEnd),
  )
  const used = Map.groupBy(
    promoted.filter(({ topicId }) => cuts.has(topicId)),
    ({ topicId }) => cuts.get(topicId)!.cut.id,
  )
  const described = Array.from(used.values(), (links) => ({ ...cuts.get(links[0]!.topicId)!.cut, links }))
  // Without a cut, list only the stopped partitions. The others are complete up to the time from which the markers were
  // scanned.
  const leftOut = [
    ...described.flatMap((cut) => cut.leftOut),
    ...others
      .filter(({ topicId }) => used.size > 0 && !used.has(cuts.get(topicId)?.cut.id ?? ''))
      .map(({ name }) => name),
    ...uncovered.filter(({ state }) => used.size > 0 || isLinkStoppedPermanently(state)).map(({ name }) => name),
  ]
  return {
    isWhole: used.size === 1 && leftOut.length === 0,
    cuts: described.map(({ takenAtMs, links }) => ({ takenAtMs, topics: links.map(({ name }) => name) })),
    leftOut: [...new Set(leftOut)].toSorted(),
    aborted: aborted.toSorted(byPlace),
    possiblyTorn: possiblyTorn.toSorted(byPlace),
    unchecked: Array.from(unchecked, ([partition, reason]) => ({ partition, reason })),
  }
}

/** Finds the first offset of each partition at which a marker may belong to a transaction that is not wholly copied. */
async function recentOffsets(
  destination: Cluster,
  promoted: readonly LinkedTopic[],
  partitions: readonly { readonly topic: string; readonly partition: number }[],
): Promise<Map<string, number>> {
  const copiedUpToMs = promoted.reduce((min, { caughtUpAtMs }) => Math.min(min, caughtUpAtMs), Infinity)
  const at = { timestampMs: Math.max(0, copiedUpToMs - MARGIN_MS) }
  const found = await findOffsets(
    destination,
    partitions.map(({ topic, partition }) => ({ topic, partition, at })),
  )
  return new Map(
    found.filter(({ offset }) => offset >= 0).map((partition) => [clientPartitionKey(partition), partition.offset]),
  )
}

const byPlace = (a: MarkedTransaction, b: MarkedTransaction): number =>
  a.topic === b.topic ? a.partition - b.partition || a.markerOffset - b.markerOffset : a.topic < b.topic ? -1 : 1
