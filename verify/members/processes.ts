// Real processes and the command line: directories of version 0.2.0 grow and shrink after their upgrade, and so does a
// secured cluster.

import assert from 'node:assert/strict'
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { test, type TestContext } from 'node:test'
import type { ClusterStatus } from '../../src/admin/cluster-status.ts'
import { freePorts } from '../../src/env/node/testing/free-ports.ts'
import { releasedBuild, whyMissing } from '../../harness/released/checkout.ts'
import { RELEASE_0_2 } from '../../harness/released/releases.ts'

const TODAY = path.join(import.meta.dirname, '../../bin/chronik')
const options = { skip: whyMissing(), timeout: 300_000 }

class NodeProcess {
  readonly #child: ChildProcess
  /** Resolves with the exit status. */
  readonly exited: Promise<unknown>
  output = ''

  constructor(program: string, args: readonly string[]) {
    this.#child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] })
    this.exited = once(this.#child, 'close').then(([code]: unknown[]) => code)
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.on('data', (chunk: Buffer) => {
        this.output += String(chunk)
        this.#child.emit('output')
      })
    }
  }

  async says(text: RegExp): Promise<this> {
    while (!text.test(this.output)) {
      const event = await Promise.race([once(this.#child, 'output'), this.exited])
      assert.ok(Array.isArray(event) || text.test(this.output), `no ${text} in:\n${this.output}`)
    }
    return this
  }

  stop(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<unknown> {
    this.#child.kill(signal)
    return this.exited
  }
}

/** Returns the output of a command, which must succeed. */
function chronik(line: string, variables: NodeJS.ProcessEnv = {}, input = ''): string {
  const env = { ...process.env, ...variables }
  const done = spawnSync(TODAY, line.split(' '), { env, input, encoding: 'utf8', timeout: 120_000 })
  assert.equal(done.status, 0, `${line}: ${done.stdout}${done.stderr}`)
  return done.stdout
}

/** Machines 1 to 5, as ports and directories on this one. */
async function machines(t: TestContext) {
  const root = mkdtempSync(path.join(tmpdir(), 'chronik-members-'))
  const base = await freePorts(18)
  const started: NodeProcess[] = []
  t.after(async () => {
    await Promise.all(started.map((node) => node.stop('SIGKILL')))
    rmSync(root, { recursive: true })
  })
  const secret = path.join(root, 'secret')
  writeFileSync(secret, 'n4bQgYhMfWWaL+qgxVrQFQ', { mode: 0o600 })
  const address = (offset: number) => (machine: number) => `127.0.0.1:${base + 3 * machine + offset}`
  const [kafka, http, raft] = [address(0), address(1), address(2)]
  const launch = (args: readonly string[], program = TODAY): NodeProcess => {
    started.push(new NodeProcess(program, ['start', ...args, '--set', 'offsets.topic.num.partitions=3']))
    return started.at(-1)!
  }
  const start = (machine: number, flags: readonly string[], program = TODAY): NodeProcess => {
    const own = ['--data-dir', path.join(root, String(machine)), '--kafka', kafka(machine)]
    return launch([...own, '--http', http(machine), ...flags], program)
  }
  const listening = (machine: number) => ['--raft', raft(machine), '--cluster-secret-file', secret]
  const run = (machine: number, line: string, input = ''): string =>
    chronik(line, { CHRONIK_BOOTSTRAP: kafka(machine), CHRONIK_CLUSTER_HTTP: http(machine) }, input)
  const join = (machine: number, through: string) => start(machine, [...listening(machine), '--join', through])
  return { root, base, launch, kafka, raft, start, listening, run, join }
}

const READY = /is ready/

test('a standalone node of version 0.2.0 grows to five nodes, and shrinks to three others', options, async (t) => {
  const { kafka, raft, start, listening, run, join } = await machines(t)
  const old = await start(1, [], `${releasedBuild(RELEASE_0_2)}/bin/chronik`).says(READY)
  run(1, 'topic create t --partitions 1')
  run(1, 'produce t', 'a\n')
  await old.stop()
  const first = await start(1, listening(1)).says(READY)
  run(1, 'cluster upgrade')
  await join(2, kafka(1)).says(/not the Raft port/)
  const second = await join(2, raft(1)).says(/node 2, is ready/)
  const third = await join(3, raft(2)).says(/node 3, is ready/)
  run(1, 'topic alter t --replication-factor 3')
  run(1, 'cluster reassignments --wait')
  run(3, 'produce t', 'b\n')
  await Promise.all([join(4, raft(1)).says(READY), join(5, raft(3)).says(READY)])

  run(3, 'cluster remove 1 --yes')
  await first.says(/node 1 was removed from its cluster and can be switched off/)
  assert.equal(await first.stop(), 0)
  assert.equal(await start(1, listening(1)).exited, 2)
  await second.stop('SIGKILL')
  run(4, 'cluster remove 2 --yes')
  await third.stop('SIGKILL')
  await join(3, raft(2)).says(/node 3, is ready/)
  run(5, 'produce t', 'c\n')
  assert.equal(run(3, 'consume t --until-end'), 'a\nb\nc\n')
  await join(2, raft(1)).says(/node 6, is ready/)
})

test('a cluster that version 0.2.0 formed refuses joins until its upgrade', options, async (t) => {
  const { raft, start, listening, run, join } = await machines(t)
  const peers = [1, 2, 3].map((id) => `${id}@${raft(id)}`).join()
  const founder = (id: number, program?: string) =>
    start(id, ['--node-id', String(id), '--peers', peers, ...listening(id)], program).says(READY)
  const program = `${releasedBuild(RELEASE_0_2)}/bin/chronik`
  const old = await Promise.all([1, 2, 3].map((id) => founder(id, program)))
  await join(4, raft(1)).says(/runs a version of Chronik that nodes cannot join/)
  for (const [i, node] of old.entries()) {
    await node.stop()
    await founder(i + 1)
  }
  await join(4, raft(1)).says(/at feature level 6.*chronik cluster upgrade/)
  run(1, 'cluster upgrade')
  await join(4, raft(1)).says(/node 4, is ready/)
})

test(
  'a node with TLS, SASL and ACLs grows to three, and is replaced',
  { skip: process.platform !== 'linux' && 'it needs several loopback addresses', timeout: 300_000 },
  async (t) => {
    const { root, base, launch } = await machines(t)
    const directory = path.join(root, 'secure')
    const adminFile = path.join(directory, 'admin.properties')
    const secure = (line: string) => chronik(`secure ${line} --dir ${directory}`)
    const start = (node: number, ...flags: string[]) =>
      launch(['--config', path.join(directory, `node-${node}/chronik.toml`), ...flags])
    const asAdmin = (line: string, input?: string) => chronik(line, { CHRONIK_COMMAND_CONFIG: adminFile }, input)

    secure(`init --node 127.0.0.1 --kafka-port ${base} --http-port ${base + 1}`)
    const standalone = await start(1).says(READY)
    asAdmin('topic create t --partitions 1')
    asAdmin('produce t', 'a\n')
    for (const node of [2, 3, 4]) secure(`node 127.0.0.${node} --raft-port ${base + 2}`)
    await standalone.stop()
    const first = await start(1).says(READY)
    const stranger = await start(2, '--cluster-secret-file', path.join(root, 'secret')).says(/secret/)
    assert.notEqual(await stranger.exited, 0)
    for (const node of [2, 3]) await start(node).says(new RegExp(`node ${node}, is ready`))
    asAdmin('topic alter t --replication-factor 3')
    asAdmin('produce t', 'b\n')

    await start(4).says(/node 4, is ready/)
    writeFileSync(adminFile, readFileSync(adminFile, 'utf8').replaceAll('127.0.0.1:', '127.0.0.4:'))
    asAdmin('cluster remove 1 --yes')
    await first.stop()
    asAdmin('produce t', 'c\n')
    assert.equal(asAdmin('consume t --until-end'), 'a\nb\nc\n')
    const { nodes } = JSON.parse(asAdmin('cluster status --json')) as ClusterStatus
    assert.deepEqual(
      nodes.map(({ nodeId, up }) => up && nodeId),
      [2, 3, 4],
    )
  },
)
