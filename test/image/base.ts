// The image that the Dockerfile begins with, where no registry of images is in reach: the same release of Debian, Node and npm, from
// Debian's packages and npm's.

import { createHash } from 'node:crypto'
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { runOk } from '../../src/chaos/processes/process.ts'
import { orInstall, works } from '../../harness/install/provide.ts'
import { buildah, cacheDirectory, inContainer } from './buildah.ts'

const RELEASE = 'trixie'
const NPM = 'npm@11'
const PACKAGES = 'base-files,coreutils,dash,libstdc++6'
/** The packages are only unpacked, which takes a tenth of the time: so nobody notes down which they are. */
const NOTE_PACKAGES =
  'for package in "$1"/var/cache/apt/archives/*.deb; do dpkg-deb --field "$package"; echo; done > "$1/var/lib/dpkg/status"'
/** Where Debian has the certificates that programs trust; a machine behind a proxy has that one's there too. */
const CERTIFICATES = '/etc/ssl/certs/ca-certificates.crt'

/** Installs what builds an image. Returns why that is impossible, or undefined. */
export async function provideImageTools(): Promise<string | undefined> {
  return (await provideTool('buildah')) ?? provideTool('mmdebstrap')
}

/** Its name, for the build argument BASE. */
export async function baseImage(): Promise<string> {
  // Another of these files makes another image.
  const hash = createHash('sha256').update(readFileSync(import.meta.filename))
  const tag = hash.update(process.version).digest('hex').slice(0, 12)
  const name = `localhost/base:${tag}`
  const images = await buildah('images', '--format', '{{.Name}}:{{.Tag}}')
  if (images.split('\n').includes(name)) return name
  const directory = path.join(cacheDirectory, 'base')
  await unpackSystem(directory)
  const local = path.join(directory, 'usr', 'local')
  mkdirSync(path.join(local, 'bin'), { recursive: true })
  copyFileSync(process.execPath, path.join(local, 'bin', 'node'))
  await runOk('npm', ['install', '--global', '--prefix', local, NPM], { timeoutMs: 120_000 })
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

/** A Debian for this processor or another, as far as the image needs it. None of its programs has run. */
export async function unpackSystem(directory: string, architecture?: string): Promise<void> {
  rmSync(directory, { recursive: true, force: true })
  mkdirSync(path.dirname(directory), { recursive: true })
  const options = [`--include=${PACKAGES}`, `--extract-hook=${NOTE_PACKAGES}`]
  if (architecture !== undefined) options.push(`--architectures=${architecture}`)
  await runOk('mmdebstrap', ['--variant=extract', ...options, RELEASE, directory], { timeoutMs: 240_000 })
}

/** Returns why it can't be installed, or undefined. */
export function provideTool(name: string, debianPackage = name): Promise<string | undefined> {
  return orInstall(() => works(name, ['--version']), [debianPackage])
}
