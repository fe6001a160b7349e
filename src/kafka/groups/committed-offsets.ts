// The committed offsets of one partition of `__consumer_offsets`: the last committed record of every key.

import type { OffsetEntry, OffsetRecord } from './group-records.ts'
import { type ObservedReset, UnseenResets } from './unseen-resets.ts'

export interface CommittedOffsetEntry {
  readonly topic: string
  readonly partition: number
  readonly entry: OffsetEntry
}

/** Whether an offset's topic has been deleted. `id` is the topic id at commit time, or undefined if unknown. */
export type IsTopicDeleted = (topic: string, id: string | undefined) => boolean

/**
 * Estimates of the heap that each part takes, besides its strings. A group includes the coordinator's object for it.
 */
const BYTES = { group: 1_000, topic: 250, offset: 150, era: 50 }

export const bytesOfOffset = (entry: Pick<OffsetEntry, 'metadata' | 'ancestry'> | null | undefined): number =>
  entry === null || entry === undefined
    ? 0
    : BYTES.offset + entry.metadata.length + BYTES.era * (entry.ancestry?.length ?? 0)

/** The time between two commits of a partition is remembered for one to two periods. */
const INTERVAL = { periodMs: 600_000, countMin: 2 }

interface CommitTimes {
  lastMs: number
  intervalCount: number
  periodStartMs: number
  /** The longest commit intervals of the current and the previous period. */
  longestMs: number
  previousLongestMs: number
  /** The last two intervals after which an offset was committed again. */
  repeatMs?: number
  previousRepeatMs?: number | undefined
  /** By topic and partition: when an offset that was committed again was first committed. */
  firstMs?: Map<string, Map<number, number>>
  resets?: UnseenResets
}

export class CommittedOffsets {
  /** Offsets by group, topic and partition. Invariant: no inner map is empty. */
  readonly #groups = new Map<string, Map<string, Map<number, OffsetEntry>>>()
  readonly #commitTimes = new Map<string, CommitTimes>()
  #bytes = 0

  /** The estimated memory in use. */
  get bytes(): number {
    return this.#bytes
  }

  apply({ group, topic, partition, entry }: OffsetRecord): void {
    const topics = this.#groups.get(group) ?? new Map<string, Map<number, OffsetEntry>>()
    const partitions = topics.get(topic) ?? new Map<number, OffsetEntry>()
    const overhead = (): number =>
      (topics.size > 0 ? BYTES.group + group.length : 0) + (partitions.size > 0 ? BYTES.topic + topic.length : 0)
    const before = overhead() + bytesOfOffset(partitions.get(partition))
    if (entry !== null) {
      this.#noteRepeat({ group, topic, partition, entry }, partitions.get(partition))
      this.#noteCommit(group, entry.commitTimestampMs, partitions.get(partition)?.commitTimestampMs)
      partitions.set(partition, entry)
      topics.set(topic, partitions)
      this.#groups.set(group, topics)
    } else {
      this.#noteRepeat({ group, topic, partition, entry }, undefined)
      this.#commitTimes.get(group)?.resets?.delete(topic, partition)
      partitions.delete(partition)
      if (partitions.size === 0) topics.delete(topic)
      if (topics.size === 0 && this.#groups.delete(group)) this.#commitTimes.delete(group)
    }
    this.#bytes += overhead() + bytesOfOffset(entry) - before
  }

  #noteCommit(group: string, atMs: number, previousMs = atMs): void {
    let times = this.#commitTimes.get(group)
    if (times === undefined) {
      times = { lastMs: atMs, intervalCount: 0, periodStartMs: atMs, longestMs: 0, previousLongestMs: 0 }
      this.#commitTimes.set(group, times)
    }
    if (atMs - times.periodStartMs >= INTERVAL.periodMs) {
      times.periodStartMs = atMs
      times.previousLongestMs = times.longestMs
      times.longestMs = 0
    }
    if (atMs > previousMs && atMs !== times.lastMs) times.intervalCount++
    times.longestMs = Math.max(times.longestMs, atMs - previousMs)
    times.lastMs = atMs
  }

