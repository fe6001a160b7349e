// Implements the `Disk` interface with node:fs.
//
// A lane is an operation's priority class. Acknowledgements wait for the `commit` lane, so it starts at once, while the
// `background` lane is queued.

import * as fs from 'node:fs'
import { dirname } from 'node:path'
import {
  DiskError,
  type DirectoryEntry,
  type Disk,
  type DiskFile,
  type DiskLane,
  type EntryKind,
  type OpenMode,
  type OpenOptions,
} from '../../disk.ts'
import { retry } from '../../retry.ts'
import { NodeClock, NodeTimers } from '../node-clock.ts'
import { DirectReads } from './direct-reads.ts'
import { DIRECT_OPEN } from './disk-error.ts'
import { lockFile } from './disk-lock.ts'
import type { ActivityMeter } from '../host/node-activity.ts'
import { NodeFile } from './node-file.ts'
import { DiskPool, type Callback } from './pool.ts'
import { threadShares } from '../host/threads.ts'

const { O_CREAT, O_DIRECT, O_DIRECTORY, O_DSYNC, O_EXCL, O_RDONLY, O_RDWR, S_IRWXO, S_IXOTH } = fs.constants
const OPEN_FLAGS: Readonly<Record<OpenMode, number>> = {
  read: O_RDONLY,
  direct: O_RDONLY | O_DIRECT,
  write: O_RDWR,
  create: O_RDWR | O_CREAT | O_EXCL,
}

/**
 * The open flag that makes each write durable without a separate fdatasync. Used only on Linux, because elsewhere
 * O_DSYNC is missing or may leave the bytes in the drive's cache (macOS).
 */
const WRITE_THROUGH = process.platform === 'linux' ? O_DSYNC : 0

const FILE_MODE = 0o640
const DIRECTORY_MODE = 0o770

const DESCRIPTOR_RETRIES = {
  delay: { firstMs: 10, maxMs: 500 },
  timeoutMs: 60_000,
  isRetriable: (error: unknown): boolean => error instanceof DiskError && error.code === 'EMFILE',
}

export class NodeDisk implements Disk {
  readonly #time = { clock: new NodeClock(), timers: new NodeTimers() }
  readonly #pool: DiskPool
  /** Created on first use. Null if the platform lacks direct I/O. */
  #direct: DirectReads | null | undefined

  constructor(meter?: ActivityMeter) {
    this.#pool = new DiskPool(threadShares(), meter)
  }

  async open(path: string, mode: OpenMode, options: OpenOptions = {}): Promise<DiskFile> {
    if (mode === 'direct') return this.#openDirect(path)
    const lane = options.lane ?? 'background'
    const isWrittenDurably = lane === 'commit' || options.isWrittenDurably === true
    const through = isWrittenDurably && mode !== 'read' ? WRITE_THROUGH : 0
    const fd = await this.#withDescriptor<number>({ lane, operation: 'open', path }, (done) =>
      fs.open(path, OPEN_FLAGS[mode] | through, FILE_MODE, done),
    )
    return new NodeFile(this.#pool, { lane, path }, { fd, writesThrough: through !== 0 })
  }

  async #openDirect(path: string): Promise<DiskFile> {
    if (this.#direct === undefined) this.#direct = DirectReads.create(this.#pool) ?? null
    const direct = this.#direct
    if (direct === null) throw new DiskError('UNSUPPORTED', DIRECT_OPEN, path, 'this platform lacks direct I/O')
    const fd = await this.#withDescriptor<number>({ operation: DIRECT_OPEN, path }, (done) =>
      fs.open(path, OPEN_FLAGS.direct, done),
    )
    const file = new NodeFile(this.#pool, { lane: 'background', path }, { fd, writesThrough: false, direct })
    try {
      // Some file systems accept the flag, and reject only the reads.
      await file.read(new Uint8Array(1), 0)
    } catch (error) {
      // Other errors may concern only the first block, and the caller's own reads will report them.
      if (!(error instanceof DiskError) || error.code !== 'UNSUPPORTED') return file
      await file.close()
      throw error
    }
    return file
  }

