// Limits the input that connections buffer before a request budget covers it: the first bytes of an incomplete request, and requests
// that wait to start. A connection holds little of it, but thousands may. Reading can't stop for all of them without starving new
// clients, so at the limit the connections that have been silent for longest are closed.

export interface InputHolder {
  /** Closes the connection at once, which must set its bytes to 0. */
  onInputEvicted(): void
}

export class InputMemory {
  readonly #bytesMax: number
  /** Least recently active first. */
  readonly #holders = new Map<InputHolder, number>()
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get bytes(): number {
    return this.#bytes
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
