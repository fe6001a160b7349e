// The properties in which an Iceberg table records its takeovers. The new topic's log may lack some of the table's
// records.

type Properties = Readonly<Record<string, string>>

/** The ids of the topics that the table was written from before, oldest first, separated by commas. */
const EARLIER_TOPICS = 'chronik.earlier-topic-ids'
const EARLIER_TOPICS_MAX = 32
/**
 * Appended to the stored topic id of a table in an external catalog during a takeover. The id then matches no topic, so
 * writers of every version stop.
 */
export const TAKEOVER_SUFFIX = ':takeover'
/**
 * A row whose record the topic has lost keeps its offset, which the topic uses again. So the n-th takeover that keeps
 * such rows gives them the partition `-(n * LOST_PARTITION_STEP + partition)`, and partition and offset still identify
 * a row.
 */
export const LOST_PARTITION_STEP = 1_000_000
export const isLostPartition = (partition: number): boolean => partition <= -LOST_PARTITION_STEP
/** The number of those rows after the latest takeover. */
export const LOST_ROWS_PROPERTY = 'chronik.lost-rows'
/** The partitions in which a takeover could not tell where the table's records end and the topic's own begin. */
export const UNPROVEN_PARTITIONS_PROPERTY = 'chronik.unproven-partitions'
/**
 * Whether the table has had rows of transactions, which a restore may abort. Absent if unknown, as in a table of
 * version 0.4.
 */
export const TRANSACTIONAL_PROPERTY = 'chronik.transactional'

/** The ids of all topics that the table has been written from, as far as it remembers. The last is the current one. */
export function topicIdsOf(properties: Properties): string[] {
  const current = (properties['chronik.topic-id'] ?? '').replace(TAKEOVER_SUFFIX, '')
  return [...(properties[EARLIER_TOPICS]?.split(',') ?? []).filter((id) => id !== current), current]
}

/** The properties for a commit that gives the table to another topic. */
export const lineageProperties = (properties: Properties): Properties => ({
  [EARLIER_TOPICS]: topicIdsOf(properties).slice(-EARLIER_TOPICS_MAX).join(),
})
