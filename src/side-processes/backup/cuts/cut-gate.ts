// Decides which cuts enter a backup (decision 0108, law R13 in docs/laws.md).
//
// A cut waits here until the backup has fetched every record acknowledged before it closed. It is then released into
// the next chunk. A partial cut is released without waiting for the stale partitions.
//
// Each cut's window notes what the pieces have shown since the cut was requested. The cut is dropped if a hole or a
// loss may affect its transactions or their *inputs*, the partitions that they have consumed.

import { assert } from '#foundation/base/assert.ts'
import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import { encodeVersioned } from '#foundation/protocol/message.ts'
import { cutFollows, cutToWire } from '#foundation/records/cut.ts'
import type { ClusterStateUpdate } from '../chunk-draft.ts'
import type { ChunkRecordRange } from '../chunk-index.ts'
import type { FollowedPartitionId } from '#side-processes/cluster-reader/followed-partition.ts'
import type { BackupPosition, BackupPositions } from '../positions.ts'
import type { CutWithOffsets } from '#side-processes/cluster-reader/cut-taker.ts'
import type { BatchTraits } from './batch-traits.ts'
import { effectOfPiece, SinceCut } from './since-cut.ts'
import { storedCut } from './stored-cut.ts'

/** A lagging backup keeps at most this many cuts: the oldest, so that it still stores some, and the newest ones. */
const PENDING_MAX = 8

export interface TakenCut extends CutWithOffsets {
  /** The groups' committed offsets as they were read. Applying `changes` to them gives the offsets at the cut. */
  readonly offsets: Uint8Array
  /** The wall-clock times of the request and of the response. */
  readonly atMs: number
  readonly closedAtMs: number
  /** The time of the response on the monotonic clock. */
  readonly closedMs: number
  /** The end offsets of the `trimmed` partitions after the response, by `fetchPositionKey`. */
  readonly ends: ReadonlyMap<string, number>
}

/** The first place in a partition at which records may be missing. */
interface Gap {
  readonly name: string
  readonly offset: number
  /** The backup has the records that were acknowledged before this monotonic time. */
  readonly afterMs: number
  /**
   * True if nothing shows yet whether transactions use the partition: the run has read no plain record there, and no
   * earlier gap has met a cut. After such a gap, later cuts know whether its cause was a transactional consumer.
   */
  readonly isUnexplained: boolean
}

class CutWindow extends SinceCut {
  readonly gaps = new Map<string, Gap>()
}

interface PendingCut {
  readonly taken: TakenCut
  readonly window: CutWindow
}

type Piece = Pick<ChunkRecordRange, 'partition' | 'from' | 'to' | 'logStart'> &
  BatchTraits & { readonly batches: Uint8Array }

interface KnownPartition extends FollowedPartitionId, Pick<BackupPosition, 'next' | 'logStart'> {
  readonly isTransactional: boolean
  readonly isNextGapUnexplained: boolean
  readonly isTrimmed: boolean
}

export class CutGate {
  readonly #stored: Pick<BackupPositions, 'of'>
  readonly #partitions = new Map<string, KnownPartition>()
  #requested: CutWindow | undefined
  /** Oldest first. A cut stays here after it was released as a partial one. */
  #pending: PendingCut[] = []
  #ready: (PendingCut & { readonly isPartial: boolean }) | undefined
  #lastReleasedMs = -Infinity
  /** The highest `allMs` so far. */
  #fetchedMs = -Infinity
  /** The cut in the last chunk, and whether a later piece has affected it. */
  #written: { readonly body: Uint8Array; readonly offsets: Uint8Array; readonly isPartial: boolean } | undefined
  #isOutdated = false
  #hasWrittenComplete = false
  #hasSeenTransactions = false
  /** How many cuts in a row were dropped, and why the last one was. */
  dropped: { readonly count: number; readonly reason: string } | undefined

  /** `stored` has the positions that earlier runs reached. */
  constructor(stored: Pick<BackupPositions, 'of'>) {
    this.#stored = stored
  }

  get hasSeenTransactions(): boolean {
    return this.#hasSeenTransactions
  }

  /** Whether this run has written a cut, or will with the next chunk. */
  has(kind: 'complete' | 'any'): boolean {
    if (kind === 'any') return (this.#written ?? this.#ready) !== undefined
    return this.#hasWrittenComplete || this.#ready?.isPartial === false
  }

  /** The partitions whose records have been deleted before the backup read them, as Kafka Streams does regularly. */
  get trimmed(): readonly FollowedPartitionId[] {
    return [...this.#partitions.values()].filter(({ isTrimmed }) => isTrimmed)
  }

  /** `readUpToMs` is the partition's progress before this piece, on the monotonic clock. */
  take({ topic, topicId, partition }: FollowedPartitionId, piece: Piece, readUpToMs: number): void {
    const key = fetchPositionKey({ topicId, partition })
    const known = this.#partitions.get(key)
    const before = known ?? this.#stored.of(topicId, partition)
    const isTransactional = piece.isTransactional || known?.isTransactional === true
    const isTrimmed = (before !== undefined && piece.from > before.next) || known?.isTrimmed === true
    const effect = effectOfPiece(topicId, piece, before)
    const hasGap = effect !== undefined && (effect.hasHole || effect.hasLoss)
    const windows = effect === undefined ? [] : this.#windows()
    const isUnexplained = known?.isNextGapUnexplained ?? true
    const hasPlain = piece.batches.length > 0 && !piece.hasOnlyTransactions
    const isNextGapUnexplained = isUnexplained && !hasPlain && !(hasGap && windows.length > 0)
    const position = { next: piece.to, logStart: piece.logStart }
    this.#partitions.set(key, {
      topic,
      topicId,
      partition,
      ...position,
      isTransactional,
      isNextGapUnexplained,
      isTrimmed,
    })
    this.#hasSeenTransactions ||= isTransactional
    if (effect === undefined) return
    this.#isOutdated = true
    const offset = Math.min(piece.from, before?.next ?? 0)
    const gap = { name: `${topic}-${partition}`, offset, afterMs: readUpToMs, isUnexplained }
    for (const window of windows) {
      window.add(effect)
      if (hasGap && !window.gaps.has(key)) window.gaps.set(key, gap)
    }
  }

