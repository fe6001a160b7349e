// Tracks the feature level of a cluster link's destination. The level decides what the link may send. It never
// decreases.

import { FeatureLevel } from '#foundation/base/format-level.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { fetchClusterFeatureLevel } from '#clients/client/admin/feature-level.ts'

/** The highest level that changes what a link sends. Once it is reached, the level is no longer fetched. */
const LAST_RELEVANT = FeatureLevel.QUEUES

export class DestinationFeatureLevel {
  readonly #destination: Cluster
  /** Starts at the first level that supports cluster links. */
  #level: number = FeatureLevel.LINK

  constructor(destination: Cluster) {
    this.#destination = destination
  }

  has(level: number): boolean {
    return this.#level >= level
  }

  /** Throws KafkaError, RequestError. */
  async refresh(): Promise<void> {
    if (!this.has(LAST_RELEVANT)) this.#level = Math.max(this.#level, await fetchClusterFeatureLevel(this.#destination))
  }
}
