// Runs the script that tools/build/lazy-bundle.mjs links, in which a module is evaluated only when one of its exports is first read.
//
// Node's compile cache holds only a file's top level. This cache is written after a run, so it also holds every function that ran.
// It lives in the same private directory (runtime.ts).

import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import nodeModule from 'node:module'
import { dirname, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { Script } from 'node:vm'

type ModuleExports = Record<string | symbol, unknown>
/** Stands for a module. Its prototype is a trap until the module is evaluated, and the module's exports afterwards. */
type ModuleHandle = Record<string, unknown>

export interface LazyBundle<EntryExports> {
  readonly entry: EntryExports
  /** Saves the compiled code for the next run, if this run has evaluated a module that the cache lacks. */
  saveCodeCache(): void
}

interface CodeCache {
  readonly modules: readonly string[]
  readonly code: Uint8Array
}

/** `cacheName` names the kind of run. Each has a cache of its own, because loading a cache takes time for every function in it. */
export function loadLazyBundle<EntryExports>(file: string, cacheName: string): LazyBundle<EntryExports> {
  const source = readFileSync(file, 'latin1')
  // V8 compares only the length of the source with that of the cache, so the name must identify the content.
  const contentHash = source.slice('// '.length, source.indexOf('\n'))
  const directory = nodeModule.getCompileCacheDir()
  const cacheFile = directory && join(directory, `${contentHash}-${cacheName}`)
  const cache = cacheFile === undefined ? undefined : readCodeCache(cacheFile)
  const script = new Script(source, { filename: file, cachedData: cache?.code })
  const cached = script.cachedDataRejected === false ? (cache?.modules ?? []) : []
  const compiled = new Set(cached)
  const link = script.runInThisContext() as (runtime: object) => EntryExports
  return {
    entry: link(createModuleRuntime(file, (name) => compiled.add(name))),
    saveCodeCache() {
      if (cacheFile === undefined || compiled.size === cached.length) return
      writeCodeCache(cacheFile, { modules: [...compiled], code: script.createCachedData() })
    },
  }
}

/** The functions that the linked script calls. */
function createModuleRuntime(file: string, onEvaluated: (name: string) => void): object {
  const require = nodeModule.createRequire(file)
  const urlOf = (path: string): string => new URL(path, pathToFileURL(file)).href
  const unevaluated = new Map<ModuleHandle, { readonly name: string; readonly body: () => ModuleExports }>()
  const evaluating = new Set<string>()
  const trap = new Proxy(
    {},
    {
      get(_, name: string, handle: ModuleHandle) {
        $evaluate(handle)
        return handle[name]
      },
    },
  )

  function $define(name: string, body: () => ModuleExports): ModuleHandle {
    const handle = Object.create(trap) as ModuleHandle
    unevaluated.set(handle, { name, body })
    return handle
  }

  function $evaluate(handle: ModuleHandle): ModuleExports {
    const module = unevaluated.get(handle)
    if (module === undefined) return handle['$namespace'] as ModuleExports
    if (evaluating.has(module.name)) throw new Error(`modules need each other to load: ${[...evaluating].join(', ')}`)
    evaluating.add(module.name)
    try {
      const exports = module.body()
      Object.setPrototypeOf(handle, exports)
      Object.defineProperty(handle, '$namespace', { value: exports })
      unevaluated.delete(handle)
      onEvaluated(module.name)
      return exports
    } finally {
      evaluating.delete(module.name)
    }
  }

  function asImport(exports: ModuleExports): ModuleExports {
    return exports[Symbol.toStringTag] === 'Module' ? exports : { __proto__: exports, default: exports }
  }

  return {
    $define,
    $evaluate,
    $external: (specifier: string, load = () => require(specifier) as ModuleExports) =>
      $define(specifier, () => asImport(load())),
    require,
    $import: (specifier: string) => import(specifier.startsWith('.') ? urlOf(specifier) : specifier),
    $metaOf(path: string) {
      const url = urlOf(path)
      const filename = fileURLToPath(url)
      const resolve = (specifier: string): string => import.meta.resolve(specifier)
      return { url, filename, dirname: dirname(filename), resolve }
    },
  }
}

/** The file is a line with the names of the modules, and then V8's data. */
function readCodeCache(path: string): CodeCache | undefined {
  try {
    const bytes = readFileSync(path)
    const lineEnd = bytes.indexOf('\n')
    return { modules: bytes.toString('latin1', 0, lineEnd).trimEnd().split(' '), code: bytes.subarray(lineEnd + 1) }
  } catch {
    // The first run of its kind has none.
    return undefined
  }
}

/** V8 does not check the data for damage, so the file is synced before it gets its name. */
function writeCodeCache(path: string, { modules, code }: CodeCache): void {
  const names = modules.join(' ')
  // V8 copies data that is not aligned.
  const line = `${names.padEnd(names.length | 7)}\n`
  const temporary = `${path}.${process.pid}-${process.hrtime.bigint()}`
  try {
    writeFileSync(temporary, Buffer.concat([Buffer.from(line, 'latin1'), code]), { flush: true, flag: 'wx' })
    renameSync(temporary, path)
  } catch {
    // A full disk must not fail a command that has done its work. The next run is only slower.
    rmSync(temporary, { force: true })
  }
}
