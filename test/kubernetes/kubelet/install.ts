// Brings what a machine runs beside its kubelet: containerd, crun, and what every pod needs. They are Debian's packages, unpacked beside
// the other programs and never installed, so that nothing begins to run on the machine that runs the tests.

import { cpSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { whyFailed } from '../../../harness/install/provide.ts'
import { createOnce } from '../../../harness/install/cache.ts'
import { cachePath } from '../../../harness/paths.ts'
import { run, runOk } from '../../../src/chaos/processes/process.ts'
import { writeImageArchive } from './image-archive.ts'

const packages = ['containerd', 'crun', 'libyajl2', 'catatonit', 'containernetworking-plugins']
const directory = cachePath('kubernetes/containers')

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
export function installContainerPrograms(): Promise<string | undefined> {
  return whyFailed(createOnce(directory, unpack))
}

async function unpack(staging: string): Promise<void> {
  const archives = path.join(staging, 'archives')
  mkdirSync(archives, { recursive: true })
  const download = ['download', ...packages]
  if ((await run('apt-get', download, { cwd: archives })).code !== 0) {
    await run('apt-get', ['update'], { timeoutMs: 240_000 })
    await runOk('apt-get', download, { cwd: archives })
  }
  for (const archive of readdirSync(archives)) await runOk('dpkg-deb', ['-x', path.join(archives, archive), staging])
  rmSync(archives, { recursive: true })
  mkdirSync(path.join(staging, 'bin'))
  writeFileSync(path.join(staging, 'bin/runc'), runcScript, { mode: 0o755 })
  const pause = path.join(staging, 'pause')
  mkdirSync(pause)
  cpSync(path.join(staging, 'usr/bin/catatonit'), path.join(pause, 'pause'))
  const image = { name: pauseImage, directory: pause, config: { Entrypoint: ['/pause', '-P'] } }
  await writeImageArchive(image, path.join(staging, 'pause.tar'))
}

const runcScript = `#!/bin/sh
directory=\${0%/bin/runc}
libraries=$(echo "$directory"/usr/lib/*-linux-*)
LD_LIBRARY_PATH=$libraries exec "$directory/usr/bin/crun" --cgroup-manager=disabled "$@"
`
