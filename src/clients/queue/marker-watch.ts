// Warns once if a queue's count of waiting jobs may be too high. The count comes from offsets, and transaction markers
// and aborted records take offsets too. A partition's leader subtracts them, but only from a short backlog, and that
// result applies only to a `read_committed` share group.

import { describeConfig } from '#clients/client/admin/configs.ts'
import { isRequestFailure } from '#clients/client/client-error.ts'
import { findProducers } from '#clients/client/transactions/admin-transactions.ts'
import { LAG_EXACT_OFFSETS_MAX } from '#foundation/protocol/messages/list-offsets.ts'
import { isMissingAcl, toQueueError } from './errors.ts'
import type { QueueOfGroup } from './job-counts.ts'

export interface PartitionBacklog {
  readonly partition: number
  readonly unfinished: number
  /** Whether the leader has found a marker or an aborted record in it. */
  readonly hasMarkers: boolean
}

export class MarkerWatch {
  readonly #of: QueueOfGroup
  readonly #emit: (message: string) => void
  #hasWarned = false
  /** Stops further DescribeProducers requests after a denial, because a broker logs each one and dashboards poll. */
  #isDeniedProducers = false

  constructor(of: QueueOfGroup, warn: (message: string) => void) {
    this.#of = of
    this.#emit = warn
  }

  /** For a group that has not begun to read. A worker makes it `read_committed`, unless it is configured otherwise. */
  async willSkipAborted(): Promise<boolean> {
    const { cluster, group } = this.#of
    try {
      const configs = await describeConfig(cluster, { type: 'group', name: group })
      const isolation = configs.find(({ name }) => name === 'share.isolation.level')
      if (isolation?.source !== 'group' || isolation.value === 'read_committed') return true
      this.#warn(`group ${group} is read_uncommitted, and has had no worker yet`)
    } catch (error) {
      if (!isRequestFailure(error)) throw error
      this.#warn(toQueueError(error, `DescribeConfigs on group ${group}`).message)
    }
    return false
  }

  /** Makes a request only for a backlog that is too long for its leader to search. */
  async check(backlogs: readonly PartitionBacklog[]): Promise<void> {
    const long = backlogs.filter(({ unfinished }) => unfinished > LAG_EXACT_OFFSETS_MAX)
    if (long.length === 0 || this.#hasWarned) return
    if (long.some(({ hasMarkers }) => hasMarkers) || (await this.#hasTransactionalProducer(long)))
      this.#warn(`a partition with transactions has more than ${LAG_EXACT_OFFSETS_MAX} unfinished jobs`)
  }

  /** False if that is unknown, so that a queue without transactions needs no further ACL. */
  async #hasTransactionalProducer(backlogs: readonly PartitionBacklog[]): Promise<boolean> {
    if (this.#isDeniedProducers) return false
    const { cluster, topic } = this.#of
    const partitions = backlogs.map(({ partition }) => ({ topic, partition }))
    try {
      return (await findProducers(cluster, partitions)).some(({ coordinatorEpoch }) => coordinatorEpoch >= 0)
    } catch (error) {
      if (!isRequestFailure(error)) throw error
      // After any other error, the next call asks again.
      this.#isDeniedProducers = isMissingAcl(error)
      return false
    }
  }

  #warn(reason: string): void {
    if (this.#hasWarned) return
    this.#hasWarned = true
    this.#emit(`queue ${this.#of.topic}: the waiting count may include transaction markers and aborted jobs: ${reason}`)
  }
}
