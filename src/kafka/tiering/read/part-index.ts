// An index of the read cache of tiered storage. It finds an object's cached parts by position. Parts can start and end
// anywhere, and may overlap.

/** A byte range of an object whose size is known. */
export interface ObjectPart {
  readonly name: string
  readonly from: number
  /** Exclusive. */
  readonly to: number
}

const SWEEP_PARTS_MIN = 1000

export class PartIndex {
  readonly #isCached: (part: ObjectPart) => boolean
  /** By object name. Evicted parts stay until the number of parts has doubled. */
  readonly #parts = new Map<string, ObjectPart[]>()
  #addsUntilSweep = SWEEP_PARTS_MIN

  constructor(isCached: (part: ObjectPart) => boolean) {
    this.#isCached = isCached
  }

  add(part: ObjectPart): void {
    const parts = this.#parts.getOrInsertComputed(part.name, () => [])
    if (parts.some(({ from, to }) => from === part.from && to === part.to)) return
    parts.push(part)
    if (--this.#addsUntilSweep === 0) this.#sweep()
  }

  overlapping({ name, from, to }: ObjectPart): ObjectPart[] {
    return (this.#parts.get(name) ?? []).filter((part) => part.from < to && part.to > from && this.#isCached(part))
  }

  /** Returns parts that cover `wanted`, in order: cached ones, and new ones that fill their gaps within `widened`. */
  cover(wanted: Omit<ObjectPart, 'name'>, widened: ObjectPart): ObjectPart[] {
    const cached = this.overlapping(widened).sort((a, b) => a.from - b.from)
    const parts: ObjectPart[] = []
    for (let at = wanted.from; at < wanted.to; at = parts.at(-1)!.to) {
      const before = cached.filter(({ from }) => from <= at)
      const from = Math.max(widened.from, ...before.map(({ to }) => to))
      const gap = { name: widened.name, from, to: cached[before.length]?.from ?? widened.to }
      parts.push(before.findLast(({ to }) => to > at) ?? gap)
    }
    return parts
  }

  #sweep(): void {
    this.#addsUntilSweep = SWEEP_PARTS_MIN
    for (const [name, parts] of this.#parts) {
      const left = parts.filter(this.#isCached)
      this.#addsUntilSweep += left.length
      if (left.length === 0) this.#parts.delete(name)
      else this.#parts.set(name, left)
    }
  }
}
