// Deletes the expired segments of one partition (segment-retention.ts), unless a hold keeps them because an Iceberg
// table or a job queue still needs their records (holds.ts). Leadership and the configs may change during any wait, so
// they are checked again before the deletion. To release a segment is to delete only its local copy, once tiered
// storage has it.

import type { Offset } from '#foundation/base/brand.ts'
import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import type { Clock } from '#foundation/env/env.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { RemoteLog } from '#log/replicated-log/remote-log.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { ProducerTracker } from '../producers/producer-tracker.ts'
import type { FinishedJobsSource, PartitionHolds } from './holds.ts'
import { isSameRetention } from './retention.ts'
import { SegmentRetention } from './segment-retention.ts'

interface RetainedPartition {
  readonly log: ReplicatedLog
  /** The part of the log that is in tiered storage. */
  readonly older: RemoteLog | undefined
  readonly producers: ProducerTracker
  readonly config: TopicConfigs
  readonly isClosed: boolean
  readonly isReadOnly: boolean
  readonly isRestoring: boolean
  readonly isTiered: boolean
}

export class PartitionRetention {
  readonly #partition: RetainedPartition
  readonly #segments: SegmentRetention
  readonly #holds: PartitionHolds

  constructor(partition: RetainedPartition, clock: Clock, holds: PartitionHolds) {
    this.#partition = partition
    this.#segments = new SegmentRetention(partition.log, clock, partition.older)
    this.#holds = holds
  }

  /**
   * On a leader that has committed its epoch, deletes segments past retention.ms and retention.bytes. On every replica,
   * deletes local copies of tiered segments past local.retention.ms and local.retention.bytes. Returns true if anything
   * was deleted.
   */
  async apply(jobs: FinishedJobsSource | undefined): Promise<boolean> {
    const partition = this.#partition
    const { log } = partition
    if (partition.isClosed) return false
    this.#segments.trackUntimedSegments()
    const isReleased = await this.#release(() => this.#segments.localRetentionEnd(partition.config))
    if (!partition.isClosed && this.#segments.isRollDue(partition.config)) log.roll()
    // Skip `retention.*` during a restore or a cluster link, which sets the log start offset itself. Local retention
    // has already been applied above.
    if (partition.isReadOnly) return isReleased
    const { role } = log
    const { config } = partition
    if (!config['cleanup.policy'].includes('delete')) return isReleased
    // A timed hold has a time limit, whose wait a follower must count too, or each new leader would begin it again.
    const mayDelete = role.kind === 'leader' && role.established
    if (partition.isClosed || (!mayDelete && !this.#holds.isTimed)) return isReleased
    const expired = await this.#segments.expired(config).catch((error: unknown) => {
      // The object store reader has already logged the failure, and the next retention check retries.
      if (error instanceof ObjectStoreError) return undefined
      throw error
    })
    if (expired === undefined) this.#holds.onNothingExpired()
    if (expired === undefined || partition.isClosed || log.role !== role) return isReleased
    if (!mayDelete) {
      this.#holds.timedRetentionEnd(expired)
      return isReleased
    }
    const allowed = this.#holds.retentionEnd(expired, config, jobs)
    const start = typeof allowed === 'number' ? allowed : await allowed
    if (partition.isClosed || (start < expired && start <= log.logStart)) return isReleased
    // Continue even if the producer snapshot cannot be saved (full disk), because each replica retries that before
    // moving its log start.
    await partition.producers.ensureSnapshotCovers(start)
    if (partition.isClosed || log.role !== role) return isReleased
    // Delete nothing if the retention configs changed during the waits above, because an operator may have raised them.
    if (partition.isRestoring || !isSameRetention(config, partition.config)) return isReleased
    // Check the holds again too, because the topic's Iceberg table may have been enabled or dropped meanwhile.
    if (this.#holds.timedRetentionEnd(expired) < start) return isReleased
    await log.advanceLogStart(start)
    return true
  }

  /** Deletes some local segments that are also in tiered storage. */
  releaseForFullDisk(): Promise<boolean> {
    // Delete nothing if tiering has been disabled, because the log start offset would then advance past the deleted
    // local segments.
    return this.#release(() => (this.#partition.isTiered ? this.#segments.diskFullReleaseEnd() : undefined))
  }

  /** See `SegmentRetention.remoteEnd`. */
  remoteEnd(): Offset | undefined {
    return this.#segments.remoteEnd(this.#partition.config)
  }

  /**
   * Deletes local copies of tiered segments. `upTo` is re-evaluated after each wait, because the log may have changed
   * meanwhile.
   */
  async #release(upTo: () => Offset | undefined): Promise<boolean> {
    const to = await this.#segments.verified(() => (this.#partition.isClosed ? undefined : upTo()))
    return to !== undefined && this.#partition.log.release(to)
  }
}
