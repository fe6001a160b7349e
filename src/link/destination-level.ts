// Tracks the destination's feature level, which decides what a link may send. The level never decreases.

import { FeatureLevel } from '../base/format-level.ts'
import type { Cluster } from '../client/cluster.ts'
import { fetchClusterFeatureLevel } from '../client/admin/feature-level.ts'

const LAST_RELEVANT = FeatureLevel.QUEUES

export class DestinationFeatureLevel {
  readonly #destination: Cluster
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
