// Builds the next chunk. The draft buffers fetched batches, and merges a partition's consecutive fetches into one
// piece. `seal` then lays the chunk out: the batches grouped by partition, the changed cluster state (which may include
// a cut), and the index.

import { assert } from '#foundation/base/assert.ts'
import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import type { ByteRange, ObjectBody } from '#foundation/objects/object-store.ts'
import {
  type ChunkIndex,
  encodeChunkIndex,
  type ChunkRecordRange,
  type ChunkByteRange,
  RecopyPart,
} from './chunk-index.ts'
import { type BatchTraits, traitsOfBatches } from './cuts/batch-traits.ts'
import type { FollowedRange } from '#side-processes/cluster-reader/followed-partition.ts'
import { encodeBackupTrailer } from './object-footer.ts'

type Continuity = Pick<ChunkRecordRange, 'anchor' | 'recopyPart' | 'recopy' | 'isUnproven'>

const UNCHECKED: Continuity = { anchor: null, recopyPart: RecopyPart.NONE, recopy: null, isUnproven: false }

/**
 * A fetched range, with the result of checking that it continues the backup. `anchor` identifies the batch to compare
 * after a reconnect. The recopy fields are set while the partition is read again from its log start offset.
 * `isUnproven` marks the end of such a recopy if it may lack tombstones. `missed` counts the offsets before the range
 * that were deleted before the backup read them.
 */
export interface FetchedRecordRange extends FollowedRange, Partial<Continuity> {}

interface DraftPiece {
  piece: Omit<ChunkRecordRange, 'at' | 'bytes'>
  readonly batches: Uint8Array[]
}

export type ClusterStateLocations = Pick<ChunkIndex, 'metadata' | 'secrets' | 'offsets' | 'latestOffsets'>
/**
 * The parts of the cluster state that have changed since the last chunk. Null removes a part. `latestOffsets` are group
 * offsets that may be ahead of the backed-up records. `bootIds` identify the nodes' running processes, and
 * `expectsCuts` says that the cluster supports cuts.
 */
export type ClusterStateUpdate = { readonly [Part in keyof ClusterStateLocations]?: Uint8Array | null } & Partial<
  Pick<ChunkIndex, 'topicDefaults' | 'hasShareGroups' | 'deletedTopics' | 'bootIds' | 'expectsCuts'> & {
    readonly cut: CutUpdate
  }
>

/** The locations that the next chunk may refer to. */
export type ChunkLocations = ClusterStateLocations & Pick<ChunkIndex, 'cutOffsets'>

interface CutUpdate extends Omit<NonNullable<ChunkIndex['cut']>, 'body'> {
  readonly body: Uint8Array
  readonly offsets: Uint8Array
}

export interface SealedChunk {
  readonly body: ObjectBody
  readonly index: ChunkIndex
  readonly encodedIndex: Uint8Array
}

export class ChunkDraft {
  readonly #topics = new Map<string, Map<number, DraftPiece[]>>()
  #bytes = 0

  /** The size of the buffered record batches. */
  get bytes(): number {
    return this.#bytes
  }

  get isEmpty(): boolean {
    return this.#topics.size === 0
  }

  take({ topicId, batches, ...range }: FetchedRecordRange): BatchTraits {
    const taken = { ...UNCHECKED, ...range }
    const partitions = this.#topics.getOrInsertComputed(topicId, () => new Map<number, DraftPiece[]>())
    const pieces = partitions.getOrInsertComputed(taken.partition, () => [])
    const last = pieces.at(-1)
    this.#bytes += batches.length
    const traits = traitsOfBatches(batches, taken)
    const continuingPart = last?.piece.recopyPart === RecopyPart.NONE ? RecopyPart.NONE : RecopyPart.LATER
    if (last === undefined || last.piece.to !== taken.from || taken.missed > 0 || taken.recopyPart !== continuingPart) {
      pieces.push({ piece: { ...taken, crc: crc32c(batches), ...traits }, batches: [batches] })
      return traits
    }
    const hasNoPlain = (traits: BatchTraits, parts: readonly Uint8Array[]): boolean =>
      traits.hasOnlyTransactions || parts.every(({ length }) => length === 0)
    const { from, missed, crc, maxTimestampMs, recopyPart } = last.piece
    last.piece = {
      ...taken,
      from,
      missed,
      recopyPart,
      maxTimestampMs: Math.max(maxTimestampMs, taken.maxTimestampMs),
      crc: crc32c(batches, crc),
      isTransactional: traits.isTransactional || last.piece.isTransactional,
      isCompacted: traits.isCompacted || last.piece.isCompacted,
      hasOnlyTransactions:
        (traits.hasOnlyTransactions || last.piece.hasOnlyTransactions) &&
        hasNoPlain(traits, [batches]) &&
        hasNoPlain(last.piece, last.batches),
    }
    last.batches.push(batches)
    return traits
  }

