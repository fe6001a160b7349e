// Appends chunks and pages to a base.
//
// Everything needed to resume is in the object store, so the process keeps no local state. There is no lock either. If
// two processes write at once, the chain forks: readers take the longest branch, and the writer that is behind stops.

import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { Clock, Random } from '#foundation/env/env.ts'
import { encodeVersioned } from '#foundation/protocol/message.ts'
import type { ChainTail, EncodedChunk } from './chain.ts'
import { ConcatenatedObjectBody, ChunkDraft, type ClusterStateUpdate, type ChunkLocations } from './chunk-draft.ts'
import { type ChunkIndex, backupIndexPage, type EncodableBackupIndexPage } from './chunk-index.ts'
import { listChunkIds } from './lists.ts'
import { chunkFolder, newChunkId, indexPageFolder, parseChunkId, type ParsedChunkId } from './names.ts'
import { encodeBackupTrailer } from './object-footer.ts'
import { BackupPositions } from './positions.ts'

/** A page is written after this many chunks or index bytes, which bounds the chunks a reader must open one by one. */
const PAGE_CHUNKS = 256
const PAGE_INDEX_BYTES = 16 * 1024 * 1024
/**
 * How many earlier pages one page lists, which is nine days of a busy backup. If each listed all of them, the index
 * would grow with the square of the copy's age.
 */
const LISTED_PAGES_MAX = 1024
/**
 * How often the writer checks for a concurrent writer. It also checks after each of the first `FIRST_CHUNKS` chunks.
 */
const WRITER_CHECK_INTERVAL_MS = 30_000
const FIRST_CHUNKS = 5
/**
 * Listings are spaced out so that they take about this fraction of the time. In a directory store, each one scans the
 * names of all chunks.
 */
const LISTING_SHARE = 0.01
const LISTING_INTERVAL_MS_MAX = 600_000

/** Thrown when another process is writing to the same base, or has deleted it. This process must stop. */
export class WrittenByOther extends Error {
  override readonly name = 'WrittenByOther'
}

interface WriteOptions {
  /** Every record acknowledged before this time is in this chunk or an earlier one. */
  readonly upToMs: number
  /** How current each part of the backup is. */
  readonly coverage?: ChunkIndex['coverage']
  readonly persist: RetryStoreAction
}

export interface ChunkChainWriterOptions {
  readonly store: ObjectStore
  readonly env: { readonly clock: Clock; readonly random: Random }
  /** The base's folder, with a trailing slash. */
  readonly folder: string
  readonly clusterId: string
  /**
   * Set if this run has no key. Earlier secrets are then dropped, so that a restore cannot revive old passwords or
   * deleted users.
   */
  readonly leavesOutSecrets?: boolean
  /** For tests. */
  readonly pageChunks?: number
  readonly listedPagesMax?: number
}

export class ChunkChainWriter {
  readonly #options: ChunkChainWriterOptions
  /** Each partition's position after all chunks written so far. */
  readonly positions: BackupPositions
  #number: number
  #previous: string | null
  #state: ChunkLocations
  #topicDefaults: ChunkIndex['topicDefaults']
  #earlierPages: readonly string[]
  #unpaged: EncodedChunk[]
  /** The id of an early chunk, checked periodically to detect that this backup copy has been deleted. */
  #earlyChunkId: string | null
  /** The number of this writer's first chunk, and when it opened the copy. Undefined if the copy was empty. */
  readonly #resumed: { readonly number: number; readonly atMs: number } | undefined
  #written = 0
  #writerCheckDueMs: number
  #listing = { tookMs: 0, dueMs: -Infinity }
  #upToMs: number
  #isWriting = false
  /** The cluster id in the existing chunks, or this cluster's id if the base is empty. */
  readonly clusterId: string

