// The tasks that a scenario starts without waiting for them, such as a stale client's requests.

export class BackgroundTasks {
  readonly #isExpected: (error: unknown) => boolean
  readonly #running = new Set<Promise<void>>()
  #failure: { readonly error: unknown } | undefined

  /** `isExpected` accepts the errors that do not invalidate the run. */
  constructor(isExpected: (error: unknown) => boolean) {
    this.#isExpected = isExpected
  }

  start(work: () => Promise<void>): void {
    const task = work()
      .catch((error: unknown) => {
        if (!this.#isExpected(error)) this.#failure ??= { error }
      })
      .finally(() => this.#running.delete(task))
    this.#running.add(task)
  }

  /** Waits for all tasks, and returns the first unexpected error, even of a task that ended long ago. */
  async settled(): Promise<{ readonly error: unknown } | undefined> {
    await Promise.all(this.#running)
    return this.#failure
  }
}
