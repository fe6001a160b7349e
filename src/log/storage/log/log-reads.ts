// The read path of a log: reads from memory (synchronously) or from segment files, timestamp lookups, and the list of
// accepted segments.
//
// While a read waits for the disk, its segment may be truncated or swapped, and the read then restarts.

import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { baseOffsetAt, batchBytesAt, lastOffsetAt } from '#foundation/records/batch-header.ts'
import { isFillerAt, trimmedFiller } from '#foundation/records/filler.ts'
import type { IndexedSegment } from '../indexes/index-store.ts'
import type { Log } from './log.ts'
import type { SegmentState } from '../journal/log-state.ts'
import type { ReadAheadCache } from '../cache/read-ahead.ts'
import { findWrongEpoch, type SegmentReadResult, type SequentialReadPosition } from '../segments/read-batches.ts'
import { isDiskError } from '../files.ts'
import { isSegmentDamageError, type SegmentReader } from '../segments/segment-reader.ts'
import { isGone, watchSegment } from '../segments/segment-watch.ts'
import type { SegmentDamage, SegmentToVerify } from '../recovery/find-damage.ts'
import { StoreError, type ReadRequest, type SegmentInfo, type LogReadResult, UnreadableError } from '../store.ts'

/** The number of sequential readers that a log keeps track of. */
const HINTS_PER_LOG = 32
const HINTS_MAX = 4096

export class LogReadPath {
  readonly #reader: SegmentReader
  readonly #next: ReadAheadCache
  /**
   * The file positions at which sequential readers will continue, in order of eviction. Every truncation invalidates
   * them.
   */
  readonly #hints = new Map<Log, { readonly truncations: number; readonly hints: SequentialReadPosition[] }>()

  constructor(reader: SegmentReader, next: ReadAheadCache) {
    this.#next = next
    this.#reader = reader
  }

  read(log: Log, request: ReadRequest): LogReadResult | Promise<LogReadResult> {
    log.lifecycle.checkNotDropped()
    const { from } = request
    if (from < log.logStart || from > log.end.offset) {
      throw new StoreError(
        'offset-out-of-range',
        `offset ${from} is outside ${log.logStart} … ${log.end.offset} of ${log.id}`,
      )
    }
    if (from < log.localStart) {
      throw new StoreError(
        'not-local',
        `offset ${from} of ${log.id} is below the local log start offset ${log.localStart}`,
      )
    }
    const below = request.below < log.end.offset ? request.below : log.end.offset
    if (from >= below) return { chunks: [], bytes: 0, next: from }
    const bounded = { from, below, maxBytes: request.maxBytes }
    const inMemory = log.tail.read(bounded)
    if (inMemory !== undefined) return fillerFrom(from, inMemory)
    const damage = log.damages.at(from)
    if (damage !== undefined) throw damaged(log, damage)
    const ahead = this.#takeFinishedReadAhead(log, bounded)
    if (ahead !== undefined) return fillerFrom(from, ahead)
    return this.#readFile(log, bounded).then((read) => fillerFrom(from, read))
  }

  async seekTimestamp(log: Log, timestampMs: number, below: Offset): Promise<Offset | undefined> {
    for (;;) {
      const { truncations } = log
      const memoryFrom = log.memoryStart
      // Search memory before any `await`, because batches evicted meanwhile would not be searched in the files either.
      const inMemory = log.tail.seekTimestamp(timestampMs, asOffset(log.localStart))
      let found: Offset | undefined
      for (const segment of log.state.segments.slice()) {
        if (segment.maxTimestampMs < timestampMs || segment.baseOffset >= memoryFrom) continue
        if (segment.endOffset <= log.localStart || segment.baseOffset >= log.cleanBelow) continue
        const swap = log.files.swapOf(segment.baseOffset)
        if (swap !== undefined) {
          await swap
          break
        }
        found = await this.#seekIn(log, segment, timestampMs)
        if (found !== undefined || log.truncations !== truncations) break
      }
      log.lifecycle.checkNotDropped()
      if (log.truncations !== truncations) continue
      if (found === undefined || found >= memoryFrom) found = inMemory
      if (found === undefined || found >= below) return undefined
      return found < log.localStart ? asOffset(log.localStart) : found
    }
  }

