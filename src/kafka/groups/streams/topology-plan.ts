// Derives a streams group's plan from its topology and the existing topics: how many tasks each subtopology has, and
// how many partitions each internal (repartition or changelog) topic needs.
//
// The counts follow Kafka's rules, even where another rule would do, because an application may bring its internal
// topics from a Kafka cluster. Some counts also depend on the order in which the subtopologies are visited. Kafka's
// coordinator and its classic assignor each have their own order, so existing topics may have the count of any order.

import { StreamsStatusCode } from '#foundation/protocol/messages/streams-group-heartbeat.ts'
import { inputsOf, type InternalTopic, type Subtopology } from './topology.ts'

export interface StreamsStatus {
  readonly statusCode: number
  readonly statusDetail: string
}

export interface TopologyPlan {
  /** Why the group is not ready. Undefined if it is. */
  readonly status?: StreamsStatus
  /** True if the status is a fault of the topology itself, which heartbeats get as an error. */
  readonly isInvalid?: boolean
  /** By subtopology id. Empty unless the group is ready. */
  readonly taskCounts: ReadonlyMap<string, number>
  /** The internal topics to create, with their partition counts. */
  readonly missingTopics: readonly InternalTopic[]
}

type PartitionCountOf = (topic: string) => number | undefined

/** The repartition topics that a subtopology writes, and the largest count that is known among its inputs. */
interface Writer {
  readonly sinks: readonly string[]
  count: number
}

const { MISSING_SOURCE_TOPICS, INCORRECTLY_PARTITIONED_TOPICS, MISSING_INTERNAL_TOPICS } = StreamsStatusCode
const NAMES_SHOWN = 3

/**
 * `existingCountOf` returns undefined for a missing topic. `partitionsMax` limits the partitions of all inputs
 * together, and thereby the tasks.
 */
export function planTopology(
  subtopologies: readonly Subtopology[],
  existingCountOf: PartitionCountOf,
  partitionsMax: number,
): TopologyPlan {
  const isMissing = (topic: string): boolean => existingCountOf(topic) === undefined
  const missingSources = subtopologies.flatMap(({ sourceTopics }) => sourceTopics.filter(isMissing))
  if (missingSources.length > 0) {
    return notReady(MISSING_SOURCE_TOPICS, `Source topics ${summarizeTopics(missingSources)} are missing.`)
  }
  const counts = deriveRepartitionCounts(subtopologies, existingCountOf)
  if (typeof counts === 'string') return invalid(counts)
  adoptExistingCounts(subtopologies, counts, existingCountOf)
  const countOf = (topic: string): number => existingCountOf(topic) ?? counts.get(topic)!
  const conflict = alignCopartitionedTopics(subtopologies, counts, countOf)
  if (conflict !== undefined) return notReady(INCORRECTLY_PARTITIONED_TOPICS, conflict)

  const taskCounts = new Map<string, number>()
  const internalTopics = new Map<string, InternalTopic>()
  for (const subtopology of subtopologies) {
    const taskCount = Math.max(0, ...inputsOf(subtopology).map(countOf))
    if (taskCount === 0) return invalid(`Subtopology ${subtopology.subtopologyId} reads no topic.`)
    taskCounts.set(subtopology.subtopologyId, taskCount)
    for (const topic of subtopology.repartitionSourceTopics) {
      internalTopics.set(topic.name, { ...topic, partitions: topic.partitions || counts.get(topic.name)! })
    }
    for (const topic of subtopology.stateChangelogTopics) {
      internalTopics.set(topic.name, { ...topic, partitions: taskCount })
    }
  }
  const inputs = subtopologies.flatMap(inputsOf)
  // The limit may have been lowered since the topics were created, which must not end a running application.
  const existing = [...new Set(inputs)].reduce((sum, topic) => sum + (existingCountOf(topic) ?? 0), 0)
  if (inputs.reduce((sum, topic) => sum + countOf(topic), 0) > Math.max(partitionsMax, existing)) {
    return invalid(`The topology reads more than ${partitionsMax} partitions (chronik.partitions.max).`)
  }
  for (const { name, partitions } of internalTopics.values()) {
    if (isMissing(name) || countOf(name) === partitions) continue
    const detail = `The internal topic ${name} has ${countOf(name)} partitions, but needs ${partitions}.`
    return notReady(INCORRECTLY_PARTITIONED_TOPICS, `${detail} Reset the application, or use a new application.id.`)
  }
  const missingTopics = [...internalTopics.values()].filter(({ name }) => isMissing(name))
  if (missingTopics.length === 0) return { taskCounts, missingTopics }
  const names = summarizeTopics(missingTopics.map(({ name }) => name))
  return { ...notReady(MISSING_INTERNAL_TOPICS, `Internal topics are missing: ${names}`), missingTopics }
}

