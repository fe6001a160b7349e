// Reads a backup's batches newest first, while a restore is planned: to find superseded records, and to check schema
// ids. A `WantedLog` is a partition to read.

import { isDamagedBackupError } from '#side-processes/backup/object-footer.ts'
import {
  type PieceOf,
  type PointInTimeBackupView,
  readRange,
  restoredPiecesIn,
  type WantedLog,
} from '#side-processes/backup/open-backup.ts'
import type { StoredRecordRange } from '#side-processes/backup/partition-history.ts'
import { PartitionMap } from '#side-processes/backup/partition-map.ts'
import { baseOffsetAt, completeBatchSizeAt } from '#foundation/records/batch-header.ts'
import {
  type BackupRecordReaderOptions,
  checkedPiece,
  groupNearbyPieces,
  READS_AT_ONCE,
} from './backup-record-reader.ts'
import { DamagedPiece } from './batch-write-builder.ts'

const READ_AHEAD_BYTES = 32 * 1024 * 1024

export interface BackupScanOptions extends BackupRecordReaderOptions {
  /** Called after each read. It may throw to end the scan. */
  readonly onScanned: (bytes: number) => void
}

export interface ScannedPiece<P> {
  readonly of: P
  /** Newest first, or the error of a damaged piece. */
  readonly batches: readonly Uint8Array[] | Error
  /** When the piece was backed up. */
  readonly writtenMs: number
}

/** The caller may remove logs from `logs` during the scan. Throws ObjectStoreError. */
export async function* scanNewestFirst<P extends WantedLog>(
  options: BackupScanOptions,
  backup: Pick<PointInTimeBackupView, 'sectionCount' | 'section'>,
  logs: Pick<ReadonlySet<P>, 'has' | 'size'> & { keys(): Iterable<P> },
): AsyncGenerator<ScannedPiece<P>> {
  const wanted = new PartitionMap<P>()
  for (const log of logs.keys()) wanted.getOrInsert(log.topicId, log.partition, () => log)
  const reads: { readonly bytes: number; readonly pieces: Promise<ScannedPiece<P>[]> }[] = []
  const isFull = (): boolean =>
    reads.length >= READS_AT_ONCE || reads.reduce((sum, { bytes }) => sum + bytes, 0) >= READ_AHEAD_BYTES
  async function* takeOldestRead(): AsyncGenerator<ScannedPiece<P>> {
    const { bytes, pieces } = reads.shift()!
    for (const piece of await pieces) if (logs.has(piece.of)) yield piece
    options.onScanned(bytes)
  }
  for (let number = backup.sectionCount - 1; number >= 0 && logs.size > 0; number--) {
    for (const chunk of [...(await options.persist(() => backup.section(number)))].reverse()) {
      const found = restoredPiecesIn(chunk, wanted).filter(({ of }) => logs.has(of))
      if (found.length === 0) continue
      for (const range of [...groupNearbyPieces(found)].reverse()) {
        const [first, last] = [range[0]!.piece, range.at(-1)!.piece]
        const place = { from: first.at, to: last.at + last.bytes }
        const read = options.persist(() => readRange(options.store, first.object, place))
        const pieces = piecesOf(range, read, chunk.index.writtenMs)
        // Avoids an unhandled rejection while earlier reads are awaited.
        pieces.catch(() => undefined)
        reads.push({ bytes: place.to - place.from, pieces })
        while (isFull()) yield* takeOldestRead()
      }
    }
  }
  while (reads.length > 0) yield* takeOldestRead()
}

async function piecesOf<P>(
  range: readonly PieceOf<P>[],
  read: Promise<Uint8Array>,
  writtenMs: number,
): Promise<ScannedPiece<P>[]> {
  const content = await read.catch((error: unknown) => {
    if (isDamagedBackupError(error)) return error
    throw error
  })
  return range.toReversed().map(({ of, piece }) => {
    const own = content instanceof Error ? content : checkedPiece(content, piece, range[0]!.piece.at)
    return { of, writtenMs, batches: own instanceof Error ? own : batchesOf(piece, own) }
  })
}

/** Newest first. */
export function batchesOf(piece: StoredRecordRange, bytes: Uint8Array): Uint8Array[] | Error {
  const batches: Uint8Array[] = []
  for (let at = 0; at < bytes.length;) {
    const length = completeBatchSizeAt(bytes, at)
    if (length === undefined) return new DamagedPiece(`${piece.object}: a batch is truncated`)
    if (baseOffsetAt(bytes, at) >= piece.to) break
    batches.push(bytes.subarray(at, (at += length)))
  }
  return batches.reverse()
}
