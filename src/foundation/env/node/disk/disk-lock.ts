// A file lock that the kernel releases when its holder dies for any reason. Node has no file locks, so this uses
// SQLite's (fcntl on Linux and macOS, LockFileEx on Windows), which also work between two connections of one process.
// The lock file is an otherwise empty database with an open write transaction. Its `user_version` is the holder's
// process id, which others can still read.

import { accessSync, constants, existsSync } from 'node:fs'
import { dirname } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import { DiskError } from '../../disk.ts'
import { toDiskError } from './disk-error.ts'

const SQLITE_BUSY = 5

export function lockFile(path: string): { release(): void } {
  const database = openDatabase(path)
  try {
    if (!begin(database)) throw new DiskError('LOCKED', 'lock', path, holderOf(database))
    recordHolder(database)
    // Take the lock again, because recording the holder committed the transaction. Another process may have won in
    // between.
    if (!begin(database)) throw new DiskError('LOCKED', 'lock', path, holderOf(database))
  } catch (error) {
    database.close()
    throw lockError(error, path)
  }
  let held = true
  return {
    release: () => {
      if (held) database.close()
      held = false
    },
  }
}

function openDatabase(path: string): DatabaseSync {
  // Loaded lazily, because few commands need SQLite.
  const sqlite = process.getBuiltinModule('node:sqlite')
  try {
    return new sqlite.DatabaseSync(path, { timeout: 0 })
  } catch (error) {
    throw lockError(error, path)
  }
}

/**
 * SQLite hides the system's error, so this asks whether the path is writable. It must not open the file, because
 * closing any descriptor of it would release a lock that this process holds.
 */
function lockError(error: unknown, path: string): DiskError {
  if (error instanceof DiskError) return error
  const tested = existsSync(path) ? path : dirname(path)
  try {
    accessSync(tested, tested === path ? constants.W_OK : constants.W_OK | constants.X_OK)
  } catch (cause) {
    return toDiskError(cause, 'lock', tested)
  }
  return toDiskError(error, 'lock', path)
}

function begin(database: DatabaseSync): boolean {
  try {
    database.exec('BEGIN IMMEDIATE')
    return true
  } catch (error) {
    if (error instanceof Error && 'errcode' in error && error.errcode === SQLITE_BUSY) return false
    throw error
  }
}

function recordHolder(database: DatabaseSync): void {
  try {
    database.exec(`PRAGMA user_version = ${process.pid}; COMMIT`)
  } catch {
    // Recording the holder is best effort, so that locking also works on a full disk.
    if (database.isTransaction) database.exec('ROLLBACK')
  }
}

function holderOf(database: DatabaseSync): string {
  try {
    const pid = Number(database.prepare('PRAGMA user_version').get()?.['user_version'] ?? 0)
    if (pid === process.pid) return 'held by this process'
    return pid > 0 ? `held by process ${pid}` : 'held by another process'
  } catch {
    // The read can fail while the lock holder is writing its process id.
    return 'held by another process'
  }
}
