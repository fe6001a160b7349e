// Compares the destination with the source, as consumers see them.

import { isDeepStrictEqual } from 'node:util'
import { LINK_STATE_TOPIC } from '#foundation/base/features/link-status.ts'
import type { PartitionLink } from '#foundation/base/features/topic-link.ts'
import { listTopics } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { TopicPartition } from '#clients/client/partition-offsets.ts'
import { type DumpedRecord, dumpLog, type LogDump, writeBatch } from '#node/server/testing/linked.ts'
import { formatTopicPartition } from '../../client/client.ts'
import { groupOffsetOf } from '../../client/group-offsets.ts'
import type { LinkedClusterPair } from './pair.ts'
import { COMPACTED_PARTITION, PLAIN_PARTITION } from './plan.ts'
import { COLLIDING_PRODUCER_IDENTITY } from './workload.ts'

const isData = ({ value }: DumpedRecord): boolean => value !== 'marker'

async function placesOf(
  { includesTopic }: LinkedClusterPair,
  client: Cluster,
  isSource: boolean,
): Promise<TopicPartition[]> {
  const topics = (await listTopics(client)).filter(
    ({ name, internal }) => !internal && (isSource ? includesTopic(name) : name !== LINK_STATE_TOPIC),
  )
  return topics.flatMap(({ name: topic, partitions }) => partitions.map(({ partition }) => ({ topic, partition })))
}

function isCompacted({ world }: LinkedClusterPair, { topic }: TopicPartition): boolean {
  const configs = world.topics.find(({ name }) => name === topic)?.configs
  return topic === COMPACTED_PARTITION.topic || configs?.['cleanup.policy'] === 'compact'
}

/** Reduces a dump to the latest value of each key, so that logs can be compared however far each has been compacted. */
function latestOf(dump: LogDump): LogDump {
  const latest = new Map(dump.records.filter(isData).map((record) => [record.key, { ...record, crc: 0 }]))
  return { ...dump, records: [...latest.values()].toSorted((a, b) => a.offset - b.offset) }
}

/** The first difference between the clusters in records, transaction outcomes, log bounds or group offsets. */
export async function findDifference(pair: LinkedClusterPair): Promise<string | undefined> {
  const { from, to, world } = pair
  const places = await placesOf(pair, from, true)
  if (!isDeepStrictEqual(places, await placesOf(pair, to, false))) return 'the partitions differ'
  for (const place of places) {
    const comparable = isCompacted(pair, place) ? latestOf : (dump: LogDump) => dump
    for (const isolation of ['read_uncommitted', 'read_committed'] as const) {
      // Skip read_uncommitted for other features' compacted topics, because the two clusters remove aborted records at different times.
      if (isolation === 'read_uncommitted' && comparable === latestOf && place.topic !== COMPACTED_PARTITION.topic)
        continue
      const original = comparable(await dumpLog(from, place, isolation))
      const copy = comparable(await dumpLog(to, place, isolation))
      world.count('records compared', copy.records.length)
      if (!isDeepStrictEqual(original, copy)) {
        return `${formatTopicPartition(place)}, ${isolation}: ${summary(copy)} instead of ${summary(original)}`
      }
    }
    for (const group of pair.groups) {
      const [original, copy] = [await groupOffsetOf(from, group, place), await groupOffsetOf(to, group, place)]
      if (original !== copy)
        return `${formatTopicPartition(place)}: the group ${group.name} is at ${copy} instead of ${original}`
    }
  }
  const { end, records } = await dumpLog(to, COMPACTED_PARTITION)
  world.count('offsets compacted', end - records.length)
  return undefined
}

const summary = ({ start, end, records }: LogDump): string => `${records.length} records from ${start} to ${end}`

export function isPrefix(copy: LogDump, original: LogDump): boolean {
  const shared = ({ offset }: DumpedRecord): boolean =>
    offset >= Math.max(copy.start, original.start) && offset < copy.end
  return copy.end <= original.end && isDeepStrictEqual(copy.records.filter(shared), original.records.filter(shared))
}

/**
 * Checks that after a failover the destination's log is a prefix of the source's plus abort markers, and that no record was copied
 * afterwards.
 */
export async function checkFailedOver(
  pair: LinkedClusterPair,
  place: TopicPartition,
  { end: sealedAt, copiedEnd }: PartitionLink,
): Promise<void> {
  const { from, to } = pair
  const fail = (text: string): void => pair.report('copy-differs', formatTopicPartition(place), text)
  const isScheduled = pair.world.topics.some((topic) => topic.name === place.topic && topic.isScheduled)
  // The destination delivers the pending schedules, so such a log grows beyond its seal.
  const sealed = (dump: LogDump): LogDump =>
    isScheduled
      ? { ...dump, end: Math.min(dump.end, sealedAt), records: dump.records.filter(({ offset }) => offset < sealedAt) }
      : dump
  const [copy, stable] = [sealed(await dumpLog(to, place)), sealed(await dumpLog(to, place, 'read_committed'))]
  if (copy.end !== sealedAt) fail(`the log ends at ${copy.end}, but was sealed at ${sealedAt}`)
  if (stable.end !== copy.end) fail(`a transaction is still open at offset ${stable.end}`)
  for (const group of pair.groups) {
    const offset = (await groupOffsetOf(to, group, place)) ?? 0
    if (offset > copy.end) fail(`the group ${group.name} is at ${offset}, beyond the log end ${copy.end}`)
  }
  if (isCompacted(pair, place)) return
  const end = (copy.records.findLast(isData)?.offset ?? -1) + 1
  if (end > copiedEnd) fail(`offset ${end - 1} lies beyond the stored end of the copy`)
  if (!isPrefix({ ...copy, end: copiedEnd }, await dumpLog(from, place)))
    fail("the log is not a prefix of the source's")
  const original = await dumpLog(from, place, 'read_committed')
  const visible = new Set(original.records.map(({ offset }) => offset))
  const leaked = stable.records.filter(isData).find(({ offset }) => offset >= original.start && !visible.has(offset))
  if (leaked !== undefined) fail(`offset ${leaked.offset} is committed, but the source aborted it`)
}

/**
 * Checks that a new batch is stored exactly once, even if it reuses a copied batch's producer id and sequence and is retried after a
 * crash.
 */
export async function checkProducerIdCollision(pair: LinkedClusterPair): Promise<void> {
  const value = 'of the destination'
  for (let attempt = 0; attempt < 2; attempt++) {
    if (pair.chance.chance(0.5)) pair.crash(pair.destination, 0)
    await pair.untilServing()
    await dumpLog(pair.to, PLAIN_PARTITION)
    await writeBatch(pair.to, PLAIN_PARTITION, [value], { producer: COLLIDING_PRODUCER_IDENTITY })
  }
  const { length } = (await dumpLog(pair.to, PLAIN_PARTITION)).records.filter((record) => record.value === value)
  if (length !== 1)
    pair.report(
      'record-lost',
      formatTopicPartition(PLAIN_PARTITION),
      `an acknowledged record is stored ${length} times`,
    )
}
