// Membership changes with real processes and the CLI: a cluster upgraded from the last release grows and shrinks,
// and so does a secured cluster.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { test, type TestContext } from 'node:test'
import { createTestMachines } from '../../harness/machines.ts'
import type { ClusterStatus } from '#node/admin/cluster-status.ts'
import { buildRelease, whyReleasesMissing } from '../../harness/released/checkout.ts'
import { LAST_RELEASE } from '../../harness/released/releases.ts'

const options = { skip: whyReleasesMissing(), timeout: 300_000 }

async function memberMachines(t: TestContext) {
  const all = await createTestMachines(t, '--set offsets.topic.num.partitions=3')
  const secret = path.join(all.root, 'secret')
  writeFileSync(secret, 'n4bQgYhMfWWaL+qgxVrQFQ', { mode: 0o600 })
  const raft = (machine: number) => all.at('raft', machine)
  const listening = (machine: number) => `--raft ${raft(machine)} --cluster-secret-file ${secret}`
  const join = (machine: number, through: string) => all.start(machine, `${listening(machine)} --join ${through}`)
  /** Starts a node whose join must be refused, and waits for it to exit and release its data directory. */
  const refusedJoin = async (machine: number, through: string, message: RegExp) => {
    const node = await join(machine, through).says(message)
    assert.notEqual((await node.ended).code, 0)
  }
  return { ...all, raft, listening, join, refusedJoin }
}

test('a standalone node of the last release grows to five nodes, and shrinks to three others', options, async (t) => {
  const { at, raft, start, listening, runOn, join, refusedJoin } = await memberMachines(t)
  const old = await start(1, '', `${buildRelease(LAST_RELEASE)}/bin/chronik`).ready()
  await runOn(1, 'topic create t --partitions 1')
  await runOn(1, 'produce t', 'a\n')
  await old.stop()
  const first = await start(1, listening(1)).ready()
  await runOn(1, 'cluster upgrade')
  await refusedJoin(2, at('kafka', 1), /not the Raft port/)
  const second = await join(2, raft(1)).says(/node 2, is ready/)
  const third = await join(3, raft(2)).says(/node 3, is ready/)
  await runOn(1, 'topic alter t --replication-factor 3')
  await runOn(1, 'cluster reassignments --wait')
  await runOn(3, 'produce t', 'b\n')
  await Promise.all([join(4, raft(1)).ready(), join(5, raft(3)).ready()])

  await runOn(3, 'cluster remove 1 --yes')
  await first.says(/node 1 was removed from its cluster and can be switched off/)
  assert.equal((await first.stop()).code, 0)
  assert.equal((await start(1, listening(1)).ended).code, 2)
  await second.kill()
  await runOn(4, 'cluster remove 2 --yes')
  await third.kill()
  await join(3, raft(2)).says(/node 3, is ready/)
  await runOn(5, 'produce t', 'c\n')
  assert.equal(await runOn(3, 'consume t --until-end'), 'a\nb\nc\n')
  await join(2, raft(1)).says(/node 6, is ready/)
})

test(
  'a node with TLS, SASL and ACLs grows to three, and is replaced',
  { skip: process.platform !== 'linux' && 'it needs several loopback addresses', timeout: 300_000 },
  async (t) => {
    const { root, ports, launch, chronik } = await memberMachines(t)
    const { kafka, http, raft } = ports(1)
    const directory = path.join(root, 'secure')
    const adminFile = path.join(directory, 'admin.properties')
    const secure = (line: string) => chronik(`secure ${line} --dir ${directory}`)
    const start = (node: number, flags = '') => launch(`--config ${directory}/node-${node}/chronik.toml ${flags}`)
    const asAdmin = (line: string, input?: string) => chronik(line, { CHRONIK_COMMAND_CONFIG: adminFile }, input)

    await secure(`init --node 127.0.0.1 --kafka-port ${kafka} --http-port ${http}`)
    const standalone = await start(1).ready()
    await asAdmin('topic create t --partitions 1')
    await asAdmin('produce t', 'a\n')
    for (const node of [2, 3, 4]) await secure(`node 127.0.0.${node} --raft-port ${raft}`)
    await standalone.stop()
    const first = await start(1).ready()
    const wrongSecret = await start(2, `--cluster-secret-file ${root}/secret`).says(/secret/)
    assert.notEqual((await wrongSecret.ended).code, 0)
    for (const node of [2, 3]) await start(node).says(new RegExp(`node ${node}, is ready`))
    await asAdmin('topic alter t --replication-factor 3')
    await asAdmin('produce t', 'b\n')

    await start(4).says(/node 4, is ready/)
    writeFileSync(adminFile, readFileSync(adminFile, 'utf8').replaceAll('127.0.0.1:', '127.0.0.4:'))
    await asAdmin('cluster remove 1 --yes')
    await first.stop()
    await asAdmin('produce t', 'c\n')
    assert.equal(await asAdmin('consume t --until-end'), 'a\nb\nc\n')
    const { nodes } = JSON.parse(await asAdmin('cluster status --json')) as ClusterStatus
    assert.deepEqual(
      nodes.map(({ nodeId, up }) => up && nodeId),
      [2, 3, 4],
    )
  },
)