  /** `tail` is the end of the chunks that the folder already has. */
  constructor(options: ChunkChainWriterOptions, tail: ChainTail | undefined) {
    this.#options = options
    this.positions = BackupPositions.after(tail)
    const { word = null, index } = tail?.head ?? {}
    this.#number = word === null ? 0 : parseChunkId(word)!.number + 1
    this.#previous = word
    this.#earlyChunkId = word
    this.#resumed = tail && { number: this.#number, atMs: options.env.clock.nowMs() }
    // Of the group offsets, `latestOffsets` may be ahead of partitions that could not be read. `cutOffsets` belong to
    // the last transactionally consistent point.
    const { metadata = null, secrets = null, offsets = null, latestOffsets = null, cutOffsets = null } = index ?? {}
    this.#state = {
      metadata,
      secrets: options.leavesOutSecrets === true ? null : secrets,
      offsets,
      latestOffsets,
      cutOffsets,
    }
    this.#topicDefaults = index?.topicDefaults ?? null
    this.#earlierPages = tail?.pages ?? []
    this.#unpaged = [...(tail?.chunks ?? [])]
    this.#writerCheckDueMs = options.env.clock.monotonicMs() + WRITER_CHECK_INTERVAL_MS
    this.#upToMs = index?.upToMs ?? -1
    this.clusterId = index?.clusterId ?? options.clusterId
  }

  /** The `upToMs` of the last chunk. -1 until the first copy is complete. */
  get upToMs(): number {
    return this.#upToMs
  }

  /** True until the copy has a chunk. */
  get isEmpty(): boolean {
    return this.#previous === null
  }

  /** How many chunks this writer has written. */
  get written(): number {
    return this.#written
  }

  /** True while a chunk is being uploaded. */
  get isWriting(): boolean {
    return this.#isWriting
  }

  /** The locations of the latest metadata, secrets and offsets, which the next chunk may refer to. */
  get state(): ChunkLocations {
    return this.#state
  }

  get hasTopicDefaults(): boolean {
    return this.#topicDefaults !== null
  }

  /** Appends `draft` as a chunk. `persist` retries each store request until it succeeds. Throws WrittenByOther. */
  async write(draft: ChunkDraft, parts: ClusterStateUpdate, how: WriteOptions): Promise<ChunkIndex> {
    this.#isWriting = true
    try {
      const isResuming = this.#number === this.#resumed?.number
      const stamped = { ...how, writtenMs: this.#options.env.clock.nowMs() }
      const index = await this.#write(draft, parts, stamped)
      // The store may complete a killed predecessor's last upload at any time, and that chunk would win the tie with
      // this one. An empty chunk makes this chain the longer one. It has the same time, so that no point in time sees
      // the tie.
      if (isResuming) await this.#write(new ChunkDraft(), {}, stamped)
      if (this.#isPageDue) await this.#writePage(this.#previous!, how.persist)
      return index
    } finally {
      this.#isWriting = false
    }
  }

  async #write(
    draft: ChunkDraft,
    parts: ClusterStateUpdate,
    { upToMs, coverage = null, persist, writtenMs }: WriteOptions & { readonly writtenMs: number },
  ): Promise<ChunkIndex> {
    const { store, env, folder, clusterId } = this.#options
    const word = newChunkId(this.#number, writtenMs, env.random)
    const { topicDefaults = this.#topicDefaults } = parts
    const facts = { clusterId, previous: this.#previous, writtenMs, upToMs, coverage, topicDefaults }
    const sealed = draft.seal(word, { before: this.#state, parts }, facts)
    const { index, body, encodedIndex } = sealed
    await persist(() => store.put(`${chunkFolder(folder)}${word}`, body))
    this.positions.add(index)
    this.#previous = word
    this.#number += 1
    this.#written += 1
    this.#state = index
    this.#topicDefaults = topicDefaults
    this.#upToMs = upToMs
    this.#unpaged.push({ word, bytes: body.bytes, index: encodedIndex })
    await this.#checkForOtherWriters(word, persist)
    return index
  }

  get #isPageDue(): boolean {
    const indexBytes = this.#unpaged.reduce((sum, { index: encodedIndex }) => sum + encodedIndex.length, 0)
    const { pageChunks = PAGE_CHUNKS } = this.#options
    return this.#unpaged.length >= pageChunks || indexBytes >= PAGE_INDEX_BYTES
  }

  async #writePage(word: string, persist: RetryStoreAction): Promise<void> {
    const { store, folder, listedPagesMax = LISTED_PAGES_MAX } = this.#options
    const positions = this.positions.list()
    // A recopy reads a partition again from its start. Positions within one need a newer page version.
    const hasRecopy = positions.some(({ partitions }) => partitions.some(({ recopy }) => recopy !== null))
    // Each list begins at a multiple of `listedPagesMax`, so a reader needs one page for that many ids.
    const first = Math.floor(Math.max(0, this.#earlierPages.length - 1) / listedPagesMax) * listedPagesMax
    const [earlier, hasMoreEarlier] = [this.#earlierPages.slice(first), first > 0]
    const content: EncodableBackupIndexPage = { earlier, hasMoreEarlier, chunks: this.#unpaged, positions }
    const encoded = encodeVersioned(backupIndexPage, hasMoreEarlier ? 2 : hasRecopy ? 1 : 0, content)
    const body = new ConcatenatedObjectBody()
    body.add(encoded)
    body.add(encodeBackupTrailer(encoded))
    await persist(() => store.put(`${indexPageFolder(folder)}${word}`, body))
    this.#earlierPages = [...this.#earlierPages, word]
    this.#unpaged = []
  }

  /** Throws WrittenByOther if a concurrent writer is ahead of this one, or if the backup copy was deleted. */
  async #checkForOtherWriters(own: string, persist: RetryStoreAction): Promise<void> {
    const { store, env, folder } = this.#options
    const [nowMs, isNew] = [env.clock.monotonicMs(), this.#written <= FIRST_CHUNKS]
    if (!isNew && nowMs < this.#writerCheckDueMs) return
    this.#writerCheckDueMs = nowMs + WRITER_CHECK_INTERVAL_MS
    const isListingDue = isNew || nowMs >= this.#listing.dueMs
    let isBehind = false
    let isDeleted = false
    await persist(async () => {
      if (isListingDue) isBehind = await this.#isOvertaken(own)
      isDeleted = !(await exists(store, `${chunkFolder(folder)}${this.#earlyChunkId ?? own}`))
    })
    if (isDeleted) {
      throw new WrittenByOther(
        `${folder} was deleted while this process wrote to it: run one backup process for each --name, and start it with --new-base`,
      )
    }
    this.#earlyChunkId ??= own
    if (isBehind) {
      throw new WrittenByOther(
        `another process is writing to ${folder}, so this one stops: run one backup process for each --name`,
      )
    }
  }

  async #isOvertaken(own: string): Promise<boolean> {
    const { store, env, folder } = this.#options
    const [number, startMs] = [this.#number - 1, env.clock.monotonicMs()]
    const words = await listChunkIds(store, chunkFolder(folder), number)
    const tookMs = env.clock.monotonicMs() - startMs
    // One slow listing may be a hiccup of the store.
    const intervalMs = Math.min(tookMs, this.#listing.tookMs) / LISTING_SHARE
    this.#listing = { tookMs, dueMs: startMs + Math.min(intervalMs, LISTING_INTERVAL_MS_MAX) }
    return words.some((word) => word.number > number || (word.word < own && !this.#isLateUpload(word)))
  }

  /**
   * Whether the chunk was still being uploaded when this writer opened the copy. It is then no sign that its writer is
   * alive.
   */
  #isLateUpload({ number, timeMs }: ParsedChunkId): boolean {
    return number === this.#resumed?.number && timeMs < this.#resumed.atMs
  }
}

/** Retries `action` until it succeeds. Rejects if the caller shuts down first. */
export type RetryStoreAction = (action: () => Promise<void>) => Promise<void>

async function exists(store: Pick<ObjectStore, 'get'>, name: string): Promise<boolean> {
  try {
    await store.get(name, { from: 0, to: 1 })
    return true
  } catch (error) {
    if (error instanceof ObjectStoreError && error.code === 'not-found') return false
    throw error
  }
}
