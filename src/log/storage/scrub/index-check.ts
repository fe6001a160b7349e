// Compares an index file with the batches of its segment while the scrub verifies them. Kafka's index formats have no
// checksum, so each entry must describe the batch that it names. Missing entries are no damage, because indexes are
// saved lazily.

import type { Offset } from '#foundation/base/brand.ts'
import { int32At, int64At } from '#foundation/records/batch-header.ts'
import { OFFSET_ENTRY_BYTES, TIME_ENTRY_BYTES } from '../indexes/segment-index.ts'
import { segmentFile } from '../segments/segment-files.ts'
import type { ScrubReader } from './scrub-reader.ts'
import type { VerifiedBatch } from './verify-batches.ts'

const ENTRIES_PER_READ = 4096

const LAYOUTS = {
  index: {
    entryBytes: OFFSET_ENTRY_BYTES,
    offsetAt: 0,
    describes: (entries: Uint8Array, at: number, { position }: VerifiedBatch) => int32At(entries, at + 4) === position,
  },
  timeindex: {
    entryBytes: TIME_ENTRY_BYTES,
    offsetAt: 8,
    describes: (entries: Uint8Array, at: number, { batch }: VerifiedBatch) =>
      int64At(entries, at) === batch.maxTimestampMs,
  },
} as const

export interface CheckedSegment {
  readonly directory: string
  readonly base: Offset
  /** Entries below this offset are skipped, because an earlier run has verified them. */
  readonly from: number
  /** True if the index was fsynced. Otherwise a power cut may have left zeros at its end. */
  readonly isSealed: boolean
}

export class IndexCheck {
  readonly path: string
  readonly #reader: ScrubReader
  readonly #segment: CheckedSegment
  readonly #layout: (typeof LAYOUTS)[keyof typeof LAYOUTS]
  #entries: Uint8Array = new Uint8Array(0)
  #at = 0
  #readTo = 0
  #isAllRead = false
  #isWrong = false

  constructor(reader: ScrubReader, segment: CheckedSegment, kind: keyof typeof LAYOUTS) {
    this.path = segmentFile(segment.directory, segment.base, kind)
    this.#reader = reader
    this.#segment = segment
    this.#layout = LAYOUTS[kind]
  }

  /** Checks the entries for the segment's next batches. */
  async check(batches: readonly VerifiedBatch[]): Promise<void> {
    for (const verified of batches) {
      while (!this.#isWrong && (this.#hasEntry || (!this.#isAllRead && (await this.#readMore())))) {
        const offset = this.#entryOffset
        if (offset > verified.batch.lastOffset) break
        const isRight =
          offset === verified.batch.lastOffset && this.#layout.describes(this.#entries, this.#at, verified)
        if (isRight || offset < this.#segment.from) this.#at += this.#layout.entryBytes
        else if (this.#isTornEnd) return this.#stop()
        else this.#isWrong = true
      }
    }
  }

  /** Call this after the last batch. `end` is the offset from which the segment can have no batch. */
  isWrong(end: Offset): boolean {
    return this.#isWrong || (this.#hasEntry && this.#entryOffset >= end)
  }

  get #hasEntry(): boolean {
    return this.#at + this.#layout.entryBytes <= this.#entries.length
  }

  get #entryOffset(): number {
    return this.#segment.base + int32At(this.#entries, this.#at + this.#layout.offsetAt)
  }

  get #isTornEnd(): boolean {
    const entry = this.#entries.subarray(this.#at, this.#at + this.#layout.entryBytes)
    return !this.#segment.isSealed && entry.every((byte) => byte === 0)
  }

  #stop(): void {
    this.#isAllRead = true
    this.#at = this.#entries.length
  }

  async #readMore(): Promise<boolean> {
    const bytesMax = ENTRIES_PER_READ * this.#layout.entryBytes
    const read = await this.#reader.tryUse(this.path, async (file) => {
      const entries = new Uint8Array(Math.max(0, Math.min(bytesMax, (await file.size()) - this.#readTo)))
      return entries.subarray(0, await file.read(entries, this.#readTo))
    })
    this.#isWrong = read === 'unreadable'
    this.#entries = typeof read === 'string' ? new Uint8Array(0) : read
    this.#at = 0
    this.#readTo += this.#entries.length
    this.#isAllRead = this.#entries.length < bytesMax
    return this.#hasEntry
  }
}
