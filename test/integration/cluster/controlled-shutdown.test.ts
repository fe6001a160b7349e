// Tests controlled shutdown, in which a node stops only when the cluster no longer needs it (`chronik.stop.wait.ms`).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchOf, produce } from '#kafka/broker/testing/requests.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { SimCluster, type SimClusterOptions } from '#node/server/testing/sim-cluster.ts'

const WAIT_MS = 60_000

/** A cluster whose nodes are asked to shut down. */
class Stopped {
  readonly cluster: SimCluster
  readonly #lines: readonly string[]
  /** The nodes that have stopped, in order. */
  readonly gone: number[] = []

  private constructor(cluster: SimCluster, lines: readonly string[]) {
    this.cluster = cluster
    this.#lines = lines
  }

  static async start(options: SimClusterOptions = {}): Promise<Stopped> {
    const lines: string[] = []
    const config = { 'chronik.stop.wait.ms': String(WAIT_MS), ...options.config }
    const log = (line: string) => void lines.push(line)
    const cluster = await SimCluster.start({ log, ...options, config })
    await cluster.pass(2_000)
    return new Stopped(cluster, lines)
  }

  /** Starts a controlled shutdown, as `chronik start` does on a signal. */
  tell(...ids: readonly number[]): void {
    for (const id of ids) void this.#stop(id)
  }

  async #stop(id: number): Promise<void> {
    const node = this.cluster.node(id)
    await node.leave()
    await node.stop()
    this.cluster.kill(id)
    this.gone.push(id)
  }

  /** Waits until the nodes have stopped. Returns the elapsed time in ms. */
  until(...ids: readonly number[]): Promise<number> {
    const all = () => ids.every((id) => this.gone.includes(id))
    return this.cluster.until(`${ids.join()} have gone`, all, 2 * WAIT_MS)
  }

  async boot(id: number): Promise<void> {
    await this.cluster.boot(id)
    this.gone.splice(this.gone.indexOf(id), 1)
  }

  /** Returns what the stopping node last reported as blocking its shutdown. */
  waitsFor(id: number): string | undefined {
    const line = this.#lines.findLast((text) => text.includes(`node-${id} WARN  controlled shutdown`))
    return line?.match(/waitsFor="(.*?)"/)?.[1]
  }

  /** Returns the fields of the warning that names what goes offline. */
  outage(id: number): string | undefined {
    return this.#lines
      .findLast((text) => text.includes(`node-${id} WARN  partitions go offline`))
      ?.match(/count=.*/)?.[0]
  }

  /** Fills the node's disk down to its reserve, as another program would. */
  fill(id: number): void {
    const { files } = this.cluster.host(id)
    files.capacityBytes = files.usedBytes + 8e6
  }
}

const ALL = [[1, 2, 3]]

test('each of three healthy nodes in turn stops immediately; no produce fails or waits long', async () => {
  const stopped = await Stopped.start()
  const { cluster } = stopped
  await cluster.create('t', { partitions: 3 })
  const client = cluster.client()
  const producer = new Producer(client, { lingerMs: 1 })
  const failed: unknown[] = []
  let written = 0
  let longestMs = 0
  let producing = true
  const produceEach = async (partition: number): Promise<void> => {
    while (producing) {
      const sinceMs = cluster.simulation.nowMs
      const value = new Uint8Array(100)
      await producer.send({ topic: 't', partition, key: null, value }).then(
        () => (written += 1),
        (error: unknown) => failed.push(error),
      )
      longestMs = Math.max(longestMs, cluster.simulation.nowMs - sinceMs)
      await new Promise<void>((resolve) => cluster.simulation.after(50, resolve))
    }
  }
  const done = Promise.all(Array.from({ length: 3 }, (_, partition) => produceEach(partition)))
  for (const id of cluster.ids) {
    stopped.tell(id)
    assert.ok((await stopped.until(id)) < 1_000)
    await stopped.boot(id)
    const isInSync = () => cluster.node(id).readiness({ inSync: true }).ready
    await cluster.until('it is in sync again', isInSync)
  }
  producing = false
  await cluster.settle(done)
  client.close()
  assert.deepEqual(failed, [])
  assert.ok(written > 100, `only ${written} written`)
  assert.ok(longestMs < 1_000, `one took ${longestMs} ms`)
})

