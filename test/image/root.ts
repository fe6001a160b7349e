// The image's own root file system, built from the Dockerfile, for tests that run programs in it without a container engine.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { createCacheEntryIfMissing } from '../../harness/install/cache.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { buildBaseImage, buildDebianImage } from './base.ts'
import { buildah, cacheDirectory, inContainer } from './buildah.ts'
import { repositoryRoot, dockerfile, buildInputHash, pruneCachedRoots } from './source.ts'

/** The image's runtime configuration. */
export interface ImageConfig {
  readonly entrypoint: readonly string[]
  readonly command: readonly string[]
  readonly environment: Readonly<Record<string, string>>
  /** `uid:gid`, such as `65534:65534`. */
  readonly user: string
  readonly workingDirectory: string
  readonly volumes: readonly string[]
}

export interface ImageRoot {
  /** The root directory. It is shared, so it must not be modified. */
  readonly directory: string
  readonly config: ImageConfig
}

/** Builds the image of this checkout, unless it was built from exactly these files. The options choose a variant. */
export async function buildImageRoot({ sql = false, development = false } = {}): Promise<ImageRoot> {
  const name = `root-${buildInputHash()}`
  const directory = path.join(cacheDirectory, `${name}${sql ? '-sql' : ''}${development ? '-development' : ''}`)
  const description = `${directory}.json`
  if (!existsSync(description)) {
    const image = await buildImage(repositoryRoot, { sql, development })
    const config = configOf(await buildah('inspect', '--type', 'image', image))
    await inContainer(image, async (container) => {
      const from = await buildah('mount', container)
      rmSync(directory, { recursive: true, force: true })
      await createCacheEntryIfMissing(directory, (staging) => runOrThrow('cp', ['-a', from, staging]))
    })
    await buildah('rmi', image)
    writeFileSync(description, JSON.stringify(config))
    pruneCachedRoots(name)
  }
  return { directory, config: JSON.parse(readFileSync(description, 'utf8')) as ImageConfig }
}

/** Builds the image of a checkout in Buildah's storage, and returns its name. The options choose a variant. */
export async function buildImage(checkout: string, { sql = false, development = false } = {}): Promise<string> {
  const base = await buildBaseImage()
  const variant = [
    ...(sql ? ['--build-arg', 'SQL=true'] : []),
    ...(development ? ['--target', 'development', '--build-arg', `DEBIAN=${await buildDebianImage()}`] : []),
  ]
  const image = 'localhost/chronik'
  await buildah(
    'build',
    '--isolation',
    'chroot',
    '--pull-never',
    '--build-arg',
    `BASE=${base}`,
    ...variant,
    '--file',
    path.join(checkout, dockerfile),
    '--tag',
    image,
    checkout,
  )
  // Remove the working containers that Buildah leaves behind for each build stage.
  await buildah('rm', '--all')
  return image
}

interface Inspected {
  readonly OCIv1: {
    readonly config: {
      readonly Entrypoint?: readonly string[]
      readonly Cmd?: readonly string[]
      readonly Env?: readonly string[]
      readonly User?: string
      readonly WorkingDir?: string
      readonly Volumes?: Readonly<Record<string, unknown>>
    }
  }
}

function configOf(inspected: string): ImageConfig {
  const { config } = (JSON.parse(inspected) as Inspected).OCIv1
  return {
    entrypoint: config.Entrypoint ?? [],
    command: config.Cmd ?? [],
    environment: Object.fromEntries(
      (config.Env ?? []).map((line) => {
        const at = line.indexOf('=')
        return [line.slice(0, at), line.slice(at + 1)]
      }),
    ),
    user: config.User ?? '',
    workingDirectory: config.WorkingDir ?? '/',
    volumes: Object.keys(config.Volumes ?? {}),
  }
}
