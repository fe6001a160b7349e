// Links the client commands into one script, in which a module is evaluated only when one of its exports is first read. The loader is
// src/foundation/env/node/host/lazy-bundle.ts. Plain JavaScript, like its caller tools/build/bundle.mjs.
// Why: docs/decisions/0234-lazy-bundle.md
//
// Each module becomes `const $7 = define(name, function () { …; return exports })`, and each use of an import becomes `$7.name`.

import { hash } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { dirname, relative, resolve } from 'node:path'

// esbuild prints the imports and exports of a module in these forms.
const IMPORT = /^import (?:([\w$, *]*(?:\{[^}]*\})?) from )?"([^"]+)";$/gm
const EXPORTS = /^export \{([^}]*)\};\n(?![^])/m
const NON_ASCII = /[\u0080-\uffff]/g
const EXPORT_ALL = /^export \* from "([^"]+)";$/m
const DYNAMIC_IMPORT = /(^const .* = await )?\bimport\("([^"]+)"\)/gm
/** A module that exports its own URL is the program of a thread or a process, and its dynamic imports run there. */
const OWN_URL = /^const \w+ = import\.meta\.url;$/m

/**
 * Writes `file`, with the modules that `entry` reaches. `metafile` describes the split bundle, whose files serve the dynamic imports
 * that stay outside: those for which `staysOutside(source)` is true, and those of other programs. `packages` are loaded from
 * node_modules. `inlined` names an external CommonJS package that is copied into the script, and what stays external to it.
 */
export async function writeLazyBundle(esbuild, { file, entry, metafile, staysOutside, packages, inlined }) {
  const chunks = new Map(Object.entries(metafile.outputs).map(([chunk, { entryPoint }]) => [entryPoint, chunk]))
  const chunkPathOf = (source) => `./${relative(dirname(resolve(file)), chunks.get(source) ?? file)}`
  const handles = new Map()
  const definitions = []
  const unlinked = []
  const inlinedFiles = []
  const isInlined = ({ path }) => inlined !== undefined && `${path}/`.startsWith(`${inlined.name}/`)

  /** `target` is an import of the metafile. */
  function handleOf(target) {
    if (!handles.has(target.path)) {
      handles.set(target.path, `$${handles.size}`)
      if (isInlined(target)) inlinedFiles.push(target.path)
      else if (target.external) definitions.push(`const ${handles.get(target.path)}=$external("${target.path}");`)
      else unlinked.push(target.path)
    }
    return handles.get(target.path)
  }

  async function link(source, code) {
    const { imports, format } = metafile.inputs[source]
    if (format === 'cjs') throw new Error(`${source} is CommonJS, which the lazy bundle cannot link`)
    const targetOf = (specifier) => {
      const target = imports.find(({ original, path }) => (original ?? path) === specifier)
      return packages.includes(specifier) ? { path: specifier, external: true } : target
    }
    const uses = {}
    const exported = []
    const isProgram = OWN_URL.test(code)
    // An import that the metafile lacks is text in a string.
    const body = code
      .replace(IMPORT, (statement, clause, specifier) => {
        const target = targetOf(specifier)
        if (target === undefined) return statement
        if (clause === undefined) return `$evaluate(${handleOf(target)});`
        for (const [name, local] of importedNames(clause)) uses[local] = `${handleOf(target)}.${name}`
        return ''
      })
      .replace(DYNAMIC_IMPORT, (expression, topLevelAwait, specifier) => {
        const target = targetOf(specifier)
        if (target === undefined) return expression
        if (topLevelAwait !== undefined) return `${topLevelAwait.replace(/await $/, '')}$evaluate(${handleOf(target)})`
        if (target.external && !isInlined(target)) return `$import("${target.path}")`
        if (isProgram || staysOutside(target.path)) return `$import("${chunkPathOf(target.path)}")`
        return `Promise.try($evaluate, ${handleOf(target)})`
      })
      .replace(EXPORT_ALL, (_, specifier) => {
        exported.push(`__proto__: $evaluate(${handleOf(targetOf(specifier))})`)
        return ''
      })
      .replace(EXPORTS, (_, list) => {
        exported.push(...exportedProperties(list, code, uses))
        return ''
      })
    const meta = code.includes('import.meta') ? `const $meta = $metaOf("${chunkPathOf(source)}");` : ''
    const linked = await esbuild.transform(`${meta}${body}\n$exports = {${exported.join(',')}}`, {
      define: { ...uses, 'import.meta': '$meta' },
      // An escape would change a raw string, so such a template becomes a call with ordinary strings.
      supported: { 'template-literal': !(code.includes('String.raw`') && code.search(NON_ASCII) >= 0) },
      minifyWhitespace: true,
      lineLimit: 200,
      sourcefile: source,
      logLevel: 'error',
    })
    const statements = `let $exports;${escapeNonAscii(linked.code)}return $exports`
    definitions.push(`const ${handles.get(source)}=$define("${source}",function(){\n${statements}});`)
  }

  const entryHandle = handleOf({ path: entry })
  while (unlinked.length > 0) {
    const sources = unlinked.splice(0)
    const codes = await stripTypes(esbuild, sources)
    await Promise.all(sources.map((source, index) => link(source, codes[index])))
  }
  for (const path of inlinedFiles)
    definitions.push(`const ${handles.get(path)}=$external("${path}",()=>$inlined["${path}"]());`)
  const library = inlinedFiles.length === 0 ? '' : await inlineCommonJs(esbuild, inlinedFiles, inlined)
  const script = `"use strict";(function({$define,$external,$evaluate,$import,$metaOf,require}){${library}
${definitions.sort().join('\n')}
return ${entryHandle}})\n`
  // The loader names its code caches by the first line.
  writeFileSync(file, `// ${hash('sha256', script).slice(0, 16)}\n${script}`)
}

