// `chronik link verify`: reads the topics of a cluster link from both clusters and compares them. It writes nothing,
// and may run beside the link. A promoted topic accepts client writes in the destination, so it is compared only up to
// the offset at which copying ended.

import { isLinked, isLinkStoppedPermanently } from '#foundation/base/features/topic-link.ts'
import { configsOfTopics } from '#clients/client/admin/configs.ts'
import { listTopics } from '#clients/client/admin/topics.ts'
import { KafkaError, RequestError } from '#clients/client/client-error.ts'
import type { Cluster, TopicInfo } from '#clients/client/cluster.ts'
import { findOffsets, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { BadBatchError } from '#foundation/records/read.ts'
import { describeLinks } from '../link-state.ts'
import type { LinkedTopic } from '../link-types.ts'
import { isCompacted } from '../metadata/config-translation.ts'
import type { LinkScope } from '../metadata/scope.ts'
import { readStoredBatches } from '#clients/client/consumer/stored-batches.ts'
import { mapConcurrently } from './map-concurrently.ts'
import { compareLogs, type LogComparison } from './compare-logs.ts'
import { lateWritesMessage } from './left-behind.ts'
import { hasOnlyMarkers } from './only-markers.ts'

export interface TopicComparison {
  readonly topic: string
  readonly equalRecords: number
  /** Offsets of the source that are not copied yet, or lie behind an open transaction. */
  readonly notCompared: number
  /**
   * Each partition's first difference, and its source offsets beyond a promoted copy. A null partition means the whole
   * topic.
   */
  readonly differences: readonly { readonly partition: number | null; readonly message: string }[]
}

interface Subject extends TopicPartition {
  readonly link: LinkedTopic
  readonly isCompacted: boolean
}

type VerifiedPartition = LogComparison & { readonly notCompared: number; readonly late: string | null }

/** A comparison starts over if retention deletes the records that it is reading. */
const ATTEMPTS_MAX = 5

/** Returns one result per topic, sorted by name. Throws LinkError and the client's errors. */
export async function verifyLink(
  scope: LinkScope,
  onProgress: (done: number, total: number) => void,
): Promise<TopicComparison[]> {
  const links = (await describeLinks(scope.destination)).filter(
    ({ sourceClusterId }) => sourceClusterId === scope.sourceClusterId,
  )
  const copies = new Map(links.map((link) => [link.name, link]))
  const listed = (await listTopics(scope.source)).filter(({ internal }) => !internal)
  const originals = new Map(listed.map((topic) => [topic.name, topic]))
  const names = [...new Set([...originals.keys(), ...copies.keys()])].filter(scope.includesTopic).toSorted()
  const problemOf = (name: string): string | undefined => whyIncomparable(originals.get(name), copies.get(name))
  const comparable = names.filter((name) => problemOf(name) === undefined)
  const configs = await Promise.all(
    [scope.source, scope.destination].map((cluster) => configsOfTopics(cluster, comparable)),
  )
  const subjects = comparable.flatMap((topic) =>
    originals.get(topic)!.partitions.map(({ partition }) => ({
      topic,
      partition,
      link: copies.get(topic)!,
      isCompacted: configs.some((side) => {
        const entries = side.get(topic)
        return Array.isArray(entries) && isCompacted(entries)
      }),
    })),
  )
  let done = 0
  const results = await mapConcurrently(subjects, async (subject) => {
    const result = await verifyPartition(scope, subject)
    onProgress(++done, subjects.length)
    return { ...subject, ...result }
  })
  const byTopic = Map.groupBy(results, ({ topic }) => topic)
  return names.map((topic) => {
    const partitions = byTopic.get(topic) ?? []
    return {
      topic,
      equalRecords: partitions.reduce((sum, { records }) => sum + records, 0),
      notCompared: partitions.reduce((sum, { notCompared }) => sum + notCompared, 0),
      differences: [
        { partition: null, difference: problemOf(topic) ?? null },
        ...partitions.flatMap((partition) => [partition, { ...partition, difference: partition.late }]),
      ].flatMap(({ partition, difference }) => (difference === null ? [] : { partition, message: difference })),
    }
  })
}

function whyIncomparable(original: TopicInfo | undefined, copy: LinkedTopic | undefined): string | undefined {
  if (copy === undefined) return 'it is not linked'
  if (original === undefined) return 'the source no longer has it'
  if (original.errorCode !== 0) return new KafkaError(original.errorCode, 'the source').message
  if (![original.topicId, ZERO_UUID].includes(copy.sourceTopicId))
    return 'it was deleted and created again in the source'
  const { length } = original.partitions
  return length > copy.partitionCount
    ? `it has ${length} partitions in the source and ${copy.partitionCount} here`
    : undefined
}

async function verifyPartition(scope: LinkScope, subject: Subject): Promise<VerifiedPartition> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await comparePartition(scope, subject)
    } catch (error) {
      if (error instanceof BadBatchError) return { records: 0, notCompared: 0, late: null, difference: error.message }
      const isOvertaken = error instanceof KafkaError && error.error === 'OFFSET_OUT_OF_RANGE'
      if (isOvertaken && attempt < ATTEMPTS_MAX) continue
      if (!(error instanceof KafkaError || error instanceof RequestError)) throw error
      const difference = `it could not be compared: ${error.message}`
      return { records: 0, notCompared: 0, late: null, difference }
    }
  }
}