  /**
   * Builds the chunk object. `word` is the chunk's own id, which locations inside it refer to. Unchanged parts of the
   * state keep their locations from `before`.
   */
  seal(
    word: string,
    state: { readonly before: ChunkLocations; readonly parts: ClusterStateUpdate },
    facts: Pick<ChunkIndex, 'clusterId' | 'previous' | 'writtenMs' | 'upToMs' | 'topicDefaults' | 'coverage'>,
  ): SealedChunk {
    const body = new ConcatenatedObjectBody()
    const topics = Array.from(this.#topics, ([topicId, partitions]) => ({
      topicId,
      pieces: [...partitions.values()].flat().map(({ piece, batches }) => {
        const at = body.bytes
        for (const chunk of batches) body.add(chunk)
        return { ...piece, at, bytes: body.bytes - at }
      }),
    }))
    const append = (content: Uint8Array): ChunkByteRange => {
      const at = body.bytes
      body.add(content)
      return { chunk: word, at, bytes: content.length, crc: crc32c(content) }
    }
    const placed = (part: keyof ClusterStateLocations): ChunkByteRange | null => {
      const content = state.parts[part]
      if (content === undefined) return state.before[part]
      return content === null ? null : append(content)
    }
    const parts = {
      metadata: placed('metadata'),
      secrets: placed('secrets'),
      offsets: placed('offsets'),
      latestOffsets: placed('latestOffsets'),
    }
    const shared = (content: Uint8Array): ChunkByteRange => {
      const crc = crc32c(content)
      const earlier = [parts.offsets, parts.latestOffsets, state.before.offsets, state.before.cutOffsets]
      return earlier.find((stored) => stored?.bytes === content.length && stored.crc === crc) ?? append(content)
    }
    const { cut } = state.parts
    const index = {
      ...facts,
      ...parts,
      cut:
        cut === undefined
          ? null
          : { atMs: cut.atMs, closedAtMs: cut.closedAtMs, isPartial: cut.isPartial, body: append(cut.body) },
      cutOffsets: cut === undefined ? state.before.cutOffsets : shared(cut.offsets),
      topics,
      hasShareGroups: state.parts.hasShareGroups ?? false,
      deletedTopics: state.parts.deletedTopics ?? [],
      expectsCuts: state.parts.expectsCuts ?? false,
      bootIds: state.parts.bootIds ?? [],
    }
    const encodedIndex = encodeChunkIndex(index)
    body.add(encodedIndex)
    body.add(encodeBackupTrailer(encodedIndex))
    return { body, index, encodedIndex }
  }
}

/** Presents several byte arrays as one object body without copying them. */
export class ConcatenatedObjectBody implements ObjectBody {
  readonly #chunks: Uint8Array[] = []
  /** The byte position at which each array starts. */
  readonly #starts: number[] = []
  #bytes = 0

  get bytes(): number {
    return this.#bytes
  }

  add(chunk: Uint8Array): void {
    if (chunk.length === 0) return
    this.#chunks.push(chunk)
    this.#starts.push(this.#bytes)
    this.#bytes += chunk.length
  }

  read({ from, to }: ByteRange): Promise<readonly Uint8Array[]> {
    assert(from >= 0 && from <= to && to <= this.#bytes, () => `${from} to ${to} of ${this.#bytes}`)
    const parts: Uint8Array[] = []
    for (let i = this.#indexAt(from); i < this.#chunks.length; i++) {
      const start = this.#starts[i]!
      if (start >= to) break
      parts.push(this.#chunks[i]!.subarray(Math.max(0, from - start), to - start))
    }
    return Promise.resolve(parts)
  }

  /** Returns the index of the last array that starts at or before `at`. */
  #indexAt(at: number): number {
    return Math.max(0, binarySearchBoundary(this.#starts.length, (i) => this.#starts[i]! <= at) - 1)
  }
}
