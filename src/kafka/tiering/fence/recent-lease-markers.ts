// Lists the recent markers of a lease (decision 0194). A bucket with versioning or soft delete keeps the name of every
// deleted marker, and a listing from the beginning of the folder has to pass over all of them. So a listing starts
// shortly before the newest generation that is known.
//
// Safety does not depend on where it starts. Only the markers of the newest generation decide who holds the lease, and
// names sort by generation. So a listing that finds any marker also finds all of the newest. A listing that finds none
// proves nothing, and the whole folder is listed instead.

import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import { type LeaseMarkerStore, type ListedLeaseMarker, listLeaseMarkers, newestGeneration } from './lease-markers.ts'

/** How many generations before the newest a listing starts, so that superseded markers are found and deleted. */
const LOOKBACK_GENERATIONS = 16
/** After a store has refused to start at a name, this many listings don't ask it to: an hour of routine checks. */
const FULL_LISTINGS_AFTER_REFUSAL = 240

export class RecentLeaseMarkers {
  readonly #store: LeaseMarkerStore
  /** The newest generation of the previous listing. In a fenced cluster, it is ahead of the metadata. */
  #listedGeneration = 0
  #fullListingsLeft = 0

  constructor(store: LeaseMarkerStore) {
    this.#store = store
  }

  /**
   * Returns every marker of the newest generation in the store, and the markers shortly before it.
   * `committedGeneration` is that of the cluster's metadata, or 0. It may be stale. Fails with ObjectStoreError.
   */
  async list(committedGeneration: number): Promise<readonly ListedLeaseMarker[]> {
    const markers = await this.#listRecentOrAll(Math.max(committedGeneration, this.#listedGeneration))
    this.#listedGeneration = newestGeneration(markers)
    return markers
  }

  async #listRecentOrAll(knownGeneration: number): Promise<readonly ListedLeaseMarker[]> {
    let isRefused = false
    if (this.#fullListingsLeft > 0) this.#fullListingsLeft--
    else if (knownGeneration > 0) {
      try {
        const recent = await this.#listRecent(knownGeneration)
        if (recent.length > 0) return recent
      } catch (error) {
        // The store may not support the start parameter. If the cause is another, the full listing reports it.
        if (!(error instanceof ObjectStoreError)) throw error
        isRefused = error.code === 'refused'
      }
    }
    const markers = await listLeaseMarkers(this.#store)
    if (isRefused) this.#fullListingsLeft = FULL_LISTINGS_AFTER_REFUSAL
    return markers
  }

  async #listRecent(knownGeneration: number): Promise<readonly ListedLeaseMarker[]> {
    for (let lookback = LOOKBACK_GENERATIONS; ; lookback *= LOOKBACK_GENERATIONS) {
      const fromGeneration = Math.max(1, knownGeneration - lookback)
      const markers = await listLeaseMarkers(this.#store, fromGeneration)
      // A marker at the very start shows that deletions have been failing, so there may be more to delete before it.
      if (fromGeneration === 1 || markers[0]?.generation !== fromGeneration) return markers
    }
  }
}
