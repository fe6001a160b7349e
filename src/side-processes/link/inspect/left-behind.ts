// Finds the differences that outlast a promotion: source topics that were never linked, records that reached the source
// too late, and group offsets that only the destination has. A partition counts as sealed only if its promotion
// appended markers.

import { isLinked } from '#foundation/base/features/topic-link.ts'
import type { GroupCommittedOffsets } from '#clients/client/admin/all-offsets.ts'
import { listTopics } from '#clients/client/admin/topics.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { readAllSourceGroupOffsets } from '../copy/source-groups.ts'
import { listTopicsAwaitingLeaders } from '../copy/source-topics.ts'
import { describeLinks } from '../link-state.ts'
import type { PromotionObstacle } from '../link-types.ts'
import type { LinkScope } from '../metadata/scope.ts'
import { mapConcurrently } from './map-concurrently.ts'
import { hasOnlyMarkers } from './only-markers.ts'

export interface UncopiedSourceData {
  readonly notLinked: readonly string[]
  /** Why each topic in `notLinked` keeps the others from being promoted. */
  readonly obstacles: readonly PromotionObstacle[]
  /** The `obstacles` of topics whose name belongs to a different topic in the destination. */
  readonly shadowed: readonly PromotionObstacle[]
  /** Partitions of promoted topics that have records in the source which were never copied. */
  readonly late: readonly PromotionObstacle[]
}

const SHADOWED =
  'not linked, because this cluster has another topic of that name; to link it, delete it here and lose its records'
const UNCHECKED = 'it has no leader in the source, so late writes are not known'

export const lateWritesMessage = (copiedEnd: number, sourceEnd: number): string =>
  `offsets ${copiedEnd} to ${sourceEnd - 1} are only in the source, written after the promotion or lost in a failover`

/** Throws LinkError and the client's errors. */
export async function findUncopiedSourceData({
  source,
  destination,
  includesTopic,
  sourceClusterId,
}: LinkScope): Promise<UncopiedSourceData> {
  const existing = new Set((await listTopics(destination)).map(({ name }) => name))
  // Read the links after the topics, so that a topic the link creates in between is not mistaken for an unrelated one.
  const links = new Map((await describeLinks(destination)).map((link) => [link.name, link]))
  const chosen = (await listTopics(source)).filter(({ name, internal }) => !internal && includesTopic(name))
  const notLinked = chosen
    .map(({ name }) => name)
    .filter((name) => links.get(name)?.sourceClusterId !== sourceClusterId)
  const isPromoted = (name: string): boolean => includesTopic(name) && links.has(name) && !isLinked(links.get(name))
  const led = chosen.some(({ name }) => isPromoted(name)) ? await listTopicsAwaitingLeaders(source, isPromoted) : []
  const all = led.flatMap(({ name: topic, topicId, partitions }) => {
    const link = links.get(topic)
    if (link === undefined || isLinked(link) || ![topicId, ZERO_UUID].includes(link.sourceTopicId)) return []
    return partitions.map(({ partition, leader }) => ({
      leader,
      topic,
      partition,
      at: 'end' as const,
      end: link.partitions.get(partition)?.copiedEnd ?? 0,
      wasSealed: link.partitions.get(partition)?.end !== link.partitions.get(partition)?.copiedEnd,
    }))
  })
  const promoted = all.filter(({ leader }) => leader >= 0)
  const unknown = all.flatMap(({ topic, partition, leader }): PromotionObstacle[] =>
    leader >= 0 ? [] : [{ kind: 'written', topic, partition, message: UNCHECKED }],
  )
  const ends = await findOffsets(source, promoted)
  const longer = promoted
    .map(({ topic, partition, end, wasSealed }, i) => ({ topic, partition, from: end, to: ends[i]!.offset, wasSealed }))
    .filter(({ from, to }) => to > from)
  const late = await mapConcurrently(longer, async (range): Promise<PromotionObstacle[]> => {
    // A marker may commit a transaction that a failover has aborted here.
    if (!range.wasSealed && (await hasOnlyMarkers(source, range))) return []
    const { topic, partition, from, to } = range
    return [{ kind: 'written', topic, partition, message: lateWritesMessage(from, to) }]
  })
  const obstacles = notLinked.map((topic): PromotionObstacle => ({
    kind: 'not-linked',
    topic,
    partition: null,
    message: existing.has(topic) ? SHADOWED : 'in the source, but never linked',
  }))
  return {
    notLinked,
    obstacles,
    shadowed: obstacles.filter(({ topic }) => existing.has(topic)),
    late: [...late.flat(), ...unknown],
  }
}

/** The groups that have an offset in the selected topics only in the destination. Throws the client's errors. */
export async function findGroupsOnlyInDestination({
  source,
  destination,
  includesTopic,
}: LinkScope): Promise<string[]> {
  const keysOf = ({ group, topics }: GroupCommittedOffsets): string[] =>
    topics
      .filter(({ name }) => includesTopic(name))
      .flatMap(({ name, partitions }) => partitions.map(({ partition }) => `${name} ${partition} ${group}`))
  // The source is read last, so that it has every offset that a running link has copied.
  const inDestination = await readAllSourceGroupOffsets(destination)
  const inSource = await readAllSourceGroupOffsets(source)
  const known = new Set(inSource.committed.flatMap(keysOf))
  return inDestination.committed
    .filter((offsets) => !inSource.unreadable.has(offsets.group) && keysOf(offsets).some((key) => !known.has(key)))
    .map(({ group }) => group)
}
