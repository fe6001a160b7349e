// The aborted transactions of one replica, in the order of their markers. They are kept in `.txnindex` files of a
// bounded size; memory holds a summary of each, the entries that are not saved yet, and the files that were read last.

import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import { assert } from '#foundation/base/assert.ts'
import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import { SparseMap } from '#foundation/base/collections/sparse-map.ts'
import { StoreError } from '#log/storage/store.ts'
import {
  putTxnIndexEntry,
  searchTxnIndex,
  TXNINDEX_ENTRY_BYTES,
  type TxnIndexEntry,
} from '#log/storage/indexes/txnindex-format.ts'
import type { TxnIndexSummary } from '#log/storage/indexes/txnindex-checkpoint.ts'
import type { TxnIndexStore, TxnIndexUpdate } from '#log/storage/derived-state.ts'

export const TXNINDEX_ENTRIES_MAX = 4096
const FILE_BYTES_MAX = TXNINDEX_ENTRIES_MAX * TXNINDEX_ENTRY_BYTES
const CACHED_FILES_MAX = 2
/** A shorter file is not ended early, because its summary and its write would cost more than that saves. */
const FILE_BYTES_MIN = 64 * TXNINDEX_ENTRY_BYTES

/** The memory that the lists of a node share. */
export interface AbortedIndexMemory {
  bytes: number
  readonly bytesMax: number
}

interface IndexFile extends TxnIndexSummary {
  /** At least `length` bytes. Present while the file can grow or is not saved. */
  buffer: Uint8Array | undefined
}

export interface AbortedTxnListSnapshot {
  readonly files: readonly TxnIndexSummary[]
  readonly changed: TxnIndexUpdate['changed']
}

export class AbortedTxnList {
  readonly #store: Pick<TxnIndexStore, 'readFile'>
  readonly #memory: AbortedIndexMemory
  #files: IndexFile[] = []
  /** The last file, unless it is full or was ended early. */
  #growing: IndexFile | undefined
  /** This list's part of the shared memory. Undefined once it is closed. */
  #bytes: number | undefined = 0
  /** By base offset, how many bytes of each in-memory file are also on disk. */
  readonly #savedBytes = new SparseMap<Offset, number>()
  /** Least recently read first. */
  readonly #cache = new SparseMap<IndexFile, Uint8Array>()

  constructor(store: Pick<TxnIndexStore, 'readFile'>, memory: AbortedIndexMemory) {
    this.#store = store
    this.#memory = memory
  }

  /**
   * Restores the list from a checkpoint. Returns false if the last file, which is still appended to, is missing or
   * corrupt.
   */
  async restore(files: readonly TxnIndexSummary[]): Promise<boolean> {
    const restored = files.map((file): IndexFile => ({ ...file, buffer: undefined }))
    const last = restored.at(-1)
    if (last !== undefined && last.length < FILE_BYTES_MAX) {
      last.buffer = await this.#read(last)
      if (last.buffer === undefined) return false
      this.#savedBytes.set(last.base, last.length)
      this.#growing = last
    }
    this.#files = restored
    this.#count()
    this.shrink()
    return true
  }

  add(entry: TxnIndexEntry): void {
    const { firstOffset, lastOffset, lastStableOffset } = entry
    let file = this.#growing
    if (file === undefined) {
      file = {
        base: lastOffset,
        lastMarker: lastOffset,
        firstOffsetMin: firstOffset,
        lastStableOffset,
        length: 0,
        crc: 0,
        buffer: new Uint8Array(0),
      }
      this.#files.push(file)
    }
    assert(file.buffer !== undefined, 'an index file that can grow is in memory')
    const end = file.length + TXNINDEX_ENTRY_BYTES
    if (end > file.buffer.length) {
      const grown = new Uint8Array(Math.min(2 * end, FILE_BYTES_MAX))
      grown.set(file.buffer)
      file.buffer = grown
      this.#count()
    }
    putTxnIndexEntry(file.buffer, file.length, entry)
    file.crc = crc32c(file.buffer.subarray(file.length, end), file.crc)
    file.length = end
    file.lastMarker = lastOffset
    file.firstOffsetMin = asOffset(Math.min(file.firstOffsetMin, firstOffset))
    file.lastStableOffset = lastStableOffset
    this.#growing = end < FILE_BYTES_MAX ? file : undefined
  }

