// Tests that a node whose disk was lost rejoins with an empty one, if an operator allows it and other nodes can confirm the data that
// it lost (laws R5, R6).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fetchValues } from '#kafka/broker/testing/requests.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const ALL = [[1, 2, 3]]

interface Prepared {
  readonly cluster: SimCluster
  readonly lines: string[]
}

/** Three nodes, and a topic with one record. */
async function prepared(seed = 1): Promise<Prepared> {
  const lines: string[] = []
  const cluster = await SimCluster.start({ seed, log: (line) => lines.push(line) })
  await cluster.create('t', { assignments: ALL })
  await write(cluster, 'a')
  return { cluster, lines }
}

async function write(cluster: SimCluster, value: string): Promise<void> {
  await cluster.until('a leader', () => cluster.up.includes(cluster.leaderOf('t') ?? 0))
  await cluster.writeEach('t', [value])
}

/** Stops the node and wipes its disk. */
function lose(cluster: SimCluster, id: number): void {
  cluster.kill(id)
  cluster.host(id).wipe()
}

/** Starts the node on its empty disk, and returns the lost directory's id from the resulting error message. */
async function nameOfLost(cluster: SimCluster, id: number): Promise<string> {
  const why = await cluster.refusal(id)
  cluster.kill(id)
  const name = /--lost-directory (\S+):/.exec(why)?.[1]
  assert.ok(name !== undefined, why)
  return name
}

const healedAt = (cluster: SimCluster, id: number) =>
  cluster.until('whole', () => cluster.node(id).admin.view().suspects === undefined, 20_000)

const healed = (cluster: SimCluster) => healedAt(cluster, 3)

test("a lost disk is replaced once the operator names it, and the cluster then survives another node's loss", async () => {
  const { cluster } = await prepared()
  lose(cluster, 3)
  const lost = await nameOfLost(cluster, 3)
  cluster.lostDirectories.set(3, lost)
  await cluster.boot(3)
  await healed(cluster)
  await write(cluster, 'b')
  cluster.kill(1)
  await write(cluster, 'c')
  const client = await cluster.connect(cluster.leaderOf('t')!)
  assert.deepEqual(await cluster.settle(fetchValues(client, 't', 0)), ['0:a', '1:b', '2:c'])
  // After a restart with the same options, the node is an ordinary member.
  cluster.kill(3)
  await cluster.boot(1, 3)
  await write(cluster, 'd')
})

test("the same --lost-directory value does not replace the next disk, but that disk's own id does", async () => {
  const { cluster } = await prepared()
  for (const generation of [0, 1]) {
    lose(cluster, 3)
    const lost = await nameOfLost(cluster, 3)
    assert.equal(cluster.lostDirectories.has(3), generation === 1)
    assert.notEqual(lost, cluster.lostDirectories.get(3))
    cluster.lostDirectories.set(3, lost)
    await cluster.boot(3)
    await healed(cluster)
  }
  cluster.kill(1)
  await write(cluster, 'b')
})

test('if the old disk reappears, it takes no part and its process exits', async () => {
  const { cluster } = await prepared()
  cluster.kill(3)
  const old = cluster.host(3).files.takeOut()
  cluster.lostDirectories.set(3, await nameOfLost(cluster, 3))
  await cluster.boot(3)
  await healed(cluster)
  cluster.kill(3)
  cluster.host(3).files.putBack(old)
  cluster.begin(3).catch(() => undefined)
  const { fatals } = cluster.host(3)
  await cluster.until('it ends', () => fatals.length > 0, 5_000)
  assert.match(fatals.join(), /declared lost and replaced by another directory .* must not be used again/)
  // Stop another node. The old disk must not count towards the majority in its place.
  cluster.kill(3)
  cluster.kill(2)
  cluster.begin(3).catch(() => undefined)
  await cluster.pass(5_000)
  assert.equal(cluster.partition(1, 't').isr.length, 1)
})

