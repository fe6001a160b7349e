// Reads the records for a restore from the backup, object by object. Nearby pieces share one request, and reading
// pauses while too much data waits to be written to the cluster.

import { crc32c } from '#foundation/base/crc32c.ts'
import type { StoredRecordRange } from '#side-processes/backup/partition-history.ts'
import {
  type PieceOf,
  type PointInTimeBackupView,
  readRange,
  type WantedLog,
} from '#side-processes/backup/open-backup.ts'
import { corruptBackupError, isDamagedBackupError } from '#side-processes/backup/object-footer.ts'
import { Condition } from '#foundation/env/condition.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import type { PartitionRestore } from './partition-restore.ts'

export const READS_AT_ONCE = 8
/** Reading a gap of this size costs less than another request. */
const GAP_BYTES_MAX = 128 * 1024
const RANGE_BYTES_MAX = 16 * 1024 * 1024
/** A small piece takes less memory than its bookkeeping, so the number of buffered pieces needs a limit too. */
const BUFFERED_PIECES_MAX = 20_000

export interface BackupRecordReaderOptions {
  readonly store: Pick<ObjectStore, 'get'>
  /** The limit on bytes that have been read but not yet written to the cluster. */
  readonly memoryBytes: number
  /** Retries `action` while the store is unavailable. */
  readonly persist: <T>(action: () => Promise<T>) => Promise<T>
}

type WantedPiece = PieceOf<WantedLog & { readonly target: PartitionRestore }>

export class BackupRecordReader {
  readonly #options: BackupRecordReaderOptions
  readonly #changed = new Condition()
  #held = 0
  /** The buffered pieces of each partition, and their sum. */
  readonly #buffered = new Map<PartitionRestore, number>()
  #pieces = 0
  #isClosed = false

  constructor(options: BackupRecordReaderOptions) {
    this.#options = options
  }

  /** Returns `bytes` to the memory budget once that data is no longer buffered. */
  release(partition: PartitionRestore, bytes: number): void {
    if (bytes === 0) return
    this.#count(partition)
    this.#held -= bytes
    this.#changed.wake()
  }

  close(): void {
    this.#isClosed = true
    this.#changed.wake()
  }

  /**
   * Reads the record ranges that each partition still lacks and passes them to it. Calls `onTaken` after each range, or
   * `onDamaged` if the range is corrupt. Throws ObjectStoreError.
   */
  async read(
    backup: Pick<PointInTimeBackupView, 'restoredPieces'>,
    partitions: ReadonlyMap<PartitionRestore, WantedLog | undefined>,
    onTaken: (partition: PartitionRestore) => void,
    onDamaged: (partition: PartitionRestore, error: Error) => void,
  ): Promise<void> {
    const end = (partition: PartitionRestore): void => {
      partition.endRead()
      onTaken(partition)
    }
    const lacking: WantedPiece['of'][] = []
    for (const [target, log] of partitions) {
      const logStart = Math.max(target.logStart, target.next)
      if (log?.last !== undefined && log.last.to > logStart) lacking.push({ ...log, logStart, target })
      else end(target)
    }
    const reads: { readonly range: readonly WantedPiece[]; readonly bytes: Promise<Uint8Array> }[] = []
    const give = async (): Promise<void> => {
      const { range, bytes } = reads.shift()!
      const content = await bytes.catch((error: unknown) => {
        if (isDamagedBackupError(error)) return error
        throw error
      })
      const start = range[0]!.piece.at
      // A view would keep the gaps between the pieces in memory, which the budget does not count.
      const isSparse = !(content instanceof Error) && content.length > bytesOf(range)
      for (const { piece, of } of range) {
        const { target: partition, last } = of
        const own = content instanceof Error ? content : checkedPiece(content, piece, start)
        if (own instanceof Error) onDamaged(partition, own)
        if (own instanceof Error || partition.isAbandoned) {
          this.release(partition, piece.bytes)
          continue
        }
        partition.take(piece, isSparse ? new Uint8Array(own) : own)
        this.#count(partition)
        if (piece.to >= last!.to) end(partition)
        else onTaken(partition)
      }
    }
    for await (const range of rangesOf(backup.restoredPieces(lacking, this.#options.persist))) {
      if (this.#isClosed) break
      if (range.every(({ of }) => of.target.isAbandoned)) continue
      const bytes = bytesOf(range)
      const hasRoom = (): boolean =>
        this.#isClosed ||
        this.#held === 0 ||
        (this.#held + bytes <= this.#options.memoryBytes && this.#pieces < BUFFERED_PIECES_MAX)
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

  #count(partition: PartitionRestore): void {
    this.#pieces += partition.buffered - (this.#buffered.get(partition) ?? 0)
    this.#buffered.set(partition, partition.buffered)
  }

  #get(range: readonly WantedPiece[]): Promise<Uint8Array> {
    const { store, persist } = this.#options
    const [first, last] = [range[0]!.piece, range.at(-1)!.piece]
    const place = { from: first.at, to: last.at + last.bytes }
    return persist(() => readRange(store, first.object, place))
  }
}

/** Extracts one record range and checks its CRC. `content` starts at byte `start` of the backup object. */
export function checkedPiece(content: Uint8Array, piece: StoredRecordRange, start: number): Uint8Array | Error {
  const own = content.subarray(piece.at - start, piece.at - start + piece.bytes)
  return crc32c(own) === piece.crc ? own : corruptBackupError(piece.object)
}

const bytesOf = (range: readonly WantedPiece[]): number => range.reduce((sum, { piece }) => sum + piece.bytes, 0)

async function* rangesOf(objects: AsyncIterable<readonly WantedPiece[]>): AsyncGenerator<readonly WantedPiece[]> {
  for await (const pieces of objects) yield* groupNearbyPieces(pieces)
}

/** Groups the pieces of one object into single reads. */
export function* groupNearbyPieces<P>(pieces: readonly PieceOf<P>[]): Generator<readonly PieceOf<P>[]> {
  let start = 0
  for (let i = 1; i < pieces.length; i++) {
    const [first, last, { at, bytes }] = [pieces[start]!.piece, pieces[i - 1]!.piece, pieces[i]!.piece]
    if (at - last.at - last.bytes <= GAP_BYTES_MAX && at + bytes - first.at <= RANGE_BYTES_MAX) continue
    yield pieces.slice(start, i)
    start = i
  }
  yield pieces.slice(start)
}
