// Tests restores of a simulated cluster: the new cluster has every acknowledged record at the same offset.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { restoreSummaryText } from '#commands/cli/backup/restore-report.ts'
import { metadataFromSnapshotParts } from '#side-processes/backup/cluster-state.ts'
import { MemoryStore } from '#side-processes/backup/testing/memory-store.ts'
import { topicDefaultsFromBroker } from '#side-processes/cluster-reader/topic-defaults.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { alterConfig, describeConfig } from '#clients/client/admin/configs.ts'
import { alterQuotas } from '#clients/client/admin/quotas.ts'
import { deleteRecordsBefore } from '#clients/client/admin/topics.ts'
import { listUsers, setPassword } from '#clients/client/admin/users.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { GroupConsumer } from '#clients/client/consumer/group-consumer.ts'
import { commitOffsets, fetchCommitted, NON_MEMBER_COMMITTER } from '#clients/client/consumer/group-offsets.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { EMPTY_METADATA } from '#kafka/controller/metadata/metadata-state.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { initProducerId } from '#foundation/protocol/messages/init-producer-id.ts'
import { offsetFetch } from '#foundation/protocol/messages/offset-fetch.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { setProducer } from '#foundation/records/rewrite.ts'
import { EffectiveConfigs } from '#side-processes/restore/effective-configs.ts'
import { RestoreEnded, RestoreIncomplete } from '#side-processes/restore/restore-run.ts'
import { SecretSealer, WrongKey } from '#foundation/security/crypto/sealed.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { copyBackupStore, readLog, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

test('the restored cluster has every batch at its offset, and then accepts new ones', async () => {
  const old = await SimCluster.start()
  await old.create('orders', { partitions: 3, replicas: 3, configs: { 'retention.ms': '-1' } })
  await old.create('empty', { partitions: 2, replicas: 3 })
  const world = await BackedUpCluster.of(old)
  const until = (count: number) => () => world.acknowledged.length >= count
  await old.settle(world.produce('orders', 3, until(200)), 60_000)
  const oldClient = world.client()
  const place = { topic: 'orders', partition: 1, offset: 20 }
  await old.settle(deleteRecordsBefore(oldClient, [place]))
  await old.settle(world.backup().once(), 60_000)
  const store = await copyBackupStore(world)

  const cluster = await SimCluster.start({ nodes: 1, seed: 2 })
  const run = await newRestoreRun(cluster, store)
  const plan = await cluster.settle(run.plan())
  assert.deepEqual(
    plan.missing.map(({ name }) => name),
    ['orders', 'empty'],
  )
  const restored = await cluster.settle(run.run(plan), 60_000)
  assert.deepEqual([restored.topics, restored.partitions], [2, 5])
  const client = cluster.client()
  for (const partition of [0, 1, 2]) {
    const before = await old.settle(readLog(oldClient, 'orders', partition))
    assert.equal(before.logStart, partition === 1 ? 20 : 0)
    assert.deepEqual(await cluster.settle(readLog(client, 'orders', partition)), before)
  }
  const configs = await cluster.settle(describeConfig(client, { type: 'topic', name: 'orders' }))
  const set = configs.filter(({ source }) => source === 'topic').map(({ name }) => name)
  assert.deepEqual(set, ['retention.ms'])
})

const namesOf = (topics: readonly { readonly name: string }[]): string[] => topics.map(({ name }) => name)

/** With these configs, compaction finishes within a few seconds. */
const COMPACTED = {
  'cleanup.policy': 'compact',
  'segment.bytes': '4096',
  'min.cleanable.dirty.ratio': '0.01',
  'delete.retention.ms': '0',
}
const RULE = {
  resourceType: 2,
  resourceName: 'orders',
  patternType: 3,
  principal: 'User:alice',
  host: '*',
  operation: 3,
  permission: 3,
}
const CONTROLLED = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}
const SEEDS = Number(process.env['RESTORE_SEEDS'] ?? 1)
const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const
const PRODUCER = { producerId: 7, producerEpoch: 0 }

