// Tests that a copy of a cluster neither writes to nor deletes from the original's bucket, and that normal operation never fences the
// original.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { recordsOfSnapshot } from '#kafka/controller/metadata/metadata-snapshot.ts'
import { TestS3Error } from '#foundation/objects/testing/test-s3.ts'
import { metadataSourceOf } from '#node/server/testing/backed-up.ts'
import { replaceDisks } from '#node/server/testing/lost-disks.ts'
import { TIERING_SETTLE_MS, type TieredCluster, TieredStorageSimulation } from '#node/server/testing/tiered-cluster.ts'

async function assertHarmless(world: TieredStorageSimulation, copy: TieredCluster, why: RegExp): Promise<void> {
  const { objects } = world
  await copy.boot()
  await copy.write(3)
  assert.match((await copy.check()).fence.reason ?? 'not fenced', why)
  await assert.rejects(copy.check(true), why)
  await copy.deleteTopic()
  assert.deepEqual(world.objects, objects)
  assert.deepEqual(new Set(copy.fenced), new Set([1]))
  assert.ok(world.lines.some((line) => line.includes('this node is fenced from the bucket')))
}

async function assertTiers(world: TieredStorageSimulation, cluster: TieredCluster): Promise<void> {
  const before = world.objects.length
  await cluster.write(2)
  assert.deepEqual(new Set(cluster.fenced), new Set([0]))
  assert.ok(world.objects.length > before, 'it uploads')
}

test('a snapshot that starts at once beside the idle original is fenced', async () => {
  const world = new TieredStorageSimulation()
  const real = await world.cluster('real', 1).begin(4)
  await assertHarmless(world, world.cluster('copy', 1).copyFrom(real, 'snapshot'), /Another copy/)
  await assertTiers(world, real)
  assert.equal(await real.readable(), 6)
})

test('copied directories are fenced while the original is stopped', async () => {
  const world = new TieredStorageSimulation()
  const real = await world.cluster('real', 3).begin(4)
  real.kill()
  const { requests } = world.s3.server
  requests.length = 0
  await assertHarmless(world, world.cluster('copy', 3).copyFrom(real, 'files'), /copies of its data/)
  assert.deepEqual(
    requests.filter((one) => /^(PUT|POST|DELETE)/.test(one)),
    [],
  )
  await real.boot()
  await assertTiers(world, real)
  assert.equal(await real.readable(), 6)
})

test('directories that were copied before anything was tiered do not take the first lease', async () => {
  const world = new TieredStorageSimulation()
  const real = world.cluster('real', 1)
  await real.boot()
  await real.sim.pass(1000)
  const copy = await world.cluster('copy', 1).copyFrom(real, 'files').begin(2)
  assert.deepEqual([copy.fenced, world.objects], [[1], []])
  real.kill()
  await assertTiers(world, await real.begin(0))
})

test('an old snapshot is fenced until it is claimed, and then the original is', async () => {
  const world = new TieredStorageSimulation()
  const real = await world.cluster('real', 1).begin(4)
  const old = world.cluster('old', 1).copyFrom(real, 'snapshot')
  await real.sim.pass(TIERING_SETTLE_MS)
  real.kill()
  await old.boot()
  await old.sim.pass(TIERING_SETTLE_MS)
  assert.deepEqual(old.fenced, [1])
  assert.equal((await old.sim.settle(old.sim.node(1).tiers!.claim())).state, 'open')
  await assertTiers(world, old)
  await assertHarmless(world, real, /Another copy/)
  assert.equal(await old.readable(), 6)
})

test('a moved cluster is claimed once', async () => {
  const world = new TieredStorageSimulation()
  const real = await world.cluster('real', 1).begin(2)
  real.kill()
  const moved = world.cluster('moved', 1).copyFrom(real, 'files')
  await moved.boot()
  await moved.sim.settle(moved.sim.node(1).tiers!.claim())
  moved.kill()
  await moved.boot()
  await assertTiers(world, moved)
})

