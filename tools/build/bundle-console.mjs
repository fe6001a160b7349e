// Writes the web console: one script, one stylesheet and one page, each also gzipped, with names that change with their content,
// so that a browser may keep them for ever. Plain JavaScript, as bundle.mjs. Why: docs/decisions/0018-console.md

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { basename, join } from 'node:path'
import { gzipSync } from 'node:zlib'

/** Where the console lies in the package, below `dist`. */
const FOLDER = 'console'

/** Packages that become part of the script; their licences go with them. */
const packages = ['preact', 'uplot']

/** Adds the folder `console` to `outDir`. False where a source can't be bundled; why has been said. */
export function bundleConsole(outDir) {
  const { buildSync } = createRequire(import.meta.url)('esbuild')
  try {
    const { outputFiles } = buildSync({
      entryPoints: ['console/main.tsx', 'console/style/main.css', 'console/icon.svg'],
      outdir: join(outDir, FOLDER),
      entryNames: '[name]-[hash]',
      loader: { '.svg': 'copy' },
      bundle: true,
      minify: true,
      format: 'esm',
      target: ['chrome123', 'firefox120', 'safari17.5'],
      jsx: 'automatic',
      jsxImportSource: 'preact',
      tsconfig: 'console/tsconfig.json',
      write: false,
      logLevel: 'warning',
    })
    writeAll(join(outDir, FOLDER), outputFiles)
    return true
  } catch (error) {
    if (error.errors === undefined) throw error
    return false // its complaints are printed already, see `logLevel`
  }
}

function writeAll(folder, outputs) {
  mkdirSync(folder, { recursive: true })
  const named = (extension) => {
    const output = outputs.find(({ path }) => path.endsWith(extension))
    if (output === undefined) throw new Error(`the console has no ${extension}`)
    return basename(output.path)
  }
  const page = readFileSync('console/index.html', 'utf8')
    .replace('SCRIPT', named('.js'))
    .replace('STYLE', named('.css'))
    .replace('ICON', named('.svg'))
  const files = [...outputs.map(({ path, contents }) => [basename(path), contents]), ['index.html', Buffer.from(page)]]
  for (const [name, contents] of files) {
    writeFileSync(join(folder, name), contents)
    writeFileSync(join(folder, `${name}.gz`), gzipSync(contents, { level: 9 }))
  }
  const licences = packages.map((name) => `${name}\n\n${readFileSync(join('node_modules', name, 'LICENSE'), 'utf8')}`)
  writeFileSync(join(folder, 'LICENCES.txt'), licences.join('\n'))
}
