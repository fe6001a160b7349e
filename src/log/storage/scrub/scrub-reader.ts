// Reads files for the scrub. The reads bypass the page cache, run one at a time at a limited rate, and share one
// buffer. A read error reaches the caller only if it persists while the rest of the disk works, so an outage of shared
// storage is not taken for damage (law R5 in docs/laws.md).

import { crc32c } from '#foundation/base/crc32c.ts'
import type { Disk, DiskFile } from '#foundation/env/disk.ts'
import type { Clock } from '#foundation/env/env.ts'
import { backoffMs, Deadline } from '#foundation/env/retry.ts'
import type { LoopScheduler } from '#foundation/env/scheduler/loop-scheduler.ts'
import { isDiskError, openUncached } from '../files.ts'
import { REREAD_BACKOFF, UNREADABLE_REPAIR_MS } from '../recovery/unreadable.ts'

/** Small enough that neither one read nor its CRC delays a request noticeably. */
const CHUNK_BYTES = 256 * 1024
/** What each disk operation is charged at least, so that the rate also limits the operations on small files. */
const OPERATION_BYTES = 16 * 1024
/** How far the reads may make up for timers that fired late. */
const CATCH_UP_MS = 20

export type ScrubbedFile = Pick<DiskFile, 'read' | 'size'>

export interface ScrubReaderOptions {
  readonly disk: Disk
  readonly clock: Clock
  readonly scheduler: LoopScheduler
  /** A file that always exists. If it can't be read either, the whole disk is out. */
  readonly canary: string
  readonly bytesPerSecond: () => number
  /** Waits, and throws as soon as the scrub is interrupted. */
  readonly wait: (ms: number) => Promise<void>
}

export class ScrubReader {
  readonly #options: ScrubReaderOptions
  #buffer: Uint8Array | undefined
  #nextReadMs = 0
  /** Whether the last file was read past the page cache. Undefined before the first. */
  isDirect: boolean | undefined

  constructor(options: ScrubReaderOptions) {
    this.#options = options
  }

  /** Runs `body` on the file, and again on a new descriptor after a read error. Fails with DiskError. */
  async use<T>(path: string, body: (file: ScrubbedFile) => Promise<T>): Promise<T> {
    const { clock, wait } = this.#options
    let badSector: Deadline | undefined
    for (let failures = 1; ; failures++) {
      try {
        return await this.#open(path, body)
      } catch (error) {
        if (!isDiskError(error, 'EIO')) throw error
        if (await this.#isDiskOut()) badSector = undefined
        else if ((badSector ??= new Deadline(clock, UNREADABLE_REPAIR_MS)).isExpired) throw error
      }
      await wait(backoffMs(REREAD_BACKOFF, failures))
    }
  }

  /**
   * Like `use`, for a file that can be replaced. Returns `missing` or `unreadable` instead of failing for those
   * reasons.
   */
  async tryUse<T>(path: string, body: (file: ScrubbedFile) => Promise<T>): Promise<T | 'missing' | 'unreadable'> {
    try {
      return await this.use(path, body)
    } catch (error) {
      if (isDiskError(error, 'ENOENT')) return 'missing'
      if (isDiskError(error, 'EIO')) return 'unreadable'
      throw error
    }
  }

  /** Reads the next chunk of the range. It is short at the end of the file, and valid until the next call. */
  async chunk(file: ScrubbedFile, from: number, to: number): Promise<Uint8Array> {
    this.#buffer ??= new Uint8Array(CHUNK_BYTES)
    const target = this.#buffer.subarray(0, Math.min(CHUNK_BYTES, to - from))
    return target.subarray(0, await file.read(target, from))
  }

  /** Continues the CRC-32C `crc` over a range of the file. Returns undefined if the file is too short. */
  async crc(
    file: ScrubbedFile,
    { from, to }: { readonly from: number; readonly to: number },
    crc = 0,
  ): Promise<number | undefined> {
    let sum = crc
    for (let at = from; at < to;) {
      const chunk = await this.chunk(file, at, to)
      if (chunk.length === 0) return undefined
      sum = crc32c(chunk, sum)
      at += chunk.length
    }
    return sum
  }

  /** Reads a whole small file. */
  bytesOf(path: string): Promise<Uint8Array | 'missing' | 'unreadable'> {
    return this.tryUse(path, async (file) => {
      const bytes = new Uint8Array(await file.size())
      return bytes.subarray(0, await file.read(bytes, 0))
    })
  }

  async #open<T>(path: string, body: (file: ScrubbedFile) => Promise<T>): Promise<T> {
    await this.#awaitTurn()
    const { file, isDirect } = await openUncached(this.#options.disk, path)
    this.isDirect = isDirect
    const read = async (target: Uint8Array, position: number): Promise<number> => {
      await this.#awaitTurn()
      const bytes = await file.read(target, position)
      this.#charge(Math.max(0, bytes - OPERATION_BYTES))
      await this.#options.scheduler.pace('scrub', bytes)
      return bytes
    }
    try {
      return await body({ read, size: () => file.size() })
    } finally {
      await file.close()
    }
  }

  async #isDiskOut(): Promise<boolean> {
    try {
      await this.#open(this.#options.canary, (file) => file.read(new Uint8Array(1), 0))
      return false
    } catch (error) {
      if (isDiskError(error, 'EIO')) return true
      if (isDiskError(error, 'ENOENT')) return false
      throw error
    }
  }

  async #awaitTurn(): Promise<void> {
    const { clock, wait } = this.#options
    await wait(this.#nextReadMs - clock.monotonicMs())
    this.#nextReadMs = Math.max(this.#nextReadMs, clock.monotonicMs() - CATCH_UP_MS)
    this.#charge(OPERATION_BYTES)
  }

  #charge(bytes: number): void {
    this.#nextReadMs += (1000 * bytes) / this.#options.bytesPerSecond()
  }
}
