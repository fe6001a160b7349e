// Tracks and bounds the bytes of the records that a producer holds, and wakes callers that wait for space.

export class ProducerBuffer {
  readonly #bytesMax: number
  readonly #shared: ProducerBuffer | undefined
  #bytes = 0
  #roomWaiters: (() => void)[] = []
  #emptyWaiters: (() => void)[] = []

  /** The bytes must also fit into `shared`. */
  constructor(bytesMax: number, shared?: ProducerBuffer) {
    this.#bytesMax = bytesMax
    this.#shared = shared
  }

  get bytes(): number {
    return this.#bytes
  }

  /**
   * Reserves bytes, or returns false if they do not fit. A record larger than the limit is accepted if the buffer is
   * empty.
   */
  take(bytes: number): boolean {
    if (this.#bytes > 0 && this.#bytes + bytes > this.#bytesMax) return false
    if (this.#shared?.take(bytes) === false) return false
    this.#bytes += bytes
    return true
  }

  release(bytes: number): void {
    this.#shared?.release(bytes)
    this.#bytes -= bytes
    if (this.#bytes === 0) this.#emptyWaiters = wake(this.#emptyWaiters)
    if (this.#hasRoom) this.#roomWaiters = wake(this.#roomWaiters)
  }

  /** Resolves when the buffer is at most half full. */
  whenRoom(): Promise<void> {
    if (this.#hasRoom) return Promise.resolve()
    return new Promise((resolve) => this.#roomWaiters.push(resolve))
  }

  whenEmpty(): Promise<void> {
    if (this.#bytes === 0) return Promise.resolve()
    return new Promise((resolve) => this.#emptyWaiters.push(resolve))
  }

  get #hasRoom(): boolean {
    return this.#bytes <= this.#bytesMax / 2
  }
}

function wake(waiters: readonly (() => void)[]): (() => void)[] {
  for (const resolve of waiters) resolve()
  return []
}
