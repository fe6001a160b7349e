// Replaces damaged batches with batches fetched from the leader (law R5 in docs/laws.md). The segment is rewritten from
// its intact bytes and the fetched ones, read back, and swapped in under a journal record, which makes the swap atomic
// across a crash (law R3). The log stays usable meanwhile. A conflicting log change restarts the repair.

import { assert } from '#foundation/base/assert.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { DiskError, type Disk } from '#foundation/env/disk.ts'
import {
  ATTRIBUTES_FIELD_POS,
  crcAt,
  leaderEpochAt,
  recordCountAt,
  type BatchSummary,
} from '#foundation/records/batch-header.ts'
import { fillerBatch, isFillerAt, trimmedFiller } from '#foundation/records/filler.ts'
import type { SegmentDamage } from './find-damage.ts'
import { isDiskError } from '../files.ts'
import type { Log } from '../log/log.ts'
import type { SegmentState } from '../journal/log-state.ts'
import { SegmentRewrite } from '../segments/segment-rewrite.ts'
import { StoreError, UnreadableError } from '../store.ts'

interface Job {
  readonly damage: SegmentDamage
  /** A copy of the segment's state from when the job began. */
  readonly segment: SegmentState
  readonly rewrite: SegmentRewrite
  /** Where the next batch must begin. */
  next: Offset
  /**
   * The repaired segment's max timestamp. It can rise, because the leader's batches may hold records that compaction
   * had removed here.
   */
  maxTimestampMs: number
  /** True while no fetched batch has lost records to compaction. */
  isUncompacted: boolean
}

export class SegmentRepairs {
  readonly #disk: Disk
  readonly #ensureDirectory: (directory: string) => Promise<void>
  readonly #admit: (bytes: number) => void
  readonly #jobs = new Map<Log, Job>()
  readonly #running = new Map<Log, Promise<Offset>>()
  /** The running cleanups of abandoned jobs. */
  readonly #closing = new Set<Promise<void>>()
  #closed = false

  constructor(deps: {
    readonly disk: Disk
    readonly ensureDirectory: (directory: string) => Promise<void>
    /** Throws StoreError `storage-full` if there is no space for `bytes` more. */
    readonly admit: (bytes: number) => void
  }) {
    this.#admit = deps.admit
    this.#disk = deps.disk
    this.#ensureDirectory = deps.ensureDirectory
  }

  /** See `StoredLog.repair`. */
  repair(log: Log, batches: Uint8Array, summary: readonly BatchSummary[]): Promise<Offset> {
    assert(!this.#running.has(log), () => `two repairs of ${log.id} at once`)
    if (this.#closed) throw new StoreError('closed', 'the store was closed')
    const running = this.#guarded(log, batches, summary).finally(() => {
      this.#running.delete(log)
      this.changed(log)
    })
    this.#running.set(log, running)
    return running
  }

