// Builds the image's root for the other CPU architecture (arm64 or amd64), whose programs run under QEMU.

import { existsSync, renameSync, rmSync } from 'node:fs'
import path from 'node:path'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { installDebianTool, unpackDebianRoot } from './base.ts'
import { cacheDirectory } from './buildah.ts'
import { repositoryRoot, buildInputHash } from './source.ts'

const [architecture, emulator] =
  process.arch === 'x64' ? ['arm64', 'qemu-aarch64-static'] : ['amd64', 'qemu-x86_64-static']

export interface EmulatedRoot {
  readonly directory: string
  /** The emulator command to put before a program of this root. */
  readonly emulator: readonly [program: string, ...args: string[]]
}

/** Installs QEMU. Returns undefined on success, or the reason for the failure. */
export function installQemu(): Promise<string | undefined> {
  return installDebianTool(emulator, 'qemu-user-static')
}

/** Builds the equivalent of the Dockerfile's root file system, unless it is cached. */
export async function buildEmulatedRoot(): Promise<EmulatedRoot> {
  const directory = path.join(cacheDirectory, `root-${buildInputHash()}-${architecture}`)
  if (!existsSync(directory)) {
    const system = path.join(cacheDirectory, `system-${architecture}`)
    // Debian's own image lacks libatomic, so the build must download it for this architecture.
    await unpackDebianRoot(system, architecture, { hasLibatomic: false })
    const staging = `${directory}.${process.pid}`
    const image = path.join(repositoryRoot, 'tools', 'image.mjs')
    const options = { cwd: repositoryRoot, timeoutMs: 240_000 }
    await runOrThrow(process.execPath, [image, architecture, system, staging], options)
    await runOrThrow('cp', ['-a', `${staging}/program/.`, `${staging}/runtime`])
    renameSync(`${staging}/runtime`, directory)
    for (const left of [staging, system]) rmSync(left, { recursive: true })
  }
  return { directory, emulator: [emulator, '-L', directory] }
}
