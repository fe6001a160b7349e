// Reads all partitions of a cluster for a backup.

import { ClientError } from '../client/client-error.ts'
import { placeKey } from '../client/fetch-session.ts'
import type { Logger } from '../env/env.ts'
import type { TakenPiece } from './chunk-draft.ts'
import { ClusterFollower } from './cluster-follower.ts'
import { FollowedPartition } from './followed-partition.ts'
import type { ReaderHost } from './node-reader.ts'
import type { Positions } from './positions.ts'

/**
 * A node with thousands of partitions looks at all of them for each request, so it is asked about once a second, and more often only
 * where there is much to read.
 */
const LIMITS = {
  fetchWaitMs: 1_000,
  fetchBytesMin: 1024 * 1024,
  fetchBytesMax: 8 * 1024 * 1024,
  partitionBytesMax: 2 * 1024 * 1024,
}

interface FollowedTopic {
  readonly name: string
  readonly id: string
  readonly partitions: number
}

interface BackupFollowerOptions extends Pick<
  ReaderHost<FollowedPartition>,
  'cluster' | 'fetchTimeoutMs' | 'room' | 'failed'
> {
  readonly log: Logger
  take(piece: TakenPiece): void
}

export class BackupFollower {
  readonly #follower: ClusterFollower<FollowedPartition>
  readonly #log: Logger

  constructor(options: BackupFollowerOptions) {
    this.#log = options.log
    this.#follower = new ClusterFollower<FollowedPartition>({
      ...options,
      job: 'backup',
      limits: LIMITS,
      take: (partition, fetched, askedMs) => {
        if (fetched.isOther) return this.#copyAgain(partition, Math.max(0, fetched.logStart))
        const piece = partition.take(fetched, askedMs)
        if (piece !== undefined) options.take(piece)
      },
      outOfRange: (partition, { logStart }) => {
        if (!partition.goOnAt(logStart)) this.#copyAgain(partition, logStart)
        return true
      },
      unauthorized: (topic) => {
        const message = `the backup is not authorized to read topic ${topic}: give its user the Read ACL on all topics`
        options.failed(new ClientError('refused', message))
      },
    })
  }

  /**
   * Replaces the set of topics. New partitions begin where `positions` says, or else at their log start; at `sinceMs` (monotonic) they
   * did not exist or were not followed.
   */
  follow(topics: Iterable<FollowedTopic>, positions: Positions, sinceMs: number): void {
    const unwanted = new Map(this.#follower.partitions)
    for (const { name: topic, id: topicId, partitions } of topics) {
      for (let partition = 0; partition < partitions; partition++) {
        const of = { topic, topicId, partition }
        if (unwanted.delete(placeKey(of))) continue
        this.#follower.add(new FollowedPartition(of, positions.of(topicId, partition), sinceMs))
      }
    }
    for (const partition of unwanted.values()) this.#follower.remove(partition)
  }

  /** Everything that was acknowledged before this time (monotonic) was taken; infinite without partitions. */
  get upToMs(): number {
    let upToMs = Infinity
    for (const partition of this.#follower.partitions.values())
      upToMs = Math.min(upToMs, partition.upToMs)
    return upToMs
  }

  get size(): number {
    return this.#follower.partitions.size
  }

  close(): void {
    this.#follower.close()
  }

  #copyAgain(partition: FollowedPartition, logStart: number): void {
    partition.beginAnew(logStart)
    this.#log.warn(
      'the cluster lost records that are in the backup; copying the partition again. To recover the ' +
        'lost records, run "chronik restore --at" with a time before the loss',
      { partition: partition.name },
    )
  }
}