test('restarts, a crash within a renewal, a new disk, a moved node and lagging listings fence nothing', async () => {
  const world = new TieredStorageSimulation()
  const real = await world.cluster('real', 3).begin(2)
  const { sim } = real
  // Fill the store, so that a lease renewal is committed in the metadata but its marker object can't be written.
  world.s3.faults.isFull = true
  await sim.pass(TIERING_SETTLE_MS)
  real.kill()
  world.s3.faults.isFull = false
  real.copyFrom(real, 'files', [2])
  await real.boot()
  await assertTiers(world, real)
  await replaceDisks(sim, 3)
  await sim.boot(3)
  await assertTiers(world, real)
  world.s3.faults.listLagMs = 5000
  await sim.pass(12_000)
  world.s3.faults.listLagMs = 0
  await assertTiers(world, real)
  assert.deepEqual(
    world.lines.filter((line) => line.includes('is fenced')),
    [],
  )
})

test("a node writes only to its cluster's folder, to which its credentials may be limited", async () => {
  const world = new TieredStorageSimulation()
  const { sim } = await world.cluster('real', 1).begin(1)
  const writes = world.s3.server.requests.filter((one) => one.startsWith('PUT'))
  const own = `PUT ${sim.node(1).admin.view().clusterId}/`
  assert.ok(writes.some((one) => one.startsWith(`${own}store-check/`)))
  assert.ok(writes.every((one) => one.startsWith(own)))
})

test('a full store does not keep a deleted topic from freeing it', async () => {
  const world = new TieredStorageSimulation()
  const real = await world.cluster('real', 1).begin(2)
  world.s3.faults.isFull = true
  await real.sim.pass(2000)
  await real.deleteTopic()
  await real.sim.until('the objects are deleted', () => world.objects.length === 0, 120_000)
})

test('credentials that may not delete still upload, and the markers stay few', async () => {
  const world = new TieredStorageSimulation()
  const { server } = world.s3
  const answer = server.answer.bind(server)
  server.answer = (request) =>
    request.method === 'DELETE' || request.method === 'POST'
      ? server.refusal(new TestS3Error(403, 'AccessDenied'))
      : answer(request)
  const real = await world.cluster('real', 1).begin(2)
  await assertTiers(world, real)
  real.kill()
  await real.boot()
  await assertTiers(world, real)
  assert.ok([...server.objects.keys()].filter((key) => key.includes('/lease/')).length < 12)
  assert.ok(world.lines.some((line) => line.includes('the bucket lease is not renewed')))
})

test("a backup's copy of the metadata does not change with the lease", async () => {
  const { sim } = await new TieredStorageSimulation().cluster('real', 1).begin(2)
  const read = () => metadataSourceOf(sim).read({ after: undefined, secrets: false })
  const before = (await read())!
  await sim.pass(2000)
  const after = (await read())!
  assert.ok(after.offset > before.offset)
  assert.deepEqual(after.open, before.open)
  const records = recordsOfSnapshot(after.open, SUPPORTED_FEATURE_LEVELS)
  assert.ok(records.every(({ type }) => type !== 'bucketLease'))
})

test('neither a running nor a restarted node lists the markers that were deleted long ago', async (context) => {
  const simulation = new TieredStorageSimulation()
  const { server } = simulation.s3
  const real = await simulation.cluster('real', 1).begin(1)
  const generationIn = (text: string): number => Number(/lease\/(\d{15})/.exec(text)?.[1] ?? 0)
  await real.sim.until('40 renewals', () => [...server.objects.keys()].some((key) => generationIn(key) >= 40), 120_000)
  const answer = context.mock.method(server, 'answer')
  await assertTiers(simulation, real)
  real.kill()
  await real.boot()
  await assertTiers(simulation, real)
  const starts = answer.mock.calls
    .map(({ arguments: [request] }) => decodeURIComponent(request.url.search))
    .filter((url) => /prefix=[^&]*lease\//.test(url))
    .map(generationIn)
  assert.ok(starts.length > 0 && Math.min(...starts) > 20, starts.join())
})
