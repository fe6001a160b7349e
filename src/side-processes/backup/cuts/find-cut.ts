// Finds the cut at which a backup is restored.
//
// The search scans the index of each chunk up to the chosen time. It also notes what the pieces after the cut show. A
// hole or a loss there may deprive an application that resumes at the cut of records that it needs.
//
// With `usesLatestOffsets`, the view returns the newest group offsets, even if they are ahead of partitions that the
// backup could not read.

import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import { type Cut, cutFromWire } from '#foundation/records/cut.ts'
import { type ChunkByteRange, type ChunkIndex, RecopyPart } from '../chunk-index.ts'
import { decodeBackupPart, isDamagedBackupError } from '../object-footer.ts'
import type { PointInTimeBackupView } from '../open-backup.ts'
import { BackupPositions } from '../positions.ts'
import type { OffsetChange } from '#side-processes/cluster-reader/offsets-replay.ts'
import { effectOfPiece, type PartitionSinceCut, SinceCut } from './since-cut.ts'
import { storedCut } from './stored-cut.ts'
import { PartitionMap } from '../partition-map.ts'

export interface BackupCut {
  /** The id of the chunk that stores the cut. */
  readonly id: string
  readonly cut: Cut
  /**
   * Every transaction that committed before this time is in the cut, and none that began to commit after `closedAtMs`.
   */
  readonly atMs: number
  readonly closedAtMs: number
  /** How long before the view's last chunk the cut was taken. */
  readonly ageMs: number
  /** True if some partitions could not be read at the time, and may lack records of the cut's transactions. */
  readonly isPartial: boolean
  readonly offsets: ChunkByteRange
  readonly changes: readonly OffsetChange[]
  /** By `fetchPositionKey`. */
  readonly since: ReadonlyMap<string, PartitionSinceCut>
  /**
   * False if the view has no transactional batch that was read after the cut was taken. The cut then aborts no commit.
   */
  readonly hasLaterTransactions: boolean
  /** The ids of the topics that transactions have consumed. */
  readonly inputTopics: ReadonlySet<string>
  /** The partitions that may lack records which a restore at this cut needs. */
  readonly gaps: readonly PartitionSinceCut[]
  /** The other partitions with deleted or lost records since the cut, which transactions may have used unnoticed. */
  readonly doubtfulGaps: readonly PartitionSinceCut[]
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

interface RecordKinds {
  isTransactional: boolean
  mayHavePlain: boolean
  /** The time of the last chunk that showed deleted or lost records. Compaction does not count. */
  skippedAtMs: number
}

type View = Pick<PointInTimeBackupView, 'chunks' | 'readPart' | 'atMs' | 'usesLatestOffsets'>

/**
 * Prefers the cut `wantedId`, and then the newest one. That is a partial cut only with the latest offsets, or if there
 * is no other. Throws ObjectStoreError.
 */
export async function findCut(backup: View, wantedId?: string): Promise<FoundCut> {
  const positions = new BackupPositions()
  const transactionalTopics = new Map<string, ChunkByteRange>()
  let expectsCuts = false
  const kinds = new PartitionMap<RecordKinds>()
  let chosen: Candidate | undefined
  for await (const { word: id, index } of backup.chunks()) {
    for (const { topicId, pieces } of index.topics) {
      for (const piece of pieces) {
        const before = positions.of(topicId, piece.partition)
        const effect = chosen && effectOfPiece(topicId, piece, before)
        if (effect !== undefined) chosen!.since.add(effect)
        positions.addPiece(topicId, piece)
        const kind = kinds.getOrInsert(topicId, piece.partition, () => ({
          isTransactional: false,
          mayHavePlain: false,
          skippedAtMs: -Infinity,
        }))
        kind.mayHavePlain ||= piece.isCompacted || (piece.bytes > 0 && !piece.hasOnlyTransactions)
        const skips = before !== undefined && piece.from !== before.next
        if (skips && (piece.recopyPart === RecopyPart.NONE || piece.missed > 0)) kind.skippedAtMs = index.writtenMs
        if (!piece.isTransactional) continue
        kind.isTransactional = true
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
  kinds: PartitionMap<RecordKinds>,
): Promise<BackupCut> {
  const stored = decodeBackupPart(storedCut, await backup.readPart(body), `the cut in chunk ${id}`)
  const since = new SinceCut()
  for (const effect of [...stored.since, ...later.partitions.values()]) since.add(effect)
  const inputs = new Set(
    stored.inputs.flatMap(({ topicId, partitions }) =>
      partitions.map((partition) => fetchPositionKey({ topicId, partition })),
    ),
  )
  // The backup had all of the cut's records before these holes appeared. So if only transactions write to a partition,
  // its holes held records that the restore would abort anyway. That does not hold after compaction, which may have
  // removed non-transactional records that the backup never saw.
  const isGap = (partition: PartitionSinceCut): boolean => {
    const { isTransactional = false, mayHavePlain = false } = kinds.get(partition.topicId, partition.partition) ?? {}
    if (!isTransactional && !inputs.has(fetchPositionKey(partition))) return false
    return partition.hasLoss || (partition.hasHole && (mayHavePlain || !isTransactional))
  }
  // A run drops a cut only for a gap in a partition in which it has seen transactions, or in a known input. Any other gap
  // may have held the first transactions, or their first input.
  const unassessed = new Set(
    stored.since.filter(({ hasHole, hasTransactions }) => hasHole && !hasTransactions).map(fetchPositionKey),
  )
  const isDoubtful = (partition: PartitionSinceCut): boolean => {
    const key = fetchPositionKey(partition)
    const { isTransactional = false, skippedAtMs = -Infinity } = kinds.get(partition.topicId, partition.partition) ?? {}
    if (inputs.has(key) || skippedAtMs < facts.atMs) return false
    return isTransactional ? unassessed.has(key) : partition.hasHole || partition.hasLoss
  }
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
    doubtfulGaps: all.filter((partition) => isDoubtful(partition) && !isGap(partition)),
  }
}