async function comparePartition({ source, destination }: LinkScope, subject: Subject): Promise<VerifiedPartition> {
  // Read the copy's bounds first, so that they cannot exceed the source's, which are read later.
  const inDestination = await boundsOf(destination, subject)
  const inSource = await boundsOf(source, subject)
  const isPromoted = !isLinked(subject.link)
  const reported = subject.link.partitions.get(subject.partition)
  const copiedEnd = isPromoted ? (reported?.copiedEnd ?? 0) : inDestination.end
  const start = Math.max(inDestination.start, inSource.start)
  const end = Math.min(copiedEnd, inDestination.stable, inSource.stable)
  let { records, difference }: LogComparison =
    start >= end
      ? { records: 0, difference: null }
      : await compareLogs(
          () => [readStoredBatches(source, subject, start), readStoredBatches(destination, subject, start)],
          { ...subject, start, end },
        )
  if (copiedEnd > inSource.end) {
    difference ??= `the copy ends at offset ${copiedEnd}, and the source at ${inSource.end}`
  }
  if (!isPromoted && inDestination.start > inSource.start) {
    difference ??= `the copy begins at offset ${inDestination.start}, and the source at ${inSource.start}`
  }
  if (inDestination.stable < copiedEnd && copiedEnd === inSource.stable && inSource.stable === inSource.end) {
    difference ??= `the transaction at offset ${inDestination.stable} is open only here`
  }
  if (reported !== undefined && isLinkStoppedPermanently(reported)) difference ??= reported.stopped
  const isLonger = isPromoted && copiedEnd < inSource.end
  // Late markers hold no records. The comparison has already found any that ends a copied transaction differently.
  const hasLateMarkers = isLonger && (await hasOnlyMarkers(source, { ...subject, from: copiedEnd, to: inSource.end }))
  const late = isLonger && !hasLateMarkers ? lateWritesMessage(copiedEnd, inSource.end) : null
  const notCompared = Math.max(0, (hasLateMarkers ? copiedEnd : inSource.end) - Math.max(start, end))
  return { records, difference, late, notCompared }
}

async function boundsOf(cluster: Cluster, { topic, partition }: TopicPartition) {
  // Read the end offset first, so that the last stable offset reflects every marker below it.
  const [end] = await findOffsets(cluster, [{ topic, partition, at: 'end' }])
  const [[start], [stable]] = await Promise.all([
    findOffsets(cluster, [{ topic, partition, at: 'beginning' }]),
    findOffsets(cluster, [{ topic, partition, at: 'end' }], undefined, 'read_committed'),
  ])
  return { start: start!.offset, stable: stable!.offset, end: end!.offset }
}