test('while another node is down, a node keeps serving until that one is back and in sync', async () => {
  const stopped = await Stopped.start()
  const { cluster } = stopped
  await cluster.create('t', { assignments: ALL })
  cluster.kill(1)
  await cluster.until('another leads', () => (cluster.leaderOf('t') ?? 1) !== 1)
  const leader = cluster.leaderOf('t')!
  const told = 5 - leader
  stopped.tell(told)
  await cluster.pass(30_000)
  assert.deepEqual(stopped.gone, [])
  assert.equal(stopped.waitsFor(told), 'node 1 is down')
  const client = await cluster.connect(leader)
  for (let i = 0; i < 20; i++) await cluster.write(client, 't', ['x'.repeat(50_000)])
  const { network } = cluster.simulation
  // Limit only the bandwidth. A high latency would delay heartbeats too, and the nodes would then consider each other down.
  const slow = { bytesPerMs: 400 }
  network.setLink(`node-${leader}`, 'node-1', slow)
  network.setLink('node-1', `node-${leader}`, slow)
  void cluster.begin(1)
  await stopped.until(told)
  assert.deepEqual(cluster.partition(leader, 't').isr, [1, leader])
  assert.equal(stopped.waitsFor(told), 'node 1 is not in the ISR of t-0')
})

test('a node waits no longer than chronik.stop.wait.ms', async () => {
  const stopped = await Stopped.start()
  const { cluster } = stopped
  await cluster.create('t', { assignments: ALL })
  cluster.kill(3)
  stopped.tell(1)
  const ms = await stopped.until(1)
  assert.ok(ms >= WAIT_MS && ms < WAIT_MS + 1_800, `${ms} ms`)
})

test('two nodes that are signalled at once stop one after the other, the lower id first', async () => {
  const stopped = await Stopped.start()
  const { cluster } = stopped
  await cluster.create('t', { assignments: ALL })
  stopped.tell(3, 2)
  assert.ok((await stopped.until(2)) < 1_000)
  await cluster.pass(10_000)
  assert.deepEqual(stopped.gone, [2])
  await stopped.boot(2)
  await stopped.until(3)
  assert.deepEqual(cluster.partition(1, 't').isr, [1, 2])
})

test('if all nodes are signalled at once or within seconds, none waits, even with one dead', async () => {
  const stopped = await Stopped.start()
  const { cluster } = stopped
  const restart = async (): Promise<void> => {
    stopped.gone.length = 0
    const sinceMs = cluster.simulation.nowMs
    await cluster.boot(1, 2, 3)
    await cluster.until('it is led', () => cluster.leaderOf('t') !== undefined)
    const client = await cluster.connect(cluster.leaderOf('t')!)
    await cluster.write(client, 't', ['x'])
    const ms = cluster.simulation.nowMs - sinceMs
    assert.ok(ms < 2_000, `acknowledged ${ms} ms after the start`)
    await cluster.pass(2_000)
  }
  await cluster.create('t', { assignments: ALL })
  stopped.tell(...cluster.ids)
  const together = await stopped.until(...cluster.ids)
  await restart()
  stopped.tell(2)
  await cluster.pass(2_000)
  stopped.tell(1)
  await cluster.pass(2_000)
  assert.deepEqual(stopped.gone, [2])
  stopped.tell(3)
  const later = await stopped.until(...cluster.ids)
  await restart()
  cluster.kill(2)
  stopped.tell(3, 1)
  const withOneDead = await stopped.until(3, 1)
  assert.ok(together < 500, `${together} ms`)
  for (const ms of [later, withOneDead]) assert.ok(ms < 4_000, `${ms} ms`)
})

test('two of five nodes may stop and a third waits for them; the last two do not wait once the majority is lost', async () => {
  const stopped = await Stopped.start({ nodes: 5 })
  const { cluster } = stopped
  await cluster.create('t', { assignments: [[1, 2, 3, 4, 5]] })
  stopped.tell(5, 4, 3)
  assert.ok((await stopped.until(3, 4)) < 1_000)
  await cluster.pass(10_000)
  assert.deepEqual(stopped.gone.toSorted(), [3, 4])
  assert.equal(stopped.waitsFor(5), 'node 3 is down; node 4 is down')
  cluster.kill(1)
  const ms = await stopped.until(5)
  assert.ok(ms < 4_000, `${ms} ms`)
})

