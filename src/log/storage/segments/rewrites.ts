// Rewrites sealed segments for compaction (law R10 in docs/laws.md). Only committed, durable data is rewritten. Several
// segments may be merged into one, which is swapped in atomically, under a journal record (see `segment-rewrite.ts`).
// Offsets stay contiguous: each is covered by a batch of the new file.

import { assert } from '#foundation/base/assert.ts'
import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { DiskError, type Disk } from '#foundation/env/disk.ts'
import { leaderEpochAt, summarizeBatches } from '#foundation/records/batch-header.ts'
import type { Log } from '../log/log.ts'
import type { SegmentState } from '../journal/log-state.ts'
import { openScratchFile } from './scratch-file.ts'
import { SegmentRewrite } from './segment-rewrite.ts'
import { StoreError, type SegmentRange, type SegmentRewriter } from '../store.ts'
import type { CleanerScratchFile } from '../derived-state.ts'

export class CompactionRewrites {
  readonly #disk: Disk
  readonly #admit: (bytes: number) => void
  readonly #open = new Set<Rewriter | CleanerScratchFile>()
  #closed = false

  /** `admit` throws StoreError `storage-full` if there is no space for that many more bytes. */
  constructor(disk: Disk, admit: (bytes: number) => void) {
    this.#admit = admit
    this.#disk = disk
  }

