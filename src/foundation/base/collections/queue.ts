// A FIFO queue. `Array.shift` moves all remaining items of a large array, which makes a burst of tens of thousands
// quadratic.

export class Queue<T> {
  /** The entries before `#first` have been taken, and are undefined. */
  #items: (T | undefined)[] = []
  #first = 0

  get first(): T | undefined {
    return this.#items[this.#first]
  }

  push(item: T): void {
    this.#items.push(item)
  }

  shift(): T | undefined {
    if (this.#first === this.#items.length) return undefined
    const item = this.#items[this.#first]
    this.#items[this.#first++] = undefined
    if (2 * this.#first >= this.#items.length) {
      this.#items = this.#items.slice(this.#first)
      this.#first = 0
    }
    return item
  }
}