test('a new disk waits, and reports why, while a second disk is lost or a node is down', async () => {
  const { cluster, lines } = await prepared()
  for (const id of [2, 3]) {
    lose(cluster, id)
    cluster.lostDirectories.set(id, await nameOfLost(cluster, id))
  }
  cluster.begin(2, 3).catch(() => undefined)
  await cluster.pass(12_000)
  assert.deepEqual(cluster.up, [1])
  assert.ok(lines.some((line) => line.includes('only 1 of 3 is')))
})

test('a node that is killed or loses power at any point during the replacement is still suspect', async () => {
  for (const afterMs of [20, 60, 100, 140, 180, 300]) {
    const { cluster } = await prepared(afterMs)
    lose(cluster, 3)
    cluster.lostDirectories.set(3, await nameOfLost(cluster, 3))
    cluster.begin(3).catch(() => undefined)
    await cluster.pass(afterMs)
    cluster.host(3).powerCut()
    await cluster.boot(3)
    await healed(cluster)
  }
})

test('in a two-node cluster, no node can confirm the lost data', async () => {
  const lines: string[] = []
  const cluster = await SimCluster.start({ nodes: 2, log: (line) => lines.push(line) })
  lose(cluster, 2)
  cluster.lostDirectories.set(2, await nameOfLost(cluster, 2))
  cluster.begin(2).catch(() => undefined)
  await cluster.pass(12_000)
  assert.deepEqual(cluster.up, [1])
  assert.ok(lines.some((line) => line.includes('only 1 of 2 is')))
})

test('a node with a new disk knows which disks were replaced earlier, so no node counts the old ones', async () => {
  const { cluster } = await prepared()
  cluster.kill(3)
  const old = cluster.host(3).files.takeOut()
  for (const id of [3, 2]) {
    if (id === 2) lose(cluster, id)
    cluster.lostDirectories.set(id, await nameOfLost(cluster, id))
    await cluster.boot(id)
    await healedAt(cluster, id)
  }
  cluster.kill(1)
  await write(cluster, 'b')
  // Kill node 3, so that only the node with the replaced disk is left to recognize the old disk as obsolete.
  cluster.kill(3)
  cluster.host(3).files.putBack(old)
  cluster.begin(3).catch(() => undefined)
  const { fatals } = cluster.host(3)
  await cluster.until('it ends', () => fatals.length > 0, 5_000)
})

test('two of five disks are replaced at once; then the new ones are a majority with one of the others', async () => {
  const seeds = process.env['EXHAUSTIVE_TESTS'] === undefined ? [1] : [1, 2, 3]
  for (const seed of seeds) {
    const cluster = await SimCluster.start({ seed, nodes: 5 })
    await cluster.create('t', { assignments: [[1, 2, 3, 4, 5]] })
    await write(cluster, 'a')
    for (const id of [4, 5]) lose(cluster, id)
    for (const id of [4, 5]) cluster.lostDirectories.set(id, await nameOfLost(cluster, id))
    await cluster.boot(4, 5)
    for (const id of [4, 5]) await healedAt(cluster, id)
    for (const id of [1, 2]) cluster.kill(id)
    await write(cluster, 'b')
  }
})

test('a partition that lost most of its replicas is counted and reported as unable to elect a leader', async () => {
  const lines: string[] = []
  const cluster = await SimCluster.start({ nodes: 5, log: (line) => lines.push(line) })
  await cluster.create('t', { assignments: ALL })
  await cluster.create('other', { assignments: [[1, 4, 5]] })
  for (const id of [1, 2]) {
    lose(cluster, id)
    cluster.lostDirectories.set(id, await nameOfLost(cluster, id))
  }
  await cluster.boot(1, 2)
  const suspects = (id: number) => cluster.node(id).admin.view().suspects
  await cluster.until(
    'all others are whole',
    () => [1, 2].every((id) => suspects(id)?.replicas === 1 && suspects(id)?.stuck === 1),
    30_000,
  )
  assert.equal(cluster.partition(4, 't').leader, null)
  assert.notEqual(cluster.partition(4, 'other').leader, null)
  assert.ok(lines.some((line) => /cannot elect a leader.*count=1 partitions=t-0/.test(line)))
})
