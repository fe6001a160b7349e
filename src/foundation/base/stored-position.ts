// The one rule for every stored position in a log that has lost records (law R17 in docs/laws.md): up to which offset
// does the log still hold the records that the position has passed?
//
// Restored disk snapshots make a log's histories a tree, because a newer snapshot can bring back records that an older
// one had dropped. The log knows only its own branch, so a position keeps its ancestry. An era and an offset identify a
// record, so two histories fork at the first offset that they assign to different eras.

import { asLeaderEpoch } from './brand.ts'
import { epochEraOf, type Era, type EraStart } from './era.ts'

/** Ascending, and never empty. The first era may have begun before its `startOffset`, in records that were deleted. */
export type Ancestry = readonly Pick<EraStart, 'era' | 'startOffset'>[]

/** A position whose history forks before the oldest era that it keeps goes back to the log start offset. */
export const ANCESTRY_ERAS_MAX = 8

/** What a stored position says about the history of the log that it refers to. */
export interface StoredPosition {
  /** Negative if the position has none. */
  readonly leaderEpoch: number
  /** The latest era whose loss offset the position takes into account. Absent if there is none. */
  readonly checkedEra?: number | undefined
  /** Absent or empty in era 0, in positions of older releases, and until the coordinator has asked the leader. */
  readonly ancestry?: Ancestry | undefined
}

export function predatesEra({ leaderEpoch, checkedEra = 0 }: StoredPosition, { era, isTracked }: Era): boolean {
  // A position without an epoch may have been stored after an untracked era began, so nothing is proved against it.
  return leaderEpoch >= 0 ? epochEraOf(asLeaderEpoch(leaderEpoch)) < era : isTracked && checkedEra < era
}

export function lacksAncestry({ ancestry }: Pick<StoredPosition, 'ancestry'>, { era }: Era): boolean {
  return (ancestry?.at(-1)?.era ?? 0) < era
}

/**
 * Returns the lowest offset from which the log may hold other records than the position has passed, or undefined if the
 * log has lost none since the position was taken. The result may be below the log start offset.
 */
export function firstLostOffset(position: StoredPosition, eraStarts: readonly EraStart[]): number | undefined {
  // A lossless era removes no member, and some clients commit the epoch that they first fetched for as long as they run.
  const isHarmless = ({ era, isLossless, seemsLossless }: EraStart): boolean =>
    isLossless === true || (seemsLossless === true && era <= (position.checkedEra ?? 0))
  const lossOffset = eraStarts.find((start) => !isHarmless(start) && predatesEra(position, start))?.startOffset
  const fork = isUnknownBranch(epochEraOf(asLeaderEpoch(position.leaderEpoch)), position, eraStarts)
    ? 0
    : forkOffset(position.ancestry ?? [], eraStarts)
  return lossOffset === undefined || fork === undefined ? (lossOffset ?? fork) : Math.min(lossOffset, fork)
}

/** Whether the log has skipped the era `own`, and the position does not say where that era began. */
export function isUnknownBranch(
  own: number,
  { ancestry = [] }: StoredPosition,
  eraStarts: readonly EraStart[],
): boolean {
  const isSkipped = eraStarts.some(({ era }, i) => era < own && own < (eraStarts[i + 1]?.era ?? 0))
  return isSkipped && !ancestry.some(({ era }) => era === own)
}

function forkOffset(ancestry: Ancestry, eraStarts: readonly EraStart[]): number | undefined {
  const ownEra = ancestry.at(-1)?.era
  // A log that ends in an earlier era is a deposed leader's.
  if (ownEra === undefined || (eraStarts.at(-1)?.era ?? -1) < ownEra) return undefined
  const [ownFrom, logFrom] = [ancestry[0]!.startOffset, eraStarts[0]!.startOffset]
  const differsAt = (offset: number): boolean => {
    const [own, log] = [startAt(ancestry, offset), startAt(eraStarts, offset)]
    return own.era !== log.era && !(log.isLossless === true && log.era > ownEra)
  }
  if (ownFrom > logFrom && differsAt(ownFrom)) return 0
  const starts = [...ancestry, ...eraStarts].map(({ startOffset }) => Math.max(startOffset, ownFrom, logFrom))
  return starts.toSorted((a, b) => a - b).find(differsAt)
}

function startAt<Start extends Ancestry[number]>(starts: readonly Start[], offset: number): Start {
  return starts.findLast(({ startOffset }) => startOffset <= offset)!
}

/**
 * Returns the ancestry of a position that is valid in this log. It keeps what `earlier` knows of the records that the
 * log has deleted since, because an older snapshot may bring those back.
 */
export function ancestryIn(eraStarts: readonly EraStart[], earlier: Ancestry = []): Ancestry {
  const first = eraStarts[0]!
  const deleted = earlier.filter(({ startOffset }) => startOffset < first.startOffset)
  const continues = deleted.at(-1)?.era === first.era
  const starts = continues ? [...deleted, ...eraStarts.slice(1)] : eraStarts
  return starts.slice(-ANCESTRY_ERAS_MAX).map(({ era, startOffset }) => ({ era, startOffset }))
}