async function produceAll(world: BackedUpCluster, topic: string, count: number): Promise<void> {
  const client = world.client()
  const random = world.cluster.simulation.chance
  for (const codec of CODECS) {
    const producer = new Producer(client, { codec, lingerMs: 0, autoCreateTopics: false })
    for (let i = 0; i < count; i++) {
      const key = new TextEncoder().encode(`key ${random.below(20)}`)
      const value = new TextEncoder().encode(`${codec} ${i} `.repeat(1 + random.below(30)))
      await producer.send({ topic, partition: i % 2, key, value })
    }
  }
  client.close()
}

/** Sends an idempotent producer's batch to the leader, and returns the response. */
async function sendBatch(
  cluster: SimCluster,
  topic: string,
  baseSequence: number,
): Promise<{ readonly errorCode: number; readonly baseOffset: number }> {
  const records = buildBatch([{ key: null, value: new Uint8Array(9), timestampMs: 1_000 }]).slice()
  setProducer(records, 0, { ...PRODUCER, baseSequence })
  const client = await cluster.connect(cluster.leaderOf(topic)!)
  const { responses } = await cluster.settle(
    client.send(produce, 9, {
      acks: -1,
      timeoutMs: 9_000,
      topicData: [{ name: topic, partitionData: [{ index: 0, records }] }],
    }),
  )
  client.close()
  return responses[0]!.partitionResponses[0]!
}

const EVENTS: Readonly<Record<string, (cluster: SimCluster) => Promise<void>>> = {
  'a node dies and comes back': async (cluster) => {
    const id = cluster.up[cluster.simulation.chance.below(3)]!
    cluster.kill(id)
    await cluster.pass(cluster.simulation.chance.below(3_000))
    await cluster.boot(id)
  },
  'leaderships move': async (cluster) => {
    const id = cluster.up[cluster.simulation.chance.below(3)]!
    await cluster.settle(cluster.node(id).admin.drain(id))
    await cluster.pass(cluster.simulation.chance.below(2_000))
    await cluster.settle(cluster.node(id).admin.undrain(id))
  },
  'nothing happens': () => Promise.resolve(),
}

test('an interrupted restore resumes despite node faults, and no later batch is mistaken for a restored duplicate', async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const old = await SimCluster.start({ seed, config: { 'log.cleaner.backoff.ms': '500' } })
    await old.create('orders', { partitions: 2, replicas: 3, configs: { 'segment.bytes': '8192' } })
    await old.create('table', { partitions: 2, replicas: 3, configs: COMPACTED })
    const world = await BackedUpCluster.of(old)
    await old.settle(produceAll(world, 'table', 60), 120_000)
    // Wait until compaction has finished.
    await old.pass(60_000)
    for (let i = 0; i < 8; i++) {
      await old.settle(produceAll(world, 'orders', 5), 60_000)
      await old.settle(world.backup().once(), 60_000)
    }
    for (const sequence of [0, 1, 2]) await sendBatch(old, 'orders', sequence)
    const last = await sendBatch(old, 'orders', 3)
    assert.equal(last.errorCode, 0)
    await old.settle(world.backup().once(), 60_000)
    const store = await copyBackupStore(world)

    const cluster = await SimCluster.start({ seed: seed + 1_000 })
    const { chance } = cluster.simulation
    const names = Object.keys(EVENTS)
    let rounds = 0
    for (let isDone = false; !isDone; rounds++) {
      const run = await newRestoreRun(cluster, store, { memoryBytes: 10_000, getMs: 1_000 })
      const running = (async () => run.run(await run.plan()))().then(
        () => void (isDone = true),
        (error: unknown) => assert.ok(error instanceof RestoreEnded, `seed ${seed}: ${String(error)}`),
      )
      if (rounds > 6) await cluster.settle(running, 120_000)
      await cluster.pass(chance.below(1_000))
      await EVENTS[names[chance.below(names.length)]!]!(cluster)
      if (chance.below(2) === 0) run.end()
    }
    assert.ok(rounds > 2, `seed ${seed} was over in ${rounds} rounds`)
    const [before, after] = [world.client(), cluster.client()]
    for (const topic of ['orders', 'table']) {
      for (const partition of [0, 1]) {
        const expected = await old.settle(readLog(before, topic, partition))
        const found = await cluster.settle(readLog(after, topic, partition))
        assert.deepEqual(found, expected, `seed ${seed}: ${topic}-${partition}`)
      }
    }
    await cluster.until('orders is led', () => cluster.leaderOf('orders') !== undefined)
    // A new producer reuses a producer id from the restored batches. No leader may treat its batches as duplicates.
    for (const sequence of [0, 1, 2, 3]) {
      const { errorCode, baseOffset } = await sendBatch(cluster, 'orders', sequence)
      assert.deepEqual([errorCode, baseOffset], [0, last.baseOffset + 1 + sequence])
      if (sequence > 0) continue
      const leader = cluster.leaderOf('orders')!
      cluster.kill(leader)
      await cluster.pass(5_000)
      await cluster.boot(leader)
      await cluster.pass(5_000)
    }
  }
})

