// Scrubs a log's segments and their indexes. The log may change meanwhile, so one failed verification proves nothing. A
// second scan decides, during which the segment must not change. It reports damage as a failed read would (law R5 in
// docs/laws.md).

import type { Offset } from '#foundation/base/brand.ts'
import type { SegmentState } from '../journal/log-state.ts'
import { segmentToVerify } from '../log/log-reads.ts'
import type { Log } from '../log/log.ts'
import { damageOfFailedOpen, findDamage } from '../recovery/find-damage.ts'
import { segmentFile } from '../segments/segment-files.ts'
import { isGone, watchSegment } from '../segments/segment-watch.ts'
import { IndexCheck } from './index-check.ts'
import type { ScrubCursor } from './scrub-state.ts'
import type { ScrubContext } from './scrub-target.ts'
import { verifyNextBatches } from './verify-batches.ts'

/** The delay before a segment that is being truncated or replaced is looked at again. */
const CHANGE_WAIT_MS = 100

export class SegmentScrub {
  readonly #context: ScrubContext
  readonly #log: Log

  constructor(context: ScrubContext, log: Log) {
    this.#context = context
    this.#log = log
  }

  /**
   * Verifies the segments from the cursor up to their present end. It moves the cursor, and calls `advanced` with each
   * step's bytes.
   */
  async run(cursor: ScrubCursor, advanced: (bytes: number) => void): Promise<void> {
    const log = this.#log
    const { fileEnd } = log.state
    while (cursor.offset < fileEnd && !log.lifecycle.isDropped) {
      const segment = log.state.segments.find(({ endOffset }) => endOffset > cursor.offset)
      if (segment === undefined) return
      const { baseOffset, endOffset, bytes } = segment
      if (cursor.offset <= baseOffset) Object.assign(cursor, { offset: baseOffset, position: 0 })
      if (!(await this.#verify(segment, cursor, advanced))) await this.examine(baseOffset)
      const skipped = Math.max(0, bytes - cursor.position)
      Object.assign(cursor, { offset: endOffset, position: bytes })
      advanced(skipped)
    }
  }

  /** Searches the segment that holds the offset for damage, and reports it to the log. */
  async examine(offset: Offset): Promise<void> {
    const { reader, hurry, wait, found } = this.#context
    const log = this.#log
    for (; !log.lifecycle.isDropped; await wait(CHANGE_WAIT_MS)) {
      const segment = log.state.segments.find(({ endOffset }) => endOffset > offset)
      if (segment === undefined) return
      const isUnchanged = watchSegment(log, segment)
      if (!isUnchanged()) continue
      const path = segmentFile(log.path, segment.baseOffset, 'log')
      const expected = segmentToVerify(log, segment)
      const scan = () => reader.use(path, (file) => findDamage(file, expected))
      // `hurry` reads at the maximum rate, which gives the segment less time to change.
      const damage = await hurry(scan).catch((error: unknown) => damageOfFailedOpen(expected, error))
      if (!isUnchanged()) continue
      if (damage === undefined) return
      const isNew = damage.to > log.localStart && !log.damages.hasLiveDamage(segment.baseOffset)
      // Damage from `cleanBelow` on is ignored, because a queued truncation is about to remove it.
      log.damages.report(damage, log.cleanBelow)
      if (isNew) found('segment', path)
      return
    }
  }

  /** Verifies one segment from the cursor on. Returns false if it may be damaged, or has changed too much to tell. */
  async #verify(segment: SegmentState, cursor: ScrubCursor, advanced: (bytes: number) => void): Promise<boolean> {
    const { reader } = this.#context
    const log = this.#log
    const expected = segmentToVerify(log, segment)
    const isUnchanged = watchSegment(log, segment)
    const from = cursor.position === 0 ? -Infinity : cursor.offset
    const checked = { directory: log.path, base: expected.base, from, isSealed: segment.indexed }
    const indexes = [new IndexCheck(reader, checked, 'index'), new IndexCheck(reader, checked, 'timeindex')]
    const isIntact = await reader.tryUse(segmentFile(log.path, expected.base, 'log'), async (file) => {
      while (cursor.position < expected.bytes && isUnchanged()) {
        const batches = await verifyNextBatches({ reader, file }, expected, cursor)
        if (batches === undefined) return false
        for (const index of indexes) await index.check(batches)
        const { batch, position } = batches.at(-1)!
        const bytes = position + batch.bytes - cursor.position
        Object.assign(cursor, { offset: batch.lastOffset + 1, position: position + batch.bytes })
        advanced(bytes)
      }
      return cursor.offset === expected.end && cursor.position === expected.bytes
    })
    // A deleted or replaced segment has nothing left to verify: its successor was just written from verified batches.
    if (isGone(log, segment)) return true
    if (isIntact !== true) return false
    const isActive = segment === log.state.segments.at(-1)
    const wrong = indexes.filter((index) => index.isWrong(isActive ? log.end.offset : segment.endOffset))
    if (wrong.length > 0 && isUnchanged()) await this.#rebuildIndexes(segment, wrong)
    return true
  }

  async #rebuildIndexes(segment: SegmentState, wrong: readonly IndexCheck[]): Promise<void> {
    const { target, found } = this.#context
    const log = this.#log
    for (const { path } of wrong) found('index', path)
    segment.indexed = false
    await target.indexes.remove(log.path, segment.baseOffset)
    // The index of an active segment is rebuilt by its next read, or after further writes.
    if (segment === log.state.segments.at(-1) || isGone(log, segment)) return
    // Sealing completes the index files and fsyncs them, after which the segment counts as `indexed` again.
    await target.files.sealIndex(log, { base: segment.baseOffset, bytes: segment.bytes, scan: true })
  }
}
