// Merges the small chunks of a node's startup into one. esbuild gives each set of modules that the same entry points reach a chunk of
// its own, so `chronik start` would load about 180 files, most of them tiny. The modules to merge are derived from the metafile of a
// first pass. Plain JavaScript, like tools/build/bundle.mjs, which calls it.

import { readFile } from 'node:fs/promises'
import { resolve } from 'node:path'

/** The name by which entry points import the merged modules. */
const SHARED = 'shared-chunk'

/**
 * Chooses the modules to merge, and the entry points that must import all of them so that they end up in one chunk.
 *
 * Every command that needs one of these modules loads all of them, so the chunks that add the fewest bytes are taken first, and only
 * until the entry points in `startup` load at most `filesMax` files.
 */
export function planSharedChunk({ outputs }, { startup, filesMax }) {
  const entries = Object.keys(outputs).filter((chunk) => outputs[chunk].entryPoint !== undefined)
  const chunkOf = (source) => {
    const found = entries.find((chunk) => outputs[chunk].entryPoint === source)
    if (found === undefined) throw new Error(`${source} is not an entry point of the bundle`)
    return found
  }
  const loadedBy = (chunks) => {
    const loaded = new Set(chunks)
    for (const chunk of loaded) {
      for (const { path, kind, external } of outputs[chunk].imports) {
        if (kind === 'import-statement' && !external) loaded.add(path)
      }
    }
    return [...loaded]
  }
  const atStartup = loadedBy(startup.map(chunkOf))
  // A chunk can only be merged together with the chunks that it imports.
  const candidates = atStartup.filter((chunk) => !entries.includes(chunk)).map((chunk) => loadedBy([chunk]))

  const merged = new Set()
  while (atStartup.length - merged.size + 1 > filesMax) {
    const additions = candidates.map((chunks) => chunks.filter((chunk) => !merged.has(chunk)))
    const bytesPerFile = (chunks) => chunks.reduce((sum, chunk) => sum + outputs[chunk].bytes, 0) / chunks.length
    const [cheapest] = additions.filter(({ length }) => length > 0).sort((a, b) => bytesPerFile(a) - bytesPerFile(b))
    if (cheapest === undefined) throw new Error(`startup needs more than ${filesMax} files`)
    for (const chunk of cheapest) merged.add(chunk)
  }
  return {
    modules: [...merged].flatMap((chunk) => Object.keys(outputs[chunk].inputs)).sort(),
    importers: entries
      .filter((entry) => loadedBy([entry]).some((chunk) => merged.has(chunk)))
      .map((entry) => outputs[entry].entryPoint),
  }
}

/** The esbuild plugin that carries out a plan. The import goes at the end of each entry point, so that line numbers stay. */
export function sharedChunkPlugin({ modules, importers }) {
  const patterns = importers.map((source) => resolve(source).replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&'))
  return {
    name: SHARED,
    setup(build) {
      build.onLoad({ filter: new RegExp(`^(${patterns.join('|')})$`) }, async ({ path }) => ({
        contents: `${await readFile(path, 'utf8')}\nimport '${SHARED}'\n`,
        loader: 'ts',
      }))
      build.onResolve({ filter: new RegExp(`^${SHARED}$`) }, () => ({ path: SHARED, namespace: SHARED }))
      build.onLoad({ filter: /./, namespace: SHARED }, () => ({
        contents: modules.map((source) => `import ${JSON.stringify(`./${source}`)}\n`).join(''),
        resolveDir: resolve(),
      }))
    },
  }
}
