// What the topic holds over time. The model knows nothing of epochs or eras: every value is unique, a snapshot is a copy of the lists
// of values, and a loss begins at the first offset whose value has changed.

import type { TopicEvent } from './row.ts'

export interface PlacedValue {
  readonly partition: number
  readonly offset: number
  readonly value: string
}

export interface PartitionContents {
  readonly logStart: number
  /** From the log start offset on. */
  readonly values: readonly string[]
}

/** The values of each partition by offset, including the trimmed ones. */
export type Histories = readonly (readonly string[])[]

export interface Removal {
  readonly event: TopicEvent
  readonly atMs: number
}

export class LogModel {
  #histories: string[][] = []
  #logStarts: number[] = []
  /** The values that have left the history, and have not come back. */
  readonly #removals = new Map<string, Removal>()
  readonly #everTrimmed = new Set<string>()

  get partitions(): number {
    return this.#histories.length
  }

  get histories(): Histories {
    return this.#histories.map((history) => [...history])
  }

  /** The records of the present history, whether or not they are trimmed. */
  get records(): (PlacedValue & { readonly isTrimmed: boolean })[] {
    return this.#histories.flatMap((history, partition) =>
      history.map((value, offset) => ({ partition, offset, value, isTrimmed: offset < this.logStartOf(partition) })),
    )
  }

  logStartOf(partition: number): number {
    return this.#logStarts[partition] ?? 0
  }

  removalOf(value: string): Removal | undefined {
    return this.#removals.get(value)
  }

  /** A snapshot may have undone the trim since. */
  wasTrimmed(value: string): boolean {
    return this.#everTrimmed.has(value)
  }

  /** Replaces a partition's history, and returns the offset up to which the two agree. */
  replace(partition: number, history: readonly string[], removal: Removal): number {
    const before = this.#histories[partition] ?? []
    const differsAt = before.findIndex((value, offset) => history[offset] !== value)
    const shared = differsAt < 0 ? before.length : differsAt
    for (const value of before.slice(shared)) this.#removals.set(value, removal)
    for (const value of history) this.#removals.delete(value)
    this.#histories[partition] = [...history]
    return shared
  }

  /** Once the topic is deleted, nobody can tell that it had lost records before. */
  forgetLosses(): void {
    for (const [value, { atMs }] of this.#removals) this.#removals.set(value, { event: 'recreated', atMs })
  }

  /** Learns the new records and log start offsets. Returns how the topic contradicts the model, if it does. */
  extend(topic: readonly PartitionContents[]): string | undefined {
    if (this.#histories.slice(topic.length).some(({ length }) => length > 0)) return `it has ${topic.length} partitions`
    this.#histories = topic.map((_, partition) => this.#histories[partition] ?? [])
    this.#logStarts = topic.map(({ logStart }) => logStart)
    for (const [partition, { logStart, values }] of topic.entries()) {
      const history = this.#histories[partition]!
      if (logStart > history.length || history.slice(logStart).some((value, i) => values[i] !== value))
        return `partition ${partition} has ${values.join()} from offset ${logStart}, after ${history.join()}`
      history.push(...values.slice(history.length - logStart))
      for (const value of history.slice(0, logStart)) this.#everTrimmed.add(value)
    }
    return undefined
  }
}
