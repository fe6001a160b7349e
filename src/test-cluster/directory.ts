// The temporary directory of a test cluster. Its supervisor holds a lock in it, which the kernel releases when the supervisor dies. So a
// later cluster can recognize and delete the directory of one whose processes were all killed at once.

import { existsSync, lstatSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { messageOfError } from '../base/error-text.ts'
import { DiskError } from '../env/disk.ts'
import { lockFile } from '../env/node/disk/disk-lock.ts'

const PREFIX = 'chronik-test-cluster-'
const LOCK = 'supervisor.lock'
/** Written once the lock is held. Without it, a free lock may belong to a supervisor that is still starting. */
const LOCKED_MARK = 'locked'
const REMOVAL = { recursive: true, force: true, maxRetries: 5 }

export class TestClusterDirectory {
  readonly path = mkdtempSync(path.resolve(tmpdir(), PREFIX))
  readonly #lock = lockFile(path.join(this.path, LOCK))

  constructor() {
    writeFileSync(path.join(this.path, LOCKED_MARK), '')
  }

  remove(): void {
    rmSync(this.path, REMOVAL)
    this.#lock.release()
  }

  /** Deletes this user's directories whose supervisor is dead. */
  async removeAbandoned(warn: (text: string) => void): Promise<void> {
    const parent = path.dirname(this.path)
    const names = await readdir(parent).catch(() => []) // a temporary directory need not be readable
    for (const other of names.filter((name) => name.startsWith(PREFIX)).map((name) => path.join(parent, name))) {
      try {
        if (other !== this.path && isAbandoned(other)) await rm(other, REMOVAL)
      } catch (error) {
        warn(`the files of a killed test cluster could not be deleted: ${messageOfError(error)}`)
      }
    }
  }
}

function isAbandoned(directory: string): boolean {
  const stat = lstatSync(directory, { throwIfNoEntry: false })
  if (stat?.isDirectory() !== true || stat.uid !== process.getuid?.()) return false
  // Taking the lock creates its file, which must not happen while the owner is deleting the directory.
  if (![LOCKED_MARK, LOCK].every((name) => existsSync(path.join(directory, name)))) return false
  try {
    lockFile(path.join(directory, LOCK)).release()
    return true
  } catch (error) {
    // The lock is held, or the directory is just being deleted.
    if (error instanceof DiskError) return false
    throw error
  }
}
