// `npm run image`: builds the container image from its Dockerfile and tests it, without a container engine. Needs Linux, root and
// Debian's packages; otherwise it prints the reason and exits with 77. With `--development [PATTERN]`, it tests the development
// image instead, or those of its tests whose names match.

import { spawn } from 'node:child_process'
import path from 'node:path'
import { tryInstall } from '../../harness/install/provide.ts'
import { reportNotRunnable, whyNoNamespaces } from '../../harness/not-runnable.ts'
import { installImageTools } from './base.ts'
import { installDockerCompose } from './compose.ts'
import { installZooKeeper } from './development/zookeeper.ts'
import { buildEmulatedRoot, installQemu } from './emulated.ts'
import { buildImageRoot } from './root.ts'

// The tests run in their own network, mount and PID namespaces, so they can't reach the outside and the kernel cleans up when PID 1
// exits. PID 1 is a shell, because it must reap orphaned processes.
const WORLD = ['--net', '--mount', '--pid', '--mount-proc', '--fork', '--kill-child']
/** Without a fixed MAC address, the bridge borrows a container's, and the others lose their gateway when that one stops. */
const FIRST = `
ip link set lo up
ip link add containers address 02:00:00:00:00:01 type bridge
ip address add 10.88.0.1/24 dev containers
ip link set containers up
"$@"
exit $?`

const [option, pattern] = process.argv.slice(2)
const isDevelopment = option === '--development'
if (option !== undefined && !isDevelopment) {
  console.error('usage: npm run image [-- --development [PATTERN]]')
  process.exit(option === '--help' ? 0 : 2)
}
const why =
  whyNoNamespaces() ??
  (await tryInstall('networks')) ??
  (await installImageTools()) ??
  (isDevelopment ? await tryInstall('java') : ((await installQemu()) ?? (await installDockerCompose())))
if (why !== undefined) process.exit(reportNotRunnable(why))
if (isDevelopment) {
  await installZooKeeper()
  await buildImageRoot({ development: true })
} else {
  await buildImageRoot()
  await buildImageRoot({ sql: true })
  await buildEmulatedRoot()
}
const tests = [
  process.execPath,
  ...(pattern === undefined ? [] : [`--test-name-pattern=${pattern}`]),
  path.join(import.meta.dirname, isDevelopment ? 'development/tests.suite.ts' : 'tests.suite.ts'),
]
const world = spawn('unshare', [...WORLD, '/bin/sh', '-c', FIRST, 'world', ...tests], { stdio: 'inherit' })
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => world.kill('SIGKILL'))
world.on('exit', (code) => (process.exitCode = code ?? 1))
