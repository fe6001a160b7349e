// What a node reports about a rollback, for its peers, the cluster status and the console (law R16 in docs/laws.md).
// Replicated partitions recover from other nodes. A single-replica partition is *shortened*: it loses whatever was
// written after the snapshot.

/** An operator creates this file in a data directory that was restored from a snapshot. The next start removes it. */
export const ROLLED_BACK_FILE = 'rolled-back'

/** How many single-replica partitions a report names. The node's log names all. */
export const SHORTENED_PARTITIONS_MAX = 20

export interface NodeRollback {
  /** By the node's wall clock. */
  readonly detectedAtMs: number
  /** The peer that had seen the node in a later state. Null if an operator has declared the rollback. */
  readonly detectedBy: number | null
  /**
   * The partitions that have no other replica, and so have lost whatever was written to them after the snapshot. Null
   * until the node has the current metadata.
   */
  readonly shortened: { readonly count: number; readonly partitions: readonly ShortenedPartition[] } | null
}

export interface ShortenedPartition {
  /** Null if the caller may not describe the topic. */
  readonly topic: string | null
  readonly partition: number
  /** The log end offset in the snapshot. Null if the node has served the partition before the rollback was detected. */
  readonly endOffset: number | null
}

export const formatShortened = ({ topic, partition, endOffset }: ShortenedPartition): string =>
  `${topic ?? '(hidden)'}-${partition}${endOffset === null ? '' : ` from offset ${endOffset}`}`

/** Continues a sentence that begins with the node's name. */
export function describeRollback(
  { detectedAtMs, detectedBy, shortened }: NodeRollback,
  formatTime: (ms: number) => string,
): string {
  const how = detectedBy === null ? 'declared by an operator' : `detected by node ${detectedBy}`
  const what = `was rolled back to an older copy of its data directory (${how} at ${formatTime(detectedAtMs)})`
  if (shortened === null) return `${what}, and is recovering`
  const { count, partitions } = shortened
  if (count === 0) return `${what}; it holds no single-replica partition`
  const more = count > partitions.length ? `, and ${count - partitions.length} more in the node's log` : ''
  const names = partitions.map(formatShortened).join(', ')
  return `${what}; any later records of its single-replica partitions are lost: ${names}${more}`
}
