// Installs pinned versions of the registry suite's third-party programs into the cache.

import path from 'node:path'
import { goProgram } from '../../../harness/install/compile.ts'
import { fillCacheDirectory } from '../../../harness/install/cache.ts'
import { rejectionMessage } from '../../../harness/install/provide.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { installPythonPackages } from '../../../harness/install/python.ts'

const PYTHON_PACKAGES = [
  'confluent-kafka[avro,json,protobuf,schemaregistry]==2.16.2',
  'grpcio-tools==1.86.1',
  'cel-python==0.5.0',
  'pytest==9.2.0',
  'pytest-asyncio==1.5.0',
  'async-timeout==5.0.1',
  'trivup==0.12.2',
  'setuptools==81.0.0', // the last with `pkg_resources`, which trivup imports
]
const NODE_PACKAGE = '@confluentinc/schemaregistry@1.10.1'
const TESTS_REPOSITORY = 'https://github.com/confluentinc/confluent-kafka-python'
/** The commit of confluent-kafka-python 2.16.2. Its tests are fetched from git, because even its source distribution lacks them. */
const TESTS_COMMIT = '47911aacbd993b9582f87c7608c53c59fc7877bf'
const patient = { timeoutMs: 600_000 }

/** Installs the Python packages, and returns the interpreter's path. */
export const installPython = (): Promise<string> => installPythonPackages('registry', PYTHON_PACKAGES)

/** Installs the Node client package, and returns the directory to use as NODE_PATH. */
export async function installJavaScript(): Promise<string> {
  const prefix = await fillCacheDirectory('registry', NODE_PACKAGE, async (directory) => {
    const options = ['--prefix', directory, '--ignore-scripts', '--no-audit', '--no-fund']
    await runOrThrow('npm', ['install', ...options, NODE_PACKAGE], patient)
  })
  return path.join(prefix, 'node_modules')
}

/** Builds the Go client and returns its path. */
export const installGo = (): Promise<string> => goProgram('registry-go', path.join(import.meta.dirname, 'go')).build()

/**
 * Returns the directory of confluent-kafka-python's tests. No package registry has them, so they are fetched only from
 * the repository that CONFLUENT_KAFKA_PYTHON_GIT names.
 */
export function installConfluentTests(): Promise<string> {
  return fillCacheDirectory('registry', TESTS_COMMIT, async (cwd) => {
    const repository = process.env['CONFLUENT_KAFKA_PYTHON_GIT']
    if (!repository) throw new Error('the variable is not set')
    await runOrThrow('git', ['init', '-q'], { cwd })
    await runOrThrow('git', ['fetch', '-q', '--depth=1', repository, TESTS_COMMIT], { cwd, ...patient })
    await runOrThrow('git', ['checkout', '-q', TESTS_COMMIT, '--', 'tests', 'pyproject.toml'], { cwd })
  })
}

/** Fetches those tests. Returns undefined on success, or the reason for the failure. */
export async function whyNoConfluentTests(): Promise<string | undefined> {
  const why = await rejectionMessage(installConfluentTests())
  if (why === undefined) return undefined
  const cause = /^fatal: (.*)/m.exec(why)?.[1] ?? why.replace(/^Error: /, '')
  return `set CONFLUENT_KAFKA_PYTHON_GIT to ${TESTS_REPOSITORY}, or to a clone of it (${cause})`
}