  /** See `StoredLog.rewriteSegments`. */
  async begin(log: Log, range: SegmentRange): Promise<SegmentRewriter | undefined> {
    const replaced = sealedSegments(log, range)
    const first = replaced[0]
    if (this.#closed || first === undefined || range.to > log.durable.offset) return undefined
    const { truncations } = log
    const file = await withStoreErrors(log, () =>
      SegmentRewrite.begin(this.#disk, log.path, { base: first.baseOffset, revision: log.files.nextRevision(first) }),
    )
    const rewriter: Rewriter = new Rewriter(log, replaced, file, {
      admit: this.#admit,
      ended: () => this.#open.delete(rewriter),
      hasLogChanged: () => log.truncations !== truncations,
    })
    this.#open.add(rewriter)
    if (this.#closed) {
      await rewriter.abandon()
      return undefined
    }
    return rewriter
  }

  /** Opens a temporary file for what a compaction pass can't keep in memory. */
  async openScratch(log: Log): Promise<CleanerScratchFile> {
    log.lifecycle.checkOpen()
    const file: CleanerScratchFile = await openScratchFile(this.#disk, log, {
      admit: this.#admit,
      ended: () => this.#open.delete(file),
      guard: (body) => withStoreErrors(log, body),
    })
    this.#open.add(file)
    if (this.#closed) await file.abandon()
    return file
  }

  async close(): Promise<void> {
    this.#closed = true
    for (const rewriter of this.#open) await rewriter.abandon()
  }
}

/**
 * Returns copies of the segments that exactly cover the range, or none if it is unaligned, or if any of them is active
 * or damaged.
 */
function sealedSegments(log: Log, { from, to }: SegmentRange): SegmentState[] {
  const { segments } = log.state
  const first = segments.findIndex((segment) => segment.baseOffset === from)
  const last = segments.findIndex((segment) => segment.endOffset === to)
  if (first < 0 || last < first) return []
  if (last === segments.length - 1 && segments[last]?.rolled !== true) return []
  const chosen = segments.slice(first, last + 1)
  if (chosen.some(({ baseOffset }) => log.damages.hasLiveDamage(baseOffset))) return []
  return chosen.map((segment) => ({ ...segment }))
}

class Rewriter implements SegmentRewriter {
  readonly #log: Log
  readonly #replaced: readonly SegmentState[]
  readonly #file: SegmentRewrite
  readonly #admit: (bytes: number) => void
  readonly #ended: () => void
  readonly #hasLogChanged: () => boolean
  readonly #end: Offset
  #next: Offset
  #maxTimestampMs = -1
  #state: 'open' | 'done' = 'open'
  /** Serializes calls. */
  #last: Promise<unknown> = Promise.resolve()

  constructor(
    log: Log,
    replaced: readonly SegmentState[],
    file: SegmentRewrite,
    hooks: {
      readonly admit: (bytes: number) => void
      readonly ended: () => void
      readonly hasLogChanged: () => boolean
    },
  ) {
    this.#log = log
    this.#replaced = replaced
    this.#file = file
    this.#admit = hooks.admit
    this.#ended = hooks.ended
    this.#hasLogChanged = hooks.hasLogChanged
    this.#next = replaced[0]!.baseOffset
    this.#end = replaced.at(-1)!.endOffset
  }

  write(batches: Uint8Array): Promise<void> {
    return this.#after(async () => {
      this.#checkOpen()
      this.#admit(batches.length)
      let at = 0
      for (const batch of summarizeBatches(batches)) {
        this.#assertFit(batch.baseOffset === this.#next, () => `batch at ${batch.baseOffset}, not ${this.#next}`)
        this.#assertFit(batch.lastOffset < this.#end, () => `batch beyond ${this.#end}`)
        const known = batch.baseOffset >= this.#log.logStart
        const epoch = this.#log.epochs.epochAt(batch.baseOffset)
        const right = leaderEpochAt(batches, at) === epoch && this.#log.epochs.epochAt(batch.lastOffset) === epoch
        this.#assertFit(!known || right, () => `batch at ${batch.baseOffset} is not of epoch ${epoch}`)
        at += batch.bytes
        this.#next = asOffset(batch.lastOffset + 1)
        this.#maxTimestampMs = Math.max(this.#maxTimestampMs, batch.maxTimestampMs)
      }
      await withStoreErrors(this.#log, () => this.#file.write([batches]))
    })
  }

  commit(options: { readonly tombstonesRemovedBelow: Offset }): Promise<boolean> {
    return this.#after(async () => {
      this.#checkOpen()
      this.#assertFit(this.#next === this.#end, () => `rewritten up to ${this.#next}, not ${this.#end}`)
      await withStoreErrors(this.#log, () => this.#file.finish())
      this.#close()
      const counts = await this.#log.replaceSegments({
        replaced: this.#replaced,
        revision: this.#file.revision,
        bytes: this.#file.bytes,
        crc: this.#file.crc,
        maxTimestampMs: this.#maxTimestampMs,
        tombstonesRemovedBelow: options.tombstonesRemovedBelow,
      })
      if (!counts) await this.#file.remove()
      return counts
    })
  }

  abandon(): Promise<void> {
    return this.#after(async () => {
      if (this.#state === 'done') return
      this.#close()
      await withStoreErrors(this.#log, () => this.#file.abandon())
    })
  }

  /**
   * Batches that don't fit are the caller's mistake, unless a truncation, install or repair has changed what it was
   * reading.
   */
  #assertFit(fits: boolean, problem: () => string): void {
    if (!fits && this.#hasLogChanged()) throw new StoreError('closed', `the log changed under a rewrite: ${problem()}`)
    assert(fits, problem)
  }

  #close(): void {
    this.#state = 'done'
    this.#ended()
  }

  #checkOpen(): void {
    if (this.#state === 'done') throw new StoreError('closed', 'the rewrite has ended')
  }

  #after<T>(body: () => Promise<T>): Promise<T> {
    const result = this.#last.then(body)
    this.#last = result.catch(() => undefined)
    return result
  }
}

/** Turns disk errors into StoreError. They are not fatal here, because the original segments are unchanged. */
async function withStoreErrors<T>(log: Log, body: () => Promise<T>): Promise<T> {
  try {
    return await body()
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    log.lifecycle.checkNotDropped()
    const code = error.code === 'ENOSPC' ? 'storage-full' : 'corrupt'
    throw new StoreError(code, `a segment could not be rewritten: ${error.message}`)
  }
}
