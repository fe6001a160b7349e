// An immutable sorted map whose keys are name prefixes. It finds all keys that are prefixes of a given name without a
// full scan. Entries are stored in blocks so that an update copies only one block, which matters because a starting
// node applies tens of thousands of updates.

import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'

interface Entry<V> {
  readonly prefix: string
  readonly value: V
}

type Block<V> = readonly Entry<V>[]

const BLOCK_MAX = 256

export class PrefixTable<V> {
  /** Sorted by the UTF-16 code units of the prefixes. No block is empty. */
  readonly #blocks: readonly Block<V>[]
  readonly size: number

  private constructor(blocks: readonly Block<V>[], size: number) {
    this.#blocks = blocks
    this.size = size
  }

  static empty<V>(): PrefixTable<V> {
    return new PrefixTable<V>([], 0)
  }

  get(prefix: string): V | undefined {
    const entry = this.#upTo(prefix)
    return entry?.prefix === prefix ? entry.value : undefined
  }

  with(prefix: string, value: V): PrefixTable<V> {
    const entry = { prefix, value }
    const [first] = this.#blocks
    if (first === undefined) return new PrefixTable([[entry]], 1)
    const place = Math.max(0, lastUpTo(this.#blocks, prefix, firstOf))
    const block = this.#blocks[place]!
    const at = lastUpTo(block, prefix, prefixOf)
    if (block[at]?.prefix === prefix) {
      return new PrefixTable(this.#blocks.with(place, block.with(at, entry)), this.size)
    }
    const grown = block.toSpliced(at + 1, 0, entry)
    const half = grown.length / 2
    const parts = grown.length <= BLOCK_MAX ? [grown] : [grown.slice(0, half), grown.slice(half)]
    return new PrefixTable(this.#blocks.toSpliced(place, 1, ...parts), this.size + 1)
  }

  without(prefix: string): PrefixTable<V> {
    const place = lastUpTo(this.#blocks, prefix, firstOf)
    const block = this.#blocks[place] ?? []
    const at = lastUpTo(block, prefix, prefixOf)
    if (block[at]?.prefix !== prefix) return this
    const rest = block.length === 1 ? [] : [block.toSpliced(at, 1)]
    return new PrefixTable(this.#blocks.toSpliced(place, 1, ...rest), this.size - 1)
  }

  *[Symbol.iterator](): Iterator<[string, V]> {
    for (const block of this.#blocks) {
      for (const { prefix, value } of block) yield [prefix, value]
    }
  }

  /**
   * Calls `callback` for each stored prefix of `name`, longest first. Each step finds the closest entry at or before
   * the search text. Any remaining match must also be a prefix of that entry, so the search text is cut to the part
   * that the two share.
   */
  forEachPrefixOf(name: string, callback: (value: V, prefix: string) => void): void {
    let rest = name
    while (rest !== '') {
      const entry = this.#upTo(rest)
      if (entry === undefined) return
      const { prefix, value } = entry
      const common = commonLength(prefix, rest)
      const isFound = common === prefix.length
      if (isFound) callback(value, prefix)
      rest = rest.slice(0, isFound ? common - 1 : common)
    }
  }

  /** Returns the last entry whose prefix sorts at or before `text`. */
  #upTo(text: string): Entry<V> | undefined {
    const block = this.#blocks[lastUpTo(this.#blocks, text, firstOf)]
    return block?.[lastUpTo(block, text, prefixOf)]
  }
}

const prefixOf = ({ prefix }: Entry<unknown>): string => prefix
const firstOf = (block: Block<unknown>): string => block[0]!.prefix

/** Returns the index of the last sorted item whose key is at or before `text`, or -1 if there is none. */
function lastUpTo<T>(items: readonly T[], text: string, keyOf: (item: T) => string): number {
  return binarySearchBoundary(items.length, (i) => keyOf(items[i]!) <= text) - 1
}

function commonLength(a: string, b: string): number {
  const end = Math.min(a.length, b.length)
  let at = 0
  while (at < end && a.charCodeAt(at) === b.charCodeAt(at)) at++
  return at
}
