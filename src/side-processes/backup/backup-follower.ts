// Fetches all partitions of a cluster for a backup, and tracks how current each one is. A partition whose fetches keep
// failing becomes stale, and the rest of the backup stops waiting for it.

import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import type { Clock, Logger } from '#foundation/env/env.ts'
import type { BackupProblem } from './backup-problems.ts'
import type { FetchedRecordRange } from './chunk-draft.ts'
import { ClusterFollower } from '#side-processes/cluster-reader/cluster-follower.ts'
import { type ContinuityHost, ContinuousPartition, type Discontinuity } from './continuity.ts'
import type { FollowedPartitionId } from '#side-processes/cluster-reader/followed-partition.ts'
import {
  type BrokerPartitionFetcherOptions,
  UnreadablePartition,
} from '#side-processes/cluster-reader/broker-partition-fetcher.ts'
import type { BackupPositions } from './positions.ts'
import { lackingTombstonesText, UNPROVEN_REMEDY } from './topic-cleanup.ts'

/**
 * A broker with thousands of partitions scans all of them on every fetch, so the backup fetches about once a second,
 * and more often only when there is a lot to read.
 */
const LIMITS = {
  fetchWaitMs: 1_000,
  fetchBytesMin: 1024 * 1024,
  fetchBytesMax: 8 * 1024 * 1024,
  partitionBytesMax: 2 * 1024 * 1024,
}

/** A partition that has not been fetched for this long is reported as a problem. */
const STALE_MS = 60_000
/** A partition whose fetches fail for this long no longer holds the others back. Longer than an election takes. */
const FAILING_MS = 15_000

const MESSAGES: Record<Discontinuity, string> = {
  lost:
    'the cluster lost records that are in the backup; copying the partition again. To recover the ' +
    'lost records, run "chronik restore --at" with a time before the loss',
  compacted: 'compaction may have removed records that the backup did not read; copying the partition again',
  unproven: 'compaction keeps overtaking the backup, so deleted keys may return in a restore; ' + UNPROVEN_REMEDY,
}

interface FollowedTopic {
  readonly name: string
  readonly id: string
  readonly partitions: number
}

interface BackupFollowerOptions extends Pick<
  BrokerPartitionFetcherOptions<ContinuousPartition>,
  'cluster' | 'fetchTimeoutMs' | 'room' | 'failed'
> {
  readonly log: Logger
  /** May replace the usual time that the next fetch waits for records. */
  readonly fetchWaitMs?: () => number | undefined
  readonly cleanupOf: ContinuityHost['cleanupOf']
  /** Whether all of the topic's records that the backup lacks were written while it was responsible for them. */
  expectsEveryRecord(topicId: string): boolean
  /** `readUpToMs` is the partition's `upToMs` before this piece. */
  take(piece: FetchedRecordRange, of: FollowedPartitionId, readUpToMs: number): void
}

export class BackupFollower {
  readonly #follower: ClusterFollower<ContinuousPartition>
  readonly #host: ContinuityHost
  readonly #clock: Clock
  readonly #cluster: BackupFollowerOptions['cluster']
  /** When each partition was added, on the monotonic clock. */
  readonly #addedMs = new WeakMap<ContinuousPartition, number>()
  /** The partitions that have failed, and have not caught up since. A partition that is merely slow is never stale. */
  readonly #stale = new WeakSet<ContinuousPartition>()
  /** When the cluster last denied access to each topic, on the monotonic clock. */
  readonly #deniedMs = new Map<string, number>()
  /** The partitions whose last recopy in this run may lack tombstones. */
  readonly #unproven = new WeakSet<ContinuousPartition>()

