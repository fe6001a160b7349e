// A read-only view of a backup as of one point in time: the cluster's state, and where each partition's records are stored.

import { crc32c } from '../base/crc32c.ts'
import { getOrInsert } from '../base/get-or-insert.ts'
import { fetchPositionKey } from '../client/consumer/fetch-session.ts'
import type { MetadataState } from '../controller/metadata/metadata-state.ts'
import { GET_BYTES_MAX, type ObjectStore, ObjectStoreError } from '../objects/object-store.ts'
import type { SecretSealer } from '../security/sealed.ts'
import { backupBaseIdOf, listBackupBases } from './bases.ts'
import { allChunks, type IndexedChunk, openChainTail, type ChainTail } from './chain.ts'
import type { OffsetsOfGroup, ChunkRecordRange, ChunkByteRange } from './chunk-index.ts'
import { metadataFromSnapshotParts, decodeBackupOffsets, secretsEncryptionContext } from './cluster-state.ts'
import { type OffsetsAge, recordsUpToMsOf, type BackupStaleness, stalenessOf } from './coverage.ts'
import type { BackupCut } from './cuts/find-cut.ts'
import { applyOffsetChanges } from './cuts/offsets-replay.ts'
import type { PartitionSinceCut } from './cuts/since-cut.ts'
import { type GroupOffsetsToRestore, holdBackOffsets } from './held-back-offsets.ts'
import { chunkFolder } from './names.ts'
import { corruptBackupError } from './object-footer.ts'
import type { TopicDefaults } from './topic-defaults.ts'

type StoreReader = Pick<ObjectStore, 'get' | 'list'>

/** How many versions of the metadata a search for deleted topics reads, at one request each. */
const METADATA_SEARCHED_MAX = 500

/** A contiguous run of record batches in one backup object. */
export interface StoredRecordRange extends Pick<
  ChunkRecordRange,
  'from' | 'to' | 'at' | 'bytes' | 'crc' | 'maxTimestampMs' | 'isTransactional'
> {
  /** The name of the object. */
  readonly object: string
}

export interface PartitionRecordRanges {
  readonly topicId: string
  readonly partition: number
  readonly logStart: number
  /** The first offset that is not in the backup. */
  readonly next: number
  /**
   * The stored runs of record batches, in offset order. The first may start below the log start offset. If a run has batches beyond
   * its `to`, the cluster lost those records, and the next run holds the records that replaced them.
   */
  readonly pieces: readonly StoredRecordRange[]
  /**
   * One entry for each time the cluster lost records that were already backed up: where the partition ended before the loss. Oldest
   * first.
   */
  readonly beforeLosses: readonly PartitionEndBeforeLoss[]
}

export interface PartitionEndBeforeLoss {
  /** The backup as of this time still has the lost records. */
  readonly atMs: number
  readonly next: number
  readonly last: StoredRecordRange | undefined
}

export interface BackupSelector {
  readonly backup: string
  readonly atMs?: number | undefined
  /** The id of one base. Undefined selects the newest complete base. */
  readonly copy?: string | undefined
}

export class PointInTimeBackupView {
  readonly #store: StoreReader
  readonly #tail: ChainTail
  readonly usesLatestOffsets: boolean
  /** If set, the view has the cut's group offsets and log start offsets, and a restore aborts the transactions beyond it. */
  readonly cut: BackupCut | undefined

  constructor(
    store: StoreReader,
    tail: ChainTail,
    { usesLatestOffsets = false, cut }: { readonly usesLatestOffsets?: boolean; readonly cut?: BackupCut } = {},
  ) {
    this.usesLatestOffsets = usesLatestOffsets
    this.cut = cut
    this.#store = store
    this.#tail = tail
  }

