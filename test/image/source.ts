// The image's build inputs, and the cache of its builds.

import { createHash } from 'node:crypto'
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import path from 'node:path'
import { cacheDirectory } from './buildah.ts'

export const repositoryRoot = path.resolve(import.meta.dirname, '../..')
export const dockerfile = path.join('ops', 'image', 'Dockerfile')

/** Returns a hash of all the build's input files and scripts. */
export function buildInputHash(): string {
  const lines = readFileSync(path.join(repositoryRoot, '.dockerignore'), 'utf8').split('\n')
  const after = (start: string): string[] =>
    lines.filter((line) => line.startsWith(start)).map((line) => line.slice(start.length))
  const leftOut = after('**/*')
  const files = [dockerfile, '.dockerignore', ...after('!')].flatMap(filesOf)
  const hash = createHash('sha256')
  for (const file of files.filter((name) => !leftOut.some((ending) => name.endsWith(ending)))) {
    hash.update(`${file}\0`).update(readFileSync(path.join(repositoryRoot, file)))
  }
  return hash.digest('hex').slice(0, 12)
}

function filesOf(name: string): string[] {
  const whole = path.join(repositoryRoot, name)
  if (!statSync(whole).isDirectory()) return [name]
  return readdirSync(whole, { recursive: true, encoding: 'utf8' })
    .map((inner) => path.join(name, inner))
    .filter((inner) => statSync(path.join(repositoryRoot, inner)).isFile())
    .sort()
}

/** Deletes all other cached image roots, because each takes more than 100 MB. */
export function pruneCachedRoots(name: string): void {
  for (const other of readdirSync(cacheDirectory)) {
    if (!other.startsWith('root-') || other.startsWith(name)) continue
    rmSync(path.join(cacheDirectory, other), { recursive: true })
  }
}
