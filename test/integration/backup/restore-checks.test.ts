// Tests that a restore fits its disks, gives readers time to see deletions, and refuses to omit, lose or expose records.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { BackupCut } from '#side-processes/backup/cuts/find-cut.ts'
import type { MemoryStore } from '#side-processes/backup/testing/memory-store.ts'
import { restoreJson } from '#commands/cli/backup/restore-report.ts'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { ACL_OPERATIONS, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { fetch } from '#foundation/protocol/messages/fetch.ts'
import { offsetCommit } from '#foundation/protocol/messages/offset-commit.ts'
import { checkRestored } from '#side-processes/restore/check-restored.ts'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { commitGroupOffset, dumpLog, rewriteResponses, writeBatch } from '#node/server/testing/linked.ts'
import { avroRecordSchemaRequestBody, RegistryClient } from '#node/server/testing/registry-client.ts'
import { clientFailingWrite, copyBackupStore, newClient, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

type Options = Parameters<typeof newRestoreRun>[2]
const STATE = { topic: 'state', partition: 0 }
const TAKEN = { topic: 'taken', partition: 0 }
const COMPACTED = { 'cleanup.policy': 'compact' }
const SMALL_JOURNAL = { storage: { journalFileBytes: 128 * 1024, journalBytesMax: 512 * 1024 } }

async function backUp(world: BackedUpCluster): Promise<MemoryStore> {
  await world.cluster.settle(world.backup().once(), 60_000)
  return copyBackupStore(world)
}

async function planned(target: SimCluster, store: MemoryStore, options: Options = {}) {
  const run = await newRestoreRun(target, store, options)
  const plan = await target.settle(run.plan(), 60_000)
  return { plan, run: () => target.settle(run.run(plan), 120_000) }
}

const restore = async (...args: Parameters<typeof planned>) => (await planned(...args)).run()

async function smallCluster(nodes: number): Promise<SimCluster> {
  const target = SimCluster.off({ nodes, seed: 2, bounds: SMALL_JOURNAL })
  for (const id of target.ids) target.host(id).files.capacityBytes = 4e6
  await target.boot(...target.ids)
  return target
}

const topicsOf = async (target: SimCluster) =>
  (await target.settle(newClient(target).refresh('all'))).topics.filter(({ internal }) => !internal)

test('a topic with 100 times as much history as live data fits on disks of half that history', async () => {
  const source = await SimCluster.start({ nodes: 1 })
  await source.create('state', { partitions: 4, configs: { 'cleanup.policy': 'compact,delete' } })
  const world = await BackedUpCluster.of(source)
  const client = world.client()
  for (let i = 0; i < 400; i++) {
    const values = [...(i < 4 ? ['old'] : []), `a${i}`.padEnd(10_000), `b${i}`.padEnd(10_000)]
    await source.settle(writeBatch(client, { ...STATE, partition: i % 4 }, values))
  }
  const [store, target] = [await backUp(world), await smallCluster(3)]
  for (const topicConfigs of [{ 'cleanup.policy': 'delete' }, { 'min.compaction.lag.ms': '3600000' }]) {
    await assert.rejects(planned(target, store, { topicConfigs }), /needs 8.0 MB of disk space on node \d/)
    await planned(target, store, { topicConfigs, skipsSpaceCheck: true })
  }
  assert.deepEqual(await topicsOf(target), [])
  const together = (await planned(target, store)).plan.space
  const { plan, run } = await planned(target, store, { memoryBytes: 1 })
  assert.deepEqual(plan.space.compactions, together.compactions, 'the memory limit changes no result')
  assert.ok(plan.space.neededBytes < 600_000)
  await run()
  const cluster = newClient(target)
  const { records, end } = await target.settle(dumpLog(cluster, STATE))
  assert.deepEqual([end, records[0]?.value, records.at(-1)?.value], [201, 'old', 'b396'])
  const check = { cluster, store, backup: plan.backup, compactions: plan.space.compactions, throwIfEnded() {} }
  assert.deepEqual((await target.settle(checkRestored(check, plan.missing))).problems, [])
})

test('tombstones that the old cluster served long enough are left out only if they do not fit', async () => {
  const source = await SimCluster.start({ nodes: 1 })
  await source.create('state', { configs: { ...COMPACTED, 'delete.retention.ms': '5000' } })
  const world = await BackedUpCluster.of(source)
  const producer = new Producer(world.client(), { lingerMs: 0 })
  const createAndDelete = async (name: string): Promise<void> => {
    const key = Buffer.from(name.padEnd(100_000))
    for (const value of [Buffer.from('v'), null]) await source.settle(producer.send({ ...STATE, key, value }))
  }
  for (let i = 0; i < 40; i++) await createAndDelete(`old${i}`)
  await backUp(world)
  await source.pass(6000)
  for (const name of ['recent', 'last']) await createAndDelete(name)
  const [store, target] = [await backUp(world), await smallCluster(1)]
  assert.equal((await planned(await SimCluster.start({ nodes: 1, seed: 3 }), store)).plan.space.compactions.size, 0)
  await restore(target, store)
  const { records } = await target.settle(dumpLog(newClient(target), STATE))
  assert.deepEqual(
    records.map(({ key, value }) => `${key}=${value}`),
    ['recent=null', 'last=v', 'last=null'],
  )

  // The recent tombstone expires too.
  await source.pass(6000)
  const withGroupAt = async (offset: number, options: Options = {}) => {
    await source.settle(commitGroupOffset(world.client(), `at-${offset}`, STATE, offset))
    const { plan } = await planned(await smallCluster(1), await backUp(world), options)
    return restoreJson(undefined, plan, { leftOut: [], failures: [] })
  }
  assert.match(await withGroupAt(77), /"tombstones":38,"unreadTombstones":0/)
  await assert.rejects(withGroupAt(1), /lagging groups of state would miss deletions/)
  assert.match(await withGroupAt(1, { skipsSpaceCheck: true }), /lagging groups of state miss up to 41 deletions/)
})

test('a compacted restore resumes from a backup that has grown, but not from an earlier time or with other rules', async () => {
  const source = await SimCluster.start({ nodes: 1 })
  await source.create('state', { configs: COMPACTED })
  const world = await BackedUpCluster.of(source)
  const stores: MemoryStore[] = []
  for (const batches of [
    ['a1', 'b1'],
    ['a2', 'c1'],
    ['a3', 'a4'],
  ]) {
    for (const value of batches) await source.settle(writeBatch(world.client(), STATE, [value]))
    stores.push(await backUp(world))
  }
  const target = await SimCluster.start({ nodes: 1, seed: 2 })
  const compaction = { tailBytes: 0, expiresTombstones: false }
  const first = await planned(target, stores[1]!, {
    compaction,
    memoryBytes: 1,
    cluster: clientFailingWrite(target, 1),
  })
  // The mark is stored in the cluster, so a later version must compute the same one.
  assert.match(first.plan.missing[0]!.configs['chronik.restored.from']!, / compacted=[\w-]+,\d+,0,false,1145065837$/)
  await assert.rejects(first.run(), /INVALID_REQUEST/)
  await assert.rejects(restore(target, stores[0]!), /left out superseded records .*--copy \S+ --at /)
  for (const topicConfigs of [{ 'cleanup.policy': 'delete' }, { 'min.compaction.lag.ms': '3600000' }]) {
    await assert.rejects(restore(target, stores[1]!, { topicConfigs }), /left out superseded records/)
  }
  await restore(target, stores[2]!)
  const { records } = await target.settle(dumpLog(newClient(target), STATE))
  assert.deepEqual(
    records.map(({ value }) => value),
    ['b1', 'a2', 'c1', 'a3', 'a4'],
  )
})

test('input that was backed up after the cut supersedes nothing', async () => {
  const source = await SimCluster.start({ nodes: 1 })
  await source.create('state', { configs: COMPACTED })
  const world = await BackedUpCluster.of(source)
  const target = await SimCluster.start({ nodes: 1, seed: 2 })
  const compaction = { tailBytes: 0, expiresTombstones: false }
  const planAfter = async (...values: string[]) => {
    await source.pass(1000)
    for (const value of values) await source.settle(writeBatch(world.client(), STATE, [value]))
    const store = await backUp(world)
    return { store, ...(await planned(target, store)).plan }
  }
  const atMs = (await planAfter('a1', 'a2')).backup.atMs + 1
  const { store, backup, missing } = await planAfter('a3', 'a4', 'a5')
  const { formerId } = missing[0]!
  const firstOffsetWith = async (...inputs: string[]) => {
    const cut = { atMs, inputTopics: new Set(inputs), since: new Map(), changes: [], hasLaterTransactions: true }
    const view = Object.assign(backup.withCut(cut as unknown as BackupCut), {
      committedOffsets: () => backup.committedOffsets(),
    })
    const { plan } = await planned(target, store, { backup: view, compaction })
    return plan.space.compactions.get(formerId)!.partitions.get(0)!.kept.firstOffset
  }
  assert.deepEqual([await firstOffsetWith(), await firstOffsetWith(formerId)], [3, 1])
})

test('a tombstone whose delete horizon has passed stays for delete.retention.ms after the restore', async () => {
  const config = { 'log.cleaner.backoff.ms': '500' }
  const source = await SimCluster.start({ nodes: 1, config })
  const configs = {
    ...COMPACTED,
    'segment.ms': '500',
    'delete.retention.ms': '20000',
    'min.cleanable.dirty.ratio': '0',
  }
  await source.create('state', { configs })
  const tombstoneAfter = async (cluster: SimCluster, seconds: number) => {
    const client = newClient(cluster)
    for (let i = 0; i < seconds; i++) {
      await cluster.settle(writeBatch(client, STATE, ['tick']))
      await cluster.pass(1000)
    }
    return (await cluster.settle(dumpLog(client, STATE))).records.find(({ value }) => value === null)?.offset
  }
  await source.settle(new Producer(newClient(source), {}).send({ ...STATE, key: Buffer.from('k'), value: null }))
  const tombstone = (await tombstoneAfter(source, 4)) ?? assert.fail()
  const store = await backUp(await BackedUpCluster.of(source))
  const target = await SimCluster.start({ nodes: 1, seed: 2, config })
  await target.pass(60_000)
  await restore(target, store)
  assert.deepEqual(await tombstoneAfter(target, 18), tombstone)
  assert.equal(await tombstoneAfter(target, 8), undefined)
})

test('schema ids that mean something else stop a restore before it changes anything', async () => {
  const withSchemas = async (seed: number, ...names: string[]): Promise<SimCluster> => {
    const cluster = await SimCluster.start({ nodes: 1, seed })
    for (const name of names)
      await new RegistryClient(cluster).register(`${name}-value`, avroRecordSchemaRequestBody('R', name))
    return cluster
  }
  const source = await withSchemas(1, 'ordered', 'refunded', 'same')
  const producer = new Producer(newClient(source), { lingerMs: 0 })
  const framed = (id: number) => frameWithSchemaId(id, Uint8Array.of(10))
  const int64 = (value: number) => Buffer.from(value.toString(16).padStart(16, '0'), 'hex')
  const parts = {
    ordered: { value: framed(1) },
    keyed: { key: framed(2) },
    headed: { headers: [{ key: Buffer.from('__value_schema_id'), value: framed(2) }] },
    same: { value: framed(3) },
    plain: {},
    short: { value: frameWithSchemaId(1, Uint8Array.of(0x80, 0x80, 1)) },
    integers: { key: int64(20_000_000), value: int64(40_000_000) },
    binary: { key: Buffer.concat([int64(20_000_000), int64(7)]) },
    // This one decodes by chance, but the next does not.
    counter: { value: int64(0x01_80_80_7f) },
  }
  for (const [topic, part] of Object.entries(parts)) {
    await source.create(topic)
    await source.settle(producer.send({ topic, key: null, value: Buffer.from('text'), ...part }))
  }
  await source.settle(producer.send({ topic: 'counter', key: null, value: int64(0x01_80_80_80) }))
  const store = await backUp(await BackedUpCluster.of(source))
  const target = await withSchemas(2, 'refunded', 'ordered', 'same')
  await assert.rejects(
    planned(target, store),
    /topic ordered: .* id 1, which is another .*version 1 of refunded-value.*versions of ordered-value, refunded-value \(/s,
  )
  for (const topic of ['ordered', 'keyed', 'headed', 'short']) {
    await assert.rejects(
      planned(target, store, { topics: [topic], renames: new Map([[topic, 'x']]) }),
      /topic x: .*another schema/,
    )
  }
  const denied = newClient(target)
  rewriteResponses(denied, fetch, (response) => {
    Object.assign(response.responses[0]!.partitions[0]!, { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED })
    return response
  })
  const warningsOf = async (options: Options) =>
    (await planned(target, store, options)).plan.warnings.map(({ kind }) => kind)
  await assert.rejects(warningsOf({ topics: ['same'], cluster: denied }), /__chronik_schemas: it can't be read/)
  for (const topic of ['integers', 'binary', 'counter']) {
    assert.deepEqual(await warningsOf({ topics: [topic] }), ['doubtful-schemas'], topic)
  }
  assert.deepEqual(await topicsOf(target), [])
  assert.equal((await restore(target, store, { topics: ['same', 'plain'] })).topics, 2)
  assert.equal((await restore(target, store, { topics: ['ordered'], skipsSchemaCheck: true })).topics, 1)

  const empty = await withSchemas(3)
  const overtaken = await planned(empty, store)
  await new RegistryClient(empty).register('late', avroRecordSchemaRequestBody('Late'))
  await assert.rejects(overtaken.run(), /topic ordered: its records have schema id 1/)
  await assert.rejects(
    planned(empty, store, { topics: ['same'], renames: new Map([['same', 'x']]) }),
    /schema id 3, which this cluster's registry lacks/,
  )

  const unused = await withSchemas(4)
  await restore(unused, store, { topics: ['ordered'] })
  await new RegistryClient(unused).register('late', avroRecordSchemaRequestBody('Late'))
  assert.equal((await restore(unused, store, { topics: ['same'] })).topics, 1, 'the first restore brought all ids')
})

test('a topic or group that exists fails a restore, and the way out that it names works', async () => {
  const source = await SimCluster.start({ nodes: 1 })
  for (const topic of ['state', 'taken']) await source.create(topic)
  await source.settle(writeBatch(newClient(source), TAKEN, ['old']))
  await source.settle(commitGroupOffset(newClient(source), 'busy', STATE, 0))
  const store = await backUp(await BackedUpCluster.of(source))
  const target = await SimCluster.start({ nodes: 1, seed: 2 })
  await target.create('taken')
  await target.settle(writeBatch(newClient(target), TAKEN, ['new']))
  await assert.rejects(planned(target, store), /topic taken already exists.*--rename taken=taken-restored\n/s)
  const cluster = newClient(target)
  rewriteResponses(cluster, offsetCommit, (response) => {
    Object.assign(response.topics[0]!.partitions[0]!, { errorCode: ErrorCode.UNKNOWN_MEMBER_ID })
    return response
  })
  const topics = ['state']
  await assert.rejects(restore(target, store, { cluster, topics }), /group busy has active members/)
  const reportOf = async (options: Options) => {
    const { plan, run } = await planned(target, store, options)
    const report = JSON.parse(restoreJson(await run(), plan, { leftOut: [], failures: [] })) as Record<string, unknown>
    return ['ok', 'isComplete', 'skipped', 'skippedGroups'].map((name) => report[name])
  }
  const skipsExisting = true
  assert.deepEqual(await reportOf({ cluster, topics, skipsExisting }), [true, false, [], ['busy']])
  assert.deepEqual(await reportOf({ renames: new Map([['state', 'a']]), skipsExisting }), [true, false, ['taken'], []])
  const renames = new Map(Object.entries({ state: 'b', taken: 'taken-restored' }))
  assert.deepEqual(await reportOf({ renames }), [true, true, [], []])
  const valuesOf = async (topic: string) =>
    (await target.settle(dumpLog(cluster, { topic, partition: 0 }))).records.map(({ value }) => value)
  assert.deepEqual([await valuesOf('taken'), await valuesOf('taken-restored')], [['new'], ['old']])
})

test('retention deletes no restored record unless the operator has chosen that', async () => {
  const source = await SimCluster.start({ nodes: 1 })
  const limits = {
    state: { 'retention.ms': '30000' },
    large: { 'retention.bytes': '10' },
    queue: { 'retention.ms': '1', 'chronik.queue.enable': 'true' },
    recent: {},
  }
  const producer = new Producer(newClient(source), { lingerMs: 0 })
  for (const [topic, configs] of Object.entries(limits)) {
    await source.create(topic, { configs })
    await source.settle(producer.send({ topic, key: null, value: Buffer.from('v') }))
  }
  const store = await backUp(await BackedUpCluster.of(source))
  const target = await SimCluster.start({ nodes: 1, seed: 2, config: { 'log.retention.check.interval.ms': '1000' } })
  await target.pass(40_000)
  const expired = undefined
  await assert.rejects(planned(target, store, { expired }), {
    message: /^topic state: retention.ms=30000 .*\ntopic large: retention.bytes=10 .*\nchoose: .*$/,
  })
  await planned(target, store, { expired, topicConfigs: { 'retention.ms': '5', 'retention.bytes': '5' } })
  const first = { expired: 'delete', topics: ['state'], cluster: clientFailingWrite(target, 1) } as const
  await assert.rejects(restore(target, store, first), /INVALID_REQUEST/)
  const { plan, run } = await planned(target, store, { expired: 'keep' })
  assert.deepEqual(Object.fromEntries(plan.keptBy), {
    state: { 'retention.ms': '-1' },
    large: { 'retention.bytes': '-1' },
  })
  await run()
  await target.pass(5000)
  assert.equal((await target.settle(dumpLog(newClient(target), STATE))).records.length, 1)
})

test('a restore escapes no Deny, and omits neither ACLs nor credentials unasked', async () => {
  const config = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' }
  const source = await SimCluster.start({ nodes: 1, config })
  await source.create('payroll')
  await source.settle(writeBatch(newClient(source), { topic: 'payroll', partition: 0 }, ['secret']))
  const all = { resourceType: AclResource.topic, resourceName: '*', patternType: PatternType.literal, host: '*' }
  const allow = { ...all, principal: 'User:ANONYMOUS', operation: ACL_OPERATIONS['all']!, permission: Permission.allow }
  const prefix = { resourceName: 'pay', patternType: PatternType.prefixed }
  const deny = { ...allow, ...prefix, operation: AclOperation.read, permission: Permission.deny }
  const others = [
    { ...allow, principal: 'User:ada' },
    { ...deny, principal: 'User:bob' },
  ]
  await source.settle(addAcls(newClient(source), [allow, ...others]))
  const store = await backUp(await BackedUpCluster.of(source))
  await source.settle(addAcls(newClient(source), [deny]))
  const checked = { skipsAclCheck: false, withoutCredentials: false }
  const single = { ...checked, topics: ['payroll'] }
  await restore(source, store, { ...single, renames: new Map([['payroll', 'copy']]) })
  const copy = { topic: 'copy', partition: 0 }
  await assert.rejects(source.settle(dumpLog(newClient(source), copy)), /AUTHORIZATION_FAILED|error 29/)

  const open = await SimCluster.start({ nodes: 1, seed: 2 })
  await assert.rejects(planned(open, store, checked), /its ACLs name: ada\..*\n.* no authorizer.*\n.*--skip-acl-check/)
  await assert.rejects(planned(open, store, single), /would not cover topic payroll/)
})

test('a node that is down costs a restored topic no replica', async () => {
  const source = await SimCluster.start({ nodes: 3 })
  await source.create('state')
  await source.writeEach('state', ['kept'])
  const store = await backUp(await BackedUpCluster.of(source))
  const target = await SimCluster.start({ nodes: 3 })
  target.kill(3)
  await target.pass(30_000)
  await restore(target, store)
  assert.equal((await topicsOf(target))[0]!.partitions[0]!.replicas.length, 3)
  assert.equal((await target.settle(dumpLog(newClient(target), STATE))).records[0]?.value, 'kept')
})
