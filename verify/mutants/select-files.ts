// Selects source and test files by folder and pattern.

import { readdirSync } from 'node:fs'
import { join } from 'node:path'

export interface FileSelection {
  readonly folder: string
  /** Matched against a file's path below the folder, including subfolders. */
  readonly only: RegExp
}

/** The selected TypeScript files, relative to `root`. Test doubles are never selected. */
export function selectFiles(root: string, selections: readonly FileSelection[]): string[] {
  return selections.flatMap(({ folder, only }) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.ts') && !name.startsWith('testing/') && only.test(name))
      .toSorted()
      .map((name) => join(folder, name)),
  )
}
