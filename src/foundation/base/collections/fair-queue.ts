// A bounded queue that serves callers round-robin, so that a caller with many items can neither delay the others nor
// crowd them out.

export class FairQueue<Item> {
  readonly #max: number
  /** The queue of each caller, in round-robin order. Invariant: no queue is empty. */
  readonly #byCaller = new Map<string, Item[]>()
  #size = 0

  constructor(max: number) {
    this.#max = max
  }

  /**
   * Adds an item and returns the item that was dropped, if any. A full queue drops the newest item of the caller with
   * the most items, which may be `item` itself.
   */
  push(caller: string, item: Item): Item | undefined {
    const own = this.#byCaller.get(caller) ?? []
    const crowd = this.#size < this.#max ? undefined : this.#longest()
    if (crowd !== undefined && crowd.length <= own.length + 1) return item
    own.push(item)
    this.#byCaller.set(caller, own)
    if (crowd === undefined) this.#size++
    return crowd?.pop()
  }

  shift(): Item | undefined {
    const [first] = this.#byCaller
    if (first === undefined) return undefined
    const [caller, items] = first
    const item = items.shift()
    this.#size--
    this.#byCaller.delete(caller)
    if (items.length > 0) this.#byCaller.set(caller, items)
    return item
  }

  filter(keeps: (item: Item) => boolean): void {
    for (const [caller, items] of this.#byCaller) {
      const kept = items.filter(keeps)
      this.#size -= items.length - kept.length
      if (kept.length > 0) this.#byCaller.set(caller, kept)
      else this.#byCaller.delete(caller)
    }
  }

  #longest(): Item[] {
    let longest: Item[] = []
    for (const items of this.#byCaller.values()) if (items.length > longest.length) longest = items
    return longest
  }
}