  /**
   * Opens the newest base that was complete at `atMs`, or else the newest partial one, which lacks only what could not be read. Returns
   * undefined if there is neither. Throws ObjectStoreError.
   */
  static async open(
    store: StoreReader,
    { backup, atMs, copy }: BackupSelector,
  ): Promise<PointInTimeBackupView | undefined> {
    let partial: ChainTail | undefined
    for (const folder of (await listBackupBases(store, backup)).toReversed()) {
      if (copy !== undefined && backupBaseIdOf(folder) !== copy) continue
      const tail = await openChainTail(store, folder, atMs)
      if (tail === undefined) continue
      if (tail.head.index.upToMs >= 0) return new PointInTimeBackupView(store, tail)
      if (recordsUpToMsOf(tail.head.index) >= 0) partial ??= tail
    }
    return partial && new PointInTimeBackupView(store, partial)
  }

  /** The same view with the latest group offsets, which may be ahead of the output in a stale partition. */
  withLatestOffsets(): PointInTimeBackupView {
    return new PointInTimeBackupView(this.#store, this.#tail, { usesLatestOffsets: true })
  }

  withCut(cut: BackupCut): PointInTimeBackupView {
    return new PointInTimeBackupView(this.#store, this.#tail, { usesLatestOffsets: this.usesLatestOffsets, cut })
  }

  /** The id of the opened base. */
  get copy(): string {
    return backupBaseIdOf(this.#tail.folder)
  }

  /** The store folder that holds the base's chunks. */
  get chunkFolder(): string {
    return chunkFolder(this.#tail.folder)
  }

  get clusterId(): string {
    return this.#tail.head.index.clusterId
  }

  /** When the last chunk was written. Nothing in this view is newer. */
  get atMs(): number {
    return this.#tail.head.index.writtenMs
  }

  /** Every record acknowledged before this time is in this view. -1 if the copy is partial. */
  get upToMs(): number {
    return this.#tail.head.index.upToMs
  }

  /** Like `upToMs`, for the partitions that are not stale. */
  get recordsUpToMs(): number {
    return recordsUpToMsOf(this.#tail.head.index)
  }

  get staleness(): BackupStaleness {
    return stalenessOf(this.#tail.head.index, this.holdsOffsetsBack)
  }

  /** The age of the latest offsets. Undefined if it was not recorded. */
  get offsetsAge(): OffsetsAge | undefined {
    return this.#tail.head.index.coverage?.latestOffsets
  }

  /** When the offsets that a restore takes without a cut were read, or -1 if unknown. */
  get offsetsReadMs(): number {
    const { coverage } = this.#tail.head.index
    return (this.holdsOffsetsBack ? coverage?.safeOffsetsMs : coverage?.latestOffsets.readMs) ?? -1
  }

  /** True if `committedOffsets` gives older offsets than the latest, because partitions are stale. */
  get holdsOffsetsBack(): boolean {
    const { offsets, latestOffsets } = this.#tail.head.index
    return !this.usesLatestOffsets && offsets !== null && latestOffsets !== null
  }

  /** The brokers' topic defaults, or undefined if they were not recorded. */
  get topicDefaults(): TopicDefaults | undefined {
    const { topicDefaults } = this.#tail.head.index
    return topicDefaults === null ? undefined : new Map(topicDefaults.map(({ name, value }) => [name, value]))
  }

  get hasSecrets(): boolean {
    return this.#tail.head.index.secrets !== null
  }

  /**
   * Returns the cluster metadata, including secrets if `sealer` is given. Throws WrongKey, or Failure if a later version of Chronik
   * wrote it.
   */
  async metadata(sealer?: SecretSealer): Promise<MetadataState> {
    const { metadata, secrets } = this.#tail.head.index
    if (metadata === null) throw corruptBackupError(this.#tail.folder)
    const parts = [await this.readPart(metadata)]
    if (sealer !== undefined && secrets !== null) {
      parts.push(sealer.open(await this.readPart(secrets), secretsEncryptionContext(this.clusterId)))
    }
    return metadataFromSnapshotParts(parts)
  }

  /**
   * For each topic, returns the latest time from which this backup copy can restore it. Topics that are not in the copy's recent
   * metadata are omitted. Throws ObjectStoreError.
   */
  async lastTimesWith(topics: readonly string[]): Promise<ReadonlyMap<string, number>> {
    const times = new Map<string, number>()
    if (topics.length === 0) return times
    for await (const { state, lastMs } of this.#recentMetadata()) {
      for (const name of topics) {
        if (!times.has(name) && state.topics.has(name)) times.set(name, lastMs)
      }
      if (topics.every((name) => times.has(name))) break
    }
    return times
  }

  /** Returns undefined if the topic is not in this copy's recent metadata. Throws ObjectStoreError. */
  async nameOfTopic(topicId: string): Promise<string | undefined> {
    for await (const { state } of this.#recentMetadata()) {
      const topic = state.topicsById.get(topicId)
      if (topic !== undefined) return topic.name
    }
    return undefined
  }

  /** The ids of the topics that the cluster reported as deleted while this copy was written. Throws ObjectStoreError. */
  async deletedTopics(): Promise<ReadonlySet<string>> {
    const ids = new Set<string>()
    for await (const { index } of this.chunks()) for (const id of index.deletedTopics) ids.add(id)
    return ids
  }

  /** Yields the recent metadata versions, newest first, each with the last time at which it was current in a restorable copy. */
  async *#recentMetadata(): AsyncGenerator<{ state: MetadataState; lastMs: number }> {
    // The metadata versions, keyed by the chunk that stores each. Later chunks refer to that chunk until the metadata changes.
    const versions = new Map<string, { readonly place: ChunkByteRange; readonly lastMs: number }>()
    for await (const { index } of this.chunks()) {
      const { metadata: place, writtenMs: lastMs } = index
      if (place !== null && recordsUpToMsOf(index) >= 0) versions.set(place.chunk, { place, lastMs })
    }
    const newestFirst = [...versions.values()].toReversed().slice(0, METADATA_SEARCHED_MAX)
    for (const { place, lastMs } of newestFirst) {
      yield { state: metadataFromSnapshotParts([await this.readPart(place)]), lastMs }
    }
  }

  /** The offsets that a restore takes. */
  async *committedOffsets(): AsyncGenerator<GroupOffsetsToRestore> {
    const { latestOffsets } = this.#tail.head.index
    const { cut } = this
    const ofCut = cut && applyOffsetChanges(await this.#offsetsAt(cut.offsets), cut.changes)
    // A later offset may be that of a transaction beyond the cut, so a group that has none in the cut gets none.
    if (ofCut !== undefined && (cut!.hasLaterTransactions || this.usesLatestOffsets)) return yield* ofCut
    if (latestOffsets === null) return yield* ofCut ?? (await this.safeOffsets())
    const safe = this.usesLatestOffsets ? [] : (ofCut ?? (await this.safeOffsets()))
    yield* holdBackOffsets(await this.#offsetsAt(latestOffsets), safe)
  }

  /** The last offsets that no partition's records are behind. A partial copy has none. */
  async safeOffsets(): Promise<Iterable<OffsetsOfGroup>> {
    const { offsets, upToMs } = this.#tail.head.index
    if (offsets === null && upToMs >= 0) throw corruptBackupError(this.#tail.folder)
    return offsets === null ? [] : await this.#offsetsAt(offsets)
  }

  async #offsetsAt(place: ChunkByteRange): Promise<Iterable<OffsetsOfGroup>> {
    return decodeBackupOffsets(await this.readPart(place), this.#nameOf(place.chunk))
  }

  /** Yields all chunks in write order. */
  async *chunks(): AsyncGenerator<IndexedChunk & { readonly object: string }> {
    for await (const chunk of allChunks(this.#store, this.#tail)) {
      yield { ...chunk, object: this.#nameOf(chunk.word) }
    }
  }

  /**
   * Returns where the records of each partition of these topics are stored, keyed by `fetchPositionKey`. Unused partitions are
   * omitted, and so are pieces below the log start offset, unless `withTrimmed` is set.
   */
  async pieces(
    topicIds: ReadonlySet<string> | 'all',
    { withTrimmed = false } = {},
  ): Promise<ReadonlyMap<string, PartitionRecordRanges>> {
    const found = new Map<string, PieceCollector>()
    let previousMs = -1
    for await (const { object, index } of this.chunks()) {
      for (const { topicId, pieces } of index.topics) {
        if (topicIds !== 'all' && !topicIds.has(topicId)) continue
        for (const piece of pieces) {
          const key = fetchPositionKey({ topicId, partition: piece.partition })
          getOrInsert(found, key, () => new PieceCollector(topicId, piece.partition)).add(piece, object, previousMs)
        }
      }
      previousMs = index.writtenMs
    }
    return new Map(
      Array.from(found, ([key, gathered]) => [key, gathered.result(withTrimmed, this.cut?.since.get(key))]),
    )
  }

  #nameOf(word: string): string {
    return `${this.chunkFolder}${word}`
  }

  /** Throws ObjectStoreError. */
  readPart({ chunk, ...place }: ChunkByteRange): Promise<Uint8Array> {
    return readRangeWithCrc(this.#store, { object: this.#nameOf(chunk), ...place })
  }
}

class PieceCollector {
  readonly #topicId: string
  readonly #partition: number
  #pieces: StoredRecordRange[] = []
  readonly #beforeLosses: PartitionEndBeforeLoss[] = []
  #logStart = 0
  #next = 0

  constructor(topicId: string, partition: number) {
    this.#topicId = topicId
    this.#partition = partition
  }

  /** Adds the partition's next offset range. `previousMs` is when the preceding chunk was written. Throws ObjectStoreError. */
  add(added: ChunkRecordRange, object: string, previousMs: number): void {
    const { from, to, at, bytes, crc, maxTimestampMs, isTransactional, logStart, missed } = added
    // Fail on an unexplained offset gap, because a restore would silently fill it with empty batches.
    if (from > Math.max(this.#next + missed, logStart)) {
      const gap = `offsets ${this.#next} to ${from - 1} of ${this.#topicId}-${this.#partition}`
      throw new ObjectStoreError('corrupt', `${object}: ${gap} are missing`)
    }
    if (from < this.#next) {
      this.#beforeLosses.push({ atMs: previousMs, next: this.#next, last: this.#pieces.at(-1) })
      this.#pieces = this.#pieces
        .filter((piece) => piece.from < from)
        .map((piece) => (piece.to > from ? { ...piece, to: from } : piece))
    }
    if (bytes > 0) this.#pieces.push({ from, to, at, bytes, crc, maxTimestampMs, isTransactional, object })
    this.#next = to
    this.#logStart = logStart
  }

  result(withTrimmed: boolean, sinceCut: PartitionSinceCut | undefined): PartitionRecordRanges {
    const logStart =
      sinceCut === undefined || sinceCut.hasLoss ? this.#logStart : Math.min(this.#logStart, sinceCut.logStart)
    return {
      topicId: this.#topicId,
      partition: this.#partition,
      logStart,
      next: this.#next,
      pieces: this.#pieces.filter(({ to }) => withTrimmed || to > logStart),
      beforeLosses: this.#beforeLosses,
    }
  }
}

/** Reads a byte range and verifies its CRC. Throws ObjectStoreError. */
export async function readRangeWithCrc(
  store: Pick<ObjectStore, 'get'>,
  { object, at, bytes, crc }: Pick<StoredRecordRange, 'object' | 'at' | 'bytes' | 'crc'>,
): Promise<Uint8Array> {
  const read = await readRange(store, object, { from: at, to: at + bytes })
  if (crc32c(read) !== crc) throw corruptBackupError(object)
  return read
}

/** Reads a range of any length, in several requests if needed. Throws ObjectStoreError, also if the object is too short. */
export async function readRange(
  store: Pick<ObjectStore, 'get'>,
  name: string,
  { from, to }: { readonly from: number; readonly to: number },
): Promise<Uint8Array> {
  const parts: Uint8Array[] = []
  for (let at = from; at < to; at += GET_BYTES_MAX) {
    const end = Math.min(at + GET_BYTES_MAX, to)
    const part = await store.get(name, { from: at, to: end })
    if (part.length !== end - at) throw corruptBackupError(name)
    parts.push(part)
  }
  return parts.length === 1 ? parts[0]! : Buffer.concat(parts)
}
