// Lists the files under a directory the way a bucket lists its objects: by full name, page by page.

import { isObjectName } from '../base/object-name.ts'
import { type Disk, DiskError } from '../env/disk.ts'
import type { ListedObject, ObjectList } from './object-store.ts'

interface ListQuery {
  readonly root: string
  readonly prefix: string
  readonly after: string
  readonly pageObjects: number
}

export async function listDirectory(disk: Disk, wanted: ListQuery): Promise<ObjectList> {
  const objects: ListedObject[] = []
  for await (const object of walk(disk, wanted, '')) {
    if (objects.length === wanted.pageObjects) return { objects, more: true }
    objects.push(object)
  }
  return { objects, more: false }
}

/** `below` is '' or a directory name with a trailing slash. */
async function* walk(disk: Disk, wanted: ListQuery, below: string): AsyncIterable<ListedObject> {
  const { root, prefix, after } = wanted
  const entries = await disk.list(`${root}/${below}`.replace(/\/$/, '')).catch(noneIfGone)
  // Append a slash to directory names before sorting, so that each directory sorts where the full names of its objects would.
  const names = entries
    // Skip entries that are not valid object names, such as `.unfinished` and the root-only `lost+found`.
    .filter(({ name }) => isObjectName(name))
    .map(({ name, kind }) => `${below}${name}${kind === 'directory' ? '/' : ''}`)
    .toSorted((a, b) => (a < b ? -1 : 1))
  for (const name of names) {
    if (name.endsWith('/')) {
      const mayHold = name.startsWith(prefix) || prefix.startsWith(name)
      const isPassed = name < after && !after.startsWith(name)
      if (mayHold && !isPassed) yield* walk(disk, wanted, name)
    } else if (name.startsWith(prefix) && name > after) {
      const path = `${root}/${name}`
      const [found, modifiedMs] = [await disk.stat(path), await disk.modifiedMs(path)]
      // Skip a file that was deleted after the directory was listed.
      if (found !== undefined && modifiedMs !== undefined) {
        yield { name, bytes: found.bytes, modifiedMs: Math.floor(modifiedMs) }
      }
    }
  }
}

function noneIfGone(error: unknown): [] {
  if (error instanceof DiskError && (error.code === 'ENOENT' || error.code === 'ENOTDIR')) return []
  throw error
}
