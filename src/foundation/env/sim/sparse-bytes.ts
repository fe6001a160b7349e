// A growable, paged byte array for the contents of simulated files. Pages that were only ever written with zeros take
// no memory. That matters because journal files are preallocated with zeros, and a simulated cluster has dozens of
// them.

const PAGE_BYTES = 16 * 1024
/** Read-only zeros, as large as the writes that preallocate a journal. */
const ZEROS = new Uint8Array(1024 * 1024)

export class SparseBytes {
  #bytes = 0
  /** A missing page is all zeros. Invariant: bytes past the end are zero too. */
  #pages: (Uint8Array | undefined)[] = []

  get bytes(): number {
    return this.#bytes
  }

  read(target: Uint8Array, position: number): number {
    const count = Math.max(0, Math.min(target.byteLength, this.#bytes - position))
    for (let at = 0, piece; at < count; at += piece) {
      const from = (position + at) % PAGE_BYTES
      piece = Math.min(count - at, PAGE_BYTES - from)
      const page = this.#pages[Math.floor((position + at) / PAGE_BYTES)] ?? ZEROS
      target.set(page.subarray(from, from + piece), at)
    }
    return count
  }

  write(bytes: Uint8Array, position: number): void {
    const count = bytes.byteLength
    this.#bytes = Math.max(this.#bytes, position + count)
    if (count > PAGE_BYTES && this.#isBlank(position, position + count) && isZero(bytes)) return
    for (let at = 0, piece; at < count; at += piece) {
      const from = (position + at) % PAGE_BYTES
      piece = Math.min(count - at, PAGE_BYTES - from)
      const index = Math.floor((position + at) / PAGE_BYTES)
      const written = bytes.subarray(at, at + piece)
      const page = this.#pages[index]
      if (page !== undefined) page.set(written, from)
      else if (!isZero(written)) (this.#pages[index] = new Uint8Array(PAGE_BYTES)).set(written, from)
    }
  }

  /** A copy of [start, end), zeros past the end. */
  copy(start: number, end: number): Uint8Array {
    const copied = new Uint8Array(end - start)
    for (let at = start, next; at < end; at = next) {
      const index = Math.floor(at / PAGE_BYTES)
      next = Math.min(end, (index + 1) * PAGE_BYTES)
      const from = at % PAGE_BYTES
      const page = this.#pages[index]
      if (page !== undefined) copied.set(page.subarray(from, from + next - at), at - start)
    }
    return copied
  }

  /**
   * Like `copy`, but an all-zero range returns a shared buffer to save memory. The caller must not modify the result.
   */
  snapshot(start: number, end: number): Uint8Array {
    const isShared = end - start <= ZEROS.length && this.#isBlank(start, end)
    return isShared ? ZEROS.subarray(0, end - start) : this.copy(start, end)
  }

  #isBlank(start: number, end: number): boolean {
    for (let index = Math.floor(start / PAGE_BYTES); index * PAGE_BYTES < end; index++) {
      if (this.#pages[index] !== undefined) return false
    }
    return true
  }

  resize(bytes: number): void {
    if (bytes < this.#bytes) {
      this.#pages.length = Math.min(this.#pages.length, Math.ceil(bytes / PAGE_BYTES))
      if (bytes % PAGE_BYTES > 0) this.#pages[Math.floor(bytes / PAGE_BYTES)]?.fill(0, bytes % PAGE_BYTES)
    }
    this.#bytes = bytes
  }

  become(other: SparseBytes): void {
    this.#bytes = other.#bytes
    this.#pages = other.#pages.map((page) => page?.slice())
  }

  flip(position: number, bit: number): void {
    if (position >= this.#bytes) return
    const byte = this.copy(position, position + 1)
    byte[0] = (byte[0] ?? 0) ^ (1 << bit)
    this.write(byte, position)
  }
}

const isZero = (bytes: Uint8Array): boolean =>
  bytes.buffer === ZEROS.buffer || Buffer.compare(bytes, ZEROS.subarray(0, bytes.byteLength)) === 0
