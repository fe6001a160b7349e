// Turns fetched batches into a page: the bytes of the events that lead from one position to the next. Every event has
// the id of the position just after it, because a connection may break after any event.

import { requireValidCrc } from '#clients/client/consumer/fetched-batch.ts'
import { STEP_BYTES, type Turns } from '#foundation/env/turns.ts'
import { AbortedBatchFilter } from '#foundation/records/aborted-batch-filter.ts'
import {
  BATCH_RECORDS_AND_HEADERS_MAX,
  codecIdAt,
  completeBatchSizeAt,
  isControlAt,
  nextOffsetAt,
} from '#foundation/records/batch-header.ts'
import { codecOf } from '#foundation/records/codecs.ts'
import { contentBytes } from '#foundation/records/content-bytes.ts'
import { RecordReader, TooManyPartsError } from '#foundation/records/read.ts'
import { CursorWriter } from '../api/cursor-stamp.ts'
import { SCAN_MS_MAX } from '../api/operations/records.ts'
import type { RecordBrowserDecoder } from '../api/record-decoding.ts'
import { type FilterQuery, RecordFilter } from '../api/record-filter.ts'
import { recordGap, type RecordGap } from '../api/record-gaps.ts'
import { recordJson } from '../api/record-json.ts'
import { type MatchedRecord, matchedRecordOf } from '../api/record-scan.ts'
import { eventText, idText } from './events.ts'
import type { PartitionFeed, SliceCache } from './partition-feed.ts'
import type { TailPosition, TailSource } from './position.ts'

/** What a tail shows of a topic. Tails with the same `key` get the same bytes. */
export interface TailView extends TailSource {
  readonly key: string
  readonly filters: FilterQuery
  /** Whether one event has all records of a page. */
  readonly isBatched: boolean
  /** Called for each page, so that the ACLs on schemas are checked again. */
  readonly newDecoder: (() => RecordBrowserDecoder) | undefined
}

export interface Page {
  readonly bytes: Uint8Array
  /** Undefined if the stream ends. */
  readonly next: TailPosition | undefined
  /** What was read for it, including the records that filters have rejected. */
  readonly read: { readonly bytes: number; readonly records: number }
}

export const textPage = (text: string, next?: TailPosition): Page => ({
  bytes: Buffer.from(text),
  next,
  read: { bytes: 0, records: 0 },
})

export interface PageLimit {
  readonly bytes: number
  /** The first record may exceed `bytes`, up to this size. */
  readonly firstRecordBytes: number
}

const RECORD_JSON_BYTES = 160
const HEADER_JSON_BYTES = 40
const sizeInPage = (bytes: number, headers: number): number => bytes + RECORD_JSON_BYTES + headers * HEADER_JSON_BYTES

export class PageDraft {
  readonly #view: TailView
  readonly #from: TailPosition
  readonly #limit: PageLimit
  readonly #turns: Turns
  /** `sortMs` never falls within a partition, so sorting by it keeps each partition's order. */
  readonly #records: { readonly record: MatchedRecord; readonly sortMs: number }[] = []
  readonly #reached = new Map<number, number>()
  #gap: RecordGap | undefined
  #pageBytes = 0
  #readBytes = 0
  /** The page's records keep their whole batches in memory, because they are views. */
  #decompressedBytes = 0
  #isFull = false
  readonly #cache: SliceCache

  constructor(view: TailView, from: TailPosition, limit: PageLimit, turns: Turns, cache: SliceCache) {
    this.#cache = cache
    this.#view = view
    this.#from = from
    this.#limit = limit
    this.#turns = turns
  }

  get isFull(): boolean {
    return this.#isFull
  }

  /** The size of the first record, if that has exceeded the limit. */
  get refusedBytes(): number | undefined {
    return this.#records.length === 0 && this.#pageBytes > 0 ? this.#pageBytes : undefined
  }

