// Verifies a backup by reading all of it back: every byte must match its checksum, and the records must pass the checks
// of a restore.

import { crc32c } from '#foundation/base/crc32c.ts'
import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import { baseOffsetAt, completeBatchSizeAt, nextOffsetAt } from '#foundation/records/batch-header.ts'
import { copiedBatchesProblem } from '#foundation/records/copied-batches.ts'
import { isFillerAt } from '#foundation/records/filler.ts'
import { type SecretSealer, WrongKey } from '#foundation/security/crypto/sealed.ts'
import { isTopicIncludedInBackup } from '#kafka/controller/internal-topics.ts'
import type { NamedChunk } from './chain.ts'
import type { ChunkByteRange, ChunkRecordRange } from './chunk-index.ts'
import { isDamagedBackupError } from './object-footer.ts'
import { type PointInTimeBackupView, readRange, restoredPiecesIn } from './open-backup.ts'
import { OpenTransactions } from './open-transactions.ts'
import { summaryAt } from './base-summary.ts'
import { type BackupCut, findCut } from './cuts/find-cut.ts'
import type { PartitionSummary, StoredRecordRange } from './partition-history.ts'
import { PartitionMap } from './partition-map.ts'
import { topicsLackingTombstones } from './topic-cleanup.ts'

/** Limits on the chunks and bytes that are read concurrently. */
const CHUNKS_AT_ONCE = 8
const BYTES_AT_ONCE = 64 * 1024 * 1024
/** The verification stops reading after this many problems. */
const PROBLEMS_MAX = 10_000

export interface BackupVerification {
  readonly chunks: number
  readonly recordBytes: number
  /** The partitions of which the copy has something, also those of deleted topics. */
  readonly partitions: number
  /** The topics that a restore of everything creates, and their partitions. */
  readonly topics: number
  readonly topicPartitions: number
  readonly groups: number
  /** The number of users. Undefined if the backup has no credentials or no key was given. */
  readonly users: number | undefined
  /** True if the key does not decrypt the credentials. This is listed in `problems`, but is not damage. */
  readonly isWrongKey: boolean
  /** Offsets that were deleted in the cluster before the backup had read them. */
  readonly missed: number
  /** Transactions that have records but no marker in some partition: a restore aborts them there. */
  readonly openTransactions: number
  /** The topics whose deleted keys may return in a restore. That is no damage, so `problems` does not list them. */
  readonly lackingTombstones: readonly string[]
  /** Human-readable descriptions of everything that is corrupt or missing. */
  readonly problems: readonly string[]
}

/** Throws ObjectStoreError if the store is unavailable, or the objects it lists do not form a backup. */
export async function verifyBackup(
  store: Pick<ObjectStore, 'get'>,
  backup: PointInTimeBackupView,
  { sealer, onProgress }: { readonly sealer?: SecretSealer | undefined; readonly onProgress?: (bytes: number) => void },
): Promise<BackupVerification> {
  const histories = [...(await backup.summary()).histories.values()]
  const problems = histories.flatMap(({ gap }) => gap ?? [])
  // A restore at the cut reads the most, because it has the earliest log start offsets. A damaged cut is reported with
  // its chunk.
  const { cut } = await findCut(backup)
  const partitions = histories.map((history) => summaryAt(history, cut))
  const check = new ChunkCheck(partitions, problems)
  let waiting: NamedChunk[] = []
  const readWaiting = async (): Promise<void> => {
    const read = await Promise.all(waiting.map((chunk) => contentOf(store, chunk, problems)))
    for (const [i, chunk] of waiting.entries()) check.add(chunk, read[i])
    waiting = []
    onProgress?.(check.recordBytes)
  }
  for await (const chunk of backup.chunks()) {
    const bytes = waiting.reduce((sum, piece) => sum + piece.bytes, chunk.bytes)
    if (waiting.length === CHUNKS_AT_ONCE || bytes > BYTES_AT_ONCE) await readWaiting()
    if (problems.length >= PROBLEMS_MAX) break
    waiting.push(chunk)
  }
  await readWaiting()
  const { places, ...state } = await stateOf(backup, { sealer, cut, partitions }, problems)
  const openTransactions = check.transactions.countIn(places)
  const { chunks, recordBytes, missed } = check
  return { chunks, recordBytes, missed, partitions: partitions.length, openTransactions, ...state, problems }
}

interface CheckedLog extends PartitionSummary {
  readonly key: string
  /** Where the restored log would end after the pieces so far. */
  end: number
}

class ChunkCheck {
  readonly #problems: string[]
  readonly #logs = new PartitionMap<CheckedLog>()
  readonly transactions = new OpenTransactions()
  chunks = 0
  recordBytes = 0
  missed = 0

