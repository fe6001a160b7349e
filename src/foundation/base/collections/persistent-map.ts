// An immutable map with cheap copy-on-write updates, for state that readers keep a reference to while it changes.
// Entries live in hash buckets, whose number grows with the map. An update copies one bucket and the bucket list: a few
// hundred references for tens of thousands of entries, and only the entries themselves for a small map.

type Bucket<V, K extends string> = ReadonlyMap<K, V>

/** The bucket count for a map of `size` entries. It must be a power of two. */
const bucketsFor = (size: number): number => (size <= 16 ? 1 : size <= 512 ? 32 : 512)

export class PersistentMap<V, K extends string = string> implements ReadonlyMap<K, V> {
  readonly #buckets: readonly Bucket<V, K>[]
  readonly size: number

  private constructor(buckets: readonly Bucket<V, K>[], size: number) {
    this.#buckets = buckets
    this.size = size
  }

  static empty<V, K extends string = string>(): PersistentMap<V, K> {
    return new PersistentMap<V, K>([new Map()], 0)
  }

  get(key: K): V | undefined {
    return this.#bucket(key).get(key)
  }

  has(key: K): boolean {
    return this.#bucket(key).has(key)
  }

  /** A copy with the entry set. */
  with(key: K, value: V): PersistentMap<V, K> {
    const bucket = this.#bucket(key)
    const grown = bucket.has(key) ? 0 : 1
    return this.#replaced(key, new Map(bucket).set(key, value), this.size + grown)
  }

  without(key: K): PersistentMap<V, K> {
    const bucket = this.#bucket(key)
    if (!bucket.has(key)) return this
    const rest = new Map(bucket)
    rest.delete(key)
    return this.#replaced(key, rest, this.size - 1)
  }

  entries(): MapIterator<[K, V]> {
    return this.#each((bucket) => bucket.entries())
  }

  keys(): MapIterator<K> {
    return this.#each((bucket) => bucket.keys())
  }

  values(): MapIterator<V> {
    return this.#each((bucket) => bucket.values())
  }

  [Symbol.iterator](): MapIterator<[K, V]> {
    return this.entries()
  }

  forEach(callback: (value: V, key: K, map: ReadonlyMap<K, V>) => void): void {
    for (const [key, value] of this.entries()) callback(value, key, this)
  }

  #each<T>(items: (bucket: Bucket<V, K>) => MapIterator<T>): MapIterator<T> {
    const buckets = this.#buckets
    return buckets.length === 1 ? items(buckets[0]!) : inAll(buckets, items)
  }

  #bucket(key: K): Bucket<V, K> {
    return this.#buckets[bucketOf(key, this.#buckets.length)]!
  }

  #replaced(key: K, bucket: Bucket<V, K>, size: number): PersistentMap<V, K> {
    const buckets = this.#buckets.slice()
    buckets[bucketOf(key, buckets.length)] = bucket
    const count = bucketsFor(size)
    return new PersistentMap(count === buckets.length ? buckets : rehash(buckets, count), size)
  }
}

function* inAll<V, K extends string, T>(
  buckets: readonly Bucket<V, K>[],
  items: (bucket: Bucket<V, K>) => MapIterator<T>,
): MapIterator<T> {
  for (const bucket of buckets) if (bucket.size > 0) yield* items(bucket)
}

function rehash<V, K extends string>(buckets: readonly Bucket<V, K>[], count: number): Bucket<V, K>[] {
  const others = Array.from({ length: count }, () => new Map<K, V>())
  for (const bucket of buckets) {
    for (const [key, value] of bucket) others[bucketOf(key, count)]!.set(key, value)
  }
  return others
}

function bucketOf(key: string, count: number): number {
  if (count === 1) return 0
  let hash = 0
  for (let i = 0; i < key.length; i++) hash = (Math.imul(hash, 31) + key.charCodeAt(i)) | 0
  return (hash ^ (hash >>> 16)) & (count - 1)
}
