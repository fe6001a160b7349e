// The interface to the file system, which has a real and a simulated implementation. A write is durable only after
// `sync` on its file returns. A created, renamed or removed name is durable only after `syncDirectory` on its directory
// returns. A power cut may lose, reorder or tear anything unsynced, in any combination. A killed process loses only
// what it had not passed to the OS. Paths are absolute and use `/`.
//
// New files and directories give no access to *others*: users who are neither their owner nor in their group. The umask
// decides about the group, through which nodes share a directory.

/** NAME_MAX: the longest component of a path. */
export const FILE_NAME_BYTES_MAX = 255
/** The longest path on Linux: PATH_MAX without the terminating NUL. */
export const PATH_BYTES_MAX = 4095

export interface Disk {
  /**
   * Opens a file. With `read` and `write` it must exist, and with `create` it must not. `write` and `create` also allow
   * reading.
   *
   * `direct` is like `read`, but the reads bypass the page cache (O_DIRECT), at any position and length. They never
   * hold up other reads. It fails with `UNSUPPORTED` if the platform or the file system lacks direct I/O.
   */
  open(path: string, mode: OpenMode, options?: OpenOptions): Promise<DiskFile>
  /** Lists a directory, sorted by UTF-16 code unit. Fails with ENOENT if it does not exist. */
  list(path: string): Promise<DirectoryEntry[]>
  /** Like `list`, but visits the entries in any order, and holds only a few in memory. */
  scan(path: string, visit: (entry: DirectoryEntry) => void): Promise<void>
  /** Returns undefined if the path does not exist. */
  stat(path: string): Promise<{ readonly kind: EntryKind; readonly bytes: number } | undefined>
  /** The file's modification time by the wall clock, or undefined if the path does not exist. */
  modifiedMs(path: string): Promise<number | undefined>
  /**
   * The inode number, or undefined if the path does not exist. The number survives renames and restarts, but not
   * copying.
   */
  fileId(path: string): Promise<number | undefined>
  /** Fails with EACCES unless this process may write to the file, or create files in the directory. Changes nothing. */
  checkWritable(path: string): Promise<void>
  /**
   * Creates a directory and its missing parents, and succeeds if it already exists. It is durable after `syncDirectory`
   * on each parent. With `isPrivate`, a new directory (but not its parents) is accessible only to this process's user.
   */
  makeDirectory(path: string, options?: { readonly isPrivate?: boolean }): Promise<void>
  /**
   * Takes all access to a file or directory, if it exists, away from others. Returns false if they can still reach it,
   * because it has another owner or its file system ignores modes.
   */
  closeToOthers(path: string): Promise<boolean>
  /** Renames atomically, replacing any file at `to`. */
  rename(from: string, to: string): Promise<void>
  unlink(path: string): Promise<void>
  /** The directory must be empty. */
  removeDirectory(path: string): Promise<void>
  syncDirectory(path: string): Promise<void>
  /** Bytes that can still be written in the file system that holds `path`. */
  freeBytes(path: string): Promise<number>
  /** The total size of the file system that holds `path`. */
  sizeBytes(path: string): Promise<number>
  /**
   * Takes an exclusive lock on the file `path`, which is created if missing. The lock lasts until `release` or until
   * the process dies for any reason. Fails with `LOCKED`, naming the holder if known.
   */
  lock(path: string): Promise<{ release(): Promise<void> }>
}

export interface OpenOptions {
  /**
   * Selects the queue for the file's reads, writes and syncs. `commit` never waits behind background work. Only a few
   * `background` operations (the default) run at a time on a node, in no guaranteed order (`disk-queues.ts`).
   */
  readonly lane?: DiskLane
  /** A hint that the file is written with `writeDurably`. The `commit` lane implies it. */
  readonly isWrittenDurably?: boolean
}

export type OpenMode = 'read' | 'direct' | 'write' | 'create'
export type DiskLane = 'commit' | 'background'
export type EntryKind = 'file' | 'directory'
export interface DirectoryEntry {
  readonly name: string
  readonly kind: EntryKind
}

export interface DiskFile {
  /**
   * Fills `target` from `position` and returns the number of bytes read. A read is short only at the end of the file.
   */
  read(target: Uint8Array, position: number): Promise<number>
  /**
   * Writes all chunks consecutively from `position`, extending the file if needed. After a failure, any part may have
   * been written. The caller must not modify the chunks until it returns.
   */
  write(chunks: readonly Uint8Array[], position: number): Promise<void>
  /**
   * Like `write`, but the written bytes (and the file size) are durable on return. Earlier writes are not necessarily
   * made durable. With `isWrittenDurably` this takes a single trip to the thread pool.
   */
  writeDurably(chunks: readonly Uint8Array[], position: number): Promise<void>
  /** fdatasync: makes durable every write that returned before this call, and the file size needed to read them. */
  sync(): Promise<void>
  truncate(bytes: number): Promise<void>
  size(): Promise<number>
  close(): Promise<void>
}

export type DiskErrorCode =
  | 'ENOENT'
  | 'EEXIST'
  | 'ENOSPC'
  /** Also covers the transient errors of network storage, such as ESTALE and ETIMEDOUT. */
  | 'EIO'
  | 'EMFILE'
  | 'EACCES'
  | 'ENOTDIR'
  | 'ENOTEMPTY'
  | 'ENAMETOOLONG'
  | 'LOCKED'
  | 'UNSUPPORTED'
  | 'OTHER'

/** The error thrown by all disk operations. The only exception is a call from a killed process in the simulator. */
export class DiskError extends Error {
  override readonly name = 'DiskError'
  readonly code: DiskErrorCode
  readonly operation: string
  readonly path: string
  constructor(code: DiskErrorCode, operation: string, path: string, detail?: string) {
    super(`${operation} ${path}: ${code}${detail === undefined ? '' : ` (${detail})`}`)
    this.code = code
    this.operation = operation
    this.path = path
  }
}
