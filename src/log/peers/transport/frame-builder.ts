// Builds frames in place, entry by entry, in slabs of memory that are reused. Consecutive frames share a slab, so a
// peer that does not read pins little more memory than its pending bytes. A frame's entries are the small appends and
// acknowledgements of many Raft groups, which share it to save work.

import { assert } from '#foundation/base/assert.ts'
import { FRAME_HEADER_BYTES, putFrameHeader } from './frames.ts'

/** Slab sizes grow from `FIRST_SLAB_BYTES` to `SLAB_BYTES`, so that a quiet connection uses little memory. */
const FIRST_SLAB_BYTES = 4 << 10
const SLAB_BYTES = 256 << 10
const FREE_SLABS_MAX = 4
const HEAD_BYTES = FRAME_HEADER_BYTES + 1

export const ENTRY_BYTES_MAX = SLAB_BYTES / 2

/** The buffer space reserved for one entry. It must be filled completely before anything else is sent. */
export interface FrameEntrySlot {
  readonly bytes: Uint8Array
  readonly at: number
}

export class FrameBuilder implements FrameEntrySlot {
  #slab: Uint8Array = new Uint8Array(0)
  readonly #free: Uint8Array[] = []
  /** The open frame lies from `#start` to `#end`, and its last entry begins at `#at`. */
  #start = 0
  #at = 0
  #end = 0

  get bytes(): Uint8Array {
    return this.#slab
  }

  get at(): number {
    return this.#at
  }

  get openBytes(): number {
    return this.#end - this.#start
  }

  fits(entryBytes: number): boolean {
    return this.#end + HEAD_BYTES + entryBytes <= this.#slab.length
  }

  /** Adds an entry to the open frame, or opens a new frame for it. The caller must check `fits` first. */
  add(kind: number, entryBytes: number): void {
    const kindAt = this.#start + FRAME_HEADER_BYTES
    if (this.openBytes === 0) {
      this.#slab[kindAt] = kind
      this.#end += HEAD_BYTES
    }
    assert(this.#slab[kindAt] === kind, 'entries of two kinds in one frame')
    this.#at = this.#end
    this.#end += entryBytes
  }

  seal(): Uint8Array {
    const frame = Buffer.from(this.#slab.buffer, this.#start, this.openBytes)
    putFrameHeader(this.#slab, this.#start, this.#end)
    this.#start = this.#end
    return frame
  }

  /**
   * Switches to a slab where the entry fits. Call the returned function once the connection has consumed all frames
   * sealed so far.
   */
  nextSlab(entryBytes: number): () => void {
    assert(this.openBytes === 0, 'a frame is open')
    assert(entryBytes <= ENTRY_BYTES_MAX, 'an entry is too large')
    const old = this.#slab
    const size = Math.min(SLAB_BYTES, Math.max(FIRST_SLAB_BYTES, 2 * old.length, 2 * entryBytes))
    this.#slab = this.#free.pop() ?? new Uint8Array(Buffer.allocUnsafeSlow(size).buffer)
    this.#start = 0
    this.#end = 0
    return () => {
      if (old.length === SLAB_BYTES && this.#free.length < FREE_SLABS_MAX) this.#free.push(old)
    }
  }
}
