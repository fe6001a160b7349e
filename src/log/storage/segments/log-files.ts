// All writes to the segment files of a running store: direct writes, writeback of journaled tails, and cleanup after
// truncations, log start changes and drops. Each log runs one task at a time (`file-work.ts`).

import { assert } from '#foundation/base/assert.ts'
import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { DiskError, type Disk } from '#foundation/env/disk.ts'
import type { Env, Host, Logger } from '#foundation/env/env.ts'
import { RetryLoop } from '#foundation/env/retry.ts'
import { summarizeBatches } from '#foundation/records/batch-header.ts'
import { deniedAccessText, isDenied, isDiskError, unlinkIfExists } from '../files.ts'
import type { FileCache } from './file-cache.ts'
import type { PendingFileChanges, UnjournaledExtents } from './file-work.ts'
import type { IndexedSegment, IndexStore } from '../indexes/index-store.ts'
import type { Log } from '../log/log.ts'
import type { AppendOp, ReplaceSegmentsOp, TruncateOp } from '../log/log-op.ts'
import { indexedSegmentOf } from '../log/log-reads.ts'
import type { SegmentState } from '../journal/log-state.ts'
import type { JournaledNodeState } from '../journal/node-state.ts'
import { coalesceAppendBuffers, type TailAppend } from '../cache/tail-append.ts'
import type { SegmentDamage } from '../recovery/find-damage.ts'
import { REREAD_BACKOFF } from '../recovery/unreadable.ts'
import { StoreError } from '../store.ts'
import { isLogFile, parseSegmentFile, segmentFile, swapFile } from './segment-files.ts'
import type { SegmentReader } from './segment-reader.ts'
import {
  segmentExtentOf,
  planSegmentWrites,
  type SegmentWrite,
  type SegmentWriter,
  type SegmentExtent,
} from './segment-writer.ts'

export interface LogFilesHooks {
  wake(log: Log): void
  unqueued(bytes: number): void
  /** Called when a write fails with ENOSPC. */
  noteFull(): void
  /** Called after bytes are written to segments. */
  wrote(bytes: number): void
  durableLsn(): number
}

export class LogFiles {
  readonly #disk: Disk
  readonly #time: Pick<Env, 'clock' | 'timers'>
  readonly #host: Host
  readonly #logger: Logger
  readonly #files: FileCache
  readonly #indexes: IndexStore
  readonly #writer: SegmentWriter
  readonly #reader: SegmentReader
  readonly #state: JournaledNodeState
  readonly #logsDirectory: string
  readonly #hooks: LogFilesHooks
  readonly #running = new Set<Promise<void>>()
  syncs = 0

  constructor(deps: {
    readonly disk: Disk
    readonly time: Pick<Env, 'clock' | 'timers'>
    readonly host: Host
    readonly logger: Logger
    readonly files: FileCache
    readonly indexes: IndexStore
    readonly writer: SegmentWriter
    readonly reader: SegmentReader
    readonly state: JournaledNodeState
    readonly logsDirectory: string
    readonly hooks: LogFilesHooks
  }) {
    this.#disk = deps.disk
    this.#time = deps.time
    this.#host = deps.host
    this.#logger = deps.logger
    this.#files = deps.files
    this.#indexes = deps.indexes
    this.#writer = deps.writer
    this.#reader = deps.reader
    this.#state = deps.state
    this.#logsDirectory = deps.logsDirectory
    this.#hooks = deps.hooks
  }

