// An object store in a local directory, or in one that nodes share over NFS. An object is written under a temporary
// name, synced and then renamed, so a partial object is never visible, even after a power failure.
//
// Objects hold records in clear text, so the store closes each top-level folder that it writes to for other users. The
// root stays as it is, because it may hold the operator's other files.

import { assert } from '#foundation/base/assert.ts'
import { type Disk, DiskError, type DiskFile } from '#foundation/env/disk.ts'
import type { Clock, Env, Random } from '#foundation/env/env.ts'
import { DirectoryLister } from './directory-list.ts'
import { checkObjectName } from './checked-name.ts'
import {
  type ByteRange,
  GET_BYTES_MAX,
  type ObjectBody,
  type ObjectList,
  type ObjectStore,
  ObjectStoreError,
  type ObjectStoreErrorCode,
  LIST_PAGE_OBJECTS_MAX,
  BODY_READ_BYTES_MAX,
} from './object-store.ts'
import { readBodyRange } from './object-body.ts'

/**
 * Directory for temporary files. It cannot clash with an object, because no segment of an object name begins with a
 * dot.
 */
const UNFINISHED = '.unfinished'
/** No write takes this long, so an older temporary file was left by a process that died. */
const UNFINISHED_MS_MAX = 24 * 3_600_000
const SWEEP_INTERVAL_MS = 6 * 3_600_000
/** Clock differences below this are ignored, because file systems round timestamps and a write takes time. */
const CLOCK_SKEW_TOLERANCE_MS = 10_000
/**
 * Rename attempts. Another node may remove a directory that has just become empty while this node is about to use it.
 */
const RENAME_ATTEMPTS_MAX = 10

const PERMISSIONS_ADVICE =
  "; check the directory's owner and mode, and under systemd the unit's ReadWritePaths and UMask (docs/operations/object-stores.md)"

export class DirectoryStore implements ObjectStore {
  readonly #root: string
  readonly #disk: Disk
  readonly #clock: Clock
  readonly #random: Random
  readonly #pageObjects: number
  readonly #lister: DirectoryLister
  /** The top-level folders that other users are known to have no access to. */
  readonly #closed = new Set<string>()
  #sweepAtMs = -Infinity
  /** How far the clock of the file server is ahead of ours, as of the last sweep; 0 while they agree. */
  #aheadMs = 0

  /**
   * `root` must be absolute and must already exist. If it were created, a missing mount would send objects to the wrong
   * disk.
   */
  constructor(
    root: string,
    env: Pick<Env, 'disk' | 'clock' | 'random'>,
    options: { readonly pageObjects?: number } = {},
  ) {
    assert(root.startsWith('/'), () => `${root} is not absolute`)
    this.#root = root.replace(/\/+$/, '')
    this.#disk = env.disk
    this.#clock = env.clock
    this.#random = env.random
    this.#lister = new DirectoryLister(env.disk)
    this.#pageObjects = options.pageObjects ?? LIST_PAGE_OBJECTS_MAX
  }

