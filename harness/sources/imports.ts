// Finds a file's imports, and the files of this repository that they name.

import { dirname, join } from 'node:path/posix'

export interface SourceFile {
  /** Relative to the repository, with `/`. */
  readonly path: string
  readonly text: string
}

interface Import {
  readonly specifier: string
  readonly line: number
  readonly typeOnly: boolean
}

/** The imports and re-exports of a file, found in its text (TypeScript 7 offers no syntax tree to JavaScript). */
export function importsOf(text: string): Import[] {
  const pattern =
    /^[ \t]*(?:import|export)\s+(type\s)?(?:[^'"`;=]*?\sfrom\s+)?['"]([^'"]+)['"]|\bimport\(\s*['"]([^'"]+)['"]\s*\)/gm
  return [...text.matchAll(pattern)].map((match) => ({
    specifier: match[2] ?? match[3] ?? '',
    line: text.slice(0, match.index).split('\n').length,
    typeOnly: match[1] !== undefined,
  }))
}

/**
 * Returns the path in the repository that `importer` names with `specifier`, or undefined for a package. A subpath
 * import begins with `#`, which stands for `src/` (see `imports` in package.json).
 */
export function importedPath(importer: string, specifier: string): string | undefined {
  if (specifier.startsWith('#')) return join('src', specifier.slice(1))
  return specifier.startsWith('.') ? join(dirname(importer), specifier) : undefined
}
