// A node meets running nodes of an earlier version, before, during and after the migration (decision 0247). The last
// release plays all of them in simulated time: with its levels cut off, it reports and writes what an older build does.

import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import path from 'node:path'
import { describe, test, type TestContext } from 'node:test'
import { pathToFileURL } from 'node:url'
import { Producer } from '#clients/client/producer/producer.ts'
import { OLDEST_RUNNING_LEVEL, SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { Controller } from '#kafka/controller/controller.ts'
import { FrameKind } from '#log/peers/frame-kinds.ts'
import { LevelAdmission } from '#log/peers/level-admission.ts'
import { Transport } from '#log/peers/transport/transport.ts'
import { GroupRouter } from '#log/replication/group-router.ts'
import { AdminHttp } from '#node/server/admin/admin-http.ts'
import { acceptAllDataLoss, acceptLossAtStartup, replaceDisks } from '#node/server/testing/lost-disks.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { consumeAllValues } from '#node/server/testing/transaction-script.ts'
import { releasedSources, whyReleasesMissing } from '../../../harness/released/checkout.ts'
import { packSimHostDisk } from '../host-files.ts'

const missing = whyReleasesMissing()
if (process.env['CI'] === 'true') assert.equal(missing, undefined)

/** Nodes of this level send heartbeats and Raft messages as soon as they are connected. */
const OLD_LEVEL = 22
const STILL_RUNS = /is at feature level 22, and an earlier version still runs on node 2, 3\. .* Stop all nodes/

/** Both clusters share their hosts, so a node changes its build by stopping in one and starting in the other. */
interface Builds {
  readonly old: SimCluster
  readonly today: SimCluster
  readonly log: string[]
}

/** Three old nodes that have acknowledged the record `first`. */
async function startOld(level = OLD_LEVEL, config: Record<string, string> = {}): Promise<Builds> {
  const file = pathToFileURL(path.join(releasedSources(), 'node/server/testing/sim-cluster.ts'))
  const released = (await import(file.href)) as { readonly SimCluster: typeof SimCluster }
  const log: string[] = []
  const options = {
    simulation: new Simulation(1, { log: (line) => log.push(line) }),
    config: { 'chronik.upgrade.delay.ms': '-1', ...config },
    bounds: { storage: { journalFileBytes: 1 << 20 } },
  }
  const old = released.SimCluster.off(options)
  for (const id of old.ids) old.levels.set(id, { min: 1, max: level })
  await old.boot(...old.ids)
  await old.create('orders')
  await old.writeEach('orders', ['first'])
  return { old, today: SimCluster.off(options), log }
}

/** Version 0.8.0 on all nodes, whose upgrade from `OLD_LEVEL` was never finalized. */
async function startUnfinalized(): Promise<Builds> {
  const builds = await startOld()
  const { old } = builds
  for (const id of old.ids) await old.stop(id)
  old.levels.clear()
  await old.boot(...old.ids)
  return builds
}

async function read({ today }: Builds): Promise<string[]> {
  const values = await today.settle(consumeAllValues(today.client(), 'orders'), 60_000)
  today.simulation.host('program').kill()
  return values
}

/** Writes through whichever nodes serve. */
async function write({ today }: Builds, value: string): Promise<void> {
  await today.settle(
    new Producer(today.client(undefined, { acceptsOlderCluster: true })).send({
      topic: 'orders',
      key: null,
      value: Buffer.from(value),
    }),
    120_000,
  )
  today.simulation.host('program').kill()
}

const levelsOf = (cluster: SimCluster) => cluster.up.map((id) => cluster.node(id).admin.view().level?.inForce)

const diskOf = (cluster: SimCluster, id: number): string => hash('sha256', packSimHostDisk(cluster.host(id)))

function isolate({ simulation }: SimCluster, id: number): void {
  const others = [1, 2, 3].filter((other) => other !== id)
  simulation.network.partition([[`node-${id}`], others.map((other) => `node-${other}`)])
}

/** Stops the nodes that still run the old build, and starts all others. Resolves when they are at the newest level. */
async function finishUpgrade({ old, today }: Builds): Promise<void> {
  for (const id of old.up) await old.stop(id)
  const late = today.ids.filter((id) => !today.host(id).alive)
  await today.boot(...late)
  await today.until('all nodes serve', () => today.up.length === 3, 20_000)
  await today.pass(1_000)
  await today.settle(today.node(1).admin.upgrade({ dryRun: false }))
  await today.until('the newest level', () => levelsOf(today).every((level) => level === SUPPORTED_FEATURE_LEVELS.max))
}

async function exitsUntouched(builds: Builds, message: RegExp): Promise<void> {
  const { old, today } = builds
  await old.stop(1)
  const before = diskOf(today, 1)
  assert.match(await today.refusal(1), message)
  assert.equal(diskOf(today, 1), before)
  today.kill(1)
  await old.boot(1)
  await write(builds, 'second')
}

/** Node 3 is cut off and keeps running, while the others migrate. Then it reaches them again. */
async function oldNodeReturns(t: TestContext): Promise<void> {
  const builds = await startOld()
  const { old, today, log } = builds
  isolate(today, 3)
  for (const id of [1, 2]) await old.stop(id)
  await today.boot(1, 2)
  await write(builds, 'second')
  const received = t.mock.method(GroupRouter.prototype, 'onFrame')
  const sent = t.mock.method(Transport.prototype, 'send')
  today.simulation.network.heal()
  await today.pass(10_000)
  assert.ok(!received.mock.calls.some(({ arguments: [from] }) => from.nodeId === 3), 'a Raft frame was received')
  const kinds = sent.mock.calls.flatMap(({ arguments: [to, , frame] }) => (to === 3 ? [frame[0]![0]] : []))
  assert.deepEqual(kinds, [FrameKind.CALL, FrameKind.CALL], 'each node asks for the build, and sends nothing else')
  for (const host of ['node-1', 'node-3']) {
    assert.ok(log.some((line) => line.includes(host) && /node 3 runs Chronik .*lacks feature level 36/.test(line)))
  }
  await write(builds, 'third')
  await finishUpgrade(builds)
  assert.deepEqual(await read(builds), ['first', 'second', 'third'])
}

/** Node 1 migrates its directory while it is cut off. Once it is back, node 2 is too far behind to be elected. */
async function migratedMinorityBesideUnfinalized(): Promise<void> {
  const builds = await startUnfinalized()
  const { old, today } = builds
  isolate(today, 2)
  await old.until('a controller', () => [1, 3].includes(old.node(1).admin.view().controller.leader ?? 0))
  await old.settle(old.node(1).admin.drain(3), 20_000)
  for (const id of [1, 3]) await old.stop(id)
  const refusal = today.begin(1).then(() => 'it started', String)
  await today.pass(10_000)
  today.simulation.network.heal()
  assert.match(await today.settle(refusal, 20_000), /the cluster is at feature level 22, .* still runs on node 2\./)
  today.kill(1)
  await old.boot(1, 3)
  assert.deepEqual(levelsOf(old), [OLD_LEVEL, OLD_LEVEL, OLD_LEVEL])
  await write(builds, 'second')
  await finishUpgrade(builds)
  assert.deepEqual(await read(builds), ['first', 'second'])
}

describe('beside nodes of an earlier version', { skip: missing }, () => {
  for (const encryption of ['accepted', 'required']) {
    test(`a node exits untouched, and the old build goes on with its directory (encryption ${encryption})`, async () => {
      const builds = await startOld(OLD_LEVEL, { 'chronik.cluster.encryption': encryption })
      await exitsUntouched(builds, STILL_RUNS)
      await finishUpgrade(builds)
      assert.deepEqual(await read(builds), ['first', 'second'])
    })
  }

  test('a node with the wrong secret exits untouched too', async () => {
    const builds = await startOld()
    const { today } = builds
    const peers = today.ids.map((nodeId) => ({ nodeId, ...today.raftAddress(nodeId) }))
    today.options.set(1, { cluster: { raft: today.raftAddress(1), peers, secret: 'another secret, as long as that' } })
    await exitsUntouched(builds, /another cluster secret, so its version is unknown/)
  })

  test('an empty directory neither replaces a disk nor joins', async () => {
    const { old, today } = await startOld()
    await replaceDisks(old, 1)
    old.host(1).wipe()
    today.lostDirectories.set(1, old.lostDirectories.get(1)!)
    assert.match(await today.refusal(1), /runs Chronik .*lacks feature level 36/)
    today.joinsThrough(4, [2, 3])
    assert.match(await today.refusal(4), /level 22/)
  })

  test('an old node that returns is refused before any Raft frame', oldNodeReturns)

  test('a node that migrated alone waits, while the old majority goes on', async () => {
    const builds = await startOld()
    const { old, today, log } = builds
    await old.stop(1)
    isolate(today, 1)
    void today.begin(1)
    await today.pass(10_000)
    assert.ok(log.some((line) => line.includes('the data directory was migrated')))
    today.simulation.network.heal()
    await today.pass(10_000)
    await write(builds, 'second')
    assert.deepEqual([today.up, levelsOf(old)], [[], [OLD_LEVEL, OLD_LEVEL]])
    await finishUpgrade(builds)
    assert.deepEqual(await read(builds), ['first', 'second'])
  })

  test('a cluster of the last release that is not finalized upgrades node by node once it is', async () => {
    const builds = await startUnfinalized()
    const { old, today } = builds
    await exitsUntouched(builds, STILL_RUNS)
    await today.pass(1_000)
    await old.settle(old.node(1).admin.upgrade({ dryRun: false }))
    await today.pass(1_000)
    await old.stop(1)
    await today.boot(1)
    await write(builds, 'third')
    await today.stop(1)
    await old.boot(1)
    for (const id of old.ids) {
      await old.stop(id)
      await today.boot(id)
    }
    await finishUpgrade(builds)
    assert.deepEqual(await read(builds), ['first', 'second', 'third'])
  })

  test('the votes of such a cluster do not let a node migrate it', migratedMinorityBesideUnfinalized)

  test('new nodes of either build replay the old records of a cluster that is past them', async () => {
    const builds = await startUnfinalized()
    const { old, today } = builds
    await today.pass(1_000)
    await old.settle(old.node(1).admin.upgrade({ dryRun: false }))
    today.joinsThrough(4, [1])
    await today.boot(4)
    // The directory of this node begins at level 1.
    old.joinsThrough(5, [4])
    await old.boot(5)
    assert.deepEqual(new Set([...levelsOf(old), ...levelsOf(today)]), new Set([OLDEST_RUNNING_LEVEL]))
    await today.until(
      'node 4 has admitted all',
      () =>
        today
          .node(4)
          .admin.view()
          .nodes.filter(({ up }) => up).length === 5,
    )
  })

  test('a loss of most disks can be accepted before the migration is committed', async (t) => {
    const builds = await startOld()
    const { old, today } = builds
    for (const id of old.ids) await old.stop(id)
    const served = t.mock.method(AdminHttp.prototype, 'serveLossApi')
    void today.begin(1)
    await replaceDisks(today, 2, 3)
    void today.begin(2, 3)
    await acceptLossAtStartup(today, served.mock.calls[0]!.arguments[0])
    await acceptAllDataLoss(today, 1)
    await write(builds, 'second')
    await finishUpgrade(builds)
    assert.deepEqual(await read(builds), ['first', 'second'])
  })

  test('planted bug: frames pass before the build is known', async (t) => {
    t.mock.method(LevelAdmission.prototype, 'isWaiting', () => false)
    await assert.rejects(oldNodeReturns(t), /a Raft frame was received|sends nothing else/)
  })

  test('planted bug: the controller ignores the builds of its voters', async (t) => {
    t.mock.getter(LevelAdmission.prototype, 'olderPeers', () => [])
    const migrated = t.mock.method(Controller.prototype, 'migrate')
    await assert.rejects(migratedMinorityBesideUnfinalized(), /it started/)
    assert.ok(migrated.mock.callCount() > 0)
  })
})
