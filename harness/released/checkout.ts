// Builds releases from the repository's history, to test them together with the current build. Each is built once and kept in
// `.cache/released`.

import { execFileSync, spawnSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync } from 'node:fs'
import path from 'node:path'
import { LAST_RELEASE, type Release } from './releases.ts'
import { ROOT, cachePath } from '../paths.ts'

const cache = cachePath('released')

/** Why the last release is not available in this checkout; undefined if it is. */
export function whyReleasesMissing(): string | undefined {
  const { version, commit } = LAST_RELEASE
  if (spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: ROOT, stdio: 'ignore' }).status === 0)
    return undefined
  return `release ${version} (${commit.slice(0, 7)}) is not in this checkout's history: run git fetch --unshallow`
}

/** Returns a checkout of the release, built with its own dependencies and build script. Its `bin/chronik` runs it. */
export function buildRelease({ commit }: Release): string {
  return once(path.join(cache, commit), (fresh) => {
    extractCommit(commit, fresh)
    execFileSync(process.execPath, ['tools/run.mjs', 'build'], { cwd: fresh, stdio: ['ignore', 2, 2] })
  })
}

/**
 * Returns the last release's sources, for importing beside today's. They share the current ports in `src/foundation/env`, so one
 * environment works for nodes of either version, and both see the same error classes. The release keeps its own `env/node`.
 */
export function releasedSources(): string {
  const { commit } = LAST_RELEASE
  const currentEnv = path.join(ROOT, 'src/foundation/env')
  const shared = sharedEntriesOf(currentEnv)
  // The directory is named after its symlinks, because several checkouts may share the cache and
  // `src/foundation/env` gains files.
  const links = hash('sha256', [currentEnv, ...shared].join('\n')).slice(0, 8)
  const made = once(path.join(cache, `${commit}-sources-${links}`), (fresh) => {
    extractCommit(commit, fresh, ['src', 'package.json'])
    const env = path.join(fresh, 'src/foundation/env')
    for (const name of sharedEntriesOf(env)) rmSync(path.join(env, name), { recursive: true })
    for (const name of shared) symlinkSync(path.join(currentEnv, name), path.join(env, name))
  })
  return path.join(made, 'src')
}

const sharedEntriesOf = (env: string): string[] => readdirSync(env).filter((name) => name !== 'node')

/** Extracts `paths`, or everything, of a commit or tree from the repository's history. */
export function extractCommit(commit: string, directory: string, paths: readonly string[] = []): void {
  const archive = execFileSync('git', ['archive', commit, ...paths], { cwd: ROOT, maxBuffer: 512 << 20 })
  execFileSync('tar', ['-x', '-C', directory], { input: archive })
}

/** Creates `directory` atomically unless it exists. Safe for concurrent processes. */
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
