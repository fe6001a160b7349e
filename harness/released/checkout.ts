// The builds that count as released, taken from the repository's own history, so that today's can be tried beside them. Each lies in
// `.cache/released` and is made once.

import { execFileSync, spawnSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { existsSync, mkdirSync, renameSync, rmSync, symlinkSync } from 'node:fs'
import path from 'node:path'
import { type Release, RELEASES } from './releases.ts'
import { ROOT, cachePath } from '../paths.ts'

const cache = cachePath('released')

/** Why the released builds are not available in this checkout; undefined if they are. */
export function whyMissing(): string | undefined {
  const missing = RELEASES.find(({ commit }) => {
    const args = ['cat-file', '-e', `${commit}^{commit}`]
    return spawnSync('git', args, { cwd: ROOT, stdio: 'ignore' }).status !== 0
  })
  if (missing === undefined) return undefined
  return `release ${missing.version} (${missing.commit.slice(0, 7)}) is not in this checkout's history: run git fetch --unshallow`
}

/** A checkout of the build, with its own dependencies, built as its own README says: `bin/chronik` in it runs it. */
export function releasedBuild({ commit }: Release): string {
  return once(path.join(cache, commit), (fresh) => {
    extract(commit, fresh)
    execFileSync(process.execPath, ['tools/run.mjs', 'build'], { cwd: fresh, stdio: ['ignore', 2, 2] })
  })
}

/**
 * The build's sources, to be imported beside today's. They share today's ports (`src/env`): whoever gives them a world need not care
 * whose node it is, and its errors are of the classes that both know.
 */
export function releasedSources({ commit }: Release): string {
  // They link to this checkout, and a cache may be shared with another one or moved.
  const checkout = hash('sha256', ROOT).slice(0, 8)
  const made = once(path.join(cache, `${commit}-sources-${checkout}`), (fresh) => {
    extract(commit, fresh, ['src', 'package.json'])
    rmSync(path.join(fresh, 'src', 'env'), { recursive: true })
    symlinkSync(path.join(ROOT, 'src', 'env'), path.join(fresh, 'src', 'env'))
  })
  return path.join(made, 'src')
}

/** Extracts `paths`, or everything, of a commit or tree from the repository's history. */
export function extract(commit: string, directory: string, paths: readonly string[] = []): void {
  const archive = execFileSync('git', ['archive', commit, ...paths], { cwd: ROOT, maxBuffer: 512 << 20 })
  execFileSync('tar', ['-x', '-C', directory], { input: archive })
}

/** Whole or not at all, however many processes ask at once. */
function once(directory: string, make: (fresh: string) => void): string {
  if (existsSync(directory)) return directory
  const fresh = `${directory}.${process.pid}`
  rmSync(fresh, { recursive: true, force: true })
  mkdirSync(fresh, { recursive: true })
  make(fresh)
  try {
    renameSync(fresh, directory)
  } catch (error) {
    rmSync(fresh, { recursive: true, force: true })
    if (!existsSync(directory)) throw error
  }
  return directory
}
