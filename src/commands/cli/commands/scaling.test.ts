// Tests the commands that move partitions and remove nodes, and the controller's automatic reassignments, on simulated nodes.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { API_PATH } from '#node/admin/api-path.ts'
import type { BalanceReport, Reassignments } from '#node/admin/scaling/scaling-admin.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import type { Env } from '#foundation/env/env.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { SimReassignments } from '#node/server/testing/moves.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { parseThrottle } from '../scaling/reassignment-watcher.ts'
import type { HttpRequestSender } from '#commands/cli-common/connect/admin-client.ts'
import { httpSender, runClusterCommand } from '../testing/sim-cluster-command.ts'
import { SimulatedCliRunner, type SimResult } from '../testing/sim-commands.ts'

/** Skips long tests, except under `npm run verify -- exhaustive`. */
const LONG = { skip: process.env['EXHAUSTIVE_TESTS'] === undefined }

let cluster: SimCluster
let observed: SimReassignments
let env: Env
let shell: SimulatedCliRunner
let hiddenTopic: string | undefined
let deniedOperation: AclOperation | undefined
const may = (operation: AclOperation, ...asked: unknown[]): boolean =>
  operation !== deniedOperation && (hiddenTopic === undefined || !asked.includes(hiddenTopic))

before(async () => {
  cluster = SimCluster.off({ nodes: 5 })
  observed = new SimReassignments(cluster)
  await cluster.boot(...cluster.ids)
  env = cluster.simulation.host('operator').boot()
  shell = new SimulatedCliRunner(cluster)
  await cluster.create('orders', { assignments: Array.from({ length: 5 }, () => [1, 2, 3]) })
})

const contextOf = (id: number) => ({ controller: observed.metadataOf(id), scans: new Limiter(1) })
const callHttp: HttpRequestSender = (...call) => httpSender({ cluster, env, may, contextOf })(...call)

function run(line: string, http?: string): Promise<SimResult> {
  return runClusterCommand({ cluster, env, may, contextOf }, line, http)
}

async function succeeds(line: string, http?: string): Promise<string> {
  const { code, out, said } = await run(line, http)
  assert.equal(code, 0, said)
  return `${out}${said}`
}

async function fails(line: string, expected: RegExp): Promise<void> {
  const { code, said } = await run(line)
  assert.notEqual(code, 0)
  assert.match(said, expected)
}

const replicas = (): (readonly number[])[] =>
  cluster
    .node(1)
    .admin.partitionsOf('orders')
    .map((view) => view.replicas)
const heldBy = (id: number): number => replicas().filter((ids) => ids.includes(id)).length

test('a throttle is a rate with a unit, or off', () => {
  assert.deepEqual(['50MB', '1.5G', '2MiB/s', '4000', 'off'].map(parseThrottle), [50e6, 1.5e9, 2 ** 21, 4000, null])
  for (const text of ['50', '0MB', '50Mb', '-1MB', 'fast', '']) {
    assert.throws(() => parseThrottle(text), /--throttle/)
  }
})

test('a dry run shows its plan, and fails if the ACLs would refuse the real run', async (t) => {
  t.after(() => (deniedOperation = undefined))
  deniedOperation = AclOperation.alter
  for (const line of ['balance', 'remove 3 --dry-run', 'remove 3 --dry-run --json']) {
    const { code, out, said } = await run(line)
    assert.equal(code, 1)
    assert.match(out, /orders/)
    assert.match(said, /you lack the ACL operation Alter on the cluster/)
  }
  await fails('remove 3 --undo --dry-run', /operation Alter on/)
  deniedOperation = AclOperation.alterConfigs
  await succeeds('remove 3 --dry-run')
  await fails('remove 3 --dry-run --throttle 1MB', /operation AlterConfigs on/)
})

test('balance only prints its plan unless --execute is given', async () => {
  assert.match(await succeeds('balance'), /5 -> 3 +5 -> 1[^]*copies 6 replicas[^]*nothing was changed/)
  assert.equal(heldBy(5), 0)
  await succeeds('balance --execute')
  assert.deepEqual([1, 2, 3, 4, 5].map(heldBy), [3, 3, 3, 3, 3])
  assert.equal(new Set(replicas().map(([first]) => first)).size, 5)
  assert.equal((JSON.parse(await succeeds('balance --json')) as BalanceReport).partitions, 0)
})

