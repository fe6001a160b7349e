// The state of one simulated process: running, held (SIGSTOP, while its host's kernel keeps running) or dead.

export class SimProcess {
  readonly id: number
  #alive = true
  /** The events that arrived while the process was held, in order. Undefined if it is not held. */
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

  /** Runs `run` in the process: now, or when it resumes if it is held, or never if it is dead. */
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
