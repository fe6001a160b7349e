// What readers fetched from the bucket, for all partitions of a node: ranges of objects, a few in memory and more on disk. Whoever asks for
// the same range at the same time shares one request. Objects never change, so nothing here grows old; and nothing here is trusted: who
// reads it checks it, and has it forgotten where it is wrong.
//
//   fetched → in memory → read to its end → on disk, if that has nothing else to do → gone

import type { Clock } from '../../env/env.ts'
import { type ByteRange, type ObjectStore, ObjectStoreError } from '../../objects/object-store.ts'
import type { CacheFiles } from './cache-files.ts'
import { type ObjectRequest, ObjectRequests } from './object-requests.ts'
import type { TierReadMetrics } from './read-metrics.ts'

/** Of an object whose size is known. */
export interface ObjectPart {
  readonly name: string
  readonly from: number
  /** Exclusive. */
  readonly to: number
}

export interface ObjectCacheOptions {
  readonly store: Pick<ObjectStore, 'get'>
  readonly files: CacheFiles
  readonly clock: Clock
  readonly metrics: TierReadMetrics
  readonly memoryBytesMax: number
  /** It may change. */
  readonly requestsMax: () => number
}

interface Kept {
  readonly part: ObjectPart
  readonly content: Uint8Array
  /** It was read ahead, and nobody has come for it yet. */
  isUnread: boolean
  readonly sinceMs: number
  isBeingSaved: boolean
  isWrong: boolean
}

/** Copies what it needs, at once: the memory is used for something else afterwards. */
export type UsePart = (content: Uint8Array) => void

interface Coming {
  /** It is here, and was used by all of these. */
  readonly used: Promise<void>
  readonly users: UsePart[]
  /** Undefined where it comes from the disk. */
  readonly request: ObjectRequest | undefined
}

/**
 * What was read to its end may never be wanted again, and a disk that is busy with it makes producers wait. So of what streams through
 * faster, only a part is kept.
 */
const SPENT_BYTES_PER_MS = 32 * 1024

/** Whoever it was read ahead for has stopped, or has time to have it from the disk. */
const UNREAD_MS_MAX = 5_000

export class ObjectCache {
  readonly #options: ObjectCacheOptions
  readonly #requests: ObjectRequests
  readonly #coming = new Map<string, Coming>()
  /** Least recently used first. */
  readonly #kept = new Map<string, Kept>()
  /** Of these everything was read: they go first. */
  readonly #spent = new Map<string, Kept>()
  #keptBytes = 0
  #comingBytes = 0
  /** On its way from memory to the disk: at most one part at a time. */
  #savingBytes = 0
  /** When a part that was read to its end may go to the disk again. */
  #spentFromMs = 0
  /** Read ahead: what is here and what is on its way. */
  #unreadBytes = 0

  constructor(options: ObjectCacheOptions) {
    this.#options = options
    this.#requests = new ObjectRequests(options.requestsMax)
    options.metrics.watch({
      memoryBytes: () => this.#keptBytes + this.#comingBytes,
      diskBytes: () => options.files.bytes,
    })
  }

  /** Whether reading it takes no more than memory. */
  isHere(part: ObjectPart): boolean {
    const key = keyOf(part)
    return this.#kept.has(key) || this.#spent.has(key)
  }

  /** Resolves once `use` was called. `caller`: those who ask take turns. Fails with ObjectStoreError. */
  async read(part: ObjectPart, caller: string, use: UsePart): Promise<void> {
    const { metrics } = this.#options
    const key = keyOf(part)
    const kept = this.#spent.get(key) ?? this.#kept.get(key)
    if (kept !== undefined) {
      metrics.found('memory')
      this.#use(key, kept)
      return use(kept.content)
    }
    const { used, users, request } = this.#coming.get(key) ?? this.#load(key, part, caller)
    users.push(use)
    if (request === undefined) return used
    if (request.begun) request.isAwaited = true
    else if (!request.isAwaited) this.#requests.addAwaited(caller, request)
    return this.#timed(used)
  }