test('a throttled move shows its progress and remaining time', LONG, async () => {
  await cluster.create('big', { assignments: [[1]] })
  await shell.out('produce big', { input: `${'x'.repeat(50_000)}\n`.repeat(40) })
  const client = cluster.client(env)
  const throttle = (rate: string | null): Promise<void> =>
    cluster.settle(
      alterConfig(client, { type: 'broker', name: '' }, { 'chronik.reassignment.max.bytes.per.second': rate }),
    )
  await throttle('200000')
  await fails('reassign big 0 --to 2 --wait-seconds 5', /1 partition moving, .*B to copy/)
  const { progress, moves } = JSON.parse(await succeeds('reassignments --json')) as Reassignments
  const { state, bytes, bytesCopied, secondsRemaining } = moves[0]!
  assert.deepEqual([state, progress.throttle], ['copying', 200_000])
  assert.ok(bytes > 2e6 && bytesCopied > 0)
  const expected = (bytes - bytesCopied) / 200_000
  for (const seconds of [secondsRemaining!, progress.secondsRemaining!]) {
    assert.ok(seconds > expected / 2 && seconds < expected * 2 + 1, `${seconds} s, not ${expected}`)
  }
  await throttle(null)
  client.close()
  await succeeds('reassignments big --wait')
  await shell.out('topic delete big --yes')
})

test('a move to a node that is down is shown as blocked and stalled, and can be cancelled', async () => {
  await succeeds('reassign orders 0 --to 1,2,3')
  await fails('reassign orders 0 --to 1,9', /broker 9/)
  const embedded = cluster.node(2).admin.scaling.reassign({ topic: 'orders', partition: 0, replicas: [1, 2, 3] })
  assert.deepEqual(await cluster.settle(embedded), { ok: true, value: { replicas: [1, 2, 3] } })
  await fails('reassignments order --cancel', /there is no topic order/)
  cluster.kill(5)
  await cluster.pass(2_000)
  await fails('balance', /Node 5 does not respond/)
  await fails('reassign orders 0 --to 1,2,5 --wait-seconds 1', /1 blocked: node 5 is down/)
  assert.match(await succeeds('status --topic orders'), /moving +1 partition[^]*1,2,3 -> 1,2,5/)
  const { metrics } = cluster.node(cluster.node(1).admin.view().controller.leader!)
  await cluster.settle(metrics.refresh())
  await cluster.pass(2_000)
  await cluster.settle(metrics.refresh())
  assert.ok(metrics.sum('chronik_reassignment_stalled_seconds') >= 2)
  assert.equal(await succeeds('reassignments --cancel --wait'), 'cancelled 1 reassignment')
  assert.deepEqual(replicas()[0], [1, 2, 3])
  assert.deepEqual((JSON.parse(await succeeds('reassignments --json')) as Reassignments).moves, [])
  await cluster.boot(5)
})

test('the controller replaces the replicas of a dead node, and balances when it is back', LONG, async () => {
  assert.ok(heldBy(5) > 0)
  cluster.kill(5)
  const configs = {
    'chronik.dead.node.replace.after.ms': '10000',
    'chronik.balance.enable': 'true',
    'chronik.balance.interval.ms': '1000',
  }
  const client = cluster.client(env)
  await cluster.settle(alterConfig(client, { type: 'broker', name: '' }, configs))
  await cluster.until('node 5 holds nothing', () => heldBy(5) === 0, 20_000)
  await cluster.boot(5)
  await cluster.until('balanced', () => [1, 2, 3, 4, 5].every((id) => heldBy(id) === 3), 20_000)
  const off = { 'chronik.balance.enable': null }
  await cluster.settle(alterConfig(client, { type: 'broker', name: '' }, off))
  client.close()
})

test('a removal is previewed, confirmed, undone, and repeated through the node that leaves', async () => {
  await fails('remove 9 --yes', /there is no node 9; the cluster has 1, 2, 3, 4, 5/)
  await fails('remove 5', /nothing was changed.*\n.*remove 5.*--yes/)
  assert.match(await succeeds('remove 5 --dry-run'), /Node 5 is up and holds [23] replicas/)
  await succeeds('remove 5 --yes --no-wait')
  await succeeds('remove 5 --undo')
  await succeeds('reassignments --wait')
  assert.doesNotMatch(await succeeds('status'), /leaving/)
  const removed = /node 5 is removed and can be switched off$/
  assert.match(await succeeds('remove 5 --yes', 'node-5:6092,node-1:6092'), removed)
  assert.match(await succeeds('remove 5 --yes'), removed)
  assert.equal(heldBy(5), 0)
  assert.match(await succeeds('status'), /metadata\n[^]*learner/)
  cluster.kill(5)
})

test('a removal waits for the election after the controller has died', async () => {
  const dead = cluster.node(1).admin.view().controller.leader!
  const asked = cluster.up.find((id) => id !== dead)!
  cluster.kill(dead)
  await cluster.until('no controller', () => cluster.node(asked).admin.view().controller.leader === null)
  assert.match(await succeeds(`remove ${dead} --dry-run`, `node-${asked}:6092`), /is down and holds/)
  await cluster.boot(dead)
})

