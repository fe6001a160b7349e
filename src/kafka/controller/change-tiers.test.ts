// Tests changes to the tiered storage metadata: who may make them, and how stale ones are rejected.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asLogId, asOffset, type LogId } from '#foundation/base/brand.ts'
import type { TierStateUpdate, TierState } from '#foundation/base/features/tier-state.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { ResourceType } from './commands.ts'
import type { ConditionalTierChange } from './change-tiers.ts'
import { logIdOf } from './metadata/metadata-image.ts'
import { openController } from './testing/controller-double.ts'

const TIERED = { name: 'remote.storage.enable', value: 'true' }

const tier = (manifest: string, end = 100): Omit<TierState, 'epoch'> => ({
  manifest,
  start: asOffset(0),
  segments: 1,
  bytes: 1000,
  end: { epoch: asLeaderEpoch(1), offset: asOffset(end) },
})
const change = (log: LogId, before: string | null, to: string | null, epoch = 1): TierStateUpdate => ({
  log,
  before,
  epoch: asLeaderEpoch(epoch),
  to: to === null ? null : tier(to),
})

async function open() {
  const rig = await openController({ staticConfigs: { 'chronik.object.store': 'file:///objects' } })
  const { controller } = rig
  const ask = async (...changes: ConditionalTierChange[]): Promise<string[]> =>
    (await controller.changeTiers(changes)).map(({ errorCode }) => errorName(errorCode))
  const create = async (name: string): Promise<LogId> => {
    const asked = { name, numPartitions: 2, replicationFactor: 1, assignments: [] }
    const [created] = await controller.createTopics([{ ...asked, configs: [TIERED] }])
    assert.equal(created?.errorMessage, null)
    return logIdOf(controller.image.topics.get(name)!, 0)
  }
  return { ...rig, ask, create }
}

test('a change replaces only the manifest that it names', async () => {
  const { ask, create, controller } = await open()
  const log = await create('a')
  assert.deepEqual(await ask(change(log, 'x', 'a')), ['INVALID_UPDATE_VERSION'])
  assert.deepEqual(await ask(change(log, null, 'a')), ['NONE'])
  assert.deepEqual(await ask(change(log, null, 'b')), ['INVALID_UPDATE_VERSION'])
  assert.deepEqual(await ask(change(log, 'a', 'b', 3), change(log, 'b', 'c', 3)), ['NONE', 'NONE'])
  assert.deepEqual(controller.image.tiers.get(log), { ...tier('c'), epoch: 3 })
  assert.deepEqual(await ask(change(log, 'c', 'd', 2)), ['FENCED_LEADER_EPOCH'])
  assert.deepEqual(await ask(change(log, 'b', 'c', 3)), ['NONE'], 'asked for again')
})

test('a change that began before a tier was removed does not bring the tier back', async () => {
  const { ask, create, controller } = await open()
  const log = await create('a')
  const first = { ...change(log, null, 'a'), former: null }
  assert.deepEqual(await ask(first, change(log, 'a', 'b'), change(log, 'b', null)), Array(3).fill('NONE'))
  assert.equal(controller.image.tiers.size, 0)
  assert.deepEqual(await ask(first), ['INVALID_UPDATE_VERSION'])
  assert.deepEqual(await ask(change(log, 'b', null)), ['NONE'], 'asked for again')
  const former = controller.image.formerManifests.get(log)!
  assert.deepEqual(await ask({ ...change(log, null, 'c'), former }), ['NONE'])
  assert.equal(controller.image.formerManifests.size, 0)
})

test("a deleted topic's tier state stays until its objects are deleted", async () => {
  const { ask, create, controller, log: metadata } = await open()
  const log = await create('a')
  const other = asLogId(log.replace(/0$/, '1'))
  assert.deepEqual(
    await ask(change(log, null, 'a'), change(other, null, 'x'), change(other, 'x', null)),
    Array(3).fill('NONE'),
  )
  await controller.deleteTopics([{ name: 'a' }])
  assert.deepEqual([...controller.image.tiers.keys()], [log])
  assert.deepEqual(await ask(change(other, null, 'y'), change(log, 'a', 'b')), ['UNKNOWN_TOPIC_ID', 'UNKNOWN_TOPIC_ID'])
  const again = await openController({ log: metadata })
  assert.equal(again.controller.image.tiers.get(log)?.manifest, 'a')
  assert.deepEqual(await ask(change(log, 'a', null)), ['NONE'])
  const { tiers, formerManifests } = controller.image
  assert.deepEqual([tiers.size, formerManifests.size], [0, 0])
})

test('nothing is added for an unknown partition or a topic that is not tiered', async () => {
  const { ask, create, controller } = await open()
  const log = await create('a')
  const unknown = [asLogId(log.replace(/0$/, '2')), asLogId(`${'x'.repeat(22)}-0`)]
  assert.deepEqual(await ask(...unknown.map((id) => change(id, null, 'a'))), Array(2).fill('UNKNOWN_TOPIC_ID'))
  assert.deepEqual(await ask(change(log, null, 'a')), ['NONE'])
  const configs = [{ name: 'remote.log.delete.on.disable', value: 'true' }]
  await controller.alterConfigs([{ resourceType: ResourceType.topic, resourceName: 'a', configs }])
  const more = { ...change(log, 'a', 'b'), to: tier('b', 101) }
  assert.deepEqual(await ask(more), ['INVALID_CONFIG'])
  const empty = { ...change(log, 'c', 'd'), to: { ...tier('d', 101), segments: 0 } }
  assert.deepEqual(await ask(change(log, 'a', 'c'), empty, change(log, 'd', null)), Array(3).fill('NONE'))
})

test('when tiering is turned off, the first leader to report fixes the start offset for all replicas', async () => {
  const { ask, create, controller } = await open()
  const log = await create('a')
  const endedAt = (at: number, epoch: number) => ({
    ...change(log, 'a', 'a', epoch),
    to: { ...tier('a'), endedAt: asOffset(at) },
  })
  const said = () => controller.image.tiers.get(log)?.endedAt
  assert.deepEqual(await ask(change(log, null, 'a'), endedAt(40, 1)), ['NONE', 'INVALID_CONFIG'])
  const set = (value: string) => {
    const enable = { name: 'remote.storage.enable', value }
    const configs = [enable, { name: 'remote.log.delete.on.disable', value: 'true' }]
    return controller.alterConfigs([{ resourceType: ResourceType.topic, resourceName: 'a', configs }])
  }
  await set('false')
  assert.deepEqual(await ask(endedAt(40, 1), endedAt(60, 2)), ['NONE', 'NONE'])
  assert.equal(said(), 40)
  assert.deepEqual(await ask(change(log, 'a', 'b', 2)), ['NONE'])
  assert.equal(said(), 40, 'also once its manifest is another one')
  await set('true')
  assert.deepEqual(await ask(change(log, 'b', 'c', 2)), ['NONE'])
  assert.equal(said(), undefined)
})