  /** The windows of the cuts that are requested, but not yet written. */
  #windows(): CutWindow[] {
    const windows = [this.#requested, this.#ready?.window, ...this.#pending.map(({ window }) => window)]
    return [...new Set(windows)].filter((window) => window !== undefined)
  }

  /** Forgets all other topics, which have been deleted. */
  keepOnly(topicIds: ReadonlySet<string>): void {
    for (const [key, { topicId }] of this.#partitions) if (!topicIds.has(topicId)) this.#partitions.delete(key)
  }

  /** Must be called before each request for a cut. */
  request(): void {
    this.#requested = new CutWindow()
  }

  /** Queues the cut that was last requested, until its records are fetched. */
  hold(taken: TakenCut): void {
    assert(this.#requested !== undefined, 'gaps were not watched since the holds of a cut began (law R13.8)')
    const lastClosedMs = this.#pending.at(-1)?.taken.closedMs ?? -Infinity
    assert(taken.closedMs >= lastClosedMs, 'a cut would replace one that closed later (law R13.9)')
    const earlier = this.#pending.filter((pending) => cutFollows(taken.cut, pending.taken.cut))
    this.#pending = [...earlier, { taken, window: this.#requested }]
    this.#requested = undefined
    if (this.#pending.length > PENDING_MAX) this.#pending.splice(1, 1)
  }

  /**
   * Every record acknowledged before these monotonic times has been fetched: from all partitions, and from those that
   * are not stale.
   */
  release({ allMs, currentMs }: { readonly allMs: number; readonly currentMs: number }): void {
    this.#fetchedMs = Math.max(this.#fetchedMs, allMs)
    // A partition that is no longer stale may not have reached a partial cut yet, and the chunk would not name it.
    if (this.#ready?.isPartial === true && this.#ready.taken.closedMs > currentMs) this.#ready = undefined
    for (const cut of this.#pending) {
      const { closedMs } = cut.taken
      if (closedMs > currentMs) break
      const isPartial = closedMs > allMs
      // A complete cut that is not written yet goes first.
      if (isPartial && (closedMs <= this.#lastReleasedMs || this.#ready?.isPartial === false)) continue
      const gap = this.#gapIn(cut)
      if (gap !== undefined || !isPartial) this.#pending = this.#pending.filter((pending) => pending !== cut)
      if (gap === undefined) {
        this.#ready = { ...cut, isPartial }
        this.#lastReleasedMs = closedMs
        this.dropped = undefined
      } else {
        const reason = `records of ${gap.name} were deleted, compacted or lost before the backup read them`
        this.dropped = { count: (this.dropped?.count ?? 0) + 1, reason }
      }
    }
  }

  /**
   * Returns a gap that invalidates the cut, if any. A hole among records written after the cut closed does not, and is
   * left for the restore to assess.
   */
  #gapIn({ taken, window }: PendingCut): Gap | undefined {
    const inputs = new Set(taken.inputs.map(fetchPositionKey))
    for (const [key, gap] of window.gaps) {
      const mayHaveTransactions =
        this.#partitions.get(key)?.isTransactional === true || (gap.isUnexplained && taken.cut.stateTopicId !== null)
      if (!mayHaveTransactions && !inputs.has(key)) continue
      const isLater = gap.afterMs >= taken.closedMs || gap.offset >= (taken.ends.get(key) ?? Infinity)
      if (!isLater || window.partitions.get(key)!.hasLoss) return gap
    }
    return undefined
  }

  /**
   * Whether the released cut is worth a chunk. Otherwise it is written with the next one, so an idle cluster causes no
   * uploads.
   */
  get isNews(): boolean {
    const [ready, written] = [this.#ready, this.#written]
    if (ready === undefined || ready.taken.cut.stateTopicId === null) return false
    if (written === undefined || this.#isOutdated || ready.isPartial !== written.isPartial) return true
    return (
      Buffer.compare(written.body, encodeCut(ready)) !== 0 || Buffer.compare(written.offsets, ready.taken.offsets) !== 0
    )
  }

  /** Returns the parts to add to the chunk that holds every piece taken so far. */
  drain(): Pick<ClusterStateUpdate, 'cut'> {
    const ready = this.#ready
    if (ready === undefined) return {}
    const { isPartial, taken } = ready
    assert(isPartial || taken.closedMs <= this.#fetchedMs, 'a cut is stored before its records (law R13.5)')
    const { atMs, closedAtMs, offsets } = taken
    this.#written = { body: encodeCut(ready), offsets, isPartial }
    this.#hasWrittenComplete ||= !isPartial
    this.#ready = undefined
    this.#isOutdated = false
    return { cut: { ...this.#written, atMs, closedAtMs } }
  }
}

function encodeCut({ taken: { cut, changes, inputs }, window }: PendingCut): Uint8Array {
  return encodeVersioned(storedCut, 0, {
    cut: cutToWire(cut),
    changes,
    inputs: Array.from(
      Map.groupBy(inputs, ({ topicId }) => topicId),
      ([topicId, some]) => ({ topicId, partitions: some.map(({ partition }) => partition) }),
    ),
    since: [...window.partitions.values()],
  })
}