  constructor(partitions: readonly PartitionSummary[], problems: string[]) {
    this.#problems = problems
    for (const partition of partitions)
      this.#logs.getOrInsert(partition.topicId, partition.partition, () => ({
        ...partition,
        key: fetchPositionKey(partition),
        end: 0,
      }))
  }

  /** `content` is undefined if the chunk could not be read. */
  add(chunk: NamedChunk, content: Uint8Array | undefined): void {
    // `word` is the last path component of the object's name. The index refers to chunks by it.
    const { word, object, index } = chunk
    this.chunks += 1
    const isDamaged = (part: ChunkByteRange | null | undefined): boolean =>
      content !== undefined &&
      part?.chunk === word &&
      crc32c(content.subarray(part.at, part.at + part.bytes)) !== part.crc
    if ([index.cut?.body, index.cutOffsets].some(isDamaged)) this.#problems.push(`${object}: its cut is damaged`)
    if ([index.metadata, index.secrets, index.offsets, index.latestOffsets].some(isDamaged)) {
      this.#problems.push(`${object}: its metadata or group offsets are damaged`)
    }
    const damagedAt = new Set<number>()
    for (const { topicId, pieces } of index.topics) {
      for (const piece of pieces) {
        const { missed, at, bytes, crc } = piece
        this.missed += missed
        this.recordBytes += bytes
        if (content === undefined || crc32c(content.subarray(at, at + bytes)) === crc) continue
        damagedAt.add(at)
        this.#problems.push(`${object}: ${offsetsOf(topicId, piece)} are damaged`)
      }
    }
    if (content === undefined) return
    for (const { of, piece } of restoredPiecesIn(chunk, this.#logs)) {
      if (damagedAt.has(piece.at)) continue
      const problem = this.#checkBatches(of, piece, content.subarray(piece.at, piece.at + piece.bytes))
      if (problem !== undefined) this.#problems.push(`${object}: ${problem}, so ${of.key} can't be restored`)
    }
  }

  /** Returns the first objection that a restore's `BatchWriteBuilder` or the leader would have. */
  #checkBatches(log: CheckedLog, { to }: StoredRecordRange, bytes: Uint8Array): string | undefined {
    for (let at = 0, length; at < bytes.length; at += length) {
      length = completeBatchSizeAt(bytes, at)
      if (length === undefined) return 'a batch is truncated'
      const [base, next] = [baseOffsetAt(bytes, at), nextOffsetAt(bytes, at)]
      if (base >= to) break
      if (next <= log.end) continue
      // Only a filler may begin below the end.
      if (base < log.end && !isFillerAt(bytes, at)) return `offset ${log.end} lies inside a batch`
      const batch = bytes.subarray(at, at + length)
      const problem = copiedBatchesProblem(batch, base)
      if (problem !== undefined) return problem
      this.transactions.add(log.key, batch)
      log.end = next
    }
    log.end = Math.max(log.end, to)
    return log.end > log.next ? `a batch ends after offset ${log.next - 1}` : undefined
  }
}

const offsetsOf = (topicId: string, { partition, from, to }: ChunkRecordRange): string =>
  `offsets ${from} to ${to - 1} of ${topicId}-${partition}`

async function contentOf(
  store: Pick<ObjectStore, 'get'>,
  { object, bytes }: NamedChunk,
  problems: string[],
): Promise<Uint8Array | undefined> {
  try {
    return await readRange(store, object, { from: 0, to: bytes })
  } catch (error) {
    problems.push(problemOf(error))
    return undefined
  }
}

interface ClusterState extends Pick<
  BackupVerification,
  'topics' | 'topicPartitions' | 'groups' | 'users' | 'isWrongKey' | 'lackingTombstones'
> {
  /** The `fetchPositionKey` of each partition whose topic has not been deleted. */
  readonly places: readonly string[]
}

async function stateOf(
  backup: PointInTimeBackupView,
  {
    sealer,
    cut,
    partitions: summaries,
  }: {
    readonly sealer: SecretSealer | undefined
    readonly cut: BackupCut | undefined
    readonly partitions: readonly PartitionSummary[]
  },
  problems: string[],
): Promise<ClusterState> {
  let [topics, groups] = [0, 0]
  let users: number | undefined
  let isWrongKey = false
  let places: readonly string[] = []
  let lackingTombstones: readonly string[] = []
  try {
    const metadata = await backup.metadata()
    lackingTombstones = topicsLackingTombstones(backup, metadata, summaries)
    const all = [...metadata.topics.values()].filter(isTopicIncludedInBackup)
    topics = all.length
    places = all.flatMap(({ id: topicId, partitions }) =>
      partitions.map(({ index: partition }) => fetchPositionKey({ topicId, partition })),
    )
    for await (const _ of backup.committedOffsets()) groups += 1
    // The offsets of the cut must decode too.
    if (cut !== undefined) for await (const _ of backup.withCut(cut).committedOffsets());
    // Decrypt last, so that a wrong key leaves nothing else unchecked.
    if (sealer !== undefined && backup.hasSecrets) users = (await backup.metadata(sealer)).users.size
  } catch (error) {
    isWrongKey = error instanceof WrongKey
    problems.push(error instanceof WrongKey ? error.message : problemOf(error))
  }
  return { topics, topicPartitions: places.length, groups, users, isWrongKey, lackingTombstones, places }
}

function problemOf(error: unknown): string {
  if (!isDamagedBackupError(error)) throw error
  return error.message
}
