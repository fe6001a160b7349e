// Verifies a backup by reading all of it back: every byte must match its checksum, and no offsets may be missing.

import { crc32c } from '../base/crc32c.ts'
import { fetchPositionKey } from '../client/consumer/fetch-session.ts'
import type { ObjectStore } from '../objects/object-store.ts'
import { type SecretSealer, WrongKey } from '../security/sealed.ts'
import type { IndexedChunk } from './chain.ts'
import type { ChunkByteRange, ChunkRecordRange } from './chunk-index.ts'
import { isDamagedBackupError } from './object-footer.ts'
import { type PointInTimeBackupView, readRange } from './open-backup.ts'
import { OpenTransactions } from './open-transactions.ts'
import { BackupPositions } from './positions.ts'

/** Limits on the chunks and bytes that are read concurrently. */
const CHUNKS_AT_ONCE = 8
const BYTES_AT_ONCE = 64 * 1024 * 1024

export interface BackupVerification {
  readonly chunks: number
  readonly recordBytes: number
  readonly partitions: number
  readonly topics: number
  readonly groups: number
  /** The number of users. Undefined if the backup has no credentials or no key was given. */
  readonly users: number | undefined
  /** True if the key does not decrypt the credentials. This is listed in `problems`, but is not damage. */
  readonly isWrongKey: boolean
  /** Offsets that were deleted in the cluster before the backup had read them. */
  readonly missed: number
  /** Transactions that have records but no marker in some partition: a restore aborts them there. */
  readonly openTransactions: number
  /** Human-readable descriptions of everything that is corrupt or missing. */
  readonly problems: readonly string[]
}

type NamedChunk = IndexedChunk & { readonly object: string }

/** Throws ObjectStoreError if the store is unavailable, or the objects it lists do not form a backup. */
export async function verifyBackup(
  store: Pick<ObjectStore, 'get'>,
  backup: PointInTimeBackupView,
  { sealer, onProgress }: { readonly sealer?: SecretSealer | undefined; readonly onProgress?: (bytes: number) => void },
): Promise<BackupVerification> {
  const problems: string[] = []
  const check = new ChunkCheck(problems)
  let waiting: NamedChunk[] = []
  const readWaiting = async (): Promise<void> => {
    const read = await Promise.all(waiting.map((chunk) => contentOf(store, chunk, problems)))
    for (const [i, chunk] of waiting.entries()) check.add(chunk, read[i])
    waiting = []
    onProgress?.(check.recordBytes)
  }
  for await (const chunk of backup.chunks()) {
    const bytes = waiting.reduce((sum, one) => sum + one.bytes, chunk.bytes)
    if (waiting.length === CHUNKS_AT_ONCE || bytes > BYTES_AT_ONCE) await readWaiting()
    waiting.push(chunk)
  }
  await readWaiting()
  const { places, ...state } = await stateOf(backup, sealer, problems)
  const openTransactions = check.transactions.countIn(places)
  const { chunks, recordBytes, missed, partitions } = check
  return { chunks, recordBytes, missed, partitions, openTransactions, ...state, problems }
}

class ChunkCheck {
  readonly #problems: string[]
  readonly #positions = new BackupPositions()
  readonly #partitions = new Set<string>()
  readonly transactions = new OpenTransactions()
  chunks = 0
  recordBytes = 0
  missed = 0

  constructor(problems: string[]) {
    this.#problems = problems
  }

  get partitions(): number {
    return this.#partitions.size
  }

  /** `content` is undefined if the chunk could not be read. */
  add({ word, object, index }: NamedChunk, content: Uint8Array | undefined): void {
    this.chunks += 1
    const isDamaged = (part: ChunkByteRange | null | undefined): boolean =>
      content !== undefined &&
      part?.chunk === word &&
      crc32c(content.subarray(part.at, part.at + part.bytes)) !== part.crc
    if ([index.cut?.body, index.cutOffsets].some(isDamaged)) this.#problems.push(`${object}: its cut is damaged`)
    for (const { topicId, pieces } of index.topics) {
      for (const piece of pieces) {
        const { partition, from, missed, logStart, at, bytes, crc } = piece
        this.#partitions.add(`${topicId}-${partition}`)
        this.missed += missed
        this.recordBytes += bytes
        const batches = content?.subarray(at, at + bytes)
        const isWhole = batches === undefined || crc32c(batches) === crc
        if (!isWhole) this.#problems.push(`${object}: ${offsetsOf(topicId, piece)} are damaged`)
        // Check for an offset gap after the previous range, or after the log start offset. Overlaps are valid: the newer range
        // replaces the older.
        const known = this.#positions.of(topicId, partition)?.next
        const expected = known ?? Math.min(from, logStart)
        if (from > expected + missed) {
          const gap = `${expected} to ${from - 1}`
          this.#problems.push(`${object}: offsets ${gap} of ${topicId}-${partition} are missing`)
        }
        const place = fetchPositionKey({ topicId, partition })
        if (from !== known || logStart >= from) this.transactions.forget(place)
        if (batches !== undefined && isWhole) this.transactions.add(place, batches)
        this.#positions.addPiece(topicId, piece)
      }
    }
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

interface ClusterState extends Pick<BackupVerification, 'topics' | 'groups' | 'users' | 'isWrongKey'> {
  /** The `fetchPositionKey` of each partition whose topic has not been deleted. */
  readonly places: readonly string[]
}

async function stateOf(
  backup: PointInTimeBackupView,
  sealer: SecretSealer | undefined,
  problems: string[],
): Promise<ClusterState> {
  let [topics, groups] = [0, 0]
  let users: number | undefined
  let isWrongKey = false
  let places: readonly string[] = []
  try {
    const all = [...(await backup.metadata()).topics.values()]
    topics = all.length
    places = all.flatMap(({ id: topicId, partitions }) =>
      partitions.map(({ index: partition }) => fetchPositionKey({ topicId, partition })),
    )
    for await (const _ of backup.committedOffsets()) groups += 1
    // Decrypt last, so that a wrong key leaves nothing else unchecked.
    if (sealer !== undefined && backup.hasSecrets) users = (await backup.metadata(sealer)).users.size
  } catch (error) {
    isWrongKey = error instanceof WrongKey
    problems.push(error instanceof WrongKey ? error.message : problemOf(error))
  }
  return { topics, groups, users, isWrongKey, places }
}

function problemOf(error: unknown): string {
  if (!isDamagedBackupError(error)) throw error
  return error.message
}
