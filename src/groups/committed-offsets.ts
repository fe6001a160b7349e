// The committed offsets of one partition of `__consumer_offsets`: the last committed record of every key.

import type { OffsetEntry, OffsetRecord } from './group-records.ts'

export interface CommittedOffsetEntry {
  readonly topic: string
  readonly partition: number
  readonly entry: OffsetEntry
}

/** Whether an offset's topic has been deleted. `id` is the topic id at commit time, or undefined if unknown. */
export type IsTopicDeleted = (topic: string, id: string | undefined) => boolean

export class CommittedOffsets {
  /** Offsets by group, topic and partition. Invariant: no inner map is empty. */
  readonly #groups = new Map<string, Map<string, Map<number, OffsetEntry>>>()

  apply({ group, topic, partition, entry }: OffsetRecord): void {
    const topics = this.#groups.get(group) ?? new Map<string, Map<number, OffsetEntry>>()
    const partitions = topics.get(topic) ?? new Map<number, OffsetEntry>()
    if (entry !== null) {
      partitions.set(partition, entry)
      topics.set(topic, partitions)
      this.#groups.set(group, topics)
      return
    }
    partitions.delete(partition)
    if (partitions.size === 0) topics.delete(topic)
    if (topics.size === 0) this.#groups.delete(group)
  }

  clear(): void {
    this.#groups.clear()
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

  /** Yields the group's offsets, optionally filtered by the topics in `only`. The offsets of other topics are not scanned. */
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
