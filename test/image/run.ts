// `npm run image`: builds the container image from its Dockerfile and runs it, where no container engine can be had. Needs Linux, root
// and Debian's packages; a machine without them gets the reason and the exit code 77.

import { spawn } from 'node:child_process'
import path from 'node:path'
import { provide } from '../../harness/install/provide.ts'
import { notRunnable, whyNoNamespaces } from '../../harness/not-runnable.ts'
import { provideImageTools } from './base.ts'
import { provideCompose } from './compose.ts'
import { emulatedRoot, provideEmulator } from './emulated.ts'
import { imageRoot } from './root.ts'

// What the tests start has a network, mounts and processes of its own. It reaches nobody outside, and the system takes everything back
// when the first process ends. That is a shell, since somebody has to bury the processes that lose their parent.
const WORLD = ['--net', '--mount', '--pid', '--mount-proc', '--fork', '--kill-child']
const FIRST = `
ip link set lo up
ip link add containers type bridge
ip address add 10.88.0.1/24 dev containers
ip link set containers up
"$@"
exit $?`

const why =
  whyNoNamespaces() ??
  (await provide('networks')) ??
  (await provideImageTools()) ??
  (await provideEmulator()) ??
  (await provideCompose())
if (why !== undefined) process.exit(notRunnable(why))
await imageRoot()
await emulatedRoot()
const tests = [process.execPath, path.join(import.meta.dirname, 'tests.ts')]
const world = spawn('unshare', [...WORLD, '/bin/sh', '-c', FIRST, 'world', ...tests], { stdio: 'inherit' })
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => world.kill('SIGKILL'))
world.on('exit', (code) => (process.exitCode = code ?? 1))
