// Builds what the guest runs: its system, and the Debian packages and images of this checkout and of the last release. The guest has no
// network, so all of it is built outside, and cached.

import { hash } from 'node:crypto'
import { globSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import path from 'node:path'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { buildCachePath, createCacheEntryIfMissing } from '../../harness/install/cache.ts'
import { cachePath, ROOT } from '../../harness/paths.ts'
import { buildRelease } from '../../harness/released/checkout.ts'
import { LAST_RELEASE } from '../../harness/released/releases.ts'
import { buildah } from '../image/buildah.ts'
import { buildImage } from '../image/root.ts'
import { buildInputHash } from '../image/source.ts'

export const cacheDirectory = cachePath('guest')

const BUILD_MS_MAX = 3_600_000

/** The names under which Docker loads the images. */
export const IMAGES = {
  'production.tar': 'chronik:latest',
  'development.tar': 'chronik-dev:latest',
  'released.tar': 'chronik:released',
} as const

export type ImageFile = keyof typeof IMAGES
export type Artifact = ImageFile | 'current.deb' | 'released.deb'

/** Returns the directory with the guest's `kernel`, `initrd` and `disk`. */
export function buildSystem(): Promise<string> {
  const script = path.join(import.meta.dirname, 'system.sh')
  return createCacheEntryIfMissing(buildCachePath('guest-system', [script]), (staging) =>
    runOrThrow('bash', [script, staging], { timeoutMs: BUILD_MS_MAX }),
  )
}

/** Returns the path of the file. */
export async function buildArtifact(artifact: Artifact): Promise<string> {
  const isReleased = artifact.startsWith('released')
  const name = `${artifact}-${isReleased ? LAST_RELEASE.commit : hashOfSources(artifact)}`
  const target = path.join(cacheDirectory, name)
  await createCacheEntryIfMissing(target, (staging) => {
    const checkout = isReleased ? buildRelease(LAST_RELEASE) : ROOT
    return isImage(artifact) ? saveImage(checkout, artifact, staging) : buildPackage(checkout, staging)
  })
  for (const other of readdirSync(cacheDirectory)) {
    if (other.startsWith(artifact) && other !== name) rmSync(path.join(cacheDirectory, other), { recursive: true })
  }
  return target
}

export const isImage = (artifact: Artifact): artifact is ImageFile => artifact in IMAGES

/** Of what a node runs, the package has the images' inputs and the systemd units. */
function hashOfSources(artifact: Artifact): string {
  if (isImage(artifact)) return buildInputHash()
  const units = globSync(path.join(ROOT, 'ops/systemd/*')).toSorted()
  return hash('sha256', [buildInputHash(), ...units.map((unit) => readFileSync(unit, 'utf8'))].join('\0')).slice(0, 12)
}

async function saveImage(checkout: string, file: ImageFile, target: string): Promise<void> {
  const image = await buildImage(checkout, { development: file === 'development.tar' })
  await buildah('push', image, `docker-archive:${target}:${IMAGES[file]}`)
  await buildah('rmi', image)
}

async function buildPackage(checkout: string, target: string): Promise<void> {
  const out = `${target}.out`
  const args = ['tools/run.mjs', 'dist', '--out', out, '--platform', 'linux-x64']
  await runOrThrow(process.execPath, args, { cwd: checkout, timeoutMs: BUILD_MS_MAX })
  const file = readdirSync(out).find((name) => name.endsWith('.deb'))
  if (file === undefined) throw new Error(`"npm run dist" wrote no Debian package to ${out}`)
  renameSync(path.join(out, file), target)
  rmSync(out, { recursive: true })
}