test('commands survive a controller that hangs when their request arrives', async () => {
  const lines = ['remove 4 --dry-run', 'drain 4 --undo', 'balance']
  for (const line of lines) {
    const hung = cluster.node(1).admin.view().controller.leader!
    const asked = cluster.up.find((id) => id !== hung)!
    cluster.host(hung).pause()
    cluster.simulation.after(2_500, () => cluster.host(hung).resume())
    await succeeds(line, `node-${asked}:6092`)
    await cluster.pass(2_500)
  }
})

test('a dry run of --undo checks the undo, not the removal', async () => {
  await fails('remove 5 --undo --dry-run', /node 5 has been removed/)
  assert.match(await succeeds('remove 4 --undo --dry-run'), /node 4 is not leaving/)
})

test('refusals name only the topics that the caller may describe', async (t) => {
  t.after(() => (hiddenTopic = undefined))
  const refuses = async (named: RegExp, unnamed: RegExp): Promise<void> => {
    await fails('remove 4 --yes', named)
    hiddenTopic = 'payroll'
    await fails('remove 4 --yes', unnamed)
    const request = {
      method: 'POST',
      path: `${API_PATH}/cluster/remove`,
      body: { node: 4 },
    } as Parameters<HttpRequestSender>[1]
    assert.match((await cluster.settle(callHttp({ host: 'node-1', port: 6092 }, request))).body, unnamed)
    hiddenTopic = undefined
  }
  await cluster.create('payroll', { replicas: 4 })
  await refuses(/factor of payroll\./, /factor of 1 topic\./)
  await succeeds('reassign payroll 0 --to 4')
  cluster.kill(4)
  await cluster.pass(500)
  await refuses(/Partition payroll-0 has no majority/, /A partition has no majority/)
  await shell.out('topic delete payroll --yes')
})

test('undoing the removal of a dead node moves nothing back to it', async () => {
  const { admin } = cluster.node(1)
  const moving = () => admin.partitionsOf('orders').some((one) => one.reassignment !== undefined)
  await succeeds('remove 4 --yes --no-wait')
  await cluster.until('the moves begin', moving)
  await succeeds('remove 4 --undo')
  await succeeds('reassignments --wait')
  assert.equal(heldBy(4), 0)
  await cluster.boot(4)
})

test('the replication factor changes, and limits the removal of a dead node', LONG, async () => {
  assert.match((await shell.run('topic alter orders -r 5')).said, /5 replicas need 5 nodes/)
  await shell.out('topic alter orders --replication-factor 4')
  assert.ok(replicas().every((ids) => ids.length === 4))
  cluster.kill(4)
  await cluster.pass(2_000)
  await fails('remove 4 --yes', /orders.*Add a node first, or lower the replication factor/)
  await shell.out('topic alter orders --replication-factor 3')
  assert.equal(heldBy(4), 0)
  assert.match(await succeeds('remove 4 --yes'), /Node 4 is down[^]*is removed/)
  assert.match(await succeeds('wait'), /3 nodes up/)
})

test('the shards of a machine hold one replica of a partition, and are removed together', LONG, async () => {
  cluster.options.set(7, { machine: '6' })
  await cluster.join(6, 7)
  assert.match((await shell.run('topic alter orders -r 5')).said, /need 5 machines, and 4 machines/)
  await shell.out('topic alter orders --replication-factor 4')
  assert.equal(heldBy(6) + heldBy(7), 5)
  await fails('remove 6 --yes', /remove 6 --machine/)
  await fails('remove 7 --machine --yes', /node 7 is a shard of machine 6/)
  await fails('remove 6 --machine --yes', /Machine 6 can't be removed: 3 machines would remain.*Add a machine/)
  assert.doesNotMatch(await succeeds('status'), /leaving/)
  await shell.out('topic alter orders --replication-factor 3')
  await succeeds('balance --execute')
  assert.ok(replicas().every((ids) => !ids.includes(6) || !ids.includes(7)))
  cluster.options.set(8, { machine: '6' })
  await cluster.join(8)
  assert.match(await succeeds('remove 8 --yes'), /node 8 is removed; keep machine 6 running/)
  await succeeds('remove 6 --machine --yes --no-wait')
  await succeeds('remove 6 --machine --undo')
  assert.doesNotMatch(await succeeds('status'), /leaving/)
  assert.match(await succeeds('remove 6 --machine --yes'), /Machine 6 is up[^]*machine 6 is removed/)
  assert.match(await succeeds('wait'), /3 nodes up/)
})
