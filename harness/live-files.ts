// Lists a directory tree that a running process changes. A recursive `readdirSync` throws if a subdirectory is removed meanwhile.

import { readdirSync } from 'node:fs'
import path from 'node:path'

/** The paths of the files below `root`, relative to it. Throws if `root` itself does not exist. */
export function listLiveFiles(root: string): string[] {
  return readdirSync(root, { withFileTypes: true }).flatMap((entry) => {
    if (!entry.isDirectory()) return [entry.name]
    try {
      return listLiveFiles(path.join(root, entry.name)).map((file) => path.join(entry.name, file))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []
      throw error
    }
  })
}
