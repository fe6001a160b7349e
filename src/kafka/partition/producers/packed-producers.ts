// Holds the entries of one partition's producer state that are packed: encoded as bytes instead of kept as objects, to
// save memory. They lie in pages with disjoint, ascending ranges of producer ids (`entry-page.ts`).

import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import { entriesOf, type EntryPage, findEntry, insertEntry, pageOf, takeEntry } from './entry-page.ts'
import { kindOf, type ProducerEntry, type ProducerKind } from './producer-entry.ts'

/** A look-up scans one page. */
const PAGE_ENTRIES_MAX = 256
/** The memory that a page takes besides its entries. */
const PAGE_OVERHEAD_BYTES = 450

const bytesOf = (page: EntryPage): number => PAGE_OVERHEAD_BYTES + page.bytes.length

export class PackedProducers {
  /** No page is empty. */
  #pages: EntryPage[] = []
  #size = 0
  #bytes = 0

  get size(): number {
    return this.#size
  }

  get bytes(): number {
    return this.#bytes
  }

  get pages(): readonly EntryPage[] {
    return this.#pages
  }

  /** Replaces all entries. Takes ownership of the pages. */
  restore(pages: EntryPage[]): void {
    this.#pages = pages
    this.#size = pages.reduce((sum, { count }) => sum + count, 0)
    this.#bytes = pages.reduce((sum, page) => sum + bytesOf(page), 0)
  }

  /** Returns a copy. */
  get(producerId: number): ProducerEntry | undefined {
    if (this.#size === 0) return undefined
    const page = this.#pages[this.#indexOf(producerId)]
    return page === undefined || producerId < page.firstId ? undefined : findEntry(page, producerId)
  }

  take(producerId: number): ProducerEntry | undefined {
    if (this.#size === 0) return undefined
    const index = this.#indexOf(producerId)
    const page = this.#pages[index]
    const entry = page === undefined ? undefined : takeEntry(page, producerId)
    if (page === undefined || entry === undefined) return undefined
    this.#size--
    if (page.count === 0) this.#replace(index, [])
    return entry
  }

  /** The producer must not have a packed entry. */
  add(entry: ProducerEntry): void {
    this.#size++
    const index = Math.min(this.#indexOf(entry.producerId), this.#pages.length - 1)
    const page = this.#pages[index]
    if (page === undefined) return this.restore([pageOf([entry])])
    this.#bytes -= bytesOf(page)
    insertEntry(page, entry)
    this.#bytes += bytesOf(page)
    if (page.count <= PAGE_ENTRIES_MAX) return
    const entries = entriesOf(page)
    // New ids mostly ascend, so a page that is split at its end stays full.
    const middle = entry.producerId === page.lastId ? PAGE_ENTRIES_MAX : PAGE_ENTRIES_MAX / 2
    this.#replace(index, [pageOf(entries.slice(0, middle)), pageOf(entries.slice(middle))])
  }

  /** Copies of the entries. Skips the pages that have no batch at or above `from`, if given. */
  *entries(from = -Infinity): Iterable<ProducerEntry> {
    for (const page of this.#pages) if (page.lastOffset >= from) yield* entriesOf(page)
  }

  /** Replaces each entry of the selected pages with the result of `change`, or removes it if that is undefined. */
  rewrite(change: (entry: ProducerEntry) => ProducerEntry | undefined, selects: (page: EntryPage) => boolean): void {
    if (!this.#pages.some(selects)) return
    const pages: EntryPage[] = []
    for (const page of this.#pages) {
      if (!selects(page)) {
        pages.push(page)
        continue
      }
      const kept = entriesOf(page).flatMap((entry) => change(entry) ?? [])
      if (kept.length === 0) continue
      // Join small neighbours, so that a few long-lived producers do not keep a page each.
      const joins = (pages.at(-1)?.count ?? Infinity) + kept.length <= PAGE_ENTRIES_MAX / 2
      pages.push(pageOf(joins ? [...entriesOf(pages.pop()!), ...kept] : kept))
    }
    this.restore(pages)
  }

  /**
   * Removes about `bytes` of the entries of a kind that were last seen at or before `seenUpToMs`, and returns them. It
   * reads twice that much from the oldest pages and removes the longer idle half, so that a recent producer does not go
   * with the old ones of its page. The kinds are transactional producers, producers of a single batch, and other
   * idempotent ones.
   */
  removeIdlest(
    bytes: number,
    kind: ProducerKind,
    seenUpToMs: number,
    mayRemove: (entry: ProducerEntry) => boolean,
  ): ProducerEntry[] {
    const wanted = Math.ceil((bytes * this.#size) / this.#bytes)
    const oldestMsOf = (page: EntryPage): number => page.oldestMsOf?.[kind] ?? page.oldestMs
    const oldest = this.#pages
      .filter((page) => oldestMsOf(page) <= Math.min(seenUpToMs, page.newestMs))
      .sort((a, b) => oldestMsOf(a) - oldestMsOf(b))
    if (oldest.length === 0) return []
    const isCandidate = (entry: ProducerEntry): boolean =>
      entry.lastSeenMs <= seenUpToMs && kindOf(entry) === kind && mayRemove(entry)
    const read = new Set<EntryPage>()
    const candidates: ProducerEntry[] = []
    for (const page of oldest) {
      if (candidates.length >= 2 * wanted) break
      read.add(page)
      candidates.push(...entriesOf(page).filter(isCandidate))
    }
    const removed = candidates.sort((a, b) => a.lastSeenMs - b.lastSeenMs).slice(0, wanted)
    const ids = new Set(removed.map(({ producerId }) => producerId))
    this.rewrite(
      (entry) => (ids.has(entry.producerId) ? undefined : entry),
      (page) => read.has(page),
    )
    return removed
  }

  /** The first page whose range does not end below the id, or the number of pages. */
  #indexOf(producerId: number): number {
    return binarySearchBoundary(this.#pages.length, (index) => this.#pages[index]!.lastId < producerId)
  }

  #replace(index: number, pages: readonly EntryPage[]): void {
    const [old] = this.#pages.splice(index, 1, ...pages)
    this.#bytes += pages.reduce((sum, page) => sum + bytesOf(page), 0) - bytesOf(old!)
  }
}
