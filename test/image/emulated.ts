// The image for the kind of processor that this machine does not have. Its programs run in an emulator.

import { existsSync, renameSync, rmSync } from 'node:fs'
import path from 'node:path'
import { runOk } from '../../src/chaos/processes/process.ts'
import { provideTool, unpackSystem } from './base.ts'
import { cacheDirectory } from './buildah.ts'
import { checkout, fingerprint } from './source.ts'

const [architecture, emulator] =
  process.arch === 'x64' ? ['arm64', 'qemu-aarch64-static'] : ['amd64', 'qemu-x86_64-static']

export interface EmulatedRoot {
  readonly directory: string
  /** The program that runs those of the directory, with its arguments before theirs. */
  readonly emulator: readonly [program: string, ...args: string[]]
}

/** Returns why it can't be installed, or undefined. */
export function provideEmulator(): Promise<string | undefined> {
  return provideTool(emulator, 'qemu-user-static')
}

/** Makes what the Dockerfile would, unless it is there. */
export async function emulatedRoot(): Promise<EmulatedRoot> {
  const directory = path.join(cacheDirectory, `root-${fingerprint()}-${architecture}`)
  if (!existsSync(directory)) {
    const system = path.join(cacheDirectory, `system-${architecture}`)
    await unpackSystem(system, architecture)
    const staging = `${directory}.${process.pid}`
    const image = path.join(checkout, 'tools', 'image.mjs')
    const options = { cwd: checkout, timeoutMs: 240_000 }
    await runOk(process.execPath, [image, architecture, system, staging], options)
    await runOk('cp', ['-a', `${staging}/program/.`, `${staging}/runtime`])
    renameSync(`${staging}/runtime`, directory)
    for (const left of [staging, system]) rmSync(left, { recursive: true })
  }
  return { directory, emulator: [emulator, '-L', directory] }
}
