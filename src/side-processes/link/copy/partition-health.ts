// Detects which partitions a cluster link has been unable to read from the source, or to write to the destination, for
// longer than an election takes. Times are on the monotonic clock.

import type { LinkOptions } from '../link-types.ts'
import type { PartitionCopyState } from './partition-copy.ts'

/** How long a partition may fail before it is reported. Longer than an election takes. */
const FAILING_MS = 10_000
/** How long to wait before reporting a source that neither responds nor is known to be down. */
const SILENT_MS = 60_000

interface ReadState {
  readonly nowMs: number
  readonly isFetched: boolean
  /** True while the rate limit or full queues delay all fetches. */
  readonly isThrottled: boolean
}

export class PartitionHealth {
  readonly #clusters: Pick<LinkOptions, 'source' | 'destination'>
  readonly #writeFailures = new WeakMap<PartitionCopyState, { sinceMs: number; reason: string }>()
  readonly #leaderlessSinceMs = new WeakMap<PartitionCopyState, number>()
  readonly #fetchedSinceMs = new WeakMap<PartitionCopyState, number>()

  constructor(clusters: Pick<LinkOptions, 'source' | 'destination'>) {
    this.#clusters = clusters
  }

  written(partition: PartitionCopyState): void {
    this.#writeFailures.delete(partition)
  }

  refused(partition: PartitionCopyState, reason: string, nowMs: number): void {
    const sinceMs = this.#writeFailures.get(partition)?.sinceMs ?? nowMs
    this.#writeFailures.set(partition, { sinceMs, reason })
  }

  /** Whether the partition's last write failed or could not be sent. */
  isWriteFailing(partition: PartitionCopyState, nowMs: number): boolean {
    const leader = this.#clusters.destination.leaderOf(partition.topic, partition.partition)
    // A partition is ready if it has something to send to the destination.
    if (partition.isReady && leader === undefined) this.refused(partition, 'it has no leader', nowMs)
    return this.#writeFailures.has(partition)
  }

  whyUnwritable(partition: PartitionCopyState, nowMs: number): string | undefined {
    const failure = this.#writeFailures.get(partition)
    if (failure === undefined || nowMs - failure.sinceMs < FAILING_MS) return undefined
    return `this cluster does not take its records (${failure.reason})`
  }

  whyUnreadable(partition: PartitionCopyState, { nowMs, isFetched, isThrottled }: ReadState): string | undefined {
    const leader = this.#clusters.source.leaderOf(partition.topic, partition.partition)
    /** For how long the condition has held since the last successful fetch, whose time is `confirmedMs`. */
    const heldMs = (times: WeakMap<PartitionCopyState, number>, holds: boolean): number => {
      const sinceMs = holds ? (times.get(partition) ?? nowMs) : nowMs
      times.set(partition, sinceMs)
      return nowMs - Math.max(sinceMs, partition.confirmedMs)
    }
    const leaderlessMs = heldMs(this.#leaderlessSinceMs, isFetched && leader === undefined)
    const silentMs = heldMs(this.#fetchedSinceMs, isFetched && !isThrottled)
    if (!isFetched) return undefined
    if (leaderlessMs >= FAILING_MS) return 'it has no reachable leader in the source'
    if (nowMs - (partition.failingSinceMs ?? nowMs) >= FAILING_MS)
      return "the source refuses to return its records; the link's log has the error"
    return silentMs >= SILENT_MS ? 'the source does not respond to its fetches' : undefined
  }
}
