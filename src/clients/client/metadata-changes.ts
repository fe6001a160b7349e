// How a running client notices that a topic has gained or lost partitions.

import { asLeaderEpoch } from '#foundation/base/brand.ts'
import { epochEraOf } from '#foundation/base/era.ts'

/**
 * metadata.max.age.ms: how long a running client may overlook added partitions. Large responses are requested less
 * often.
 */
export function metadataAgeMsMax(partitions: number): number {
  return Math.max(1_000, partitions)
}

/** A rollback of the metadata is one of every disk, so it begins an era in partition 0 too. */
export function hasLostRecords({
  partitions: [first],
}: {
  readonly partitions: readonly { readonly leaderEpoch: number }[]
}): boolean {
  return epochEraOf(asLeaderEpoch(first?.leaderEpoch ?? 0)) > 0
}
