// How a running client notices that a topic has gained or lost partitions, and which responses say nothing about that.

import { asLeaderEpoch } from '#foundation/base/brand.ts'
import { epochEraOf } from '#foundation/base/era.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ResponseOf } from '#foundation/protocol/message.ts'
import type { metadata } from '#foundation/protocol/messages/metadata.ts'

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

/**
 * A Kafka broker with ZooKeeper responds before it has heard from the controller, and then reports every topic as
 * unknown.
 */
export function isFromStartingBroker({ errorCode, brokers, controllerId }: ResponseOf<typeof metadata>): boolean {
  return errorCode === ErrorCode.NONE && brokers.length === 0 && controllerId < 0
}