test('a node does not wait for partitions that no other node could ever take over', async () => {
  const stopped = await Stopped.start({ nodes: 7 })
  const { cluster } = stopped
  await cluster.create('alone', { assignments: [[1], [2]] })
  await cluster.create('pair', { assignments: [[1, 7]] })
  await cluster.create('lost', { assignments: [[1, 6, 7]] })
  for (const id of [6, 7]) cluster.kill(id)
  await cluster.settle(cluster.node(1).admin.drain(1))
  await cluster.pass(3_000)
  stopped.tell(1)
  const ms = await stopped.until(1)
  assert.ok(ms < 4_000, `${ms} ms`)
})

test('a standalone node stops immediately, and so does a node that its embedding program stops', async () => {
  const alone = await Stopped.start({ nodes: 1 })
  alone.tell(1)
  assert.ok((await alone.until(1)) < 100)
  const { cluster } = await Stopped.start()
  cluster.kill(1)
  const left = cluster.node(3).leave()
  await cluster.pass(3_000)
  await cluster.settle(Promise.all([cluster.node(2).stop(), cluster.node(3).stop(), left]), 3_000)
})

test('a node that has handed over leads again if the new leader dies and the third node lags', async () => {
  const stopped = await Stopped.start()
  const { cluster } = stopped
  await cluster.create('t', { assignments: ALL })
  await cluster.until('node 1 leads', () => cluster.leaderOf('t') === 1)
  const { network } = cluster.simulation
  for (const other of ['node-1', 'node-2']) network.setLink(other, 'node-3', { latencyMs: 30 })
  const clients = [await cluster.connect(1), await cluster.connect(2)]
  let isWriting = true
  const write = (): void => {
    if (!isWriting) return
    // These records only keep node 3 lagging, so produce failures are ignored.
    for (const client of clients) void produce(client, 't', batchOf(['x'])).catch(() => undefined)
    cluster.simulation.after(2, write)
  }
  write()
  await cluster.pass(100)
  stopped.tell(1)
  await cluster.until('node 2 leads', () => cluster.partition(2, 't').leader === 2)
  await cluster.pass(5)
  cluster.kill(2)
  isWriting = false
  await cluster.until('node 1 leads again', () => cluster.leaderOf('t') === 1, 5_000)
  assert.deepEqual(stopped.gone, [])
  await cluster.boot(2)
  await stopped.until(1)
  assert.notEqual(cluster.leaderOf('t'), undefined)
})

test('a node that was paused while it seemed to be alone does not count the pause as observed time', async () => {
  const stopped = await Stopped.start()
  const { cluster } = stopped
  const { network } = cluster.simulation
  await cluster.create('t', { assignments: ALL })
  cluster.kill(3)
  await cluster.pass(1_000)
  stopped.tell(1)
  await cluster.pass(1_000)
  network.block('node-1', 'node-2')
  network.block('node-2', 'node-1')
  await cluster.until('node 2 seems to be down', () => cluster.node(1).admin.view().nodes[1]?.up === false)
  await cluster.pass(600)
  cluster.host(1).pause()
  network.unblock('node-1', 'node-2')
  network.unblock('node-2', 'node-1')
  await cluster.pass(10_000)
  cluster.host(1).resume()
  await cluster.pass(5_000)
  assert.deepEqual(stopped.gone, [])
  assert.equal(stopped.waitsFor(1), 'node 3 is down')
})

const PLAIN = { config: { 'chronik.stop.wait.ms': '0' } }

