// Tests backups of a simulated cluster: no acknowledged record is missing, whatever happens meanwhile.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { listBackupBases } from '#side-processes/backup/bases.ts'
import type { BackupRun } from '#side-processes/backup/backup-run.ts'
import { verifyBackup } from '#side-processes/backup/verify.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { deleteRecordsBefore } from '#clients/client/admin/topics.ts'
import { setPassword } from '#clients/client/admin/users.ts'
import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import { encodeMetadataSnapshot } from '#kafka/controller/metadata/metadata-snapshot.ts'
import { applyRecord, EMPTY_METADATA } from '#kafka/controller/metadata/metadata-state.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { type AclBinding, PatternType, Permission, ACL_WILDCARD } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { SecretSealer } from '#foundation/security/crypto/sealed.ts'
import { BackedUpCluster, metadataSourceOf, valuesInBackup } from '#node/server/testing/backed-up.ts'
import { copyBackupStore } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { TieredStorageSimulation } from '#node/server/testing/tiered-cluster.ts'
import { piecesOf } from '#side-processes/backup/testing/pieces.ts'

const SEEDS = Number(process.env['BACKUP_SEEDS'] ?? 1)

test('one run copies what existed when it began, and the next run copies what was added since', async () => {
  // Disable fetch sessions, so that the backup must list all partitions in every fetch.
  const config = { 'max.incremental.fetch.session.cache.slots': '0' }
  const cluster = await SimCluster.start({ config })
  await cluster.create('orders', { partitions: 3, replicas: 3 })
  const world = await BackedUpCluster.of(cluster)
  for (const round of [1, 2]) {
    let isOver = false
    const producing = world.produce('orders', 3, () => isOver)
    await cluster.pass(2_000)
    isOver = true
    await cluster.settle(producing)
    assert.ok(world.acknowledged.length > 50 * round)
    await cluster.settle(world.backup().once(), 60_000)
    const opened = await cluster.settle(world.open())
    assert.ok(opened !== undefined)
    assert.deepEqual(await cluster.settle(world.missing(opened)), [])
    const { problems, partitions } = await cluster.settle(verifyBackup(world.store, opened, {}))
    assert.deepEqual([problems, partitions], [[], 3])
  }
})

test("a new copy's first upload that lands late does not hide what the next run has backed up", async (t) => {
  const cluster = await SimCluster.start({ nodes: 1 })
  await cluster.create('orders')
  const world = await BackedUpCluster.of(cluster)
  await cluster.settle(world.backup().once(), 60_000)
  // With fetches that fill early, and metadata that is slower than the group offsets, everything is read before the first chunk is due.
  const source = metadataSourceOf(cluster)
  const { timers } = cluster.simulation.host('slow').boot()
  const metadata: typeof source = { ...source, read: (asked) => sleepFor(timers, 300).then(() => source.read(asked)) }
  const put = t.mock.method(world.store, 'put', () => Promise.reject(new Error('killed')))
  const producing = world.produce('orders', 1, () => world.acknowledged.length >= 150, 80_000)
  await assert.rejects(cluster.settle(world.backup({ isNewBase: true, metadata }).once(), 60_000), /killed/)
  const [name, body] = put.mock.calls[0]!.arguments
  put.mock.restore()
  await cluster.settle(producing)
  const startedMs = world.nowMs
  await cluster.settle(world.backup().once(), 60_000)
  await cluster.settle(world.store.put(name!, body!))
  const opened = (await cluster.settle(world.open()))!
  assert.ok(opened.upToMs >= startedMs, `${startedMs - opened.upToMs} ms are hidden`)
  assert.deepEqual(await cluster.settle(world.missing(opened)), [])
})

test('a partition whose log start moves faster than a fetch waits does not hold the backup up', async () => {
  const config = { 'log.retention.check.interval.ms': '200' }
  const cluster = await SimCluster.start({ nodes: 1, config })
  await cluster.create('orders', { configs: { 'retention.ms': '2000', 'segment.ms': '200' } })
  const world = await BackedUpCluster.of(cluster)
  void world.produce('orders', 1, () => false)
  await cluster.pass(3_000)
  await cluster.settle(world.backup().once(), 10_000)
  assert.ok((await cluster.settle(world.open())) !== undefined)
})

