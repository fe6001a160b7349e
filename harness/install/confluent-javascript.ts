// Installs @confluentinc/kafka-javascript into the cache. Its install script downloads a binary from GitHub, or else the sources of
// OpenSSL and other libraries. This builds the addon from the package's own sources instead, so it needs only npm and Debian.

import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { createCacheEntryIfMissing } from './cache.ts'
import { aptInstallIfMissing, installFromNpm, throwIfInstallFailed } from './provide.ts'

const PACKAGE = '@confluentinc/kafka-javascript'
/** Contains librdkafka 2.16. */
const VERSION = '1.11.1'
const timeoutMs = 1_800_000

/** Returns a directory whose `node_modules` holds the client, built for this Node without optimization, zstd, curl and Kerberos. */
export async function installConfluentJavaScript(): Promise<string> {
  const directory = await installFromNpm(`confluent-javascript-abi${process.versions.modules}`, [
    `${PACKAGE}@${VERSION}`,
  ])
  const modules = path.join(directory, 'node_modules')
  const root = path.join(modules, PACKAGE)
  await createCacheEntryIfMissing(path.join(root, 'build'), async (staging) => {
    const needed = ['/usr/bin/g++', '/usr/bin/make', '/usr/include/openssl/ssl.h', '/usr/include/zlib.h']
    const hasTools = () => Promise.resolve(needed.every((file) => existsSync(file)))
    throwIfInstallFailed(await aptInstallIfMissing(hasTools, ['g++', 'make', 'libssl-dev', 'zlib1g-dev']))
    const librdkafka = path.join(root, 'deps/librdkafka')
    if (!existsSync(path.join(librdkafka, 'src/librdkafka.a'))) await buildLibrdkafka(librdkafka)
    await buildAddon({ root, librdkafka, nan: path.join(modules, 'nan'), output: staging })
  })
  return directory
}

async function buildLibrdkafka(cwd: string): Promise<void> {
  const disabled = ['optimization', 'debug-symbols', 'gssapi', 'curl', 'zstd', 'lz4-ext']
  await runOrThrow('./configure', ['--no-download', ...disabled.map((name) => `--disable-${name}`)], { cwd, timeoutMs })
  await runOrThrow('make', ['-j2', '-C', 'src', 'librdkafka.a'], { cwd, timeoutMs })
}

async function buildAddon(paths: { root: string; librdkafka: string; nan: string; output: string }): Promise<void> {
  const { root, librdkafka, nan, output } = paths
  const sourcesIn = (directory: string, extension: string): string[] =>
    readdirSync(directory)
      .filter((name) => name.endsWith(extension))
      .map((name) => path.join(directory, name))
  // One translation unit for each half, because parsing V8's headers takes most of the time.
  const unit = (name: string, sources: readonly string[]): string => {
    writeFileSync(path.join(output, name), sources.map((source) => `#include "${source}"\n`).join(''))
    return name
  }
  mkdirSync(output)
  // common.cc specializes templates, so it must precede their uses.
  const addon = new Set([path.join(root, 'src/common.cc'), ...sourcesIn(path.join(root, 'src'), '.cc')])
  const units = [unit('wrapper.cc', sourcesIn(path.join(librdkafka, 'src-cpp'), '.cpp')), unit('addon.cc', [...addon])]
  const includes = [nodeHeaders(), nan, root, path.join(librdkafka, 'src'), path.join(librdkafka, 'src-cpp')]
  const flags = ['-std=c++20', '-O0', '-w', '-fPIC', '-shared', ...includes.map((directory) => `-I${directory}`)]
  const libraries = [path.join(librdkafka, 'src/librdkafka.a'), '-lssl', '-lcrypto', '-lz']
  await runOrThrow('g++', [...flags, ...units, ...libraries, '-o', 'confluent-kafka-javascript.node'], {
    cwd: output,
    timeoutMs,
  })
}

/** The headers of the running Node. */
function nodeHeaders(): string {
  const headers = path.resolve(process.execPath, '../../include/node')
  if (!existsSync(headers)) throw new Error(`no headers of Node in ${headers}`)
  return headers
}
