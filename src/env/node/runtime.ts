// What this program needs of the Node that runs it: a new version, and its compile cache.
//
// That is compiled code which outlives the process: it saves a third of the processor time of a start. Whoever can write there decides
// what we run, and Node's own default is one directory for all users of the machine, in which another could have put
// something before us. So ours is private, and where it can't be had there is none.

// The whole module: an older Node, which must still get as far as being refused, lacks the names.
import module from 'node:module'
import { existsSync, lstatSync, mkdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const NODE_MAJOR_MIN = 24

/** Undefined where this Node is new enough, else which one it is. */
export function olderNode(): string | undefined {
  if (Number(process.versions.node.split('.')[0]) >= NODE_MAJOR_MIN) return undefined
  return `${process.version} (${process.execPath})`
}

/** Optimizations that rely on internals of Node or V8, and the major versions of Node on which they work. */
const OPTIMIZATIONS = {
  'in-place socket reads': [24, 26],
  // On Node 26 the same flags do not make full collections rarer.
  'garbage collector tuning': [24],
}

type Optimization = keyof typeof OPTIMIZATIONS

export function nodeSupports(optimization: Optimization, version: string = process.versions.node): boolean {
  return OPTIMIZATIONS[optimization].includes(Number.parseInt(version))
}

/** Undefined if every optimization works on this version of Node. */
export function disabledOptimizationsWarning(version: string = process.versions.node): string | undefined {
  const off = (Object.keys(OPTIMIZATIONS) as Optimization[]).filter((name) => !nodeSupports(name, version))
  if (off.length === 0) return undefined
  return `running without ${off.join(' and ')} on Node ${version}; Chronik is tuned for Node ${NODE_MAJOR_MIN}`
}

/** For programs that embed a node. */
export function refuseOlderNode(): void {
  const older = olderNode()
  if (older === undefined) return
  throw new Error(`chronik: needs Node ${NODE_MAJOR_MIN} or newer; this is ${older}`)
}

/**
 * Where the compile cache may lie, best first. It matters most after a power cut, so places that survive a reboot come before /tmp.
 * systemd sets CACHE_DIRECTORY.
 */
export function compileCacheRoots(environment: NodeJS.ProcessEnv): string[] {
  const roots = [environment['CACHE_DIRECTORY']?.split(':')[0], environment['TMPDIR'], '/var/tmp', tmpdir()]
  return roots.filter((root): root is string => root !== undefined && existsSync(root))
}

export function compileCacheDirectory(temporary: string, uid: number | undefined): string {
  return join(temporary, uid === undefined ? 'chronik-compiled' : `chronik-compiled-${uid}`)
}

/** False where it is not there, can't be made, or others may write to it. */
export function isPrivateDirectory(path: string, uid: number | undefined): boolean {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 })
    const stat = lstatSync(path)
    // Where there are no user ids, the temporary directory is the user's own.
    return stat.isDirectory() && (uid === undefined || (stat.uid === uid && (stat.mode & 0o022) === 0))
  } catch {
    return false
  }
}

/** For what is loaded from here on. NODE_COMPILE_CACHE and NODE_DISABLE_COMPILE_CACHE have the last word, as ever. */
export function useCompileCache(): void {
  const uid = process.getuid?.()
  const directory = compileCacheRoots(process.env)
    .map((root) => compileCacheDirectory(root, uid))
    .find((path) => isPrivateDirectory(path, uid))
  if (directory !== undefined) module.enableCompileCache(directory)
}

/** Writes it now. Node does so when it exits, so that a node that is killed would leave the next start without. */
export function flushCompileCache(): void {
  module.flushCompileCache()
}
