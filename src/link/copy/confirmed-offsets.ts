// Group offsets are read by topic name, so they count only where the source's log has continued the copy since. A slow fetch may take
// many rounds to confirm that, so each partition keeps the offsets that are waiting for it.

import type { CommittedOfGroup } from '../../client/admin/all-offsets.ts'
import { keyOf } from '../../client/partition-offsets.ts'
import type { PartitionCopy } from './partition-copy.ts'

type Offset = CommittedOfGroup['topics'][number]['partitions'][number]

interface Reading {
  /** Monotonic: when the reading was complete. */
  readonly readMs: number
  readonly offsets: readonly { readonly group: string; readonly offset: Offset }[]
}

export class ConfirmedOffsets {
  readonly #waiting = new WeakMap<PartitionCopy, Reading>()
  readonly #confirmed = new WeakMap<PartitionCopy, Reading>()

  /** Takes a new reading. Returns for each partition the newest confirmed offsets of the groups in it. */
  take(
    committed: readonly CommittedOfGroup[],
    readMs: number,
    partitions: readonly PartitionCopy[],
  ): CommittedOfGroup[] {
    const all = committed.flatMap(({ group, topics }) =>
      topics.flatMap(({ name: topic, partitions: some }) =>
        some.map((offset) => ({ group, offset, key: keyOf({ topic, partition: offset.partition }) })),
      ),
    )
    const byPartition = Map.groupBy(all, ({ key }) => key)
    const usable = partitions.flatMap((copy) => {
      const fresh = { readMs, offsets: byPartition.get(keyOf(copy)) ?? [] }
      const offsets = this.#advance(copy, fresh)?.offsets ?? []
      return offsets.map(({ group, offset }) => ({ group, name: copy.topic, partitions: [offset] }))
    })
    const byGroup = Map.groupBy(usable, ({ group }) => group)
    return committed.map((of) => ({ ...of, topics: byGroup.get(of.group) ?? [] }))
  }

  /** When the oldest of these partitions' confirmed offsets were read; -Infinity: one of them has none yet. */
  asOfMs(partitions: readonly PartitionCopy[]): number {
    return partitions.reduce((min, copy) => Math.min(min, this.#confirmed.get(copy)?.readMs ?? -Infinity), Infinity)
  }

  #advance(copy: PartitionCopy, fresh: Reading): Reading | undefined {
    const waiting = this.#waiting.get(copy) ?? fresh
    const newest = [fresh, waiting].find(({ readMs }) => copy.confirmedMs >= readMs)
    if (newest !== undefined) this.#confirmed.set(copy, newest)
    if (newest === fresh) this.#waiting.delete(copy)
    else this.#waiting.set(copy, newest === undefined ? waiting : fresh)
    return this.#confirmed.get(copy)
  }
}