  /**
   * Searches one segment for the timestamp. Returns undefined if there is no match, or if a truncation, a drop or a
   * local start change invalidated the search.
   */
  async #seekIn(
    log: Log,
    segment: SegmentState,
    timestampMs: number,
    above?: SegmentDamage,
  ): Promise<Offset | undefined> {
    const { truncations } = log
    const isTruncated = truncatedSince(log, segment)
    const changed = (): boolean =>
      log.truncations !== truncations || log.lifecycle.isDropped || segment.endOffset <= log.localStart
    const known = log.damages.ofSegment(segment.baseOffset)
    // Ignore damage below the local start offset, which is never repaired and blocks no reader.
    if (known !== undefined && known.to > log.localStart) throw damaged(log, known)
    try {
      return await this.#reader.seekTimestamp(
        indexedSegmentOf(log, segment),
        timestampMs,
        asOffset(log.localStart),
        above ?? known,
      )
    } catch (error) {
      if (changed()) return undefined
      if (!isSegmentDamageError(error)) throw error
      const found = await this.#findDamage(log, segment)
      if (changed()) return undefined
      if (isTruncated()) return this.#seekIn(log, segment, timestampMs)
      if (found === undefined || above !== undefined) throw corrupt(log, segment, error)
      if (found.to <= log.localStart && known === undefined) {
        return this.#seekIn(log, segment, timestampMs)
      }
      if (found.from < log.cleanBelow) throw damaged(log, found)
      if (found.from === segment.baseOffset) return undefined
      return this.#seekIn(log, segment, timestampMs, found)
    }
  }

  /** The log's total size. It equals the sum over `segments`, but avoids scanning the tail's batches for timestamps. */
  bytes(log: Log): number {
    const inFiles = segmentsInFiles(log)
    const last = inFiles.at(-1)
    const filesEnd = last === undefined ? log.localStart : Math.min(last.endOffset, log.cleanBelow)
    const unwritten = log.tail.bytesFrom(asOffset(filesEnd))
    return inFiles.reduce((sum, { bytes }) => sum + bytes, unwritten)
  }

  segments(log: Log): readonly SegmentInfo[] {
    const end = log.end.offset
    const clean = log.cleanBelow
    const list: { -readonly [K in keyof SegmentInfo]: SegmentInfo[K] }[] = []
    let isRolled = false
    for (const segment of segmentsInFiles(log)) {
      const endOffset = segment.endOffset < clean ? segment.endOffset : clean
      const { baseOffset, bytes, maxTimestampMs, firstTimestampMs, writtenMs } = segment
      const written = writtenMs === undefined ? {} : { writtenMs }
      list.push({ baseOffset, endOffset, bytes, maxTimestampMs, firstTimestampMs, ...written })
      isRolled = segment.rolled === true
    }
    const last = list.at(-1)
    const filesEnd = last?.endOffset ?? asOffset(log.localStart)
    const unwritten = log.tail.bytesFrom(filesEnd)
    if (last === undefined || isRolled) {
      const maxTimestampMs = log.tail.maxTimestampMs(filesEnd)
      return [...list, { baseOffset: filesEnd, endOffset: end, bytes: unwritten, maxTimestampMs }]
    }
    last.endOffset = end
    last.bytes += unwritten
    if (unwritten > 0) {
      delete last.writtenMs
      last.maxTimestampMs = Math.max(last.maxTimestampMs, log.tail.maxTimestampMs(filesEnd))
    }
    return list
  }

  /** Reads the ranges again that failed with an I/O error, because their bytes may be intact. */
  async reread(log: Log): Promise<void> {
    for (const damage of log.damages.unreadable) {
      const { segment, failedRead } = damage
      if (log.lifecycle.isClosed) return
      if (failedRead === undefined || !(await this.#reader.stillFails(log.path, segment, failedRead))) {
        await this.rescan(log, damage)
      }
    }
  }

  /** Verifies the whole segment of a damaged range, and replaces the range with what it finds, if anything. */
  async rescan(log: Log, damage: SegmentDamage): Promise<void> {
    const segment = log.state.segments.find(({ baseOffset }) => baseOffset === damage.segment)
    if (segment === undefined) return
    const { truncations } = log
    // A pending truncation may already have chosen to cut off the unreadable bytes, so the file's content proves
    // nothing.
    const isStale = (): boolean =>
      log.truncations !== truncations ||
      log.lifecycle.isClosed ||
      log.cleanBelow < segment.endOffset ||
      log.files.swapOf(segment.baseOffset) !== undefined ||
      log.damages.ofSegment(segment.baseOffset) !== damage
    if (isStale()) return
    const found = await this.#reader.findDamageOnDisk(log.path, segmentToVerify(log, segment))
    if (isStale()) return
    if (found === undefined) log.damages.healed(segment.baseOffset)
    else log.damages.report(found, log.cleanBelow)
  }

  /** Reads all segments past the page cache. Returns false if one is damaged, or the log is truncated or closed. */
  async verify(log: Log): Promise<boolean> {
    const { fileEnd } = log.state
    for (let next = 0; !log.lifecycle.isClosed;) {
      const from = Math.max(next, log.localStart)
      const segment = segmentAt(log.state.segments, asOffset(from))
      if (segment === undefined || from >= fileEnd) return true
      const swap = log.files.swapOf(segment.baseOffset)
      if (swap !== undefined) await swap
      const isUnchanged = watchSegment(log, segment)
      const expected = segmentToVerify(log, segment)
      const found = await this.#reader.findDamageOnDisk(log.path, expected)
      // Retention or compaction has removed the segment, so go on with the one that now holds the offset.
      if (isGone(log, segment)) continue
      if (found !== undefined && found.to > log.localStart) {
        if (isUnchanged()) log.damages.report(found, log.cleanBelow)
        return false
      }
      if (log.cleanBelow < expected.end) return false
      next = expected.end
    }
    return false
  }

  forget(log: Log): void {
    this.#hints.delete(log)
  }

  close(): void {
    this.#next.close()
  }

  /**
   * Serves a sequential reader without waiting, if its read-ahead has finished. Leaves everything unusual to
   * `#readFile`.
   */
  #takeFinishedReadAhead(log: Log, request: ReadRequest): LogReadResult | undefined {
    const segment = segmentAt(log.state.segments, request.from)
    if (segment === undefined || log.files.swapOf(segment.baseOffset) !== undefined) return undefined
    const hint = this.#hint(log, segment, request.from)
    if (hint === undefined || log.damages.ofSegment(segment.baseOffset) !== undefined) return undefined
    const wanted = partInFiles(log, request)
    const result = this.#next.takeFinished(hint, wanted)
    if (result === undefined || findWrongEpoch(result, log.epochs) !== undefined) return undefined
    this.#markUsed(log, hint)
    this.#remember(log, result.hint)
    this.#readAhead(log, segment, wanted, result)
    return result.read
  }

  async #readFile(log: Log, request: ReadRequest): Promise<LogReadResult> {
    const segment = segmentAt(log.state.segments, request.from)
    if (segment === undefined) {
      throw new StoreError('corrupt', `offset ${request.from} of ${log.id} is in no segment`)
    }
    const wanted = partInFiles(log, request)
    // Wait if the segment's file is being replaced.
    const swap = log.files.swapOf(segment.baseOffset)
    if (swap !== undefined) await swap
    else {
      const result = await this.#tryRead(log, segment, wanted)
      if (result !== undefined) return result
    }
    // The log was truncated or its start moved meanwhile, so start the read over.
    return this.read(log, request)
  }

  /**
   * Reads from the segment file, or returns undefined if the read must be retried. `above` is a known corrupt range in
   * a part of the segment that is about to be truncated.
   */
  async #tryRead(
    log: Log,
    segment: SegmentState,
    request: ReadRequest,
    above?: SegmentDamage,
  ): Promise<LogReadResult | undefined> {
    const changed = changedSince(log, segment, request.from)
    const damage = log.damages.ofSegment(segment.baseOffset)
    try {
      const hint = this.#hint(log, segment, request.from)
      if (hint !== undefined) this.#markUsed(log, hint)
      const how = { hint, damage: damage ?? above }
      const goesOn = hint !== undefined && how.damage === undefined
      const ahead = goesOn ? await this.#next.take(hint, request) : undefined
      if (changed()) return undefined
      const result = ahead ?? (await this.#reader.read(indexedSegmentOf(log, segment), request, how))
      if (changed()) return undefined
      checkEpochs(log, result)
      this.#remember(log, result.hint)
      if (goesOn) this.#readAhead(log, segment, request, result)
      return result.read
    } catch (error) {
      if (changed()) return undefined
      if (!isSegmentDamageError(error)) throw error
      const found = await this.#findDamage(log, segment)
      if (changed()) return undefined
      if (found !== undefined && found.from >= log.cleanBelow && above === undefined) {
        return this.#tryRead(log, segment, request, found)
      }
      // If no new damage was found, a retry would not help.
      if (log.damages.ofSegment(segment.baseOffset) === damage) throw corrupt(log, segment, error)
      return undefined
    }
  }

  /** Starts reading ahead for a reader whose request `asked` returned `last`. */
  #readAhead(log: Log, segment: SegmentState, asked: ReadRequest, last: SegmentReadResult): void {
    const request = { from: last.read.next, below: asked.below, maxBytes: asked.maxBytes }
    if (request.from >= request.below || request.from >= segment.endOffset) return
    this.#next.begin(last.hint, {
      request,
      // A batch is always read whole, even if it exceeds `maxBytes`.
      bytes: Math.max(request.maxBytes, last.read.bytes),
      read: () => this.#reader.readAt(indexedSegmentOf(log, segment), request, last.hint),
      isStale: changedSince(log, segment, request.from),
    })
  }

  /** Scans the whole segment for damage. Damage within the log is recorded and reported to listeners. */
  async #findDamage(log: Log, segment: SegmentState): Promise<SegmentDamage | undefined> {
    const { truncations } = log
    const isTruncated = truncatedSince(log, segment)
    const found = await this.#reader.findDamage(log.path, segmentToVerify(log, segment))
    if (found === undefined || log.truncations !== truncations || log.lifecycle.isDropped) return undefined
    // Discard the result if the segment was truncated during the scan, because the scanned range may now hold different
    // batches.
    if (isTruncated()) return undefined
    log.damages.report(found, log.cleanBelow)
    return found
  }

  #hint(log: Log, segment: SegmentState, offset: Offset): SequentialReadPosition | undefined {
    const known = this.#hints.get(log)
    if (known === undefined || known.truncations !== log.truncations) return undefined
    return known.hints.findLast((hint) => hint.offset === offset && hint.segment === segment.baseOffset)
  }

  /**
   * Makes the hint the first to be evicted, so that a fast reader does not displace the hints of slow ones. It also
   * lets a second reader at the same offset find its own hint, and with it its own read-ahead.
   */
  #markUsed(log: Log, hint: SequentialReadPosition): void {
    const { hints } = this.#hints.get(log)!
    for (let i = hints.lastIndexOf(hint); i > 0; i--) hints[i] = hints[i - 1]!
    hints[0] = hint
  }

  #remember(log: Log, hint: SequentialReadPosition): void {
    let known = this.#hints.get(log)
    if (known === undefined || known.truncations !== log.truncations) {
      known = { truncations: log.truncations, hints: [] }
    }
    known.hints.push(hint)
    if (known.hints.length > HINTS_PER_LOG) known.hints.shift()
    this.#hints.delete(log)
    this.#hints.set(log, known)
    if (this.#hints.size <= HINTS_MAX) return
    for (const oldest of this.#hints.keys()) {
      this.#hints.delete(oldest)
      return
    }
  }
}

