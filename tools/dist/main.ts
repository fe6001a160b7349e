// `npm run dist -- --out DIR`: builds the release artifacts (docs/getting-started/install.md).
//
//   --out DIR         where they go; files of the same names are replaced, and others stay
//   --platform NAME   only this one of linux-x64, linux-arm64, darwin-arm64 and darwin-x64; may be repeated
//   --no-deb          no Debian packages, which need dpkg-deb
//   --image NAME      the packaged chart's default for image.repository, such as registry.example.com/chronik
//   --node-downloads URL   Node's download site, https://nodejs.org/dist, which the macOS archives need
//
// It writes an archive for each platform, a Debian package for each Linux, the npm package, the Helm chart, an SBOM, the third-party
// licences and SHA256SUMS. Without --platform, a platform other than linux-x64 is skipped and named if the npm registry lacks its parts.
//
// The same commit gives the same bytes. Files have the commit's time, or SOURCE_DATE_EPOCH. It needs GNU tar.

import { hash } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { exitOnUsageError, parseProgramArguments, UsageError } from '../../harness/command-line.ts'
import { cachePath, ROOT } from '../../harness/paths.ts'
import { Failure } from '#foundation/base/failure.ts'
import { VERSION } from '#foundation/base/version.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { writeChart } from './chart.ts'
import { bundledComponents, installedComponents, type LockedPackages, readLock } from './components.ts'
import { writeDeb } from './deb.ts'
import { Downloads, NotInRegistry } from './downloads.ts'
import { assembleInstallation, unitsFor, writeUnits } from './installation.ts'
import { fetchLibatomic, type ShippedLibatomic } from './libatomic.ts'
import { LICENCES_FILE, licencesText, withLicence } from './licences.ts'
import { type DistOptions, distOptionsOf, requirePrograms } from './options.ts'
import type { Platform } from './platforms.ts'
import { sbomText } from './sbom.ts'
import { fetchNode, type ShippedNode } from './shipped-node.ts'
import { unpackPackage, writeTarball } from './tarballs.ts'

const CHECKSUMS_FILE = 'SHA256SUMS'
const ARCHIVE_LOCATION = { home: '/opt/chronik', command: '/opt/chronik/bin/chronik' }

const say = (text: string): void => console.error(`chronik: ${text}`)

/** Builds everything into `artifacts`, with intermediate files in `scratch`. Returns a line for each part that it left out. */
async function buildArtifacts(options: DistOptions, artifacts: string, scratch: string): Promise<string[]> {
  const { epochSeconds } = options
  const lock = readLock()
  const downloads = new Downloads(cachePath('packages'))
  const { nodes, skipped } = await download(options, lock, downloads)

  say('building the npm package and the Helm chart …')
  const npmTarball = await packNpm(artifacts)
  const unpacked = path.join(scratch, 'package')
  await unpackPackage(npmTarball, unpacked)
  const chart = path.join(artifacts, `chronik-chart-${VERSION}.tgz`)
  await writeChart({ folder: path.join(unpacked, 'ops/helm/chronik'), file: chart, image: options.image, epochSeconds })

  say(`packing ${Array.from(nodes.keys(), ({ name }) => name).join(', ')} …`)
  const bundled = bundledComponents(lock, path.join(unpacked, 'dist')).map((one) => withLicence(one, ROOT))
  const shared = { npmTarball, bundled, epochSeconds, downloads }
  const packing = Array.from(nodes, async ([platform, node]) => {
    const folder = path.join(scratch, `chronik-${VERSION}-${platform.name}`)
    const installed = installedComponents(lock, platform)
    const libatomic = await libatomicFor(platform, scratch, skipped)
    const components = await assembleInstallation({ ...shared, folder, platform, node, libatomic, installed })
    await packInstallation(options, { folder, platform, artifacts })
    return [platform.name, components] as const
  })
  // After a failure, the others must end before their files are deleted.
  await Promise.allSettled(packing)
  const componentsByPlatform = new Map(await Promise.all(packing))
  writeFileSync(path.join(artifacts, LICENCES_FILE), licencesText([...componentsByPlatform.values()].flat()))
  writeFileSync(path.join(artifacts, `chronik-${VERSION}-sbom.cdx.json`), sbomText(componentsByPlatform, epochSeconds))
  return skipped
}

