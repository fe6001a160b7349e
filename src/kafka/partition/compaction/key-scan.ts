// The first half of a compaction pass. It reads the keys, and marks the offsets of superseded records and of batches
// with tombstones for the second half, which rewrites the segments. Only the keys of the dirty part, which has not been
// compacted yet, take memory. The keys of the clean part are just looked up among them. `keyLists` and `markLists` hold
// the key digests and the marked offsets, and *spill* into a scratch file when their memory is full.

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import * as header from '#foundation/records/batch-header.ts'
import { STORED_UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { checkAllRecordsRead } from '#foundation/records/filter.ts'
import { clampRecordOffsetDelta, openRecordCursor } from '#foundation/records/read.ts'
import { hasDeleteHorizonPassed } from './batch-rules.ts'
import { KeyOffsets } from './key-offsets.ts'
import { Mark } from './offset-marks.ts'
import type { Pass } from './pass.ts'

/** The size of the smallest uncompressed record with a key. */
const RECORD_BYTES_MIN = 8

type Phase = 'dirty' | 'clean' | 'recheck'

export class KeyScan {
  readonly #pass: Pass
  readonly #keys: KeyOffsets
  #hasLeftOutKeys = false
  /** The end of the last clean batch with a removable tombstone whose key may have been left out before. */
  #recheckTo = asOffset(0)

  constructor(pass: Pass, logBytes: number) {
    this.#pass = pass
    this.#keys = new KeyOffsets({
      bytesMax: pass.keyTableBytes,
      expectedKeys: Math.min(pass.sealedTo - pass.log.localStart, logBytes / RECORD_BYTES_MIN),
      lists: pass.keyLists,
      onSuperseded: (offset) => pass.marks.add(Mark.SUPERSEDED, offset),
    })
  }

  /** Returns the offset at which the scan ended. */
  async run(): Promise<Offset> {
    const { options, sealedTo, keyLists } = this.#pass
    const dirtyFrom = Math.min(options.dirtyFrom ?? 0, sealedTo)
    const scannedTo = await this.scan('dirty', dirtyFrom, sealedTo)
    await this.scan('clean', 0, dirtyFrom)
    // Law R10 in docs/laws.md: a tombstone goes only after this pass has compared it with every earlier record, even
    // those believed to be clean.
    await this.scan('recheck', 0, this.#recheckTo)
    await this.#keys.finish(async () => {
      await this.#spill()
      await options.pause?.()
    })
    await keyLists.close()
    return scannedTo
  }

  /** Scans the batches whose last offset is in [`start`, `end`), and returns the offset after the last one. */
  async scan(phase: Phase, start: number, end: number): Promise<Offset> {
    const pass = this.#pass
    const first = asOffset(Math.max(start, pass.log.localStart))
    const endsWhenFull = phase === 'dirty' && pass.options.isDiskShort === true
    let next = first
    if (next >= end) return asOffset(end)
    for await (const { from, read } of pass.reads({ from: first, to: pass.sealedTo })) {
      await pass.cleaner.prepare(from, read)
      for (const chunk of read.chunks) {
        for (const at of header.batchPositionsIn(chunk)) {
          if (header.lastOffsetAt(chunk, at) >= end) return next
          const isFull = pass.keyLists.isFull || pass.markLists.isFull
          // At least one batch is always scanned, which guarantees progress.
          if (endsWhenFull && next > first && (isFull || header.recordCountAt(chunk, at) > this.#keys.room)) return next
          if (isFull) await this.#spill()
          this.#scanBatch(phase, chunk, at)
          next = header.nextOffsetAt(chunk, at)
        }
      }
      if (next >= end) break
    }
    return next
  }

  async #spill(): Promise<void> {
    for (const lists of [this.#pass.keyLists, this.#pass.markLists]) if (lists.isFull) await lists.spill()
  }

  #scanBatch(phase: Phase, chunk: Uint8Array, at: number): void {
    // `cleaner` decides which aborted records and transaction markers are removed. `sequences` decides which emptied
    // batches keep their header, and with it their producer's sequence number.
    const { marks, cleaner, sequences } = this.#pass
    const base = header.baseOffsetAt(chunk, at)
    const records = header.recordCountAt(chunk, at)
    if (phase !== 'recheck') {
      marks.cover(base, header.nextOffsetAt(chunk, at), records)
      const producerId = header.producerIdAt(chunk, at)
      if (producerId >= 0 && !header.isControlAt(chunk, at)) sequences.noteScanned(producerId, base)
    }
    if (header.isControlAt(chunk, at)) cleaner.noteMarker(base)
    else if (!cleaner.isAborted(chunk, at)) this.#scanRecords(phase, chunk, at)
  }

  #scanRecords(phase: Phase, chunk: Uint8Array, at: number): void {
    const { marks, options } = this.#pass
    const base = header.baseOffsetAt(chunk, at)
    const mayExpire = base < (options.tombstonesUpTo ?? Infinity) && hasDeleteHorizonPassed(chunk, at, options.now)
    const isClean = phase !== 'dirty'
    const cursor = openRecordCursor(chunk, at, STORED_UNCOMPRESSED_BYTES_MAX)
    let hasTombstone = false
    let records = 0
    for (let delta = -1; cursor.next(); records++) {
      delta = clampRecordOffsetDelta(cursor, records, delta, chunk, at)
      const isTombstone = cursor.valueBytes < 0
      const onlyIfKnown = isClean && !(isTombstone && mayExpire)
      hasTombstone ||= isTombstone
      // As in Kafka, records without a key are removed.
      if (cursor.keyBytes < 0) marks.add(Mark.SUPERSEDED, base + delta)
      else if (!this.#keys.add(cursor.bytes, cursor.keyAt, cursor.keyBytes, base + delta, onlyIfKnown)) {
        this.#hasLeftOutKeys = true
      }
    }
    checkAllRecordsRead(cursor, records, chunk, at)
    if (!hasTombstone || phase === 'recheck') return
    marks.add(Mark.HAS_TOMBSTONE, base)
    if (mayExpire && this.#hasLeftOutKeys) this.#recheckTo = header.nextOffsetAt(chunk, at)
  }
}
