// Measures the disk operations of the data directory. It measures the lack of progress and not the latency, which would
// also grow with a long queue in front of a healthy disk.
//
// The results feed the health monitor. Files in the `commit` disk lane are those that acknowledgements wait for.

import { type Disk, DiskError, type DiskFile } from '#foundation/env/disk.ts'
import type { Clock } from '#foundation/env/env.ts'
import { SEVERE_DISK_MS } from './symptoms.ts'

/** One operation that takes this long hangs, even if others complete. */
const HUNG_MS = 15_000

class ProgressMeter {
  readonly #clock: Clock
  /** In the order in which the operations began. */
  readonly #pending = new Set<{ readonly sinceMs: number }>()
  /** When an operation last completed, or began on an idle disk. */
  #progressMs = 0
  #longestWaitMs: number | undefined
  #hasFailed = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  track<T>(operation: Promise<T>): Promise<T> {
    const entry = { sinceMs: this.#clock.monotonicMs() }
    if (this.#pending.size === 0) this.#progressMs = entry.sinceMs
    this.#pending.add(entry)
    return operation.then(
      (result) => {
        this.#completed(entry)
        return result
      },
      (error: unknown) => {
        this.#completed(entry)
        if (error instanceof DiskError && error.code === 'EIO') this.#hasFailed = true
        throw error
      },
    )
  }

  /** Describes the time since the last call. `waitMs` is undefined if the disk was idle. */
  take(): { readonly waitMs: number | undefined; readonly oldestMs: number; readonly hasFailed: boolean } {
    const nowMs = this.#clock.monotonicMs()
    const [oldest] = this.#pending
    if (oldest !== undefined) this.#waited(nowMs)
    const taken = {
      waitMs: this.#longestWaitMs,
      oldestMs: nowMs - (oldest?.sinceMs ?? nowMs),
      hasFailed: this.#hasFailed,
    }
    this.#longestWaitMs = undefined
    this.#hasFailed = false
    return taken
  }

  #completed(entry: { readonly sinceMs: number }): void {
    const nowMs = this.#clock.monotonicMs()
    this.#pending.delete(entry)
    this.#waited(nowMs)
    this.#progressMs = nowMs
  }

  #waited(nowMs: number): void {
    this.#longestWaitMs = Math.max(this.#longestWaitMs ?? 0, nowMs - this.#progressMs)
  }
}

export interface DiskSample {
  /** The longest time in which no pending operation completed. Undefined if none was pending. */
  readonly writesMs: number | undefined
  readonly readsMs: number | undefined
  readonly haveReadsFailed: boolean
}

export class DiskWatch {
  /** The disk to give to the storage layer. */
  readonly disk: Disk
  onOpenFailed: (error: unknown) => void = () => {}
  readonly #commits: ProgressMeter
  readonly #reads: ProgressMeter
  readonly #background: ProgressMeter
  readonly #deviceReads: ProgressMeter
  readonly #unwatched: Disk

  constructor({ disk, clock }: { readonly disk: Disk; readonly clock: Clock }) {
    this.#commits = new ProgressMeter(clock)
    this.#reads = new ProgressMeter(clock)
    this.#deviceReads = new ProgressMeter(clock)
    this.#unwatched = disk
    const background = (this.#background = new ProgressMeter(clock))
    this.disk = {
      open: async (path, mode, options) => {
        // Direct reads bypass the page cache. They verify data that no client waits for, and one bad sector does not
        // make a node unhealthy.
        if (mode === 'direct') return disk.open(path, mode, options)
        const opening = background.track(disk.open(path, mode, options))
        // A file that could not be created does not exist, so it can't be checked again.
        if (mode !== 'create') opening.catch((error: unknown) => this.onOpenFailed(error))
        const file = await opening
        return new WatchedFile(file, this.#reads, options?.lane === 'commit' ? this.#commits : background)
      },
      list: (path) => disk.list(path),
      scan: (path, visit) => disk.scan(path, visit),
      stat: (path) => disk.stat(path),
      modifiedMs: (path) => disk.modifiedMs(path),
      fileId: (path) => disk.fileId(path),
      checkWritable: (path) => disk.checkWritable(path),
      makeDirectory: (path, options) => disk.makeDirectory(path, options),
      closeToOthers: (path) => disk.closeToOthers(path),
      rename: (from, to) => disk.rename(from, to),
      unlink: (path) => disk.unlink(path),
      removeDirectory: (path) => disk.removeDirectory(path),
      syncDirectory: (path) => background.track(disk.syncDirectory(path)),
      freeBytes: (path) => disk.freeBytes(path),
      sizeBytes: (path) => disk.sizeBytes(path),
      lock: (path) => disk.lock(path),
    }
  }

  /**
   * Opens the small file that a `ReadProbe` reads, so that a node without consumers measures reads too. A failed open
   * counts as a failed read.
   */
  async openProbe(path: string, mode: 'read' | 'direct'): Promise<DiskFile> {
    const reads = mode === 'direct' ? this.#deviceReads : this.#reads
    return new WatchedFile(await this.#deviceReads.track(this.#unwatched.open(path, mode)), reads, this.#background)
  }

  /** Describes the time since the last call. */
  sample(): DiskSample {
    const reads = this.#reads.take()
    const { waitMs: commitMs } = this.#commits.take()
    // No acknowledgement waits for a background write, and the fsync of a whole segment may take seconds.
    const { waitMs: backgroundMs } = this.#background.take()
    // A direct read shares the queue of background operations, so its wait counts only if they can't explain it.
    const device = this.#deviceReads.take()
    const isDeviceTimed = backgroundMs === undefined || (device.oldestMs >= HUNG_MS && backgroundMs < SEVERE_DISK_MS)
    const haveReadsFailed = reads.hasFailed || device.hasFailed
    const waits = [
      reads.oldestMs >= HUNG_MS ? reads.oldestMs : reads.waitMs,
      isDeviceTimed ? device.waitMs : undefined,
      haveReadsFailed ? SEVERE_DISK_MS : undefined,
    ].filter((ms) => ms !== undefined)
    return {
      writesMs:
        backgroundMs !== undefined && backgroundMs >= HUNG_MS ? Math.max(backgroundMs, commitMs ?? 0) : commitMs,
      readsMs: waits.length === 0 ? undefined : Math.max(...waits),
      haveReadsFailed,
    }
  }
}

class WatchedFile implements DiskFile {
  readonly #file: DiskFile
  readonly #reads: ProgressMeter
  readonly #writes: ProgressMeter

  constructor(file: DiskFile, reads: ProgressMeter, writes: ProgressMeter) {
    this.#file = file
    this.#reads = reads
    this.#writes = writes
  }

  read(...args: Parameters<DiskFile['read']>): Promise<number> {
    return this.#reads.track(this.#file.read(...args))
  }

  write(...args: Parameters<DiskFile['write']>): Promise<void> {
    return this.#writes.track(this.#file.write(...args))
  }

  writeDurably(...args: Parameters<DiskFile['writeDurably']>): Promise<void> {
    return this.#writes.track(this.#file.writeDurably(...args))
  }

  sync(): Promise<void> {
    return this.#writes.track(this.#file.sync())
  }

  truncate(bytes: number): Promise<void> {
    return this.#file.truncate(bytes)
  }

  size(): Promise<number> {
    return this.#file.size()
  }

  close(): Promise<void> {
    return this.#file.close()
  }
}
