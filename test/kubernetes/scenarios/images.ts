// Builds cached image archives for the machines: the current image from the Dockerfile, and a variant that contains the last release.

import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { cachePath } from '../../../harness/paths.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { buildRelease } from '../../../harness/released/checkout.ts'
import { LAST_RELEASE } from '../../../harness/released/releases.ts'
import { buildImageRoot, type ImageRoot } from '../../image/root.ts'
import { writeImageArchive, type ImageConfig } from '../kubelet/image-archive.ts'

const cache = cachePath('kubernetes/images')

export interface PodImage {
  readonly tag: string
  readonly archive: string
}

export const imageRepository = 'chronik'
export const currentImageTag = 'today'

/** Returns the image of this checkout. */
export async function currentImage(): Promise<PodImage> {
  const root = await buildImageRoot()
  return archived(currentImageTag, root, () => Promise.resolve(root.directory))
}

/** Returns the current image with its program replaced by that of the last release. */
export async function lastReleaseImage(): Promise<PodImage> {
  const root = await buildImageRoot()
  return archived(LAST_RELEASE.version, root, async (staging) => {
    const copy = path.join(staging, 'root')
    await runOrThrow('cp', ['-a', root.directory, copy])
    takeProgram(path.join(copy, 'opt/chronik'))
    return copy
  })
}

/** Writes the archive unless it is cached. `make` returns the root file system, and may use the staging directory. */
async function archived(tag: string, root: ImageRoot, make: (staging: string) => Promise<string>): Promise<PodImage> {
  mkdirSync(cache, { recursive: true })
  const name = `${tag}-${path.basename(root.directory)}.tar`
  const archive = path.join(cache, name)
  if (existsSync(archive)) return { tag, archive }
  const staging = mkdtempSync(path.join(cache, 'staging-'))
  try {
    const image = { name: `${imageRepository}:${tag}`, config: configOf(root) }
    await writeImageArchive({ ...image, directory: await make(staging) }, archive)
  } finally {
    rmSync(staging, { recursive: true })
  }
  for (const other of readdirSync(cache)) {
    if (other.startsWith(`${tag}-`) && other !== name) rmSync(path.join(cache, other))
  }
  return { tag, archive }
}

function configOf({ config }: ImageRoot): ImageConfig {
  return {
    Entrypoint: config.entrypoint,
    Cmd: config.command,
    Env: Object.entries(config.environment).map((pair) => pair.join('=')),
    User: config.user,
    WorkingDir: config.workingDirectory,
    Volumes: Object.fromEntries(config.volumes.map((volume) => [volume, {}])),
  }
}

interface Manifest {
  readonly dependencies: Readonly<Record<string, string>>
}

function takeProgram(target: string): void {
  const build = buildRelease(LAST_RELEASE)
  const program = path.join(target, 'dist/cli/main.js')
  const [firstLine = ''] = readFileSync(program, 'utf8').split('\n')
  for (const name of ['dist', 'node_modules']) rmSync(path.join(target, name), { recursive: true })
  for (const name of ['package.json', 'dist']) {
    cpSync(path.join(build, name), path.join(target, name), { recursive: true })
  }
  const manifest = readFileSync(path.join(build, 'package.json'), 'utf8')
  const { dependencies } = JSON.parse(manifest) as Manifest
  // Copy each dependency's whole npm scope, because native packages keep their binaries in sibling packages.
  const folders = Object.keys(dependencies).map((name) => name.replace(/^(@[^/]+)\/.*/, '$1'))
  for (const name of folders) {
    const from = path.join(build, 'node_modules', name)
    cpSync(from, path.join(target, 'node_modules', name), { recursive: true })
  }
  renameSync(program, path.join(target, 'dist/cli/released.js'))
  writeFileSync(program, `${firstLine}\nawait import('./released.js')\n`, { mode: 0o755 })
}
