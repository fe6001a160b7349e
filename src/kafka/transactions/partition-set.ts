// The partitions of a transaction, packed into one string: ` orders,0,5, ledger,1,`. Every replica of
// `__transaction_state` keeps a set for each open transaction, and as a Map of arrays it would take more memory than
// all the rest of the id's state.

import { assert } from '#foundation/base/assert.ts'
import type { Brand } from '#foundation/base/brand.ts'

export type PartitionSet = Brand<string, 'PartitionSet'>

type PartitionsByTopic = Iterable<readonly [topic: string, indexes: readonly number[]]>

export const EMPTY_PARTITION_SET = '' as PartitionSet

/** Whether the name can be packed. Valid topic names always can, because they contain no space or comma. */
export function isPackableTopicName(topic: string): boolean {
  return topic !== '' && !/[ ,]/.test(topic)
}

/** The input may repeat topics and partitions. */
export function packPartitions(partitions: PartitionsByTopic): PartitionSet {
  const byTopic = new Map<string, Set<number>>()
  for (const [topic, indexes] of partitions) {
    assert(indexes.length === 0 || isPackableTopicName(topic), 'a transaction names an invalid topic')
    for (const index of indexes) byTopic.set(topic, (byTopic.get(topic) ?? new Set<number>()).add(index))
  }
  // Build the string with `join`, because V8 then creates a flat string that holds no references to its parts.
  const parts = [...byTopic].flatMap(([topic, indexes]) => [` ${topic}`, ...indexes])
  return [...parts, ''].join(',') as PartitionSet
}

export function unpackPartitions(set: PartitionSet): [topic: string, indexes: number[]][] {
  const [, ...topics] = set.split(' ')
  return topics.map((text) => {
    const [topic = '', ...indexes] = text.slice(0, -1).split(',')
    return [topic, indexes.map(Number)]
  })
}

export function hasPartition(set: PartitionSet, topic: string, partition: number): boolean {
  const from = isPackableTopicName(topic) ? set.indexOf(` ${topic},`) : -1
  if (from === -1) return false
  const to = set.indexOf(' ', from + 1)
  return set.slice(from, to === -1 ? undefined : to).includes(`,${partition},`)
}

export function countPartitions(set: PartitionSet): number {
  return unpackPartitions(set).reduce((count, [, indexes]) => count + indexes.length, 0)
}