/** Downloads the parts of each platform. Returns the Node of each that has all its parts, and a line for each other. */
async function download(
  { platforms: wanted, skippable, nodeDownloads }: DistOptions,
  lock: LockedPackages,
  downloads: Downloads,
): Promise<{ nodes: Map<Platform, ShippedNode>; skipped: string[] }> {
  const nodes = new Map<Platform, ShippedNode>()
  const skipped: string[] = []
  for (const platform of wanted) {
    say(`fetching the parts for ${platform.name} …`)
    try {
      const node = await fetchNode(platform, { downloads, nodeDownloads })
      await downloads.fetch(installedComponents(lock, platform))
      nodes.set(platform, node)
    } catch (error) {
      if (!(error instanceof NotInRegistry && skippable.includes(platform))) throw error
      skipped.push(`skipped ${platform.name}: ${error.message}`)
    }
  }
  return { nodes, skipped }
}

/** Returns the library for a Linux platform. If it is unavailable, adds a warning to `warnings` instead. */
async function libatomicFor(
  { name, debianArchitecture }: Platform,
  scratch: string,
  warnings: string[],
): Promise<ShippedLibatomic | undefined> {
  if (debianArchitecture === undefined) return undefined
  try {
    return await fetchLibatomic(debianArchitecture, path.join(scratch, `libatomic-${name}`))
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    warnings.push(`warning: the artifacts for ${name} run only where libatomic is installed, because ${error.message}`)
    return undefined
  }
}

async function packNpm(directory: string): Promise<string> {
  const options = { cwd: ROOT, timeoutMs: 1_800_000 }
  await runOrThrow(process.execPath, ['tools/run.mjs', 'build', '--types'], options)
  await runOrThrow('npm', ['pack', '--ignore-scripts', '--loglevel=error', '--pack-destination', directory], options)
  return path.join(directory, `chronik-${VERSION}.tgz`)
}

async function packInstallation(
  { withDeb, epochSeconds }: DistOptions,
  { folder, platform, artifacts }: { readonly folder: string; readonly platform: Platform; readonly artifacts: string },
): Promise<void> {
  writeUnits(path.join(folder, 'ops/systemd'), unitsFor(ROOT, ARCHIVE_LOCATION))
  await writeTarball({ folder, file: path.join(artifacts, `${path.basename(folder)}.tar.gz`), epochSeconds })
  const architecture = platform.debianArchitecture
  if (!withDeb || architecture === undefined) return
  const file = path.join(artifacts, `chronik_${VERSION}_${architecture}.deb`)
  await writeDeb({ folder, architecture, file, epochSeconds })
}

/** Moves the finished artifacts into `out`, their checksums last, and prints them. */
function publish(artifacts: string, out: string): void {
  const names = readdirSync(artifacts).toSorted()
  const lines = names.map((name) => `${hash('sha256', readFileSync(path.join(artifacts, name)))}  ${name}\n`)
  writeFileSync(path.join(artifacts, CHECKSUMS_FILE), lines.join(''))
  for (const name of [...names, CHECKSUMS_FILE]) {
    const file = path.join(out, name)
    renameSync(path.join(artifacts, name), file)
    console.log(`${(statSync(file).size / 1e6).toFixed(1).padStart(6)} MB  ${file}`)
  }
}

/** Creates a directory in `out` for the unfinished artifacts, so that a failed run leaves earlier ones as they were. */
function stagingIn(out: string): string {
  try {
    makeDirectories(out)
    return mkdtempSync(path.join(out, '.unfinished-'))
  } catch (error) {
    throw new UsageError(`--out can't be written: ${(error as Error).message}`)
  }
}

/** Node's own recursive mkdir never returns where the file system answers ENOENT, as /proc does. */
function makeDirectories(directory: string): void {
  if (existsSync(directory)) return
  makeDirectories(path.dirname(directory))
  mkdirSync(directory)
}

const { values } = parseProgramArguments(import.meta.filename, {
  options: {
    out: { type: 'string' },
    platform: { type: 'string', multiple: true, default: [] },
    'no-deb': { type: 'boolean', default: false },
    image: { type: 'string' },
    'node-downloads': { type: 'string' },
  },
})
const options = exitOnUsageError(() => distOptionsOf(values, process.env))
exitOnUsageError(() => requirePrograms(options))
const artifacts = exitOnUsageError(() => stagingIn(options.out))
// Not in `out`, whose file system may lack modes and symlinks.
mkdirSync(cachePath('.'), { recursive: true })
const scratch = mkdtempSync(cachePath('artifacts-'))
process.on('exit', () => {
  for (const directory of [artifacts, scratch]) rmSync(directory, { recursive: true, force: true, maxRetries: 3 })
})
process.on('SIGINT', () => process.exit(130))
process.on('SIGTERM', () => process.exit(143))
try {
  const skipped = await buildArtifacts(options, artifacts, scratch)
  publish(artifacts, options.out)
  for (const line of skipped) say(line)
} catch (error) {
  if (!(error instanceof Failure)) throw error
  say(error.message)
  process.exitCode = 1
}
