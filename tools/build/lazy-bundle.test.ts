// Links small programs into a lazy bundle, and runs them through its loader.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { globSync, mkdtempSync, realpathSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import * as esbuild from 'esbuild'
import { loadLazyBundle } from '#foundation/env/node/host/lazy-bundle.ts'

const { writeLazyBundle } = (await import(join(import.meta.dirname, 'lazy-bundle.mjs'))) as {
  writeLazyBundle: (bundler: typeof esbuild, options: object) => Promise<void>
}
const root = realpathSync(mkdtempSync(join(tmpdir(), 'chronik-lazy-bundle-')))
after(async () => {
  rmSync(root, { recursive: true })
  await esbuild.stop()
})

/** Returns the path of the bundle, whose entry is `main.ts`. */
async function link(sources: Record<string, string>): Promise<string> {
  const folder = mkdtempSync(join(root, 'program-'))
  for (const [name, code] of Object.entries(sources)) writeFileSync(join(folder, name), code)
  const { metafile } = await esbuild.build({
    entryPoints: [join(folder, 'main.ts')],
    outdir: folder,
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    metafile: true,
  })
  const entry = Object.keys(metafile.inputs).find((source) => source.endsWith('/main.ts'))
  const file = join(folder, 'lazy.js')
  await writeLazyBundle(esbuild, { file, entry, metafile, staysOutside: () => false, packages: [] })
  return file
}

const run = async (sources: Record<string, string>): Promise<unknown> =>
  loadLazyBundle<{ run(): unknown }>(await link(sources), 'test').entry.run()

test('a module is evaluated once, at the first use of an export, unless it is imported without names', async () => {
  const logging = (name: string) =>
    `import { log } from './log.ts'; log.push('${name}'); export const ${name} = 1; export type T = 1`
  const log = await run({
    'log.ts': 'export const log: string[] = []',
    'used.ts': logging('used'),
    'unused.ts': logging('unused'),
    'effect.ts': logging('effect'),
    'both.ts': `export { used } from './used.ts'; export { unused } from './unused.ts'`,
    'main.ts': `import { log } from './log.ts'; import { used, unused } from './both.ts'; import { type T } from './unused.ts'
      import './effect.ts'
      export function run(rare?: T) { log.push('run'); log.push(String(rare ? unused : used + used)); return log }`,
  })
  assert.deepEqual(log, ['effect', 'run', 'used', '2'])
})

test('every form of import and export keeps its meaning', async () => {
  const values = await run({
    'a.ts': `export default 'default'; export let count = 0; export function add() { count++; return this }; export class A {}`,
    'b.ts': `export * from './a.ts'; export const b = 'b'`,
    'main.ts': `import path, { sep } from 'node:path'; import first, { count, add as more } from './a.ts'; import * as all from './b.ts'
      const { b } = await import('./b.ts')
      const shadow = (count: string) => count
      export const run = async () => [
        first, more(), { count }, shadow('own'), b, path.sep + sep, new all.A() instanceof (await import('./a.ts')).A,
        (await import('node:path')).sep, /é😀/u.test('é😀'), String.raw\`é\\n\`, \`\nimport { x } from "text";\n\`,
      ]`,
  })
  const texts = ['é\\n', '\nimport { x } from "text";\n']
  assert.deepEqual(values, ['default', undefined, { count: 1 }, 'own', 'b', '//', true, '/', true, ...texts])
})

test("a thread's program gets the URL of its file in the split bundle", async () => {
  const url = await run({
    'worker.ts': 'export const workerModuleUrl = import.meta.url',
    'main.ts': `export const run = async () => (await import('./worker.ts')).workerModuleUrl`,
  })
  assert.match(String(url), /\/worker-\w+\.js$/)
  assert.ok(statSync(new URL(String(url))).isFile())
})

test('modules that need each other at their top level are named', async () => {
  const running = run({
    'a.ts': `import { run } from './main.ts'; export const a = run`,
    'main.ts': `import { a } from './a.ts'; export const run = a`,
  })
  await assert.rejects(running, /need each other to load: .*main\.ts, .*a\.ts/)
})

test('the code cache is written again only if it is damaged or lacks a module', async () => {
  const file = await link({
    'rare.ts': `export const rare = 'rare'`,
    'main.ts': `import { rare } from './rare.ts'; export const run = (isRare?: string) => isRare ? rare : 'common'`,
  })
  const env = { NODE_COMPILE_CACHE: join(root, 'compiled') }
  const loader = JSON.stringify(join(import.meta.dirname, '../../src/foundation/env/node/host/lazy-bundle.ts'))
  const program = `const bundle = require(${loader}).loadLazyBundle(${JSON.stringify(file)}, 'kind')
    process.stdout.write(bundle.entry.run(process.argv[1])); bundle.saveCodeCache()`
  const cacheFile = (): string => globSync(join(env.NODE_COMPILE_CACHE, '*', '*-kind'))[0]!
  const inodeAfter = (...args: string[]): number => {
    assert.equal(String(execFileSync(process.execPath, ['-e', program, ...args], { env })), args[0] ?? 'common')
    return statSync(cacheFile()).ino
  }
  const first = inodeAfter()
  assert.equal(inodeAfter(), first)
  const grown = inodeAfter('rare')
  assert.notEqual(grown, first)
  truncateSync(cacheFile(), statSync(cacheFile()).size - 50)
  assert.notEqual(inodeAfter(), grown)
})
