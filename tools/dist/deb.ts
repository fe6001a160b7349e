// Builds a Debian package from an assembled installation. debian/ has its maintainer scripts, command and config file.

import { hash } from 'node:crypto'
import { lutimesSync, mkdirSync, readdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { ROOT } from '../../harness/paths.ts'
import { VERSION } from '#foundation/base/version.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { COMPLETION_SCRIPTS } from '#commands/cli/completion.ts'
import { unitsFor, writeUnits } from './installation.ts'
import { LICENCES_FILE } from './licences.ts'
import { normalizeModes } from './tarballs.ts'

const HOME = 'usr/lib/chronik'
const UNITS = 'usr/lib/systemd/system'
const CONFIG = 'etc/chronik/chronik.toml'

/** The libraries that Node, DuckDB and the CRC addon load, from the first version with all their symbols; and `useradd`. */
const DEPENDS = 'libc6 (>= 2.28), libgcc-s1, libstdc++6 (>= 7), passwd'

/** A tilde sorts a release candidate before its release. */
export const debianVersionOf = (version: string): string => version.replace('-', '~')

export interface DebPlan {
  /** The assembled installation, which is moved into the package. */
  readonly folder: string
  readonly architecture: string
  readonly file: string
  readonly epochSeconds: number
}

export async function writeDeb({ folder, architecture, file, epochSeconds }: DebPlan): Promise<void> {
  const root = `${folder}-deb`
  const home = path.join(root, HOME)
  const write = (name: string, text: string, mode = 0o644): void => {
    mkdirSync(path.dirname(path.join(root, name)), { recursive: true })
    writeFileSync(path.join(root, name), text, { mode })
  }
  mkdirSync(path.join(root, UNITS), { recursive: true })
  renameSync(folder, home)
  const units = unitsFor(ROOT, { home: `/${HOME}`, command: '/usr/bin/chronik' })
  for (const target of [path.join(root, UNITS), path.join(home, 'ops/systemd')]) writeUnits(target, units)

  // Two builds may have the same version, so a build is named after its contents too.
  const build = `${VERSION}-${hash('sha256', JSON.stringify(filesOf(home))).slice(0, 12)}`
  const template = (name: string): string =>
    readFileSync(path.join(import.meta.dirname, 'debian', name), 'utf8')
      .replaceAll('@BUILD@', build)
      .replaceAll('@UNITS@', [...units.keys()].toSorted().join(' '))
  write('usr/bin/chronik', template('chronik'), 0o755)
  write(CONFIG, template('chronik.toml'))
  write('usr/share/bash-completion/completions/chronik', `${COMPLETION_SCRIPTS.bash}\n`)
  // zsh runs the file at the first Tab, which must already complete.
  write('usr/share/zsh/vendor-completions/_chronik', `${COMPLETION_SCRIPTS.zsh}\n_chronik "$@"\n`)
  write('usr/share/fish/vendor_completions.d/chronik.fish', `${COMPLETION_SCRIPTS.fish}\n`)
  const licences = ['NOTICE', LICENCES_FILE].map((name) => readFileSync(path.join(home, name), 'utf8'))
  write('usr/share/doc/chronik/copyright', licences.join('\n'))
  symlinkSync('../../../lib/chronik/docs', path.join(root, 'usr/share/doc/chronik/docs'))

  const files = filesOf(root)
  const kibibytes = files.reduce((sum, { bytes }) => sum + Math.ceil(bytes / 1024), 0)
  const checksums = files.filter(({ name }) => name !== CONFIG).map(({ name, md5 }) => `${md5}  ${name}\n`)
  write('DEBIAN/control', controlText(architecture, kibibytes))
  write('DEBIAN/conffiles', `/${CONFIG}\n`)
  write('DEBIAN/md5sums', checksums.join(''))
  for (const name of ['postinst', 'prerm', 'postrm']) write(`DEBIAN/${name}`, template(name), 0o755)
  normalizeModes(root)
  for (const name of ['.', ...readdirSync(root, { recursive: true, encoding: 'utf8' })]) {
    lutimesSync(path.join(root, name), epochSeconds, epochSeconds)
  }
  // Every dpkg reads gzip. xz would take ten times as long to write.
  await runOrThrow('dpkg-deb', ['--root-owner-group', '-Zgzip', '-z6', '--build', root, file], {
    env: { SOURCE_DATE_EPOCH: String(epochSeconds) },
    timeoutMs: 1_800_000,
  })
}

function filesOf(root: string): { readonly name: string; readonly bytes: number; readonly md5: string }[] {
  return readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => path.relative(root, path.join(entry.parentPath, entry.name)))
    .toSorted()
    .map((name) => {
      const contents = readFileSync(path.join(root, name))
      return { name, bytes: contents.length, md5: hash('md5', contents) }
    })
}

const controlText = (architecture: string, kibibytes: number): string => `Package: chronik
Version: ${debianVersionOf(VERSION)}
Architecture: ${architecture}
Maintainer: The Chronik authors
Installed-Size: ${kibibytes}
Depends: ${DEPENDS}
Recommends: libatomic1
Suggests: libgssapi-krb5-2
Section: net
Priority: optional
Description: Kafka-compatible event log that never loses an acknowledged message
 Chronik speaks the Apache Kafka wire protocol, and replicates each partition
 by Raft. This package has the server, the command line, the web console and
 systemd units, with their own Node.js and DuckDB.
 .
 Removing or purging the package keeps the data in /var/lib/chronik.
`