  async list(path: string): Promise<DirectoryEntry[]> {
    const found = await this.#withDescriptor<fs.Dirent[]>({ operation: 'list', path }, (done) =>
      fs.readdir(path, { withFileTypes: true }, done),
    )
    return found
      .map((entry): DirectoryEntry => ({ name: entry.name, kind: kindOf(entry) }))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  async scan(path: string, visit: (entry: DirectoryEntry) => void): Promise<void> {
    const directory = await this.#withDescriptor<fs.Dir>({ operation: 'list', path }, (done) =>
      fs.opendir(path, { bufferSize: SCANNED_ENTRIES }, done),
    )
    try {
      for (let count = SCANNED_ENTRIES; count === SCANNED_ENTRIES;) {
        const found = await this.#run<fs.Dirent[]>('list', path, (done) => readEntries(directory, [], done))
        for (const entry of found) visit({ name: entry.name, kind: kindOf(entry) })
        count = found.length
      }
    } finally {
      await this.#run<void>('close', path, (done) => directory.close(done))
    }
  }

  async stat(path: string): Promise<{ readonly kind: EntryKind; readonly bytes: number } | undefined> {
    const stats = await this.#stats(path)
    return stats && { kind: kindOf(stats), bytes: stats.size }
  }

  async modifiedMs(path: string): Promise<number | undefined> {
    return (await this.#stats(path))?.mtimeMs
  }

  async fileId(path: string): Promise<number | undefined> {
    return (await this.#stats(path))?.ino
  }

  checkWritable(path: string): Promise<void> {
    const mode = fs.constants.R_OK | fs.constants.W_OK
    return this.#run<void>('access', path, (done) => fs.access(path, mode, (error) => done(error, undefined)))
  }

  async #stats(path: string): Promise<fs.Stats | undefined> {
    try {
      return await this.#run<fs.Stats>('stat', path, (done) => fs.stat(path, done))
    } catch (error) {
      if (error instanceof DiskError && error.code === 'ENOENT') return undefined
      throw error
    }
  }

  /** Avoids Node's `recursive` option, which loops forever if a parent exists but refuses new entries (/proc). */
  async makeDirectory(path: string, { isPrivate = false }: { readonly isPrivate?: boolean } = {}): Promise<void> {
    const mode = isPrivate ? 0o700 : DIRECTORY_MODE
    if (await this.#madeDirectory(path, mode)) return
    await this.makeDirectory(dirname(path))
    if (await this.#madeDirectory(path, mode)) return
    throw new DiskError('ENOENT', 'makeDirectory', path, 'nothing can be created there')
  }

  /** Creates one directory. Returns false if its parent is missing, or if another process has just removed it. */
  async #madeDirectory(path: string, mode: number): Promise<boolean> {
    try {
      await this.#run<void>('makeDirectory', path, (done) => fs.mkdir(path, mode, (error) => done(error, undefined)))
      return true
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      if (error.code === 'ENOENT' && dirname(path) !== path) return false
      if (error.code !== 'EEXIST') throw error
      const found = await this.stat(path)
      if (found !== undefined && found.kind !== 'directory') throw error
      return found !== undefined
    }
  }

  async closeToOthers(path: string): Promise<boolean> {
    const modeOf = async (of: string): Promise<number> => (await this.#stats(of))?.mode ?? 0
    const mode = await modeOf(path)
    if ((mode & S_IRWXO) === 0) return true
    try {
      await this.#run<void>('chmod', path, (done) => fs.chmod(path, mode & ~S_IRWXO, (error) => done(error, undefined)))
    } catch (error) {
      // `OTHER` includes ENOTSUP and ENOSYS, from file systems that have no modes.
      if (!(error instanceof DiskError) || (error.code !== 'EACCES' && error.code !== 'OTHER')) throw error
    }
    if (((await modeOf(path)) & S_IRWXO) === 0) return true
    // A directory above it may keep others out.
    let above = await this.#run<string>('realpath', path, (done) => fs.realpath(path, done))
    while (above !== dirname(above)) {
      above = dirname(above)
      if (((await modeOf(above)) & S_IXOTH) === 0) return true
    }
    return false
  }

  rename(from: string, to: string): Promise<void> {
    return this.#run<void>('rename', from, (done) => fs.rename(from, to, (error) => done(error, undefined)))
  }

  unlink(path: string): Promise<void> {
    return this.#run<void>('unlink', path, (done) => fs.unlink(path, (error) => done(error, undefined)))
  }

  removeDirectory(path: string): Promise<void> {
    return this.#run<void>('removeDirectory', path, (done) => fs.rmdir(path, (error) => done(error, undefined)))
  }

  async syncDirectory(path: string): Promise<void> {
    const fd = await this.#withDescriptor<number>({ operation: 'syncDirectory', path }, (done) =>
      fs.open(path, O_RDONLY | O_DIRECTORY, done),
    )
    try {
      await this.#run<void>('syncDirectory', path, (done) => fs.fsync(fd, (error) => done(error, undefined)))
    } finally {
      await this.#run<void>('syncDirectory', path, (done) => fs.close(fd, (error) => done(error ?? null, undefined)))
    }
  }

  async freeBytes(path: string): Promise<number> {
    const stats = await this.#run<fs.StatsFs>('freeBytes', path, (done) => fs.statfs(path, done))
    // The counts are of fragments. `bsize` can be 256 times larger, as on virtiofs.
    return stats.bavail * stats.frsize
  }

  async sizeBytes(path: string): Promise<number> {
    const stats = await this.#run<fs.StatsFs>('sizeBytes', path, (done) => fs.statfs(path, done))
    return stats.blocks * stats.frsize
  }

  async lock(path: string): Promise<{ release(): Promise<void> }> {
    // Check the directory first, because SQLite would report its absence only as "unable to open database file".
    const parent = await this.stat(dirname(path))
    if (parent === undefined) {
      throw new DiskError('ENOENT', 'lock', path, 'its directory does not exist')
    }
    const held = lockFile(path)
    // oxlint-disable-next-line require-await -- the `Disk` interface requires a promise
    return { release: async () => held.release() }
  }

  /** Runs a call that needs a new file descriptor, and waits while there is none, as during a burst of connections. */
  #withDescriptor<T>(
    {
      lane = 'background',
      operation,
      path,
    }: { readonly lane?: DiskLane; readonly operation: string; readonly path: string },
    start: (done: Callback<T>) => void,
  ): Promise<T> {
    return retry(this.#time, DESCRIPTOR_RETRIES, () => this.#pool.run(lane, operation, path, start))
  }

  #run<T>(operation: string, path: string, start: (done: Callback<T>) => void): Promise<T> {
    return this.#pool.run('background', operation, path, start)
  }
}

/** A scan gives up its place in the thread pool after this many entries. */
const SCANNED_ENTRIES = 1024

function readEntries(directory: fs.Dir, found: fs.Dirent[], done: Callback<fs.Dirent[]>): void {
  directory.read((error, entry) => {
    if (error === null && entry !== null && found.push(entry) < SCANNED_ENTRIES) readEntries(directory, found, done)
    else done(error, found)
  })
}

function kindOf(entry: { isDirectory(): boolean }): EntryKind {
  return entry.isDirectory() ? 'directory' : 'file'
}
