// Installs pinned packages from PyPI into a virtual environment in the cache.

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { ROOT } from '../paths.ts'
import { fillCacheDirectory } from './cache.ts'

/**
 * The command of the Python that `.python-version` names. That is not yet 3.15, because Daft needs a PyArrow before 26, which has no
 * build for it. Debian's own Python runs only Debian's old clients.
 */
const projectPython = (): string => `python${readFileSync(path.join(ROOT, '.python-version'), 'utf8').trim()}`

const patient = { timeoutMs: 900_000 }

/** Returns the path of an interpreter that has these packages. */
export async function installPythonPackages(what: string, packages: readonly string[]): Promise<string> {
  const pins = [projectPython(), ...packages].join(' ')
  const environment = await fillCacheDirectory(what, pins, (directory) => createPythonEnvironment(directory, packages))
  return path.join(environment, 'bin/python3')
}

/** Creates a virtual environment of the project's Python, and installs these packages into it. */
export async function createPythonEnvironment(directory: string, packages: readonly string[]): Promise<void> {
  const python = projectPython()
  await runOrThrow(python, ['-m', 'venv', directory], patient).catch((cause: unknown) => {
    throw new Error(`this needs ${python} on the PATH, with its venv module: ${String(cause)}`, { cause })
  })
  await runOrThrow(path.join(directory, 'bin/pip'), ['install', '-q', '--no-compile', ...packages], patient)
}
