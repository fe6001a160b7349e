// Reads and writes small owner-only files, such as those that hold a running program's contact details.

import { readFileSync } from 'node:fs'
import { mkdir, rename, rm, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { toDiskError } from '../disk/disk-error.ts'

/** Replaces the file atomically. Fails with `DiskError`. */
export async function writePrivateFile(path: string, text: string): Promise<void> {
  const next = `${path}.tmp`
  try {
    await rm(next, { force: true })
    await writeFile(next, text, { mode: 0o600, flag: 'wx', flush: true })
    await rename(next, path)
  } catch (error) {
    throw toDiskError(error, 'write', path)
  }
}

/** Like `writePrivateFile`, but creates the directory if it is missing. */
export async function placePrivateFile(path: string, text: string): Promise<void> {
  try {
    await mkdir(dirname(path), { recursive: true })
  } catch (error) {
    throw toDiskError(error, 'mkdir', dirname(path))
  }
  await writePrivateFile(path, text)
}

/** Creates the file's directory for its owner only, unless it exists. Fails with `DiskError`. */
export async function makePrivateDirectoryFor(path: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 }).catch((error: unknown) => {
    throw toDiskError(error, 'mkdir', dirname(path))
  })
}

/**
 * Returns undefined if the file does not exist. Fails with `DiskError`. Every command reads such a file, and a synchronous read saves it
 * the start of libuv's threads.
 */
export async function readPrivateFile(path: string): Promise<string | undefined> {
  try {
    return readFileSync(path, 'utf8')
  } catch (error) {
    const failure = toDiskError(error, 'read', path)
    if (failure.code === 'ENOENT' || failure.code === 'ENOTDIR') return undefined
    throw failure
  }
}
