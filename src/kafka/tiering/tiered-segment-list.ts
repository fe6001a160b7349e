// Reads and caches the ordered list of a partition's tiered segments. The list is in the object store: the manifest has
// the newest segments, and refers to pages with the older ones. Pages load on demand.

import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import { asOffset, type Offset } from '#foundation/base/brand.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import { decodeManifest, decodeManifestPage } from './manifest-codec.ts'
import type { Manifest, TieredSegment } from './manifest.ts'

export interface TieredSegmentList {
  readonly manifest: Manifest
  /** Returns the segment that contains the offset, or undefined if it is not tiered. */
  holding(offset: Offset): Promise<TieredSegment | undefined>
  /** Returns the first segment whose highest timestamp is at least `timestampMs`. */
  reaching(timestampMs: number): Promise<TieredSegment | undefined>
  /** Yields the segments from the one that contains `offset`, or else the first above it, to the last. */
  from(offset: Offset): AsyncIterable<TieredSegment>
  /** Yields the segments that end above `offset`, from the last to the first. */
  newestFirst(offset: Offset): AsyncIterable<TieredSegment>
}

/** The cache limit, counted in segments, names and epochs of a few hundred bytes each. */
const ITEMS_MAX = 100_000

interface Kept<T> {
  readonly loaded: Promise<T>
  /** The entry's weight in the cache. 1 until it has loaded. */
  items: number
}

/** Opens and caches the segment lists of all partitions. Objects are immutable, so no entry becomes stale. */
export class ManifestCache {
  readonly #store: Pick<ObjectStore, 'get'>
  readonly #itemsMax: number
  /** By name, least recently used first. */
  readonly #kept = new Map<string, Kept<unknown>>()
  #items = 0

  constructor(store: Pick<ObjectStore, 'get'>, options: { readonly itemsMax?: number } = {}) {
    this.#store = store
    this.#itemsMax = options.itemsMax ?? ITEMS_MAX
  }

  /**
   * Opens the manifest called `name`. Throws ObjectStoreError, with code `not-found` if it was replaced some time ago.
   * The returned list's methods throw the same way.
   */
  async open(name: string): Promise<TieredSegmentList> {
    return this.of(await this.#load(name, decodeManifest, itemsOf))
  }

  /** Returns the list for a manifest held in memory. Its pages must be in the bucket. */
  of(manifest: Manifest): TieredSegmentList {
    return new PagedList(manifest, (page) => this.#load(page, decodeManifestPage, ({ length }) => length))
  }

  /** Caches a manifest that this node has just committed, in place of the manifests and pages that it replaces. */
  add(name: string, manifest: Manifest): void {
    for (const replaced of manifest.garbage) {
      const kept = this.#kept.get(replaced)
      if (kept !== undefined) this.#forget(replaced, kept)
    }
    const items = itemsOf(manifest)
    this.#kept.set(name, { loaded: Promise.resolve(manifest), items })
    this.#items += items
    this.#makeRoom()
  }

  async #load<T>(
    name: string,
    decode: (bytes: Uint8Array, name: string) => T,
    items: (value: T) => number,
  ): Promise<T> {
    const known = this.#kept.get(name) as Kept<T> | undefined
    if (known !== undefined) {
      this.#kept.delete(name)
      this.#kept.set(name, known)
      return known.loaded
    }
    const kept: Kept<T> = { loaded: this.#store.get(name).then((bytes) => decode(bytes, name)), items: 1 }
    this.#kept.set(name, kept)
    this.#items += kept.items
    try {
      const value = await kept.loaded
      if (this.#kept.get(name) === kept) {
        this.#items += items(value) - kept.items
        kept.items = items(value)
        this.#makeRoom()
      }
      return value
    } catch (error) {
      this.#forget(name, kept)
      throw error
    }
  }

  #makeRoom(): void {
    for (const [name, kept] of this.#kept) {
      if (this.#items <= this.#itemsMax) return
      this.#forget(name, kept)
    }
  }

  #forget(name: string, kept: Kept<unknown>): void {
    if (this.#kept.get(name) !== kept) return
    this.#kept.delete(name)
    this.#items -= kept.items
  }
}

const itemsOf = ({ pages, segments, epochs, garbage }: Manifest): number =>
  1 + pages.length + segments.length + epochs.length + garbage.length

class PagedList implements TieredSegmentList {
  readonly manifest: Manifest
  readonly #page: (name: string) => Promise<readonly TieredSegment[]>

  constructor(manifest: Manifest, page: (name: string) => Promise<readonly TieredSegment[]>) {
    this.manifest = manifest
    this.#page = page
  }

  async holding(offset: Offset): Promise<TieredSegment | undefined> {
    if (offset < this.manifest.start || offset >= this.manifest.end.offset) return undefined
    for await (const segment of this.from(offset)) return segment
    return undefined
  }

  async reaching(timestampMs: number): Promise<TieredSegment | undefined> {
    const { pages, segments } = this.manifest
    const reaches = (span: { readonly maxTimestampMs: number }): boolean => span.maxTimestampMs >= timestampMs
    for (const page of pages.filter(reaches)) {
      const found = (await this.#page(page.name)).find((segment) => segment.from >= page.from && reaches(segment))
      if (found !== undefined) return found
    }
    return segments.find(reaches)
  }

  async *from(offset: Offset): AsyncGenerator<TieredSegment, void, undefined> {
    const { pages, segments } = this.manifest
    for (const page of pages) {
      if (page.to <= offset) continue
      const from = offset > page.from ? offset : page.from
      yield* above(await this.#page(page.name), from)
    }
    yield* above(segments, offset)
  }

  async *newestFirst(offset: Offset): AsyncGenerator<TieredSegment, void, undefined> {
    for (let end = this.manifest.end.offset; end > offset;) {
      const segment = await this.holding(asOffset(end - 1))
      if (segment === undefined) return
      yield segment
      end = segment.from
    }
  }
}

function* above(segments: readonly TieredSegment[], offset: Offset): Iterable<TieredSegment> {
  const first = binarySearchBoundary(segments.length, (i) => segments[i]!.to <= offset)
  for (let i = first; i < segments.length; i++) yield segments[i]!
}