  /** Takes what the feed has from the position on, as far as it fits. Throws BadBatchError. */
  async read(feed: PartitionFeed): Promise<void> {
    const { partition } = feed.place
    const start = this.#from.offsets.get(partition)!
    let [offset, sortMs] = [start, -Infinity]
    for (let slice; !this.#isFull && (slice = feed.sliceAt(offset)) !== undefined;) {
      slice.isRead = true
      const filter = new AbortedBatchFilter(slice.aborted)
      for (
        let at = 0, length;
        !this.#isFull && (length = completeBatchSizeAt(slice.bytes, at)) !== undefined;
        at += length
      ) {
        const batch = slice.bytes.subarray(at, at + length)
        const end = nextOffsetAt(batch, 0)
        const isAborted = filter.isAborted(batch, 0)
        if (end <= offset) continue
        if (isAborted || isControlAt(batch, 0)) {
          requireValidCrc(batch, offset)
          await this.#turns.take(length / STEP_BYTES)
          offset = end
          continue
        }
        const reader = this.#cache.resume(slice, offset) ?? (await this.#open(batch, { partition, offset, end }))
        if (reader === undefined) {
          if (this.#gap !== undefined) offset = end
          break
        }
        const compression = codecOf(codecIdAt(batch, 0)) ?? 'none'
        for (let hasRecord = reader.seek(offset); hasRecord; hasRecord = reader.next()) {
          const record = reader.record()
          if (!this.#admit(contentBytes(record), record.headers.length)) break
          sortMs = Math.max(sortMs, record.timestampMs)
          this.#records.push({ record: matchedRecordOf(record, partition, compression), sortMs })
        }
        offset = reader.offset < 0 ? end : reader.offset
        if (reader.offset >= 0) this.#cache.pause(slice, reader)
        this.#decompressedBytes += reader.decompressedBytes
        this.#isFull ||= this.#decompressedBytes > this.#pageBytes + this.#limit.bytes
      }
    }
    if (offset > start) this.#reached.set(partition, offset)
    if (feed.live?.offset === offset) feed.live.unreadBytes = 0
  }

  /** Returns undefined if the position has not moved. */
  async finish(nowMs: number): Promise<Page | undefined> {
    if (this.#reached.size === 0) return undefined
    const { topic, filters, isBatched, newDecoder } = this.#view
    const scanned = this.#records.toSorted((a, b) => a.sortMs - b.sortMs).map(({ record }) => record)
    const decoder = newDecoder?.()
    const filter = new RecordFilter(filters)
    const decodesFirst = decoder !== undefined && (filters.key ?? filters.contains ?? filters.jsonPath) !== undefined
    const contents = decodesFirst ? await decoder.forFilters(scanned, nowMs + SCAN_MS_MAX) : scanned
    // The records for which there was no time are left to the next page.
    for (const { partition, offset } of scanned.splice(contents.length).toReversed())
      this.#reached.set(partition, offset)
    const matched = scanned.filter((_, i) => filter.matches(contents[i]!))
    const undecoded = decoder?.undecoded ?? 0
    const decoded = await decoder?.forResponse(matched)
    const records = matched.map((record, i) => Object.assign(recordJson(record), decoded?.[i]))
    const cursor = new CursorWriter(topic, this.#from.offsets, this.#from.stamp)
    let text = ''
    for (const record of isBatched ? [] : records.slice(0, -1)) {
      cursor.move(record.partition, record.offset + 1)
      text += eventText(record, { id: cursor.text() })
    }
    const offsets = new Map(this.#from.offsets)
    for (const [partition, offset] of this.#reached) {
      offsets.set(partition, offset)
      cursor.move(partition, offset)
    }
    const id = cursor.text()
    if (this.#gap !== undefined) text += eventText({ gaps: [this.#gap] }, { type: 'gaps', id })
    else if (isBatched && scanned.length > 0) {
      text += eventText(
        { records, scanned: scanned.length, ...(undecoded > 0 && { undecoded }), ...filter.report() },
        { id },
      )
    } else text += records.length === 0 ? idText(id) : eventText(records.at(-1), { id })
    await this.#turns.take(text.length / STEP_BYTES)
    const read = { bytes: this.#readBytes, records: scanned.length }
    return { bytes: Buffer.from(text), next: { ...this.#from, id, offsets }, read }
  }

  /** Returns undefined for a batch that is too large to decode. Its gap gets a page of its own, which may be this one. */
  async #open(batch: Uint8Array, { partition, offset, end }: Readonly<Record<'partition' | 'offset' | 'end', number>>) {
    await this.#turns.take(batch.length / STEP_BYTES)
    requireValidCrc(batch, offset)
    try {
      return new RecordReader(batch, 0, undefined, BATCH_RECORDS_AND_HEADERS_MAX)
    } catch (error) {
      if (!(error instanceof TooManyPartsError)) throw error
      this.#isFull = true
      if (this.#records.length === 0) this.#gap = recordGap.unreadable(partition, offset, end, error.message)
      return undefined
    }
  }

  #admit(bytes: number, headers: number): boolean {
    const idBytes = this.#view.isBatched ? 0 : this.#from.id.length
    this.#pageBytes += sizeInPage(bytes, headers) + idBytes
    const { bytes: bytesMax, firstRecordBytes } = this.#limit
    this.#isFull = this.#pageBytes > Math.max(bytesMax, this.#records.length === 0 ? firstRecordBytes : 0)
    if (!this.#isFull) this.#readBytes += bytes
    return !this.#isFull
  }
}
