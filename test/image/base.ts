// Builds the Dockerfile's base image without an image registry: the same Debian, Node and npm versions, from Debian and npm packages.

import { createHash } from 'node:crypto'
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { aptInstallIfMissing, runsSuccessfully } from '../../harness/install/provide.ts'
import { buildah, cacheDirectory, inContainer } from './buildah.ts'

const RELEASE = 'trixie'
const NPM = 'npm@11'
const PACKAGES = 'base-files,coreutils,dash,libgssapi-krb5-2,libstdc++6'
/**
 * A hook that writes dpkg's status file. The file is missing because the packages are only unpacked, which is ten times faster than
 * installing them.
 */
const NOTE_PACKAGES =
  'for package in "$1"/var/cache/apt/archives/*.deb; do dpkg-deb --field "$package"; echo; done > "$1/var/lib/dpkg/status"'
/** Debian's CA bundle. Behind a proxy, it includes the proxy's certificate. */
const CERTIFICATES = '/etc/ssl/certs/ca-certificates.crt'

/** Installs the image build tools. Returns undefined on success, or the reason for the failure. */
export async function installImageTools(): Promise<string | undefined> {
  return (await installDebianTool('buildah')) ?? installDebianTool('mmdebstrap')
}

/** Builds the base image if needed, and returns its name for the build argument BASE. It has no apt. */
export async function buildBaseImage(): Promise<string> {
  // The tag is a hash of this file and the Node version, so a change to either rebuilds the image.
  const hash = createHash('sha256').update(readFileSync(import.meta.filename))
  const tag = hash.update(process.version).digest('hex').slice(0, 12)
  const name = `localhost/base:${tag}`
  if (await hasImage(name)) return name
  const directory = path.join(cacheDirectory, 'base')
  await unpackDebianRoot(directory)
  const local = path.join(directory, 'usr', 'local')
  mkdirSync(path.join(local, 'bin'), { recursive: true })
  copyFileSync(process.execPath, path.join(local, 'bin', 'node'))
  await runOrThrow('npm', ['install', '--global', '--prefix', local, NPM], { timeoutMs: 600_000 })
  const settings = ['--env', 'PATH=/usr/local/bin:/usr/bin']
  if (existsSync(CERTIFICATES)) {
    mkdirSync(path.join(directory, path.dirname(CERTIFICATES)), { recursive: true })
    copyFileSync(CERTIFICATES, path.join(directory, CERTIFICATES))
    settings.push('--env', `NODE_EXTRA_CA_CERTS=${CERTIFICATES}`)
  }
  await inContainer('scratch', async (container) => {
    await buildah('copy', container, directory, '/')
    await buildah('config', ...settings, container)
    await buildah('commit', container, name)
  })
  rmSync(directory, { recursive: true })
  return name
}

/** Builds the equivalent of Debian's own image if needed, and returns its name for the build argument DEBIAN. */
export async function buildDebianImage(): Promise<string> {
  const name = `localhost/debian:${RELEASE}`
  if (await hasImage(name)) return name
  const directory = path.join(cacheDirectory, 'debian')
  rmSync(directory, { recursive: true, force: true })
  await runOrThrow('mmdebstrap', ['--variant=minbase', RELEASE, directory], { timeoutMs: 1_800_000 })
  await inContainer('scratch', async (container) => {
    await buildah('copy', container, directory, '/')
    await buildah('commit', container, name)
  })
  rmSync(directory, { recursive: true })
  return name
}

async function hasImage(name: string): Promise<boolean> {
  return (await buildah('images', '--format', '{{.Name}}:{{.Tag}}')).split('\n').includes(name)
}

/** Unpacks a minimal Debian for this or another CPU architecture, without running any of its programs. */
export async function unpackDebianRoot(
  directory: string,
  architecture?: string,
  { hasLibatomic = true } = {},
): Promise<void> {
  rmSync(directory, { recursive: true, force: true })
  mkdirSync(path.dirname(directory), { recursive: true })
  const options = [`--include=${PACKAGES}${hasLibatomic ? ',libatomic1' : ''}`, `--extract-hook=${NOTE_PACKAGES}`]
  if (architecture !== undefined) options.push(`--architectures=${architecture}`)
  await runOrThrow('mmdebstrap', ['--variant=extract', ...options, RELEASE, directory], { timeoutMs: 900_000 })
}

/** Installs a tool from Debian if it is missing. Returns undefined on success, or the reason for the failure. */
export function installDebianTool(name: string, debianPackage = name): Promise<string | undefined> {
  return aptInstallIfMissing(() => runsSuccessfully(name, ['--version']), [debianPackage])
}
