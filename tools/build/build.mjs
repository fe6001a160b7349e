// Builds `dist`, unless it is up to date. Plain JavaScript, like its caller tools/run.mjs.

import { existsSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { bundle } from './bundle.mjs'
import { bundleConsole } from './bundle-console.mjs'
import { copyChartFiles } from './chart-files.mjs'
import { hasDeclarations, writeDeclarations } from './declarations.mjs'

const DIST = 'dist'
const STAMP = '.stamp'
/** No build runs for this long. */
const ABANDONED_MS = 3_600_000
/** esbuild's process lives for seconds, so it collects garbage only near this limit. That saves a fifth of the build's CPU time. */
const ESBUILD_GC = { GOGC: 'off', GOMEMLIMIT: '768MiB' }

/**
 * Builds the JavaScript and, with `withTypes`, what only the package needs: the type declarations and the chart's copied files. Returns
 * whether it built anything. The old `dist` stays until the new one is complete.
 */
export async function build({ withTypes, say, fail }) {
  const stamp = stampOfSources()
  const stampFile = join(DIST, STAMP)
  const isStale = !existsSync(stampFile) || readFileSync(stampFile, 'utf8') !== stamp
  if (isStale) {
    say('building …')
    removeAbandonedBuilds()
    const fresh = join('.cache', `dist-${process.pid}`)
    if (!(await withEnvironment(ESBUILD_GC, async () => (await bundle(fresh)) && bundleConsole(fresh)))) {
      rmSync(fresh, { recursive: true, force: true })
      fail('the build failed with the errors above')
    }
    writeFileSync(join(fresh, STAMP), stamp)
    rmSync(DIST, { recursive: true, force: true })
    renameSync(fresh, DIST)
  }
  if (!withTypes) return isStale
  copyChartFiles()
  if (hasDeclarations(DIST)) return isStale
  say('writing the type declarations …')
  if (!writeDeclarations(DIST)) fail('tsc failed with the errors above')
  return true
}

/** Removes the folders of builds that were interrupted. */
function removeAbandonedBuilds() {
  for (const name of existsSync('.cache') ? readdirSync('.cache') : []) {
    if (!/^(dist|declarations)-\d+$/.test(name)) continue
    const folder = join('.cache', name)
    const changedMs = statSync(folder, { throwIfNoEntry: false })?.mtimeMs ?? Infinity
    if (Date.now() - changedMs > ABANDONED_MS) rmSync(folder, { recursive: true, force: true })
  }
}

/** Sets the variables only while `work` runs, so that they don't reach the Go programs that a task starts later. */
async function withEnvironment(variables, work) {
  const before = Object.keys(variables).map((name) => [name, process.env[name]])
  Object.assign(process.env, variables)
  try {
    return await work()
  } finally {
    for (const [name, value] of before) {
      if (value === undefined) delete process.env[name]
      else process.env[name] = value
    }
  }
}

/** The name, size and modification time of every input. */
function stampOfSources() {
  const inputs = [
    'package.json',
    'tsconfig.json',
    'tsconfig.build.json',
    ...filesUnder(join('tools', 'build')),
    ...filesUnder('src').filter((path) => /\.(ts|py|java)$/.test(path)),
    ...filesUnder('console'),
  ]
  return inputs
    .filter((path) => !path.endsWith('.test.ts'))
    .map((path) => {
      const { size, mtimeMs } = statSync(path)
      return `${path} ${size} ${mtimeMs}\n`
    })
    .join('')
}

function filesUnder(directory) {
  return readdirSync(directory, { withFileTypes: true })
    .flatMap((entry) => {
      const path = join(directory, entry.name)
      if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : filesUnder(path)
      return entry.isFile() ? [path] : []
    })
    .sort()
}
