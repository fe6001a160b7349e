// Brings what a machine runs beside its kubelet: containerd, crun, and what every pod needs. They are Debian's packages, unpacked beside
// the other programs and never installed, so that nothing begins to run on the machine that runs the tests.

import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { run } from '../../../src/chaos/processes/process.ts'
import { writeImageArchive } from './image-archive.ts'

const packages = ['containerd', 'crun', 'libyajl2', 'catatonit', 'containernetworking-plugins']
const directory = path.resolve(import.meta.dirname, '../../../.cache/kubernetes/containers')

export const pauseImage = 'localhost/pause:1'

export const containerPrograms = {
  /** `runc` comes first there, and is crun, which can leave control groups alone: they belong to whoever runs the tests. */
  path: [path.join(directory, 'bin'), path.join(directory, 'usr/bin')],
  /** The standard plugin for the one network that every pod has. */
  loopbackPlugin: path.join(directory, 'usr/lib/cni/loopback'),
  ctr: path.join(directory, 'usr/bin/ctr'),
  /** An archive (image-archive.ts) of what the first container of each pod runs: nothing, for as long as the pod lives. */
  pauseArchive: path.join(directory, 'pause.tar'),
} as const

/** Returns undefined when everything is there, else why it can't be. Complete or not at all. */
export async function installContainerPrograms(): Promise<string | undefined> {
  if (existsSync(directory)) return undefined
  const staging = `${directory}-${process.pid}`
  mkdirSync(path.join(staging, 'archives'), { recursive: true })
  try {
    const why = await unpack(staging)
    if (why !== undefined) return why
    renameSync(staging, directory)
  } catch (error) {
    if (!existsSync(directory)) return `no containerd: ${String(error)}`
  } finally {
    rmSync(staging, { recursive: true, force: true })
  }
  return undefined
}

async function unpack(staging: string): Promise<string | undefined> {
  const archives = path.join(staging, 'archives')
  const download = () => run('apt-get', ['download', ...packages], { cwd: archives })
  if ((await download()).code !== 0) {
    await run('apt-get', ['update'], { timeoutMs: 240_000 })
    const again = await download()
    if (again.code !== 0) return `no containerd: apt-get said ${again.stderr.trim()}`
  }
  for (const archive of readdirSync(archives)) {
    const done = await run('dpkg-deb', ['-x', path.join(archives, archive), staging])
    if (done.code !== 0) return `no containerd: dpkg-deb said ${done.stderr.trim()}`
  }
  rmSync(archives, { recursive: true })
  mkdirSync(path.join(staging, 'bin'))
  writeFileSync(path.join(staging, 'bin/runc'), runcScript, { mode: 0o755 })
  const pause = path.join(staging, 'pause')
  mkdirSync(pause)
  cpSync(path.join(staging, 'usr/bin/catatonit'), path.join(pause, 'pause'))
  const image = { name: pauseImage, directory: pause, config: { Entrypoint: ['/pause', '-P'] } }
  await writeImageArchive(image, path.join(staging, 'pause.tar'))
  return undefined
}

const runcScript = `#!/bin/sh
directory=\${0%/bin/runc}
libraries=$(echo "$directory"/usr/lib/*-linux-*)
LD_LIBRARY_PATH=$libraries exec "$directory/usr/bin/crun" --cgroup-manager=disabled "$@"
`
