// Applies the rule for stored positions (`base/stored-position.ts`) to a committed offset.
//
// Two values tell the era of an offset. Its leader epoch comes from the client, and may be missing. Its `checkedEra`
// comes from the coordinator.

import { asLeaderEpoch } from '#foundation/base/brand.ts'
import { epochEraOf, type Era, type EraStart } from '#foundation/base/era.ts'
import { NO_EPOCH } from '#foundation/base/epoch-table.ts'
import {
  firstLostOffset,
  ancestryIn,
  isUnknownBranch,
  predatesEra,
  type StoredPosition,
} from '#foundation/base/stored-position.ts'
import type { LogEras } from '#log/replicated-log/position-mending.ts'
import type { OffsetEntry } from './group-records.ts'

/** Epoch 0 comes from Apache Kafka, and says nothing about this log. */
function positionOf({ leaderEpoch, checkedEra, ancestry }: OffsetEntry): StoredPosition {
  return { leaderEpoch: leaderEpoch > 0 ? leaderEpoch : NO_EPOCH, checkedEra, ancestry }
}

/** Whether the group may still have members that read the partition before this era began. */
export function isUnchecked({ checkedEra }: OffsetEntry, era: Era): boolean {
  return predatesEra({ leaderEpoch: NO_EPOCH, checkedEra }, era)
}

/** Whether the group's members may hold positions among lost records. */
export function isUncheckedAfterLoss(entry: OffsetEntry, eraStarts: readonly EraStart[]): boolean {
  return eraStarts.some((start) => start.isLossless !== true && isUnchecked(entry, start))
}

export function hasEarlierEpoch(entry: OffsetEntry, era: Era): boolean {
  return entry.leaderEpoch > 0 && predatesEra(positionOf(entry), era)
}

/**
 * Whether the offset may have passed records that a newer snapshot has brought back. That is no proof, because a first
 * commit's `checkedEra` may be the era of another partition's loss.
 */
export function mayBeOfOtherBranch(entry: OffsetEntry, eraStarts: readonly EraStart[]): boolean {
  return entry.leaderEpoch <= 0 && isUnknownBranch(entry.checkedEra ?? 0, entry, eraStarts)
}

/** Whether the last write of this offset was a mend that found its leader epoch in a history that the log has left. */
export function isMendedToFork(entry: OffsetEntry | undefined): entry is OffsetEntry {
  if (entry?.mendedAtMs === undefined || entry.droppedEpoch === undefined) return false
  const { ancestry = [], droppedEpoch, offset } = entry
  const isOfLog = ancestry.some(({ era }) => era === epochEraOf(asLeaderEpoch(droppedEpoch)))
  return !isOfLog && offset < (ancestry.at(-1)?.startOffset ?? 0)
}

export function needsMending(entry: OffsetEntry, era: Era): boolean {
  return isUnchecked(entry, era) || hasEarlierEpoch(entry, era)
}

/**
 * Returns the offset at which the group must continue. It is never above the committed one, and never below the first
 * loss offset since the commit. Records below the log start offset are gone, and an offset there would make the
 * consumer follow `auto.offset.reset`.
 */
export function offsetAfterLosses(entry: OffsetEntry, logEras: Pick<LogEras, 'eraStarts' | 'logStart'>): number {
  // A later epoch proves nothing by itself: a consumer that has read on across the loss offset commits it too.
  const positions = [positionOf(entry), { ...positionOf(entry), leaderEpoch: NO_EPOCH }]
  const lostFrom = Math.min(...positions.map((position) => firstLostOffset(position, logEras.eraStarts) ?? Infinity))
  return Math.min(entry.offset, Math.max(lostFrom, logEras.logStart))
}

/**
 * Drops an epoch from before the era, once the offset is known to be valid. Some clients commit the epoch that they
 * have fetched with every later offset, which would then look like a position among the lost records.
 */
export function withoutEarlierEpoch(entry: OffsetEntry, era: Era): OffsetEntry {
  return hasEarlierEpoch(entry, era) ? { ...entry, leaderEpoch: NO_EPOCH } : entry
}

/**
 * What kafkajs commits when its position is out of range, to continue at the log end. After a loss, that is beyond the
 * records that were written since, so it counts as a position above the loss offset while the group has members.
 */
export const LOG_END_OFFSET = -1

export interface MendOptions {
  readonly nowMs: number
  readonly hasMembers: boolean
}

export function mendedEntry(entry: OffsetEntry, logEras: LogEras, options: MendOptions): OffsetEntry {
  const { eraStarts } = logEras
  const era = eraStarts.at(-1)!
  const isAfterLoss = isUncheckedAfterLoss(entry, eraStarts)
  const isAtLogEnd = options.hasMembers && entry.offset === LOG_END_OFFSET && isAfterLoss
  const offset = offsetAfterLosses(isAtLogEnd ? { ...entry, offset: logEras.logEnd } : entry, logEras)
  const isAffected = isAfterLoss || offset !== entry.offset
  return {
    ...withoutEarlierEpoch(entry, era),
    offset,
    checkedEra: era.era,
    ancestry: ancestryIn(eraStarts, entry.ancestry),
    ...(isAffected && { mendedAtMs: Math.floor(options.nowMs) }),
    ...(isAffected && hasEarlierEpoch(entry, era) && { droppedEpoch: entry.leaderEpoch }),
  }
}