  /** Abandons the log's repair if a truncation, install, drop or log start change has made it obsolete. */
  changed(log: Log): void {
    const job = this.#jobs.get(log)
    if (job === undefined || this.#running.has(log)) return
    if (!log.lifecycle.isDropped && log.damages.live.includes(job.damage)) return
    const closing = this.#abandon(log)
      .catch((error: unknown) => {
        // Ignore disk errors, because the next startup deletes any leftover file.
        if (!(error instanceof DiskError)) throw error
      })
      .finally(() => this.#closing.delete(closing))
    this.#closing.add(closing)
  }

  /** Waits for running calls, then abandons all jobs and closes their files. */
  async close(): Promise<void> {
    this.#closed = true
    await Promise.allSettled(this.#running.values())
    for (const log of this.#jobs.keys()) await this.#abandon(log)
    await Promise.all(this.#closing)
  }

  async #guarded(log: Log, batches: Uint8Array, summary: readonly BatchSummary[]): Promise<Offset> {
    try {
      return await this.#repair(log, batches, summary)
    } catch (error) {
      await this.#abandon(log)
      log.lifecycle.checkNotDropped()
      if (isDiskError(error, 'ENOSPC')) throw new StoreError('storage-full', 'the disk is full')
      const message = `${log.id} could not be repaired: ${String(error)}`
      if (isDiskError(error, 'EIO')) throw new UnreadableError(message)
      throw isDiskError(error, 'ENOENT') ? new StoreError('corrupt', message) : error
    }
  }

  async #repair(log: Log, batches: Uint8Array, summary: readonly BatchSummary[]): Promise<Offset> {
    const from = summary[0]?.baseOffset
    const damage = from === undefined ? undefined : log.damages.at(from)
    requireFit(from !== undefined && damage !== undefined, () => `nothing to repair from ${from} in ${log.id}`)
    const job = await this.#job(log, damage, from)
    if (job === undefined) return damage.from
    const fitting = upTo(damage.to, batches, summary)
    checkBatches(log, job, fitting.bytes, fitting.summary)
    await job.rewrite.write([fitting.bytes])
    let at = 0
    for (const batch of fitting.summary) {
      job.maxTimestampMs = Math.max(job.maxTimestampMs, batch.maxTimestampMs)
      job.isUncompacted &&= recordCountAt(fitting.bytes, at) === batch.lastOffset - batch.baseOffset + 1
      at += batch.bytes
    }
    job.next = asOffset(fitting.summary.at(-1)!.lastOffset + 1)
    if (job.next < damage.to) return job.next
    return this.#finish(log, job)
  }

  async #job(log: Log, damage: SegmentDamage, from: Offset): Promise<Job | undefined> {
    const known = this.#jobs.get(log)
    if (known?.damage === damage && known.next === from) return known
    await this.#abandon(log)
    const segment = log.state.segments.find((segment) => segment.baseOffset === damage.segment)
    // A pending truncation may have removed the segment.
    if (segment === undefined) return undefined
    // The leader's batches may start after the damage begins, if its log start offset is higher. A gap below the local
    // start offset is never read, so it is covered with an empty batch.
    const filled = from > damage.from && from <= log.localStart && from < damage.to
    requireFit(from === damage.from || filled, () => `repair from ${from}, the damage is at ${damage.from}`)
    await this.#ensureDirectory(log.path)
    this.#admit(segment.bytes)
    const rewrite = await SegmentRewrite.begin(this.#disk, log.path, {
      base: segment.baseOffset,
      revision: log.files.nextRevision(segment),
    })
    const { maxTimestampMs } = segment
    const job: Job = { damage, segment: { ...segment }, rewrite, next: from, maxTimestampMs, isUncompacted: true }
    this.#jobs.set(log, job)
    if (!(await rewrite.copy(damage.segment, 0, damage.position))) {
      throw new StoreError(
        'corrupt',
        `segment ${damage.segment} of ${log.id} is shorter than when its damage was found`,
      )
    }
    if (filled) {
      const epoch = log.epochs.epochAt(damage.from)
      await rewrite.write([fillerBatch(damage.from, asOffset(from - 1), epoch)])
    }
    return job
  }

  async #finish(log: Log, job: Job): Promise<Offset> {
    const { damage, rewrite, segment } = job
    if (!(await rewrite.copy(segment.baseOffset, damage.endPosition, segment.bytes))) {
      throw new StoreError(
        'corrupt',
        `segment ${damage.segment} of ${log.id} is shorter than when its damage was found`,
      )
    }
    await rewrite.finish()
    if (!(await rewrite.readsBack())) {
      throw new UnreadableError(`the disk returned other bytes than the repair of ${log.id} had written`)
    }
    this.#jobs.delete(log)
    // Discard the aborted-transaction index. The leader's batches may hold aborted records that were compacted away
    // here and so are missing from the index. But other damage would prevent its rebuild, so it stays if neither copy
    // was compacted.
    const keepsTxnIndex = log.damages.live.length > 1 && job.isUncompacted && rewrite.bytes === segment.bytes
    if (!keepsTxnIndex) await log.txnIndex.discard()
    // False if the replacement was rejected, as when the segment has changed meanwhile.
    const counts = await log.replaceSegments({
      replaced: [segment],
      revision: rewrite.revision,
      bytes: rewrite.bytes,
      crc: rewrite.crc,
      maxTimestampMs: job.maxTimestampMs,
      tombstonesRemovedBelow: asOffset(0),
    })
    if (!keepsTxnIndex) await log.txnIndex.discard()
    if (counts) return damage.to
    await rewrite.remove()
    return damage.from
  }

  async #abandon(log: Log): Promise<void> {
    const job = this.#jobs.get(log)
    if (job === undefined) return
    this.#jobs.delete(log)
    await job.rewrite.abandon()
  }
}

/** Not an assertion: the batches come from a peer, and the damage may have changed while they were fetched. */
function requireFit(fits: boolean, problem: () => string): asserts fits {
  if (!fits) throw new StoreError('corrupt', problem())
}

/** If the last batch is a filler that extends past the damage, trims it to end at `to`. */
function upTo(
  to: Offset,
  batches: Uint8Array,
  summary: readonly BatchSummary[],
): { readonly bytes: Uint8Array; readonly summary: readonly BatchSummary[] } {
  const last = summary.at(-1)!
  const at = batches.length - last.bytes
  if (last.lastOffset < to || last.baseOffset >= to || !isFillerAt(batches, at)) {
    return { bytes: batches, summary }
  }
  const filler = trimmedFiller(batches, at, last.baseOffset, asOffset(to - 1))
  const bytes = Buffer.concat([batches.subarray(0, at), filler])
  return { bytes, summary: [...summary.slice(0, -1), { ...last, lastOffset: asOffset(to - 1) }] }
}

/**
 * Checks that the batches start at `job.next`, stay within the damaged range, and have valid CRCs and leader epochs.
 */
function checkBatches(log: Log, job: Job, batches: Uint8Array, summary: readonly BatchSummary[]): void {
  let { next } = job
  let at = 0
  for (const batch of summary) {
    requireFit(batch.baseOffset === next, () => `repair with a batch at ${batch.baseOffset}, not ${next}`)
    requireFit(batch.lastOffset < job.damage.to, () => `repair beyond ${job.damage.to}`)
    const crc = crc32c(batches.subarray(at + ATTRIBUTES_FIELD_POS, at + batch.bytes))
    const epoch = leaderEpochAt(batches, at)
    const known = batch.lastOffset < log.logStart || epoch === log.epochs.epochAt(next)
    if (crc !== crcAt(batches, at) || !known) {
      throw new StoreError(
        'corrupt',
        `the leader's batch for offset ${next} of ${log.id} has a wrong CRC or leader epoch`,
      )
    }
    at += batch.bytes
    next = asOffset(batch.lastOffset + 1)
  }
  assert(at === batches.length, () => `summary of ${at} bytes for ${batches.length}`)
}