  constructor(options: BackupFollowerOptions) {
    this.#host = {
      cleanupOf: options.cleanupOf,
      nowMs: () => this.#clock.nowMs(),
      monotonicMs: () => this.#clock.monotonicMs(),
      report: (partition, what) => options.log[what === 'compacted' ? 'info' : 'warn'](MESSAGES[what], { partition }),
    }
    this.#cluster = options.cluster
    this.#clock = options.cluster.env.clock
    this.#follower = new ClusterFollower<ContinuousPartition>({
      ...options,
      job: 'backup',
      limits: {
        ...LIMITS,
        get fetchWaitMs() {
          return options.fetchWaitMs?.() ?? LIMITS.fetchWaitMs
        },
      },
      reportsReconnects: true,
      mayReadFollower: ({ topicId }) => !options.cleanupOf(topicId).isCompacted,
      take: (partition, fetched, askedMs) => {
        const { upToMs } = partition
        const piece = partition.take(fetched, askedMs)
        if (piece?.isUnproven === true) this.#unproven.add(partition)
        else if (piece?.isUnproven === false) this.#unproven.delete(partition)
        if (piece !== undefined) options.take(piece, partition, upToMs)
      },
      outOfRange: (partition, { logStart }) => {
        if (logStart > 0 && options.expectsEveryRecord(partition.topicId)) partition.expectEveryRecord()
        partition.outOfRange(logStart)
        return true
      },
      unauthorized: (topic) => void this.#deniedMs.set(topic, this.#clock.monotonicMs()),
      unassigned: (partition) => {
        partition.reconnected()
        const failingMs = partition.failed(this.#clock.monotonicMs())
        if (failingMs < options.fetchTimeoutMs) return
        const hasLeader = options.cluster.leaderOf(partition.topic, partition.partition) !== undefined
        const why = hasLeader ? (partition.corruption ?? 'every fetch from its leader fails') : 'it has no leader'
        partition.waitingFor ??= `partition ${partition.name} could not be read for ${Math.round(failingMs / 1000)} s: ${why}`
      },
      failed: (error) => {
        if (!(error instanceof UnreadablePartition)) return options.failed(error)
        const partition = this.#follower.partitions.get(fetchPositionKey(error.partition))
        if (partition !== undefined) partition.waitingFor = error.message
      },
    })
  }

  /**
   * Replaces the set of followed topics. A new partition starts at its entry in `positions`, or else at its log start
   * offset. `sinceMs` (monotonic) is the initial `upToMs` of new partitions, except for those in `staleSinceMs` (by
   * `fetchPositionKey`).
   */
  follow(
    topics: Iterable<FollowedTopic>,
    positions: BackupPositions,
    sinceMs: number,
    staleSinceMs?: ReadonlyMap<string, number>,
  ): void {
    const unwanted = new Map(this.#follower.partitions)
    for (const { name: topic, id: topicId, partitions } of topics) {
      for (let partition = 0; partition < partitions; partition++) {
        const of = { topic, topicId, partition }
        if (unwanted.delete(fetchPositionKey(of))) continue
        const staleMs = staleSinceMs?.get(fetchPositionKey(of))
        const added = new ContinuousPartition(of, positions.of(topicId, partition), staleMs ?? sinceMs, this.#host)
        if (staleMs !== undefined) this.#stale.add(added)
        this.#addedMs.set(added, this.#clock.monotonicMs())
        this.#follower.add(added)
      }
    }
    for (const partition of unwanted.values()) {
      this.#follower.remove(partition)
      this.#deniedMs.delete(partition.topic)
      this.#cluster.forgetTopic(partition.topic, partition.topicId)
    }
  }

  /** Every record acknowledged before this monotonic time has been fetched. Infinity if there are no partitions. */
  get upToMs(): number {
    let upToMs = Infinity
    for (const partition of this.#follower.partitions.values()) upToMs = Math.min(upToMs, partition.upToMs)
    return upToMs
  }

  /** Like `upToMs`, but ignores partitions that have a persistent problem. */
  get readableUpToMs(): number {
    let upToMs = Infinity
    for (const partition of this.#follower.partitions.values()) {
      if (this.#persistentProblemOf(partition) === undefined) upToMs = Math.min(upToMs, partition.upToMs)
    }
    return upToMs
  }

  /** Returns the stale partitions, and the `upToMs` of all others. */
  progress(): { readonly stale: readonly ContinuousPartition[]; readonly currentMs: number } {
    const recentMs = this.#clock.monotonicMs() - FAILING_MS
    const stale: ContinuousPartition[] = []
    let currentMs = Infinity
    for (const partition of this.#follower.partitions.values()) {
      if (partition.failingMs >= FAILING_MS || this.#persistentProblemOf(partition) !== undefined)
        this.#stale.add(partition)
      else if (partition.upToMs >= recentMs) this.#stale.delete(partition)
      if (this.#stale.has(partition)) stale.push(partition)
      else currentMs = Math.min(currentMs, partition.upToMs)
    }
    return { stale, currentMs }
  }

  /** One problem for each partition that is not being read, or that a restore would refuse. */
  get problems(): readonly BackupProblem[] {
    const nowMs = this.#clock.monotonicMs()
    return [...this.#follower.partitions.values()].flatMap((partition): BackupProblem[] => {
      const refusal = this.#persistentProblemOf(partition)
      if (refusal !== undefined) return [{ text: refusal, isLasting: true }]
      if (this.#unproven.has(partition)) return [{ text: lackingTombstonesText(partition.topic), isLasting: true }]
      const staleMs = nowMs - (partition.fetchedMs ?? this.#addedMs.get(partition)!)
      if (staleMs < STALE_MS) return []
      const text = `partition ${partition.name} has not been read for ${Math.round(staleMs / 1000)} s`
      return [{ text, isLasting: false }]
    })
  }

  get size(): number {
    return this.#follower.partitions.size
  }

  close(): void {
    this.#follower.close()
  }

  #persistentProblemOf({ topic, fetchedMs = -Infinity, waitingFor }: ContinuousPartition): string | undefined {
    if ((this.#deniedMs.get(topic) ?? -Infinity) <= fetchedMs) return waitingFor
    return `the backup is not authorized to read topic ${topic}: give its user the Read ACL on all topics`
  }
}
