// A stack of opened components, which are closed in reverse order after a normal stop or a failed start.

export class CleanupStack {
  readonly #steps: { readonly name: string; readonly close: () => Promise<void> | void }[] = []
  /** Each run waits for the previous one, which preserves the closing order. */
  #running: Promise<unknown> | undefined

  add(name: string, close: () => Promise<void> | void): void {
    this.#steps.push({ name, close })
  }

  /** Returns a position that `run` can unwind to. */
  mark(): number {
    return this.#steps.length
  }

  /**
   * Closes everything that was added after `mark`, exactly once, and continues after failures. Returns an error that names every
   * failure and has the first as its cause, or undefined.
   */
  run(mark = 0): Promise<Error | undefined> {
    const running = this.#running?.then(() => this.#close(mark)) ?? this.#close(mark)
    this.#running = running
    return running
  }

  async #close(mark: number): Promise<Error | undefined> {
    const failures: { readonly name: string; readonly error: unknown }[] = []
    while (this.#steps.length > mark) {
      const step = this.#steps.pop()!
      try {
        await step.close()
      } catch (error) {
        failures.push({ name: step.name, error })
      }
    }
    const [first] = failures
    if (first === undefined) return undefined
    const text = failures.map(({ name, error }) => `${name}: ${String(error)}`).join('; ')
    return new Error(`not everything closed cleanly: ${text}`, { cause: first.error })
  }
}
