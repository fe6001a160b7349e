// Node needs GCC's libatomic, which a minimal Linux lacks. Each Linux archive therefore has Debian's copy, and bin/chronik uses
// it where the system has none (decision 0230).

import { hash } from 'node:crypto'
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { Failure } from '#foundation/base/failure.ts'
import { run, runOrThrow } from '#commands/testbed/processes/process.ts'
import { type Component, NODE_FOLDER } from './components.ts'

const PACKAGE = 'libatomic1'
const LIBRARY = 'libatomic.so.1'
/** The package's licence refers to this text. */
const GPL = '/usr/share/common-licenses/GPL-3'
const DOWNLOAD_TIMEOUT_MS = 600_000

export interface ShippedLibatomic extends Component {
  /** A directory with the library and its licence. */
  readonly files: string
}

/**
 * Downloads the library for a Debian architecture into the new directory `scratch`. It uses this machine's apt sources, whose
 * signatures apt checks, and changes nothing outside `scratch`. Throws a `Failure` without apt, or if the download fails.
 */
export async function fetchLibatomic(architecture: string, scratch: string): Promise<ShippedLibatomic> {
  if (!existsSync('/usr/bin/apt-get')) throw new Failure('this machine has no apt-get')
  const files = path.join(scratch, 'files')
  for (const directory of [files, path.join(scratch, 'lists/partial')]) mkdirSync(directory, { recursive: true })
  const unpack = async (name: string): Promise<string> => {
    await aptGet(architecture, scratch, 'download', name)
    const [deb = ''] = globSync(path.join(scratch, `${name}_*.deb`))
    await runOrThrow('dpkg-deb', ['--extract', deb, scratch])
    return deb
  }
  await aptGet(architecture, scratch, 'update')
  const deb = await unpack(PACKAGE)
  const field = async (name: string): Promise<string> =>
    (await runOrThrow('dpkg-deb', ['--field', deb, name])).stdout.toString().trim()
  const [version, source] = [await field('Version'), await field('Source')]
  // The packages of one GCC share the copyright file of its base package.
  await unpack(`${source}-base`)
  const [library = ''] = globSync(`usr/lib/*/${LIBRARY}`, { cwd: scratch })
  cpSync(realpathSync(path.join(scratch, library)), path.join(files, LIBRARY))
  const [, distribution] = /^ID=(.*)/m.exec(readFileSync('/etc/os-release', 'utf8')) ?? []
  const origin = `${LIBRARY} is unchanged from ${distribution}'s package ${PACKAGE}. Its source is the package ${source} ${version}.\n`
  const licences = [path.join(scratch, 'usr/share/doc', PACKAGE, 'copyright'), GPL].map((file) => readFileSync(file))
  writeFileSync(path.join(files, 'LICENSE'), [origin, ...licences].join('\n'))
  return {
    name: `${PACKAGE}-${architecture}`,
    version,
    license: 'GPL-3.0-or-later WITH GCC-exception-3.1',
    integrity: `sha512-${hash('sha512', readFileSync(deb), 'base64')}`,
    folder: `${NODE_FOLDER}/libatomic`,
    purl: `pkg:deb/${distribution}/${PACKAGE}@${encodeURIComponent(version)}?arch=${architecture}`,
    files,
  }
}

async function aptGet(architecture: string, scratch: string, ...args: string[]): Promise<void> {
  const settings = [
    `APT::Architecture=${architecture}`,
    `APT::Architectures=${architecture}`,
    `Dir::State=${scratch}`,
    `Dir::State::status=/dev/null`,
    `Dir::Cache=${scratch}`,
    'Acquire::Languages=none',
  ]
  const options = { cwd: scratch, timeoutMs: DOWNLOAD_TIMEOUT_MS }
  const { code, stderr } = await run('apt-get', [...settings.flatMap((one) => ['-o', one]), ...args], options)
  if (code !== 0)
    throw new Failure(`apt-get ${args.join(' ')} failed: ${/^E: (.*)/m.exec(stderr)?.[1] ?? stderr.trim()}`)
}
