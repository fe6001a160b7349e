// The controller's rules for Iceberg tables: configs, leases, claims, commits and reports.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  EMPTY_ICEBERG_REPORT,
  ICEBERG_WRITERS_MAX,
  icebergFolderOf,
  icebergLocationOf,
} from '#foundation/base/features/iceberg-table.ts'
import { isObjectName } from '#foundation/base/object-name.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { type CommandResult, ResourceType } from '../commands.ts'
import { metadataImageForBackup } from '../metadata/backup-image.ts'
import { openController } from '../testing/controller-double.ts'

const LEASE_MS = 30_000
const MODE = 'chronik.iceberg.mode'
const file = (n: number): string => `metadata/${n}.metadata.json`

async function open({ warehouse = '/lake/' } = {}) {
  const { controller, time } = await openController({ staticConfigs: { 'chronik.iceberg.warehouse': warehouse } })
  const settled = async (command: Promise<CommandResult | readonly CommandResult[]>): Promise<CommandResult> => {
    await time.settle()
    return [await command].flat()[0]!
  }
  const run = async (command: Parameters<typeof settled>[0]) => errorName((await settled(command)).errorCode)
  const create = (name: string) =>
    settled(
      controller.createTopics([
        { name, numPartitions: 2, replicationFactor: 1, assignments: [], configs: [{ name: MODE, value: 'raw' }] },
      ]),
    )
  const created = await create('orders')
  const topicId = controller.image.topics.get('orders')?.id ?? ''
  const renew = (writerId: string, leaseMs = LEASE_MS) => run(controller.renewIcebergLease({ writerId, leaseMs }))
  const claim = (writerId: string, generation: number, catalog: string | null = null) =>
    run(controller.claimIcebergTable({ writerId, topicId, generation, catalog }))
  const table = () => controller.image.icebergTables.get(topicId)!
  const ids = () => ({ topicId, tableId: table().tableId, generation: table().generation })
  const commit = (changes: Partial<Parameters<typeof controller.commitIcebergTable>[0]>, claimed = ids()) =>
    run(controller.commitIcebergTable({ ...claimed, replaces: null, metadata: file(1), offsets: [], ...changes }))
  return { controller, time, run, create, created, renew, claim, table, ids, commit }
}

async function claimed() {
  const rig = await open()
  await rig.renew('a')
  await rig.renew('b')
  assert.equal(await rig.claim('a', 1), 'NONE')
  return rig
}

test('the mode needs a warehouse, and is refused for internal topics', async () => {
  assert.match((await open({ warehouse: '' })).created.errorMessage ?? '', /set chronik\.iceberg\.warehouse/)
  assert.match((await (await open()).create('__consumer_offsets')).errorMessage ?? '', /internal topics cannot/)
})

test('the controller chooses a folder that is a valid object name for every topic', async () => {
  const { controller, table } = await claimed()
  assert.equal(icebergLocationOf(table()), `file:///lake/${controller.image.clusterId}/orders/${table().tableId}`)
  for (const topic of ['.hidden', 'lease', `.${'x'.repeat(248)}`, 'A.b-c']) {
    const folder = icebergFolderOf({ clusterId: 'c', topic, tableId: 't' })
    assert.ok(isObjectName(folder) && !folder.startsWith('c/lease/'), topic)
  }
})

test('a table changes hands only after its lease has expired, and only the generation fences', async () => {
  const { time, renew, claim, ids, commit } = await claimed()
  const first = ids()
  assert.deepEqual([await claim('a', 1), await claim('b', 2)], ['NONE', 'FENCED_STATE_EPOCH'])
  time.stall(LEASE_MS)
  assert.equal(await claim('b', 2), 'FENCED_STATE_EPOCH', "b's own lease has expired")
  await renew('b')
  assert.equal(await commit({}), 'NONE')
  assert.deepEqual([await claim('b', 1), await claim('b', 2)], ['FENCED_STATE_EPOCH', 'NONE'])
  assert.equal(await commit({ replaces: file(1), metadata: file(2) }, first), 'FENCED_STATE_EPOCH')
})

test('a release or an exit frees the table at once', async () => {
  const { controller, run, renew, claim, ids, commit } = await claimed()
  await run(controller.releaseIcebergTable(ids()))
  assert.deepEqual([await commit({}), await claim('a', 1)], ['FENCED_STATE_EPOCH', 'FENCED_STATE_EPOCH'])
  assert.equal(await claim('b', 2), 'NONE')
  await renew('b', 0)
  assert.equal(await claim('a', 3), 'NONE')
})

