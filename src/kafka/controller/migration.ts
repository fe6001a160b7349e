// Raises the metadata of a stopped cluster of an earlier version to the oldest running feature level (decision 0247).
// Unlike an upgrade (`levels.ts`), this needs only a majority, because nodes refuse a peer that lacks the level.

import { STRICT_REACH_LEVEL, storedAclReachOf } from '#foundation/base/features/acl-reach.ts'
import type { FeatureLevelRange } from '#foundation/base/format-level.ts'
import { aclReachRecord } from './acl-reach.ts'
import { commandError } from './commands.ts'
import { activeFeatureLevelOf, type MetadataImage } from './metadata/metadata-image.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'

/** The result of a command that arrives before the migration. Callers retry it. */
export const MIGRATING = commandError('NOT_CONTROLLER', 'The metadata of an earlier version is not migrated yet.')

/** Also true while a node replays the early records of a cluster that is past the migration. */
export const isMigrationDue = (image: MetadataImage, known: FeatureLevelRange): boolean =>
  activeFeatureLevelOf(image) < known.min

/**
 * Whether the metadata leaves open if a Deny ACL covers a topic's copies. It did under version 0.6.0, which recorded that
 * only on each node's own disk. That node may be missing, so the migration takes the reach that denies more.
 */
export const isAclReachUnknown = (image: MetadataImage): boolean =>
  activeFeatureLevelOf(image) < STRICT_REACH_LEVEL && storedAclReachOf(image.features) === undefined

/** The records of the migration, which must be committed atomically. None if it is not due. */
export function migrationRecords(image: MetadataImage, known: FeatureLevelRange): MetadataRecord[] {
  if (!isMigrationDue(image, known)) return []
  return [...(isAclReachUnknown(image) ? [aclReachRecord('copies')] : []), { type: 'level', level: known.min }]
}