/** Lists the first few distinct topics, for a status. */
export function summarizeTopics(topics: readonly string[]): string {
  const sorted = [...new Set(topics)].toSorted()
  const rest = sorted.length > NAMES_SHOWN ? ` and ${sorted.length - NAMES_SHOWN} more` : ''
  return sorted.slice(0, NAMES_SHOWN).join(', ') + rest
}

function notReady(statusCode: number, statusDetail: string): TopologyPlan {
  return { status: { statusCode, statusDetail }, taskCounts: new Map(), missingTopics: [] }
}

function invalid(detail: string): TopologyPlan {
  return { ...notReady(INCORRECTLY_PARTITIONED_TOPICS, detail), isInvalid: true }
}

function statedCountsOf(subtopologies: readonly Subtopology[]): Map<string, number> {
  const topics = subtopologies.flatMap(({ repartitionSourceTopics }) => repartitionSourceTopics)
  return new Map(topics.filter(({ partitions }) => partitions > 0).map(({ name, partitions }) => [name, partitions]))
}

/** The subtopologies before any count is derived. `readers` lists them by the repartition topics that they read. */
function writersOf(
  subtopologies: readonly Subtopology[],
  stated: ReadonlyMap<string, number>,
  existingCountOf: PartitionCountOf,
): { readonly writers: Set<Writer>; readonly readers: ReadonlyMap<string, readonly Writer[]> } {
  const readers = new Map<string, Writer[]>()
  const writers = new Set<Writer>()
  for (const { sourceTopics, repartitionSourceTopics, repartitionSinkTopics } of subtopologies) {
    const writer = { sinks: repartitionSinkTopics, count: 0 }
    for (const topic of sourceTopics) writer.count = Math.max(writer.count, existingCountOf(topic) ?? 0)
    for (const { name } of repartitionSourceTopics) {
      writer.count = Math.max(writer.count, stated.get(name) ?? 0)
      readers.getOrInsertComputed(name, () => []).push(writer)
    }
    writers.add(writer)
  }
  return { writers, readers }
}

/**
 * A repartition topic without a stated count gets the largest count among its writer's inputs, as soon as any of those
 * is known. Returns an error message if a count stays unknown.
 */
function deriveRepartitionCounts(
  subtopologies: readonly Subtopology[],
  existingCountOf: PartitionCountOf,
): Map<string, number> | string {
  const counts = statedCountsOf(subtopologies)
  // A new count is passed to the topic's readers, because a chain of subtopologies may need one round for each link.
  const { writers, readers } = writersOf(subtopologies, counts, existingCountOf)
  for (let before = Infinity; writers.size < before;) {
    before = writers.size
    for (const writer of writers) {
      const { sinks, count } = writer
      if (count === 0) continue
      for (const topic of sinks) {
        if (counts.has(topic)) continue
        counts.set(topic, count)
        for (const reader of readers.get(topic) ?? []) reader.count = Math.max(reader.count, count)
      }
      writers.delete(writer)
    }
  }
  const unknown = subtopologies
    .flatMap(({ repartitionSourceTopics }) => repartitionSourceTopics)
    .find(({ name }) => !counts.has(name))
  if (unknown === undefined) return counts
  return `The partition count of the repartition topic ${unknown.name} can't be derived: no source topic leads to it.`
}

