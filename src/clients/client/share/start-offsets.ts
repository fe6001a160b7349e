// Looks up a share group's start offsets for a consumer that must verify its locks (`held-records.ts`). The lookups of
// one event loop turn share a request.

import { raceTimeout } from '#foundation/env/retry.ts'
import { nextTurn } from '#foundation/env/turns.ts'
import type { Cluster } from '../cluster.ts'
import type { TopicPartition } from '../partition-offsets.ts'
import { findShareOffsets, type SharePartitionProgress } from './admin-share-offsets.ts'
import { isRequestFailure } from '../client-error.ts'

export class StartOffsets {
  readonly #cluster: Cluster
  readonly #groupId: string
  /** A request that is not sent yet, so that each result is newer than its call. */
  #next: Promise<SharePartitionProgress[]> | undefined

  constructor(cluster: Cluster, groupId: string) {
    this.#cluster = cluster
    this.#groupId = groupId
  }

  /** Undefined if the coordinator refuses, or does not respond in time. */
  async find({ topic, partition }: TopicPartition, timeoutMs: number): Promise<number | undefined> {
    const all = await raceTimeout(this.#cluster.env.timers, (this.#next ??= this.#describe()), timeoutMs)
    return (
      all?.find((position) => position.topic === topic && position.partition === partition)?.startOffset ?? undefined
    )
  }

  async #describe(): Promise<SharePartitionProgress[]> {
    await nextTurn(this.#cluster.env.timers)
    this.#next = undefined
    try {
      return await findShareOffsets(this.#cluster, this.#groupId)
    } catch (error) {
      if (isRequestFailure(error)) return []
      throw error
    }
  }
}
