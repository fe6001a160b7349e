// Limits the input that connections buffer before a request budget covers it: the first bytes of an incomplete request,
// and requests that wait to start. A connection holds little of it, but thousands may. Reading can't stop for all of
// them without starving new clients, so at the limit the connections that have been silent for longest are closed.

export interface InputHolder {
  /** Must set the holder's bytes to 0, usually by closing the connection at once. */
  onInputEvicted(): void
}

export class InputMemory {
  readonly #bytesMax: number
  /** Least recently active first. */
  readonly #holders = new Map<InputHolder, number>()
  #bytes = 0
  /**
   * The input of connections that the node holds back. They are never evicted, so it counts only against `hasSpare`.
   */
  heldBackBytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Whether connections may buffer input that they could also leave in their sockets. */
  get hasSpare(): boolean {
    return this.#bytes + this.heldBackBytes < this.#bytesMax / 2
  }

  /** Records the holder as the most recently active one, and evicts others if the limit is exceeded. */
  set(holder: InputHolder, bytes: number): void {
    this.#bytes += bytes - (this.#holders.get(holder) ?? 0)
    this.#holders.delete(holder)
    if (bytes === 0) return
    this.#holders.set(holder, bytes)
    if (this.#bytes <= this.#bytesMax) return
    for (const oldest of this.#holders.keys()) {
      if (oldest === holder || this.#bytes <= this.#bytesMax) break
      oldest.onInputEvicted()
    }
  }
}
