// The node-wide cache of object ranges fetched from the bucket, with a few in memory and more on disk. Concurrent reads
// of the same range share one request. Objects are immutable, so entries never go stale. Entries are not trusted
// either: readers verify them and evict the corrupt ones.
//
//   fetched → in memory → fully read → on disk, if the disk is idle → evicted
//
// A part is *spent* once a reader has read it to its end.

import { assert } from '#foundation/base/assert.ts'
import type { Clock } from '#foundation/env/env.ts'
import { type ByteRange, type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { CacheFiles } from './cache-files.ts'
import { type ScheduledObjectRead, ObjectReadScheduler } from './object-read-scheduler.ts'
import { type ObjectPart, PartIndex } from './part-index.ts'
import type { TierReadMetrics } from './read-metrics.ts'

export interface ObjectCacheOptions {
  readonly store: Pick<ObjectStore, 'get'>
  readonly files: CacheFiles
  readonly clock: Clock
  readonly metrics: TierReadMetrics
  readonly memoryBytesMax: number
  /** The limit on concurrent store requests, which may change at runtime. */
  readonly requestsMax: () => number
}

interface CachedPart {
  readonly part: ObjectPart
  readonly content: Uint8Array
  /** True if the part was read ahead and no reader has used it yet. */
  isUnread: boolean
  readonly sinceMs: number
  isBeingSaved: boolean
  /** True once a reader has found the content corrupt, so that a copy that is being saved is deleted too. */
  isWrong: boolean
}

/** Receives a part's content. It must copy what it needs synchronously, because the memory is released afterwards. */
type PartConsumer = (content: Uint8Array) => void

interface PendingPart {
  /** Resolves once the part has arrived and all `users` have been called. */
  readonly used: Promise<void>
  readonly users: PartConsumer[]
  readonly request: ScheduledObjectRead
}

/**
 * The rate limit for saving fully read parts to the disk cache. They may never be needed again, and a busy disk delays
 * producers, so parts beyond this rate are dropped.
 */
const SPENT_BYTES_PER_MS = 32 * 1024

/**
 * After this long, an unused read-ahead part no longer counts towards the read-ahead limit, because its reader has
 * stopped or is slow.
 */
const UNREAD_MS_MAX = 5_000

export class ObjectCache {
  readonly index = new PartIndex((part) => this.#has(part))
  readonly #options: ObjectCacheOptions
  readonly #requests: ObjectReadScheduler
  readonly #pending = new Map<string, PendingPart>()
  /** Least recently used first. */
  readonly #kept = new Map<string, CachedPart>()
  /** Parts that were read to their end, which are evicted first. */
  readonly #spent = new Map<string, CachedPart>()
  #keptBytes = 0
  #pendingBytes = 0
  /** The bytes being written from memory to disk, at most one part at a time. */
  #savingBytes = 0
  /** The earliest time at which the next fully read part may be saved to disk. */
  #spentFromMs = 0
  /** The read-ahead bytes that no reader has used yet, cached or in flight. */
  #unreadBytes = 0

  constructor(options: ObjectCacheOptions) {
    this.#options = options
    this.#requests = new ObjectReadScheduler(options.requestsMax)
    options.metrics.watch({
      memoryBytes: () => this.#keptBytes + this.#pendingBytes,
      diskBytes: () => options.files.bytes,
    })
  }

  isInMemory(part: ObjectPart): boolean {
    const key = keyOf(part)
    return this.#kept.has(key) || this.#spent.has(key)
  }

  /**
   * Fills `target` with the object's bytes from `position` on, which must lie in the part. Requests are queued fairly
   * by `caller`. Throws ObjectStoreError.
   */
  async read(part: ObjectPart, caller: string, target: Uint8Array, position: number): Promise<void> {
    const { metrics, files } = this.#options
    const at = position - part.from
    assert(at >= 0 && position + target.length <= part.to, 'a read beyond its part')
    const use: PartConsumer = (content) => target.set(content.subarray(at, at + target.length))
    const key = keyOf(part)
    const kept = this.#spent.get(key) ?? this.#kept.get(key)
    if (kept !== undefined) {
      metrics.found('memory')
      this.#use(key, kept)
      return use(kept.content)
    }
    // A file that cannot be read is removed, so the second attempt goes to the store.
    if (files.has(key))
      return (await files.read(key, target, at)) ? metrics.found('disk') : this.read(part, caller, target, position)
    if (!this.#pending.has(key)) metrics.missed()
    const { used, users, request } = this.#pending.get(key) ?? this.#fetch(key, part)
    users.push(use)
    if (request.begun) request.isAwaited = true
    else if (!request.isAwaited) this.#requests.addAwaited(caller, request)
    return this.#timed(used)
  }

  /** Prefetches a part that will be needed soon, as memory allows. */
  readAhead(part: ObjectPart, caller: string): void {
    if (this.#has(part)) return
    const { used, request } = this.#fetch(keyOf(part), part)
    // Ignore a failure, because a reader that needs the part fetches it again.
    used.catch(() => {})
    this.#requests.addAhead(caller, request)
  }

  /** Fetches a whole object of at most a few MB, without caching it. */
  fetch(name: string, caller: string): Promise<Uint8Array> {
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>()
    this.#requests.addAwaited(caller, {
      begun: false,
      isAwaited: true,
      hasRoom: () => true,
      refuse: () => reject(queueFullError()),
      run: () => this.#get(name).then(resolve, reject),
    })
    return this.#timed(promise)
  }

  /**
   * Marks a part as read, so that it is evicted first. Other readers may still use it. The bytes from `restFrom` on
   * become a new part.
   */
  markConsumed(part: ObjectPart, restFrom = part.to): void {
    const key = keyOf(part)
    const kept = this.#kept.get(key)
    if (kept === undefined || kept.isUnread) return
    this.#kept.delete(key)
    this.#spent.set(key, kept)
    const rest = { ...part, from: restFrom }
    if (restFrom >= part.to || this.#has(rest)) return
    this.#keep(keyOf(rest), rest, {
      content: new Uint8Array(kept.content.subarray(restFrom - part.from)),
      isUnread: false,
    })
    this.index.add(rest)
  }

  /** Evicts a corrupt part from memory and disk. */
  forget(part: ObjectPart): void {
    const key = keyOf(part)
    const kept = this.#spent.get(key) ?? this.#kept.get(key)
    if (kept !== undefined) {
      kept.isWrong = true
      this.#drop(key, kept)
    }
    void this.#options.files.remove(key)
  }

  get memoryBytes(): number {
    return this.#keptBytes + this.#pendingBytes
  }

  close(): void {
    this.#options.files.close()
  }

  #use(key: string, kept: CachedPart): void {
    this.#spent.delete(key)
    this.#kept.delete(key)
    this.#kept.set(key, kept)
    if (!kept.isUnread) return
    kept.isUnread = false
    this.#unreadBytes -= kept.content.length
    this.#requests.next()
  }

  #has(part: ObjectPart): boolean {
    const key = keyOf(part)
    return this.isInMemory(part) || this.#pending.has(key) || this.#options.files.has(key)
  }

  #fetch(key: string, part: ObjectPart): PendingPart {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const users: PartConsumer[] = []
    const bytes = part.to - part.from
    const end = (): void => void this.#pending.delete(key)
    const request: ScheduledObjectRead = {
      begun: false,
      isAwaited: false,
      hasRoom: () => this.#hasRoom(bytes, request.isAwaited),
      refuse: () => {
        end()
        reject(queueFullError())
      },
      run: async () => {
        const isUnread = !request.isAwaited
        this.#pendingBytes += bytes
        if (isUnread) this.#unreadBytes += bytes
        const fetched = await this.#getPart(part).catch((error: unknown) => {
          reject(error)
          return undefined
        })
        end()
        this.#pendingBytes -= bytes
        if (fetched === undefined) {
          if (isUnread) this.#unreadBytes -= bytes
          return
        }
        // A reader may have asked for the part while it was in flight.
        const isStillUnread = isUnread && !request.isAwaited
        if (isUnread && !isStillUnread) this.#unreadBytes -= bytes
        for (const use of users) use(fetched)
        this.#keep(key, part, { content: fetched, isUnread: isStillUnread })
        resolve()
      },
    }
    const pending = { used: promise, users, request }
    this.#pending.set(key, pending)
    this.index.add(part)
    return pending
  }

  async #getPart({ name, from, to }: ObjectPart): Promise<Uint8Array> {
    const content = await this.#get(name, { from, to })
    if (content.length === to - from) return content
    throw new ObjectStoreError(
      'corrupt',
      `a read of ${name} at byte ${from} returned ${content.length} bytes instead of ${to - from}`,
    )
  }

  async #get(name: string, range?: ByteRange): Promise<Uint8Array> {
    const content = await this.#options.store.get(name, range)
    this.#options.metrics.fetched(content.length)
    return content
  }

  async #timed<T>(content: Promise<T>): Promise<T> {
    const { clock, metrics } = this.#options
    const beganMs = clock.monotonicMs()
    try {
      return await content
    } finally {
      metrics.waited((clock.monotonicMs() - beganMs) / 1000)
    }
  }

  /**
   * Whether there is memory for `bytes` more, evicting parts if necessary. Requests in flight and unused read-ahead may
   * each take half of the memory.
   */
  #hasRoom(bytes: number, isAwaited: boolean): boolean {
    const { memoryBytesMax } = this.#options
    const half = memoryBytesMax / 2
    if (this.#pendingBytes + bytes > half) return false
    if (!isAwaited && this.#unreadBytes + bytes > half) {
      this.#giveUpUnread()
      if (this.#unreadBytes + bytes > half) return false
    }
    this.#evict(bytes)
    return this.#excess(bytes) <= 0
  }

  /**
   * Stops counting old read-ahead parts as unread. They stay cached while there is space, but no longer block further
   * read-ahead.
   */
  #giveUpUnread(): void {
    const nowMs = this.#options.clock.monotonicMs()
    for (const kept of this.#kept.values()) {
      if (!kept.isUnread || nowMs - kept.sinceMs < UNREAD_MS_MAX) continue
      kept.isUnread = false
      this.#unreadBytes -= kept.content.length
    }
  }

  #keep(key: string, part: ObjectPart, read: Pick<CachedPart, 'content' | 'isUnread'>): void {
    const sinceMs = this.#options.clock.monotonicMs()
    const kept = { part, sinceMs, isBeingSaved: false, isWrong: false, ...read }
    this.#kept.set(key, kept)
    this.#keptBytes += kept.content.length
    this.#evict()
  }

  #drop(key: string, kept: CachedPart): void {
    if (!this.#spent.delete(key) && !this.#kept.delete(key)) return
    this.#keptBytes -= kept.content.length
    if (kept.isUnread) this.#unreadBytes -= kept.content.length
    if (!kept.isBeingSaved) free(kept.content)
  }

  #excess(bytes: number): number {
    const staying = this.#keptBytes - this.#savingBytes
    return staying + this.#pendingBytes + bytes - this.#options.memoryBytesMax
  }

  #evict(bytes = 0): void {
    const { files, clock } = this.#options
    const nowMs = clock.monotonicMs()
    for (const all of [this.#spent, this.#kept]) {
      for (const [key, kept] of all) {
        if (this.#excess(bytes) <= 0) return
        if (kept.isBeingSaved) continue
        const isSpent = all === this.#spent
        const mayBeSaved = files.acceptsWrites && !files.has(key) && (!isSpent || nowMs >= this.#spentFromMs)
        if (mayBeSaved) this.#save(key, kept)
        // Drop the part only if it is fully read, already on disk, or cannot be saved. Otherwise it waits in memory for
        // the disk, to avoid a second fetch.
        else if (isSpent || files.has(key) || !files.isWorking) this.#drop(key, kept)
      }
    }
  }

  #save(key: string, kept: CachedPart): void {
    const { files, clock } = this.#options
    kept.isBeingSaved = true
    this.#savingBytes += kept.content.length
    if (this.#spent.has(key)) {
      this.#spentFromMs = clock.monotonicMs() + kept.content.length / SPENT_BYTES_PER_MS
    }
    void files.write(key, kept.content).then(() => {
      kept.isBeingSaved = false
      this.#savingBytes -= kept.content.length
      if (kept.isWrong) {
        void files.remove(key)
        free(kept.content)
      }
      this.#evict()
      this.#requests.next()
    })
  }
}

/**
 * Frees the buffer at once, because at several MB each, a gigabyte could pile up before the garbage collector runs. A
 * view into a larger buffer is left to the collector.
 */
function free({ buffer, byteLength }: Uint8Array): void {
  if (buffer instanceof ArrayBuffer && buffer.byteLength === byteLength) buffer.transfer(0)
}

const keyOf = ({ name, from, to }: ObjectPart): string => `${name} ${from} ${to}`

const queueFullError = (): ObjectStoreError =>
  new ObjectStoreError('unavailable', 'too many reads are waiting for the object store')
