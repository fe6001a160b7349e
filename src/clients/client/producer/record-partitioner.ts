// Chooses the partition for each of a producer's records, and holds records back until the topic's metadata is known.
//
// No response tells a producer of added partitions. So a busy producer refreshes the metadata in the background, and
// one that has been idle does so before it hashes the next key.

import { errorMessage, errorName, type ErrorName, isRetriable } from '#foundation/protocol/error-codes.ts'
import type { RecordHeader } from '#foundation/records/record-cursor.ts'
import { ClientError } from '../client-error.ts'
import type { Cluster, ClusterInfo } from '../cluster.ts'
import { metadataAgeMsMax } from '../metadata-changes.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { partitionOfKey, StickyPartitioner } from '#foundation/records/partitioner.ts'
import type { Submission, SubmissionRange } from './submission.ts'
import { ProduceError } from './produce-batch.ts'
import type { ProducerOptions } from './producer-options.ts'

export interface ProducerRecord {
  readonly topic: string
  /** If present, the record is never written to another topic of this name. Not for transactions. */
  readonly topicId?: string
  /** If absent, the partition is chosen by the key's hash, or by the sticky partitioner if there is no key. */
  readonly partition?: number | undefined
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers?: readonly RecordHeader[]
  /** Defaults to the current time. */
  readonly timestampMs?: number | undefined
  /**
   * If its id is taken, the record succeeds with `isDuplicate`. Otherwise it is refused, so that a program that copies
   * records with their headers loses none unnoticed. The records of one call must agree on it.
   */
  readonly mayBeDuplicate?: boolean
}

export interface RecordPartitionerCallbacks {
  /** Called when a submission's record has been assigned to this partition. */
  placed(partition: number, submission: Submission, index: number): void
  /** Called when a topic's metadata may have changed. */
  changed(): void
}

const REFRESH_WAIT_MS = 2_000

export class RecordPartitioner {
  readonly #cluster: Cluster
  readonly #options: ProducerOptions
  readonly #events: RecordPartitionerCallbacks
  readonly #sticky: StickyPartitioner
  readonly #waiting = new Map<string, SubmissionRange[]>()
  /**
   * The topics refreshed within the last backoff period, so that a missing leader does not cause a tight refresh loop.
   */
  readonly #refreshing = new Set<string>()
  /** Why the last metadata request did not find the topic. */
  readonly #causes = new Map<string, string>()
  /** The sticky partition of the range that is being placed. The metadata does not change meanwhile. */
  #chosen: number | undefined

  constructor(cluster: Cluster, options: ProducerOptions, events: RecordPartitionerCallbacks) {
    this.#cluster = cluster
    this.#options = options
    this.#events = events
    this.#sticky = new StickyPartitioner(cluster.env.random)
  }

  /** Calls `placed` for each record now or once the topic is known, preserving their order, or fails the record. */
  place(submission: Submission): void {
    const { topic } = submission
    const range = { submission, from: 0, to: submission.count }
    const before = this.#waiting.get(topic)
    if (before !== undefined) before.push(range)
    else if (submission.needsPartitioner && this.mustRefreshFirst(topic)) {
      this.#placeAfterRefresh(range)
    } else this.#place(range, false)
  }

  /** Places records that were batched for an earlier topic of the same name, ahead of any that wait. */
  placeAgain(ranges: readonly SubmissionRange[]): void {
    const inOrder = ranges.toSorted((a, b) => a.submission.ordinal - b.submission.ordinal || a.from - b.from)
    for (const range of inOrder) this.#place(range, true)
  }

  /** Whether the cached partition count is too old to use. Begins a refresh in the background well before that. */
  mustRefreshFirst(topic: string): boolean {
    const known = this.#cluster.topic(topic)
    if (known === undefined || this.#options.partitionCountOf !== undefined || this.#refreshing.has(topic)) return false
    const age = this.#cluster.metadataAgeMs(topic) / metadataAgeMsMax(known.partitions.length)
    if (age >= 0.5 && age < 1) this.refresh(topic)
    return age >= 1
  }

  /** The count by which keys are hashed. */
  partitionCountOf(topic: string): number {
    return this.#options.partitionCountOf?.(topic) ?? this.#cluster.topic(topic)?.partitions.length ?? 0
  }

  /** If no node responds soon, the cached count is used, because the leaders may be reachable all the same. */
  #placeAfterRefresh(range: SubmissionRange): void {
    const { topic } = range.submission
    const waiting = [range]
    this.#waiting.set(topic, waiting)
    void raceTimeout(this.#cluster.env.timers, this.#refresh(topic), REFRESH_WAIT_MS).then(() => {
      if (this.#waiting.get(topic) === waiting) this.#tryAgain(topic, false)
    })
  }

