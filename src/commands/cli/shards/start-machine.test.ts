// Tests how many shards are started, which ports they use, and which configurations are rejected.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { writeMemberFile } from '#log/peers/membership/member-file.ts'
import { NetError } from '#foundation/env/network.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { explainStartFailure } from '../start/start-failures.ts'
import { autoCountOf } from './auto-count.ts'
import { shardDirectory } from './directories.ts'
import { shardOptions } from './layout.ts'
import { planShardStartup } from './start-machine.ts'
import { optionsOf } from './testing/options.ts'

const GIB = 2 ** 30

/** Shard i is node i + 1. Only shard 0 knows that the nodes in `removed` were removed. */
function plan(
  sets: readonly string[],
  stored: readonly number[] = [],
  removed: readonly number[] = [],
  otherHosts: readonly string[] = [],
) {
  const simulation = new Simulation(1)
  const env = simulation.host('machine').boot()
  const work = async () => {
    for (const index of stored) {
      const path = shardDirectory('/data', index)
      const list = {
        clusterId: 'c',
        members: otherHosts.map((host, i) => ({
          nodeId: asNodeId(10 + i),
          host,
          port: 9194,
          directoryId: host,
          addressEpoch: 0,
        })),
        removed: index === 0 ? removed.map(asNodeId) : [],
      }
      await env.disk.makeDirectory(path)
      await writeMemberFile(env.disk, path, { nodeId: asNodeId(index + 1), peers: [], list })
    }
    const world = { say: () => {}, container: undefined }
    return planShardStartup(optionsOf(...sets), env, world, () => ({ cores: 2, memoryBytes: 8 * GIB }))
  }
  return simulation.settle(work())
}

/** `stored` is how many shards have data. */
function auto(cores: number, gib: number, sets: readonly string[] = [], stored = 0) {
  const nodeIds = new Map(Array.from({ length: stored }, (_, index) => [index, index + 1]))
  return autoCountOf(optionsOf('shards=auto', ...sets), { nodeIds, file: undefined }, { cores, memoryBytes: gib * GIB })
}

const founders = (count: number): string =>
  `peers=${Array.from({ length: count }, (_, i) => `${i + 1}@h${i}:9192`).join()}`

test('on a new machine, auto is limited by cores, memory and the size of a cluster', () => {
  const machines = [auto(8, 64), auto(2.5, 64), auto(0.5, 64), auto(8, 2), auto(32, 128), auto(96, 512, [founders(3)])]
  assert.deepEqual(
    [...machines, auto(96, 512, [founders(7)])].map(({ count }) => count),
    [8, 2, 1, 2, 32, 64, 32],
  )
})

test('auto exceeds 16 shards only as far as the ports and the memory budget allow', () => {
  assert.equal(auto(64, 512, ['listeners=A://h:9092,B://h:9112']).count, 20)
  assert.equal(auto(64, 512, ['port.base=7000']).count, 16)
  assert.equal(auto(64, 512, [`chronik.memory.bytes=${18 * GIB}`]).count, 24)
  assert.equal(auto(64, 512, [`chronik.memory.bytes=${4 * GIB}`]).count, 16)
})

test('an existing machine gets no more shards from auto than under the limit of 64 nodes', () => {
  assert.partialDeepStrictEqual(auto(64, 512, [], 16), { count: 16, membersMax: 64 })
  assert.match(auto(64, 512, [], 16).notice!, /at most 16 shards .* give --shards 64/)
  assert.equal(auto(64, 512, [founders(5)], 10).count, 10)
  assert.equal(auto(12, 512, [], 8).count, 12)
  assert.deepEqual(auto(32, 512, [], 32), { count: 32, membersMax: 256, notice: undefined })
  assert.equal(auto(64, 512, [], 32).count, 32)
})

test('a machine that joined beyond 64 nodes gets all its shards from auto after an interrupted first start', () => {
  const members = Array.from({ length: 100 }, (_, i) => ({
    nodeId: asNodeId(i + 1),
    host: `h${i}`,
    port: 9192,
    directoryId: `d${i}`,
    addressEpoch: 0,
  }))
  const restarted = (nodeId: number) => {
    const file = { nodeId: asNodeId(nodeId), peers: [], list: { clusterId: 'c', members, removed: [] } }
    const stored = { nodeIds: new Map([[0, nodeId]]), file }
    return autoCountOf(optionsOf('shards=auto', 'join=h0:9192', `raft=h${nodeId - 1}:9192`), stored, {
      cores: 32,
      memoryBytes: 512 * GIB,
    })
  }
  assert.deepEqual(restarted(65), { count: 32, membersMax: 256, notice: undefined })
  assert.partialDeepStrictEqual(restarted(64), { count: 16, membersMax: 64 })
})

test('a machine with a lost disk gets as many shards from auto as it had', () => {
  const lost = (count: number): string => `lost.directory=${Array.from({ length: count }, (_, i) => `d${i}`).join()}`
  for (const count of [16, 32]) assert.equal(auto(64, 512, [founders(3), lost(count)]).count, count)
})

