// Turns fetched batches into a page: the bytes of the events that lead from one position to the next. Every event has
// the id of the position just after it, because a connection may break after any event.

import { BatchWalk } from '#clients/client/reader/batch-walk.ts'
import { Heap } from '#foundation/base/collections/heap.ts'
import type { JsonWriter } from '#foundation/base/text/json-writer.ts'
import { STEP_BYTES, type Turns } from '#foundation/env/turns.ts'
import { TooManyPartsError } from '#foundation/records/read.ts'
import { CursorWriter } from '../api/cursor-stamp.ts'
import { SCAN_MS_MAX } from '../api/operations/records.ts'
import type { DecodedFields, RecordBrowserDecoder } from '../api/record-decoding.ts'
import { type FilterQuery, RecordFilter } from '../api/record-filter.ts'
import { recordGap, type RecordGap } from '../api/record-gaps.ts'
import { RecordRef } from '../api/record-ref.ts'
import { writeRecordJson } from '../api/write-record.ts'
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
  /** Undefined if the stream ends, or has not started. */
  readonly next: TailPosition | undefined
  /** Present if the stream has not started. Waits for its start, or until `signal` is aborted. It never rejects. */
  readonly awaitStart?: (signal: AbortSignal) => Promise<Page>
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

const COMMA = 0x2c

/** The parts of a `message` event that is written as bytes: before its id, before its data, and its end. */
const MESSAGE_PARTS = { id: Buffer.from('id: '), data: Buffer.from('\ndata: '), end: Buffer.from('\n\n') } as const

/** What all drafts of a node share. A draft uses `out` only between two waits. */
export interface PageTools {
  readonly turns: Turns
  readonly cache: SliceCache
  readonly out: JsonWriter
}

export class PageDraft {
  readonly #view: TailView
  readonly #from: TailPosition
  readonly #limit: PageLimit
  readonly #tools: PageTools
  /** The records of each partition, in their order. */
  readonly #runs: RecordRef[][] = []
  #count = 0
  readonly #reached = new Map<number, number>()
  #gap: RecordGap | undefined
  #pageBytes = 0
  #readBytes = 0
  /** The page's records keep their whole batches in memory, because they are views. */
  #decompressedBytes = 0
  #isFull = false

  constructor(view: TailView, from: TailPosition, limit: PageLimit, tools: PageTools) {
    this.#view = view
    this.#from = from
    this.#limit = limit
    this.#tools = tools
  }

  get isFull(): boolean {
    return this.#isFull
  }

  /** The size of the first record, if that has exceeded the limit. */
  get refusedBytes(): number | undefined {
    return this.#count === 0 && this.#pageBytes > 0 ? this.#pageBytes : undefined
  }