  put(name: string, body: ObjectBody): Promise<void> {
    return this.#withStoreErrors(`write ${name}`, async () => {
      checkObjectName(name)
      const unfinished = `${this.#root}/${UNFINISHED}/${this.#randomText()}`
      const file = await this.#create(unfinished)
      try {
        try {
          await this.#closeToOthers(`${this.#root}/${UNFINISHED}`)
          await this.#sweep(unfinished)
          await copyTo(file, body)
          await file.sync()
        } finally {
          await file.close()
        }
        await this.#renameIntoPlace(unfinished, name)
        await this.#confirm(name, body.bytes)
      } catch (error) {
        // If the removal fails too, a later sweep deletes the file.
        await this.#remove(unfinished).catch(() => {})
        throw error
      }
    })
  }

  get(name: string, range?: ByteRange): Promise<Uint8Array> {
    return this.#withStoreErrors(
      `read ${name}`,
      async () => {
        checkObjectName(name)
        const file = await this.#disk.open(`${this.#root}/${name}`, 'read')
        try {
          const size = await file.size()
          const from = Math.min(range?.from ?? 0, size)
          const bytes = Math.max(0, Math.min(range?.to ?? size, size) - from)
          if (bytes > GET_BYTES_MAX) {
            throw new ObjectStoreError(
              'refused',
              `read ${name}: ${bytes} bytes exceed the limit of ${GET_BYTES_MAX} for one read`,
            )
          }
          const target = new Uint8Array(bytes)
          const read = await file.read(target, from)
          if (read === bytes) return target
          throw new ObjectStoreError('unavailable', `read ${name}: got ${read} of ${bytes} bytes`)
        } finally {
          await file.close()
        }
      },
      'not-found',
    )
  }

  async delete(names: readonly string[]): Promise<void> {
    names.forEach(checkObjectName)
    for (const name of names) {
      await this.#withStoreErrors(`delete ${name}`, async () => {
        await this.#remove(`${this.#root}/${name}`)
        await this.#removeEmpty(name)
      })
    }
  }

  list(prefix: string, after = ''): Promise<ObjectList> {
    return this.#withStoreErrors('list objects', async () => {
      await this.#checkRoot()
      const { objects, more } = await this.#lister.list({
        root: this.#root,
        prefix,
        after,
        pageObjects: this.#pageObjects,
      })
      // Check the root again, because an unmount during the listing would have left it incomplete.
      await this.#checkRoot()
      const aheadMs = this.#aheadMs
      return { objects: objects.map((object) => ({ ...object, modifiedMs: object.modifiedMs - aheadMs })), more }
    })
  }

  async #create(path: string): Promise<DiskFile> {
    const directory = `${this.#root}/${UNFINISHED}`
    try {
      return await this.#disk.open(path, 'create')
    } catch (error) {
      if (!isMissing(error)) throw error
      await this.#checkRoot()
      await this.#disk.makeDirectory(directory)
      return this.#disk.open(path, 'create')
    }
  }

  async #renameIntoPlace(unfinished: string, name: string): Promise<void> {
    const directories = parentsOf(name).map((parent) => `${this.#root}${parent}`)
    for (let tries = 1; ; tries++) {
      try {
        // Check the root first. If the file system is unmounted, `makeDirectory` would recreate the root on the local
        // disk.
        await this.#checkRoot()
        await this.#disk.makeDirectory(directories[0]!)
        if (directories.length > 1) await this.#closeToOthers(directories.at(-2)!)
        await this.#disk.rename(unfinished, `${this.#root}/${name}`)
        // A new directory is durable only once its parent is synced, so sync every ancestor, whichever node created it.
        for (const directory of directories) await this.#disk.syncDirectory(directory)
        return
      } catch (error) {
        if (!isMissing(error) || tries === RENAME_ATTEMPTS_MAX) throw error
      }
    }
  }

  async #closeToOthers(folder: string): Promise<void> {
    if (this.#closed.has(folder)) return
    if (!(await this.#disk.closeToOthers(folder))) {
      throw new ObjectStoreError(
        'refused',
        `every user of this machine can read ${folder}, and its mode can't be changed: run "chmod o-rwx" on it as its ` +
          'owner, or mount its file system without access for others, as with dir_mode=0770',
      )
    }
    this.#closed.add(folder)
  }

  async #confirm(name: string, bytes: number): Promise<void> {
    const found = await this.#disk.stat(`${this.#root}/${name}`)
    if (found?.kind === 'file' && found.bytes === bytes) return
    const defect = found === undefined ? 'does not exist' : `has ${found.bytes} bytes instead of ${bytes}`
    throw new ObjectStoreError('unavailable', `write ${name}: the file ${defect} afterwards`)
  }

  async #remove(path: string): Promise<void> {
    try {
      await this.#disk.unlink(path)
    } catch (error) {
      if (!isMissing(error)) throw error
      await this.#checkRoot()
    }
  }

  /** Removes the parent directories of a deleted object that are now empty. */
  async #removeEmpty(name: string): Promise<void> {
    for (const parent of parentsOf(name).slice(0, -1)) {
      try {
        await this.#disk.removeDirectory(`${this.#root}${parent}`)
      } catch (error) {
        if (error instanceof DiskError && error.code === 'ENOTEMPTY') return
        if (!isMissing(error)) throw error
      }
    }
  }

  /**
   * Removes temporary files of processes that died while writing. `fresh` was just created, so its mtime is the file
   * server's current time.
   */
  async #sweep(fresh: string): Promise<void> {
    if (this.#clock.monotonicMs() < this.#sweepAtMs) return
    const serverMs = await this.#disk.modifiedMs(fresh)
    if (serverMs === undefined) return
    this.#sweepAtMs = this.#clock.monotonicMs() + SWEEP_INTERVAL_MS
    const aheadMs = Math.round(serverMs - this.#clock.nowMs())
    this.#aheadMs = Math.abs(aheadMs) < CLOCK_SKEW_TOLERANCE_MS ? 0 : aheadMs
    const directory = `${this.#root}/${UNFINISHED}`
    for (const { name, kind } of await this.#disk.list(directory)) {
      // Skip dot files: an NFS client renames a deleted file that is still open to `.nfs…`, and later removes that file
      // itself.
      if (kind !== 'file' || name.startsWith('.')) continue
      const path = `${directory}/${name}`
      const modifiedMs = (await this.#disk.modifiedMs(path)) ?? Infinity
      if (modifiedMs < serverMs - UNFINISHED_MS_MAX) await this.#remove(path)
    }
  }

  async #checkRoot(): Promise<void> {
    const found = await this.#disk.stat(this.#root)
    if (found?.kind === 'directory') return
    throw new ObjectStoreError(
      'unavailable',
      `there is no directory ${this.#root}: create it, or mount its file system`,
    )
  }

  /**
   * Runs `work` and maps disk errors to ObjectStoreError. `whatMissing` is the code for a missing path other than the
   * root.
   */
  async #withStoreErrors<T>(
    what: string,
    work: () => Promise<T>,
    whatMissing: ObjectStoreErrorCode = 'unavailable',
  ): Promise<T> {
    try {
      return await work()
    } catch (error) {
      // Only errors for paths under the root are store errors. Others come from reading the body, and are rethrown
      // unchanged.
      if (!(error instanceof DiskError) || !`${error.path}/`.startsWith(`${this.#root}/`)) throw error
      if (error.code === 'ENOENT') await this.#checkRoot()
      const advice = error.code === 'EACCES' ? PERMISSIONS_ADVICE : ''
      throw new ObjectStoreError(codeOf(error, whatMissing), `${what}: ${error.message}${advice}`)
    }
  }

  #randomText(): string {
    return Buffer.from(this.#random.bytes(16)).toString('hex')
  }
}