  /** The Java consumer commits on a timer, whether or not it has moved. */
  #noteRepeat({ group, topic, partition, entry }: Omit<OffsetRecord, 'type'>, previous: OffsetEntry | undefined): void {
    const times = this.#commitTimes.get(group)
    if (times === undefined) return
    if (previous !== undefined && previous.offset === entry?.offset) {
      // `#noteCommit` has not seen this commit yet, so only its first partition counts.
      if (entry.commitTimestampMs !== times.lastMs) {
        times.previousRepeatMs = times.repeatMs
        times.repeatMs = entry.commitTimestampMs - previous.commitTimestampMs
      }
      const firstMs = (times.firstMs ??= new Map()).getOrInsertComputed(topic, () => new Map<number, number>())
      if (!firstMs.has(partition)) firstMs.set(partition, previous.commitTimestampMs)
      return
    }
    const firstMs = times.firstMs?.get(topic)
    if (firstMs?.delete(partition) && firstMs.size === 0) times.firstMs!.delete(topic)
  }

  /** The period of the timer on which the group commits although it has not moved. 0 if it has shown none. */
  repeatIntervalMsOf(group: string): number {
    const times = this.#commitTimes.get(group)
    return Math.max(0, Math.min(times?.repeatMs ?? 0, times?.previousRepeatMs ?? 0))
  }

  /** When the offset was first committed, as far as the compacted log shows. */
  movedAtMsOf(group: string, topic: string, partition: number): number | undefined {
    const firstMs = this.#commitTimes.get(group)?.firstMs?.get(topic)?.get(partition)
    return firstMs ?? this.get(group, topic, partition)?.commitTimestampMs
  }

  /** What these offsets would skip. A link's commit has a mark for a leader epoch, and most consumers' have an epoch. */
  resetsBy(group: string, offsets: readonly CommittedOffsetEntry[], isOfTool: boolean): ObservedReset[] {
    return offsets.flatMap(({ topic, partition, entry }) => {
      const from = this.get(group, topic, partition)?.offset ?? -1
      const isReset = entry.leaderEpoch === -1 || (isOfTool && entry.leaderEpoch >= 0)
      return isReset && from >= 0 && from !== entry.offset
        ? [{ topic, partition, from, to: entry.offset, isOfTool }]
        : []
    })
  }

  /** Call when the write has ended. */
  noteResets(group: string, resets: readonly ObservedReset[]): void {
    const times = this.#commitTimes.get(group)
    for (const reset of resets) {
      if (times === undefined || this.get(group, reset.topic, reset.partition)?.offset !== reset.to) continue
      times.resets ??= new UnseenResets()
      times.resets.add(reset)
    }
  }

  resetsOf(group: string): UnseenResets | undefined {
    return this.#commitTimes.get(group)?.resets
  }

  clear(): void {
    this.#groups.clear()
    this.#commitTimes.clear()
    this.#bytes = 0
  }

  /** The number of the group's offsets, and the time of its last commit (0 without offsets). */
  summaryOf(group: string): { readonly offsetCount: number; readonly lastCommitMs: number } {
    let offsetCount = 0
    for (const partitions of this.#groups.get(group)?.values() ?? []) offsetCount += partitions.size
    return { offsetCount, lastCommitMs: this.lastCommitMsOf(group) }
  }

  lastCommitMsOf(group: string): number {
    return this.#commitTimes.get(group)?.lastMs ?? 0
  }

  /** The group's longest recent commit interval. Undefined if the log holds too few of its commits. */
  commitIntervalMsOf(group: string): number | undefined {
    const times = this.#commitTimes.get(group)
    if (times === undefined || times.intervalCount < INTERVAL.countMin) return undefined
    return Math.max(times.longestMs, times.previousLongestMs)
  }

  topicsOf(group: string): Iterable<string> {
    return this.#groups.get(group)?.keys() ?? []
  }

  get(group: string, topic: string, partition: number): OffsetEntry | undefined {
    return this.#groups.get(group)?.get(topic)?.get(partition)
  }

  has(group: string): boolean {
    return this.#groups.has(group)
  }

  groups(): Iterable<string> {
    return this.#groups.keys()
  }

  /**
   * Yields the group's offsets, optionally filtered by the topics in `only`. The offsets of other topics are not
   * scanned.
   */
  *of(group: string, only?: ReadonlySet<string>): Generator<CommittedOffsetEntry, void, void> {
    const topics = this.#groups.get(group)
    if (topics === undefined) return
    const names = only !== undefined && only.size < topics.size ? only : topics.keys()
    for (const topic of names) {
      if (only?.has(topic) === false) continue
      for (const [partition, entry] of topics.get(topic) ?? []) yield { topic, partition, entry }
    }
  }
}
