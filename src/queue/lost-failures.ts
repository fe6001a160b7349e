// Works out which finished jobs may have failed although no dead letter says so. A group stores how many jobs of a partition have failed,
// and an offset above them all. Each dead letter has both figures as they were before it, so the newest ones vouch for their period.

import type { EarlierFailures } from '../base/features/queue-terms.ts'

export class LostFailures {
  /** By the job's offset: the `count` of its dead letter, or 0. */
  readonly #counts = new Map<number, number>()
  /** By `count`. After a crash or a reset, a later dead letter can have the same one. */
  readonly #earlierBelow = new Map<number, number>()

  /** Call it for each dead letter of the group and the partition, in order. Those below feature level 25 have no `earlier`. */
  noteLetter(offset: number, earlier: EarlierFailures | undefined): void {
    this.#counts.set(offset, earlier?.count ?? 0)
    if (earlier !== undefined) this.#earlierBelow.set(earlier.count, earlier.below)
  }

  /** Every failure without a dead letter is below this offset. `failedBelow` is 0 if the cluster does not keep it. */
  below({ archived, failedBelow }: { readonly archived: number; readonly failedBelow: number }): number {
    // A dead letter that is newer than `archived` must not stand in for a lost one.
    if ([...this.#counts.values()].filter((count) => count < archived).length >= archived) return 0
    let below = failedBelow || Infinity
    for (let count = archived - 1; this.#earlierBelow.has(count); count--) below = this.#earlierBelow.get(count)!
    return below
  }
}
