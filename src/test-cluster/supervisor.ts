// The process behind one `startCluster()`. It runs the nodes in its process group, and serves the test's calls (protocol.ts). When its
// standard input ends, because the test has stopped the cluster or has died, it kills the nodes and deletes their files.

import { createInterface } from 'node:readline'
import { messageOfError } from '../base/error-text.ts'
import { TestClusterDirectory } from './directory.ts'
import type { SupervisorMessage, SupervisorRequest, TestClusterPlan } from './protocol.ts'
import { TestClusterService } from './service.ts'

const RUNNER_CHECK_MS = 200

const send = (message: SupervisorMessage): void => void process.stdout.write(`${JSON.stringify(message)}\n`)

const directory = new TestClusterDirectory()
const service = new TestClusterService(directory.path, (warning) => send({ warning }))

function end(): void {
  void service.close().finally(() => process.exit())
}

function endWithRunner(pid: number): void {
  setInterval(() => {
    try {
      process.kill(pid, 0)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ESRCH') end()
    }
  }, RUNNER_CHECK_MS)
}

async function serve({ id, method, argument }: SupervisorRequest): Promise<void> {
  const runnerPid = method === 'start' ? (argument as TestClusterPlan).runnerPid : undefined
  if (runnerPid !== undefined) endWithRunner(runnerPid)
  try {
    send({ id, result: await service[method](argument as never) })
  } catch (error) {
    send({ id, error: messageOfError(error) })
  }
  if (method !== 'start') return
  await directory.removeAbandoned((warning) => send({ warning }))
}

// This also runs after an uncaught exception.
process.on('exit', () => {
  service.killNodes()
  directory.remove()
})
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, end)
for (const stream of [process.stdout, process.stderr]) stream.on('error', end)
send({ directory: directory.path })
createInterface({ input: process.stdin })
  .on('line', (line) => void serve(JSON.parse(line) as SupervisorRequest))
  .on('error', end)
  .on('close', end)
