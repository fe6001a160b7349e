// Reads a small file that holds a secret and should be readable only by its owner.

import { open } from 'node:fs/promises'
import { DiskError } from '../../disk.ts'
import { toDiskError } from '../disk/disk-error.ts'

export interface SecretFile {
  readonly text: string
  /** True if any user of this machine can read the file. */
  readonly worldReadable: boolean
}

/** Enough for an OAuth token with many groups. */
const BYTES_MAX = 65_536

/** Fails with `DiskError` if the file can't be read or is too large to be a secret. */
export async function readSecretFile(path: string): Promise<SecretFile> {
  try {
    const file = await open(path, 'r')
    try {
      const stats = await file.stat()
      const content = Buffer.alloc(BYTES_MAX + 1)
      let length = 0
      for (let read = -1; read !== 0 && length <= BYTES_MAX; length += read) {
        read = (await file.read(content, length)).bytesRead
      }
      if (length > BYTES_MAX) {
        throw new DiskError('OTHER', 'read', path, `more than ${BYTES_MAX} bytes`)
      }
      // The mode says nothing about a pipe, a socket or a file on Windows.
      const hasMode = stats.isFile() && process.platform !== 'win32'
      return { text: content.toString('utf8', 0, length), worldReadable: hasMode && (stats.mode & 0o004) !== 0 }
    } finally {
      await file.close()
    }
  } catch (error) {
    throw toDiskError(error, 'read', path)
  }
}
