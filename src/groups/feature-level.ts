// Older builds skip the records that they do not know, and would expire the offsets of a group that they can't see. So a feature that
// writes new records to `__consumer_offsets` is refused until every node supports it.

import { ErrorCode } from '../protocol/error-codes.ts'
import type { GroupMetadataPort } from './group-api.ts'
import { GroupError } from './group-batch.ts'

/** Undefined if the level is active. UNSUPPORTED_VERSION is fatal to most clients, so it is never answered from stale metadata. */
export async function checkLevel(
  metadata: GroupMetadataPort,
  level: number,
  feature: string,
): Promise<GroupError | undefined> {
  if (metadata.level() >= level) return undefined
  const isCurrent = await metadata.caughtUp()
  if (metadata.level() >= level) return undefined
  if (!isCurrent) return new GroupError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
  const message = `${feature} needs feature level ${level}. Upgrade all nodes, then run "chronik cluster upgrade".`
  return new GroupError(ErrorCode.UNSUPPORTED_VERSION, message)
}