  /** Fetches what will be wanted soon, as far as there is room for it. */
  readAhead(part: ObjectPart, caller: string): void {
    const key = keyOf(part)
    if (this.isHere(part) || this.#coming.has(key) || this.#options.files.has(key)) return
    const { used, request } = this.#fetch(key, part)
    // Whoever comes for it asks again.
    used.catch(() => {})
    if (request !== undefined) this.#requests.addAhead(caller, request)
  }

  /** A whole object, of some MB at most, which is not kept here. */
  fetch(name: string, caller: string): Promise<Uint8Array> {
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>()
    this.#requests.addAwaited(caller, {
      begun: false,
      isAwaited: true,
      hasRoom: () => true,
      refuse: () => reject(crowded()),
      run: () => this.#get(name).then(resolve, reject),
    })
    return this.#timed(promise)
  }

  /** Everything of it was read; others may still come for it. */
  spend(part: ObjectPart): void {
    const key = keyOf(part)
    const kept = this.#kept.get(key)
    if (kept === undefined || kept.isUnread) return
    this.#kept.delete(key)
    this.#spent.set(key, kept)
  }

  /** It is not what was written. */
  forget(part: ObjectPart): void {
    const key = keyOf(part)
    const kept = this.#spent.get(key) ?? this.#kept.get(key)
    if (kept !== undefined) {
      kept.isWrong = true
      this.#drop(key, kept)
    }
    void this.#options.files.remove(key)
  }

  close(): void {
    this.#options.files.close()
  }

  #use(key: string, kept: Kept): void {
    this.#spent.delete(key)
    this.#kept.delete(key)
    this.#kept.set(key, kept)
    if (!kept.isUnread) return
    kept.isUnread = false
    this.#unreadBytes -= kept.content.length
    this.#requests.next()
  }

  #load(key: string, part: ObjectPart, caller: string): Coming {
    const { files, metrics } = this.#options
    if (!files.has(key)) {
      metrics.missed()
      return this.#fetch(key, part)
    }
    const users: UsePart[] = []
    const used = files.read(key).then(async (saved) => {
      this.#coming.delete(key)
      if (saved === undefined) {
        await Promise.all(users.map((use) => this.read(part, caller, use)))
        return
      }
      metrics.found('disk')
      for (const use of users) use(saved)
      this.#keep(key, part, { content: saved, isUnread: false })
    })
    return this.#come(key, { used, users, request: undefined })
  }

  #fetch(key: string, part: ObjectPart): Coming {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const users: UsePart[] = []
    const bytes = part.to - part.from
    const end = (): void => void this.#coming.delete(key)
    const request: ObjectRequest = {
      begun: false,
      isAwaited: false,
      hasRoom: () => this.#hasRoom(bytes, request.isAwaited),
      refuse: () => {
        end()
        reject(crowded())
      },
      run: async () => {
        const isUnread = !request.isAwaited
        this.#comingBytes += bytes
        if (isUnread) this.#unreadBytes += bytes
        const fetched = await this.#getPart(part).catch((error: unknown) => {
          reject(error)
          return undefined
        })
        end()
        this.#comingBytes -= bytes
        if (fetched === undefined) {
          if (isUnread) this.#unreadBytes -= bytes
          return
        }
        // Somebody may have come for it while it was on its way.
        const isStillUnread = isUnread && !request.isAwaited
        if (isUnread && !isStillUnread) this.#unreadBytes -= bytes
        for (const use of users) use(fetched)
        this.#keep(key, part, { content: fetched, isUnread: isStillUnread })
        resolve()
      },
    }
    return this.#come(key, { used: promise, users, request })
  }

  #come(key: string, coming: Coming): Coming {
    this.#coming.set(key, coming)
    return coming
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

  /** Half of the memory is for what comes, and half for what is read ahead, so that neither drives out what is being read. */
  #hasRoom(bytes: number, isAwaited: boolean): boolean {
    const { memoryBytesMax } = this.#options
    const half = memoryBytesMax / 2
    if (this.#comingBytes + bytes > half) return false
    if (!isAwaited && this.#unreadBytes + bytes > half) {
      this.#giveUpUnread()
      if (this.#unreadBytes + bytes > half) return false
    }
    this.#makeRoom(bytes)
    return this.#excess(bytes) <= 0
  }

  /** It stays while there is room, but nobody is kept from reading ahead by it. */
  #giveUpUnread(): void {
    const nowMs = this.#options.clock.monotonicMs()
    for (const kept of this.#kept.values()) {
      if (!kept.isUnread || nowMs - kept.sinceMs < UNREAD_MS_MAX) continue
      kept.isUnread = false
      this.#unreadBytes -= kept.content.length
    }
  }

  #keep(key: string, part: ObjectPart, read: Pick<Kept, 'content' | 'isUnread'>): void {
    const sinceMs = this.#options.clock.monotonicMs()
    const kept = { part, sinceMs, isBeingSaved: false, isWrong: false, ...read }
    this.#kept.set(key, kept)
    this.#keptBytes += kept.content.length
    this.#makeRoom()
  }

  #drop(key: string, kept: Kept): void {
    if (!this.#spent.delete(key) && !this.#kept.delete(key)) return
    this.#keptBytes -= kept.content.length
    if (kept.isUnread) this.#unreadBytes -= kept.content.length
    if (!kept.isBeingSaved) free(kept.content)
  }

  #excess(bytes: number): number {
    const staying = this.#keptBytes - this.#savingBytes
    return staying + this.#comingBytes + bytes - this.#options.memoryBytesMax
  }

  #makeRoom(bytes = 0): void {
    const { files, clock } = this.#options
    const nowMs = clock.monotonicMs()
    for (const all of [this.#spent, this.#kept]) {
      for (const [key, kept] of all) {
        if (this.#excess(bytes) <= 0) return
        if (kept.isBeingSaved) continue
        const isSpent = all === this.#spent
        const mayBeSaved = files.takes && !files.has(key) && (!isSpent || nowMs >= this.#spentFromMs)
        if (mayBeSaved) this.#save(key, kept)
        // What is still to be read waits for the disk rather than to be fetched again.
        else if (isSpent || files.has(key) || !files.isWorking) this.#drop(key, kept)
      }
    }
  }

  #save(key: string, kept: Kept): void {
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
      this.#makeRoom()
      this.#requests.next()
    })
  }
}

/**
 * Gives its memory back at once: of some MB a time, a gigabyte would come together before the garbage collector looks. What is only a part
 * of some memory is left to that.
 */
function free({ buffer, byteLength }: Uint8Array): void {
  if (buffer instanceof ArrayBuffer && buffer.byteLength === byteLength) buffer.transfer(0)
}

const keyOf = ({ name, from }: ObjectPart): string => `${name} ${from}`

const crowded = (): ObjectStoreError =>
  new ObjectStoreError('unavailable', 'too many reads are waiting for the object store')
