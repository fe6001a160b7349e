// Reads a segment in tiered storage as if it were a local file. The bytes come from the node's cache in parts of up to
// a few MB. When many readers crowd the cache, parts end at multiples of the smaller `grainBytes`.

import type { DiskFile } from '#foundation/env/disk.ts'
import type { ByteRange } from '#foundation/objects/object-store.ts'
import type { ObjectCache } from './object-cache.ts'
import type { ObjectPart } from './part-index.ts'
import { isCrowded, type ReaderShare } from './reader-shares.ts'
import type { TieredSegment } from '../manifest.ts'

/** The size of a cached part while there are few readers. Each part costs one store request. */
export const CACHED_PART_BYTES = 4 * 1024 * 1024

export interface TieredObjectReaderOptions {
  readonly cache: ObjectCache
  readonly caller: string
  readonly share: ReaderShare
}

export class TieredObjectReader implements Pick<DiskFile, 'read'> {
  readonly #segment: TieredSegment
  readonly #options: TieredObjectReaderOptions
  readonly #read = new Set<ObjectPart>()
  /** True once a read had to wait for a part that was not in memory. */
  hasWaited = false
  /** The position at which the last read ended. */
  readTo = 0

  constructor(segment: TieredSegment, options: TieredObjectReaderOptions) {
    this.#segment = segment
    this.#options = options
  }

  async read(target: Uint8Array, position: number): Promise<number> {
    const end = Math.min(position + target.length, this.#segment.bytes)
    if (end <= position) return 0
    const parts = objectPartsInRange(this.#segment, { from: position, to: end }, this.#options)
    const { cache, caller } = this.#options
    for (const part of parts) this.#read.add(part)
    if (parts.some((part) => !cache.isInMemory(part))) this.hasWaited = true
    const reads = parts.map((part, i) => {
      const from = parts[i - 1]?.to ?? position
      const to = Math.min(end, part.to)
      return cache.read(part, caller, target.subarray(from - position, to - position), from)
    })
    await Promise.all(reads)
    this.readTo = end
    return end - position
  }

  markConsumedTo(position: number): void {
    const { cache, share } = this.#options
    for (const part of this.#read) {
      const rest = part.to - position
      // In a crowded cache, free a part once a third of it is read. Keep the unread rest if it fits the reader's share.
      const isConsumed = isCrowded(share) ? rest <= 2 * (position - part.from) : rest <= 0
      if (isConsumed) cache.markConsumed(part, rest <= share.bytes ? position : part.to)
    }
  }

  /** Evicts the parts that were read because they are corrupt, so that the next read fetches them again. */
  distrust(): void {
    const { cache } = this.#options
    for (const part of [...this.#read].flatMap((read) => cache.index.overlapping(read))) cache.forget(part)
  }
}

/**
 * Returns the parts that cover the byte range. An object's last part absorbs a remainder too small for its own request.
 */
export function objectPartsInRange(
  { records: name, bytes }: Pick<TieredSegment, 'records' | 'bytes'>,
  { from, to }: ByteRange,
  { cache, share: { partBytes, grainBytes } }: Pick<TieredObjectReaderOptions, 'cache' | 'share'>,
): ObjectPart[] {
  const count = Math.max(1, Math.round(bytes / partBytes))
  const parts: ObjectPart[] = []
  const first = Math.min(count - 1, Math.floor(from / partBytes))
  for (let i = first; i < count && i * partBytes < to; i++) {
    const end = i === count - 1 ? bytes : (i + 1) * partBytes
    const whole = { name, from: i * partBytes, to: end }
    const wanted = { from: Math.max(from, whole.from), to: Math.min(to, end) }
    const narrow = { name, from: wanted.from, to: Math.min(end, Math.ceil(to / grainBytes) * grainBytes) }
    parts.push(...cache.index.cover(wanted, grainBytes < partBytes ? narrow : whole))
  }
  return parts
}
