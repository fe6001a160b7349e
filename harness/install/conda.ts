// Programs from conda-forge, for suites that need one which Debian does not have.

import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import path from 'node:path'
import { run } from '../../src/chaos/processes/process.ts'

/**
 * Installs packages, such as `etcd=3.4.16`, into a directory of their own, whole or not at all. Says why they can't be had; undefined
 * when they are there.
 */
export async function installFromConda(directory: string, packages: readonly string[]): Promise<string | undefined> {
  if (existsSync(directory)) return undefined
  mkdirSync(path.dirname(directory), { recursive: true })
  const staging = `${directory}.${process.pid}`
  const create = ['create', '-y', '-q', '-p', staging, '--override-channels', '-c', 'conda-forge']
  try {
    const done = await run('micromamba', [...create, ...packages], { timeoutMs: 300_000 })
    if (done.code !== 0) return `no ${packages.join(', ')}: ${done.stderr.trim()}`
    renameSync(staging, directory)
    return undefined
  } catch (error) {
    // Another run may have been quicker.
    return existsSync(directory) ? undefined : `no ${packages.join(', ')}: ${String(error)}`
  } finally {
    rmSync(staging, { recursive: true, force: true })
  }
}
