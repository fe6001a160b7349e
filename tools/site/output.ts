// Writes the built site into the output directory. Each build lists its files there, and a later build deletes only listed files.

import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { UsageError } from '../../harness/command-line.ts'
import { ROOT } from '../../harness/paths.ts'

const LIST = '.site-files'

/** The paths of everything below the directory, except other directories. */
export function filesIn(directory: string): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => !entry.isDirectory())
    .map((entry) => relative(directory, join(entry.parentPath, entry.name)))
}

/** Throws a `UsageError` unless the directory is missing, is empty, or holds only files of an earlier build. */
export function refuseForeignFiles(out: string): void {
  if (`${out}/`.startsWith(join(ROOT, 'docs/'))) {
    throw new UsageError('the next build would copy a site in docs/ into itself; choose another --out')
  }
  if (!existsSync(out)) return
  if (!statSync(out).isDirectory()) throw new UsageError(`${out} is not a directory; choose another --out`)
  const listed = new Set(existsSync(join(out, LIST)) ? readFileSync(join(out, LIST), 'utf8').split('\n') : [])
  // Without a list, the first entry decides, so that a mistaken directory is not walked.
  const foreign = (listed.size === 0 ? readdirSync(out) : filesIn(out)).find((path) => !listed.has(path))
  if (foreign !== undefined) {
    throw new UsageError(`${out} holds ${foreign}, which no build of the site wrote; choose a new or empty --out`)
  }
}

export function publish({ from, to }: { readonly from: string; readonly to: string }): void {
  refuseForeignFiles(to)
  mkdirSync(to, { recursive: true })
  for (const path of filesIn(to).filter((file) => file !== LIST)) {
    rmSync(join(to, path))
    for (
      let folder = dirname(path);
      folder !== '.' && readdirSync(join(to, folder)).length === 0;
      folder = dirname(folder)
    ) {
      rmdirSync(join(to, folder))
    }
  }
  // The list comes first, so that an interrupted build can be repeated.
  writeFileSync(join(to, LIST), [LIST, ...filesIn(from).toSorted()].join('\n'))
  for (const entry of readdirSync(from)) cpSync(join(from, entry), join(to, entry), { recursive: true })
}