/** Returns code that declares `$inlined`, with a function for each file that evaluates it and returns its exports. */
async function inlineCommonJs(esbuild, files, { name, external }) {
  const contents = `module.exports = {${files.map((file) => `"${file}": () => require("${file}")`).join()}}`
  const { outputFiles } = await esbuild.build({
    stdin: { contents, resolveDir: '.' },
    bundle: true,
    write: false,
    format: 'iife',
    globalName: '$inlined',
    minifyWhitespace: true,
    lineLimit: 200,
    platform: 'node',
    target: 'node26',
    external: external.filter((other) => other !== name),
    logLevel: 'error',
  })
  // tools/dist/components.ts finds a bundled package by such a comment.
  return `\n// node_modules/${name}/\n${escapeNonAscii(outputFiles[0].text)}`
}

/** The loader reads Latin-1, which takes half the memory. esbuild escapes everything but regular expressions and tagged templates. */
function escapeNonAscii(code) {
  return code.replace(NON_ASCII, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

/** Returns the JavaScript of each source, in their order. */
async function stripTypes(esbuild, sources) {
  const { outputFiles } = await esbuild.build({
    entryPoints: sources.map((source, index) => ({ in: source, out: String(index) })),
    outdir: '/',
    write: false,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    // Drops `import { type A } from`, which would otherwise remain as an import for its side effects.
    tsconfigRaw: {},
    logLevel: 'error',
  })
  const codes = new Map(outputFiles.map(({ path, text }) => [path, text]))
  return sources.map((_, index) => codes.get(`/${index}.js`))
}

/** Splits `a, b as c` into `[a, a]` and `[b, c]`. */
function namePairs(list) {
  const items = list.split(',').filter((item) => item.trim() !== '')
  return items.map((item) => item.trim().split(' as ')).map(([first, second = first]) => [first, second])
}

/** The exported and the local name of each binding in an import clause. */
function importedNames(clause) {
  const [unbraced, braced = ''] = clause.replace('}', '').split('{')
  const whole = namePairs(unbraced).map(([name, local]) => [name === '*' ? '$namespace' : 'default', local])
  return [...whole, ...namePairs(braced)]
}

/** A getter keeps a re-export lazy, and a `let` live. */
function exportedProperties(list, code, uses) {
  return namePairs(list).map(([local, name]) =>
    Object.hasOwn(uses, local) || code.includes(`\nlet ${local} `) || code.includes(`\nlet ${local};`)
      ? `get ${name}(){return ${local}}`
      : `${name}:${local}`,
  )
}
