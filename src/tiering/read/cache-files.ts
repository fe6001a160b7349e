// Ranges of objects on this node's disk, so that they need not be fetched again. Nothing here is ever synced, and a start empties the
// folder: what is read back is checked by who reads it, as what comes from the bucket is. Records that clients write need the disk more:
// the files go before it is short of room.

import { messageOfError } from '../../base/error-text.ts'
import type { Disk } from '../../env/disk.ts'
import type { Env, Timer } from '../../env/env.ts'
import { isDiskError, unlinkIfThere } from '../../storage/files.ts'

type CacheEnv = Pick<Env, 'disk' | 'timers' | 'log'>

export interface CacheFilesOptions {
  /** Absolute; made where it is missing. Nothing else may be in it. */
  readonly directory: string
  readonly bytesMax: number
  /** What the file system must have free beside the files. Default: `FREE_BYTES_MIN`. */
  readonly freeBytesMin?: number
}

interface CacheFile {
  readonly path: string
  readonly bytes: number
}

/** Four times what storage keeps free for itself. */
const FREE_BYTES_MIN = 1024 ** 3
/** How often the free room is looked at while there are files. */
const LOOK_MS = 2_000
/** After a failure. */
const PAUSE_MS = 30_000

export class CacheFiles {
  readonly #env: CacheEnv
  readonly #options: Required<CacheFilesOptions>
  /** Least recently used first. */
  readonly #files = new Map<string, CacheFile>()
  #bytes = 0
  #names = 0
  /** Whether it writes, or must not. */
  #isBusy = true
  /** Of what another process left. */
  #isEmptied = false
  #look: Timer | undefined
  #pause: Timer | undefined
  #closed = false

  constructor(env: CacheEnv, options: CacheFilesOptions) {
    this.#env = env
    this.#options = { freeBytesMin: FREE_BYTES_MIN, ...options }
  }

  /** Removes what another process left. Until then nothing is written. Never rejects. */
  async open(): Promise<void> {
    const { disk } = this.#env
    const { directory, bytesMax } = this.#options
    try {
      await disk.makeDirectory(directory, { isPrivate: true })
      for (const { name } of await disk.list(directory)) {
        if (this.#closed) return
        await disk.unlink(`${directory}/${name}`)
      }
      this.#isEmptied = true
      this.#isBusy = bytesMax === 0
    } catch (error) {
      this.#failed(error)
    }
  }

  get bytes(): number {
    return this.#bytes
  }

  has(key: string): boolean {
    return this.#files.has(key)
  }

  /** Whether it would write now. A cache need not keep everything, and one write at a time leaves the disk to others. */
  get takes(): boolean {
    return !this.#isBusy && !this.#closed
  }

  /** It takes something, now or soon. */
  get isWorking(): boolean {
    return this.#isEmptied && this.#pause === undefined && !this.#closed && this.#options.bytesMax > 0
  }

  /** Only while it `takes`. Never rejects; what there is no room for is not kept. */
  async write(key: string, content: Uint8Array): Promise<void> {
    const { disk } = this.#env
    const { directory, bytesMax } = this.#options
    const path = `${directory}/${this.#names++}`
    this.#isBusy = true
    try {
      await this.#makeRoom(bytesMax - content.length)
      if (!(await this.#isRoomy(content.length))) return
      await writeNew(disk, path, content)
      this.#files.set(key, { path, bytes: content.length })
      this.#bytes += content.length
      this.#look ??= this.#env.timers.after(LOOK_MS, () => void this.#lookForRoom())
      if (this.#pause === undefined) this.#isBusy = false
    } catch (error) {
      await unlinkIfThere(disk, path).catch(() => {})
      this.#failed(error)
    }
  }

  /** Undefined where it is not there, or can't be read. Never rejects. */
  async read(key: string): Promise<Uint8Array | undefined> {
    const found = this.#files.get(key)
    if (found === undefined) return undefined
    this.#files.delete(key)
    this.#files.set(key, found)
    try {
      const file = await this.#env.disk.open(found.path, 'read')
      try {
        const content = new Uint8Array(found.bytes)
        if ((await file.read(content, 0)) === found.bytes) return content
      } finally {
        await file.close()
      }
    } catch (error) {
      // It may have made room meanwhile.
      if (!isDiskError(error, 'ENOENT')) this.#failed(error)
    }
    await this.remove(key)
    return undefined
  }

  /** Never rejects. */
  async remove(key: string): Promise<void> {
    const found = this.#files.get(key)
    if (found === undefined) return
    this.#files.delete(key)
    this.#bytes -= found.bytes
    try {
      await unlinkIfThere(this.#env.disk, found.path)
    } catch (error) {
      this.#failed(error)
    }
  }

  close(): void {
    this.#closed = true
    this.#look?.cancel()
    this.#pause?.cancel()
  }

  async #makeRoom(bytesMax: number): Promise<void> {
    for (const key of this.#files.keys()) {
      if (this.#bytes <= bytesMax) return
      await this.remove(key)
    }
  }

  /** Whether the file system has room for so much more; gives up files until it has. */
  async #isRoomy(bytes: number): Promise<boolean> {
    const { directory, freeBytesMin } = this.#options
    const missing = freeBytesMin + bytes - (await this.#env.disk.freeBytes(directory))
    if (missing <= 0) return true
    await this.#makeRoom(Math.max(0, this.#bytes - missing))
    this.#rest()
    return false
  }

  async #lookForRoom(): Promise<void> {
    try {
      await this.#isRoomy(0)
    } catch (error) {
      this.#failed(error)
    }
    this.#look =
      this.#files.size === 0 || this.#closed
        ? undefined
        : this.#env.timers.after(LOOK_MS, () => void this.#lookForRoom())
  }

  #failed(error: unknown): void {
    if (this.#closed) return
    if (this.#pause === undefined && !isDiskError(error, 'ENOSPC')) {
      this.#env.log.warn('the tiered read cache cannot write to disk', { error: messageOfError(error) })
    }
    this.#rest()
  }

  #rest(): void {
    if (this.#closed) return
    this.#isBusy = true
    this.#pause?.cancel()
    this.#pause = this.#env.timers.after(PAUSE_MS, () => {
      this.#pause = undefined
      if (this.#isEmptied) this.#isBusy = false
      else void this.open()
    })
  }
}

async function writeNew(disk: Disk, path: string, content: Uint8Array): Promise<void> {
  const file = await disk.open(path, 'create')
  try {
    await file.write([content], 0)
  } finally {
    await file.close()
  }
}
