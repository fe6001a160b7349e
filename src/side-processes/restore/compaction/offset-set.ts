// A compact set of the offsets that a restore keeps in a compacted partition. Each takes two bytes, as its distance
// from the start of its block. `seal` sorts the blocks, so all additions must come before it, and all lookups after it.

import { assert } from '#foundation/base/assert.ts'
import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import { crc32c } from '#foundation/base/crc32c.ts'

const BLOCK_OFFSETS = 2 ** 16
const newBlock = () => ({ distances: new Uint16Array(4), length: 0 })

export class OffsetSet {
  /** By the offset divided by `BLOCK_OFFSETS`. */
  readonly #blocks = new Map<number, ReturnType<typeof newBlock>>()
  #lowest = Infinity

  get lowest(): number {
    return this.#lowest
  }

  /** The offset must be new. */
  add(offset: number): void {
    const block = this.#blocks.getOrInsertComputed(Math.floor(offset / BLOCK_OFFSETS), newBlock)
    if (block.length === block.distances.length) {
      const grown = new Uint16Array(2 * block.length)
      grown.set(block.distances)
      block.distances = grown
    }
    block.distances[block.length++] = offset % BLOCK_OFFSETS
    this.#lowest = Math.min(this.#lowest, offset)
  }

  /** Returns a checksum of the offsets. */
  seal(): number {
    let crc = 0
    for (const [index, block] of [...this.#blocks].sort(([a], [b]) => a - b)) {
      const distances = (block.distances = block.distances.slice(0, block.length).sort())
      assert(
        distances.every((distance, i) => distance !== distances[i + 1]),
        'an offset was added twice',
      )
      crc = crc32c(Buffer.from(`${index}:${distances.join()};`), crc)
    }
    return crc
  }

  countIn(from: number, to: number): number {
    let count = 0
    for (let base = from - (from % BLOCK_OFFSETS); base < to; base += BLOCK_OFFSETS) {
      const distances = this.#blocks.get(base / BLOCK_OFFSETS)?.distances ?? []
      const below = (offset: number): number =>
        binarySearchBoundary(distances.length, (i) => base + distances[i]! < offset)
      count += below(to) - below(from)
    }
    return count
  }
}
