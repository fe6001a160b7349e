// Turns entries that arrive in order into the bytes of a run, one section at a time, so that a run of any size is
// written with the memory of one section.

import { KEY_DIGEST_WORDS } from '#foundation/records/key-digest.ts'
import { copyIndexEntry, entryOffsetAt, INDEX_ENTRY_WORDS, isTombstoneEntryAt } from '../entry.ts'
import * as format from './run-format.ts'
import { RUN_PAGE_ENTRIES, RUN_PAGE_WORDS, RUN_SECTION_ENTRIES, RUN_SUMMARY_WORDS } from './run-format.ts'

export class RunBuilder {
  readonly #nonce: number
  readonly #section = new Int32Array(format.RUN_SECTION_WORDS)
  readonly #fences: number[] = []
  #sectionEntries = 0
  /** The entries of the sections that were taken. */
  #entries = 0
  #firstTombstone = Infinity

  constructor(nonce: number) {
    this.#nonce = nonce
  }

  /** True if the section must be taken before the next `add`. */
  get isFull(): boolean {
    return this.#sectionEntries === RUN_SECTION_ENTRIES
  }

  add(words: Int32Array, at: number): void {
    const section = this.#section
    const index = this.#sectionEntries++
    if (index === 0) {
      section.fill(0)
      this.#fences.push(...words.subarray(at, at + KEY_DIGEST_WORDS))
    }
    const page = (index / RUN_PAGE_ENTRIES) | 0
    const slot = index - page * RUN_PAGE_ENTRIES
    if (slot === 0) section.set(words.subarray(at, at + KEY_DIGEST_WORDS), page * KEY_DIGEST_WORDS)
    copyIndexEntry(words, at, section, RUN_SUMMARY_WORDS + page * RUN_PAGE_WORDS + slot * INDEX_ENTRY_WORDS)
    format.addToRunFilter(section, words, at)
    if (isTombstoneEntryAt(words, at)) this.#firstTombstone = Math.min(this.#firstTombstone, entryOffsetAt(words, at))
  }

  /** Ends the section and returns its bytes, which are valid until the next `add`. Only the last may be partial. */
  takeSection(): Uint8Array {
    if (this.#sectionEntries === 0) return new Uint8Array(0)
    const position = format.footerPositionOf(this.#entries)
    const end = RUN_SUMMARY_WORDS + format.pageCountOf(this.#sectionEntries) * RUN_PAGE_WORDS
    for (let from = 0, to = RUN_SUMMARY_WORDS; to <= end; from = to, to += RUN_PAGE_WORDS)
      this.#section[to - 1] = format.blockCrcOf(this.#section.subarray(from, to), this.#nonce, position + from * 4)
    this.#entries += this.#sectionEntries
    this.#sectionEntries = 0
    return format.bytesOfWords(this.#section.subarray(0, end))
  }

  /** Call it after the last section was taken. */
  footerOf(span: format.RunSpan): format.RunFooter {
    const facts = { ...span, entries: this.#entries, firstTombstone: this.#firstTombstone, nonce: this.#nonce }
    return { facts, fences: Int32Array.from(this.#fences) }
  }
}
