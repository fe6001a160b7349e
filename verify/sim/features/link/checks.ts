// Compares the destination with the source, as consumers see them.

import { isDeepStrictEqual } from 'node:util'
import type { PartitionLink } from '../../../../src/base/topic-link.ts'
import { listTopics } from '../../../../src/client/admin/topics.ts'
import type { Cluster } from '../../../../src/client/cluster.ts'
import type { TopicPartition } from '../../../../src/client/partition-offsets.ts'
import {
  committedAt,
  type DumpedRecord,
  dumpLog,
  type LogDump,
  writeBatch,
} from '../../../../src/server/testing/linked.ts'
import { COMPACTED, GROUP, PLAIN, SHARED_PRODUCER } from './workload.ts'
import type { LinkWorld } from './pair.ts'

export const nameOf = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`

export async function placesOf(client: Cluster): Promise<TopicPartition[]> {
  const topics = (await listTopics(client)).filter(({ internal }) => !internal)
  return topics.flatMap(({ name: topic, partitions }) => partitions.map(({ partition }) => ({ topic, partition })))
}

/** Each replica compacts at its own pace, so only the latest value of each key is comparable. */
function comparable({ topic }: TopicPartition, dump: LogDump): LogDump {
  if (topic !== COMPACTED.topic) return dump
  const latest = new Map(dump.records.map((record) => [record.key, { ...record, crc: 0 }]))
  return { ...dump, records: [...latest.values()].toSorted((a, b) => a.offset - b.offset) }
}

/** The first difference between the clusters in records, transaction outcomes, log bounds or group offsets. */
export async function findDifference(world: LinkWorld): Promise<string | undefined> {
  const { from, to } = world
  const places = await placesOf(from)
  if (!isDeepStrictEqual(places, await placesOf(to))) return 'the partitions differ'
  for (const place of places) {
    for (const isolation of ['read_uncommitted', 'read_committed'] as const) {
      const original = comparable(place, await dumpLog(from, place, isolation))
      const copy = comparable(place, await dumpLog(to, place, isolation))
      world.coverage['records compared'] += copy.records.length
      if (!isDeepStrictEqual(original, copy))
        return `${nameOf(place)}, ${isolation}: ${summary(copy)} instead of ${summary(original)}`
    }
    const [original, copy] = [await committedAt(from, GROUP, place), await committedAt(to, GROUP, place)]
    if (original !== copy) return `${nameOf(place)}: the group is at ${copy} instead of ${original}`
  }
  const { end, records } = await dumpLog(to, COMPACTED)
  world.coverage['offsets compacted'] += end - records.length
  return undefined
}

const summary = ({ start, end, records }: LogDump): string => `${records.length} records from ${start} to ${end}`

export function isPrefix(copy: LogDump, original: LogDump): boolean {
  const shared = ({ offset }: DumpedRecord): boolean =>
    offset >= Math.max(copy.start, original.start) && offset < copy.end
  return copy.end <= original.end && isDeepStrictEqual(copy.records.filter(shared), original.records.filter(shared))
}

/** After a failover, the log is a prefix of the source's followed by abort markers, and has not grown since it was sealed. */
export async function checkFailedOver(
  world: LinkWorld,
  place: TopicPartition,
  { end: sealedAt, copiedEnd }: PartitionLink,
): Promise<void> {
  const { from, to } = world
  const fail = (text: string): void => world.report('copy-differs', nameOf(place), text)
  const [copy, stable] = [await dumpLog(to, place), await dumpLog(to, place, 'read_committed')]
  if (copy.end !== sealedAt) fail(`the log ends at ${copy.end}, but was sealed at ${sealedAt}`)
  if (stable.end !== copy.end) fail(`a transaction is still open at offset ${stable.end}`)
  const committed = (await committedAt(to, GROUP, place)) ?? 0
  if (committed > copy.end) fail(`the group is at ${committed}, beyond the log end ${copy.end}`)
  if (place.topic === COMPACTED.topic) return
  const isData = ({ value }: DumpedRecord): boolean => value !== 'marker'
  const end = (copy.records.findLast(isData)?.offset ?? -1) + 1
  if (end > copiedEnd) fail(`offset ${end - 1} lies beyond the stored end of the copy`)
  if (!isPrefix({ ...copy, end: copiedEnd }, await dumpLog(from, place)))
    fail("the log is not a prefix of the source's")
  const original = await dumpLog(from, place, 'read_committed')
  const visible = new Set(original.records.map(({ offset }) => offset))
  const leaked = stable.records.filter(isData).find(({ offset }) => offset >= original.start && !visible.has(offset))
  if (leaked !== undefined) fail(`offset ${leaked.offset} is committed, but the source aborted it`)
}

/** A producer with the id and sequence of a copied batch is stored once, also if it retries after a crash. */
export async function checkSharedProducerId(world: LinkWorld): Promise<void> {
  const value = 'of the destination'
  for (let attempt = 0; attempt < 2; attempt++) {
    if (world.chance.chance(0.5)) world.crash(world.destination, 0)
    await world.untilServing()
    await dumpLog(world.to, PLAIN)
    await writeBatch(world.to, PLAIN, [value], { producer: SHARED_PRODUCER })
  }
  const { length } = (await dumpLog(world.to, PLAIN)).records.filter((record) => record.value === value)
  if (length !== 1) world.report('record-lost', nameOf(PLAIN), `an acknowledged record is stored ${length} times`)
}
