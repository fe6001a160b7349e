// Reads the record ranges of many partitions from a backup, object by object. Nearby ranges share one request, and memory use is bounded.

import { crc32c } from '../base/crc32c.ts'
import type { StoredRecordRange } from '../backup/open-backup.ts'
import { readRange } from '../backup/open-backup.ts'
import { corruptBackupError, isDamagedBackupError } from '../backup/object-footer.ts'
import { Condition } from '../env/condition.ts'
import type { ObjectStore } from '../objects/object-store.ts'
import type { PartitionRestore } from './partition-restore.ts'

const READS_AT_ONCE = 8
/** Reading a gap of this size costs less than another request. */
const GAP_BYTES_MAX = 128 * 1024
const RANGE_BYTES_MAX = 16 * 1024 * 1024

export interface BackupRecordReaderOptions {
  readonly store: Pick<ObjectStore, 'get'>
  /** The limit on bytes that have been read but not yet written to the cluster. */
  readonly memoryBytes: number
  /** Retries `action` while the store is unavailable. */
  readonly persist: <T>(action: () => Promise<T>) => Promise<T>
}

interface WantedPiece {
  readonly piece: StoredRecordRange
  readonly partition: PartitionRestore
}

export class BackupRecordReader {
  readonly #options: BackupRecordReaderOptions
  readonly #changed = new Condition()
  #held = 0
  #isClosed = false

  constructor(options: BackupRecordReaderOptions) {
    this.#options = options
  }

  /** Returns `bytes` to the memory budget once that data is no longer buffered. */
  release(bytes: number): void {
    if (bytes === 0) return
    this.#held -= bytes
    this.#changed.wake()
  }

  close(): void {
    this.#isClosed = true
    this.#changed.wake()
  }

  /**
   * Reads the record ranges that each partition still lacks and passes them to it. Calls `onTaken` after each range, or `onDamaged`
   * if the range is corrupt. Throws ObjectStoreError.
   */
  async read(
    partitions: readonly PartitionRestore[],
    onTaken: (partition: PartitionRestore) => void,
    onDamaged: (partition: PartitionRestore, error: Error) => void,
  ): Promise<void> {
    const left = new Map(partitions.map((one) => [one, one.missing.length]))
    const end = (partition: PartitionRestore): void => {
      partition.endRead()
      onTaken(partition)
    }
    for (const [partition, count] of left) if (count === 0) end(partition)
    const reads: { readonly range: readonly WantedPiece[]; readonly bytes: Promise<Uint8Array> }[] = []
    const give = async (): Promise<void> => {
      const { range, bytes } = reads.shift()!
      const content = await bytes.catch((error: unknown) => {
        if (isDamagedBackupError(error)) return error
        throw error
      })
      const start = range[0]!.piece.at
      for (const { piece, partition } of range) {
        const own = content instanceof Error ? content : checked(content, piece, start)
        if (own instanceof Error) onDamaged(partition, own)
        if (own instanceof Error || partition.isAbandoned) {
          this.release(piece.bytes)
          continue
        }
        partition.take(piece, own)
        const count = left.get(partition)! - 1
        left.set(partition, count)
        if (count === 0) end(partition)
        else onTaken(partition)
      }
    }
    for (const range of rangesOf(partitions)) {
      if (range.every(({ partition }) => partition.isAbandoned)) continue
      const bytes = range.reduce((sum, { piece }) => sum + piece.bytes, 0)
      const hasRoom = (): boolean =>
        this.#isClosed || this.#held === 0 || this.#held + bytes <= this.#options.memoryBytes
      while (reads.length > 0 && (reads.length >= READS_AT_ONCE || !hasRoom())) await give()
      await this.#changed.until(hasRoom)
      if (this.#isClosed) break
      this.#held += bytes
      const read = this.#get(range)
      // Avoids an unhandled rejection while earlier reads are awaited.
      read.catch(() => undefined)
      reads.push({ range, bytes: read })
    }
    while (reads.length > 0 && !this.#isClosed) await give()
  }

  #get(range: readonly WantedPiece[]): Promise<Uint8Array> {
    const { store, persist } = this.#options
    const [first, last] = [range[0]!.piece, range.at(-1)!.piece]
    const place = { from: first.at, to: last.at + last.bytes }
    return persist(() => readRange(store, first.object, place))
  }
}

/** Extracts one record range and checks its CRC. `content` starts at byte `start` of the backup object. */
function checked(content: Uint8Array, piece: StoredRecordRange, start: number): Uint8Array | Error {
  const own = content.subarray(piece.at - start, piece.at - start + piece.bytes)
  return crc32c(own) === piece.crc ? own : corruptBackupError(piece.object)
}

/** Groups nearby missing record ranges into single reads, in the backup's write order, which is also each partition's offset order. */
function* rangesOf(partitions: readonly PartitionRestore[]): Generator<readonly WantedPiece[]> {
  const wanted = partitions
    .flatMap((partition) => partition.missing.map((piece) => ({ piece, partition })))
    .toSorted(({ piece: a }, { piece: b }) => (a.object === b.object ? a.at - b.at : a.object < b.object ? -1 : 1))
  let range: WantedPiece[] = []
  for (const one of wanted) {
    const [first, last] = [range[0]?.piece, range.at(-1)?.piece]
    const { object, at, bytes } = one.piece
    const isNear =
      first !== undefined &&
      last !== undefined &&
      first.object === object &&
      at - last.at - last.bytes <= GAP_BYTES_MAX &&
      at + bytes - first.at <= RANGE_BYTES_MAX
    if (!isNear && range.length > 0) {
      yield range
      range = []
    }
    range.push(one)
  }
  if (range.length > 0) yield range
}
