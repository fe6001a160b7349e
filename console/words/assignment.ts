// A member's partitions in one short line: `orders 0–3, 7; payments 1`.

import { count } from './format.ts'

const TOPICS_MAX = 5
const RANGES_MAX = 8

export function assignmentText(partitions: readonly { readonly topic: string; readonly partition: number }[]): string {
  const byTopic = new Map<string, number[]>()
  for (const { topic, partition } of partitions) {
    if (!byTopic.has(topic)) byTopic.set(topic, [])
    byTopic.get(topic)?.push(partition)
  }
  const topics = [...byTopic].toSorted(([a], [b]) => (a < b ? -1 : 1))
  const shown = topics.slice(0, TOPICS_MAX).map(([topic, list]) => `${topic} ${rangesText(list)}`)
  if (topics.length > TOPICS_MAX) shown.push(`and ${count(topics.length - TOPICS_MAX)} more`)
  return shown.length === 0 ? 'none' : shown.join('; ')
}

function rangesText(partitions: readonly number[]): string {
  const ranges: { first: number; last: number }[] = []
  for (const partition of partitions.toSorted((a, b) => a - b)) {
    const range = ranges.at(-1)
    if (range?.last === partition - 1) range.last = partition
    else ranges.push({ first: partition, last: partition })
  }
  const shown = ranges.slice(0, RANGES_MAX).map(({ first, last }) => (first === last ? `${first}` : `${first}–${last}`))
  return [...shown, ...(ranges.length > RANGES_MAX ? ['…'] : [])].join(', ')
}
