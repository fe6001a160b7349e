// Caches third-party and compiled programs between runs.

import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { cachePath } from '../paths.ts'

export const cacheDirectory = cachePath('compat')

/** A path in the cache that changes with the contents of the source files. */
export function buildCachePath(what: string, sources: readonly string[]): string {
  const hash = createHash('sha256')
  for (const source of sources) hash.update(readFileSync(source))
  return path.join(cacheDirectory, `${what}-${hash.digest('hex').slice(0, 12)}`)
}

/** Creates the file or directory `target` atomically, unless it exists, and returns it. `create` writes it to `staging`. */
export async function createCacheEntryIfMissing(
  target: string,
  create: (staging: string) => Promise<unknown>,
): Promise<string> {
  if (existsSync(target)) return target
  mkdirSync(path.dirname(target), { recursive: true })
  const staging = `${target}.${process.pid}`
  try {
    await create(staging)
    renameSync(staging, target)
  } catch (error) {
    if (!existsSync(target)) throw error // an existing target means that another process created it first
  } finally {
    rmSync(staging, { recursive: true, force: true })
  }
  return target
}

/**
 * Returns a cache directory named by a hash of `pins`, which `fill` populates unless an earlier run already did. It is filled in place,
 * for programs that can't be moved after their installation.
 */
export async function fillCacheDirectory(
  what: string,
  pins: string,
  fill: (directory: string) => Promise<void>,
): Promise<string> {
  const hash = createHash('sha256').update(pins).digest('hex').slice(0, 12)
  const directory = path.join(cacheDirectory, `${what}-${hash}`)
  const marker = path.join(directory, 'installed')
  if (existsSync(marker)) return directory
  rmSync(directory, { recursive: true, force: true })
  mkdirSync(directory, { recursive: true })
  await fill(directory)
  writeFileSync(marker, pins)
  return directory
}
