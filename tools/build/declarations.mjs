// Writes the type declarations of the public API. Only the package needs them, and they cost more CPU time than the rest of the
// build. Plain JavaScript, like its caller tools/build/build.mjs.

import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { LIBRARIES } from './libraries.mjs'

/** Marks the declarations as CommonJS, because ES modules can import those, but not the other way round. */
const MANIFEST = join('types', 'package.json')

export const hasDeclarations = (outDir) => existsSync(join(outDir, MANIFEST))

/** The library's module, relative to `src` and without an extension. */
const moduleOf = ({ source, types = source }) => types.replace(/^src\/(.*)\.ts$/, '$1')

/** The libraries' own folders and `admin` hold what users call. The other declarations lose comments and indentation, to save space. */
const isDocumented = (file) =>
  ['node/admin', ...LIBRARIES.map((library) => dirname(moduleOf(library)))].includes(dirname(file))

/** Adds the declarations that the public API reaches to `outDir`. Returns false if `tsc` fails, after printing the errors. */
export function writeDeclarations(outDir) {
  const all = join('.cache', `declarations-${process.pid}`)
  const args = [join('node_modules', 'typescript', 'bin', 'tsc'), '-p', 'tsconfig.build.json', '--outDir', all]
  try {
    if (spawnSync(process.execPath, args, { stdio: ['ignore', 2, 2] }).status !== 0) return false
    for (const file of reachable(all)) {
      const [text, target] = [readDeclaration(all, file), join(outDir, 'types', file)]
      mkdirSync(dirname(target), { recursive: true })
      writeFileSync(target, isDocumented(file) ? text : text.replace(/^ *\/\*\*\s[^]*?\*\/\n|^ +/gm, ''))
    }
    for (const library of LIBRARIES) {
      const text = `export * from '../types/${moduleOf(library)}.js'\n`
      for (const extension of ['d.mts', 'd.cts'])
        writeFileSync(join(outDir, 'lib', `${library.name}.${extension}`), text)
    }
    // The manifest is written last, because it marks the declarations as complete.
    writeFileSync(join(outDir, MANIFEST), '{ "type": "commonjs" }\n')
    return true
  } finally {
    rmSync(all, { recursive: true, force: true })
  }
}

/** Makes subpath imports relative, because they point into `src`, whose code is not in the package. */
function readDeclaration(directory, file) {
  return readFileSync(join(directory, file), 'utf8').replaceAll(
    /(?<=(?:from |import[ (])['"])#([^'"]+)/g,
    (_, target) => relative(dirname(file), target),
  )
}

/** The libraries' declarations and every file that they import, relative to `directory`. */
function reachable(directory) {
  const files = new Set(LIBRARIES.map((library) => `${moduleOf(library)}.d.ts`))
  for (const file of files) {
    const text = readDeclaration(directory, file)
    for (const [, specifier] of text.matchAll(/(?:from |import[ (])['"](\.[^'"]+)['"]/g)) {
      files.add(join(dirname(file), specifier.replace(/\.[jt]s$/, '.d.ts')))
    }
  }
  return [...files]
}