export function indexedSegmentOf(log: Log, segment: Pick<SegmentState, 'baseOffset' | 'bytes'>): IndexedSegment {
  return {
    directory: log.path,
    base: segment.baseOffset,
    bytes: segment.bytes,
    intervalBytes: log.config.indexIntervalBytes,
  }
}

export function segmentToVerify(log: Log, { baseOffset, endOffset, bytes }: SegmentState): SegmentToVerify {
  return {
    base: baseOffset,
    end: endOffset,
    bytes,
    // Skip the epoch check below the local start offset, where an empty batch left by compaction may span several
    // epochs.
    epochAt: (offset) => (offset < log.localStart || offset >= log.cleanBelow ? undefined : log.epochs.epochAt(offset)),
  }
}

/** Returns a test of whether a read of the segment that starts now, at `from`, has become stale. */
function changedSince(log: Log, segment: SegmentState, from: Offset): () => boolean {
  const { truncations } = log
  const isTruncated = truncatedSince(log, segment)
  return () => log.truncations !== truncations || isTruncated() || log.lifecycle.isDropped || from < log.localStart
}

/** Returns a test of whether an already accepted truncation has been applied to the segment since this call. */
function truncatedSince(log: Log, segment: SegmentState): () => boolean {
  const { bytes, endOffset } = segment
  const clean = log.cleanBelow
  return () => segment.bytes < bytes || (endOffset > clean && log.cleanBelow !== clean)
}