test('all Kafka and Raft ports follow those of shard 0', async () => {
  const sets = ['listeners=A://0.0.0.0:9092,B://h:0', 'advertised.listeners=A://h:30000', 'raft=0.0.0.0:9192']
  const { options } = (await plan([...sets, 'shards=3', 'peers=1@h:9192,2@i:9192']))!
  assert.partialDeepStrictEqual(shardOptions(options, { index: 2, nodeId: undefined, machine: '1' }), {
    dataDir: '/data/shard-2',
    http: undefined,
    listeners: [{ port: 9094, advertisedPort: 30_002 }, { port: 0 }],
    cluster: {
      raft: { port: 9194 },
      advertisedRaft: { host: 'h', port: 9194 },
      join: [{ host: 'h', port: 9192 }, { host: 'i' }],
    },
  })
})

test('a standalone machine has Raft ports on loopback, with a secret', async () => {
  const { cluster } = (await plan(['shards=2', 'listeners=10.0.0.1:9092']))!.options
  assert.deepEqual(cluster.raft, { host: '127.0.0.1', port: 9192 })
  assert.equal(cluster.secret?.length, 44)
})

test('colliding ports and bad counts are usage errors', async () => {
  for (const [message, ...sets] of [
    [/listener A .* h:9092-9094, which overlaps listener B/, 'listeners=A://h:9092,B://h:9094'],
    [/overlaps HTTP/, 'http=0.0.0.0:9093'],
    [/overlaps Raft/, 'raft=127.0.0.1:9090'],
    [/overlaps node 2/, 'peers=1@h:9192,2@h:9193'],
    [/--advertised-kafka/, 'listeners=A://h:1,B://h:9', 'advertised.listeners=A://x:1,B://x:2'],
    [/highest port/, 'listeners=h:65534'],
  ] as const) {
    await assert.rejects(plan(['shards=3', ...sets]), { message, exitCode: 2 })
  }
  for (const text of ['0', '65', '1.5', 'all'])
    assert.throws(() => optionsOf(`shards=${text}`), /from 1 to 64, or auto/)
})

test('a shard is left out only after its removal', async () => {
  await assert.rejects(plan([], [0, 1, 2]), /start with --shards 3/)
  await assert.rejects(plan(['shards=2'], [0, 1, 2], [2]), /first remove node 3 \(shard 2\)/)
  assert.equal((await plan(['shards=auto'], [0, 1, 2]))?.count, 3)
  assert.equal(await plan([], [0, 1, 2], [2, 3]), undefined)
})

test('a rollback that is declared for the data directory reaches every shard', async () => {
  const simulation = new Simulation(1)
  const host = simulation.host('machine')
  const env = host.boot()
  const declaredShards = async () => {
    await planShardStartup(optionsOf('shards=2'), env, { say: () => {}, container: undefined })
    const files = await Promise.all(
      [0, 1].map((index) => env.disk.stat(`${shardDirectory('/data', index)}/rolled-back`)),
    )
    return files.map((file) => file !== undefined)
  }
  for (const index of [0, 1]) {
    const [path, list] = [shardDirectory('/data', index), { clusterId: 'c', members: [], removed: [] }]
    await simulation.settle(env.disk.makeDirectory(path))
    await simulation.settle(writeMemberFile(env.disk, path, { nodeId: asNodeId(index + 1), peers: [], list }))
  }
  assert.deepEqual(await simulation.settle(declaredShards()), [false, false])
  host.files.createFile('/data/rolled-back', 'touch')
  assert.deepEqual(await simulation.settle(declaredShards()), [true, true])
})

test('an empty shard 0 does not found a new cluster next to existing shards', async () => {
  await assert.rejects(plan(['shards=2'], [1]), /the data of shard 0 is missing/)
})

test('a machine of a cluster does not start as a standalone one', async () => {
  const beside = (host: string) => plan(['shards=3'], [0, 1], [], [host])
  for (const host of ['10.0.0.2', '127.0.0.2'])
    await assert.rejects(beside(host), /belongs to a cluster with other machines/)
  assert.equal((await beside('127.0.0.1'))?.count, 3)
})

test('--port-base puts HTTP after the ports of all shards, and moves no port that is free or explicit', async () => {
  const httpPort = async (...sets: string[]) =>
    (await plan(['port.base=7000', 'shards=3', ...sets]))?.options.http?.port
  assert.equal(await httpPort(), 7003)
  assert.equal(await httpPort('listeners=127.0.0.1:8000'), 7001)
  await assert.rejects(httpPort('http=127.0.0.1:7001'), /overlaps HTTP/)
})

test('the error for a Kafka port in use says that shards take a range', () => {
  const error = new NetError('EADDRINUSE', 'listen on 127.0.0.1:9092: in use')
  assert.match(String(explainStartFailure(error, optionsOf('shards=1'))), /--port-base/)
  assert.match(String(explainStartFailure(error, optionsOf('shards=2'))), /one for each shard$/)
})