  /** Takes what the feed has from the position on, as far as it fits. Throws BadBatchError. */
  async read(feed: PartitionFeed): Promise<void> {
    const { partition } = feed.place
    const start = this.#from.offsets.get(partition)!
    const run: RecordRef[] = []
    let offset = start
    for (let slice; !this.#isFull && (slice = feed.sliceAt(offset)) !== undefined;) {
      slice.isRead = true
      for (const walk = new BatchWalk(slice, slice.from); !this.#isFull && walk.next();) {
        const end = walk.nextOffset
        if (end <= offset) continue
        if (walk.kind !== 'committed') {
          await this.#tools.turns.take(walk.checkedBatch().length / STEP_BYTES)
          offset = end
          continue
        }
        let record = slice.paused?.offset === offset ? slice.paused : await this.#open(walk, partition, offset)
        if (this.#isFull && this.#gap === undefined) break
        this.#decompressedBytes += record?.batch.reader.decompressedBytes ?? 0
        for (; record !== undefined && this.#admit(record); record = record.next()) run.push(record)
        offset = record?.offset ?? end
        this.#tools.cache.pause(slice, record)
        this.#isFull ||= this.#decompressedBytes > this.#pageBytes + this.#limit.bytes
      }
    }
    if (run.length > 0) this.#runs.push(run)
    if (offset > start) this.#reached.set(partition, offset)
    if (feed.live?.offset === offset) feed.live.unreadBytes = 0
  }

  /** Returns undefined if the position has not moved. */
  async finish(nowMs: number): Promise<Page | undefined> {
    if (this.#reached.size === 0) return undefined
    const { out, turns } = this.#tools
    const { scanned, matched, decoded, report } = await this.#select(nowMs)
    const offsets = new Map(this.#from.offsets)
    for (const [partition, offset] of this.#reached) offsets.set(partition, offset)
    const id = this.#from.format.text(offsets)
    // A draft that has failed may have left something.
    out.length = 0
    if (this.#gap !== undefined) out.rawText(eventText({ gaps: [this.#gap] }, { type: 'gaps', id }))
    else if (this.#view.isBatched && scanned > 0) {
      out.rawText(`id: ${id}\ndata: {"records":[`)
      for (const [i, record] of matched.entries()) {
        if (i > 0) out.byte(COMMA)
        writeRecordJson(out, record, decoded?.[i])
      }
      out.rawText(`],${JSON.stringify({ scanned, ...report }).slice(1)}\n\n`)
    } else if (matched.length === 0) out.rawText(idText(id))
    else this.#writeMessages(matched, decoded, id)
    const bytes = out.take()
    await turns.take(bytes.length / STEP_BYTES)
    return { bytes, next: { ...this.#from, id, offsets }, read: { bytes: this.#readBytes, records: scanned } }
  }

  /** Merges the partitions' records, and applies the filters and the decoder. */
  async #select(nowMs: number) {
    const { filters, newDecoder } = this.#view
    const records = mergeByTime(this.#runs)
    const decoder = newDecoder?.()
    const filter = new RecordFilter(filters)
    let matched = records
    if (!filter.acceptsAll) {
      const raw = records.map((record) => record.decode())
      const decodesFirst = decoder !== undefined && (filters.key ?? filters.contains ?? filters.jsonPath) !== undefined
      const contents = decodesFirst ? await decoder.forFilters(raw, nowMs + SCAN_MS_MAX) : raw
      // The records for which there was no time are left to the next page.
      for (const { partition, offset } of records.splice(contents.length).toReversed())
        this.#reached.set(partition, offset)
      matched = records.filter((_, i) => filter.matches(contents[i]!))
    }
    const undecoded = decoder?.undecoded ?? 0
    const decoded = await decoder?.forResponse(matched.map((record) => record.decode()))
    return {
      scanned: records.length,
      matched,
      decoded,
      report: { ...(undecoded > 0 && { undecoded }), ...filter.report() },
    }
  }

  /** The last event gets the page's id, which also passes whatever has no event. */
  #writeMessages(records: readonly RecordRef[], decoded: readonly DecodedFields[] | undefined, lastId: string): void {
    const { out } = this.#tools
    let cursor: CursorWriter | undefined
    for (let i = 0; i < records.length; i++) {
      const record = records[i]!
      out.raw(MESSAGE_PARTS.id)
      if (i === records.length - 1) out.rawText(lastId)
      else {
        cursor ??= new CursorWriter(this.#from.format, this.#from.offsets)
        cursor.move(record.partition, record.offset + 1)
        cursor.write(out)
      }
      out.raw(MESSAGE_PARTS.data)
      writeRecordJson(out, record, decoded?.[i])
      out.raw(MESSAGE_PARTS.end)
    }
  }

  /** A batch that is too large to decode fills the page. Its gap gets a page of its own, which may be this one. */
  async #open(walk: BatchWalk, partition: number, offset: number): Promise<RecordRef | undefined> {
    await this.#tools.turns.take(walk.length / STEP_BYTES)
    try {
      return RecordRef.firstIn(walk.checkedBatch(), partition, offset)
    } catch (error) {
      if (!(error instanceof TooManyPartsError)) throw error
      this.#isFull = true
      if (this.#count === 0) this.#gap = recordGap.unreadable(partition, offset, walk.nextOffset, error.message)
      return undefined
    }
  }

  #admit({ contentBytes: bytes, headerCount }: RecordRef): boolean {
    const idBytes = this.#view.isBatched ? 0 : this.#from.id.length
    this.#pageBytes += sizeInPage(bytes, headerCount) + idBytes
    const { bytes: bytesMax, firstRecordBytes } = this.#limit
    this.#isFull = this.#pageBytes > Math.max(bytesMax, this.#count === 0 ? firstRecordBytes : 0)
    if (this.#isFull) return false
    this.#readBytes += bytes
    this.#count++
    return true
  }
}

/** Keeps the order within each run, and among equal timestamps that of the runs. */
function mergeByTime(runs: readonly RecordRef[][]): RecordRef[] {
  if (runs.length <= 1) return runs[0] ?? []
  const heads = new Heap<{ readonly run: number; at: number; timestampMs: number }>(
    (a, b) => a.timestampMs < b.timestampMs || (a.timestampMs === b.timestampMs && a.run < b.run),
  )
  for (const [run, [first]] of runs.entries()) heads.push({ run, at: 0, timestampMs: first!.timestampMs })
  const merged: RecordRef[] = []
  for (let head; (head = heads.pop()) !== undefined;) {
    const records = runs[head.run]!
    merged.push(records[head.at++]!)
    if (head.at === records.length) continue
    head.timestampMs = records[head.at]!.timestampMs
    heads.push(head)
  }
  return merged
}