test('deleted records count as missed in a topic that is newer than the backup, but not in an older one', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  const world = await BackedUpCluster.of(cluster)
  const missed: number[] = []
  for (const topic of ['older', 'newer']) {
    await cluster.create(topic)
    await cluster.writeEach(topic, ['a', 'b', 'c'])
    await cluster.settle(deleteRecordsBefore(world.client(), [{ topic, partition: 0, offset: 2 }]))
    await cluster.settle(world.backup().once(), 60_000)
    const verified = await cluster.settle(verifyBackup(world.store, (await cluster.settle(world.open()))!, {}))
    assert.deepEqual(verified.problems, [])
    missed.push(verified.missed)
  }
  assert.deepEqual(missed, [0, 2])
})

test('records deleted while no backup ran are reported, and user credentials are sealed', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  await cluster.create('orders')
  const world = await BackedUpCluster.of(cluster)
  const client = world.client()
  const produce = async (count: number): Promise<void> => {
    const wanted = world.acknowledged.length + count
    const isOver = (): boolean => world.acknowledged.length >= wanted
    await cluster.settle(world.produce('orders', 1, isOver))
  }
  await produce(5)
  const copied = world.acknowledged.at(-1)!.offset + 1
  await cluster.settle(setPassword(client, 'alice', 'a password'))
  const sealer = new SecretSealer('a key')
  await cluster.settle(world.backup({ sealer }).once(), 60_000)
  await produce(10)
  const last = world.acknowledged.at(-2)!
  await cluster.settle(deleteRecordsBefore(client, [last]))
  await cluster.settle(world.backup({ sealer }).once(), 60_000)
  const opened = await cluster.settle(world.open())
  const { missed, problems, users } = await cluster.settle(verifyBackup(world.store, opened!, { sealer }))
  assert.deepEqual([missed, problems, users], [last.offset - copied, [], 1])
  assert.equal((await cluster.settle(opened!.metadata())).users.size, 0)
  const [partition] = (await cluster.settle(piecesOf(opened!, new Set([last.topicId])))).values()
  assert.deepEqual([partition?.logStart, partition?.next], [last.offset, last.offset + 2])

  // A backup run without secrets must delete previously stored secrets, or a restore would bring back stale passwords and deleted users.
  await cluster.settle(world.backup().once(), 60_000)
  assert.deepEqual([opened!.hasSecrets, (await cluster.settle(world.open()))?.hasSecrets], [true, false])
})

test('a second process on the same backup exits, and the first continues', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  await cluster.create('orders')
  const world = await BackedUpCluster.of(cluster)
  let isOver = false
  const producing = world.produce('orders', 1, () => isOver)
  const runs = [world.backup()]
  const ends: Promise<string>[] = []
  const begin = (run: BackupRun): void => {
    const ended = run.continuously().then(
      () => 'told to end',
      (error: Error) => error.name,
    )
    ends.push(ended)
  }
  begin(runs[0]!)
  await cluster.pass(10_000)
  runs.push(world.backup())
  begin(runs[1]!)
  assert.equal(await cluster.settle(Promise.race(ends), 60_000), 'WrittenByOther')
  await cluster.pass(10_000)
  const [behindMs = 0] = runs.map((run) => world.nowMs - run.upToMs).toSorted((a, b) => a - b)
  assert.ok(behindMs < 10_000, `${behindMs} ms behind`)
  isOver = true
  await cluster.settle(producing)
  for (const run of runs) run.end()
  assert.deepEqual((await cluster.settle(Promise.all(ends), 60_000)).toSorted(), ['WrittenByOther', 'told to end'])
  const opened = await cluster.settle(world.open())
  assert.deepEqual(await cluster.settle(world.missing(opened!)), [])
  const { problems } = await cluster.settle(verifyBackup(world.store, opened!, {}))
  assert.deepEqual(problems, [])
})

