// A read-only view of a backup as of one point in time: the cluster's state, and where each partition's records are
// stored. Restores and verifications read through it.
//
// A view shows one base, whose newest chunk is `head`. The latest group offsets may be ahead of a stale partition, so
// by default the view returns the safe ones.

import { crc32c } from '#foundation/base/crc32c.ts'
import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import type { MetadataState } from '#kafka/controller/metadata/metadata-state.ts'
import { GET_BYTES_MAX, type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { SecretSealer } from '#foundation/security/crypto/sealed.ts'
import { backupBaseIdOf, listBackupBases } from './bases.ts'
import { allChunks, type NamedChunk, readSection, openChainTail, type ChainTail } from './chain.ts'
import type { ChunkByteRange } from './chunk-index.ts'
import type { OffsetsOfGroup } from '#side-processes/cluster-reader/offsets-of-group.ts'
import { metadataFromSnapshotParts, decodeBackupOffsets, secretsEncryptionContext } from './cluster-state.ts'
import { type OffsetsAge, recordsUpToMsOf, type BackupStaleness, stalenessOf } from './coverage.ts'
import type { BackupCut } from './cuts/find-cut.ts'
import { applyOffsetChanges } from '#side-processes/cluster-reader/offsets-replay.ts'
import { type GroupOffsetsToRestore, holdBackOffsets } from './held-back-offsets.ts'
import { chunkFolder } from './names.ts'
import { corruptBackupError } from './object-footer.ts'
import type { TopicDefaults } from '#side-processes/cluster-reader/topic-defaults.ts'
import { BaseSummary, summaryAt } from './base-summary.ts'
import {
  partIn,
  type PartitionSummary,
  type BackedUpLog,
  storedRangeOf,
  type StoredRecordRange,
} from './partition-history.ts'
import { PartitionMap } from './partition-map.ts'

type StoreReader = Pick<ObjectStore, 'get' | 'list'>

/** How many versions of the metadata a search for deleted topics reads, at one request each. */
const METADATA_SEARCHED_MAX = 500

export interface PieceOf<P> {
  readonly of: P
  readonly piece: StoredRecordRange
}

/** What a stream of pieces needs to know about a partition. */
export type WantedLog = BackedUpLog & Pick<PartitionSummary, 'logStart'>

interface ViewOptions {
  readonly usesLatestOffsets?: boolean
  readonly cut?: BackupCut | undefined
  /** All views of one chain share its summary. */
  readonly shared?: { summary?: BaseSummary }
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
  readonly #shared: { summary?: BaseSummary }
  readonly usesLatestOffsets: boolean
  /**
   * If set, the view has the cut's group offsets and log start offsets, and a restore aborts the transactions beyond
   * it.
   */
  readonly cut: BackupCut | undefined

  constructor(store: StoreReader, tail: ChainTail, { usesLatestOffsets = false, cut, shared = {} }: ViewOptions = {}) {
    this.usesLatestOffsets = usesLatestOffsets
    this.cut = cut
    this.#store = store
    this.#tail = tail
    this.#shared = shared
  }

  /**
   * Opens the newest base that was complete at `atMs`, or else the newest partial one, which lacks only what could not
   * be read. Returns undefined if there is neither. Throws ObjectStoreError.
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
    return new PointInTimeBackupView(this.#store, this.#tail, { usesLatestOffsets: true, shared: this.#shared })
  }

  withCut(cut: BackupCut): PointInTimeBackupView {
    return new PointInTimeBackupView(this.#store, this.#tail, {
      usesLatestOffsets: this.usesLatestOffsets,
      cut,
      shared: this.#shared,
    })
  }

  /** This copy as it was after its chunk of exactly `atMs`, with the same cut. Throws ObjectStoreError. */
  async earlier(atMs: number): Promise<PointInTimeBackupView | undefined> {
    if (atMs === this.atMs) return this
    const tail = atMs < this.atMs ? await openChainTail(this.#store, this.#tail.folder, Math.ceil(atMs)) : undefined
    if (tail?.head.index.writtenMs !== atMs) return undefined
    for await (const { object } of this.chunks()) {
      // Otherwise the chunk is from a concurrent writer whose chain was abandoned.
      if (object === tail.head.object)
        return new PointInTimeBackupView(this.#store, tail, {
          usesLatestOffsets: this.usesLatestOffsets,
          cut: this.cut,
        })
    }
    return undefined
  }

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
   * Returns the cluster metadata, including secrets if `sealer` is given. Throws WrongKey, or Failure if a later
   * version of Chronik wrote it.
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

  /** Returns undefined if the topic is not in this copy's recent metadata. Throws ObjectStoreError. */
  async nameOfTopic(topicId: string): Promise<string | undefined> {
    for await (const { state } of this.recentMetadata()) {
      const topic = state.topicsById.get(topicId)
      if (topic !== undefined) return topic.name
    }
    return undefined
  }

  /**
   * The ids of the topics that the cluster reported as deleted while this copy was written. Throws ObjectStoreError.
   */
  async deletedTopics(): Promise<ReadonlySet<string>> {
    return (await this.summary()).deletedTopics
  }

  /**
   * Yields the recent metadata versions, newest first, each with the last time at which it was current in a restorable
   * copy. Throws ObjectStoreError.
   */
  async *recentMetadata(): AsyncGenerator<{ state: MetadataState; lastMs: number }> {
    // The metadata versions, keyed by the chunk that stores each. Later chunks refer to that chunk until the metadata
    // changes.
    const versions = new Map<string, { readonly place: ChunkByteRange; readonly lastMs: number }>()
    for await (const { index } of this.chunks()) {
      const { metadata: place, writtenMs: lastMs } = index
      if (place !== null && recordsUpToMsOf(index) >= 0) versions.set(place.chunk, { place, lastMs })
      if (versions.size > METADATA_SEARCHED_MAX) versions.delete(versions.keys().next().value!)
    }
    const newestFirst = [...versions.values()].toReversed()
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

  /**
   * The newest offsets for which every partition has all records acknowledged before they were read. A partial copy has
   * none.
   */
  async safeOffsets(): Promise<Iterable<OffsetsOfGroup>> {
    const { offsets, upToMs } = this.#tail.head.index
    if (offsets === null && upToMs >= 0) throw corruptBackupError(this.#tail.folder)
    return offsets === null ? [] : await this.#offsetsAt(offsets)
  }

  async #offsetsAt(place: ChunkByteRange): Promise<Iterable<OffsetsOfGroup>> {
    return decodeBackupOffsets(await this.readPart(place), this.#nameOf(place.chunk))
  }

  /** Yields all chunks in write order. */
  chunks(): AsyncGenerator<NamedChunk> {
    return allChunks(this.#store, this.#tail)
  }

  get sectionCount(): number {
    return this.#tail.pages.length + 1
  }

  /** Returns the chunks of one section, a part of the index that takes at most one request to read. */
  section(number: number): Promise<Iterable<NamedChunk>> {
    return readSection(this.#store, this.#tail, number)
  }

  /** The first call scans the index. Throws ObjectStoreError. */
  async summary(): Promise<BaseSummary> {
    const known = this.#shared.summary
    if (known !== undefined) return known
    const summary = new BaseSummary()
    for await (const chunk of this.chunks()) summary.add(chunk)
    this.#shared.summary = summary
    return summary
  }

  /** Describes the partitions of these topics that have pieces, by `fetchPositionKey`. Throws ObjectStoreError. */
  async partitions(topicIds: ReadonlySet<string> | 'all'): Promise<ReadonlyMap<string, PartitionSummary>> {
    const found = new Map<string, PartitionSummary>()
    for (const history of (await this.summary()).histories.values()) {
      if (topicIds !== 'all' && !topicIds.has(history.topicId)) continue
      if (history.gap !== undefined) throw new ObjectStoreError('corrupt', history.gap)
      found.set(fetchPositionKey(history), summaryAt(history, this.cut))
    }
    return found
  }

  /**
   * Yields the pieces that a restore takes of these logs, object by object, in byte order. That is also each log's
   * offset order. A log's first piece may start below its log start offset. The caller may pass `persist`, which wraps
   * each request in order to retry it. Throws ObjectStoreError.
   */
  async *restoredPieces<P extends WantedLog>(
    logs: Iterable<P>,
    persist = <T>(action: () => Promise<T>): Promise<T> => action(),
  ): AsyncGenerator<readonly PieceOf<P>[]> {
    const wanted = new PartitionMap<P>()
    let lastObject = ''
    for (const log of logs) {
      wanted.getOrInsert(log.topicId, log.partition, () => log)
      if (log.last !== undefined && log.last.object > lastObject) lastObject = log.last.object
    }
    for (let number = 0; lastObject !== '' && number < this.sectionCount; number++) {
      for (const chunk of await persist(() => this.section(number))) {
        const found = restoredPiecesIn(chunk, wanted)
        if (found.length > 0) yield found
        if (chunk.object === lastObject) return
      }
    }
  }

  /** Adds up the sizes of each log's `restoredPieces`. Throws ObjectStoreError. */
  async restoredBytes<P extends WantedLog>(
    logs: Iterable<P>,
    isCounted: (piece: PieceOf<P>) => boolean = () => true,
  ): Promise<ReadonlyMap<P, number>> {
    const sums = new Map<P, number>()
    for await (const pieces of this.restoredPieces(logs)) {
      for (const { of, piece } of pieces.filter(isCounted)) sums.set(of, (sums.get(of) ?? 0) + piece.bytes)
    }
    return sums
  }

  #nameOf(word: string): string {
    return `${this.chunkFolder}${word}`
  }

  /** Throws ObjectStoreError. */
  readPart({ chunk, ...place }: ChunkByteRange): Promise<Uint8Array> {
    return readRangeWithCrc(this.#store, { object: this.#nameOf(chunk), ...place })
  }
}

export function restoredPiecesIn<P extends WantedLog>(
  { object, index }: NamedChunk,
  wanted: PartitionMap<P>,
): PieceOf<P>[] {
  const found: PieceOf<P>[] = []
  for (const { topicId, pieces } of index.topics) {
    for (const stored of pieces) {
      const of = wanted.get(topicId, stored.partition)
      if (of === undefined) continue
      const piece = partIn(of, storedRangeOf(stored, object))
      if (piece !== undefined && piece.to > of.logStart) found.push({ of, piece })
    }
  }
  return found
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

/**
 * Reads a range of any length, in several requests if needed. Throws ObjectStoreError, also if the object is too short.
 */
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
