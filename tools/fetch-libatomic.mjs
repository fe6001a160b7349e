// Downloads Debian's libatomic for any architecture: `fetch-libatomic.mjs ARCHITECTURE ROOT`. The new directory ROOT gets the package,
// its unpacked files, and its entry in dpkg's status file. The program uses this machine's apt sources, whose signatures apt checks, and
// changes nothing outside ROOT. If it fails, its only output is the reason. Plain JavaScript without dependencies, because
// tools/image.mjs runs it.

import { spawnSync } from 'node:child_process'
import { existsSync, globSync, mkdirSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'

/** `apt-get update` only warns of these, but they explain a later failure. */
const unreachableSources = []

function main(architecture, root) {
  if (!existsSync('/usr/bin/apt-get')) fail('this machine has no apt-get')
  for (const directory of ['lists/partial', 'var/lib/dpkg']) mkdirSync(join(root, directory), { recursive: true })
  const settings = [
    `APT::Architecture=${architecture}`,
    `APT::Architectures=${architecture}`,
    `Dir::State=${root}`,
    'Dir::State::status=/dev/null',
    `Dir::Cache=${root}`,
    'Acquire::Languages=none',
  ].flatMap((setting) => ['-o', setting])
  const unpack = (name) => {
    run(root, 'apt-get', ...settings, 'download', name)
    const [deb] = globSync(join(root, `${name}_*.deb`))
    run(root, 'dpkg-deb', '--extract', deb, root)
    return deb
  }
  run(root, 'apt-get', ...settings, 'update')
  const description = run(root, 'dpkg-deb', '--field', unpack('libatomic1'))
  writeFileSync(join(root, 'var/lib/dpkg/status'), `${description}\n`)
  // The packages of one GCC share the copyright file of its base package.
  unpack(`${/^Source: (\S+)/m.exec(description)[1]}-base`)
}

function run(cwd, program, ...args) {
  const { status, stdout, stderr, error } = spawnSync(program, args, { cwd, encoding: 'utf8' })
  if (status !== 0) {
    const reason = error?.message ?? /^E: (.*)/m.exec(stderr)?.[1] ?? stderr.trim()
    fail([`${program} failed: ${reason}`, ...unreachableSources].join('; '))
  }
  unreachableSources.push(...(stderr.match(/(?<=^W: )Failed to fetch .*/gm) ?? []))
  return stdout
}

function fail(reason) {
  console.error(reason)
  process.exit(1)
}

const [architecture, root] = process.argv.slice(2)
if (root === undefined) fail('usage: fetch-libatomic.mjs ARCHITECTURE ROOT')
main(architecture, resolve(root))
