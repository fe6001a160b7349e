// Finds the files that a change can affect. A file depends on what it imports at run time, and on the files and folders that it names,
// which it may read or execute. Where a path is computed, the file depends on the folder that is certain, or on the whole checkout.

import { dirname, join } from 'node:path/posix'
import { importedPath, importsOf, type SourceFile } from './imports.ts'

/** The path of the whole checkout. */
export const EVERYTHING = '.'

/** The paths that these files use, in place of those that their text suggests. They are shared, so a guess would select too much. */
export const DECLARED_PATHS: Readonly<Record<string, readonly string[]>> = {
  // A shell script.
  'bin/chronik': ['src/commands/cli/main.ts'],
  // These define `ROOT`, `THIS_BUILD`, `CHRONIK` and `packageRoot()`, which count where they are used.
  'harness/paths.ts': [],
  'src/foundation/env/node/files/package-files.ts': [],
  // Runs the built bundle, which counts where it is named.
  'src/foundation/env/node/host/lazy-bundle.ts': [],
  'src/side-processes/query/run-query.ts': ['src/side-processes/query/engine/program.ts'],
  // Only prints the launcher's path.
  'src/foundation/env/node/processes/this-program.ts': [],
  // Takes everything else from git's history.
  'harness/released/checkout.ts': ['src/foundation/env'],
  'src/commands/testbed/processes/server.ts': ['bin/chronik'],
}

/** A string or template. */
const LITERAL = String.raw`(?:'[^'\n]*'|"[^"\n]*"|\x60[^\x60]*\x60)`
/** What follows a folder: the literal arguments of `join`, or the rest of a template. */
const BELOW = String.raw`((?:,\s*${LITERAL})+|\}/[^\x60]*\x60|)`
const MODULE_URL = String.raw`import\.meta\.url`

// Each pattern captures the literals that make up the path.
const BELOW_OWN_FOLDER = new RegExp(String.raw`import\.meta\.dirname${BELOW}`, 'g')
const BELOW_ROOT = new RegExp(String.raw`(?:\bROOT\b|\bpackageRoot\(\))${BELOW}`, 'g')
const BY_URL = new RegExp(String.raw`new URL\(\s*(${LITERAL}),\s*${MODULE_URL}`, 'g')
const BY_SPECIFIER = new RegExp(
  String.raw`(?:import\.meta\.resolve|${MODULE_URL},?\s*\)|\bimport(?=\(\s*\x60))\(\s*(?=.\.)(${LITERAL})`,
  'g',
)
const BELOW_WORKING_DIRECTORY = new RegExp(String.raw`(?:Sync|readFile|readdir|glob)\(\s*(?!.\$)(${LITERAL})`, 'g')

/** Uses of the file's own location from which any path can be reached. */
const UNBOUNDED = [
  /= import\.meta\.dirname\s/,
  /dirname\(\s*(fileURLToPath\()?import\.meta\./,
  /new URL\(\s*[^'"`\s][^\n]*,\s*import\.meta\.url/,
  /import\.meta\.resolve\(\s*[^'"`\s]/,
  /(import\.meta\.resolve\(\s*['"`]|\bimport\(\s*`)#/,
]

/** Whether `dependenciesOf` understands the file. */
export const isAnalyzable = (path: string): boolean => /\.(tsx?|m[jt]s|js)$/.test(path) || path in DECLARED_PATHS

/** The files and folders that the code uses, relative to the checkout. */
export function dependenciesOf({ path, text }: SourceFile): string[] {
  const imported = importsOf(text)
    .filter(({ typeOnly }) => !typeOnly)
    .flatMap(({ specifier }) => importedPath(path, specifier) ?? [])
  return [...imported, ...(DECLARED_PATHS[path] ?? pathsNamedIn(text, dirname(path)))]
}

function pathsNamedIn(text: string, folder: string): string[] {
  if (UNBOUNDED.some((pattern) => pattern.test(text))) return [EVERYTHING]
  const code = text.replace(/^import [^'"]*/gm, '')
  const find = (pattern: RegExp, base: string): string[] =>
    [...code.matchAll(pattern)].map(([, literals = '']) => join(base, certainPathOf(literals)).replace(/\/$/, ''))
  const importsRoot = /\/(paths|package-files)\.ts'/.test(code)
  return [
    ...[BELOW_OWN_FOLDER, BY_URL, BY_SPECIFIER].flatMap((pattern) => find(pattern, folder)),
    ...find(BELOW_WORKING_DIRECTORY, EVERYTHING),
    ...(importsRoot ? find(BELOW_ROOT, EVERYTHING) : []),
    ...(importsRoot && /\b(CHRONIK|THIS_BUILD)\b/.test(code) ? ['bin/chronik'] : []),
  ]
}

/** Joins the literals to a path, which ends before the first name that is computed or has a wildcard. */
function certainPathOf(literals: string): string {
  const names = literals
    .replace(/^\}/, '')
    .split(/['"`/]|,\s*(?=['"`])/)
    .filter((name) => name !== '')
  const uncertain = names.findIndex((name) => /[$*{?[]/.test(name))
  return names.slice(0, uncertain < 0 ? undefined : uncertain).join('/')
}

/** Maps each file that the changed paths can affect, including those paths, to the nearest of them. */
export function affectedBy(changed: readonly string[], files: readonly SourceFile[]): Map<string, string> {
  const uses = files.flatMap((file) => dependenciesOf(file).map((used) => ({ user: file.path, used })))
  const usesOf = Map.groupBy(uses, ({ used }) => used)
  const affected = new Map(changed.map((path) => [path, path]))
  // A breadth-first search: iteration also visits the entries that it adds.
  for (const [path, cause] of affected) {
    // Code that uses a folder may read the tests in it, but does not run them.
    const isUnchangedTest = path !== cause && path.endsWith('.test.ts')
    for (const used of isUnchangedTest ? [path] : withFolders(path)) {
      for (const { user } of usesOf.get(used) ?? []) if (!affected.has(user)) affected.set(user, cause)
    }
  }
  return affected
}

/** The path, and every folder that contains it. */
function withFolders(path: string): string[] {
  return path === EVERYTHING ? [path] : [path, ...withFolders(dirname(path))]
}
