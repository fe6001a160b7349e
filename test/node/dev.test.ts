// Tests `chronik dev` with real processes: one command runs all nodes, and no node outlives it, however it ends.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { promisify } from 'node:util'
import { Program, killAll, childProcessEnvironment } from '../../harness/program.ts'
import { waitFor } from '../../harness/wait.ts'
import { ROOT, CHRONIK } from '../../harness/paths.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { isGone } from '#foundation/env/node/testing/process-state.ts'
import { stopNode } from './stop-node.ts'

const folder = mkdtempSync(join(tmpdir(), 'chronik-dev-'))
after(() => {
  killAll()
  rmSync(folder, { recursive: true, force: true })
})

interface Dev {
  readonly process: Program
  readonly directory: string
  readonly kafka: string
  readonly http: string
}

async function startDev(name: string, nodes: 1 | 3, more: readonly string[] = []): Promise<Dev> {
  const base = await freePorts(3 * nodes)
  const [kafka, raft, http] = [base, base + nodes, base + 2 * nodes].map(String)
  const directory = join(folder, name)
  const ports = ['--kafka-port', kafka, '--raft-port', raft, '--http-port', http].map(String)
  const args = ['dev', '--nodes', String(nodes), '--data-dir', directory, ...ports, ...more]
  const process = new Program(CHRONIK, args, { group: true })
  await process.ready()
  return { process, directory, kafka: `127.0.0.1:${kafka}`, http: `127.0.0.1:${http}` }
}

async function tell({ directory }: Dev, ...args: readonly string[]): Promise<string> {
  const all = ['dev', ...args, '--data-dir', directory]
  const { stdout } = await promisify(execFile)(CHRONIK, all, { env: childProcessEnvironment() })
  return stdout
}

async function nodesOf(dev: Dev): Promise<{ pid: number | null; ready: boolean }[]> {
  const status = JSON.parse(await tell(dev, 'status', '--json')) as { nodes: { pid: number | null; ready: boolean }[] }
  return status.nodes
}

async function pids(dev: Dev): Promise<number[]> {
  return (await nodesOf(dev)).flatMap(({ pid }) => (pid === null ? [] : [pid]))
}

async function assertGone(left: readonly number[]): Promise<void> {
  for (const pid of left) assert.ok(await isGone(pid), `process ${pid} is left`)
}

test('Ctrl-C stops all nodes and keeps the data', async () => {
  const dev = await startDev('kept', 3)
  const left = await pids(dev)
  assert.equal(left.length, 3)
  await stopNode(dev.process, 'SIGINT')
  await assertGone(left)
  const again = await startDev('kept', 3)
  assert.match(again.process.stdout, /kept from an earlier start/)
  await stopNode(again.process)
})

test('records survive a kill and restart of all nodes', async () => {
  const dev = await startDev('killed', 3)
  const environment = { CHRONIK_BOOTSTRAP: dev.kafka, CHRONIK_CLUSTER_HTTP: dev.http }
  const run = async (args: readonly string[], input = ''): Promise<string> => {
    const env = childProcessEnvironment(environment)
    const running = promisify(execFile)(CHRONIK, [...args, '--timeout', '60'], { env })
    running.child.stdin?.end(input)
    return (await running).stdout
  }
  await run(['topic', 'create', 'orders', '--replication-factor', '3'])
  await run(['produce', 'orders'], 'one\ntwo\n')
  await tell(dev, 'kill', '2')
  await tell(dev, 'pause', 'all')
  await tell(dev, 'resume', 'all')
  await tell(dev, 'kill', 'all')
  assert.deepEqual(await pids(dev), [])
  await tell(dev, 'restart', 'all')
  await waitFor('all nodes', 120_000, async () => (await nodesOf(dev)).every(({ ready }) => ready), 100)
  assert.equal(await run(['consume', 'orders', '--until-end']), 'one\ntwo\n')
  const status = JSON.parse(await run(['cluster', 'status', '--json'])) as {
    nodes: { nodeId: number; replicas: number }[]
  }
  const replicas = status.nodes.map((node) => [node.nodeId, node.replicas])
  assert.deepEqual(replicas, [
    [1, 1],
    [2, 1],
    [3, 1],
  ])
  await dev.process.stop()
})

test('nodes exit when their supervisor is killed, and it can start again', async () => {
  for (const paused of [false, true]) {
    const dev = await startDev(`orphans-${paused}`, 1)
    const left = await pids(dev)
    if (paused) await tell(dev, 'pause', '1')
    // Kill only the supervisor, not its process group.
    process.kill(dev.process.pid, 'SIGKILL')
    const again = await new Program(CHRONIK, dev.process.child.spawnargs.slice(1), { group: true }).ready()
    await assertGone(left)
    await again.stop()
  }
})

test('a secured cluster accepts the user that its printed commands create', async () => {
  const paste = async (dev: Dev): Promise<string> => {
    const lines = dev.process.stdout.split('\n')
    const ours = lines.filter((line) => /^export |chronik (topic|user|produce|consume) /.test(line))
    assert.equal(ours.length, 5)
    const env = childProcessEnvironment({ CHRONIK_BOOTSTRAP: dev.kafka })
    const run = promisify(execFile)
    return (await run('sh', ['-euc', ours.join('\n')], { env, cwd: ROOT })).stdout
  }
  const dev = await startDev('secured', 1, ['--secure'])
  assert.equal(await paste(dev), 'hello\n')
  await dev.process.stop()
  // Restart without the security flag. The cluster must remain secured.
  const again = await startDev('secured', 1)
  const env = childProcessEnvironment({ CHRONIK_BOOTSTRAP: again.kafka })
  const stranger = promisify(execFile)(CHRONIK, ['topic', 'list', '--timeout', '5'], { env })
  await assert.rejects(stranger, /--command-config FILE/)
  await again.process.stop()
})
