// Assembles the container image's files from a built checkout: `image.mjs amd64|arm64 SYSTEM TARGET [SQL]`. SYSTEM is a Debian root for
// that architecture, which provides the C library. TARGET gets three layers: `runtime`, which rarely changes between versions; `sql`, which
// is empty unless SQL is `true`; and `program`, which holds the rest. DuckDB's packages are also left in `duckdb`, for the
// development image. Plain JavaScript without dependencies, because ops/image/Dockerfile runs it.

import { execFileSync, spawnSync } from 'node:child_process'
import {
  chmodSync,
  chownSync,
  cpSync,
  globSync,
  lutimesSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { NODE_VERSION } from './dist/platforms.ts'
import { withoutSections } from './program-file.mjs'

const PROCESSORS = { amd64: 'x64', arm64: 'arm64' }

/** The shared libraries that Node and the native packages load, by Debian package. */
const LIBRARIES = {
  libc6: ['ld-linux-*.so.*', 'libc.so.6', 'libdl.so.2', 'libm.so.6', 'libpthread.so.0', 'libresolv.so.2', 'librt.so.1'],
  'libgcc-s1': ['libgcc_s.so.1'],
  'libstdc++6': ['libstdc++.so.6'],
}

/** Node needs it too, but few systems have it. */
const LIBATOMIC = { libatomic1: ['libatomic.so.1'] }

/** Those that only Kerberos logins load. */
const KERBEROS_LIBRARIES = {
  'libgssapi-krb5-2': ['libgssapi_krb5.so.2'],
  'libkrb5-3': ['libkrb5.so.3'],
  libk5crypto3: ['libk5crypto.so.3'],
  libkrb5support0: ['libkrb5support.so.0'],
  'libcom-err2': ['libcom_err.so.2'],
  libkeyutils1: ['libkeyutils.so.1'],
}

/** The packages that only SQL needs. */
const SQL_PACKAGES = ['@duckdb', 'detect-libc']
const PACKAGES = join('opt', 'chronik', 'node_modules')

const NOBODY = 65_534

const SETTINGS = {
  'etc/passwd': `root:x:0:0:root:/:/sbin/nologin\nnobody:x:${NOBODY}:${NOBODY}:nobody:/:/sbin/nologin\n`,
  'etc/group': `root:x:0:\nnogroup:x:${NOBODY}:\n`,
  // Without this file, the C library queries DNS before /etc/hosts.
  'etc/nsswitch.conf': 'hosts: files dns\n',
}

const OWN_SETTINGS = {
  'etc/chronik/chronik.toml':
    '# What the image brings. A file in this place, or one that --config names, is read instead.\n' +
    'listeners = ":9092"\n' +
    'http = ":6092"\n',
}

function main([architecture, system, target, withSql = 'false']) {
  const cpu = PROCESSORS[architecture]
  if (cpu === undefined || target === undefined || !['true', 'false'].includes(withSql)) {
    throw new Error(`image.mjs ${Object.keys(PROCESSORS).join('|')} SYSTEM TARGET [true|false]`)
  }
  const runtime = join(target, 'runtime')
  addNode(runtime, cpu)
  addLibraries(runtime, system)
  copyLibraries(runtime, rootWithLibatomic(system, architecture), LIBATOMIC)
  write(runtime, SETTINGS)
  mkdirSync(join(runtime, 'tmp'))
  chmodSync(join(runtime, 'tmp'), 0o1777)
  // Make the data directory owned by the container's user, because a new volume inherits the owner of its mount point.
  const data = join(runtime, 'var', 'lib', 'chronik')
  mkdirSync(data, { recursive: true })
  chownSync(data, NOBODY, NOBODY)

  const program = join(target, 'program')
  addProgram(program, cpu)
  write(program, OWN_SETTINGS)

  const sql = join(target, 'sql')
  mkdirSync(sql)
  if (withSql === 'true') addSql(sql, { program, system })
  mkdirSync(join(target, 'duckdb', PACKAGES), { recursive: true })
  for (const name of SQL_PACKAGES) renameSync(join(program, PACKAGES, name), join(target, 'duckdb', PACKAGES, name))
  forgetTimes(target)
}

/** Adds DuckDB, and the shell that sets the resource limits of a query's process. */
function addSql(target, { program, system }) {
  for (const name of SQL_PACKAGES) copy(join(program, PACKAGES, name), join(target, PACKAGES, name))
  copy(join(system, 'usr', 'bin', 'dash'), join(target, 'bin', 'sh'))
  addPackageMetadata(target, system, 'dash')
}

function addNode(target, cpu) {
  const name = `node-linux-${cpu}`
  const place = mkdtempSync(join(tmpdir(), 'node-'))
  // npm installs a package for another architecture only with --force.
  npm(place, cpu, 'install', '--force', '--prefix', place, `${name}@${NODE_VERSION}`)
  const from = join(place, 'node_modules', name)
  const program = withoutSections(readFileSync(join(from, 'bin', 'node')))
  write(target, { 'usr/bin/node': program })
  chmodSync(join(target, 'usr', 'bin', 'node'), 0o755)
  copy(join(from, 'LICENSE'), join(target, 'usr', 'share', 'doc', 'node', 'copyright'))
}

function addLibraries(target, system) {
  write(target, { 'etc/os-release': readFileSync(join(system, 'etc', 'os-release'), 'utf8') })
  copyLibraries(target, system, LIBRARIES)
  if (findLibrary(system, 'libgssapi_krb5.so.2') !== undefined) copyLibraries(target, system, KERBEROS_LIBRARIES)
  else console.warn('warning: the image will lack Kerberos. To add it, set SYSTEM to an image with libgssapi-krb5-2.')
  // x86-64 binaries expect their dynamic loader in /lib64.
  symlinkSync('lib', join(target, 'lib64'))
}

/** Returns a Debian root that has libatomic for the image: SYSTEM, the builder or a download. */
function rootWithLibatomic(system, architecture) {
  const roots = PROCESSORS[architecture] === process.arch ? [system, '/'] : [system]
  const root = roots.find((candidate) => findLibrary(candidate, 'libatomic.so.1') !== undefined)
  if (root !== undefined) return root
  const download = mkdtempSync(join(tmpdir(), 'libatomic-'))
  process.once('exit', () => rmSync(download, { recursive: true }))
  const program = join(import.meta.dirname, 'fetch-libatomic.mjs')
  const { status, stderr } = spawnSync(process.execPath, [program, architecture, download], { encoding: 'utf8' })
  if (status === 0) return download
  throw new Error(
    `Node needs libatomic, which can't be downloaded: ${stderr.trim()}. Set SYSTEM to an image with libatomic1.`,
  )
}

function findLibrary(system, pattern) {
  return globSync(join(system, 'usr', 'lib', '*-linux-gnu', pattern))[0]
}

function copyLibraries(target, system, libraries) {
  for (const [name, patterns] of Object.entries(libraries)) {
    for (const pattern of patterns) {
      const found = findLibrary(system, pattern)
      if (found === undefined) throw new Error(`${system} has no ${pattern}; set SYSTEM to an image with ${name}`)
      copy(realpathSync(found), join(target, 'lib', basename(found)))
    }
    addPackageMetadata(target, system, name)
  }
}

/** Adds a Debian package's licence, and the metadata that image scanners read. */
function addPackageMetadata(target, system, name) {
  const status = readFileSync(join(system, 'var', 'lib', 'dpkg', 'status'), 'utf8')
  const description = status.split('\n\n').find((text) => text.startsWith(`Package: ${name}\n`))
  if (description === undefined) throw new Error(`${system} does not say which ${name} it has`)
  write(target, { [`var/lib/dpkg/status.d/${name}`]: `${description}\n` })
  const licence = realpathSync(join(system, 'usr', 'share', 'doc', name, 'copyright'))
  copy(licence, join(target, 'usr', 'share', 'doc', name, 'copyright'))
}

/** Adds the package and its production dependencies. */
function addProgram(target, cpu) {
  const place = join(target, 'opt', 'chronik')
  for (const name of ['LICENSE', 'NOTICE', 'package.json', 'package-lock.json', 'dist']) {
    copy(name, join(place, name))
  }
  npm(place, cpu, 'ci', '--omit=dev')
  for (const name of readdirSync(place, { recursive: true })) {
    if (/\.(map|md|[cm]?ts|cc|hh|inc|S|asm)$|(^|\/)(\.stamp|\.?package-lock\.json|\.bin)$/.test(name)) {
      rmSync(join(place, name), { recursive: true, force: true })
    }
  }
  // Remove unneeded files: zod is bundled, and the others are package sources, tests, and builds for browsers, CommonJS or musl.
  const unneeded = [
    'zod',
    'ajv/lib',
    'ajv-draft-04/src',
    'fast-uri/test',
    're2js/build/index.umd.js',
    're2js/build/index.cjs',
    'yaml/browser',
    `@koromix/koffi-linux-${cpu}/musl_${cpu}`,
    '@bufbuild/protobuf/dist/cjs',
  ]
  for (const name of unneeded) {
    rmSync(join(place, 'node_modules', name), { recursive: true })
  }
  // Include the manual, because messages refer to its pages.
  for (const page of globSync('docs/**/*.md', { exclude: ['docs/decisions'] })) copy(page, join(place, page))
  addCommand(target, place)
}

/** Sets up the `chronik` command to run Node directly with the launcher script's fixed flag, because the image has no shell. */
function addCommand(target, place) {
  const [flags] = /--max-semi-space-size=\d+/.exec(readFileSync(join('bin', 'chronik'), 'utf8'))
  const program = join(place, 'dist', 'cli', 'main.js')
  const text = readFileSync(program, 'utf8').replace(/^#!.*/, `#!/usr/bin/node ${flags}`)
  writeFileSync(program, text, { mode: 0o755 })
  const links = {
    [join(place, 'bin', 'chronik')]: '../dist/cli/main.js',
    [join(target, 'usr', 'bin', 'chronik')]: '/opt/chronik/dist/cli/main.js',
  }
  for (const [link, to] of Object.entries(links)) {
    mkdirSync(dirname(link), { recursive: true })
    symlinkSync(to, link)
  }
}

function write(target, files) {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(target, name)), { recursive: true })
    writeFileSync(join(target, name), content)
  }
}

function copy(from, to) {
  mkdirSync(dirname(to), { recursive: true })
  cpSync(from, to, { recursive: true })
}

function npm(cwd, cpu, ...args) {
  const platform = ['--os=linux', `--cpu=${cpu}`, '--libc=glibc']
  execFileSync('npm', [...args, ...platform, '--ignore-scripts', '--no-audit', '--no-fund'], {
    cwd,
    stdio: ['ignore', 2, 2],
  })
}

/** Resets all file times, so that the same sources produce identical layers. */
function forgetTimes(target) {
  for (const name of readdirSync(target, { recursive: true })) lutimesSync(join(target, name), 0, 0)
}

main(process.argv.slice(2))
