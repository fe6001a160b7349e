// The state of one simulated process: running, paused (`held`, as after SIGSTOP) or dead.

export class SimProcess {
  readonly id: number
  #alive = true
  /** The events that arrived while the process was paused, in order. Undefined if the process is not paused. */
  #held: (() => void)[] | undefined

  constructor(id: number) {
    this.id = id
  }

  get alive(): boolean {
    return this.#alive
  }

  get held(): boolean {
    return this.#held !== undefined
  }

  /** Calls `run` now if the process is running, defers the call if the process is paused, and drops it if the process is dead. */
  enter(run: () => void): void {
    if (!this.#alive) return
    if (this.#held === undefined) run()
    else this.#held.push(run)
  }

  hold(): void {
    this.#held ??= []
  }

  /** Resumes the process and returns the deferred events, which the caller must run. */
  release(): (() => void)[] {
    const held = this.#held ?? []
    this.#held = undefined
    return held
  }

  die(): void {
    this.#alive = false
    this.#held = undefined
  }
}
