// The process behind one `startCluster()`. It runs the nodes in its process group, and serves the test's calls
// (protocol.ts). When its standard input ends, because its owner has stopped the cluster or has died, it kills the
// nodes and deletes their files.
//
// The owner is the test process that called `startCluster()`. If that is a worker of a test runner, the cluster also
// ends with the runner (`runnerPid`). With `sharedAs`, other test files can attach to the cluster through the control
// server's Unix socket.

import { assert } from '#foundation/base/assert.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import { LockedTemporaryDirectory } from '#foundation/env/node/files/locked-directory.ts'
import { TestControlServer } from './control-server.ts'
import { onCompleteLines, writeJsonLine } from './json-lines.ts'
import type { SupervisorMessage, SupervisorRequest, TestClusterAddresses, TestClusterPlan } from './protocol.ts'
import { TestClusterService } from './service.ts'

const RUNNER_CHECK_MS = 200

const send = (message: SupervisorMessage): void => writeJsonLine(process.stdout, message)
const warn = (warning: string): void => send({ warning })

const directory = new LockedTemporaryDirectory('chronik-test-cluster-')
const service = new TestClusterService(directory.path, warn)
const control = new TestControlServer(service, warn)

function end(): void {
  control.close()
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

async function start(plan: TestClusterPlan): Promise<TestClusterAddresses> {
  if (plan.runnerPid !== undefined) endWithRunner(plan.runnerPid)
  await service.start(plan)
  if (plan.sharedAs !== undefined) await control.listen(directory.path)
  return service.addresses
}

async function serve({ id, method, argument }: SupervisorRequest): Promise<void> {
  try {
    assert(method !== 'attach', 'the owner does not attach')
    send({ id, result: await (method === 'start' ? start(argument as never) : service[method](argument as never)) })
  } catch (error) {
    send({ id, error: messageOfError(error) })
  }
  if (method === 'start') await directory.removeAbandoned(warn)
}

// This also runs after an uncaught exception.
process.on('exit', () => {
  service.killNodes()
  directory.removeSync()
})
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, end)
for (const stream of [process.stdout, process.stderr]) stream.on('error', end)
send({ directory: directory.path })
onCompleteLines(process.stdin, (line) => void serve(JSON.parse(line) as SupervisorRequest))
process.stdin.on('error', end).on('end', end)
