// Eras let any node tell from a leader epoch that a log has lost committed records. When an operator accepts data loss
// (decision 0023) or restores an old disk snapshot, the highest epoch used so far may be unknown. To avoid reusing an
// epoch, the log jumps to the next era. Ordinary elections never get that far in practice.
//
// New records reuse the lost offsets, so a consumer group's position from an earlier era is not valid beyond the loss
// offset.

import { asLeaderEpoch, type LeaderEpoch } from './brand.ts'

const EPOCHS_PER_ERA = 1_000_000

/** Returns the zero-based era of an epoch, which rises each time that data loss is accepted. */
export function epochEraOf(epoch: LeaderEpoch): number {
  return Math.max(0, Math.floor(epoch / EPOCHS_PER_ERA))
}

export const firstEpochOfEra = (era: number): LeaderEpoch => asLeaderEpoch(era * EPOCHS_PER_ERA)

/** Returns the first epoch of the next era. That epoch has no leader; the era's first leader gets the following one. */
export function firstEpochOfNextEra(epoch: LeaderEpoch): LeaderEpoch {
  return firstEpochOfEra(epochEraOf(epoch) + 1)
}

/**
 * A *tracked* era is one during which coordinators record the era with every position that they store
 * (`StoredPosition.checkedEra`). Releases before 0.7.0 did not track eras. A tracked era skips at least
 * this many epochs, so an epoch alone shows the difference.
 */
const TRACKED_EPOCHS_FROM = 100_000
/**
 * The wall clock picks a tracked era's first epoch among this many, and wraps after 4.6 days. That leaves room for at
 * least 100,000 elections in every era.
 */
const CLOCK_EPOCHS = 800_000
const MS_PER_CLOCK_EPOCH = 500

/**
 * A *lossless* era follows an acceptance after which the log still has every committed record, so it has no loss
 * offset. It is tracked, and its first epoch lies this far into it, beyond those that the clock picks.
 */
const LOSSLESS_EPOCHS_FROM = 950_000

/** The last era whose epochs fit in Kafka's int32. */
export const ERA_MAX = Math.floor(2 ** 31 / EPOCHS_PER_ERA) - 1

/**
 * Returns the term that begins a tracked era. If every disk was rolled back, nothing remembers that the era has been
 * used before. The clock then keeps the two histories from sharing epochs.
 */
export function firstEpochOfTrackedEra(era: number, nowMs: number): LeaderEpoch {
  const ticks = Math.floor(Math.max(0, nowMs) / MS_PER_CLOCK_EPOCH) % CLOCK_EPOCHS
  return asLeaderEpoch(era * EPOCHS_PER_ERA + TRACKED_EPOCHS_FROM + ticks)
}

export const firstEpochOfLosslessEra = (era: number): LeaderEpoch =>
  asLeaderEpoch(era * EPOCHS_PER_ERA + LOSSLESS_EPOCHS_FROM)

const isOfLosslessEra = (epoch: LeaderEpoch): boolean =>
  epoch > EPOCHS_PER_ERA && epoch % EPOCHS_PER_ERA >= LOSSLESS_EPOCHS_FROM

/** The range of `isRecentEra`. It begins in the future, because clocks differ and each election adds half a second. */
const RECENT_MS = { ahead: 300_000, ago: 3_600_000 }

/**
 * Whether the tracked era of this epoch seems to have begun within the last hour. An older era also passes for one hour
 * in every 4.6 days. So use the result only where a wrong answer causes nothing worse than redelivery.
 */
export function isRecentEra(epoch: LeaderEpoch, nowMs: number): boolean {
  if (isOfLosslessEra(epoch)) return false
  const ticks = firstEpochOfTrackedEra(epochEraOf(epoch), nowMs + RECENT_MS.ahead) - epoch
  return ((ticks + CLOCK_EPOCHS) % CLOCK_EPOCHS) * MS_PER_CLOCK_EPOCH < RECENT_MS.ahead + RECENT_MS.ago
}

export interface Era {
  readonly era: number
  readonly isTracked: boolean
}

export function eraOf(epoch: LeaderEpoch): Era {
  const era = epochEraOf(epoch)
  return { era, isTracked: era > 0 && epoch % EPOCHS_PER_ERA >= TRACKED_EPOCHS_FROM }
}

/**
 * Except in era 0 and a lossless era, `startOffset` is the loss offset. The offsets from there on may have held
 * other records before.
 */
export interface EraStart extends Era {
  readonly startOffset: number
  readonly isLossless?: boolean | undefined
  /** For the log's first era, whose first epoch may be deleted, as may the loss offsets before it. */
  readonly seemsLossless?: boolean | undefined
  /** The last epoch before this era, in which the loss offset lies. Absent if the log no longer has it. */
  readonly previousEpoch?: number | undefined
}

export function eraStartsOf(entries: readonly { readonly epoch: LeaderEpoch; readonly start: number }[]): EraStart[] {
  return entries.flatMap(({ epoch, start }, i) => {
    const previousEpoch = entries[i - 1]?.epoch
    if (previousEpoch === undefined)
      return [{ ...eraOf(epoch), startOffset: start, ...(isOfLosslessEra(epoch) && { seemsLossless: true }) }]
    if (epochEraOf(previousEpoch) === epochEraOf(epoch)) return []
    return [{ ...eraOf(epoch), startOffset: start, previousEpoch, ...(isOfLosslessEra(epoch) && { isLossless: true }) }]
  })
}