  /**
   * Writes large appends directly to the segment, together with the log's journaled tail. Their extents are journaled
   * afterwards.
   */
  writeDirect(log: Log, appends: readonly AppendOp[]): void {
    const pieces = [...log.state.tail, ...appends.map((op) => op.piece)]
    log.order.beginDirectWrite(appends)
    void this.#task(log, 'direct', async () => {
      const extents = await this.#write(log, pieces)
      if (extents === undefined) log.order.endDirectWrite()
      if (extents === undefined && !log.lifecycle.isDropped) {
        log.files.suspendDirectWrites()
        log.queue.putBack(appends)
        return undefined
      }
      for (const { piece } of appends) this.#hooks.unqueued(piece.bytes)
      return extents && { extents, mark: appends.at(-1) }
    })
  }

  /** Whether `writeBack` may start now. */
  canWriteBack(log: Log): boolean {
    if (log.files.isBusy || log.lifecycle.isDropped) return false
    // The last write's data stays in the tail until its extents are journaled, and must not be written twice.
    if (log.files.written !== undefined) return false
    return log.state.tail.length > 0 && log.files.barrierLsn <= this.#hooks.durableLsn()
  }

  /**
   * Writes the journaled tail to the log's segments. Resolves once the extents are queued for the journal. If the store
   * `isClosing`, a tail whose files may not be written stays in the journal, since it can't grow any more.
   */
  writeBack(log: Log, { isClosing = false } = {}): Promise<void> {
    const pieces = log.state.tail.slice()
    return this.#task(log, 'background', async () => {
      try {
        const extents = await this.#write(log, pieces)
        return extents && { extents, mark: undefined }
      } catch (error) {
        if (!isClosing || !isDenied(error)) throw error
        this.#logger.warn(`the latest records stay in the journal: ${deniedAccessText(error)}`, { event: 'disk' })
        return undefined
      }
    })
  }

  /** Looks up the byte position of a truncation in its segment file. */
  resolveTruncation(log: Log, op: TruncateOp): void {
    const { offset } = op.to
    const segment = log.state.segments.find((s) => s.baseOffset < offset && s.endOffset > offset)
    if (segment === undefined || !log.files.beginResolvingTruncation()) return
    void this.#run(async () => {
      op.keptBytes = await this.#positionOfTruncation(log, segment, offset)
      log.files.endResolvingTruncation()
      this.#hooks.wake(log)
    })
  }

  /**
   * A truncation within a damaged range discards the records of that range that lie before its offset, too. So if the
   * range is only unreadable, this waits until the disk returns or another replica has supplied those records (law R5
   * in docs/laws.md).
   */
  async #positionOfTruncation(log: Log, segment: SegmentState, offset: Offset): Promise<number> {
    const loop = new RetryLoop(this.#time, { delay: REREAD_BACKOFF })
    // A drop discards the truncation, so its position does not matter.
    for (; !log.lifecycle.isDropped; await loop.again()) {
      try {
        const truncation = { offset, end: segment.endOffset }
        const { position, damage } = await this.#reader.positionOf(indexedSegmentOf(log, segment), truncation)
        if (damage === undefined) return position
        log.damages.report(damage, log.cleanBelow)
        if (!losesUnreadRecords(log, damage, offset)) return position
      } catch (error) {
        if (!isDiskError(error, 'EIO')) throw error
      }
    }
    return 0
  }

  /**
   * Applies a durable truncation, log start change or drop to the files. Before removing a dropped log's folder, waits
   * for `otherWrites`: the snapshot and transaction index writes that still use the folder.
   */
  applyDurableChanges(log: Log, otherWrites: () => Promise<unknown>): void {
    // The journaled state lists logs by their unique number (`incarnation`), so this log was dropped.
    if (!this.#state.logs.has(log.incarnation)) {
      void this.#run(async () => {
        await otherWrites()
        await this.#removeFolder(log.state.directory)
      })
      return
    }
    const cleanup = log.files.takeCleanup()
    if (cleanup !== undefined) void this.#task(log, 'background', () => this.#cleanUp(log, cleanup))
  }

  /** Resolves when no task is running. */
  async idle(): Promise<void> {
    while (this.#running.size > 0) await Promise.all(this.#running)
  }

  /** Deletes a dropped log's folder. After a crash, the next startup deletes whatever is left. */
  async #removeFolder(directory: string): Promise<void> {
    const path = `${this.#logsDirectory}/${directory}`
    this.#writer.forgetDirectory(path)
    const names = await listIfExists(this.#disk, path).catch((error: unknown) => {
      if (!isDiskError(error, 'EIO')) throw error
      this.#logger.warn('the folder of a deleted log is unreadable, and is left until the next startup', { directory })
    })
    if (names === undefined) return
    for (const name of names.filter(isLogFile)) {
      const segment = parseSegmentFile(name)
      if (segment?.kind === 'log') await this.#indexes.remove(path, segment.base)
      await this.#removeFile(`${path}/${name}`)
    }
    try {
      await this.#disk.removeDirectory(path)
    } catch (error) {
      if (!isDiskError(error, 'ENOTEMPTY')) throw error
      this.#logger.info('the folder of a deleted log is not empty, and is left in place', { directory })
    }
  }

  /** Writes the appends to segments and returns their extents, or undefined if the disk is full. */
  async #write(log: Log, pieces: readonly TailAppend[]): Promise<SegmentExtent[] | undefined> {
    const last = log.state.segments.at(-1)
    // A damaged segment takes no more appends, so that it stays unchanged until it is repaired.
    const open = last !== undefined && last.rolled !== true && log.damages.ofSegment(last.baseOffset) === undefined
    const parts = planSegmentWrites(open ? last : undefined, pieces, log.config)
    for (const { segment, position } of parts) {
      // Law R3: a write begins where the recorded bytes end. A new segment's file is emptied first.
      const isPastEnd =
        last === undefined ||
        (position === 0 ? segment >= last.endOffset : segment === last.baseOffset && position === last.bytes)
      assert(isPastEnd, () => `${log.id}: a write at byte ${position} of segment ${segment} would overwrite records`)
    }
    try {
      await this.#writer.write(log.path, parts)
    } catch (error) {
      if (!isDiskError(error, 'ENOSPC')) throw error
      this.#hooks.noteFull()
      await this.#writer.truncateFailedWrite(log.path, parts)
      return undefined
    }
    this.syncs += parts.length
    for (const part of parts) {
      this.#hooks.wrote(part.bytes)
      // Use loops, because `flatMap` is many times slower.
      const batches = []
      for (const data of coalesceAppendBuffers(part.pieces))
        for (const batch of summarizeBatches(data)) batches.push(batch)
      const segment = indexedSegmentOf(log, { baseOffset: part.segment, bytes: part.position + part.bytes })
      if (this.#indexes.onWritten(segment, part.position, batches)) {
        void this.#run(() => this.#indexing(segment, () => this.#indexes.catchUp(segment)))
      }
    }
    this.#sealRolled(log, parts)
    return parts.map(segmentExtentOf)
  }

  #sealRolled(log: Log, parts: readonly SegmentWrite[]): void {
    const last = log.state.segments.at(-1)
    const ends = new Map<Offset, number>()
    if (last !== undefined) ends.set(last.baseOffset, last.bytes)
    for (const part of parts) ends.set(part.segment, part.position + part.bytes)
    const active = parts.at(-1)?.segment
    for (const [base, bytes] of ends) {
      if (base === active) continue
      void this.#run(() => this.sealIndex(log, { base, bytes, scan: true }))
    }
  }

  /** Makes the index files of a segment that ends at `bytes` durable, so that the next startup can trust them. */
  async sealIndex(
    log: Log,
    seal: { readonly base: Offset; readonly bytes: number; readonly scan: boolean },
  ): Promise<void> {
    const { truncations } = log
    const { base, bytes, scan } = seal
    const wanted = indexedSegmentOf(log, { baseOffset: base, bytes })
    await this.#indexing(wanted, async () => {
      if (!(await this.#indexes.seal(wanted, { scan }))) return
      // Mark the segment as indexed only after its extent records are journaled, because until then the log's state has
      // the old segment size.
      log.files.afterExtents(() => {
        const segment = log.state.segments.find((s) => s.baseOffset === base)
        if (segment === undefined || segment.bytes !== bytes) return
        if (truncations === log.truncations) segment.indexed = true
      })
    })
  }

  /**
   * Runs background index work and logs its failure, for example if the segment is deleted meanwhile. Reads then scan
   * the segment.
   */
  async #indexing({ directory, base }: IndexedSegment, work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      if (!(error instanceof StoreError) && !(error instanceof DiskError)) throw error
      const level = isDiskError(error, 'ENOENT') ? 'debug' : 'warn'
      this.#logger[level]('a segment could not be indexed', { directory, base, why: error.message })
    }
  }

  async #cleanUp(log: Log, { remove, truncation, swap }: PendingFileChanges): Promise<undefined> {
    if (swap !== undefined) await this.#swap(log, swap)
    const live = new Set(log.state.segments.map(({ baseOffset }) => baseOffset))
    for (const base of remove) {
      assert(!live.has(base), () => `${log.id}: segment ${base} is to be deleted, but is still in the log`)
      await this.#indexes.remove(log.path, base)
      await this.#removeFile(segmentFile(log.path, base, 'log'))
    }
    const segment = log.state.segments.find((s) => s.baseOffset === truncation)
    if (segment === undefined) return
    try {
      await this.#indexes.truncate(log.path, segment.baseOffset, segment.bytes)
    } catch (error) {
      if (!isDiskError(error, 'ENOENT')) throw error
      // A missing file is already recorded as damage, and needs no truncation.
    }
  }

  /**
   * Closes the file both before and after unlinking it, because a concurrent reader may reopen it, which would pin its
   * disk space.
   */
  async #removeFile(path: string): Promise<void> {
    await this.#files.forget(path)
    await unlinkIfExists(this.#disk, path)
    await this.#files.forget(path)
  }

  /**
   * Renames the rewritten segment file into place, once its journal record is durable. Concurrent reads are restarted,
   * so that they don't mistake the new file's bytes for corruption of the old one.
   */
  async #swap(log: Log, op: ReplaceSegmentsOp): Promise<void> {
    log.restartReads()
    const base = op.replaced[0]!.baseOffset
    const path = segmentFile(log.path, base, 'log')
    await this.#disk.rename(swapFile(log.path, base, op.revision), path)
    await this.#disk.syncDirectory(log.path)
    await this.#files.forget(path)
    await this.#indexes.remove(log.path, base)
    for (const { baseOffset } of op.replaced) log.damages.healed(baseOffset)
    // Evict the replaced range from the tail cache, but only up to a pending truncation or install. The batches after
    // that point exist only in memory.
    log.tail.forget(asOffset(Math.min(op.replaced.at(-1)!.endOffset, log.cleanBelow)))
    log.restartReads()
    log.files.endSwap()
    op.done(true)
  }

  /** Runs `body` with exclusive access to the log's files, and wakes the log afterwards. */
  #task(log: Log, kind: 'direct' | 'background', body: () => Promise<UnjournaledExtents | undefined>): Promise<void> {
    log.files.beginTask(kind)
    return this.#run(async () => {
      log.files.endTask(await body())
      this.#hooks.wake(log)
    })
  }

  /**
   * Runs a background file task, and ends the process if it fails. Full disks and index errors are handled inside the
   * task, so any other error means that the files can't be trusted.
   */
  #run(body: () => Promise<void>): Promise<void> {
    const running = body()
      .catch((error: unknown) => {
        const why = isDenied(error) ? `: ${deniedAccessText(error)}` : ''
        return this.#host.fatal(`a segment file could not be written${why}`, error)
      })
      .finally(() => this.#running.delete(running))
    this.#running.add(running)
    return running
  }
}

/** Whether a truncation at `offset` would discard records that are only unreadable, and that the log still needs. */
function losesUnreadRecords(log: Log, damage: SegmentDamage, offset: Offset): boolean {
  if (damage.failedRead === undefined || offset <= damage.from || offset >= damage.to) return false
  // A later truncation, an install or the log start may remove those records anyway.
  const keptTo = Math.min(offset, log.cleanBelow)
  if (keptTo <= Math.max(damage.from, log.localStart)) return false
  // A queued replacement shows that a repair has fetched them from another replica, and has read them back.
  return ![...log.queue].some((op) => op.kind === 'replace' && op.replaced[0]?.baseOffset === damage.segment)
}

export async function listIfExists(disk: Disk, path: string): Promise<string[] | undefined> {
  try {
    return (await disk.list(path)).map((entry) => entry.name)
  } catch (error) {
    if (isDiskError(error, 'ENOENT')) return undefined
    throw error
  }
}
