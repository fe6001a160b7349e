// Reads one run. Only its footer stays in memory, and every block is verified when it is read.

import { DiskError, type Disk } from '#foundation/env/disk.ts'
import { KEY_DIGEST_WORDS } from '#foundation/records/key-digest.ts'
import { compareDigests, floorDigestIndex, entryOffsetAt, INDEX_ENTRY_WORDS } from '../entry.ts'
import type { OpenRunFiles, RunSummaryCache } from './run-caches.ts'
import * as format from './run-format.ts'
import { DamagedRunError, RUN_PAGE_ENTRIES, RUN_PAGE_WORDS, RUN_SECTION_PAGES } from './run-format.ts'

/** A merge reads this many pages of each input at once. It divides the pages of a section. */
const CHUNK_PAGES = 16

export interface RunStorage {
  readonly disk: Disk
  readonly files: OpenRunFiles
  readonly summaries: RunSummaryCache
}

/** Its reads throw DamagedRunError, or DiskError for a failure that says nothing about the file. */
export class IndexRun {
  readonly path: string
  readonly facts: format.RunFacts
  /** Set once a read has found damage. */
  isDamaged = false
  readonly #storage: RunStorage
  readonly #fences: Int32Array
  /** The keys of the sections in the cache of summaries. */
  readonly #sections: readonly object[]
  #isClosed = false

  constructor(storage: RunStorage, path: string, { facts, fences }: format.RunFooter) {
    this.#storage = storage
    this.path = path
    this.facts = facts
    this.#fences = fences
    this.#sections = Array.from({ length: format.sectionCountOf(facts.entries) }, () => ({}))
  }

  static async open(storage: RunStorage, path: string, owner: string): Promise<IndexRun> {
    const fileBytes = (await storage.disk.stat(path))?.bytes ?? 0
    if (fileBytes < format.RUN_TRAILER_BYTES) throw new DamagedRunError('it has no footer')
    const readFrom = async (position: number): Promise<Buffer> => {
      const bytes = Buffer.alloc(fileBytes - position)
      await readFully(storage, path, bytes, position)
      return bytes
    }
    const { entries } = format.peekRunFacts(await readFrom(fileBytes - format.RUN_TRAILER_BYTES), fileBytes)
    const footer = await readFrom(format.footerPositionOf(entries))
    return new IndexRun(storage, path, format.decodeRunFooter(footer, fileBytes, owner))
  }

  get bytes(): number {
    return format.runBytesOf(this.facts.entries)
  }

  /** True only if the run has no entry for the key. It reads nothing, so it needs the section's filter in the cache. */
  lacks(digest: Int32Array): boolean {
    const section = floorDigestIndex(this.#fences, KEY_DIGEST_WORDS, this.#sections.length, digest)
    if (section < 0) return true
    const summary = this.#storage.summaries.get(this.#sections[section]!)
    return summary !== undefined && !format.passesRunFilter(summary, digest)
  }

  /** The offset of the key's entry. */
  async find(digest: Int32Array): Promise<number | undefined> {
    const section = floorDigestIndex(this.#fences, KEY_DIGEST_WORDS, this.#sections.length, digest)
    if (section < 0) return undefined
    const summary = this.#storage.summaries.get(this.#sections[section]!) ?? (await this.#readSummary(section))
    if (!format.passesRunFilter(summary, digest)) return undefined
    const firstPage = section * RUN_SECTION_PAGES
    const pages = Math.min(RUN_SECTION_PAGES, format.pageCountOf(this.facts.entries) - firstPage)
    const page = firstPage + floorDigestIndex(summary, KEY_DIGEST_WORDS, pages, digest)
    const words = await this.#readBlocks(format.pagePositionOf(page), RUN_PAGE_WORDS, 1)
    const at = floorDigestIndex(words, INDEX_ENTRY_WORDS, this.#entriesIn(page), digest) * INDEX_ENTRY_WORDS
    return compareDigests(words, at, digest, 0) === 0 ? entryOffsetAt(words, at) : undefined
  }

  /** Yields all entries in order, a few pages at a time. */
  async *chunks(): AsyncGenerator<Int32Array, undefined> {
    const pageCount = format.pageCountOf(this.facts.entries)
    for (let first = 0; first < pageCount; first += CHUNK_PAGES) {
      const pages = Math.min(CHUNK_PAGES, pageCount - first)
      const words = await this.#readBlocks(format.pagePositionOf(first), RUN_PAGE_WORDS, pages)
      let end = 0
      for (let i = 0; i < pages; i++) {
        const length = this.#entriesIn(first + i) * INDEX_ENTRY_WORDS
        words.copyWithin(end, i * RUN_PAGE_WORDS, i * RUN_PAGE_WORDS + length)
        end += length
      }
      yield words.subarray(0, end)
    }
  }

  /** Frees what the node has cached of the run. Later reads fail. */
  close(): Promise<void> {
    this.#isClosed = true
    for (const section of this.#sections) this.#storage.summaries.delete(section)
    return this.#storage.files.close(this.path)
  }

  #entriesIn(page: number): number {
    return Math.min(RUN_PAGE_ENTRIES, this.facts.entries - page * RUN_PAGE_ENTRIES)
  }

  async #readSummary(section: number): Promise<Int32Array> {
    const summary = await this.#readBlocks(format.summaryPositionOf(section), format.RUN_SUMMARY_WORDS, 1)
    if (!this.#isClosed) this.#storage.summaries.set(this.#sections[section]!, summary)
    return summary
  }

  async #readBlocks(position: number, blockWords: number, count: number): Promise<Int32Array> {
    if (this.#isClosed) throw new DamagedRunError('it is closed')
    const words = new Int32Array(blockWords * count)
    try {
      await readFully(this.#storage, this.path, format.bytesOfWords(words), position)
      for (let at = 0; at < words.length; at += blockWords)
        this.verify(words.subarray(at, at + blockWords), position + at * 4)
    } catch (error) {
      if (error instanceof DamagedRunError) this.isDamaged = true
      throw error
    }
    return words
  }

  verify(block: Int32Array, position: number): void {
    if (block.at(-1) !== format.blockCrcOf(block, this.facts.nonce, position))
      throw new DamagedRunError(`the CRC of the block at byte ${position} is wrong`)
  }
}

async function readFully({ files }: RunStorage, path: string, target: Uint8Array, position: number): Promise<void> {
  try {
    if ((await files.read(path, target, position)) < target.length) throw new DamagedRunError('it is too short')
  } catch (error) {
    const isLost = error instanceof DiskError && (error.code === 'ENOENT' || error.code === 'EIO')
    throw isLost ? new DamagedRunError(error.message) : error
  }
}
