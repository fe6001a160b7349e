// Tells whether Chronik is tuned for this Node, and sets up the compile cache.
//
// The compile cache saves a third of the CPU time at startup. Anyone who can write to it controls the code that runs,
// and Node's default directory is shared by all users of the machine. So Chronik uses a private directory, or no cache
// if it cannot get one.

import module from 'node:module'
import { existsSync, lstatSync, mkdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

/** In-place socket reads and the tuning of the garbage collector rely on internals of this major version of Node. */
const TUNED_MAJOR = 26

export const isTunedNode = (version: string = process.versions.node): boolean =>
  Number.parseInt(version) === TUNED_MAJOR

/** Undefined if every optimization works on this version of Node. */
export function disabledOptimizationsWarning(version: string = process.versions.node): string | undefined {
  if (isTunedNode(version)) return undefined
  return `running without in-place socket reads and garbage collector tuning on Node ${version}; Chronik is tuned for Node ${TUNED_MAJOR}`
}

/**
 * Candidate directories for the compile cache, best first. systemd sets CACHE_DIRECTORY. Directories that survive a
 * reboot come before /tmp, because a fast start matters most after a power failure.
 */
export function compileCacheRoots(environment: NodeJS.ProcessEnv): string[] {
  const roots = [environment['CACHE_DIRECTORY']?.split(':')[0], environment['TMPDIR'], '/var/tmp', tmpdir()]
  return roots.filter((root): root is string => root !== undefined && existsSync(root))
}

export function compileCacheDirectory(temporary: string, uid: number | undefined): string {
  return join(temporary, uid === undefined ? 'chronik-compiled' : `chronik-compiled-${uid}`)
}

/** Creates the directory if needed. Returns false if that fails, another user owns it, or others may write to it. */
export function isPrivateDirectory(path: string, uid: number | undefined): boolean {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 })
    const stat = lstatSync(path)
    // On systems without user ids, the temporary directory is already per user.
    return stat.isDirectory() && (uid === undefined || (stat.uid === uid && (stat.mode & 0o022) === 0))
  } catch {
    return false
  }
}

/**
 * Enables the cache for modules loaded from now on. NODE_COMPILE_CACHE and NODE_DISABLE_COMPILE_CACHE still take
 * precedence.
 */
export function useCompileCache(): void {
  const uid = process.getuid?.()
  const directory = compileCacheRoots(process.env)
    .map((root) => compileCacheDirectory(root, uid))
    .find((path) => isPrivateDirectory(path, uid))
  if (directory !== undefined) module.enableCompileCache(directory)
}

/**
 * The directory of this process's compile cache, for a child. It is checked again, because a cleaner of temporary files
 * may have removed it since the start, and then any user can create it.
 */
export function privateCompileCacheDirectory(): string | undefined {
  const cache = module.getCompileCacheDir()
  return cache !== undefined && isPrivateDirectory(dirname(cache), process.getuid?.()) ? dirname(cache) : undefined
}

/**
 * Writes the compile cache to disk now. By default Node.js writes it at exit, which never happens if the process is
 * killed.
 */
export function flushCompileCache(): void {
  module.flushCompileCache()
}
