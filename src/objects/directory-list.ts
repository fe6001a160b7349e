// Lists the files under a directory the way a bucket lists its objects: by full name, page by page.

import { binarySearchBoundary } from '../base/binary-search.ts'
import { isObjectName } from '../base/object-name.ts'
import { type Disk, DiskError } from '../env/disk.ts'
import type { ListedObject, ObjectList } from './object-store.ts'

/** A directory with fewer pages is read again for each. */
const KEPT_PAGES_MIN = 10

interface ListQuery {
  readonly root: string
  readonly prefix: string
  readonly after: string
  readonly pageObjects: number
}

/** The sorted entries of the large directories that a walk is in, by `below`. */
type OpenDirectories = Map<string, readonly string[]>

export class DirectoryLister {
  readonly #disk: Disk
  #requests = 0
  /** Where the last request stopped. Reading a large directory again for each page would take quadratic time. */
  #stopped: { readonly prefix: string; readonly after: string; readonly open: OpenDirectories } | undefined

  constructor(disk: Disk) {
    this.#disk = disk
  }

  /** The request that directly continues another may lack the objects that were added since the listing began. */
  async list(wanted: ListQuery): Promise<ObjectList> {
    const { prefix, after } = wanted
    const [request, stopped] = [++this.#requests, this.#stopped]
    const open: OpenDirectories = stopped?.prefix === prefix && stopped.after === after ? stopped.open : new Map()
    this.#stopped = undefined
    const objects: ListedObject[] = []
    for await (const object of walk(this.#disk, wanted, open, '')) {
      if (objects.length === wanted.pageObjects) {
        // A listing that began later must not continue with these older entries.
        if (request === this.#requests) this.#stopped = { prefix, after: objects.at(-1)!.name, open }
        return { objects, more: true }
      }
      objects.push(object)
    }
    return { objects, more: false }
  }
}

async function readNames(disk: Disk, root: string, below: string): Promise<readonly string[]> {
  const entries = await disk.list(`${root}/${below}`.replace(/\/$/, '')).catch(noneIfGone)
  // Append a slash to directory names before sorting, so that each directory sorts where the full names of its objects would.
  return (
    entries
      // Skip entries that are not valid object names, such as `.unfinished` and the root-only `lost+found`.
      .filter(({ name }) => isObjectName(name))
      .map(({ name, kind }) => `${below}${name}${kind === 'directory' ? '/' : ''}`)
      .toSorted((a, b) => (a < b ? -1 : 1))
  )
}

/** `below` is '' or a directory name with a trailing slash. */
async function* walk(disk: Disk, wanted: ListQuery, open: OpenDirectories, below: string): AsyncIterable<ListedObject> {
  const { root, prefix, after } = wanted
  const names = open.get(below) ?? (await readNames(disk, root, below))
  if (names.length > KEPT_PAGES_MIN * wanted.pageObjects) open.set(below, names)
  // The entry before the first later name may be the directory that holds `after`.
  for (
    let i = Math.max(0, binarySearchBoundary(names.length, (at) => names[at]! <= after) - 1);
    i < names.length;
    i++
  ) {
    const name = names[i]!
    if (name.endsWith('/')) {
      const mayHold = name.startsWith(prefix) || prefix.startsWith(name)
      const isPassed = name < after && !after.startsWith(name)
      if (mayHold && !isPassed) yield* walk(disk, wanted, open, name)
    } else if (name.startsWith(prefix) && name > after) {
      const path = `${root}/${name}`
      const [found, modifiedMs] = [await disk.stat(path), await disk.modifiedMs(path)]
      // Skip a file that was deleted after the directory was listed.
      if (found !== undefined && modifiedMs !== undefined) {
        yield { name, bytes: found.bytes, modifiedMs: Math.floor(modifiedMs) }
      }
    }
  }
  open.delete(below)
}

function noneIfGone(error: unknown): [] {
  if (error instanceof DiskError && (error.code === 'ENOENT' || error.code === 'ENOTDIR')) return []
  throw error
}