test('a commit is a compare-and-swap that may be repeated, and names only metadata in its folder', async () => {
  const { table, commit } = await claimed()
  const at = (partition: number, offset: number) => ({ partition, offset })
  assert.deepEqual([await commit({ offsets: [at(0, 5)] }), await commit({ offsets: [at(0, 5)] })], ['NONE', 'NONE'])
  assert.equal(await commit({ metadata: file(2), offsets: [at(0, 9)] }), 'INVALID_UPDATE_VERSION')
  const next = { replaces: file(1), metadata: file(2) }
  for (const metadata of [null, '../x.metadata.json', 'metadata/../../x.metadata.json', 'metadata/x.avro']) {
    assert.equal(await commit({ ...next, metadata }), 'INVALID_REQUEST', String(metadata))
  }
  for (const offsets of [[at(2, 0)], [at(-1, 0)], [at(0, -1)], [at(0, 6), at(0, 7)]]) {
    assert.equal(await commit({ ...next, offsets }), 'INVALID_REQUEST')
  }
  assert.equal(await commit({ ...next, offsets: [at(1, 3)] }), 'NONE')
  assert.deepEqual([table().metadata, Object.fromEntries(table().offsets)], [file(2), { 0: 5, 1: 3 }])
})

test('an unchanged report or offset writes nothing, and reports and writers are bounded', async () => {
  const { controller, run, renew, claim, ids, commit } = await open()
  await renew('a')
  assert.equal(await claim('a', 1, 'https://user:secret@catalog'), 'INVALID_REQUEST')
  assert.deepEqual([await claim('a', 1, 'https://catalog'), await claim('a', 2)], ['NONE', 'INVALID_CONFIG'])
  const report = (changes: object) =>
    run(controller.reportIcebergTable({ ...ids(), report: { ...EMPTY_ICEBERG_REPORT, ...changes } }))
  const progress = async () => [
    await report({ undecodableRecords: 1 }),
    await commit({ metadata: null, offsets: [{ partition: 0, offset: 1 }] }),
  ]
  await progress()
  const { offset } = controller.image
  assert.deepEqual([await progress(), controller.image.offset], [['NONE', 'NONE'], offset])
  assert.equal(await report({ externalLocation: 'x'.repeat(1001) }), 'INVALID_REQUEST')
  assert.equal(await report({ gapCount: 1, gaps: [{ partition: 0, from: 2, to: 2 }] }), 'INVALID_REQUEST')
  for (let i = 1; i < ICEBERG_WRITERS_MAX; i++) await renew(`writer-${i}`)
  assert.deepEqual(
    [await renew('more'), await renew('a'), await renew('\u001b')],
    ['POLICY_VIOLATION', 'NONE', 'INVALID_REQUEST'],
  )
})

test('a free table may change its catalog until its first commit', async () => {
  const { renew, claim, table, commit } = await claimed()
  assert.equal(await claim('b', 2, 'https://mistyped'), 'INVALID_CONFIG')
  await renew('a', 0)
  assert.deepEqual([await claim('b', 2, 'https://catalog'), table().catalog], ['NONE', 'https://catalog'])
  await commit({ metadata: null, offsets: [{ partition: 0, offset: 0 }] })
  await renew('b', 0)
  await renew('a')
  assert.equal(await claim('a', 3), 'INVALID_CONFIG')
})

test('a dropped table is replaced by one that its old claim cannot reach', async () => {
  const { controller, run, claim, table, ids, commit } = await claimed()
  const [old, { folder }] = [ids(), table()]
  await run(controller.dropIcebergTable(old))
  assert.equal(await claim('b', 1), 'NONE')
  assert.equal(await commit({}, old), 'FENCED_STATE_EPOCH')
  await run(controller.dropIcebergTable(old))
  assert.notEqual(table().folder, folder)
})

test('a table outlives its mode and its topic, but is not written then, and is not backed up', async () => {
  const { controller, run, claim, table, commit } = await claimed()
  await run(controller.alterConfigs([{ resourceType: ResourceType.topic, resourceName: 'orders', configs: [] }]))
  assert.equal(await claim('a', 2), 'FENCED_STATE_EPOCH')
  assert.equal(await run(controller.deleteTopics([{ name: 'orders' }])), 'NONE')
  assert.deepEqual([await commit({}), table().topic], ['FENCED_STATE_EPOCH', 'orders'])
  const { icebergTables, icebergWriters } = metadataImageForBackup(controller.image)
  assert.deepEqual([icebergTables.size, icebergWriters.size], [0, 0])
})

test("a takeover replaces only the table that it names, and only by one of the topic's name", async () => {
  const { renew, claim, table, ids, commit } = await open()
  await renew('a')
  await claim('a', 1)
  await commit({})
  const before = ids()
  const adoption = { tableId: 'A'.repeat(21) + 'g', generation: 0, replaces: before.tableId, folder: 'old/orders/t' }
  for (const folder of ['old/secrets/t', 'old/orders/..', 'old/orders/t/u', '']) {
    assert.equal(await commit({ ...adoption, folder }), 'INVALID_REQUEST', folder)
  }
  assert.equal(await commit({ ...adoption, replaces: null }), 'FENCED_STATE_EPOCH')
  const offsets = [{ partition: 1, offset: 7 }]
  assert.deepEqual([await commit({ ...adoption, offsets }), await commit({ ...adoption, offsets })], ['NONE', 'NONE'])
  assert.deepEqual([icebergLocationOf(table()), table().offsets.get(1)], ['file:///lake/old/orders/t', 7])
  assert.equal(await commit({ replaces: file(1), metadata: file(2) }, before), 'FENCED_STATE_EPOCH')
})
