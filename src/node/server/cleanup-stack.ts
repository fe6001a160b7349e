// A stack of opened components, which are closed in reverse order after a normal stop or a failed start.

export class CleanupStack {
  readonly #steps: { readonly name: string; readonly close: () => Promise<void> | void }[] = []
  /** The latest `run` call. The next call waits for it, so that components close in order. */
  #running: Promise<unknown> | undefined
  #failures: { readonly name: string; readonly error: unknown }[] = []

  /** One error that lists the failures of the latest `run`, which may still be in progress. */
  get failure(): Error | undefined {
    const [first] = this.#failures
    if (first === undefined) return undefined
    const text = this.#failures.map(({ name, error }) => `${name}: ${String(error)}`).join('; ')
    return new Error(`not everything closed cleanly: ${text}`, { cause: first.error })
  }

  add(name: string, close: () => Promise<void> | void): void {
    this.#steps.push({ name, close })
  }

  /** Returns a position that `run` can unwind to. */
  mark(): number {
    return this.#steps.length
  }

  /**
   * Closes everything added after `mark`, in reverse order, and continues after failures. Returns one error that lists
   * all failures, or undefined if there were none.
   */
  run(mark = 0): Promise<Error | undefined> {
    const running = this.#running?.then(() => this.#close(mark)) ?? this.#close(mark)
    this.#running = running
    return running
  }

  /**
   * Closes only the named components, and forgets all others. It is for a halted node, whose other components would
   * wait for ever.
   */
  abandon(names: readonly string[]): Promise<Error | undefined> {
    const kept = this.#steps.splice(0).filter(({ name }) => names.includes(name))
    const rest = new CleanupStack()
    for (const { name, close } of kept) rest.add(name, close)
    return rest.run()
  }

  async #close(mark: number): Promise<Error | undefined> {
    this.#failures = []
    while (this.#steps.length > mark) {
      const step = this.#steps.pop()!
      try {
        await step.close()
      } catch (error) {
        this.#failures.push({ name: step.name, error })
      }
    }
    return this.failure
  }
}
