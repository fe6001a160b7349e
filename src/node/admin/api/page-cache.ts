// Keeps what a page has fetched and not returned, for the page that follows it. A batch often holds many pages' records.
//
// An entry is found only by the same caller, in the same topic id and isolation level, at the offsets at which its page
// has ended. A page takes the entry away, so a caller pays its quota again for records that it reads again. The scan
// uses a partition's batches only under the leader epoch that has served them, so never after a truncation.

import type { Timer, Timers } from '#foundation/env/env.ts'
import type { RecordRef } from './record-ref.ts'

/** The committed batches that a scan has fetched from one partition, from its position on. */
export interface UnreadBatches {
  readonly leaderEpoch: number
  /** The next record, if its batch is open. */
  head: RecordRef | undefined
  /** The batches that are not open yet. */
  readonly batches: Uint8Array[]
  /** The offset after the last batch of any kind. */
  readonly next: number
}

/** By partition. */
export type UnreadByPartition = ReadonlyMap<number, UnreadBatches>

/** A record that compaction removes may still be returned for this long. */
export const PAGE_CACHE_MS = 5_000
const OVERHEAD_BYTES = { entry: 1024, partition: 512, batch: 128 }

interface Entry {
  readonly unread: UnreadByPartition
  readonly bytes: number
  readonly expiry: Timer
}

export class PageCache {
  readonly #timers: Pick<Timers, 'after'>
  #bytesMax: number
  /** Oldest first. */
  readonly #entries = new Map<string, Entry>()
  #bytes = 0

  constructor(timers: Pick<Timers, 'after'>, bytesMax: number) {
    this.#timers = timers
    this.#bytesMax = bytesMax
  }

  get bytes(): number {
    return this.#bytes
  }

  take(key: string): UnreadByPartition | undefined {
    const entry = this.#entries.get(key)
    if (entry === undefined) return undefined
    this.#entries.delete(key)
    this.#bytes -= entry.bytes
    entry.expiry.cancel()
    return entry.unread
  }

  /** Keeps as many of the partitions as the cache can hold, and evicts the oldest entries for them. */
  put(key: string, partitions: UnreadByPartition): void {
    this.take(key)
    const unread = new Map<number, UnreadBatches>()
    // A batch is a view, which keeps its whole response in memory.
    const buffers = new Set<ArrayBufferLike>()
    let bytes = OVERHEAD_BYTES.entry + 2 * key.length
    for (const [partition, fetched] of partitions) {
      const added = buffersOf(fetched).difference(buffers)
      let size = OVERHEAD_BYTES.partition + fetched.batches.length * OVERHEAD_BYTES.batch
      for (const buffer of added) size += buffer.byteLength
      if (bytes + size > this.#bytesMax) continue
      for (const buffer of added) buffers.add(buffer)
      bytes += size
      unread.set(partition, fetched)
    }
    if (unread.size === 0) return
    while (this.#bytes + bytes > this.#bytesMax) this.take(this.#entries.keys().next().value!)
    this.#entries.set(key, { unread, bytes, expiry: this.#timers.after(PAGE_CACHE_MS, () => void this.take(key)) })
    this.#bytes += bytes
  }

  /** A page that is still being read adds nothing afterwards. */
  close(): void {
    this.#bytesMax = 0
    for (const key of this.#entries.keys()) this.take(key)
  }
}

/** The batches of a partition are from one response. */
function buffersOf({ head, batches: [batch] }: UnreadBatches): Set<ArrayBufferLike> {
  const views = [batch, head?.batch.bytes, head?.batch.reader.cursor.bytes]
  return new Set(views.flatMap((view) => view?.buffer ?? []))
}
