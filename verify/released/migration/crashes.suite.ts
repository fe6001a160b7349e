// Migrates the data directories of every earlier release in simulated time, and interrupts that at a disk operation:
// all nodes lose power, or one node is lost and returns after the others have taken writes (decision 0247). The steps
// are the operations on which durability depends, up to the moment when the first node serves. A run takes a sample of
// them, unless `EXHAUSTIVE_TESTS` is set.

import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, test } from 'node:test'
import type { Cluster } from '#clients/client/cluster.ts'
import { type ConsumedRecord, Consumer } from '#clients/client/consumer/consumer.ts'
import { findOffsets, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { OLDEST_RUNNING_LEVEL, SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { SIM_EPOCH_MS } from '#foundation/env/sim/sim-clock.ts'
import { Controller } from '#kafka/controller/controller.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { LAST_RELEASE } from '../../../harness/released/releases.ts'
import { diffFixtureRecords } from '../compare.ts'
import { type Fixture, fixturesDirectory, partitionsOf, readFixture } from '../fixture.ts'
import { ProduceRecorder } from '../notes.ts'
import { type PackedFile, unpackFiles } from '../packing.ts'
import { storeConfigs } from '../stores.ts'

const DURABLE_OPERATIONS = new Set(['sync', 'rename', 'unlink', 'syncDirectory'])
/** How many steps of each fixture a sample interrupts. */
const SAMPLED_STEPS = 3
const WAIT_MS_MAX = 120_000

interface LoadedFixture extends Fixture {
  readonly files: readonly Required<PackedFile>[]
}

interface Interruption {
  readonly step: number
  readonly kind: 'power cut' | 'lost node'
}

function load(name: string): LoadedFixture {
  const directory = path.join(fixturesDirectory, name)
  return { ...readFixture(directory), files: [...unpackFiles(readFileSync(path.join(directory, 'data')))] }
}

/** Each host gets its node's directory, and its own copy of the bucket. */
function clusterWith({ state, files }: LoadedFixture): SimCluster {
  const { nodes, joined = [], racks, endedMs, stores } = state
  const cluster = SimCluster.off({
    nodes: nodes.length - joined.length,
    config: stores === undefined ? {} : storeConfigs('/'),
    bounds: { storage: { journalFileBytes: 1 << 20 } },
  })
  cluster.simulation.host('program').skewMs = endedMs - SIM_EPOCH_MS
  for (const id of nodes) {
    const host = cluster.host(id)
    host.skewMs = endedMs - SIM_EPOCH_MS
    if (joined.includes(id)) cluster.joinsThrough(id, cluster.ids)
    if (racks !== undefined) cluster.racks.set(id, racks[id]!)
    if (nodes.length === 1) cluster.options.set(id, { cluster: undefined })
    host.files.makeDirectory('/data/logs')
    for (const { name, content } of files) {
      const target = name.startsWith('bucket/') ? `/${name}` : name.replace(new RegExp(`^${id}/`), '/data/')
      if (!target.startsWith('/')) continue
      host.files.makeDirectory(path.posix.dirname(target))
      const file = host.files.createFile(target, 'fixture')
      file.write(content, 0)
      host.files.grew(file, content.length)
    }
    host.powerCut('keep')
  }
  return cluster
}

/** Starts all nodes, and resolves at the interruption, or else when the first node serves. */
async function startUntil(cluster: SimCluster, nodes: readonly number[], interruption?: Interruption) {
  let steps = 0
  let stopped: readonly number[] | undefined
  for (const id of nodes) {
    cluster.host(id).onDiskStep = (operation) => {
      if (!DURABLE_OPERATIONS.has(operation) || ++steps !== interruption?.step) return
      stopped = interruption.kind === 'power cut' ? nodes : [id]
      for (const victim of stopped) cluster.host(victim).powerCut()
    }
  }
  void cluster.begin(...nodes)
  await cluster.until('an interruption or a node', () => stopped !== undefined || cluster.up.length > 0, WAIT_MS_MAX)
  for (const id of nodes) cluster.host(id).onDiskStep = undefined
  return { steps, stopped }
}

async function readToEnd(client: Cluster, partitions: readonly TopicPartition[]): Promise<ConsumedRecord[]> {
  const ends = await findOffsets(
    client,
    partitions.map((place) => ({ ...place, at: 'end' })),
  )
  const consumer = new Consumer(client)
  consumer.assign(partitions.map((place) => ({ ...place, from: 'beginning' })))
  const records: ConsumedRecord[] = []
  while (ends.some((end) => (consumer.position(end) ?? -1) < end.offset)) records.push(...(await consumer.poll(100)))
  consumer.close()
  return records
}

/** Writes one record to each partition of which a majority is up. */
async function writeOn(cluster: SimCluster, { state }: Fixture): Promise<Fixture['records']> {
  const hasMajority = ({ topic, partition }: TopicPartition): boolean => {
    const replicas = state.topics.find(({ name }) => name === topic)!.replicas[partition]!
    return replicas.filter((id) => cluster.up.includes(id)).length > replicas.length / 2
  }
  const notes = new ProduceRecorder(cluster.client())
  const producer = notes.producer()
  const value = Buffer.from(`written at ${Math.floor(cluster.simulation.nowMs)}`)
  const places = partitionsOf(state).filter(hasMajority)
  const sent = places.map((place) => notes.send(producer, { ...place, key: value, value }))
  await cluster.settle(Promise.all(sent), WAIT_MS_MAX)
  cluster.simulation.host('program').kill()
  assert.equal(notes.records.filter(({ offset }) => offset !== null).length, places.length)
  return notes.records
}

async function migrate(fixture: LoadedFixture, interruption: Interruption): Promise<void> {
  const { nodes } = fixture.state
  const cluster = clusterWith(fixture)
  const records = [...fixture.records]
  const levels = () => cluster.up.map((id) => cluster.node(id).admin.view().level?.inForce)
  const { stopped } = await startUntil(cluster, nodes, interruption)
  assert.ok(stopped !== undefined, 'the same seed takes the same steps')
  if (stopped.length < nodes.length) {
    await cluster.until('the others serve', () => cluster.up.length === nodes.length - 1, WAIT_MS_MAX)
    assert.deepEqual(new Set(levels()), new Set([OLDEST_RUNNING_LEVEL]))
    records.push(...(await writeOn(cluster, fixture)))
  }
  await cluster.settle(cluster.begin(...stopped), WAIT_MS_MAX)
  assert.deepEqual(new Set(levels()), new Set([OLDEST_RUNNING_LEVEL]))
  await cluster.pass(1_000)
  await cluster.settle(cluster.node(nodes[0]!).admin.upgrade({ dryRun: false }))
  await cluster.until('the newest level', () => levels().every((level) => level === SUPPORTED_FEATURE_LEVELS.max))
  records.push(...(await writeOn(cluster, fixture)))
  const read = await cluster.settle(readToEnd(cluster.client(), partitionsOf(fixture.state)), WAIT_MS_MAX)
  assert.deepEqual(diffFixtureRecords({ state: fixture.state, records }, read), { missing: [], strange: [] })
  assert.deepEqual(
    nodes.flatMap((id) => cluster.host(id).fatals),
    [],
  )
}

const names = readdirSync(fixturesDirectory)
  .filter((release) => !LAST_RELEASE.commit.startsWith(release))
  .flatMap((release) => readdirSync(path.join(fixturesDirectory, release)).map((kind) => `${release}/${kind}`))

describe('an interrupted migration loses nothing', () => {
  for (const [index, name] of names.entries()) {
    test(name, async (t) => {
      const fixture = load(name)
      const { nodes } = fixture.state
      const { steps } = await startUntil(clusterWith(fixture), nodes)
      const stride = process.env['EXHAUSTIVE_TESTS'] === undefined ? Math.ceil(steps / SAMPLED_STEPS) : 1
      const kinds = nodes.length === 1 ? (['power cut'] as const) : (['power cut', 'lost node'] as const)
      // The fixtures begin at different steps, so that their samples together spread over the whole start.
      for (let step = 1 + Math.floor((stride * index) / names.length); step <= steps; step += stride) {
        for (const kind of kinds)
          await t.test(`${kind} at step ${step} of ${steps}`, () => migrate(fixture, { step, kind }))
      }
    })
  }

  test('planted bug: no controller commits the level', async (t) => {
    t.mock.method(Controller.prototype, 'migrate', () => Promise.resolve())
    await assert.rejects(migrate(load(names[0]!), { step: 1, kind: 'power cut' }), /the simulation ended \(time\)/)
  })
})
