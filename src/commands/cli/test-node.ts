// A node of `chronik/testing`: `chronik start` without fsyncs, the wait for an existing
// cluster's members and the compile cache. The first argument maps the peers' Raft ports to the proxies through which
// this node reaches them. So all nodes can have the same peer list, which a cluster needs in order to form. The same
// program applies a test's cluster files: `[] apply BOOTSTRAP PATH…`.

import { UnsyncedDisk } from '#foundation/env/node/disk/unsynced-disk.ts'
import { prepareThreads } from '#foundation/env/node/host/threads.ts'
import { withRedirectedPorts } from '#foundation/env/node/network/redirected-ports.ts'
import { startCommand } from './commands/start.ts'
import { runProgram } from './program.ts'
import { realStartCliContext } from './start/real-start-context.ts'

const [routes = '[]', ...args] = process.argv.slice(2)
const proxyPorts: ReadonlyMap<number, number> = new Map(JSON.parse(routes) as [number, number][])

prepareThreads()
const real = realStartCliContext()
const command = (): ReturnType<typeof startCommand> =>
  startCommand({
    ...real,
    // A test would rather start quickly than be able to fill the machine.
    // `bytes` is `chronik.memory.bytes`. With its default of -1, skip the restart that changes the heap limit.
    ensureHeapLimit: (bytes) => (bytes === -1 ? undefined : real.ensureHeapLimit?.(bytes)),
    makeEnv: async (log) => {
      const env = await real.makeEnv(log)
      return { ...env, network: withRedirectedPorts(env.network, proxyPorts), disk: new UnsyncedDisk() }
    },
    startNode: ({ cluster, ...options }, env) => {
      // A single node with a Raft address would first listen for the members of an older cluster.
      const hasPeers = cluster !== undefined && proxyPorts.size > 1
      return real.startNode({ ...options, cluster: hasPeers ? { ...cluster, foundingDelayMs: 0 } : undefined }, env)
    },
  })
if (args[0] === 'apply') {
  const [, bootstrap = '', ...paths] = args
  const { applyForTest } = await import('./test-apply.ts')
  process.stdout.write(JSON.stringify(await applyForTest(bootstrap, paths)))
} else process.exitCode = await runProgram(args, [{ name: 'start', summary: '', load: async () => ({ command }) }])
