// Shares a resource's time equally among those who wait for it: the one that has had the least goes next.

export class TimeShares<Item> {
  /** Of those that have had the same time, the first goes next. */
  readonly #waiting = new Map<string, { readonly item: Item; spentMs: number }>()
  /** The time that one would have had so far, had it always waited. A newcomer begins here, so idling saves up none. */
  #shareMs = 0

  get size(): number {
    return this.#waiting.size
  }

  join(key: string, create: () => Item): Item {
    return this.#waiting.getOrInsertComputed(key, () => ({ item: create(), spentMs: this.#shareMs })).item
  }

  /** Somebody must be waiting. */
  next(): readonly [key: string, item: Item] {
    const [key, { item }] = this.#waiting
      .entries()
      .reduce((least, each) => (each[1].spentMs < least[1].spentMs ? each : least))
    return [key, item]
  }

  endTurn(key: string, ms: number, isStillWaiting: boolean): void {
    const entry = this.#waiting.get(key)!
    // A turn counts for at least 1 ms, so that the share advances and nobody waits for ever.
    const turnMs = Math.max(1, ms)
    entry.spentMs += turnMs
    this.#shareMs += turnMs / this.#waiting.size
    this.#waiting.delete(key)
    if (isStillWaiting) this.#waiting.set(key, entry)
  }
}
