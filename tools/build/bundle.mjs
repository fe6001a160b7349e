// Bundles the program into few files. The entry points are `src/commands/cli/main.ts`, `src/node/server/chronik.ts`,
// and the child processes of `chronik chaos` and `chronik/testing`; lazily loaded code (a command, HTTP) and shared
// code get their own chunks. Names are preserved and source maps are written. Plain JavaScript, like its caller
// tools/run.mjs. Why: docs/decisions/0001-runtime-node.md

import { copyFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { basename, join } from 'node:path'
import { writeLazyBundle } from './lazy-bundle.mjs'
import { bundleLibraries } from './libraries.mjs'
import { withLinesOnly } from './line-maps.mjs'
import { planSharedChunk, sharedChunkPlugin } from './shared-chunk.mjs'

/**
 * The runtime dependencies that are inlined into the bundle: only a small part of `zod` is used. `commander`, which every start loads,
 * is inlined as a development dependency, like the other small libraries of decision 0002. So is the loader `koffi`, because
 * pnpm refuses its install script. Its binaries, `@koromix/koffi-…`, have none, and must have the same version.
 */
const TAKEN_IN = ['zod']

/** The folder of the producer and consumer programs of `chronik chaos`. */
const CLIENTS = 'src/commands/testbed/clients'

const LAUNCHER = 'src/commands/cli/main.ts'
const PROGRAM = 'src/commands/cli/program.ts'
const SERVER = 'src/node/server/chronik.ts'

const ENGINE_JOBS = 'src/side-processes/query/engine/jobs.ts'

const LAUNCHERS = [
  { in: LAUNCHER, out: 'cli/main' },
  { in: 'src/foundation/env/node/processes/confined-child.ts', out: 'cli/confined-child' },
  { in: 'src/side-processes/query/engine/program.ts', out: 'cli/engine' },
]

/** What `chronik start` imports dynamically, and how many files that may take. test/package/package.test.ts counts the real ones. */
const STARTUP = {
  startup: [PROGRAM, 'src/commands/cli/commands/start.ts', 'src/foundation/env/node/node-env.ts', SERVER],
  filesMax: 40,
}

/** Writes the bundle into `outDir`, keeping existing files. Returns false if bundling fails, after printing the errors. */
export async function bundle(outDir) {
  // Load esbuild lazily, because run.mjs starts before any dependency is installed.
  const esbuild = createRequire(import.meta.url)('esbuild')
  const { build } = esbuild
  const { dependencies, optionalDependencies } = JSON.parse(readFileSync('package.json', 'utf8'))
  const options = {
    entryPoints: [
      { in: PROGRAM, out: 'cli/program' },
      { in: 'src/commands/kafka-tools/main.ts', out: 'cli/kafka-tools' },
      { in: SERVER, out: 'server/chronik' },
      { in: 'src/commands/cli/test-node.ts', out: 'cli/test-node' },
      { in: 'src/commands/test-cluster/supervisor.ts', out: 'load/test-supervisor' },
      { in: `${CLIENTS}/chronik.ts`, out: 'load/chronik' },
      { in: `${CLIENTS}/kcat.ts`, out: 'load/kcat' },
      { in: `${CLIENTS}/pipeline-worker.ts`, out: 'load/pipeline-worker' },
      { in: `${CLIENTS}/sick-disk.ts`, out: 'load/sick-disk' },
    ],
    outdir: outDir,
    // Chunks are at the same depth as the entry points, so that paths relative to `import.meta.url` still resolve.
    chunkNames: 'parts/[name]-[hash]',
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    external: Object.keys({ ...dependencies, ...optionalDependencies }).filter((name) => !TAKEN_IN.includes(name)),
  }
  try {
    const plan = await build({ ...options, write: false, metafile: true, logLevel: 'error' })
    const plugins = [sharedChunkPlugin(planSharedChunk(plan.metafile, STARTUP))]
    const writing = { ...options, sourcemap: 'linked', sourcesContent: false, logLevel: 'warning' }
    const { metafile } = await build({ ...writing, plugins, metafile: true })
    // These share no chunk, because they run before the compile cache is enabled, and the launcher also on old versions of Node.
    await build({ ...writing, entryPoints: LAUNCHERS, splitting: false, plugins: [programApart] })
    for (const folder of ['cli', 'server', 'load', 'parts']) {
      requireBuiltins(join(outDir, folder))
      removeDocComments(join(outDir, folder))
      shrinkSourceMaps(join(outDir, folder))
    }
    await writeLazyBundle(esbuild, {
      file: join(outDir, 'cli', 'lazy-bundle.js'),
      entry: PROGRAM,
      metafile,
      staysOutside: await outsideLazyBundle(metafile),
      packages: TAKEN_IN,
    })
    await writeEngineBundle(esbuild, options)
    await bundleLibraries(build, outDir, options.external)
    removeDocComments(join(outDir, 'lib'))
    // The Python and Java clients are copied unchanged.
    for (const name of readdirSync(CLIENTS).filter((file) => /\.(py|java)$/.test(file))) {
      copyFileSync(join(CLIENTS, name), join(outDir, 'load', name))
    }
    return true
  } catch (error) {
    if (error.errors === undefined) throw error
    return false // esbuild has already printed the errors, see `logLevel`
  }
}

/** The engine of queries exists only as a lazy bundle. Loading DuckDB's JavaScript from its 200 files would take half of its start. */
async function writeEngineBundle(esbuild, options) {
  const { metafile } = await esbuild.build({ ...options, entryPoints: [ENGINE_JOBS], write: false, metafile: true })
  await writeLazyBundle(esbuild, {
    file: join(options.outdir, 'cli', 'engine-bundle.js'),
    entry: ENGINE_JOBS,
    metafile: { ...metafile, outputs: {} },
    staysOutside: () => false,
    packages: TAKEN_IN,
    inlined: { name: '@duckdb/node-api', external: options.external },
  })
}

/** Leaves the launcher's import of the program as an import of the built file, and likewise the engine's, which only the sources run. */
const programApart = {
  name: 'program-apart',
  setup: (build) =>
    build.onResolve({ filter: /^\.\/(program|jobs)\.ts$/ }, ({ path }) => ({
      path: path.replace(/ts$/, 'js'),
      external: true,
    })),
}

/** Tells which dynamic imports the lazy bundle leaves to the split one: the other commands, and libraries. */
async function outsideLazyBundle({ inputs }) {
  const { CLIENT_COMMANDS } = await import('../../src/commands/cli/client-commands.ts')
  const commands = inputs['src/commands/cli/commands.ts'].imports.map(({ path }) => path)
  return (source) =>
    commands.includes(source) ? !CLIENT_COMMANDS.includes(basename(source, '.ts')) : !source.startsWith('src/')
}

/** Removes the doc comments that esbuild leaves on class members. Their line breaks are kept, so that the source maps stay valid. */
function removeDocComments(folder) {
  for (const name of readdirSync(folder).filter((file) => /\.c?js$/.test(file))) {
    const file = join(folder, name)
    const code = readFileSync(file, 'utf8')
    writeFileSync(
      file,
      code.replace(/^ +\/\*\*\s[^]*?\*\//gm, (comment) => comment.replace(/[^\n]/g, '')),
    )
  }
}

function shrinkSourceMaps(folder) {
  for (const name of readdirSync(folder).filter((file) => file.endsWith('.js.map'))) {
    const file = join(folder, name)
    writeFileSync(file, JSON.stringify(withLinesOnly(JSON.parse(readFileSync(file, 'utf8')))))
  }
}

/**
 * Replaces imports of Node's built-in modules with `require`, keeping line numbers for the source maps. An ESM import evaluates every
 * lazy export, which slows startup. On an older Node it would also fail on a missing export before the version check runs.
 */
function requireBuiltins(folder) {
  for (const name of readdirSync(folder).filter((file) => file.endsWith('.js'))) {
    const file = join(folder, name)
    let prelude =
      'import builtinModule from "node:module"; const requireBuiltin = builtinModule.createRequire(import.meta.url); '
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