test('a cluster that was rebuilt empty can not start a new base under the same name', async () => {
  const old = await SimCluster.start({ nodes: 1 })
  await old.create('orders')
  const lost = await BackedUpCluster.of(old)
  await old.settle(lost.backup().once(), 60_000)
  const store = await copyBackupStore(lost)
  const names = [...store.objects.keys()]
  const cluster = await SimCluster.start({ nodes: 1, seed: 2 })
  const world = await BackedUpCluster.of(cluster)
  for (const how of ['once', 'continuously'] as const) {
    const run = world.backup({ store, isNewBase: true, keep: 1 })
    await assert.rejects(cluster.settle(run[how](), 60_000), /belongs to cluster/)
  }
  assert.deepEqual([...store.objects.keys()], names)
})

test('a topic that the backup may not read fails a single run, after the other topics are copied', async () => {
  const cluster = await SimCluster.start({
    nodes: 1,
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': 'true',
    },
  })
  for (const name of ['orders', 'hidden']) await cluster.create(name)
  const world = await BackedUpCluster.of(cluster)
  await cluster.settle(world.backup().once(), 60_000)
  const { describe, read } = AclOperation
  const ruleOf = (operation: number, permission: number): AclBinding => ({
    principal: 'User:ANONYMOUS',
    host: ACL_WILDCARD,
    permission,
    operation,
    resourceType: AclResource.topic,
    resourceName: 'hidden',
    patternType: PatternType.literal,
  })
  // Test once with the Describe permission on the topic allowed, and once with it denied.
  for (const rule of [ruleOf(describe, Permission.allow), ruleOf(describe, Permission.deny)]) {
    const rules = [rule, ruleOf(read, Permission.deny)]
    await cluster.settle(addAcls(world.client(), rules))
    const wanted = world.acknowledged.length + 2
    await cluster.settle(world.produce('orders', 1, () => world.acknowledged.length >= wanted))
    const refused = world.backup().once().then(String, String)
    assert.match(await cluster.settle(refused, 60_000), /not authorized to read topic hidden/)
    const values = await cluster.settle(valuesInBackup(world.store, (await cluster.settle(world.open()))!))
    const last = world.acknowledged.at(-1)!
    assert.equal(values.get(fetchPositionKey(last))?.get(last.offset), last.value)
  }
  const backup = world.backup()
  const running = backup.continuously()
  await cluster.pass(3_000)
  assert.match(backup.problems.map(({ text }) => text).join(), /^[^,]* topic hidden[^,]*$/)
  backup.end()
  await cluster.settle(running)
})

test('a single run also fails if the backup may not list all groups', async () => {
  const config = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  }
  const cluster = await SimCluster.start({ nodes: 1, config })
  await cluster.create('orders')
  const world = await BackedUpCluster.of(cluster)
  await cluster.settle(world.backup().once(), 60_000)
  const hidden: AclBinding = {
    principal: 'User:ANONYMOUS',
    host: ACL_WILDCARD,
    permission: Permission.deny,
    operation: AclOperation.describe,
    patternType: PatternType.literal,
    resourceType: AclResource.cluster,
    resourceName: CLUSTER_RESOURCE_NAME,
  }
  await cluster.settle(addAcls(world.client(), [hidden]))
  const refused = world.backup().once().then(String, String)
  assert.match(await cluster.settle(refused, 60_000), /some groups may be hidden/)
})

test('a new base takes over once complete; the old one is kept current until then, and is then deleted', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  await cluster.create('orders')
  const world = await BackedUpCluster.of(cluster)
  let isOver = false
  const producing = world.produce('orders', 1, () => isOver)
  await cluster.settle(world.backup().once(), 60_000)
  const bases = (): Promise<readonly string[]> => cluster.settle(listBackupBases(world.store, 'test'))
  const [first] = await bases()
  const backup = world.backup({ isNewBase: true, keep: 1 })
  const running = backup.continuously()
  for (let passed = 0; (await bases()).includes(first!); passed++) {
    assert.ok(passed < 30, 'the first base is still there')
    await cluster.pass(1_000)
    const behindMs = world.nowMs - backup.upToMs
    assert.ok(passed === 0 || behindMs < 10_000, `${behindMs} ms behind`)
  }
  assert.equal((await bases()).length, 1)
  isOver = true
  await cluster.settle(producing)
  backup.end()
  await cluster.settle(running, 20_000)
  const opened = await cluster.settle(world.open())
  assert.deepEqual(await cluster.settle(world.missing(opened!)), [])
})

