// Finds the cut at which a view of a backup is restored, with everything that the backup read after it.

import { fetchPositionKey } from '../../client/consumer/fetch-session.ts'
import { type Cut, cutFromWire } from '../../records/cut.ts'
import type { ChunkByteRange, ChunkIndex } from '../chunk-index.ts'
import { decodeBackupPart, isDamagedBackupError } from '../object-footer.ts'
import type { PointInTimeBackupView } from '../open-backup.ts'
import { BackupPositions } from '../positions.ts'
import type { OffsetChange } from './offsets-replay.ts'
import { effectOfPiece, type PartitionSinceCut, SinceCut } from './since-cut.ts'
import { storedCut } from './stored-cut.ts'

export interface BackupCut {
  /** The id of the chunk that stores the cut. */
  readonly id: string
  readonly cut: Cut
  /** Every transaction that committed before this time is in the cut, and none that began to commit after `closedAtMs`. */
  readonly atMs: number
  readonly closedAtMs: number
  /** How long before the view's last chunk the cut was taken. */
  readonly ageMs: number
  /** True if partitions were stale, and may lack records of the cut's transactions. */
  readonly isPartial: boolean
  readonly offsets: ChunkByteRange
  readonly changes: readonly OffsetChange[]
  /** By `fetchPositionKey`. */
  readonly since: ReadonlyMap<string, PartitionSinceCut>
  /** False if the view has no transactional batch that was read after the cut was taken. The cut then aborts no commit. */
  readonly hasLaterTransactions: boolean
  /** The ids of the topics that transactions have consumed. */
  readonly inputTopics: ReadonlySet<string>
  /** The partitions that may lack records which a restore at this cut needs. */
  readonly gaps: readonly PartitionSinceCut[]
  /** The compacted partitions whose holes are presumed to have held only aborted records, because the backup has no plain one there. */
  readonly presumedWhole: readonly PartitionSinceCut[]
}

export interface FoundCut {
  /** The last piece with transactional batches of each topic that has any, by topic id. */
  readonly transactionalTopics: ReadonlyMap<string, ChunkByteRange>
  /** False if the cluster or the backup process was too old to take cuts. */
  readonly expectsCuts: boolean
  readonly cut: BackupCut | undefined
  /** Set if `cut` is undefined because its bytes are missing or corrupt. */
  readonly damage?: string
}

interface Candidate {
  readonly id: string
  readonly stored: NonNullable<ChunkIndex['cut']>
  readonly offsets: ChunkByteRange
  readonly since: SinceCut
}

type View = Pick<PointInTimeBackupView, 'chunks' | 'readPart' | 'atMs' | 'usesLatestOffsets'>

/**
 * Prefers the cut `wantedId`, and then the newest one. That is a partial cut only with the latest offsets, or if there is no other.
 * Throws ObjectStoreError.
 */
export async function findCut(backup: View, wantedId?: string): Promise<FoundCut> {
  const positions = new BackupPositions()
  const transactionalTopics = new Map<string, ChunkByteRange>()
  let expectsCuts = false
  const kinds = { transactional: new Set<string>(), plain: new Set<string>(), compacted: new Set<string>() }
  let chosen: Candidate | undefined
  for await (const { word: id, index } of backup.chunks()) {
    for (const { topicId, pieces } of index.topics) {
      for (const piece of pieces) {
        const effect = chosen && effectOfPiece(topicId, piece, positions.of(topicId, piece.partition))
        if (effect !== undefined) chosen!.since.add(effect)
        positions.addPiece(topicId, piece)
        const key = fetchPositionKey({ topicId, partition: piece.partition })
        if (piece.bytes > 0 && !piece.hasOnlyTransactions) kinds.plain.add(key)
        if (piece.isCompacted) kinds.compacted.add(key)
        if (!piece.isTransactional) continue
        kinds.transactional.add(key)
        transactionalTopics.set(topicId, { chunk: id, at: piece.at, bytes: piece.bytes, crc: piece.crc })
      }
    }
    expectsCuts ||= index.expectsCuts
    const { cut: stored, cutOffsets: offsets } = index
    if (stored === null || offsets === null || (chosen !== undefined && chosen.id === wantedId)) continue
    const isUsable = !stored.isPartial || backup.usesLatestOffsets || (chosen?.stored.isPartial ?? true)
    if (isUsable || id === wantedId) chosen = { id, stored, offsets, since: new SinceCut() }
  }
  const found = { transactionalTopics, expectsCuts, cut: undefined }
  if (chosen === undefined || transactionalTopics.size === 0) return found
  try {
    await backup.readPart(chosen.offsets)
    return { ...found, cut: await readCut(backup, chosen, kinds) }
  } catch (error) {
    if (!isDamagedBackupError(error)) throw error
    return { ...found, damage: error.message }
  }
}

async function readCut(
  backup: View,
  { id, stored: { body, ...facts }, offsets, since: later }: Candidate,
  { transactional, plain, compacted }: Record<'transactional' | 'plain' | 'compacted', ReadonlySet<string>>,
): Promise<BackupCut> {
  const stored = decodeBackupPart(storedCut, await backup.readPart(body), `the cut in chunk ${id}`)
  const since = new SinceCut()
  for (const effect of [...stored.since, ...later.partitions.values()]) since.add(effect)
  const inputs = new Set(
    stored.inputs.flatMap(({ topicId, partitions }) =>
      partitions.map((partition) => fetchPositionKey({ topicId, partition })),
    ),
  )
  // The backup had the cut's records before any of these holes. Where only transactions write, they held aborted records.
  const isGap = (one: PartitionSinceCut): boolean => {
    const key = fetchPositionKey(one)
    if (!transactional.has(key) && !inputs.has(key)) return false
    return one.hasLoss || (one.hasHole && (plain.has(key) || !transactional.has(key)))
  }
  const isPresumedWhole = (one: PartitionSinceCut): boolean =>
    one.hasHole && !isGap(one) && [transactional, compacted].every((kind) => kind.has(fetchPositionKey(one)))
  const all = [...since.partitions.values()]
  return {
    id,
    ...facts,
    cut: cutFromWire(stored.cut),
    ageMs: Math.max(0, backup.atMs - facts.atMs),
    offsets,
    changes: stored.changes,
    since: since.partitions,
    hasLaterTransactions: all.some(({ hasTransactions }) => hasTransactions),
    inputTopics: new Set(stored.inputs.map(({ topicId }) => topicId)),
    gaps: all.filter(isGap),
    presumedWhole: all.filter(isPresumedWhole),
  }
}
