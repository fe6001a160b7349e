// The work on one log's segment files that is running or due. The committer and the file tasks (`log-files.ts`)
// coordinate through it.
//
// Invariants:
// - while `isBusy`, one task owns the files, and no truncation, install, log start, release, replacement or drop is
//   journaled;
// - while `isDirect`, the appends from the queue's front are being written to a segment, and no later change is
//   journaled;
// - no file is written before the journal is durable up to `barrierLsn` (law R3 in docs/laws.md).

import type { Offset } from '#foundation/base/brand.ts'
import type { AppendOp, ReplaceSegmentsOp } from '../log/log-op.ts'
import type { SegmentExtent } from './segment-writer.ts'

/** The file changes that journaled records require. */
export interface PendingFileChanges {
  /** The base offsets of the segments to delete. */
  readonly remove: Set<Offset>
  /** The base offset of the segment to truncate. */
  truncation: Offset | undefined
  swap: ReplaceSegmentsOp | undefined
}

/** Segment writes that are fsynced, and whose extent records are not journaled yet. */
export interface UnjournaledExtents {
  readonly extents: readonly SegmentExtent[]
  /** The last append of a write that bypassed the journal; undefined for a writeback. */
  readonly mark: AppendOp | undefined
}

export class SegmentFileWorkState {
  #isBusy = false
  #isDirect = false
  #isJournalOnly = false
  #isResolvingTruncation = false
  #isRollWanted = false
  #barrierLsn = 0
  #revision = 0
  #written: UnjournaledExtents | undefined
  #afterExtents: (() => void)[] | undefined
  #cleanup: PendingFileChanges | undefined
  #swap: { readonly base: Offset; readonly done: PromiseWithResolvers<void> } | undefined

  get isBusy(): boolean {
    return this.#isBusy
  }

  get isDirect(): boolean {
    return this.#isDirect
  }

  beginTask(kind: 'direct' | 'background'): void {
    this.#isBusy = true
    this.#isDirect = kind === 'direct'
  }

  endTask(written: UnjournaledExtents | undefined): void {
    this.#isBusy = false
    this.#isDirect = false
    if (written !== undefined) this.#written = written
  }

  get written(): UnjournaledExtents | undefined {
    return this.#written
  }

  extentsJournaled(): void {
    this.#written = undefined
    this.#isRollWanted = false
    const waiting = this.#afterExtents
    this.#afterExtents = undefined
    for (const action of waiting ?? []) action()
  }

  /** Runs the action once the log's state includes the finished segment writes, which may be at once. */
  afterExtents(action: () => void): void {
    if (this.#written === undefined) action()
    else (this.#afterExtents ??= []).push(action)
  }

  /** The active segment is to be closed when the next write to it is journaled. */
  get isRollWanted(): boolean {
    return this.#isRollWanted
  }

  requestRoll(): void {
    this.#isRollWanted = true
  }

  cancelRoll(): void {
    this.#isRollWanted = false
  }

  /** True if appends of any size go through the journal, because a direct write failed with ENOSPC. */
  get isJournalOnly(): boolean {
    return this.#isJournalOnly
  }

  suspendDirectWrites(): void {
    this.#isJournalOnly = true
  }

  resumeDirectWrites(): void {
    this.#isJournalOnly = false
  }

  /** Starts the lookup of a truncation's file position. Returns false if one is already running. */
  beginResolvingTruncation(): boolean {
    if (this.#isResolvingTruncation) return false
    this.#isResolvingTruncation = true
    return true
  }

  endResolvingTruncation(): void {
    this.#isResolvingTruncation = false
  }

  get barrierLsn(): number {
    return this.#barrierLsn
  }

  blockUntil(lsn: number): void {
    this.#barrierLsn = lsn
  }

  planRemoval(base: Offset): void {
    const cleanup = this.#planned()
    cleanup.remove.add(base)
    if (cleanup.truncation === base) cleanup.truncation = undefined
  }

  planTruncation(base: Offset): void {
    this.#planned().truncation = base
  }

  /** Returns a unique revision for a file that is to replace this segment. */
  nextRevision(segment: { readonly revision: number }): number {
    this.#revision = Math.max(this.#revision, segment.revision) + 1
    return this.#revision
  }

  /** Records a journaled replacement. Its file is in place after `endSwap`. */
  planSwap(base: Offset, op: ReplaceSegmentsOp): void {
    this.#planned().swap = op
    this.#swap = { base, done: Promise.withResolvers() }
  }

  takeCleanup(): PendingFileChanges | undefined {
    const cleanup = this.#cleanup
    this.#cleanup = undefined
    return cleanup
  }

  get isSwapping(): boolean {
    return this.#swap !== undefined
  }

  /** Resolves when the segment's new file is in place; undefined if the segment is not being replaced. */
  swapOf(base: Offset): Promise<void> | undefined {
    return this.#swap?.base === base ? this.#swap.done.promise : undefined
  }

  endSwap(): void {
    this.#swap?.done.resolve()
    this.#swap = undefined
  }

  #planned(): PendingFileChanges {
    return (this.#cleanup ??= { remove: new Set(), truncation: undefined, swap: undefined })
  }
}
