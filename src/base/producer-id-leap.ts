// Keeps the producer ids of different clusters disjoint. A producer keeps its id when its cluster is replaced, and if two producers
// share an id, the batches of one are dropped as duplicates of the other's (decision 0029).
//
// To avoid another cluster's ids, the allocator skips ahead by `LEAP`, which is far more than any normal allocation. Nodes cache
// blocks of ids, so a node that sees such a gap above its cached block discards the block and requests a new one.

import { crc32c } from './crc32c.ts'

const LEAP = 2 ** 33
/**
 * The distance between the lowest producer ids of two clusters is a multiple of this value. Any 32-bit checksum times this value
 * stays within the first half of an era's id range (`controller.ts`).
 */
const CLUSTER_SPACING = 100

/** Producer ids from this value on are never assigned. They mark restored batches. */
export const RESTORED_PRODUCER_ID_MIN = 2 ** 52

/** The highest producer id that the allocator may skip to, which keeps it well below `RESTORED_PRODUCER_ID_MIN`. */
export const PRODUCER_ID_SKIP_TARGET_MAX = 3 * 2 ** 50

/** The lowest producer id that a cluster may assign. It is positive and derived pseudo-randomly from the cluster id. */
export const minProducerIdOfCluster = (clusterId: string): number =>
  1 + crc32c(new TextEncoder().encode(clusterId)) * CLUSTER_SPACING

/**
 * Returns the start of the next block of producer ids. `next` is the first unassigned id, and another cluster has used ids below
 * `usedBelow`.
 */
export function nextProducerIdBlockStart(next: number, usedBelow: number): number {
  return usedBelow > 0 && next < usedBelow + LEAP ? Math.max(next, usedBelow) + LEAP : next
}

/** Whether the allocator has skipped ahead since it handed out the id block that ends at `end`. `next` is the first unassigned id. */
export const isProducerIdBlockStale = (end: number, next: number): boolean => next - end >= LEAP / 2