  /** `asked` is true if the topic's metadata was just refreshed. */
  #place({ submission, from, to }: SubmissionRange, asked: boolean): void {
    const { topic } = submission
    const partitions = this.partitionCountOf(topic)
    const isKnown = partitions > 0 && this.#cluster.topic(topic) !== undefined
    this.#chosen = undefined
    for (let index = from; index < to; index++) {
      const { partition, key } = submission.recordAt(index)
      const isMissing = partition !== undefined && partition >= partitions
      if (partitions > 0 && isMissing && asked) {
        submission.fail(new ProduceError('refused', `${topic} has only partitions 0 to ${partitions - 1}`), index)
      } else if (isMissing || !isKnown) {
        // Wait for fresh metadata, because partitions may have been added.
        this.#waiting
          .getOrInsertComputed(topic, () => [])
          .push({ submission, from: index, to: isKnown ? index + 1 : to })
        this.refresh(topic)
        if (!isKnown) return
      } else {
        this.#events.placed(partition ?? this.#choose(topic, key, partitions), submission, index)
      }
    }
  }

  /** Makes the sticky partitioner choose again for records without a key. */
  leave(topic: string, partition: number): void {
    this.#sticky.leave(topic, partition)
    this.#chosen = undefined
  }

  /** Refreshes the topic's metadata, and allows the next refresh only after a backoff. */
  refresh(topic: string): void {
    if (!this.#refreshing.has(topic)) void this.#refresh(topic)
  }

  #refresh(topic: string): Promise<void> {
    this.#refreshing.add(topic)
    const { retryBackoffMs, autoCreateTopics } = this.#options
    const pause = (): void => {
      this.#cluster.env.timers.after(retryBackoffMs, () => {
        this.#refreshing.delete(topic)
        this.#tryAgain(topic, false)
      })
    }
    return this.#cluster.refresh([topic], { autoCreate: autoCreateTopics }).then(
      (info) => {
        this.#rejectOnFatalTopicError(topic, info)
        if (this.#cluster.topic(topic) !== undefined) this.#tryAgain(topic, true)
        pause()
      },
      (error: unknown) => {
        if (error instanceof Error) this.#causes.set(topic, error.message)
        if (!(error instanceof ClientError && error.code === 'closed')) pause()
      },
    )
  }

  abort(): void {
    for (const topic of this.#waiting.keys()) this.#failWaiting(topic, 'the producer was closed')
  }

  #failWaiting(topic: string, message: string, error?: ErrorName): void {
    const ranges = this.#waiting.get(topic) ?? []
    this.#waiting.delete(topic)
    for (const { submission, from, to } of ranges)
      submission.fail(new ProduceError('refused', message, error), from, to)
  }

  #choose(topic: string, key: Uint8Array | null, partitions: number): number {
    if (key !== null) return partitionOfKey(key, partitions)
    return (this.#chosen ??= this.#chooseSticky(topic, partitions))
  }

  #chooseSticky(topic: string, partitions: number): number {
    return this.#sticky.choose(topic, partitions, (partition) => this.#cluster.leaderOf(topic, partition) !== undefined)
  }

  #tryAgain(topic: string, asked: boolean): void {
    const list = this.#waiting.get(topic) ?? []
    this.#waiting.delete(topic)
    const nowMs = this.#cluster.env.clock.monotonicMs()
    const cause = this.#causes.get(topic) ?? 'no node responded'
    const message = `timed out waiting for the metadata of topic ${topic}: ${cause}`
    for (const range of list) {
      if (range.submission.deadlineMs > nowMs) this.#place(range, asked)
      else range.submission.fail(new ProduceError('refused', message), range.from, range.to)
    }
    if (!this.#waiting.has(topic)) this.#causes.delete(topic)
    this.#events.changed()
  }

  #rejectOnFatalTopicError(topic: string, info: ClusterInfo): void {
    const code = info.topics.find(({ name }) => name === topic)?.errorCode ?? 0
    if (code === 0) return
    const name = errorName(code)
    const cause = `${name}: ${errorMessage(code)}`
    if (isRetriable(code)) return void this.#causes.set(topic, cause)
    this.#failWaiting(topic, `topic ${topic}: ${cause}`, name)
  }
}