/**
 * Sync interval while writing an object. The node's journal may share the disk, and its syncs queue behind dirty pages:
 * flushing a whole segment at once would stall producers for a quarter of a second.
 */
const SYNC_INTERVAL_BYTES = 4 * BODY_READ_BYTES_MAX

async function copyTo(file: DiskFile, body: ObjectBody): Promise<void> {
  for (let from = 0; from < body.bytes; from += BODY_READ_BYTES_MAX) {
    const to = Math.min(from + BODY_READ_BYTES_MAX, body.bytes)
    await file.write(await readBodyRange(body, { from, to }), from)
    if (to % SYNC_INTERVAL_BYTES === 0) await file.sync()
  }
}

/** Returns the parent directories of an object, nearest first. The last is '', the root. */
function parentsOf(name: string): readonly string[] {
  const words = name.split('/')
  return words.map((_, i) =>
    words
      .slice(0, words.length - 1 - i)
      .map((word) => `/${word}`)
      .join(''),
  )
}

const isMissing = (error: unknown): boolean => error instanceof DiskError && error.code === 'ENOENT'

function codeOf({ code }: DiskError, whatMissing: ObjectStoreErrorCode): ObjectStoreErrorCode {
  if (code === 'ENOENT') return whatMissing
  return code === 'EACCES' || code === 'ENOTDIR' || code === 'ENAMETOOLONG' ? 'refused' : 'unavailable'
}
