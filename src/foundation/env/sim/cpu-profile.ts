// What a simulated CPU has spent its time on: in all, and in its longest event loop turn.

export class CpuTime {
  ms = 0
  readonly #byCause = new Map<string, number>()

  add(cause: string, ms: number): void {
    this.ms += ms
    this.#byCause.set(cause, (this.#byCause.get(cause) ?? 0) + ms)
  }

  /** The time and its largest causes, such as `950 ms (60% tasks, 40% socket bytes)`. */
  toString(): string {
    const largest = [...this.#byCause].toSorted((a, b) => b[1] - a[1]).slice(0, 4)
    const shares = largest.map(([cause, ms]) => `${Math.round((100 * ms) / this.ms)}% ${cause}`)
    return `${Math.round(this.ms)} ms (${shares.join(', ')})`
  }
}

export class CpuProfile {
  total = new CpuTime()
  longestTurn = new CpuTime()
  #turn = new CpuTime()

  add(cause: string, ms: number): void {
    this.total.add(cause, ms)
    this.#turn.add(cause, ms)
  }

  endTurn(): void {
    if (this.#turn.ms > this.longestTurn.ms) this.longestTurn = this.#turn
    this.#turn = new CpuTime()
  }

  reset(): void {
    this.total = new CpuTime()
    this.longestTurn = new CpuTime()
  }
}
