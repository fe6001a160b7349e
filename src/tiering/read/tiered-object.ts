// Reads a records object as if it were a segment file, in parts of a few MB that come from the cache.

import type { DiskFile } from '../../env/disk.ts'
import type { ObjectCache, ObjectPart } from './object-cache.ts'
import type { TieredSegment } from '../manifest.ts'

/** The size of a cached part. Each part costs one store request. */
export const CACHED_PART_BYTES = 4 * 1024 * 1024

export interface TieredObjectReaderOptions {
  readonly cache: ObjectCache
  readonly caller: string
  readonly partBytes: number
}

export class TieredObjectReader implements Pick<DiskFile, 'read'> {
  readonly #segment: TieredSegment
  readonly #options: TieredObjectReaderOptions
  readonly #read = new Set<ObjectPart>()
  /** True once a read had to wait for a part that was not in memory. */
  hasWaited = false

  constructor(segment: TieredSegment, options: TieredObjectReaderOptions) {
    this.#segment = segment
    this.#options = options
  }

  async read(target: Uint8Array, position: number): Promise<number> {
    const end = Math.min(position + target.length, this.#segment.bytes)
    if (end <= position) return 0
    const parts = objectPartsInRange(this.#segment, { from: position, to: end }, this.#options.partBytes)
    const { cache, caller } = this.#options
    for (const part of parts) this.#read.add(part)
    if (parts.some((part) => !cache.isInMemory(part))) this.hasWaited = true
    const reads = parts.map((part) => {
      const from = Math.max(position, part.from)
      const to = Math.min(end, part.to)
      return cache.read(part, caller, (content) =>
        target.set(content.subarray(from - part.from, to - part.from), from - position),
      )
    })
    await Promise.all(reads)
    return end - position
  }

  /** Tells the cache that the parts below `position` have been fully read. */
  markConsumedTo(position: number): void {
    for (const part of this.#read) if (part.to <= position) this.#options.cache.markConsumed(part)
  }

  /** Evicts the parts that were read because they are corrupt, so that the next read fetches them again. */
  distrust(): void {
    for (const part of this.#read) this.#options.cache.forget(part)
  }
}

/** Returns the parts that overlap the byte range. An object's last part absorbs a remainder too small for its own request. */
export function objectPartsInRange(
  { records: name, bytes }: Pick<TieredSegment, 'records' | 'bytes'>,
  { from, to }: { readonly from: number; readonly to: number },
  partBytes: number,
): ObjectPart[] {
  const count = Math.max(1, Math.round(bytes / partBytes))
  const parts: ObjectPart[] = []
  const first = Math.min(count - 1, Math.floor(from / partBytes))
  for (let i = first; i < count && i * partBytes < to; i++) {
    const end = i === count - 1 ? bytes : (i + 1) * partBytes
    parts.push({ name, from: i * partBytes, to: end })
  }
  return parts
}