/** Faults that happen during the backup. Each leaves the cluster with a majority. */
const EVENTS: Readonly<Record<string, (world: BackedUpCluster) => Promise<void>>> = {
  'a node dies and comes back': async ({ cluster }) => {
    const id = cluster.up[cluster.simulation.chance.below(3)]!
    cluster.kill(id)
    await cluster.pass(cluster.simulation.chance.below(4_000))
    await cluster.boot(id)
  },
  'leaderships move': async ({ cluster }) => {
    const id = cluster.up[cluster.simulation.chance.below(3)]!
    await cluster.settle(cluster.node(id).admin.drain(id))
    await cluster.pass(2_000)
    await cluster.settle(cluster.node(id).admin.undrain(id))
  },
  'the store is away': async ({ cluster, store }) => {
    store.isAway = true
    await cluster.pass(5_000 + cluster.simulation.chance.below(20_000))
    store.isAway = false
  },
  'time passes': ({ cluster }) => cluster.pass(5_000),
}

test('nothing is missing after node deaths, leader moves, topic churn, a store outage and a backup restart', async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const cluster = await SimCluster.start({ seed })
    const { chance } = cluster.simulation
    const world = await BackedUpCluster.of(cluster)
    let isOver = false
    const producing: Promise<void>[] = []
    const create = async (name: string): Promise<void> => {
      await cluster.create(name, { partitions: 2, replicas: 3 })
      producing.push(world.produce(name, 2, () => isOver))
    }
    await create('first')
    let backup = world.backup()
    let running = backup.continuously()
    // Let the backup start before injecting faults, because it does not retry a store that is unavailable at startup.
    await cluster.pass(100)
    for (let i = 0; i < 6; i++) {
      if (i === 2) await create('second')
      if (i === 4) {
        await world.deleteTopic('first')
        await create('first')
      }
      if (chance.below(3) === 0) {
        backup.end()
        await cluster.settle(running, 60_000)
        // The command line waits out an election at its start, but the test's metadata source does not.
        const hasMetadata = (id: number) => cluster.node(id).admin.metadataCopy({ secrets: false }).ok
        await cluster.until('every node knows the controller', () => cluster.up.every(hasMetadata))
        backup = world.backup()
        running = backup.continuously()
        await cluster.pass(100)
      }
      const names = Object.keys(EVENTS)
      await EVENTS[names[chance.below(names.length)]!]!(world)
    }
    // After a long store outage, the retry takes up to 12 s, and the chunk after it 3 s.
    await cluster.pass(16_000)
    const behindMs = world.nowMs - backup.upToMs
    assert.ok(behindMs <= 10_000, `seed ${seed}: ${behindMs} ms behind`)
    isOver = true
    await cluster.settle(Promise.all(producing), 60_000)
    const settledMs = world.nowMs
    await cluster.until('all is there', () => backup.upToMs >= settledMs, 20_000)
    const opened = await cluster.settle(world.open())
    assert.ok(opened !== undefined)
    assert.deepEqual(await cluster.settle(world.missing(opened)), [], `seed ${seed}`)
    for (let i = 0; i < 5; i++) {
      const then = await cluster.settle(world.open(settledMs - chance.below(60_000)))
      if (then === undefined) continue
      assert.ok(then.upToMs <= then.atMs)
      assert.deepEqual(await cluster.settle(world.missing(then)), [], `seed ${seed}`)
    }
    const { problems, missed } = await cluster.settle(verifyBackup(world.store, opened, {}))
    assert.deepEqual([problems, missed], [[], 0], `seed ${seed}`)
    backup.end()
    await cluster.settle(running)
  }
})

