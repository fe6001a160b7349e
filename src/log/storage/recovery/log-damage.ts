// The known damage in a log's segments (law R5 in docs/laws.md), one range per segment. It is not persisted. After a
// restart, a read or the background verification (the scrub) finds a flipped bit again, and recovery finds a missing
// file.

import type { Offset } from '#foundation/base/brand.ts'
import { SparseMap } from '#foundation/base/collections/sparse-map.ts'
import type { LogStartOffsets } from '../log/start-offsets.ts'
import type { SegmentDamage } from './find-damage.ts'
import type { DamagedRange } from '../store.ts'

export class LogDamage {
  readonly #bySegment = new SparseMap<Offset, SegmentDamage>()
  /**
   * The log's start offsets. Damage below the local start offset is not reported, but is still tracked so that file
   * scans can skip it.
   */
  readonly #starts: Pick<LogStartOffsets, 'localStart'>
  #listeners: readonly ((damage: DamagedRange) => void)[] = []

  constructor(starts: Pick<LogStartOffsets, 'localStart'>) {
    this.#starts = starts
  }

  onDamage(listener: (damage: DamagedRange) => void): void {
    this.#listeners = this.#listeners.concat(listener)
  }

  /** The lowest damaged range that reaches above the local start offset. */
  get first(): SegmentDamage | undefined {
    let first: SegmentDamage | undefined
    for (const damage of this.#bySegment.values()) {
      if (damage.to <= this.#starts.localStart) continue
      if (first === undefined || damage.from < first.from) first = damage
    }
    return first
  }

  /** The ranges that reach above the local start offset. */
  get live(): SegmentDamage[] {
    const { localStart } = this.#starts
    return [...this.#bySegment.values()].filter(({ to }) => to > localStart)
  }

  get unreadable(): SegmentDamage[] {
    return this.live.filter(({ failedRead }) => failedRead !== undefined)
  }

  ofSegment(base: Offset): SegmentDamage | undefined {
    return this.#bySegment.get(base)
  }

  at(offset: Offset): SegmentDamage | undefined {
    for (const damage of this.#bySegment.values()) {
      if (offset >= damage.from && offset < damage.to) return damage
    }
    return undefined
  }

  note(damage: SegmentDamage): void {
    this.#bySegment.set(damage.segment, damage)
    const { from, to } = damage
    if (to <= this.#starts.localStart) return
    for (const listener of this.#listeners) listener({ from, to })
  }

  /**
   * Records damage that a read found, unless it is known. Ignores the part from `cleanBelow` on, which is about to be
   * truncated.
   */
  report(found: SegmentDamage, cleanBelow: Offset): void {
    if (found.from >= cleanBelow) return
    const damage = found.to > cleanBelow ? { ...found, to: cleanBelow } : found
    const known = this.ofSegment(damage.segment)
    const isKnown =
      known?.from === damage.from &&
      known.to === damage.to &&
      known.failedRead?.position === damage.failedRead?.position
    if (!isKnown) this.note(damage)
  }

  healed(segment: Offset): void {
    this.#bySegment.delete(segment)
  }

  truncate(offset: Offset): void {
    for (const [segment, damage] of this.#bySegment) {
      if (damage.from >= offset) this.#bySegment.delete(segment)
      // The truncation also removes everything after the damage, so the range now ends at the offset.
      else if (damage.to > offset) this.#bySegment.set(segment, { ...damage, to: offset })
    }
  }

  /** Forgets all damage, when the whole log is replaced. */
  clear(): void {
    this.#bySegment.clear()
  }

  /** Whether the segment has damage above the local start offset. */
  hasLiveDamage(segment: Offset): boolean {
    const damage = this.#bySegment.get(segment)
    return damage !== undefined && damage.to > this.#starts.localStart
  }
}
