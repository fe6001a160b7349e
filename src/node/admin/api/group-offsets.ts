// The position of one group in each of its partitions: committed offsets, or a share group's start offsets and delivery
// counts.

import { describeOrderBlock } from '#foundation/base/features/order-terms.ts'
import { partitionsWithoutCommit, emptyShareProgress } from '#clients/client/admin/groups.ts'
import type { Coordinator } from '#clients/client/coordinator.ts'
import type { DescribedGroup } from '#clients/client/admin/group-descriptions.ts'
import { fetchCommitted } from '#clients/client/consumer/group-offsets.ts'
import { clientPartitionKey, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { findShareOffsets, waitingRecordsOf } from '#clients/client/share/admin-share-offsets.ts'
import { Turns } from '#foundation/env/turns.ts'
import type { PartitionVerdict } from '#foundation/base/features/group-progress.ts'
import { compareByCodeUnit } from '../names.ts'
import type { ApiContext } from './context.ts'
import { fetchLags, sumIfAllKnown } from './lag.ts'
import { fetchHighWatermarks } from './leaders.ts'
import type { OperationResponse } from './operation.ts'
import type { groupOperations } from './operations/groups.ts'

export type OffsetRow = Omit<
  OperationResponse<(typeof groupOperations)['group']>['offsets'][number],
  keyof PartitionVerdict
>
type QueueFigures = NonNullable<OffsetRow['queue']>
type Place = Omit<OffsetRow, 'end' | 'lag' | 'queue'>

/** Sorted by topic and partition. */
export async function offsetRowsOf(
  context: ApiContext,
  group: DescribedGroup,
  coordinator: Coordinator,
): Promise<OffsetRow[]> {
  const rows = await (group.type === 'share' ? shareRows(context, group) : consumerRows(context, group, coordinator))
  const byTopic = new Map<string, Record<number, OffsetRow>>()
  // `Turns` yields to the event loop now and then, because a group may have thousands of partitions.
  for await (const row of new Turns(context.timers).each(rows)) {
    const ofTopic = byTopic.getOrInsertComputed(row.topic, () => ({}))
    ofTopic[row.partition] = row
  }
  const topics = [...byTopic].toSorted(([a], [b]) => compareByCodeUnit(a, b))
  // Integer keys are iterated in order, so thousands of partitions need no sorting.
  return topics.flatMap(([, ofTopic]) => Object.values(ofTopic))
}

async function consumerRows(
  context: ApiContext,
  { groupId, members }: DescribedGroup,
  coordinator: Coordinator,
): Promise<OffsetRow[]> {
  const turns = new Turns(context.timers)
  const timeoutMs = context.kafka.cluster.requestTimeoutMs
  const committed = await fetchCommitted(coordinator, groupId, null, timeoutMs)
  const places = new Map<string, Place>()
  for await (const { topic, partition, offset, metadata } of turns.each(committed)) {
    const place = { topic, partition, committed: offset, metadata, member: null }
    places.set(clientPartitionKey(place), place)
  }
  for (const { memberId, assignment } of members) {
    for await (const { topic, partition } of turns.each(assignment)) {
      const at = { topic, partition }
      const known = places.get(clientPartitionKey(at)) ?? { ...at, committed: null, metadata: null }
      places.set(clientPartitionKey(at), { ...known, member: memberId })
    }
  }
  for await (const at of turns.each(otherPartitions(context, [...places.values()]))) {
    places.set(clientPartitionKey(at), { ...at, committed: null, metadata: null, member: null })
  }
  const lags = await fetchLags(context, places.values())
  return Array.from(places.values(), (place) => ({
    ...place,
    end: lags.endOf(place),
    lag: lags.lagOf(place),
    queue: null,
  }))
}

function otherPartitions({ admin }: ApiContext, listed: readonly TopicPartition[]): TopicPartition[] {
  return partitionsWithoutCommit(listed, [], (topic) => admin.partitionCount(topic))
}

async function shareRows(context: ApiContext, { groupId }: DescribedGroup): Promise<OffsetRow[]> {
  const known = await findShareOffsets(context.kafka.readOnly, groupId)
  const progress = [...known, ...otherPartitions(context, known).map(emptyShareProgress)]
  const ends = await fetchHighWatermarks(context, progress)
  return progress.map(({ topic, partition, startOffset, lag, ...figures }) => ({
    topic,
    partition,
    committed: startOffset,
    metadata: null,
    member: null,
    lag,
    end: ends.get(clientPartitionKey({ topic, partition })) ?? null,
    queue: {
      waiting: waitingRecordsOf({ lag, inFlight: figures.inFlight }),
      inFlight: figures.inFlight,
      redelivered: figures.redelivered,
      archived: figures.archived,
      deadLettered: figures.deadLettered,
      deadLetterError: figures.deadLetterError,
      ...(figures.orderBlock && {
        orderBlock: { ...figures.orderBlock, message: describeOrderBlock(figures.orderBlock) },
      }),
    },
  }))
}

export function shareGroupTotals(rows: readonly OffsetRow[]): QueueFigures {
  const total = (name: Exclude<keyof QueueFigures, 'deadLetterError' | 'orderBlock'>): number | null =>
    sumIfAllKnown(rows.map(({ queue }) => queue?.[name] ?? null))
  return {
    waiting: total('waiting'),
    inFlight: total('inFlight'),
    redelivered: total('redelivered'),
    archived: total('archived'),
    deadLettered: total('deadLettered'),
    deadLetterError: rows.flatMap(({ queue }) => queue?.deadLetterError ?? [])[0] ?? null,
  }
}
