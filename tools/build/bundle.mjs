// Writes the program as few files: `src/cli/main.ts`, `src/server/chronik.ts` and the programs that `chronik chaos` writes with,
// each with all that it imports, and one file for whatever is loaded later (a command, HTTP) or is shared. Names stay, and source
// maps lie beside. Plain JavaScript, as tools/run.mjs, which calls it. Why: docs/decisions/0001-runtime-node.md

import { copyFileSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { withLinesOnly } from './line-maps.mjs'

/** These packages are bundled: little of `zod` is used, and every start would load `commander` file by file. */
const TAKEN_IN = ['commander', 'zod']

/** Where the programs lie that `chronik chaos` writes and reads with. */
const CLIENTS = 'src/chaos/clients'

/** Where programs that embed a node find its types. */
const TYPES = 'server/chronik.d.ts'

/** Adds to what lies in `outDir`. False where a source can't be bundled; why has been said. */
export function bundle(outDir) {
  // Only here: run.mjs is started before anything is installed.
  const { buildSync } = createRequire(import.meta.url)('esbuild')
  const { dependencies } = JSON.parse(readFileSync('package.json', 'utf8'))
  try {
    buildSync({
      entryPoints: [
        { in: 'src/cli/main.ts', out: 'cli/main' },
        { in: 'src/server/chronik.ts', out: 'server/chronik' },
        { in: `${CLIENTS}/chronik.ts`, out: 'load/chronik' },
        { in: `${CLIENTS}/kcat.ts`, out: 'load/kcat' },
        { in: `${CLIENTS}/pipeline-worker.ts`, out: 'load/pipeline-worker' },
      ],
      outdir: outDir,
      // As deep as the sources, so that what is looked up from `import.meta.url` is found from here too.
      chunkNames: 'parts/[name]-[hash]',
      inject: ['tools/build/shared-parts.ts'],
      bundle: true,
      splitting: true,
      format: 'esm',
      platform: 'node',
      target: 'node24',
      external: Object.keys(dependencies).filter((name) => !TAKEN_IN.includes(name)),
      sourcemap: 'linked',
      sourcesContent: false,
      logLevel: 'warning',
    })
    for (const folder of ['cli', 'server', 'load', 'parts']) {
      requireBuiltins(join(outDir, folder))
      shrinkSourceMaps(join(outDir, folder))
    }
    removeUnusedTypes(outDir)
    // Those in other languages stay as they are.
    for (const name of readdirSync(CLIENTS).filter((file) => /\.(py|java)$/.test(file))) {
      copyFileSync(join(CLIENTS, name), join(outDir, 'load', name))
    }
    return true
  } catch (error) {
    if (error.errors === undefined) throw error
    return false // its complaints are printed already, see `logLevel`
  }
}

function shrinkSourceMaps(folder) {
  for (const name of readdirSync(folder).filter((file) => file.endsWith('.js.map'))) {
    const file = join(folder, name)
    writeFileSync(file, JSON.stringify(withLinesOnly(JSON.parse(readFileSync(file, 'utf8')))))
  }
}

/** The compiler writes the types of all modules; only those stay that the embedder's lead to. */
function removeUnusedTypes(outDir) {
  const used = new Set()
  const left = [join(outDir, TYPES)]
  for (let file = left.pop(); file !== undefined; file = left.pop()) {
    if (used.has(file)) continue
    used.add(file)
    for (const [, specifier] of readFileSync(file, 'utf8').matchAll(/(?:from |import\()['"](\.[^'"]+)['"]/g)) {
      left.push(join(dirname(file), specifier.replace(/\.[jt]s$/, '.d.ts')))
    }
  }
  for (const name of readdirSync(outDir, { recursive: true })) {
    const file = join(outDir, name)
    if (name.endsWith('.d.ts') && !used.has(file)) rmSync(file)
  }
}

/**
 * Replaces the imports of Node's own modules with `require`, on the same lines so that the source maps stay valid. An import evaluates
 * every lazy export, which loads dozens of unused modules at each start. On an older Node it also fails on a missing name, before the
 * program can report the version.
 */
function requireBuiltins(folder) {
  for (const name of readdirSync(folder).filter((file) => file.endsWith('.js'))) {
    const file = join(folder, name)
    let prelude =
      'import nodeModule from "node:module"; const requireBuiltin = nodeModule.createRequire(import.meta.url); '
    const code = readFileSync(file, 'utf8').replace(
      /^import (?:\* as )?(\w+|\{[^}]*\}) from ("node:[^"]+");$/gm,
      (_, binding, module) => {
        const line = `${prelude}const ${binding.replaceAll(' as ', ': ')} = requireBuiltin(${module});`
        prelude = ''
        return line
      },
    )
    writeFileSync(file, code)
  }
}