test('metadata of a later version ends the backup, which would miss new topics', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  const world = await BackedUpCluster.of(cluster)
  const source = metadataSourceOf(cluster)
  const later = encodeMetadataSnapshot(applyRecord(EMPTY_METADATA, { type: 'level', level: 99 }))
  const read: typeof source.read = async (wanted) => {
    const copied = await source.read(wanted)
    return copied && wanted.after !== undefined ? { ...copied, open: later } : copied
  }
  const ended = assert.rejects(
    world.backup({ metadata: { ...metadataSourceOf(cluster), read } }).continuously(),
    /a later one/,
  )
  await cluster.pass(1000)
  await cluster.create('orders')
  await cluster.settle(ended, 10_000)
})

test('a run with a clock in the future does not hide or cut short the runs after it', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  const world = await BackedUpCluster.of(cluster)
  const host = cluster.simulation.host('backup')
  host.skewMs = 86_400_000
  await cluster.settle(world.backup().once(), 60_000)
  host.skewMs = 0
  for (const isNewBase of [false, true]) {
    const topic = `t-${isNewBase}`
    await cluster.create(topic)
    const wanted = world.acknowledged.length + 3
    await cluster.settle(world.produce(topic, 1, () => world.acknowledged.length >= wanted))
    await cluster.settle(world.backup({ isNewBase, keep: 1 }).once(), 60_000)
    const opened = await cluster.settle(world.open())
    assert.deepEqual(await cluster.settle(world.missing(opened!)), [])
    assert.ok((await cluster.settle(opened!.metadata())).topics.has(topic))
  }
})

test('a single run fails when a partition stays unreadable', async () => {
  const tiered = new TieredStorageSimulation()
  const { sim } = await tiered.cluster('node', 1).begin(2)
  for (const key of tiered.objects) if (key.endsWith('.log')) tiered.s3.server.objects.delete(key)
  const run = (await BackedUpCluster.of(sim)).backup({ fetchTimeoutMs: 500 })
  await assert.rejects(sim.settle(run.once(), 20_000), /offset 0 of t-0.*tier check/)
})

test('single runs begin a new base when it is due, and forget a topic that the cluster reported as deleted', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  const world = await BackedUpCluster.of(cluster)
  for (const topic of ['kept', 'deleted', 'unexplained']) {
    await cluster.create(topic)
    let sent = 0
    await cluster.settle(world.produce(topic, 1, () => sent++ === 2))
  }
  const basesAfterRun = async (renewMs: number): Promise<readonly string[]> => {
    await cluster.settle(world.backup({ renewMs, keep: 1 }).once(), 60_000)
    return cluster.settle(listBackupBases(world.store, 'test'))
  }
  const first = await basesAfterRun(60_000)
  await world.deleteTopic('deleted')
  assert.deepEqual(await basesAfterRun(60_000), first)
  const second = await basesAfterRun(1)
  assert.ok(second.length === 1 && second[0] !== first[0])

  await world.deleteTopic('unexplained')
  await cluster.stop(1)
  await cluster.boot(1)
  await basesAfterRun(1)
  const last = await basesAfterRun(1)
  assert.deepEqual([last.length, last[0]], [2, second[0]])
})

test('a single run resumes the base that an interrupted one began, and deletes the old one', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  const world = await BackedUpCluster.of(cluster)
  await cluster.settle(world.backup().once(), 60_000)
  const interrupted = world.backup({ isNewBase: true, keep: 1 })
  const running = interrupted.once()
  await cluster.pass(500)
  interrupted.end()
  await cluster.settle(running)
  const bases = (): Promise<readonly string[]> => cluster.settle(listBackupBases(world.store, 'test'))
  const [, begun] = await bases()
  await cluster.settle(world.backup({ isNewBase: true, keep: 1 }).once(), 60_000)
  assert.deepEqual(await bases(), [begun])
})