test('a node waits while an idle peer has a full or a hung disk', async () => {
  const stopped = await Stopped.start()
  const { cluster } = stopped
  await cluster.create('t', { assignments: ALL })
  await cluster.pass(3_000)
  stopped.fill(3)
  stopped.tell(1)
  await cluster.pass(3_000)
  assert.equal(stopped.waitsFor(1), 'node 3 does not count for t-0, as the disk is full')
  const heal = cluster.sicken(3, 'hung-writes')
  cluster.host(3).files.capacityBytes = Number.MAX_SAFE_INTEGER
  await cluster.pass(4_000)
  assert.match(stopped.waitsFor(1)!, /^node 3 does not count for .*, as the disk does not complete writes/)
  assert.deepEqual(stopped.gone, [])
  heal()
  await stopped.until(1)
  assert.equal(stopped.outage(1), undefined)
})

test('without chronik.stop.wait.ms, a node stops at once, and names what goes offline', async () => {
  const stopped = await Stopped.start(PLAIN)
  const { cluster } = stopped
  await cluster.create('t', { assignments: ALL })
  await cluster.pass(3_000)
  stopped.fill(3)
  stopped.tell(1)
  assert.ok((await stopped.until(1)) < 1_000)
  assert.equal(stopped.outage(1), 'count=1 partitions=t-0 reason="node 3 does not count for t-0, as the disk is full"')
})

for (const [name, options, pauseMs] of [
  ['without', PLAIN, 3_500],
  ['with', {}, 8_000],
] as const) {
  test(`${name} chronik.stop.wait.ms, a leader stays until its late peers have taken over`, async () => {
    const stopped = await Stopped.start(options)
    const { cluster } = stopped
    await cluster.create('t', { assignments: ALL })
    await cluster.until('node 1 leads', () => cluster.leaderOf('t') === 1)
    for (const id of [2, 3]) cluster.host(id).pause()
    stopped.tell(1)
    await cluster.pass(pauseMs)
    assert.deepEqual([stopped.gone, stopped.waitsFor(1)], [[], 'its peers are late'])
    for (const id of [2, 3]) cluster.host(id).resume()
    assert.ok((await stopped.until(1)) < 3_000)
    assert.notEqual(cluster.leaderOf('t') ?? 1, 1)
  })
}

test('by default, a leader soon gives up on peers that stay silent, and does not wait for dead ones', async () => {
  for (const isDead of [false, true]) {
    const stopped = await Stopped.start(PLAIN)
    const { cluster } = stopped
    await cluster.create('t', { assignments: ALL })
    await cluster.until('node 1 leads', () => cluster.leaderOf('t') === 1)
    cluster.host(2).pause()
    if (isDead) cluster.kill(3)
    else cluster.host(3).pause()
    stopped.tell(1)
    const ms = await stopped.until(1)
    assert.ok(ms < (isDead ? 2_000 : 6_000), `${ms} ms`)
  }
})

test('a node that is still needed hands its leaderships over before its wait ends', async () => {
  const stopped = await Stopped.start({ config: { 'chronik.stop.wait.ms': '8000' } })
  const { cluster } = stopped
  await cluster.create('t', { assignments: ALL })
  cluster.kill(3)
  const left = cluster.node(1).leave()
  await cluster.pass(5_000)
  assert.equal(cluster.leaderOf('t'), 1)
  await cluster.settle(left, 3_100)
  assert.equal(cluster.leaderOf('t'), 2)
  assert.match(stopped.outage(1)!, /^count=2 partitions="__cluster_metadata-0, t-0" reason="node 3 is down"/)
})

test('during an election, a node does not rely on a replica that was out of sync before', async () => {
  const stopped = await Stopped.start({ nodes: 5, config: { 'replica.lag.time.max.ms': '1000' } })
  const { cluster } = stopped
  await cluster.create('t', { assignments: [[1, 2, 3, 4, 5]] })
  await cluster.until('node 1 leads', () => cluster.leaderOf('t') === 1)
  for (const id of [1, 2, 3, 4]) cluster.simulation.network.setLink(`node-${id}`, 'node-5', { bytesPerMs: 20 })
  await cluster.writeEach('t', Array<string>(20).fill('x'.repeat(50_000)))
  await cluster.until('node 5 lags', () => !cluster.partition(2, 't').isr.includes(5))
  cluster.kill(1)
  await cluster.until('node 2 notices', () => cluster.partition(2, 't').leader === null)
  stopped.tell(2)
  await cluster.pass(3_000)
  assert.deepEqual(stopped.gone, [])
})
