// Helpers for small files that are read in one go and replaced atomically.

import { DiskError, type Disk, type DiskFile } from '#foundation/env/disk.ts'

export async function readFileIfExists(disk: Disk, path: string): Promise<Uint8Array | undefined> {
  try {
    return await readWholeFile(disk, path)
  } catch (error) {
    if (isDiskError(error, 'ENOENT')) return undefined
    throw error
  }
}

export async function readWholeFile(disk: Disk, path: string): Promise<Uint8Array> {
  const file = await disk.open(path, 'read')
  try {
    const bytes = new Uint8Array(await file.size())
    const read = await file.read(bytes, 0)
    return bytes.subarray(0, read)
  } finally {
    await file.close()
  }
}

/**
 * Opens a file so that reads show what the disk holds. Without direct I/O they may come from the page cache, and
 * `isDirect` is false.
 */
export async function openUncached(
  disk: Disk,
  path: string,
): Promise<{ readonly file: DiskFile; readonly isDirect: boolean }> {
  try {
    return { file: await disk.open(path, 'direct'), isDirect: true }
  } catch (error) {
    if (!isDiskError(error, 'UNSUPPORTED')) throw error
    return { file: await disk.open(path, 'read'), isDirect: false }
  }
}

/**
 * Replaces `directory/name` atomically; durable when it returns. A crash leaves the old or the new content, and perhaps
 * a temporary file, which the next call overwrites.
 */
export async function writeFileAtomically(
  disk: Disk,
  directory: string,
  name: string,
  bytes: Uint8Array,
  beforeRename?: () => Promise<void>,
): Promise<void> {
  const temporary = `${directory}/${name}.tmp`
  const file = await openTruncated(disk, temporary)
  try {
    await file.write([bytes], 0)
    await file.sync()
  } finally {
    await file.close()
  }
  await beforeRename?.()
  await disk.rename(temporary, `${directory}/${name}`)
  await disk.syncDirectory(directory)
}

export async function openTruncated(disk: Disk, path: string): Promise<Awaited<ReturnType<Disk['open']>>> {
  try {
    return await disk.open(path, 'create')
  } catch (error) {
    if (!isDiskError(error, 'EEXIST')) throw error
  }
  const file = await disk.open(path, 'write')
  try {
    await file.truncate(0)
    return file
  } catch (error) {
    await file.close()
    throw error
  }
}

export async function unlinkIfExists(disk: Disk, path: string): Promise<void> {
  try {
    await disk.unlink(path)
  } catch (error) {
    if (!isDiskError(error, 'ENOENT')) throw error
  }
}

export function isDiskError(error: unknown, code: DiskError['code']): boolean {
  return error instanceof DiskError && error.code === code
}

export const isDenied = (error: unknown): error is DiskError => isDiskError(error, 'EACCES')

/** The cause of an EACCES in a log's folder, and its remedy. The code also stands for a read-only file system. */
export function deniedAccessText({ path, message }: DiskError): string {
  if (message.includes('(EROFS')) return `${path} is on a read-only file system; mount it read-write`
  return `this user may not write to ${path}; make it the owner of the data directory with chown -R`
}
