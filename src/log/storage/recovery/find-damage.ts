// Finds the damaged range of a segment file (law R5 in docs/laws.md). The range runs from the first bad batch to the
// point from which intact batches continue to the segment's end. Good batches between two bad ones count as damaged,
// because they could be record contents that merely look like batches.

import { crc32c } from '#foundation/base/crc32c.ts'
import { asOffset, type LeaderEpoch, type Offset } from '#foundation/base/brand.ts'
import type { DiskFile } from '#foundation/env/disk.ts'
import {
  ATTRIBUTES_FIELD_POS,
  baseOffsetAt,
  BATCH_HEADER_BYTES,
  batchBytesAt,
  crcAt,
  lastOffsetAt,
  leaderEpochAt,
  MAGIC_FIELD_POS,
  MAGIC_V2,
} from '#foundation/records/batch-header.ts'
import { isDiskError } from '../files.ts'

const WINDOW_BYTES = 256 * 1024

export interface SegmentDamage {
  /** Base offset of the segment. */
  readonly segment: Offset
  readonly from: Offset
  /** Exclusive. */
  readonly to: Offset
  /** The damaged byte range of the file, from `position` up to `endPosition`. */
  readonly position: number
  readonly endPosition: number
  /**
   * The first read that failed with EIO, if any. The range may then be larger than the real damage, or there may be
   * none.
   */
  readonly failedRead?: FailedRead
}

export interface FailedRead {
  readonly position: number
  readonly bytes: number
}

export interface SegmentToVerify {
  readonly base: Offset
  /** Exclusive. */
  readonly end: Offset
  /** The segment's size according to the journal. */
  readonly bytes: number
  /** Returns the epoch that a batch must have according to the epoch table, or undefined to skip the check. */
  readonly epochAt: (offset: Offset) => LeaderEpoch | undefined
}

/** Returns undefined if the segment is intact. */
export async function findDamage(
  file: Pick<DiskFile, 'read'>,
  segment: SegmentToVerify,
): Promise<SegmentDamage | undefined> {
  const { base, end, bytes } = segment
  const scan = new DamageScan(file, segment)
  const good = await scan.follow(0, base)
  if (scan.isEnd(good)) return undefined
  const { position, offset: from } = good
  const again = await scan.findEndOfDamage(position, from)
  const damage = { segment: base, from, to: again?.offset ?? end, position, endPosition: again?.position ?? bytes }
  return scan.failedRead === undefined ? damage : { ...damage, failedRead: scan.failedRead }
}

/** The damage of a segment whose file is missing or can't be opened. */
function wholeSegment({ base, end, bytes }: SegmentToVerify): SegmentDamage {
  return { segment: base, from: base, to: end, position: 0, endPosition: bytes }
}

/** The damage of a segment whose file is missing or unreadable. Rethrows any other error. */
export function damageOfFailedOpen(segment: SegmentToVerify, error: unknown): SegmentDamage {
  if (isDiskError(error, 'EIO')) return { ...wholeSegment(segment), failedRead: { position: 0, bytes: 1 } }
  if (!isDiskError(error, 'ENOENT')) throw error
  return wholeSegment(segment)
}

interface Place {
  readonly position: number
  readonly offset: Offset
}

class DamageScan {
  readonly #file: Pick<DiskFile, 'read'>
  readonly #segment: SegmentToVerify
  #window = new Uint8Array(0)
  #windowAt = 0
  /** True if the last read failed with EIO. */
  #unreadable = false
  failedRead: FailedRead | undefined

  constructor(file: Pick<DiskFile, 'read'>, segment: SegmentToVerify) {
    this.#file = file
    this.#segment = segment
  }

  isEnd({ position, offset }: Place): boolean {
    return position === this.#segment.bytes && offset === this.#segment.end
  }

  /** Follows valid, consecutive batches, and returns where they end. */
  async follow(position: number, offset: Offset): Promise<Place> {
    let at: Place = { position, offset }
    for (;;) {
      const next = await this.#batchAt(at.position)
      if (next === undefined || next.base !== at.offset) return at
      at = { position: at.position + next.bytes, offset: next.end }
    }
  }

