// The changes of a share partition's delivery window that no write has taken yet.

import { mergeCancelled, type WithCancelledJobs } from '../state/cancelled-jobs.ts'
import { normalizeStateBatches, type StateBatch } from '../state/share-state.ts'
import { OVERSHOOT_MAX } from './delivery-window-limits.ts'

export class PendingChanges {
  #changes: StateBatch[] = []
  #lengthMax = OVERSHOOT_MAX
  #cancellations: WithCancelledJobs = {}

  get isEmpty(): boolean {
    return this.#changes.length === 0
  }

  add(batch: StateBatch): void {
    // Merge the changes, so that they don't grow without bound while the share coordinator is unavailable.
    if (this.#changes.push(batch) > this.#lengthMax) {
      this.#changes = normalizeStateBatches(this.#changes, 0)
      this.#lengthMax = 2 * this.#changes.length + OVERSHOOT_MAX
    }
  }

  addCancellation(cancellation: WithCancelledJobs): void {
    this.#cancellations = mergeCancelled(this.#cancellations, cancellation)
  }

  /** Removes all changes, and returns them. The batches are those from `startOffset` on, ascending and disjoint. */
  take(startOffset: number): WithCancelledJobs & { readonly stateBatches: StateBatch[] } {
    const taken = { ...this.#cancellations, stateBatches: normalizeStateBatches(this.#changes, startOffset) }
    this.#changes = []
    this.#cancellations = {}
    return taken
  }
}
