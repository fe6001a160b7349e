// Parts that were opened, to be closed in the reverse order, whether a start went through or broke off in between.

export class Closing {
  readonly #steps: { readonly name: string; readonly close: () => Promise<void> | void }[] = []
  /** A run waits for the one before it, so that the order holds. */
  #running: Promise<unknown> | undefined

  add(name: string, close: () => Promise<void> | void): void {
    this.#steps.push({ name, close })
  }

  /** For `run`: the parts that are open at this moment. */
  mark(): number {
    return this.#steps.length
  }

  /**
   * Closes everything that was added after `mark`, once, also what comes after a part that fails to close. Returns the first
   * failure; the others are named in its message.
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
