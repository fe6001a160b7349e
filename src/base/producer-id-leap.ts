// Keeps the producer ids of different clusters disjoint. A producer keeps its id when its cluster is replaced, and if two producers
// share an id, the batches of one are dropped as duplicates of the other's (decision 0029).
//
// Nodes cache blocks of ids. The allocator therefore skips ahead much further than any normal allocation, and a node that sees it far
// above its cached block requests a new block.

import { crc32c } from './crc32c.ts'

const LEAP = 2 ** 33
/** Multiplied by any 32-bit checksum, this stays below half of the producer ids of one era (`controller.ts`). */
const CLUSTER_SPACING = 100

/** Producer ids from this value on are never assigned. They mark restored batches. */
export const RETIRED_PRODUCER_IDS_FROM = 2 ** 52

/** The allocator refuses to skip further than this, so it never reaches the retired ids. */
export const PRODUCER_ID_SKIP_MAX = 3 * 2 ** 50

/** The lowest producer id that a cluster may assign. It is positive and derived pseudo-randomly from the cluster id. */
export const producerIdFloor = (clusterId: string): number =>
  1 + crc32c(new TextEncoder().encode(clusterId)) * CLUSTER_SPACING

/**
 * Returns the start of the next block of producer ids. `next` is the first unassigned id, and another cluster has used ids below
 * `usedBelow`.
 */
export function nextProducerIdBlockStart(next: number, usedBelow: number): number {
  return usedBelow > 0 && next < usedBelow + LEAP ? Math.max(next, usedBelow) + LEAP : next
}

/** Whether the block that ends at `end` was allocated before a leap, given that the cluster has assigned all ids below `next`. */
export const isProducerIdBlockStale = (end: number, next: number): boolean => next - end >= LEAP / 2
