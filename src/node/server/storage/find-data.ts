// Finds a node's data in a volume. The images keep it in VOLUME/chronik-data, but the Debian package, the Helm chart
// and `chronik secure init` keep it in VOLUME itself. A volume that moves from one to the other must not open as a new,
// empty cluster (decision 0217).

import { ROLLED_BACK_FILE } from '#foundation/base/features/rollback-terms.ts'
import { type Disk, DiskError } from '#foundation/env/disk.ts'
import { IDENTITY_FILE } from '#log/storage/directory/identity.ts'
import { writeFileAtomically } from '#log/storage/files.ts'
import { CHECKPOINT_FILE } from '#log/storage/journal/checkpoint.ts'

const NESTED = '/chronik-data'
/** Another program may use one of these names, so it takes two to identify a data directory. */
const SIGNS = [IDENTITY_FILE, CHECKPOINT_FILE, 'journal']

export interface FoundData {
  /** Undefined if none of the places holds data. */
  readonly directory: string | undefined
  readonly warnings: readonly string[]
}

/**
 * Looks in each of the absolute paths `expected`, and in the other layout of each. The first place that holds data
 * wins, so a directory that a node has used always opens again.
 */
export async function findData(disk: Disk, expected: readonly [string, ...string[]]): Promise<FoundData> {
  const places = [...new Set(expected.flatMap(layoutsOf))]
  const holding: string[] = []
  for (const place of places) if (await holdsData(disk, place)) holding.push(place)
  const [directory, ...others] = holding
  const warnings = others.map(
    (other) => `${other} holds the data of a node too, which is not opened; to use it instead, set log.dirs to it`,
  )
  if (directory !== undefined && directory !== expected[0]) {
    warnings.unshift(`${expected[0]} holds no data, so the node opens the data in ${directory}; set log.dirs to it`)
  }
  return { directory, warnings }
}

/** An operator declares a rollback in the configured directory, and the node must see it wherever its data is. */
export async function passRollbackTo(disk: Disk, directory: string, configured: string): Promise<void> {
  const marker = `${configured}/${ROLLED_BACK_FILE}`
  if (directory === configured || (await exists(disk, marker)) !== true) return
  await writeFileAtomically(disk, directory, ROLLED_BACK_FILE, new Uint8Array())
  await disk.unlink(marker)
  await disk.syncDirectory(configured)
}

function layoutsOf(path: string): string[] {
  const base = path.replace(/\/+$/, '')
  const above = base.endsWith(NESTED) ? [base.slice(0, -NESTED.length) || '/'] : []
  return [path, base + NESTED, ...above]
}

async function holdsData(disk: Disk, directory: string): Promise<boolean> {
  // The other shards of a machine outlast a lost shard 0.
  for (const root of [directory, `${directory}/shard-1`]) {
    const signs = await Promise.all(SIGNS.map((name) => exists(disk, `${root}/${name}`)))
    if (signs.filter((sign) => sign === true).length >= 2) return true
    // A data directory of another user is no reason to found a cluster. Opening it fails, and names the remedy.
    if (signs.includes('denied')) return directory.endsWith(NESTED) && (await exists(disk, directory)) === true
  }
  return false
}

async function exists(disk: Disk, path: string): Promise<boolean | 'denied'> {
  try {
    return (await disk.stat(path)) !== undefined
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    if (error.code === 'EACCES') return 'denied'
    if (error.code === 'ENOTDIR' || error.code === 'ENAMETOOLONG') return false
    throw error
  }
}