/**
 * If the read begins with a filler, trims the filler to start at `from`. A follower's log may end in the middle of the
 * filler's offset range.
 */
function fillerFrom(from: Offset, read: LogReadResult): LogReadResult {
  const first = read.chunks[0]
  if (first === undefined || baseOffsetAt(first, 0) >= from || !isFillerAt(first, 0)) return read
  const filler = trimmedFiller(first, 0, from, lastOffsetAt(first, 0))
  const rest = first.subarray(batchBytesAt(first, 0))
  const chunks = [filler, ...(rest.length > 0 ? [rest] : []), ...read.chunks.slice(1)]
  return { ...read, chunks }
}

function damaged(log: Log, { from, to, failedRead }: SegmentDamage): StoreError {
  if (failedRead !== undefined) return new UnreadableError(`offsets ${from} … ${to} of ${log.id} can't be read`)
  return new StoreError('corrupt', `offsets ${from} … ${to} of ${log.id} are damaged`)
}

function corrupt(log: Log, segment: SegmentState, error: unknown): StoreError {
  if (error instanceof StoreError) return error
  const message = `segment ${segment.baseOffset} of ${log.id}: ${String(error)}`
  return isDiskError(error, 'EIO') ? new UnreadableError(message) : new StoreError('corrupt', message)
}

function checkEpochs(log: Log, result: SegmentReadResult): void {
  const offset = findWrongEpoch(result, log.epochs)
  if (offset === undefined) return
  throw new StoreError('corrupt', `the batch at offset ${offset} of ${log.id} has a wrong leader epoch`)
}

function partInFiles(log: Log, { from, below, maxBytes }: ReadRequest): ReadRequest {
  const { memoryStart } = log
  return { from, below: below < memoryStart ? below : memoryStart, maxBytes }
}

function segmentAt(segments: readonly SegmentState[], offset: Offset): SegmentState | undefined {
  return segments[binarySearchBoundary(segments.length, (i) => segments[i]!.endOffset <= offset)]
}

function segmentsInFiles({ state, localStart, cleanBelow }: Log): SegmentState[] {
  return state.segments.filter(({ baseOffset, endOffset }) => endOffset > localStart && baseOffset < cleanBelow)
}
