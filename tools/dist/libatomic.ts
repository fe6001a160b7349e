// Node needs GCC's libatomic, which a minimal Linux lacks. Each Linux archive therefore has Debian's copy, and bin/chronik uses
// it where the system has none (decision 0230).

import { hash } from 'node:crypto'
import { cpSync, globSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { Failure } from '#foundation/base/failure.ts'
import { run, runOrThrow } from '#commands/testbed/processes/process.ts'
import { type Component, NODE_FOLDER } from './components.ts'

const PACKAGE = 'libatomic1'
const LIBRARY = 'libatomic.so.1'
/** The package's licence refers to this text. */
const GPL = '/usr/share/common-licenses/GPL-3'
const FETCH = path.join(import.meta.dirname, '../fetch-libatomic.mjs')
const DOWNLOAD_TIMEOUT_MS = 600_000

export interface ShippedLibatomic extends Component {
  /** A directory with the library and its licence. */
  readonly files: string
}

/** Downloads the library for a Debian architecture into the new directory `scratch`. Throws a `Failure` if apt can't. */
export async function fetchLibatomic(architecture: string, scratch: string): Promise<ShippedLibatomic> {
  const { code, stderr } = await run(process.execPath, [FETCH, architecture, scratch], {
    timeoutMs: DOWNLOAD_TIMEOUT_MS,
  })
  if (code !== 0) throw new Failure(stderr.trim())
  const [deb = ''] = globSync(path.join(scratch, `${PACKAGE}_*.deb`))
  const field = async (name: string): Promise<string> =>
    (await runOrThrow('dpkg-deb', ['--field', deb, name])).stdout.toString().trim()
  const [version, source] = [await field('Version'), await field('Source')]
  const files = path.join(scratch, 'files')
  mkdirSync(files)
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