/**
 * Replaces a derived count in `counts` with the topic's existing count, if another order of the subtopologies can yield
 * that. If the topic is missing, as after a migration that has copied only the state, its reader's changelog decides.
 */
function adoptExistingCounts(
  subtopologies: readonly Subtopology[],
  counts: Map<string, number>,
  existingCountOf: PartitionCountOf,
): void {
  const topicsByCount = new Map<number, ReadonlySet<string>>()
  for (const subtopology of subtopologies) {
    const { repartitionSourceTopics, stateChangelogTopics } = subtopology
    const taskCount = Math.max(0, ...inputsOf(subtopology).map((topic) => existingCountOf(topic) ?? counts.get(topic)!))
    // A changelog that already fits says nothing about a smaller input, whose keys must stay with their state.
    const ofState = stateChangelogTopics
      .map(({ name }) => existingCountOf(name))
      .find((count) => count !== undefined && count !== taskCount)
    for (const { name } of repartitionSourceTopics) {
      const count = existingCountOf(name) ?? ofState
      if (count === undefined || count === counts.get(name)) continue
      const topics = topicsByCount.getOrInsertComputed(count, () =>
        topicsThatCanGet(count, subtopologies, existingCountOf),
      )
      if (topics.has(name)) counts.set(name, count)
    }
  }
}

/** A count passes from a subtopology's input to its sinks, unless a source topic or a stated count there is larger. */
function topicsThatCanGet(
  count: number,
  subtopologies: readonly Subtopology[],
  existingCountOf: PartitionCountOf,
): ReadonlySet<string> {
  const stated = statedCountsOf(subtopologies)
  const { writers, readers } = writersOf(subtopologies, stated, existingCountOf)
  const topics = new Set<string>()
  // The loop also visits the writers that it adds.
  const reached = new Set([...writers].filter((writer) => writer.count === count))
  for (const { sinks } of reached) {
    for (const topic of sinks) {
      if (stated.has(topic) || topics.has(topic)) continue
      topics.add(topic)
      for (const reader of readers.get(topic) ?? []) if (reader.count < count) reached.add(reader)
    }
  }
  return topics
}

/**
 * Gives the repartition topics of each copartition group one count, in `counts`. Returns a message if topics whose
 * count is fixed disagree.
 */
function alignCopartitionedTopics(
  subtopologies: readonly Subtopology[],
  counts: Map<string, number>,
  countOf: (topic: string) => number,
): string | undefined {
  const stated = statedCountsOf(subtopologies)
  // For a group without source topics, Kafka consults every stated count of the topology, even outside of the group.
  // One topic for each distinct count is enough to find the result.
  const statedAnywhere = [...new Map(Array.from(stated.keys(), (topic) => [countOf(topic), topic])).values()]
  for (const { copartitionGroups, sourceTopics, repartitionSourceTopics } of subtopologies) {
    for (const group of copartitionGroups) {
      const sources = group.sourceTopics.map((index) => sourceTopics[index]!)
      const repartitions = group.repartitionSourceTopics.map((index) => repartitionSourceTopics[index]!.name)
      if (sources.length + repartitions.length === 0) continue
      const fixed =
        sources.length > 0 ? [...sources, ...repartitions.filter((topic) => stated.has(topic))] : statedAnywhere
      const count = (fixed.length > 0 ? fixed : repartitions).reduce((max, topic) => Math.max(max, countOf(topic)), 0)
      const smaller = fixed.find((topic) => countOf(topic) < count)
      if (smaller !== undefined) {
        const larger = fixed.find((topic) => countOf(topic) === count)
        const found = `${smaller} has ${countOf(smaller)} and ${larger} has ${count}`
        return `Copartitioned topics need the same partition count, but ${found}.`
      }
      for (const topic of repartitions) counts.set(topic, count)
    }
  }
  return undefined
}