test('a cluster that replaces another one assigns other producer ids', async () => {
  const ids: number[] = []
  for (const seed of [1, 2]) {
    const cluster = await SimCluster.start({ nodes: 1, seed })
    const client = await cluster.connect(1)
    const request = { transactionalId: null, transactionTimeoutMs: 0 }
    ids.push((await cluster.settle(client.send(initProducerId, 4, request))).producerId)
    const tooFar = client.send(initProducerId, 4, { ...request, usedBelow: 2 ** 52 })
    assert.equal((await cluster.settle(tooFar)).errorCode, ErrorCode.INVALID_REQUEST)
  }
  assert.ok(Math.abs(ids[0]! - ids[1]!) > 1e6, ids.join())
})

/** An object store whose operations the test can block and release. */
class GatedStore extends MemoryStore {
  #gate: PromiseWithResolvers<void> | undefined

  shut(): void {
    this.#gate = Promise.withResolvers()
  }

  open(): void {
    this.#gate?.resolve()
  }

  override async get(...args: Parameters<MemoryStore['get']>): Promise<Uint8Array> {
    await this.#gate?.promise
    return super.get(...args)
  }
}

test("early group members resume at the group's offsets, and producers wait until the restore is complete", async () => {
  const old = await SimCluster.start({ nodes: 1 })
  await old.create('orders')
  const world = await BackedUpCluster.of(old)
  await old.settle(world.produce('orders', 1, () => world.acknowledged.length >= 30))
  const group = { groupId: 'billing', topics: ['orders'] }
  const oldClient = world.client()
  const coordinator = new Coordinator(oldClient, 'billing')
  const committed = [{ topic: 'orders', partition: 0, offset: 12, metadata: 'a note' }]
  await old.settle(commitOffsets(coordinator, 'billing', committed, NON_MEMBER_COMMITTER, 9_000))
  const ahead = [{ topic: 'orders', partition: 0, offset: 999 }]
  await old.settle(commitOffsets(new Coordinator(oldClient, 'ahead'), 'ahead', ahead, NON_MEMBER_COMMITTER, 9_000))
  await old.settle(world.backup().once(), 60_000)
  const store = new GatedStore()
  for (const [name, content] of (await copyBackupStore(world)).objects) store.objects.set(name, content)

  const cluster = await SimCluster.start({ nodes: 1, seed: 2 })
  const run = await newRestoreRun(cluster, store)
  const plan = await cluster.settle(run.plan())
  store.shut()
  const running = run.run(plan)
  const { admin } = cluster.node(1)
  await cluster.until('the topic is made', () => admin.partitionsOf('orders')[0]?.leader === 1)
  const client = cluster.client()
  const consumer = new GroupConsumer(client, group)
  const polled: number[] = []
  const consuming = (async () => {
    while (polled.length === 0) {
      polled.push(...(await consumer.poll(500)).map(({ offset }) => offset))
    }
  })()
  const producer = new Producer(client, { lingerMs: 0 })
  const sent = producer.send({ topic: 'orders', key: null, value: new Uint8Array(1) })
  await cluster.pass(20_000)
  assert.deepEqual(polled, [])
  const raw = await cluster.connect(1)
  const asked = { groupId: 'billing', topics: [{ name: 'orders', partitionIndexes: [0] }] }
  const told = await cluster.settle(raw.send(offsetFetch, 7, asked))
  const errorCode = ErrorCode.UNSTABLE_OFFSET_COMMIT
  assert.equal(told.topics[0]?.partitions[0]?.errorCode, errorCode)
  const older = await cluster.settle(raw.send(offsetFetch, 5, asked))
  assert.equal(older.errorCode, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
  store.open()
  const restored = await cluster.settle(running, 60_000)
  assert.deepEqual([restored.groups, restored.leftOut], [2, []])
  assert.match(restoreSummaryText(restored, plan, []), /\nrepeats .* their progress at about \d/)
  await cluster.settle(consuming)
  assert.equal(polled[0], 12)
  const end = world.acknowledged.at(-1)!.offset + 1
  assert.equal((await cluster.settle(sent)).offset, end)
  const positions = fetchCommitted(new Coordinator(client, 'ahead'), 'ahead', null, 9_000)
  assert.equal((await cluster.settle(positions))[0]?.offset, end)
  await cluster.settle(consumer.close())
})

test('one topic is restored to a point in time, and the rest of the cluster with its related metadata', async () => {
  const old = await SimCluster.start({ nodes: 1, config: CONTROLLED })
  await old.create('orders')
  await old.create('other')
  const world = await BackedUpCluster.of(old)
  const client = world.client()
  await old.settle(setPassword(client, 'alice', 'a password'))
  await old.settle(addAcls(client, [RULE]))
  await old.settle(alterQuotas(client, { user: 'alice' }, { producer_byte_rate: 1e6 }))
  const everyNode = { type: 'broker', name: '' } as const
  await old.settle(alterConfig(client, everyNode, { 'log.retention.ms': '1234567' }))
  const sealer = new SecretSealer('a key')
  const moments: { readonly atMs: number; readonly end: number }[] = []
  for (const count of [10, 25]) {
    await old.settle(world.produce('orders', 1, () => world.acknowledged.length >= count))
    await old.settle(world.backup({ sealer }).once(), 60_000)
    moments.push({ atMs: world.nowMs, end: world.acknowledged.at(-1)!.offset + 1 })
    await old.pass(5_000)
  }
  const store = await copyBackupStore(world)
  for (const { atMs, end } of moments) {
    const cluster = await SimCluster.start({ nodes: 1, seed: end })
    const part = await newRestoreRun(cluster, store, { atMs, topics: ['orders'] })
    await cluster.settle((async () => part.run(await part.plan()))(), 60_000)
    const filled = cluster.client()
    assert.equal((await cluster.settle(readLog(filled, 'orders'))).end, end)
    assert.deepEqual(await cluster.settle(listUsers(filled)), [])
    const all = await newRestoreRun(cluster, store, { sealer, skipsExisting: true })
    const { missing, skipped } = await cluster.settle(all.plan())
    assert.deepEqual([missing, skipped].map(namesOf), [['other'], ['orders']])
    const named = await newRestoreRun(cluster, store, { topics: ['orders', 'other'] })
    await assert.rejects(cluster.settle(named.plan()), /topic orders already exists/)
    const wrongKeyRun = await newRestoreRun(cluster, store, { sealer: new SecretSealer('another key') })
    await assert.rejects(cluster.settle(wrongKeyRun.plan()), WrongKey)
    const unknown = await newRestoreRun(cluster, store, { topics: ['odrers'] })
    await assert.rejects(cluster.settle(unknown.plan()), /the backup has no topic odrers/)
  }
  const cluster = await SimCluster.start({ nodes: 1, seed: 3, config: CONTROLLED })
  const run = await newRestoreRun(cluster, store, { sealer })
  const metadataOf = (one: SimCluster) => {
    const copied = one.node(1).admin.metadataCopy({ secrets: true })
    assert.ok(copied.ok)
    return metadataFromSnapshotParts([copied.value.open(), copied.value.secret!()])
  }
  const running = (async () => run.run(await run.plan()))()
  await cluster.until('alice exists', () => metadataOf(cluster).users.has('alice'))
  const early = metadataOf(cluster)
  assert.deepEqual([early.topics.has('orders'), [...early.accessRules].length], [true, 1])
  const restored = await cluster.settle(running, 60_000)
  const { users, accessRules, quotas, configs } = restored.settings!
  assert.deepEqual([restored.topics, users, accessRules, quotas, configs], [2, 1, 1, 1, 1])
  const [before, after] = [old, cluster].map(metadataOf)
  assert.deepEqual([...after!.users], [...before!.users])
  assert.deepEqual([...after!.accessRules], [...before!.accessRules])
  assert.deepEqual([...after!.clientQuotas], [...before!.clientQuotas])
  assert.deepEqual(after!.brokerConfigs.get(''), before!.brokerConfigs.get(''))
  assert.ok(after!.nextProducerId > before!.nextProducerId + 1e9)
  const repeated = await newRestoreRun(cluster, store, { sealer, skipsExisting: true })
  const { settings } = await cluster.settle((async () => repeated.run(await repeated.plan()))(), 60_000)
  assert.deepEqual([settings!.users, settings!.accessRules], [0, 0])
})

test('restored topics keep their effective retention and get replicas, and existing topics are left alone', async () => {
  const config = { 'log.retention.hours': '-1', 'message.max.bytes': '5000000' }
  const old = await SimCluster.start({ nodes: 1, config })
  await old.create('ledger')
  await old.create('short', { configs: { 'retention.ms': '1000' } })
  await old.create('taken')
  await old.create('late')
  const world = await BackedUpCluster.of(old)
  const everyNode = { type: 'broker', name: '' } as const
  await old.settle(alterConfig(world.client(), everyNode, { 'log.retention.bytes': '99999' }))
  await old.settle(world.produce('ledger', 1, () => world.acknowledged.length >= 5))
  await old.settle(world.produce('short', 1, () => world.acknowledged.length >= 10))
  await old.settle(world.backup().once(), 60_000)
  const store = await copyBackupStore(world)

  const cluster = await SimCluster.start({ seed: 2, config: { 'log.cleanup.policy': 'compact' } })
  await cluster.create('taken')
  await cluster.pass(20_000)
  const unchosen = await newRestoreRun(cluster, store, { expired: undefined })
  await assert.rejects(
    cluster.settle(unchosen.plan()),
    /topic taken already exists.*\ntopic short: retention.ms=1000 would delete about 100% .*\nchoose: --expired keep/s,
  )
  const run = await newRestoreRun(cluster, store, { skipsExisting: true })
  const plan = await cluster.settle(run.plan())
  assert.deepEqual(namesOf(plan.skipped), ['taken'])
  await cluster.create('late')
  const incomplete = await cluster.settle(run.run(plan), 60_000).catch((error: unknown) => error)
  assert.ok(incomplete instanceof RestoreIncomplete)
  assert.match(incomplete.message, /^topic late: a client has just created it/)
  const { leftOut } = incomplete.restored
  const again = await newRestoreRun(cluster, store)
  await assert.rejects(cluster.settle(again.plan()), /--rename taken=taken-restored --rename late=late-restored/)
  assert.match(leftOut.join(), /log.retention.bytes=99999, which would change the existing topics/)
  const last = await newRestoreRun(cluster, store, { skipsExisting: true })
  await cluster.settle(last.run(await cluster.settle(last.plan())))
  const client = cluster.client()
  const setOn = async (name: string): Promise<string[]> => {
    const configs = await cluster.settle(describeConfig(client, { type: 'topic', name }))
    const set = configs.filter(({ source }) => source === 'topic' || source === 'default of all nodes')
    return set.map((one) => `${one.name}=${one.value}`)
  }
  const kept = ['cleanup.policy=delete', 'max.message.bytes=5000000', 'retention.bytes=99999']
  assert.deepEqual(await setOn('ledger'), [...kept, 'retention.ms=-1'])
  assert.deepEqual(await setOn('short'), [...kept, 'retention.ms=1000'])
  assert.deepEqual(await setOn('taken'), [])
  assert.equal(cluster.node(1).admin.partitionsOf('ledger')[0]?.replicas.length, 3)
})

test('a backup of version 0.2.0 has no broker defaults, so its topics expire nothing that they did not ask for', () => {
  const target = topicDefaultsFromBroker(new Map([['log.retention.bytes', '5']]), true)
  const effective = new EffectiveConfigs(undefined, EMPTY_METADATA, [target])
  const plain = { configs: {}, formerId: 'id' }
  assert.deepEqual(effective.pinned(plain), { 'retention.ms': '-1', 'retention.bytes': '-1' })
  assert.ok(effective.isAssumed(plain))
  const own = { configs: { 'retention.ms': '7', 'retention.bytes': '7' }, formerId: 'id' }
  assert.deepEqual([effective.pinned(own), effective.isAssumed(own)], [{}, false])
})