  /**
   * If the shared memory is full, drops the cache and ends the last file early. Returns true if a save would then free
   * more.
   */
  shrink(): boolean {
    if (this.#memory.bytes <= this.#memory.bytesMax || (this.#bytes ?? 0) <= 2 * FILE_BYTES_MIN) return false
    this.#cache.clear()
    const last = this.#growing
    const endsLast = last !== undefined && last.length >= FILE_BYTES_MIN
    if (endsLast) {
      this.#growing = undefined
      this.#releaseIfSaved(last)
    }
    this.#count()
    return endsLast && last.buffer !== undefined
  }

  close(): void {
    this.#memory.bytes -= this.#bytes ?? 0
    this.#bytes = undefined
  }

  /** The aborted transactions that overlap [`from`, `to`). Rejects with StoreError `corrupt` for a bad file. */
  search(from: Offset, to: Offset): TxnIndexEntry[] | Promise<TxnIndexEntry[]> {
    const found: TxnIndexEntry[][] = []
    const files = this.#overlapping(from, to)
    for (const file of files) {
      const bytes = this.#inMemory(file)
      if (bytes === undefined) return this.#searchOnDisk(files, from, to)
      found.push(searchTxnIndex(bytes, from, to))
    }
    return found.flat()
  }

  /** Removes the obsolete files from the list. Returns true if there were any. */
  drop(isObsolete: (file: Readonly<TxnIndexSummary>) => boolean): boolean {
    const obsolete = new Set(this.#files.filter(isObsolete))
    if (obsolete.size === 0) return false
    this.#files = this.#files.filter((file) => !obsolete.has(file))
    for (const file of obsolete) {
      this.#cache.delete(file)
      this.#savedBytes.delete(file.base)
      if (file === this.#growing) this.#growing = undefined
    }
    this.#count()
    return true
  }

  image(): AbortedTxnListSnapshot {
    const changed = this.#files.flatMap(({ base, buffer, length }) =>
      buffer === undefined || this.#savedBytes.get(base) === length
        ? []
        : [{ base, bytes: buffer.subarray(0, length) }],
    )
    return { files: this.#files.map((file) => ({ ...file })), changed }
  }

  /** Call once the image is on disk. Its files that can't grow are then evicted from memory. */
  markSaved({ changed }: AbortedTxnListSnapshot): void {
    for (const { base, bytes } of changed) {
      const file = this.#files.findLast((file) => file.base === base)
      if (file === undefined) continue
      this.#savedBytes.set(base, bytes.length)
      if (file !== this.#growing) this.#releaseIfSaved(file)
    }
    this.#count()
  }

  #releaseIfSaved(file: IndexFile): void {
    if (this.#savedBytes.get(file.base) !== file.length) return
    file.buffer = undefined
    this.#savedBytes.delete(file.base)
  }

  #count(): void {
    if (this.#bytes === undefined) return
    const bytes = this.#files.reduce((sum, file) => sum + ((file.buffer ?? this.#cache.get(file))?.length ?? 0), 0)
    this.#memory.bytes += bytes - this.#bytes
    this.#bytes = bytes
  }

  #overlapping(from: Offset, to: Offset): IndexFile[] {
    const first = binarySearchBoundary(this.#files.length, (i) => this.#files[i]!.lastMarker < from)
    const files: IndexFile[] = []
    for (let i = first; i < this.#files.length; i++) {
      const file = this.#files[i]!
      if (file.firstOffsetMin < to) files.push(file)
      if (file.lastStableOffset >= to) break
    }
    return files
  }

  #inMemory(file: IndexFile): Uint8Array | undefined {
    return file.buffer?.subarray(0, file.length) ?? this.#cache.get(file)
  }

  async #searchOnDisk(files: readonly IndexFile[], from: Offset, to: Offset): Promise<TxnIndexEntry[]> {
    const found: TxnIndexEntry[][] = []
    for (const file of files) {
      found.push(searchTxnIndex(this.#inMemory(file) ?? (await this.#load(file)), from, to))
    }
    return found.flat()
  }

  async #load(file: IndexFile): Promise<Uint8Array> {
    const bytes = await this.#read(file)
    if (bytes === undefined) {
      throw new StoreError('corrupt', `the .txnindex file ${file.base} is missing or corrupt`)
    }
    if (this.#memory.bytes + bytes.length > this.#memory.bytesMax) return bytes
    this.#cache.set(file, bytes)
    for (const oldest of this.#cache.keys()) {
      if (this.#cache.size > CACHED_FILES_MAX) this.#cache.delete(oldest)
    }
    this.#count()
    return bytes
  }

  async #read({ base, length, crc }: TxnIndexSummary): Promise<Uint8Array | undefined> {
    const bytes = (await this.#store.readFile(base))?.subarray(0, length)
    return bytes?.length === length && crc32c(bytes) === crc ? bytes : undefined
  }
}