  /** Finds the first place after a bad batch from which valid batches chain to the segment's end. */
  async findEndOfDamage(position: number, offset: Offset): Promise<Place | undefined> {
    const { bytes } = this.#segment
    // Search from `position` itself, because if the bad batches are missing entirely, the good ones begin right there.
    for (let at = position; at + BATCH_HEADER_BYTES <= bytes;) {
      const block = await this.#load(at)
      const unreadable = this.#unreadable
      let next = at + Math.max(1, block.length - BATCH_HEADER_BYTES + 1)
      for (let i = nextMagic(block, 0); i !== undefined; i = nextMagic(block, i + 1)) {
        const base = baseOffsetAt(block, i)
        if (base <= offset || !this.#plausible(block, i, at + i)) continue
        const reached = await this.follow(at + i, base)
        if (this.isEnd(reached)) return { position: at + i, offset: base }
        if (reached.position === at + i) continue
        next = reached.position
        break
      }
      if (block.length < BATCH_HEADER_BYTES && !unreadable) return undefined
      at = unreadable ? at + WINDOW_BYTES : next
    }
    return undefined
  }

  async #batchAt(
    position: number,
  ): Promise<{ readonly base: Offset; readonly end: Offset; readonly bytes: number } | undefined> {
    const { bytes } = this.#segment
    if (position + BATCH_HEADER_BYTES > bytes) return undefined
    const header = await this.#view(position, BATCH_HEADER_BYTES)
    if (header === undefined || !this.#plausible(header, 0, position)) return undefined
    const [base, last] = [baseOffsetAt(header, 0), lastOffsetAt(header, 0)]
    const size = batchBytesAt(header, 0)
    let crc = 0
    // Read in read windows, because a corrupt length may span the whole segment.
    for (let at = 0; at < size; at += WINDOW_BYTES) {
      const part = await this.#view(position + at, Math.min(WINDOW_BYTES, size - at))
      if (part === undefined) return undefined
      crc = crc32c(at === 0 ? part.subarray(ATTRIBUTES_FIELD_POS) : part, crc)
    }
    return crc === crcAt(header, 0) ? { base, end: asOffset(last + 1), bytes: size } : undefined
  }

  #plausible(bytes: Uint8Array, at: number, position: number): boolean {
    const segment = this.#segment
    const size = batchBytesAt(bytes, at)
    const base = baseOffsetAt(bytes, at)
    const last = lastOffsetAt(bytes, at)
    const plausible =
      bytes[at + MAGIC_FIELD_POS] === MAGIC_V2 &&
      size >= BATCH_HEADER_BYTES &&
      position + size <= segment.bytes &&
      base >= segment.base &&
      last >= base &&
      last < segment.end
    if (!plausible) return false
    const epoch = segment.epochAt(last)
    return epoch === undefined || epoch === leaderEpochAt(bytes, at)
  }

  /** Returns undefined if any of the bytes are missing or unreadable. */
  async #view(position: number, bytes: number): Promise<Uint8Array | undefined> {
    const at = position - this.#windowAt
    if (at < 0 || at + bytes > this.#window.length) await this.#load(position)
    const from = position - this.#windowAt
    return from + bytes <= this.#window.length ? this.#window.subarray(from, from + bytes) : undefined
  }

  /** Loads a read window of the file from `position`. */
  async #load(position: number): Promise<Uint8Array> {
    const window = new Uint8Array(WINDOW_BYTES)
    let read = 0
    this.#unreadable = false
    try {
      read = await this.#file.read(window, position)
    } catch (error) {
      if (!isDiskError(error, 'EIO')) throw error
      this.#unreadable = true
      this.failedRead ??= { position, bytes: window.length }
    }
    this.#window = window.subarray(0, read)
    this.#windowAt = position
    return this.#window
  }
}

/** Returns the first position from `at` at which a complete batch header has the right magic byte. */
function nextMagic(block: Uint8Array, at: number): number | undefined {
  const found = block.indexOf(MAGIC_V2, at + MAGIC_FIELD_POS)
  if (found < 0 || found - MAGIC_FIELD_POS + BATCH_HEADER_BYTES > block.length) return undefined
  return found - MAGIC_FIELD_POS
}
